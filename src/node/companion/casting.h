/* What the files of topics share (node/node_topics.h):
 *
 *     node_topics.c         the member: when there is one, what it delivers, whether this node has missed something
 *     node_topics_post.c    this node's own messages: bundles, deadlines, answers */
#ifndef LOCKSTEP_NODE_COMPANION_CASTING_H
#define LOCKSTEP_NODE_COMPANION_CASTING_H

#include "node/companion/companion_internal.h"
#include "node/node_topics.h"

/* Ops of the commands in its bundles. */
enum cast_op {
    CAST_MESSAGE = 1, /* channel, message */
    CAST_TALLY,       /* u64 number of a view, u64 count at its beginning; then, not from older builds, u64 digest */
};

/* A bundle of messages that waits for the member, or for its delivery. */
struct post {
    struct post *next;
    struct buffer bundle;
    struct buffer askers; /* struct post_asker, one a message */
    uint8_t manner;       /* of all its messages together */
    uint64_t number;      /* of the first; 0: the member has not taken it */
    int64_t taken_ns;     /* 0: no turn has seen it, and it may grow */
};

/* Of the bundles of messages that were delivered in all views so far, as far as this node knows. */
struct tally {
    uint64_t count;
    uint64_t digest; /* of which ones: a node that is cut off may deliver as many as the others, but different ones */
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

    struct post *first, *waiting, *last; /* from `waiting` on the member has not taken them */
    uint64_t next_number;
    size_t post_bytes;
    uint32_t message_count;
    int64_t answered_ns;
};

/* Hands a bundle of `count` commands to the member, which takes it under the next numbers. False: not now. */
bool casting_hand_in(struct casting *self, struct buffer *bundle, uint32_t count, uint8_t manner);

/* node_topics_post.c */
void posts_turn(struct casting *self);
int64_t posts_next_ns(const struct casting *self);
void posts_delivered(struct casting *self, uint64_t number);
/* Nobody will learn what became of those that the member has taken. */
void posts_lost(struct casting *self);

#endif
