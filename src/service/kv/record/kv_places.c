/* Writing and reading places (kv_places.h). */
#include "service/kv/record/kv_places.h"

#include "service/kv/record/kv_record_head.h"

enum { BLOCK_SIZE = PLACE_SIZE + 6 }; /* behind its first two numbers, without the key */

static void put_place(uint8_t out[PLACE_SIZE], const struct cold_value *value)
{
    store_u64(out, value->place);
    store_u64(out + 8, value->hash);
}

static struct cold_value value_at(const uint8_t place[PLACE_SIZE], uint32_t size)
{
    return (struct cold_value){.place = load_u64(place), .hash = load_u64(place + 8), .size = size};
}

static void keep(const struct kv *kv, const struct cold_value *value)
{
    const struct cold_door *door = kv->memory.cache.door;
    door->keep(door->context, value->place, value->size);
}

bool kv_place_write_string(struct kv *kv, const struct entry *stub, uint32_t use, struct buffer *out)
{
    uint8_t place[PLACE_SIZE];
    put_place(place, entry_cold_value(stub));
    const struct kv_record record = {.type = TYPE_STRING,
                                     .encoding = stub->encoding | PLACED_STRING,
                                     .value_size = entry_value_size(stub),
                                     .use = use,
                                     .version = stub->version,
                                     .deadline_ms = entry_deadline_ms(stub),
                                     .key = entry_key(stub),
                                     .value.bytes = {place, sizeof place}};
    if (!kv_record_write(&record, out))
        return false;
    keep(kv, entry_cold_value(stub));
    return true;
}

bool kv_place_write_block(struct kv *kv, const struct items_stub *stub, struct buffer *out)
{
    uint8_t *at = buffer_grow(out, RECORD_ITEM_HEAD_SIZE + BLOCK_SIZE + stub->key_start.size);
    if (at == nullptr)
        return false;
    store_u32(at, PLACED_BLOCK);
    store_u32(at + 4, (uint32_t)(BLOCK_SIZE + stub->key_start.size));
    at += RECORD_ITEM_HEAD_SIZE;
    put_place(at, stub->value);
    store_u32(at + PLACE_SIZE, stub->value->size);
    store_u16(at + PLACE_SIZE + 4, stub->count);
    (void)kv_record_put_bytes(at + BLOCK_SIZE, stub->key_start);
    keep(kv, stub->value);
    return true;
}

bool kv_place_take_mark(uint8_t *head)
{
    uint8_t *encoding = head + kv_record_head_size(RECORD_FORM) - 1;
    bool is_marked = (*encoding & PLACED_STRING) != 0;
    *encoding &= (uint8_t)~PLACED_STRING;
    return is_marked;
}

struct entry *kv_place_read_string(struct kv *kv, const uint8_t *head, struct span rest)
{
    struct kv_record record;
    if (!kv_record_read_head(head, RECORD_FORM, &record) || record.type != TYPE_STRING)
        return nullptr;
    struct entry *stub = kv_store_claim(kv, span_of(rest.data, record.key.size),
                                        value_at(rest.data + record.key.size, record.value_size), record.deadline_ms);
    if (stub == nullptr)
        return nullptr;
    entry_set_version(stub, record.version);
    entry_set_type(stub, TYPE_STRING, record.encoding);
    stub->use = record.use;
    return stub;
}

bool kv_place_read_block(struct span bytes, struct items *row)
{
    const uint8_t *head = span_take(&bytes, BLOCK_SIZE);
    if (head == nullptr)
        return false;
    struct cold_value value = value_at(head, load_u32(head + PLACE_SIZE));
    return items_append_stub(
        row, &(struct items_stub){.value = &value, .count = load_u16(head + PLACE_SIZE + 4), .key_start = bytes});
}
