/* Giving up a prefix (shard/kv_claims.h). */
#include "service/kv/kv.h"
#include "service/kv/lock/kv_lock.h"
#include "service/kv/once/kv_once_move.h"
#include "service/kv/shard/kv_claims.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/tx/tx.h"
#include "service/kv/wait/kv_wait.h"

static bool has_keys(const struct kv *kv, struct span prefix)
{
    for (uint32_t db = 0; db < KV_DATABASES; db++) {
        const struct table *table = kv->databases[db]->table;
        struct table_cursor cursor;
        kv_table_seek(table, 0, &cursor);
        for (struct entry *entry; (entry = kv_table_next(table, &cursor)) != NULL;)
            if (key_begins_with(entry_key(entry), prefix))
                return true;
    }
    return false;
}

bool kv_holds_prefix(const void *self, struct span prefix)
{
    const struct kv *kv = self;
    return has_keys(kv, prefix) || kv_wait_has_prefix(kv, prefix) || kv_leases_have_prefix(kv, prefix) ||
           tx_holds_prefix(kv, prefix);
}

const char *kv_prefix_refusal(void *self, struct span prefix)
{
    struct kv *kv = self;
    if (kv->tx.exclusive.held)
        return "TRYAGAIN a command over all keys is running, so the group has not been created; send it again";
    if (once_has_prefix(kv, prefix))
        return "ERR a command on a key with that prefix still has a token of ONCE, and its retry would execute again in "
               "the new group; wait for ONCE.ACK or for the token to expire";
    return NULL;
}

/* These commands are for a group with a prefix. False after an answered error. */
static bool takes_claims(struct kv_call *call)
{
    const struct kv *kv = call->kv;
    bool takes = kv_has_one_keyspace(kv) && kv->directory == NULL && kv->spec->group != 0 && !call->nested;
    return !kv_call_failed(call, takes ? NULL : KV_ERROR_UNKNOWN);
}

void kv_prefix_yield(struct kv_call *call)
{
    struct kv *kv = call->kv;
    struct span number = kv_call_next(call), prefix = kv_call_next(call);
    bool is_sound = number.size == 4 && prefix.size > 0 && prefix.size <= KEY_PREFIX_SIZE_MAX;
    if (!takes_claims(call) || kv_call_failed(call, is_sound ? NULL : KV_ERROR_PREFIX))
        return;
    bool is_listed = kv_call_more(call);
    if (!is_listed &&
        kv_call_failed(call, kv_holds_prefix(kv, prefix) ? "ERR the group with the shorter prefix" KV_HOLDS_PREFIX
                                                         : kv_prefix_refusal(kv, prefix)))
        return;
    if (load_u32(number.data) > kv_claim_to(kv, prefix)) /* the step of an earlier creation may come late */
        kv_claim_enter(kv, prefix, load_u32(number.data), is_listed && has_keys(kv, prefix));
    kv_call_ok(call);
}

void kv_prefix_regain(struct kv_call *call)
{
    struct span number = kv_call_next(call);
    if (!takes_claims(call) || kv_call_failed(call, number.size == 4 ? NULL : KV_ERROR_PREFIX))
        return;
    kv_claim_remove(call->kv, load_u32(number.data));
    kv_call_ok(call);
}

void kv_prefix_close(struct kv_call *call)
{
    struct kv *kv = call->kv;
    if (!takes_claims(call) ||
        kv_call_failed(call, kv->tx.parts == 0 ? NULL
                                               : "TRYAGAIN the group has begun a transaction meanwhile, and has "
                                                 "not been dropped; send it again"))
        return;
    kv_claim_enter(kv, (struct span){0}, 0, false);
    kv_call_ok(call);
}
