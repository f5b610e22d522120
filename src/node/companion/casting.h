/* What the files of topics share (node/node_topics.h):
 *
 *     node_topics.c         the member: when there is one, what it delivers, whether this node has missed something
 *     node_topics_post.c    this node's own messages: bundles, deadlines, answers
 *     topic_relay.c         at a voter: the followers of the first group to which it relays the topics
 *     topic_barrier.c       at a voter: the order of the messages of a follower that has changed its voter
 *     topic_follower.c      at a follower: its line to a voter, which stands in for the member */
#ifndef LOCKSTEP_NODE_COMPANION_CASTING_H
#define LOCKSTEP_NODE_COMPANION_CASTING_H

#include "node/companion/companion_internal.h"
#include "node/kernel/node_line.h"
#include "node/node_topics.h"
#include "protocol/cast/synchrony.h"

/* Ops of the commands in its bundles. */
enum cast_op {
    CAST_MESSAGE = 1, /* channel, message */
    /* u64 number of a view, u64 count at its beginning; then u64 digest. One without arguments
     * is the empty message of a barrier, which receivers neither count nor hand on. */
    CAST_TALLY,
};

/* A bundle of messages that waits for the member, or for its delivery. */
struct post {
    struct post *next;
    struct buffer bundle;
    struct buffer askers;  /* struct post_asker, one a message, unless it is a follower's */
    uint32_t count;        /* of messages */
    uint8_t manner;        /* of all its messages together */
    uint64_t number;       /* of the first; 0: the member has not taken it */
    int64_t taken_ns;      /* 0: no turn has seen it, and it may grow */
    uint64_t lines_before; /* barrier.lines_opened when a follower's ordered post came; 0 for other posts */
    struct post_origin {
        uint32_t node; /* the follower that has published it; 0: this node */
        uint64_t number;
    } origin;
};

/* Of the bundles of messages that were delivered in all views so far, as far as this node knows. */
struct tally {
    uint64_t count;
    uint64_t digest; /* of which ones: a node that is cut off may deliver as many as the others, but different ones */
};

/* The next piece of a line between a follower and a voter; an empty one asks for a sign of life. */
#define RELAY_PIECE_FIELDS(FIELD, S) FIELD(S, U64, line) FIELD(S, U64, sequence) FIELD(S, BYTES, bytes)
MESSAGE_STRUCT(relay_piece, RELAY_PIECE_FIELDS)

enum relay_record {
    RELAY_POST,   /* to the voter. number: of the post; flags: its manner; value: its count; bytes: its bundle */
    RELAY_BUNDLE, /* the voter has delivered it */
    RELAY_ANSWER, /* number: of a post; flags: enum answer_kind */
    RELAY_MISSED,
    RELAY_VIEW,  /* number: its number; bytes: u32 for each member */
    RELAY_STATE, /* ends each unit of the voter. number and value: its tally; flags: those below */
};
enum { RELAY_WORKS = 1, RELAY_IS_UNSURE = 2 };

/* At a voter: a follower that it serves or has served. */
struct relay {
    uint32_t node;
    uint64_t incarnation, last_line;
    struct line line;
    int64_t heard_ns;
    bool state_due;
};

/* At a voter. It counts the lines that followers have opened to it, so that one barrier serves many. */
struct barrier {
    enum { BARRIER_IDLE, BARRIER_ASKS, BARRIER_CATCHES_UP } state;
    uint64_t lines_opened, lines_asked, lines_passed;
    uint64_t number; /* of its empty message */
    struct synchrony_frontier frontier;
};

/* At a follower. */
struct uplink {
    bool active;
    struct line line;
    uint64_t lines;
    uint32_t voter, tried;
    uint64_t voter_incarnation; /* 0: it has not answered on this line */
    bool is_open;               /* it has told its state on this line */
    uint32_t tally_voter;       /* whose tally this node has, with that incarnation */
    uint64_t tally_incarnation;
    uint64_t first_view_min; /* a lower number in the first view of this line shows that the voter is behind */
    int64_t dial_ns, asked_ns, worked_ns;
};

struct casting {
    struct companion companion; /* first: its `interpret` gets this */
    uint64_t changes_seen, topic_count;
    int64_t end_ns; /* of the member, once the last topic is gone */
    struct view_now view;
    bool given_back; /* the request of this step */
    bool may_post;   /* the member got room only at the end of the turn */

    struct tally tally, tally_at_view;
    bool tally_due; /* newcomers wait to hear it */
    bool doubts;    /* this node is one */
    bool had_view;
    bool is_unsure; /* it may have missed messages since the last one that its tally counts */

    struct relay *relays;
    uint32_t relay_count, relay_capacity;
    struct barrier barrier;
    struct uplink uplink;

    struct post *first, *waiting, *last; /* from `waiting` on the member has not taken them */
    uint64_t next_number;
    size_t post_bytes;
    uint32_t message_count;
    int64_t answered_ns;
    int64_t review_ns; /* when the fronts are next asked whether the clients of overdue posts still wait */
};

/* Has it a member, or a line to a voter in its place? */
static inline bool casting_takes_part(const struct casting *self)
{
    return self->companion.runner.core != NULL || self->uplink.active;
}

/* node_topics.c */
bool casting_has_room(const struct casting *self, size_t size);
/* Both tell the fronts, and the followers that this node serves. */
void casting_tell_messages(struct casting *self, struct span bundle);
void casting_tell_missed(struct casting *self);
/* Hands a bundle of `count` commands to the member, which takes it under the next numbers. False: not now. */
bool casting_hand_in(struct casting *self, struct buffer *bundle, uint32_t count, uint8_t manner);

/* node_topics_post.c */
void posts_turn(struct casting *self);
int64_t posts_next_ns(const struct casting *self);
/* The post with that number was delivered here; or the voter has given it up. */
void posts_answer(struct casting *self, uint64_t number, enum answer_kind kind);
/* Takes a follower's RELAY_POST as if it were this node's own. False: there is no room for it. */
bool posts_take(struct casting *self, uint32_t follower, const struct line_record *record);
/* Drops the posts of that follower which the member has not taken. */
void posts_drop_from(struct casting *self, uint32_t follower);
/* Nobody will learn what became of those that the member has taken. */
void posts_lost(struct casting *self);

/* topic_relay.c */
void relay_send_piece(struct node *node, uint32_t to, enum companion_message type, struct line *line);
void relay_receive(struct casting *self, const struct header *header, struct span body);
/* To one follower, or with 0 to all. */
void relays_tell(struct casting *self, uint32_t follower, const struct line_record *record);
void relays_tell_view(struct casting *self, uint32_t follower);
void relays_turn(struct casting *self);
int64_t relays_next_ns(const struct casting *self);

/* topic_barrier.c. The first two are asked only while casting_has_room. */
/* May the post be handed in? If not, this takes the next step towards that. */
bool barrier_admits(struct casting *self, const struct post *post);
/* Is there no such step until other members are heard? */
bool barrier_waits(const struct casting *self, const struct post *post);
/* This node's own bundle with that number was delivered. */
void barrier_delivered(struct casting *self, uint64_t number);
void barrier_view_installed(struct casting *self);

/* topic_follower.c */
void uplink_set_active(struct casting *self, bool active);
void uplink_hears_piece(struct casting *self, const struct header *header, const struct relay_piece *piece);
void uplink_peer_lost(struct casting *self, uint32_t peer);
void uplink_turn(struct casting *self);
int64_t uplink_next_ns(const struct casting *self);

#endif
