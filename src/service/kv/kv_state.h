/* Inside of the key-value service: its state, which has a part for each folder. Commands see it through kv_call.h and
 * kv_value.h.
 *
 * Time. `now` is the time of the last delivered update or tick; it alone decides what exists. A key whose deadline is
 * not after `now` is absent, whether its block has been reclaimed yet or not. Only an import suspends that. */
#ifndef LOCKSTEP_SERVICE_KV_STATE_H
#define LOCKSTEP_SERVICE_KV_STATE_H

#include "base/hash.h"
#include "base/time.h"
#include "contract/service.h"
#include "service/kv/call/kv_call_state.h"
#include "service/kv/kv_foresee.h"
#include "service/kv/kv_lead.h"
#include "service/kv/kv_setting.h"
#include "service/kv/limits/kv_meter_state.h"
#include "service/kv/record/kv_checkpoint.h"
#include "service/kv/script/script_audit.h"
#include "service/kv/shard/kv_shard_state.h"
#include "service/kv/store/kv_gone.h"
#include "service/kv/store/kv_store.h"
#include "service/kv/tx/tx_state.h"
#include "service/kv/wait/kv_wait_state.h"

/* A feature that must see commands or changes sets its bit in kv.watchers. So the short path of GET and SET, and each
 * change in the store, ask one word whether anybody does. */
enum kv_watcher {
    WATCHER_TRANSACTIONS = 1 << 0, /* tx.gated */
    WATCHER_EVICTION = 1 << 1,     /* there is a policy that evicts */
    WATCHER_TRANSFER = 1 << 2,     /* the shard has taken part in one */
    WATCHER_EVENTS = 1 << 3,       /* keyspace notifications are on */
    WATCHER_NOTICES = 1 << 4,      /* the present delivery is to make some */
    WATCHER_WAITERS = 1 << 5,      /* somebody waits for a key */
    WATCHER_TOOL = 1 << 6,         /* kv.tool */
    WATCHER_IMPORT = 1 << 7,       /* one is under way (kv_import.h) */
    WATCHERS_OF_CHANGES = WATCHER_TRANSFER | WATCHER_EVENTS | WATCHER_NOTICES | WATCHER_WAITERS | WATCHER_TOOL,
};

/* A tool that executes a copy of the state hears which keys may have changed, and under which numbers other databases
 * stand. It also hears of changes that are taken back. */
struct kv_tool {
    void (*changed)(void *context, uint32_t db, struct span key);
    void (*replaced)(void *context, uint32_t db);
    void *context;
};

struct kv {
    const struct store_hooks *hooks;
    kv_function_finder *function_of;
    const struct kv_overlay *overlay; /* NULL, except in a step of a transaction */
    uint32_t watchers;                /* enum kv_watcher */
    struct heap *heap;
    const struct group_spec *spec; /* borrowed */
    struct segment *vacancy;       /* kv_table.h */
    const struct directory *directory; /* borrowed; NULL but in `default` and in shards */
    struct item_pool pool;
    struct database *databases[KV_ALL_DATABASES];
    uint64_t swapped[KV_ALL_DATABASES]; /* index of the last SWAPDB, which changed all its keys */
    uint32_t timed;                     /* a bit for each database that may have deadlines */
    bool typed;                         /* the group had agreed on LEVEL_TYPES at the last update */
    uint32_t level;                     /* of the group at the present delivery; 0 stands for the newest */
    uint64_t index;                     /* of the last update */
    int64_t now_ns;                     /* its agreed time */
    int64_t now_ms;                     /* the same in whole milliseconds */
    uint64_t bytes;                     /* charged for the entries */
    uint64_t option_bytes_max;          /* what this member's specification allows for data that nobody admitted, */
    uint64_t bytes_max;                 /* and what the group does (kv_bound.c) */
    uint64_t admitted_max;              /* for what was admitted; a function of the specification */
    uint64_t command_max;               /* bytes of a command that the group takes */
    uint64_t answer_max;                /* bytes, of one delivery; the same */
    int64_t settings[KV_SETTING_COUNT]; /* as they stand in the own database */
    bool has_peer_secret;               /* the same */
    struct database *garbage;           /* without users, freed piece by piece */
    struct kv_checkpoint checkpoint;
    struct kv_restore restore;
    struct kv_undo undo;
    struct kv_meter meter;
    struct service_memory memory; /* kv_bound.h */
    struct kv_waiting waiting;
    struct kv_tx tx;
    struct kv_shard shard;
    struct kv_gone gone;
    struct kv_lead lead;
    struct outflow *outflow; /* NULL, except at the leader of a giver (transfer/transfer_outflow.h) */
    int64_t lease_due_ns;    /* when the first lease is due (lock/kv_lease.h), or SERVICE_NO_TICK */

    /* No part of the state: digest and checkpoints leave them out. */
    struct service_figures figures;
    struct kv_compaction compaction;
    struct kv_cold cold;
    uint64_t labels; /* that bases have used (kv_base_rows.h) */
    enum { SLOTS_NOT_INDEXED, SLOTS_BEING_INDEXED, SLOTS_INDEXED } slot_indexing;
    bool change_counted;     /* of the present command */
    bool script_began;       /* since ONCE has reset it */
    struct buffer read_keys; /* since the last report, as arguments (kv_evict.h) */
    uint32_t read_count;
    bool asked_here;                   /* the present delivery counts for them */
    const struct service_log *log;     /* of the present delivery */
    const struct service_tally *tally; /* of the present delivery */
    const struct voice *voice;         /* of the present delivery */
    struct buffer notices;             /* of the present delivery (kv_notice.h) */
    struct kv_telling telling;
    struct kv_told told[UNDO_DEPTH_MAX];
    struct kv_answer answer;
    struct script_audit audit;
    struct kv_removals removals;
    struct kv_foreseen foreseen;
    struct kv_tool tool;
    struct known_count *known_counts; /* of HyperLogLogs (kv_hll.c); NULL until one is counted */
};

static inline void kv_set_watcher(struct kv *kv, enum kv_watcher watcher, bool watches)
{
    kv->watchers = watches ? kv->watchers | watcher : kv->watchers & ~(uint32_t)watcher;
}

static inline bool kv_is_importing(const struct kv *kv)
{
    return (kv->watchers & WATCHER_IMPORT) != 0;
}

/* Keys and fields with a deadline up to this one are absent. That includes the own database, which has the drafts of
 * clients' keys. */
static inline int64_t kv_expired_until_ms(const struct kv *kv)
{
    return kv_is_importing(kv) ? 0 : kv->now_ms;
}

/* Counts work that rows and the store do not see (kv_meter.h). */
enum { KV_BYTES_A_STEP = 32, KV_STEPS_A_KEY = 16 };
static inline void kv_work(struct kv *kv, uint64_t steps)
{
    kv->pool.usage.work += steps;
}

/* What the data count for against a node's limit. */
static inline uint64_t kv_bytes(const struct kv *kv)
{
    return kv->bytes > kv->tx.shared_bytes ? kv->bytes - kv->tx.shared_bytes : 0;
}

/* What the bound of the memory does not count of them. */
static inline uint64_t kv_bytes_on_disk(const struct kv *kv)
{
    return kv->memory.disk != 0 ? kv->memory.coolable_bytes : 0;
}

/* What it does count of kv.bytes. */
static inline uint64_t kv_bytes_in_memory(const struct kv *kv)
{
    return kv->bytes - kv_bytes_on_disk(kv);
}

static inline struct items entry_items(struct kv *kv, const struct entry *entry)
{
    return (struct items){&kv->pool, entry_root(entry)};
}

#endif
