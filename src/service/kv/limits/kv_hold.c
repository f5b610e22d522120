/* What a command of a large group holds in memory (kv_hold.h). Logs are executed again by these numbers. */
#include "service/kv/limits/kv_hold.h"

#include "base/compare.h"
#include "contract/text.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/store/items_extent.h"

void kv_hold_let_go(struct kv *kv)
{
    enum { SLACK_PARTS = 64 }; /* the rest is left to `tidy`, which also cools what was written */
    uint64_t most = kv->memory.cache_max + kv->memory.cache_max / SLACK_PARTS;
    while (most != 0 && heap_used(kv->heap) > most && cold_drop_body(&kv->cold))
        continue;
}

/* ---- counting ---- */

static uint64_t size_of(const struct kv *kv, const struct entry *entry)
{
    const struct items row = entry_items_view(kv, entry);
    return entry->type == TYPE_STRING ? entry_value_size(entry) : items_bytes(&row);
}

/* `single_bytes` of them are one string or item. */
static void add(struct kv *kv, const struct spot *spot, uint64_t bytes, uint64_t single_bytes)
{
    struct kv_hold *hold = &kv->meter.hold;
    uint64_t name = hash_mix(spot->hash, spot->db) | 1;
    struct held_value *value = &hold->values[(name >> 1) % HELD_VALUES];
    if (value->name != name)
        *value = (struct held_value){name, size_of(kv, spot->entry)};
    bytes = smaller(bytes, value->unread_bytes);
    value->unread_bytes -= bytes;
    hold->read_bytes += bytes;
    hold->spared_bytes = larger(hold->spared_bytes, smaller(single_bytes, bytes));
}

void kv_hold_count_bytes(struct kv *kv, const struct spot *spot, uint64_t bytes)
{
    if (spot->entry != nullptr)
        add(kv, spot, bytes, 0);
}

void kv_hold_count_places(struct kv *kv, const struct spot *spot, uint64_t leaves, uint64_t items)
{
    const struct items row = entry_items_view(kv, spot->entry);
    if (row.root == nullptr)
        return;
    uint64_t average = items_bytes(&row) / items_count(&row);
    uint64_t bytes = smaller(leaves, items_count(&row)) * HOLD_LEAF_BYTES +
                     smaller(items, items_count(&row)) * beyond(average, HOLD_LEAF_BYTES);
    add(kv, spot, bytes, items > 0 ? average : 0);
}

void kv_hold_count_whole(struct kv *kv, const struct spot *spot)
{
    const struct items row = entry_items_view(kv, spot->entry);
    if (spot->entry != nullptr)
        add(kv, spot, UINT64_MAX, items_count(&row) <= 1 ? UINT64_MAX : 0);
}

/* ---- judging ---- */

static bool refuse(struct kv *kv)
{
    char error[sizeof kv->meter.error];
    struct text text = text_begin(error, sizeof error);
    text_add(&text, "ERR nothing was executed: while a group's data exceeds its memory, a command, script or "
                    "transaction may read and write at most ");
    text_add_u64(&text, kv->meter.hold.bytes_max);
    text_add(&text, " bytes; ask for less at once");
    return kv_meter_refuse(kv, error);
}

bool kv_hold_allows(struct kv *kv, uint64_t new_bytes)
{
    const struct kv_hold *hold = &kv->meter.hold;
    /* The arguments and what is made of them are mostly the same bytes. */
    uint64_t made = larger(larger(hold->written_bytes, kv->pool.usage.made), new_bytes);
    bool is_too_late = kv->change_counted && !kv->undo.running && kv->overlay == nullptr;
    return hold->read_bytes - hold->spared_bytes + made <= hold->bytes_max || is_too_late || refuse(kv);
}

static bool judge(struct kv_call *call)
{
    return kv_hold_allows(call->kv, 0) || !kv_call_failed(call, call->kv->meter.error);
}

bool kv_hold_judge_bytes(struct kv_call *call, const struct kv_value *value, uint64_t bytes)
{
    if (value->spot.entry != nullptr)
        add(call->kv, &value->spot, bytes, bytes);
    return judge(call);
}

bool kv_hold_judge_places(struct kv_call *call, const struct kv_value *value, uint64_t places)
{
    kv_hold_count_places(call->kv, &value->spot, places, places);
    return judge(call);
}

bool kv_hold_judge_range(struct kv_call *call, const struct kv_value *value, uint64_t rank, uint64_t count)
{
    if (value->spot.entry != nullptr) {
        uint64_t bytes = items_bytes_from(&value->items, rank, count);
        add(call->kv, &value->spot, bytes, count == 1 ? bytes : 0);
    }
    return judge(call);
}
