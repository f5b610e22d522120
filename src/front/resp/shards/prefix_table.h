/* Counts how often the keys of a script or transaction have had each prefix, in a table of fixed size.
 *
 * The *prefix* of some keys is their common beginning, cut before the first word that looks like an id, and then back
 * to the last colon or other punctuation. Ids that look like names are recognised by their number: if too many prefixes
 * differ only in their last part, the part before it replaces them all. A prefix is always text that a terminal can
 * show. One prefix of the table may begin with another, and each counts only its own uses. */
#ifndef LOCKSTEP_FRONT_SHARDS_PREFIX_TABLE_H
#define LOCKSTEP_FRONT_SHARDS_PREFIX_TABLE_H

#include "service/kv/shard/key_prefix.h"

enum {
    PREFIX_TABLE_SIZE = 64,
    PREFIX_SIBLINGS_MAX = 8,
    PREFIX_PERIODS = 6, /* the uses in this many periods are recent */
    PREFIX_PERIOD_S = 10,
};

struct prefix_count {
    struct key_prefix prefix;
    bool is_wide; /* it has replaced longer ones, and counts their later uses too */
    uint64_t uses;
    uint64_t weight; /* the uses, halved from time to time; the lightest prefix leaves a full table */
    int64_t last_period;
    uint32_t period_uses[PREFIX_PERIODS]; /* by the period's number, modulo their count */
};

/* It begins as zeros. */
struct prefix_table {
    uint32_t count, evictions;
    struct prefix_count counts[PREFIX_TABLE_SIZE];
};

/* The prefix of keys with that common beginning, which is a part of it. It may be empty. */
struct span prefix_of_common(struct span common);
/* Counts one use of such keys. The time is not negative, and never goes back. Returns the prefix that got the use,
 * which is valid until the next call, or NULL. */
const struct key_prefix *prefix_table_note(struct prefix_table *table, struct span common, int64_t now_ns);
uint64_t prefix_recent_uses(const struct prefix_count *count, int64_t now_ns);

#endif
