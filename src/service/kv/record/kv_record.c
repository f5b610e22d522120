/* The writer and the reader of records (kv_record.h). */
#include "service/kv/record/kv_record.h"

#include "base/compare.h"
#include "base/panic.h"
#include "contract/command.h"
#include "service/kv/kv_state.h"

static_assert((int)RECORD_COUNT_SIZE == ENTRY_ROOT_SIZE, "a row's count stands in the place of its root");

/* Does F for each field of the head of that form. */
#define FOR_FIELDS(form, F)                                                                                            \
    switch (form) {                                                                                                    \
    case RECORD_FORM:                                                                                                  \
        RECORD_HEAD(F) break;                                                                                          \
    case RECORD_FORM_OF_STRINGS:                                                                                       \
        RECORD_HEAD_OF_STRINGS(F) break;                                                                               \
    case RECORD_FORM_OF_OLD_ENTRY:                                                                                     \
        RECORD_HEAD_OF_OLD_ENTRY(F) break;                                                                             \
    case RECORD_FORM_OF_OLD_LOCK:                                                                                      \
        RECORD_HEAD_OF_OLD_LOCK(F) break;                                                                              \
    case RECORD_FORM_OF_OLD_LOAN:                                                                                      \
        RECORD_HEAD_OF_OLD_LOAN(F) break;                                                                              \
    }

size_t kv_record_head_size(enum kv_record_form form)
{
    size_t size = 0;
#define ADD(member, bytes) size += (bytes);
    FOR_FIELDS(form, ADD)
    return size;
}

static bool has_count(const struct kv_record *record)
{
    return record->form == RECORD_FORM && record->type != TYPE_STRING;
}

/* ---- writing ---- */

struct kv_record kv_record_of(struct kv *kv, const struct entry *entry, enum kv_record_form form)
{
    const bool is_string = entry->type == TYPE_STRING;
    const struct items row = entry_items(kv, entry);
    return (struct kv_record){.form = form,
                              .type = entry->type,
                              .encoding = entry->encoding,
                              .value_size = entry_value_size(entry),
                              .use = entry->use,
                              .version = entry->version,
                              .deadline_ms = entry_deadline_ms(entry),
                              .count = is_string ? entry_value_size(entry) : items_count(&row),
                              .key = entry_key(entry),
                              .value = {is_string ? entry_string(kv, entry) : (struct span){0}, row}};
}

/* These two return the end of what they have written. */
static inline uint8_t *put_bytes(uint8_t *at, struct span bytes)
{
    if (bytes.size > 0)
        memcpy(at, bytes.data, bytes.size);
    return at + bytes.size;
}

static inline uint8_t *put_number(uint8_t *at, uint64_t number, size_t size)
{
    if (size == 8)
        store_u64(at, number);
    else if (size == 4)
        store_u32(at, (uint32_t)number);
    else
        *at = (uint8_t)number;
    return at + size;
}

bool kv_record_write(const struct kv_record *record, struct buffer *out)
{
    size_t value_size = has_count(record) ? RECORD_COUNT_SIZE : record->value.bytes.size;
    uint8_t *at = buffer_grow(out, kv_record_head_size(record->form) + record->key.size + value_size);
    if (at == nullptr)
        return false;
#define PUT(member, bytes) at = put_number(at, (uint64_t)record->member, bytes);
    FOR_FIELDS(record->form, PUT)
    at = put_bytes(at, record->key);
    if (has_count(record))
        store_u64(at, record->count);
    else
        (void)put_bytes(at, record->value.bytes);
    return true;
}

/* The parts are one string or one item. True: they have been written to their end. */
static bool write_parts(const struct span *parts, size_t count, uint64_t *offset, size_t *room, struct buffer *out)
{
    uint64_t skipped = *offset;
    for (const struct span *part = parts; part < parts + count; part++) {
        size_t begin = (size_t)smaller(skipped, part->size), size = (size_t)smaller(part->size - begin, *room);
        if (size > 0 && !buffer_append(out, part->data + begin, size))
            return false;
        skipped -= begin;
        *offset += size;
        *room -= size;
        if (begin + size < part->size)
            return false;
    }
    return true;
}

