/* Eviction (kv_evict.h). A victim is the worst of a sample: the keys that follow a drawn hash. */
#include "service/kv/limits/kv_evict.h"

#include "service/kv/store/kv_use.h"
#include "service/kv/transfer/transfer.h"
#include "service/kv/tx/tx.h"

enum {
    UPKEEP_VICTIMS = 256, /* of one proposal, so that clients come in between */
    SAMPLES_FACTOR = 3,   /* makes up for the pool of earlier candidates that Redis has */
    PASSED_FACTOR = 8,    /* so many times the sample is looked at for keys that expire */
};

static bool spares_lasting(const struct kv *kv)
{
    return kv->settings[KV_POLICY] >= POLICY_VOLATILE_LRU;
}

static bool has_candidates(const struct kv *kv, uint32_t db)
{
    return spares_lasting(kv) ? kv->databases[db]->deadlines.count > 0 : kv->databases[db]->table->count > 0;
}

bool kv_evicts(const void *self)
{
    const struct kv *kv = self;
    for (uint32_t db = 0; db < KV_DATABASES && kv->settings[KV_POLICY] != POLICY_NOEVICTION; db++)
        if (has_candidates(kv, db))
            return true;
    return false;
}

/* ---- victims ---- */

struct victim {
    const struct entry *entry;
    uint32_t db;
    uint64_t worth;
};

/* A write does not pay with its own keys. If it finds no others, the nodes' proposals make the room. */
static bool is_just_written(const struct kv *kv, const struct entry *entry)
{
    return entry->version == kv->index && (kv->level == 0 || kv->level >= LEVEL_MAXMEMORY);
}

static bool goes_last(const struct kv *kv, const struct entry *entry)
{
    return is_just_written(kv, entry) || tx_holds_key(kv, entry_key(entry));
}

static uint64_t worth_of(struct kv_call *call, const struct entry *entry)
{
    const struct kv *kv = call->kv;
    if (transfer_freezes(kv, entry_key(entry)))
        return UINT64_MAX;
    if (entry_deadline_ms(entry) <= kv_expired_until_ms(kv) || kv_shard_hides(&kv->shard, entry_key(entry)))
        return 0;
    if (goes_last(kv, entry))
        return UINT64_MAX;
    if (kv->settings[KV_POLICY] == POLICY_VOLATILE_TTL)
        return (uint64_t)entry_deadline_ms(entry);
    if (!kv_use_matters(kv))
        return kv_call_random(call, UINT64_MAX);
    uint64_t count = kv_use_is_counted(kv) ? kv_use_count(kv, entry->use) : 0;
    return count << 32 | (USE_SECONDS_MASK - kv_use_idle_s(entry->use, kv->now_ms));
}

static void consider(struct kv_call *call, uint32_t db, const struct entry *entry, struct victim *worst)
{
    uint64_t worth = worth_of(call, entry);
    if (worst->entry == NULL || worth < worst->worth)
        *worst = (struct victim){entry, db, worth};
}

static void sample(struct kv_call *call, uint32_t db, struct victim *worst)
{
    const struct kv *kv = call->kv;
    const struct table *table = kv->databases[db]->table;
    const struct deadline *first = kv_deadlines_first(&kv->databases[db]->deadlines);
    bool exact = kv->settings[KV_POLICY] == POLICY_VOLATILE_TTL && !goes_last(kv, first->entry);
    uint64_t wanted = exact ? 0 : (uint64_t)kv->settings[KV_SAMPLES] * SAMPLES_FACTOR, found = 0;
    struct table_cursor cursor;
    kv_table_seek(table, kv_call_random(call, UINT64_MAX), &cursor);
    for (uint64_t seen = 0; found < wanted && seen < wanted * PASSED_FACTOR && seen <= table->count; seen++) {
        const struct entry *entry = kv_table_next(table, &cursor);
        if (entry == NULL) {
            kv_table_seek(table, 0, &cursor);
        } else if (!spares_lasting(kv) || entry_deadline_ms(entry) != KV_NEVER) {
            consider(call, db, entry, worst);
            found++;
        }
    }
    /* The index of deadlines cannot be sampled: but for its first, its order depends on the member's history. */
    if (found == 0)
        consider(call, db, first->entry, worst);
}

static bool choose(struct kv_call *call, struct victim *out)
{
    *out = (struct victim){0};
    for (uint32_t db = 0; db < KV_DATABASES; db++)
        if (has_candidates(call->kv, db))
            sample(call, db, out);
    return out->entry != NULL;
}

static bool take(struct kv *kv, const struct victim *victim)
{
    struct spot spot = kv_store_find(kv, victim->db, entry_key(victim->entry));
    if (transfer_freezes(kv, spot.key))
        return false;
    if (spot.entry != NULL && !kv_shard_hides(&kv->shard, spot.key)) {
        if (!tx_frees_key(kv, spot.key))
            return false;
        kv->figures.evicted++;
        kv_notify(kv, &spot, NOTIFY_EVICTED, "evicted");
    }
    return kv_store_drop(kv, &spot) == NULL;
}

static void evict(struct kv_call *call, uint64_t bytes_max, uint64_t victims_max)
{
    struct victim worst;
    while (kv_bytes(call->kv) > bytes_max && victims_max > 0 && choose(call, &worst) && take(call->kv, &worst))
        victims_max--;
}

/* A victim that is larger than the debt goes with the chance that makes it even: else a pipeline of small writes would
 * take a large value each. */
static void pay(struct kv_call *call, uint64_t before, uint64_t victims_max)
{
    struct kv *kv = call->kv;
    for (struct victim worst; kv_bytes(kv) > before && victims_max > 0 && choose(call, &worst); victims_max--)
        if (is_just_written(kv, worst.entry) ||
            kv_call_random(call, kv_store_charge(kv, worst.entry)) >= kv_bytes(kv) - before || !take(kv, &worst))
            return;
}

/* Each write pays for itself, so that writers cannot outrun the proposals. */
void kv_execute_evicting(struct kv_call *call, const struct command *command)
{
    struct kv *kv = call->kv;
    uint64_t needed = command->whole.size + command->argc * entry_charge(0, 0, 0);
    uint64_t victims_max = UPKEEP_VICTIMS + needed / entry_charge(0, 0, KV_NEVER);
    if (!call->admitted && needed < kv->bytes_max / 2) /* then the store refuses what would pass the limit */
        evict(call, kv->bytes_max - needed, victims_max);
    uint64_t before = kv_bytes(kv);
    kv_execute(call, command);
    if ((command->flags & KV_FLAG_EVICT) != 0 && kv->settings[KV_POLICY] != POLICY_NOEVICTION)
        pay(call, before, victims_max);
}

void kv_upkeep(struct kv_call *call)
{
    struct span limit = kv_call_next(call);
    for (struct span named; (named = kv_call_next(call)).size > 0;) {
        struct span key = span_of(named.data + 1, named.size - 1);
        struct spot spot = kv_store_find(call->kv, named.data[0] & KV_FLAG_DATABASE, key);
        if (spot.entry != NULL)
            kv_evict_note_use(call, &spot);
    }
    if (limit.size == 8 && kv_evicts(call->kv))
        evict(call, load_u64(limit.data), UPKEEP_VICTIMS);
    kv_call_ok(call);
}
