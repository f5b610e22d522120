/* The cluster's password and its peer secret, each in an own row (kv_secrets.h). */
#include "service/users/kv_secrets.h"

#include "contract/level.h"
#include "service/kv/call/kv_value.h"
#include "service/kv/store/kv_row.h"

#define PASSWORD_ROW "users-password"

static const uint8_t no_hash[USER_HASH_SIZE];

static struct span value_of(const struct kv *kv, const char *row, size_t size)
{
    struct span value;
    return kv_row_get(kv, row, (struct item_key){0}, &value) && value.size == size ? value : span_string("");
}

/* Below the level it answers as an older build does. */
static bool is_too_early(struct kv_call *call)
{
    return kv_call_failed(call, call->kv->level == 0 || call->kv->level >= LEVEL_PEER_SECRET ? NULL : KV_ERROR_UNKNOWN);
}

/* ---- the password ---- */

struct span kv_password_record(const struct kv *kv)
{
    return value_of(kv, PASSWORD_ROW, PASSWORD_RECORD_SIZE);
}

static const uint8_t *stored_hash(const struct kv *kv)
{
    struct span record = kv_password_record(kv);
    return record.size > 0 ? record.data + PASSWORD_HASH_AT : no_hash;
}

bool kv_has_password(const struct kv *kv)
{
    return stored_hash(kv)[0] != 0;
}

/* The same password keeps its `since`. The first has been the nodes' own for as long as anybody knows. */
static void store_password(struct kv *kv, const uint8_t hash[USER_HASH_SIZE], uint64_t cluster)
{
    uint8_t record[PASSWORD_RECORD_SIZE];
    struct span old = kv_password_record(kv);
    bool is_same = user_hashes_equal(stored_hash(kv), hash);
    store_u64(record, old.size == 0 ? 0 : is_same ? load_u64(old.data) : kv_users_version(kv));
    store_u64(record + PASSWORD_CLUSTER_AT, cluster);
    memcpy(record + PASSWORD_HASH_AT, hash, USER_HASH_SIZE);
    kv_row_put(kv, PASSWORD_ROW, (struct item_key){0}, span_of(record, sizeof record));
}

void kv_users_password(struct kv_call *call)
{
    if (is_too_early(call))
        return;
    struct span hash = kv_call_next(call), cluster = kv_call_next(call), version = kv_call_next(call);
    bool is_whole = hash.size == USER_HASH_SIZE && cluster.size == sizeof(uint64_t) &&
                    (version.size == 0 || version.size == USERS_VERSION_SIZE);
    if (kv_call_failed(call, is_whole ? NULL : KV_ERROR_SYNTAX))
        return;
    if (version.size > 0 && load_u64(version.data) != kv_users_version(call->kv)) {
        kv_call_null(call);
        return;
    }
    if (hash.data[0] != 0 || kv_has_password(call->kv)) {
        store_password(call->kv, hash.data, load_u64(cluster.data));
        struct kv_value users = kv_value_own(call->kv, "users");
        kv_users_changed(&users);
    }
    kv_call_ok(call);
}

bool kv_password_is_named(const struct kv *kv, struct span rule)
{
    return rule.size == USER_HASH_SIZE && rule.data[0] == '!' && kv_has_password(kv) &&
           memcmp(rule.data + 1, stored_hash(kv) + 1, USER_HASH_SIZE - 1) == 0;
}

/* It stays where nothing else would keep strangers out. */
void kv_password_follow_rules(struct kv *kv, struct span rules, struct span text)
{
    bool removes = false;
    for (struct span rule; argument_next(&rules, &rule);)
        removes |= command_word_is(rule, "reset") || command_word_is(rule, "resetpass") ||
                   kv_password_is_named(kv, rule);
    if (removes && kv_has_password(kv) && !user_has_flag(text, "nopass"))
        store_password(kv, no_hash, load_u64(kv_password_record(kv).data + PASSWORD_CLUSTER_AT));
}

/* ---- the peer secret ---- */

void kv_peer_secret(struct kv_call *call)
{
    if (!is_too_early(call))
        kv_call_bulk(call, value_of(call->kv, PEER_SECRET_ROW, PEER_SECRET_SIZE));
}

void kv_peer_secret_make(struct kv_call *call)
{
    struct span secret = kv_call_next(call);
    if (is_too_early(call) || kv_call_failed(call, secret.size == PEER_SECRET_SIZE ? NULL : KV_ERROR_SYNTAX))
        return;
    if (!call->kv->has_peer_secret) {
        kv_row_put(call->kv, PEER_SECRET_ROW, (struct item_key){0}, secret);
        kv_settings_load(call->kv);
    }
    kv_peer_secret(call);
}