static bool write_item(struct item item, enum kv_record_form form, uint64_t *offset, size_t *room, struct buffer *out)
{
    size_t size = RECORD_ITEM_HEAD_SIZE + item.key.size + item.value.size;
    uint8_t head[RECORD_ITEM_HEAD_SIZE];
    uint8_t *at = form == RECORD_FORM && *offset == 0 && size <= *room ? buffer_grow(out, size) : nullptr;
    uint8_t *behind = put_number(put_number(at != nullptr ? at : head, item.key.size, 4), item.value.size, 4);
    if (at != nullptr) {
        (void)put_bytes(put_bytes(behind, item.key), item.value);
        *room -= size;
        return true;
    }
    const struct span value_size = {head + 4, 4};
    const struct span parts[] = {
        {head, 4}, form == RECORD_FORM ? value_size : item.key, form == RECORD_FORM ? item.key : value_size, item.value};
    return write_parts(parts, 4, offset, room, out);
}

bool kv_record_write_piece(const struct kv_record_value *value, enum kv_record_form form, struct kv_record_position *at,
                           uint64_t end, size_t size, struct buffer *out)
{
    if (value->row.root == nullptr)
        return write_parts(&value->bytes, 1, &at->offset, &size, out);
    invariant(value->bytes.size == 0, "RECORD a value is a string or a row");
    struct items_cursor cursor = items_from(&value->row, at->rank);
    for (struct item item; at->rank < end && items_next(&cursor, &item);
         *at = (struct kv_record_position){at->rank + 1, 0})
        if (!write_item(item, form, &at->offset, &size, out))
            return false;
    return true;
}

/* ---- reading ---- */

static inline uint64_t take_number(const uint8_t **at, size_t size)
{
    const uint8_t *bytes = *at;
    *at += size;
    return size == 8 ? load_u64(bytes) : size == 4 ? load_u32(bytes) : *bytes;
}

bool kv_record_read_head(const uint8_t *head, enum kv_record_form form, struct kv_record *out)
{
    *out = (struct kv_record){
        .form = form, .type = form == RECORD_FORM_OF_OLD_LOCK ? TYPE_LIST : TYPE_STRING, .count = RECORD_UNCOUNTED};
#define TAKE(member, bytes) out->member = (typeof(out->member))take_number(&head, bytes);
    FOR_FIELDS(form, TAKE)
    if (form == RECORD_FORM && out->type == TYPE_STRING)
        out->count = out->value_size;
    return out->type < TYPE_COUNT && out->encoding < ENCODING_COUNT && out->value_size <= ENTRY_VALUE_SIZE_MAX &&
           (!has_count(out) || out->value_size == RECORD_COUNT_SIZE);
}

bool kv_record_read(struct span bytes, enum kv_record_form form, struct kv_record *out)
{
    const uint8_t *head = span_take(&bytes, kv_record_head_size(form));
    if (head == nullptr || !kv_record_read_head(head, form, out) ||
        (out->key.data = span_take(&bytes, out->key.size)) == nullptr)
        return false;
    const uint8_t *count = has_count(out) ? span_take(&bytes, RECORD_COUNT_SIZE) : nullptr;
    if (count != nullptr)
        out->count = load_u64(count);
    out->value.bytes = bytes;
    return has_count(out) == (count != nullptr);
}

bool kv_record_next_item(struct span *rest, enum kv_record_form form, struct item *out)
{
    struct span bytes = *rest;
    if (form != RECORD_FORM) {
        if (!argument_next(&bytes, &out->key) || !argument_next(&bytes, &out->value))
            return false;
    } else {
        const uint8_t *head = span_take(&bytes, RECORD_ITEM_HEAD_SIZE);
        if (head == nullptr || kv_record_item_size(head) > rest->size)
            return false;
        out->key = span_of(span_take(&bytes, load_u32(head)), load_u32(head));
        out->value = span_of(span_take(&bytes, load_u32(head + 4)), load_u32(head + 4));
    }
    *rest = bytes;
    return true;
}

struct span kv_record_read_items(struct span bytes, enum kv_record_form form, struct items *row)
{
    for (struct item item; kv_record_next_item(&bytes, form, &item);)
        items_insert(row, items_count(row), &(struct item_key){.tail = item.key}, item.value);
    return bytes;
}

bool kv_record_is_whole(const struct kv_record *record)
{
    uint64_t bytes = record->value.bytes.size, items = items_count(&record->value.row);
    return (record->count == RECORD_UNCOUNTED || record->count == bytes + items) &&
           (record->type == TYPE_STRING ? items == 0 && bytes <= ENTRY_VALUE_SIZE_MAX : items > 0 && bytes == 0);
}
