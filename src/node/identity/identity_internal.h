/* What nodes say to each other, apart from what node_lives.c keeps for itself; private to node/. */
#ifndef LOCKSTEP_NODE_IDENTITY_IDENTITY_INTERNAL_H
#define LOCKSTEP_NODE_IDENTITY_IDENTITY_INTERNAL_H

#include "contract/message.h"

enum node_talk_type {
    NODE_CARD = 16,
    NODE_LIFE,
    NODE_KNOWN,
    NODE_BIRTH,
    NODE_CLOCK_ASK,
    NODE_CLOCK,
    NODE_WORD,
    NODE_PORTS,
    NODE_DETECTOR,
    NODE_DETECT, /* from here on those of companions (companion/companion.h) */
    NODE_CAST,
};

/* The first list of a cluster. `lives`: u32 node and u64 start for each node that was there; who is missing comes later, as one that forgot. */
#define NODE_BIRTH_FIELDS(FIELD, S) FIELD(S, U64, cluster) FIELD(S, U8, level) FIELD(S, BYTES, lives)
MESSAGE_STRUCT(node_birth, NODE_BIRTH_FIELDS)

/* Monotone time of who asks, which comes back, and wall time of who answers. */
#define NODE_CLOCK_ASK_FIELDS(FIELD, S) FIELD(S, I64, sent_ns)
#define NODE_CLOCK_FIELDS(FIELD, S) FIELD(S, I64, sent_ns) FIELD(S, TIME, wall_ns)
MESSAGE_STRUCT(node_clock_ask, NODE_CLOCK_ASK_FIELDS)
MESSAGE_STRUCT(node_clock, NODE_CLOCK_FIELDS)

/* A call or its answer (speech_internal.h), for the receiver to say in a group of which the sender is no member. */
#define NODE_WORD_FIELDS(FIELD, S)                                                                                     \
    FIELD(S, U32, group) FIELD(S, U32, op) FIELD(S, U32, who) FIELD(S, U64, number) FIELD(S, BYTES, bytes)
MESSAGE_STRUCT(node_word, NODE_WORD_FIELDS)

#endif
