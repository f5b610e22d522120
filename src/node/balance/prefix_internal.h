/* The balancer keeps together the prefixes whose scripts and transactions cross shards. Private to balance/.
 *
 * Nodes and gateways tell the leader of `default` how many *joint uses* each prefix has had: those that have crossed
 * shards, and a sample of those in the prefix's own shard. If a prefix keeps crossing, that leader *surveys* it: it
 * asks all nodes how many bytes and commands its keys have. placement/placement_prefixes.h judges the figures, and the
 * leader stores the same goals as an operator would, with a note that the prefix is its own (node_prefixes.h).
 *
 * Only the notes are replicated. A new leader begins all counts and waits anew, so it is late, but never early.
 *
 *     prefix_notes.c   the notes, and the goals that go with them
 *     prefix_usage.c   what each node counts and estimates, and the message
 *     prefix_keeper.c  the decisions of the leader of `default` */
#ifndef LOCKSTEP_NODE_BALANCE_PREFIX_INTERNAL_H
#define LOCKSTEP_NODE_BALANCE_PREFIX_INTERNAL_H

#include "node/node_prefixes.h"
#include "node/part.h"

/* PREFIXES_USED has rows of u32 uses, u8 size and a prefix. The other two have one prefix. */
enum prefixes_verb { PREFIXES_USED, PREFIXES_ASK, PREFIXES_TELL };
#define BALANCE_PREFIXES_FIELDS(FIELD, S)                                                                              \
    FIELD(S, U32, verb) FIELD(S, U64, bytes) FIELD(S, U64, commands) FIELD(S, BYTES, text)
MESSAGE_STRUCT(balance_prefixes, BALANCE_PREFIXES_FIELDS)

enum { USED_PREFIXES_MAX = 64, SAMPLED_KEYS = 128, STEADY_PERIODS = 3 };

/* At every node. */
struct prefix_usage {
    uint32_t used_count; /* since the last message */
    struct used_prefix {
        struct key_prefix prefix;
        uint32_t uses;
    } used[USED_PREFIXES_MAX];
    int64_t told_ns;
    uint64_t sampled_count; /* a ring has the first keys of the latest commands that were sampled */
    struct sampled_key {
        struct key_prefix beginning;
        int64_t at_ns;
    } sampled[SAMPLED_KEYS];
};

/* What the leader of `default` remembers of a prefix that has a note, or joint uses. */
struct prefix_watch {
    struct key_prefix prefix;
    uint32_t uses[1 + STEADY_PERIODS]; /* in the running period, and in those before it */
    int64_t used_ns, kept_ns;          /* when it last had a joint use, and the verdict PREFIX_KEPT */
    int64_t declined_ns;               /* when a survey last spoke against it, or 0 */
};

struct prefix_keeper {
    struct prefix_watch *watches;
    uint32_t watch_count, watch_capacity;
    int64_t began_ns, period_ns; /* when this node began to lead, and when the running period began */
    struct prefix_survey {
        struct key_prefix prefix;
        int64_t began_ns;
        uint64_t bytes, commands;
        uint32_t awaited_count, awaited[ROSTER_NODES_MAX]; /* nodes */
    } survey;
};

/* prefix_usage.c */
/* For a command that the member has sampled, with its first key, which may be empty. */
void prefix_usage_sample(struct member *member, const struct command *command, struct span key);
void prefix_usage_turn(struct node *node);
void prefix_usage_hear(struct node *node, uint32_t from, const struct balance_prefixes *said);

/* prefix_keeper.c */
void prefix_keeper_hear_uses(struct node *node, const struct key_prefix *prefix, uint32_t uses);
void prefix_keeper_hear_figures(struct node *node, uint32_t from, const struct balance_prefixes *said);
void prefix_keeper_forget(struct node *node);
/* Appends changes of the goals. False: the heap is full. */
bool prefix_keeper_decide(struct node *node, const struct placement_cluster *cluster, struct buffer *changes);

#endif
