/* Settings that decide what commands do, and so are part of the replicated state.
 *
 *     OP_CONFIGURE   arguments: name, value in decimal; repeated. Sets all or none
 *     OP_SETTINGS    a read; answers a map of all names to integers
 *
 * From LEVEL_CLUSTER_SETTINGS on, `default` also keeps a record for the settings that nodes act on. The service does
 * not look into it (front/resp/settings/settings_record.c).
 *
 *     OP_SETTINGS_RECORD    a read; answers its bytes, which are none at first
 *     OP_SETTINGS_REPLACE   arguments: the bytes that it must have, and its new ones. Answers the bytes afterwards */
#ifndef LOCKSTEP_SERVICE_KV_SETTING_H
#define LOCKSTEP_SERVICE_KV_SETTING_H

#include <stdint.h>

/* Bits of notify-keyspace-events, in the order of their letters. */
#define KV_EVENT_LETTERS "KEg$lshzxetmdn"
enum kv_event_class {
    NOTIFY_KEYSPACE = 1 << 0,
    NOTIFY_KEYEVENT = 1 << 1,
    NOTIFY_GENERIC = 1 << 2,
    NOTIFY_STRING = 1 << 3,
    NOTIFY_LIST = 1 << 4,
    NOTIFY_SET = 1 << 5,
    NOTIFY_HASH = 1 << 6,
    NOTIFY_ZSET = 1 << 7,
    NOTIFY_EXPIRED = 1 << 8,
    NOTIFY_EVICTED = 1 << 9,
    NOTIFY_STREAM = 1 << 10,
    NOTIFY_MISS = 1 << 11,
    NOTIFY_MODULE = 1 << 12,
    NOTIFY_NEW = 1 << 13,
};

/* Values of maxmemory-policy, from 0. */
#define KV_POLICY_LIST(X) \
    X(POLICY_NOEVICTION, "noeviction") \
    X(POLICY_ALLKEYS_LRU, "allkeys-lru") \
    X(POLICY_ALLKEYS_LFU, "allkeys-lfu") \
    X(POLICY_ALLKEYS_RANDOM, "allkeys-random") \
    X(POLICY_VOLATILE_LRU, "volatile-lru") \
    X(POLICY_VOLATILE_LFU, "volatile-lfu") \
    X(POLICY_VOLATILE_RANDOM, "volatile-random") \
    X(POLICY_VOLATILE_TTL, "volatile-ttl")

/* X(constant, name, default, least, greatest). Logs are executed again under these defaults, so they never change. */
#define KV_SETTING_LIST(X) \
    X(KV_HASH_ENTRIES, "hash-max-listpack-entries", 512, 0, INT64_MAX) \
    X(KV_HASH_VALUE, "hash-max-listpack-value", 64, 0, INT64_MAX) \
    X(KV_SET_INTEGERS, "set-max-intset-entries", 512, 0, INT64_MAX) \
    X(KV_SET_ENTRIES, "set-max-listpack-entries", 128, 0, INT64_MAX) \
    X(KV_SET_VALUE, "set-max-listpack-value", 64, 0, INT64_MAX) \
    X(KV_ZSET_ENTRIES, "zset-max-listpack-entries", 128, 0, INT64_MAX) \
    X(KV_ZSET_VALUE, "zset-max-listpack-value", 64, 0, INT64_MAX) \
    X(KV_LIST_SIZE, "list-max-listpack-size", -2, INT32_MIN, INT32_MAX) \
    X(KV_STREAM_ENTRIES, "stream-node-max-entries", 100, 0, INT64_MAX) \
    X(KV_HLL_SPARSE_BYTES, "hll-sparse-max-bytes", 3000, 0, INT64_MAX) \
    X(KV_SCRIPT_STEPS, "script-max-steps", 50000000, 100000, INT64_MAX) \
    X(KV_SCRIPT_MEMORY, "script-max-memory", 128 << 20, 1 << 20, 1 << 30) \
    X(KV_EVENTS, "notify-keyspace-events", 0, 0, 2 * NOTIFY_NEW - 1) \
    X(KV_POLICY, "maxmemory-policy", POLICY_NOEVICTION, POLICY_NOEVICTION, POLICY_VOLATILE_TTL) \
    X(KV_SAMPLES, "maxmemory-samples", 5, 1, 64) \
    X(KV_LFU_FACTOR, "lfu-log-factor", 10, 0, INT32_MAX) \
    X(KV_LFU_DECAY, "lfu-decay-time", 1, 0, INT32_MAX) \
    X(KV_STREAM_IDMP_DURATION, "stream-idmp-duration", 100, 1, 86400) \
    X(KV_STREAM_IDMP_SIZE, "stream-idmp-maxsize", 100, 1, 10000)

#define KV_CONSTANT(constant, ...) constant,
enum kv_policy { KV_POLICY_LIST(KV_CONSTANT) };
enum kv_setting { KV_SETTING_LIST(KV_CONSTANT) KV_SETTING_COUNT };
#undef KV_CONSTANT
enum { KV_SETTING_REDIS_8_FIRST = KV_STREAM_IDMP_DURATION }; /* a group knows those from here on with LEVEL_REDIS_8 */

struct kv_setting_spec {
    const char *name;
    int64_t usual, min, max;
};
extern const struct kv_setting_spec kv_setting_specs[KV_SETTING_COUNT];

/* Fills kv.settings from the state, and what else decides how commands execute. */
struct kv;
void kv_settings_load(struct kv *kv);

#endif
