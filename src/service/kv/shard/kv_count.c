/* Which of its stored keys a shard shows to a command, and how many they are (kv_shard.h). It leaves out those that it
 * does not own, and those beyond the command's scope (kv_scope.h). */
#include "service/kv/shard/kv_shard.h"

bool kv_shard_shows(const struct kv_call *call, struct span key)
{
    const struct kv_shard *shard = &call->kv->shard;
    if (call->scope == NULL)
        return !kv_shard_hides(shard, key) && !(shard->others.hidden_by != 0 && kv_key_is_claimed(call->kv, key));
    const struct shard_area *area = &call->scope->area;
    struct key_prefix prefix = key_prefix_of(area->prefix);
    uint32_t slot = slot_of_key(key);
    return slot >= area->first_slot && slot < area->end_slot && kv_shard_has(shard, key, slot) &&
           (prefix.size == 0 || key_prefix_claims(&prefix, key));
}

/* Without a complete index, as after a restart, every count would walk the keys. So the first one completes it, unless
 * a transaction or a script may have put a database aside. */
static struct slot_figures count_slots(const struct kv *kv, uint32_t db, uint32_t first_slot, uint32_t end_slot)
{
    bool builds = first_slot < end_slot && kv->tx.workspace == NULL && !kv->undo.running;
    while (builds && !kv_slots_build_some((struct kv *)kv))
        continue;
    return kv_slots_count(kv, db, first_slot, end_slot);
}

static struct database_figures figures_of(const struct kv *kv, uint32_t db, struct slot_figures counted)
{
    int64_t mean_ms = kv_deadlines_mean(&kv->databases[db]->deadlines);
    return (struct database_figures){
        .keys = counted.keys, .expiring = counted.expiring, .left_ms = mean_ms > kv->now_ms ? mean_ms - kv->now_ms : 0};
}

struct database_figures kv_shard_count_keys(const struct kv *kv, uint32_t db)
{
    const struct database *database = kv->databases[db];
    if (kv_shard_has_hidden_keys(&kv->shard))
        return figures_of(kv, db, count_slots(kv, db, kv->shard.first_slot, kv->shard.end_slot));
    return figures_of(kv, db, (struct slot_figures){database->table->count, database->deadlines.count, 0});
}

static void leave_out_unless_shown(const struct kv_call *call, const struct entry *entry, struct slot_figures *sum)
{
    if (kv_shard_shows(call, entry_key(entry)))
        return;
    sum->keys--;
    sum->expiring -= entry_deadline_ms(entry) != KV_NEVER;
}

/* Subtracts the keys of those slots that are not shown. */
static void sift(const struct kv_call *call, uint32_t db, struct shard_area slots, struct slot_figures *sum)
{
    const struct kv *kv = call->kv;
    const struct entry *entry;
    struct table_cursor all;
    struct slot_cursor cursor;
    if (slots.first_slot < slots.end_slot && kv->slot_indexing != SLOTS_INDEXED) {
        kv_table_seek(kv->databases[db]->table, 0, &all);
        while ((entry = kv_table_next(kv->databases[db]->table, &all)) != NULL)
            if (slot_of_key(entry_key(entry)) - slots.first_slot < slots.end_slot - slots.first_slot)
                leave_out_unless_shown(call, entry, sum);
        return;
    }
    for (uint32_t slot = slots.first_slot; slot < slots.end_slot && sum->keys > 0; slot++)
        for (kv_slots_seek(kv, db, slot, 0, &cursor); (entry = kv_slots_next(&cursor)) != NULL;)
            leave_out_unless_shown(call, entry, sum);
}

/* The slots of that area in which only some of the stored keys are shown, because a prefix divides them. */
static struct shard_area divided_slots(const struct kv_shard *shard, struct shard_area area)
{
    const struct kv_transfer *transfer = &shard->transfer;
    bool has_prefixes = shard->prefix.size > 0 || shard->claims.count > 0;
    if (area.prefix.size > shard->prefix.size || (shard->sheds && has_prefixes))
        return area;
    if (transfer_hides_keys(transfer) && transfer->prefix.size > 0)
        return shard_area_within(area, transfer->slice_first, transfer->slice_end);
    return (struct shard_area){0};
}

struct database_figures kv_shard_count_shown(const struct kv_call *call, uint32_t db)
{
    const struct kv *kv = call->kv;
    if (kv->shard.others.hidden_by != 0) {
        struct slot_figures sum = {kv->databases[db]->table->count, kv->databases[db]->deadlines.count, 0};
        sift(call, db, (struct shard_area){.end_slot = SLOT_COUNT}, &sum);
        return figures_of(kv, db, sum);
    }
    if (call->scope == NULL && !kv_shard_has_hidden_keys(&kv->shard))
        return kv_shard_count_keys(kv, db);
    struct shard_area own = {.first_slot = kv->shard.first_slot, .end_slot = kv->shard.end_slot};
    struct shard_area area = call->scope != NULL ? call->scope->area : own;
    struct slot_figures sum = count_slots(kv, db, area.first_slot, area.end_slot);
    sift(call, db, divided_slots(&kv->shard, area), &sum);
    return figures_of(kv, db, sum);
}

uint64_t kv_item_count(const void *self)
{
    const struct kv *kv = self;
    uint64_t count = 0;
    for (uint32_t db = 0; db < KV_DATABASES; db++)
        count += kv_shard_has_hidden_keys(&kv->shard) ? kv_shard_count_keys(kv, db).keys
                                                      : kv->databases[db]->table->count;
    return count;
}
