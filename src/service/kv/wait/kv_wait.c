/* Beginning to wait, and noting the keys that kv_serve.c is to serve (kv_wait.h). */
#include "service/kv/call/kv_answer.h"
#include "service/kv/wait/kv_waiter.h"

static const char cannot_wait[] = "ERR there is nothing to take, and the command cannot wait here: that takes a "
                                  "connection to a member of a group with quorums, at most 65536 of them a node";

/* ---- stirred keys ---- */

static struct item_key stirred_key(const struct spot *spot)
{
    struct item_key key = {.tail = spot->key};
    item_key_add(&key, spot->db, 1);
    return key;
}

void kv_wait_stir(struct kv *kv, const struct spot *spot)
{
    struct kv_waiting *waiting = &kv->waiting;
    if (waiting->quiet || !kv_waiter_wants(kv, spot))
        return;
    struct item_key key = stirred_key(spot);
    uint64_t rank;
    if (items_search(&waiting->marked, &key, &rank, NULL))
        return;
    items_insert(&waiting->marked, rank, &key, (struct span){0});
    items_insert(&waiting->stirred, items_count(&waiting->stirred), &key, (struct span){0});
}

void kv_wait_stir_database(struct kv *kv, uint32_t db)
{
    kv->waiting.stirred_databases |= 1u << db;
}

void kv_value_done_quietly(struct kv_value *value, const char *event)
{
    value->kv->waiting.quiet = true;
    kv_value_done(value, event);
    value->kv->waiting.quiet = false;
}

/* ---- waiting ---- */

static struct waiter waiter_for(const struct kv_call *call, const struct kv_wait *wait)
{
    int64_t now_ns = call->kv->now_ns;
    bool ends = wait->timeout_ms > 0 && wait->timeout_ms < (SERVICE_NO_TICK - now_ns) / NS_PER_MS;
    unsigned room = call->kv->answer.rooms_count ? KV_FLAG_ROOM : 0;
    struct span behind = wait->keys, key;
    for (uint32_t i = 0; i < wait->count; i++)
        (void)argument_next(&behind, &key);
    return (struct waiter){
        .deadline_ns = ends ? now_ns + wait->timeout_ms * NS_PER_MS : SERVICE_NO_TICK,
        .keys = span_of(wait->keys.data, wait->keys.size - behind.size),
        .command = wait->command.size > 0 ? wait->command : call->command->whole,
        .flags = (uint16_t)(call->command->flags & (KV_FLAG_DATABASE | KV_FLAG_RESP3 | KV_FLAG_NO_TOUCH | room)),
        .type = (uint8_t)wait->type,
        .needs_key = wait->needs_key,
    };
}

bool kv_wait(struct kv_call *call, const struct kv_wait *wait)
{
    enum { COPIES = 8, KEY_ROOM = 256 };
    struct kv *kv = call->kv;
    if (call->nested)
        return false;
    kv_answer_cut(call, call->reply_begin);
    int64_t retry_ns = wait->retry_at_ms < SERVICE_NO_TICK / NS_PER_MS ? wait->retry_at_ms * NS_PER_MS : 0;
    if (kv->waiting.serving) {
        kv->waiting.retry_ns = retry_ns;
        return true;
    }
    if (kv_call_is_hurried(call) && kv->tx.ticket == NULL) {
        kv->tx.hindrance = (struct tx_hindrance){.kind = HINDERED_WAITER};
        return true;
    }
    struct waiter waiter = waiter_for(call, wait);
    waiter.retry_ns = retry_ns < waiter.deadline_ns ? retry_ns : 0;
    if (!kv_call_room(call, COPIES * (uint64_t)waiter.command.size + KEY_ROOM * (uint64_t)wait->count))
        return true;
    if (kv->tx.ticket != NULL) /* it has waited for a transaction first */
        waiter.ticket = *kv->tx.ticket;
    else if (kv->voice == NULL || !kv->voice->hold(kv->voice->context, &waiter.ticket))
        return kv_call_failed(call, cannot_wait);
    kv_waiter_add(kv, &waiter);
    return true;
}
