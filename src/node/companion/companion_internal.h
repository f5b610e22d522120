/* Companions: cores that a node hosts for itself, beside the members of its groups. There is at most one of each kind,
 * however many groups there are; it stores nothing, has no service, and its members are those of the first group.
 *
 *     companion.c       making and stepping one; its messages and timers
 *     node_detector.c   the failure detector that the node lives by
 *     companion_part.c  where the kernel calls them
 *     node_topics.c     the one member of virtual synchrony that carries all topics: casting.h
 *
 * A companion is made anew when the cluster's members change, and hears only those that were made for the same members:
 * its *circle*. Its messages are the node's own (HEADER_NODE), with the core's type in `group`, the circle in
 * `sequence` and the sender's life in `synced`. Nothing proves them, so there are no companions where lies are masked.
 */
#ifndef LOCKSTEP_NODE_COMPANION_COMPANION_INTERNAL_H
#define LOCKSTEP_NODE_COMPANION_COMPANION_INTERNAL_H

#include "node/node_members.h"
#include "node/part.h"
#include "protocol/detect/detector.h"

/* Of HEADER_NODE. NODE_DETECT and NODE_CAST carry the messages of the cores. */
enum companion_message { NODE_DETECTOR = 24, NODE_DETECT, NODE_CAST, NODE_RELAY_ASK = 56, NODE_RELAY_TELL };

struct companions {
    struct detecting *detecting; /* NULL until they are needed */
    struct casting *casting;
};

struct peer_detector {
    uint64_t detector; /* digest of the one that it lives by; 0: none */
};

static inline struct companions *companions_of(const struct node *node)
{
    return node->parts[PART_companion];
}

static inline struct peer_detector *peer_detector_of(const struct node *node, const struct peer *peer)
{
    return peer_part_state(node, peer, PART_companion, sizeof(struct peer_detector));
}

struct companion {
    /* Its owner sets these. */
    struct node *node;
    struct protocol protocol;
    enum companion_message channel;
    bool (*may_send)(const struct companion *self, const struct peer *to, uint8_t slot);
    void (*interpret)(struct companion *self); /* a step's effects but SEND, ARM and AGAIN; may be NULL */

    struct runner runner; /* its `again` is also set by every input, which a TURN must follow */
    struct group_spec spec;
    uint32_t members[ROSTER_MEMBERS_MAX];
    uint64_t circle;
    uint64_t life; /* the core's incarnation: above that of each core before it */
    struct heap *heap;
    struct effect_arm timers[TIMERS_MAX]; /* the runner's list */
    uint32_t lost, connected;             /* hints that it has yet to hear, a bit for each place */
};

/* What the cluster's members are now, as one number; 0: this node is not among them, or can have no companions. */
uint64_t companion_circle(const struct node *node);
/* Makes a core for that circle, which is not 0, and starts it. False: no memory. */
bool companion_begin(struct companion *self);
void companion_end(struct companion *self);

/* These do nothing without a core. */
void companion_step(struct companion *self, struct event *event);
void companion_receive(struct companion *self, const struct header *header, struct span body);
/* A connection is up or lost, or the node's detector has changed its mind. */
void companion_hint(struct companion *self, uint32_t peer, enum peer_state state);
/* Hints, its own messages, its timers, then TURN. */
void companion_turn(struct companion *self);
int64_t companion_next_ns(const struct companion *self);

/* ---- node_detector.c ---- */

void node_detector_greeted(struct node *node, struct peer *peer);
void node_detector_told(struct node *node, struct peer *from, const struct header *header, struct span body);
void node_detector_receive(struct node *node, struct peer *from, const struct header *header, struct span body);
/* Behind the turn's messages, before its timers. */
void node_detector_turn(struct node *node);
int64_t node_detector_next_ns(const struct node *node);
/* True if its next turn is to make it, or to give it other nodes to watch. */
bool node_detector_is_outdated(const struct node *node);
const char *node_detector_check(struct node *node);
/* What another companion embeds: the node's word on the peers that it watches, heartbeats for the others. */
extern const struct detector node_lent_detector;
/* For event.late_ns: a member waits longer for an orderer that the detector trusts. */
int64_t member_vouched_ns(const struct member *member);

/* ---- node_topics.c ---- */

void node_topics_receive(struct node *node, const struct header *header, struct span body);
void node_topics_peer(struct node *node, uint32_t peer, enum peer_state state);
/* Behind the turn's deliveries. */
void node_topics_turn(struct node *node);
int64_t node_topics_next_ns(const struct node *node);
bool node_topics_room(const struct node *node);
/* To all fronts: that group has another view. */
void node_view_tell(struct node *node, uint32_t group);

#endif
