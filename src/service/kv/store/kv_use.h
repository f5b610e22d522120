/* How lately and how often a key was used: what eviction goes by.
 *
 * entry.use is 24 bits of the agreed time in seconds, then a counter of 8 bits that grows with the logarithm of the
 * uses (Morris, "Counting large numbers of events in small registers", CACM 1978) and falls with time. It is replicated
 * state, so only ordered commands change it; reads come in as reports (kv_evict.c). */
#ifndef LOCKSTEP_SERVICE_KV_USE_H
#define LOCKSTEP_SERVICE_KV_USE_H

#include "service/kv/kv_state.h"

enum { USE_SECONDS_MASK = (1 << 24) - 1, USE_COUNT_FIRST = 5, USE_COUNT_MAX = 255 };

static inline bool kv_use_is_counted(const struct kv *kv)
{
    return kv->settings[KV_POLICY] == POLICY_ALLKEYS_LFU || kv->settings[KV_POLICY] == POLICY_VOLATILE_LFU;
}

static inline bool kv_use_matters(const struct kv *kv)
{
    return kv_use_is_counted(kv) || kv->settings[KV_POLICY] == POLICY_ALLKEYS_LRU ||
           kv->settings[KV_POLICY] == POLICY_VOLATILE_LRU;
}

static inline uint32_t kv_use_of(const struct kv *kv, uint32_t idle_s, uint32_t count)
{
    return ((uint32_t)(kv->now_ms / 1000) - idle_s) << 8 | count;
}

/* A key from before LEVEL_TYPES is as old as can be said. */
static inline uint32_t kv_use_idle_s(uint32_t use, int64_t time_ms)
{
    return use == 0 ? USE_SECONDS_MASK : ((uint32_t)(time_ms / 1000) - (use >> 8)) & USE_SECONDS_MASK;
}

static inline uint32_t kv_use_count(const struct kv *kv, uint32_t use)
{
    int64_t period_s = 60 * kv->settings[KV_LFU_DECAY], count = use & USE_COUNT_MAX;
    if (period_s > 0)
        count -= kv_use_idle_s(use, kv->now_ms) / period_s;
    return count > 0 ? (uint32_t)count : 0;
}

/* After one more use of a key, which may be new. */
static inline uint32_t kv_use_next(const struct kv *kv, const struct spot *spot, uint64_t random)
{
    if (spot->entry == NULL || !kv_use_is_counted(kv))
        return kv->typed ? kv_use_of(kv, 0, USE_COUNT_FIRST) : 0;
    uint32_t count = kv_use_count(kv, spot->entry->use);
    uint64_t odds = count > USE_COUNT_FIRST ? (count - USE_COUNT_FIRST) * (uint64_t)kv->settings[KV_LFU_FACTOR] : 0;
    return kv_use_of(kv, 0, count + (count < USE_COUNT_MAX && hash_mix(random, spot->hash) % (odds + 1) == 0));
}

#endif
