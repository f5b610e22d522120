/* All keys of a cluster at one point, as a copy has them (copy.h).
 *
 * Shards and transfers do not show in it. A key or a field that has expired is in it until the cluster has deleted it.
 * Values are valid until the copy goes on. */
#ifndef LOCKSTEP_TOOLS_COPY_STATE_H
#define LOCKSTEP_TOOLS_COPY_STATE_H

#include "service/kv/store/kv_store.h"

struct copy;

enum side { SIDE_HELD, SIDE_LIVE, SIDE_COUNT };

struct state {
    struct copy *copy; /* NULL: it is the state without keys */
    enum side side;
};

/* Names a point of one cluster, whichever checkpoints a copy has begun with. */
struct position {
    uint64_t index;
    int64_t keyspace_ns;
};

static inline bool position_equal(struct position one, struct position other)
{
    return one.index == other.index && one.keyspace_ns == other.keyspace_ns;
}

struct position state_position(struct state state);
int64_t state_time_ns(struct state state);

struct value {
    struct kv *kv;
    const struct entry *entry; /* NULL: the key is absent */
};

struct value state_find(struct state state, uint32_t db, struct span key);

struct key_change {
    uint32_t db;
    struct span key;
    struct value old, new;
};

/* A shard's clock may be a little ahead of the time of a point. */
static inline bool key_change_is_expiry(const struct key_change *change, int64_t point_ms)
{
    enum { AHEAD_MS = 1000 };
    return change->new.entry == nullptr &&entry_deadline_ms(change->old.entry) <= point_ms + AHEAD_MS;
}

struct change_visitor {
    /* All keys of that database are gone. Those that it has now follow as new ones. It may be NULL. */
    void (*flush)(void *context, uint32_t db);
    void (*key)(void *context, const struct key_change *change);
    void *context;
    const char *doing; /* for the progress of a long walk */
};

/* Visits once each key whose value or deadline differs. From a copy's held state to its live one, that costs what has
 * changed. From the state without keys, the databases come in their order. */
void state_changes(struct state old, struct state new, const struct change_visitor *visitor);

/* Is an import under way, or has one not finished? */
bool state_is_of_import(struct state state);
/* The code of the libraries of functions, as the values of items. */
struct items state_libraries(struct state state);
/* False: no lock is held. */
bool state_find_lock(struct state state, struct span *name);
/* The name of a group whose keys are in no copy, because it keeps no log of them, from that place in the directory on;
 * or NULL. `place` moves behind it. */
const char *state_next_lacking_group(struct state state, uint32_t *place);

#endif
