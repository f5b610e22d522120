/* The parts that a group has in transactions, and their locks (tx_internal.h). */
#include "service/kv/tx/tx_driven.h"
#include "service/kv/tx/tx_internal.h"
#include "service/kv/wait/kv_wait.h"

enum { PART_HEAD_SIZE = 48 };

struct tx_part part_in(struct item item)
{
    const uint8_t *at = item.value.data;
    struct tx_part part = {.id = tx_id_load(item.key.data),
                           .home = load_u32(at),
                           .state = at[4],
                           .in_view = at[5] != 0,
                           .yes = at[6],
                           .no = at[7],
                           .keys = load_u32(at + 8),
                           .outsider_count = at[12],
                           .awaits_view = at[13] != 0,
                           .guarded = (at[14] & 1) != 0,
                           .driven = (at[14] & 2) != 0,
                           .blind = at[15] != 0,
                           .seniority = (int64_t)load_u64(at + 16),
                           .began_ms = (int64_t)load_u64(at + 24),
                           .due_ms = (int64_t)load_u64(at + 32),
                           .shared_bytes = load_u64(at + 40)};
    for (size_t i = 0; i < part.outsider_count; i++)
        part.outsiders[i] = load_u32(at + PART_HEAD_SIZE + 4 * i);
    return part;
}

bool part_find(const struct kv *kv, struct tx_id id, struct tx_part *out)
{
    struct item_key key = tx_key(id);
    struct item item = {.key = span_of(key.head, key.head_size)};
    if (!kv_row_get(kv, TX_PARTS, key, &item.value))
        return false;
    *out = part_in(item);
    return true;
}

static void count_in(struct kv *kv, const struct tx_part *part)
{
    kv->tx.prepared += part->state == TX_PREPARED;
    kv->tx.hiding += part_hides(part);
    kv->tx.shared_bytes += part->shared_bytes;
}

static void count_out(struct kv *kv, struct tx_id id)
{
    struct tx_part stored;
    if (!part_find(kv, id, &stored))
        return;
    invariant(kv->tx.prepared >= (stored.state == TX_PREPARED) && kv->tx.hiding >= part_hides(&stored) &&
                  kv->tx.shared_bytes >= stored.shared_bytes,
              "KV-TX each stored part has been counted");
    kv->tx.prepared -= stored.state == TX_PREPARED;
    kv->tx.hiding -= part_hides(&stored);
    kv->tx.shared_bytes -= stored.shared_bytes;
}

void part_store(struct kv *kv, const struct tx_part *part)
{
    uint8_t at[PART_HEAD_SIZE + 4 * TX_OUTSIDERS_MAX] = {
        [4] = part->state, [5] = part->in_view, [6] = part->yes, [7] = part->no, [12] = part->outsider_count};
    at[13] = part->awaits_view;
    at[14] = (uint8_t)(part->guarded | part->driven << 1);
    at[15] = part->blind;
    store_u32(at, part->home);
    store_u32(at + 8, part->keys);
    store_u64(at + 16, (uint64_t)part->seniority);
    store_u64(at + 24, (uint64_t)part->began_ms);
    store_u64(at + 32, (uint64_t)part->due_ms);
    store_u64(at + 40, part->shared_bytes);
    for (size_t i = 0; i < part->outsider_count; i++)
        store_u32(at + PART_HEAD_SIZE + 4 * i, part->outsiders[i]);
    count_out(kv, part->id);
    count_in(kv, part);
    kv_row_put(kv, TX_PARTS, tx_key(part->id), span_of(at, PART_HEAD_SIZE + 4 * (size_t)part->outsider_count));
    tx_count(kv);
}

void tx_load(struct kv *kv)
{
    struct kv_row_walk walk = kv_row_walk(kv, TX_PARTS, (struct item_key){0});
    kv->tx.prepared = kv->tx.hiding = kv->tx.shared_bytes = 0;
    exclusive_load(kv);
    for (struct item item; kv_row_next(&walk, &item);) {
        struct tx_part part = part_in(item);
        count_in(kv, &part);
    }
    blind_load(kv);
    kv->tx.wholes = detained_count_wholes(kv);
    kv->tx.sweeps = kv->tx.released = false;
    tx_count(kv);
}

/* ---- locks ---- */

bool part_holder(const struct kv *kv, struct span key, struct tx_id *out)
{
    struct span id;
    if (kv->tx.exclusive.held) {
        *out = kv->tx.exclusive.holder;
        return true;
    }
    if (blind_holder(kv, key, out))
        return true;
    if (kv->tx.parts == kv->tx.blind.parts || !kv_row_get(kv, TX_LOCKS, tx_name_key(key), &id))
        return false;
    *out = tx_id_load(id.data);
    return true;
}

