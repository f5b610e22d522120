/* Describing a damaged value, and finding it at another member (kv_lend.h). */
#include "service/kv/store/kv_lend.h"

#include "service/kv/store/kv_store_inside.h"

enum { HEAD_SIZE = 31 };

void kv_lack(struct kv *kv, uint32_t db, const struct entry *entry, uint64_t rank)
{
    const struct cold_door *door = kv->memory.cache.door;
    const struct items row = entry_items_view(kv, entry);
    struct items_stub stub = {.value = entry_cold_value(entry), .key_start = span_of("", 0)};
    if (entry->type != TYPE_STRING)
        (void)items_stub_at(&row, rank, &stub);
    uint8_t head[HEAD_SIZE];
    store_u64(head, stub.value->hash);
    store_u32(head + 8, db);
    store_u16(head + 12, stub.count);
    store_u64(head + 14, stub.rank);
    store_u64(head + 22, items_count(&row) - stub.rank);
    head[30] = (uint8_t)stub.key_start.size;
    struct buffer description = {.heap = kv->heap};
    bool is_made = buffer_append(&description, head, sizeof head) &&
                   buffer_append(&description, stub.key_start.data, stub.key_start.size) &&
                   buffer_append(&description, entry_key(entry).data, entry->key_size);
    if (is_made)
        door->lack(door->context, stub.value->place, stub.value->size, entry_key(entry), buffer_span(&description));
    buffer_free(&description);
}

static bool lend_string(struct kv *kv, const struct entry *entry, uint64_t hash, struct buffer *out)
{
    if (entry_is_stub(entry) && !cold_try_warm(&kv->cold, entry_cold_value(entry)))
        return false;
    const struct span bytes = entry_string(kv, entry);
    return hash_keyed(kv->cold.hash_key, bytes.data, bytes.size) == hash && buffer_append(out, bytes.data, bytes.size);
}

/* Where the leaf begins in a row of ascending keys. A longer start would make the search read other leaves too. */
static uint64_t rank_by_key(struct kv *kv, const struct items *row, struct span start)
{
    const struct item_key key = {
        .tail = {start.data, start.size < ITEMS_KEY_START_MIN ? start.size : ITEMS_KEY_START_MIN}};
    struct cold_value *value = items_cold_value_of(row, &key);
    uint64_t rank = 0;
    if (value == nullptr || cold_try_warm(&kv->cold, value))
        (void)items_search(&(struct items){.root = row->root}, &key, &rank, nullptr);
    return rank;
}

bool kv_lend(void *self, struct span description, struct buffer *out)
{
    struct kv *kv = self;
    const uint8_t *head = span_take(&description, HEAD_SIZE);
    if (head == nullptr || kv->restore.running || load_u32(head + 8) >= KV_ALL_DATABASES || head[30] > description.size)
        return false;
    const struct span start = span_of(span_take(&description, head[30]), head[30]);
    const struct entry *entry = kv_store_find(kv, load_u32(head + 8), description).block;
    const uint64_t hash = load_u64(head), count = load_u16(head + 12);
    if (entry == nullptr || (entry->type == TYPE_STRING) != (count == 0))
        return false;
    if (count == 0)
        return lend_string(kv, entry, hash, out);
    const struct items row = entry_items(kv, entry);
    return items_lend(&row, load_u64(head + 14), count, hash, out) ||
           items_lend(&row, items_count(&row) - load_u64(head + 22), count, hash, out) ||
           items_lend(&row, rank_by_key(kv, &row, start), count, hash, out);
}
