/* The prefixes that the balancer keeps together by itself, for fronts and hosts (how it works:
 * balance/prefix_internal.h).
 *
 * A *note* is a goal that says what has been decided about one prefix. A prefix that is together without a note is the
 * operator's, and the balancer leaves it alone. */
#ifndef LOCKSTEP_NODE_NODE_PREFIXES_H
#define LOCKSTEP_NODE_NODE_PREFIXES_H

#include "contract/level.h"
#include "node/node_balance.h"
#include "service/kv/shard/key_common.h"

/* ---- joint uses (placement/placement_prefixes.h) ---- */

/* Adds the command's keys, unless they have nothing to do with each other, as those of MGET. */
void command_add_joint_keys(const struct command *command, struct key_common *common);
/* A client's joint use of keys with that prefix has crossed shards. */
void node_count_crossing(struct node *node, const struct key_prefix *prefix);

/* ---- notes ---- */

/* These numbers stand in logs. */
enum prefix_verdict {
    PREFIX_KEPT,
    PREFIX_APART, /* the operator has said so; all others are the balancer's */
    PREFIX_LARGE,
    PREFIX_BUSY,
    PREFIX_UNUSED,
    PREFIX_GIVEN_UP, /* its keys could not be gathered, or the operator has cancelled that */
    PREFIX_REPLACED, /* by one that overlaps it */
    PREFIX_CROWDED,  /* there are too many others */
    PREFIX_VERDICTS,
};

struct prefix_note {
    struct key_prefix prefix;
    enum prefix_verdict verdict;
    uint8_t releases; /* how often the balancer has lately spread it again */
};

enum { PREFIX_TEXT_SIZE = 384 };

/* Gives the notes one after the other. `place` begins as 0. False behind the last. */
bool node_next_prefix_note(const struct node *node, uint64_t *place, struct prefix_note *out);
bool node_prefix_note(const struct node *node, const struct key_prefix *prefix, struct prefix_note *out);
/* False for a prefix that the balancer may spread again. */
bool node_prefix_is_operators(const struct node *node, const struct key_prefix *prefix);
/* A sentence such as "the balancer keeps the prefix jobs: together, because ...". */
const char *prefix_note_describe(const struct prefix_note *note, char out[PREFIX_TEXT_SIZE]);

/* These append to a list of goals, and return false if the heap is full. */
bool prefix_note_put(struct buffer *goals, const struct prefix_note *note);
bool prefix_note_delete(struct buffer *goals, const struct key_prefix *prefix);
/* Has the keys of the prefix spread, also if they are still to be gathered. */
bool node_spread_prefix(const struct node *node, const struct key_prefix *prefix, struct buffer *goals);
/* Has the keys gathered. The balancer's own prefixes that overlap this one give way. */
bool node_gather_prefix(const struct node *node, const struct key_prefix *prefix, struct buffer *goals);

/* ---- the prefixes that are together, or are to be ---- */

static inline bool prefixes_overlap(struct span one, struct span other)
{
    return key_begins_with(one, other) || key_begins_with(other, one);
}

/* Gives each of them once, like node_next_prefix_note. Those that are being spread are left out. */
bool node_next_wanted_prefix(const struct node *node, uint64_t *place, struct key_prefix *out);

#endif