void part_lock(struct kv *kv, struct tx_part *part, struct span key)
{
    struct item_key held = tx_key(part->id);
    struct span known;
    if (kv_row_get(kv, TX_LOCKS, tx_name_key(key), &known))
        return;
    kv_row_put(kv, TX_LOCKS, tx_name_key(key), span_of(held.head, TX_ID_SIZE));
    held.tail = key;
    kv_row_put(kv, TX_HELD, held, (struct span){0});
    part->keys++;
}

bool tx_holds_key(const struct kv *kv, struct span key)
{
    return part_holder(kv, key, &(struct tx_id){0});
}

bool tx_frees_key(struct kv *kv, struct span key)
{
    struct tx_part part;
    if (kv->tx.exclusive.held) /* it ends soon, and may be about to free everything */
        return false;
    if (!part_holder(kv, key, &part.id) || !part_find(kv, part.id, &part))
        return true;
    if (part.state != TX_PREPARED)
        part_end(kv, &part, false);
    return part.state != TX_PREPARED;
}

static bool holds_any(struct kv *kv, const struct tx_part *part, key_test *test, void *context)
{
    if (part->blind)
        return blind_holds_any(kv, part->id, test, context);
    struct kv_row_walk walk = kv_row_walk(kv, TX_HELD, tx_key(part->id));
    for (struct item held; kv_row_next(&walk, &held);) {
        if (test(context, kv_key_name(held.key, TX_ID_SIZE))) {
            kv_row_stop(&walk);
            return true;
        }
    }
    return false;
}

bool tx_frees_keys(struct kv *kv, key_test *test, void *context)
{
    struct kv_row_walk walk = kv_row_walk(kv, TX_PARTS, (struct item_key){0});
    bool are_free = true;
    for (struct item item; kv_row_next(&walk, &item);) {
        struct tx_part part = part_in(item);
        if (!holds_any(kv, &part, test, context))
            continue;
        are_free &= part.state != TX_PREPARED;
        if (part.state != TX_PREPARED)
            part_end(kv, &part, false);
    }
    return are_free;
}

bool tx_holds_prefix(const struct kv *kv, struct span prefix)
{
    struct item lock;
    return (kv_row_from(kv, TX_LOCKS, tx_name_key(prefix), &lock) && lock.key.size >= prefix.size &&
            memcmp(lock.key.data, prefix.data, prefix.size) == 0) ||
           blind_holds_prefix(kv, prefix);
}

static void release(struct kv *kv, struct tx_id id)
{
    struct kv_row_walk walk = kv_row_walk(kv, TX_HELD, tx_key(id));
    for (struct item held; kv_row_next(&walk, &held);) {
        (void)kv_row_remove(kv, TX_LOCKS, tx_name_key(kv_key_name(held.key, TX_ID_SIZE)));
        (void)kv_row_remove(kv, TX_HELD, tx_name_key(held.key));
    }
}

static void note_released(struct kv *kv)
{
    kv->tx.released = true;
    if (kv_row_remove(kv, TX_MARKS, tx_name_key(span_string("stalled"))))
        for (uint32_t db = 0; db < KV_DATABASES && kv->waiting.count > 0; db++)
            kv_wait_stir_database(kv, db);
}

void part_end(struct kv *kv, const struct tx_part *part, bool commits)
{
    invariant(!commits || part->state == TX_PREPARED || part->home == kv->shard.group,
              "KV-TX a part commits at its home, or after it was prepared");
    if (commits && part->home != kv->shard.group)
        history_note_commit(kv, part);
    if (kv->tx.exclusive.held)
        exclusive_end(kv, commits);
    else if (part->blind)
        blind_end(kv, part, commits);
    else
        drafts_end(kv, part->id, commits);
    if (!part->blind)
        release(kv, part->id);
    driven_end_part(kv, part);
    note_released(kv);
    if (part->home != kv->shard.group)
        mail_withdraw(kv, part->home, part->id);
    for (uint32_t i = 0; i < part->outsider_count; i++)
        mail_write(kv, part->outsiders[i], (struct tx_letter){part->id, commits ? TX_COMMIT : TX_ABORT});
    count_out(kv, part->id);
    (void)kv_row_remove(kv, TX_PARTS, tx_key(part->id));
    tx_count(kv);
}
