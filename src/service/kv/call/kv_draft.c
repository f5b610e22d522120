/* Fresh values whose items are piled up (kv_draft.h). */
#include "service/kv/call/kv_draft.h"

#include "service/kv/limits/kv_meter.h"

bool kv_works_in_bulk(const struct kv *kv)
{
    return (kv->level == 0 || kv->level >= LEVEL_BULK) && !kv_hold_counts(kv);
}

/* A pile's buffers may be twice its size, its sort needs as much again as half of them, and its rows have at most
 * twice its size. */
static bool has_memory(struct kv_call *call, size_t pile_size)
{
    struct kv *kv = call->kv;
    uint64_t rows = 2 * (uint64_t)pile_size, all = 3 * (uint64_t)pile_size + rows;
    bool stays = (call->spec->flags & CMD_DENYOOM) != 0;
    return pile_size < PILE_BYTES_MAX && kv->bytes + rows <= call->bytes_max &&
           (!stays || kv_meter_has_room(kv, rows)) && kv_meter_has_scratch(kv, all) &&
           kv_store_has_room(kv, all + KV_ROOM_MIN);
}

/* A set of integers may be long when it becomes indexed. */
static void take_up(struct kv_draft *draft)
{
    struct items *row = kv_value_edit(&draft->value);
    struct items_cursor cursor = items_from(row, 0);
    for (struct item item; items_next(&cursor, &item);)
        if (item.key.data[0] == SECTION_NAMED)
            items_pile_add(&draft->pile, &(struct item_key){.tail = item.key}, item.value);
    items_clear(row);
}

bool kv_draft_piles(struct kv_call *call, struct kv_draft *draft, size_t bytes)
{
    enum { HEAD_BYTES = PILE_ITEM_BYTES + 2 * SORTED_HEAD_SIZE, FIRST_BYTES = 4096 };
    const struct items *row = &draft->value.items;
    size_t size = items_pile_size(&draft->pile) + HEAD_BYTES + bytes;
    if (draft->piles_no_more || draft->value.encoding != ENCODING_INDEXED)
        return false;
    if (size <= draft->pile_size_max)
        return true;
    size += items_bytes(row) + items_count(row) * PILE_ITEM_BYTES;
    draft->pile_size_max = size + size / 8 + FIRST_BYTES;
    draft->piles_no_more = !kv_works_in_bulk(call->kv) || !has_memory(call, draft->pile_size_max);
    if (!draft->piles_no_more)
        take_up(draft);
    return !draft->piles_no_more;
}

void kv_draft_lay(struct kv_draft *draft, kv_draft_choice *choose)
{
    struct item_pile *pile = &draft->pile;
    draft->piles_no_more |= pile->count > 0;
    if (pile->count == 0)
        return;
    struct items_layer layer;
    items_lay_begin(&layer, &draft->value.items);
    items_pile_sort(pile);
    for (size_t begin = 0, end; begin < pile->count; begin = end) {
        struct item item = items_pile_at(pile, begin);
        uint8_t bytes[8];
        for (end = begin + 1; end < pile->count && span_equal(items_pile_at(pile, end).key, item.key);)
            end++;
        draft->has_repeats |= end - begin > 1;
        if (end - begin > 1 && choose != NULL)
            item.value = choose(draft, begin, end, bytes);
        items_lay(&layer, item);
    }
    items_lay_end(&layer);
    items_pile_free(pile);
}

void kv_draft_free(struct kv_draft *draft)
{
    items_pile_free(&draft->pile);
    kv_value_free(&draft->value);
}
