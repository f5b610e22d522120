/* Writing and reading records (kv_record.h), but for their heads. */
#include "service/kv/record/kv_record.h"

#include "base/compare.h"
#include "base/panic.h"
#include "contract/command.h"
#include "service/kv/record/kv_record_head.h"

static_assert((int)RECORD_COUNT_SIZE == ENTRY_ROOT_SIZE, "a row's count stands in the place of its root");

/* ---- writing ---- */

/* The parts are one string or one item, and `out` may grow to `limit`. True: they have been written to their end. */
static bool write_parts(const struct span *parts, size_t count, uint64_t *offset, size_t limit, struct buffer *out)
{
    uint64_t skipped = *offset;
    for (const struct span *part = parts; part < parts + count; part++) {
        size_t begin = (size_t)smaller(skipped, part->size);
        size_t size = (size_t)smaller(part->size - begin, limit - out->size);
        if (size > 0 && !buffer_append(out, part->data + begin, size))
            return false;
        skipped -= begin;
        *offset += size;
        if (begin + size < part->size)
            return false;
    }
    return true;
}

static bool write_item(struct item item, enum kv_record_form form, uint64_t *offset, size_t limit, struct buffer *out)
{
    size_t size = RECORD_ITEM_HEAD_SIZE + item.key.size + item.value.size;
    uint8_t *at = form == RECORD_FORM && *offset == 0 && size <= limit - out->size ? buffer_grow(out, size) : nullptr;
    if (at != nullptr) {
        at = kv_record_put_number(kv_record_put_number(at, item.key.size, 4), item.value.size, 4);
        memcpy(at, item.key.data, item.key.size);
        memcpy(at + item.key.size, item.value.data, item.value.size);
        return true;
    }
    uint8_t head[RECORD_ITEM_HEAD_SIZE];
    (void)kv_record_put_number(kv_record_put_number(head, item.key.size, 4), item.value.size, 4);
    const struct span value_size = {head + 4, 4};
    const struct span parts[] = {
        {head, 4}, form == RECORD_FORM ? value_size : item.key, form == RECORD_FORM ? item.key : value_size, item.value};
    bool is_written = write_parts(parts, 4, offset, limit, out);
    *offset = is_written ? 0 : *offset;
    return is_written;
}

bool kv_record_write_piece(const struct kv_record_value *value, enum kv_record_form form, struct kv_record_position *at,
                           uint64_t end, size_t size, struct buffer *out)
{
    const size_t limit = out->size + (size_t)smaller(size, SIZE_MAX - out->size);
    if (value->row.root == nullptr)
        return write_parts(&value->bytes, 1, &at->offset, limit, out);
    invariant(value->bytes.size == 0, "RECORD a value is a string or a row");
    struct items_cursor cursor = items_from(&value->row, at->rank);
    bool is_all = true;
    for (struct item item; is_all && cursor.rank < end && items_next(&cursor, &item);)
        is_all = write_item(item, form, &at->offset, limit, out);
    at->rank = cursor.rank - !is_all;
    return is_all;
}

/* ---- reading ---- */

bool kv_record_read(struct span bytes, enum kv_record_form form, struct kv_record *out)
{
    const uint8_t *head = span_take(&bytes, kv_record_head_size(form));
    if (head == nullptr || !kv_record_read_head(head, form, out) ||
        (out->key.data = span_take(&bytes, out->key.size)) == nullptr)
        return false;
    const uint8_t *count = kv_record_has_count(out) ? span_take(&bytes, RECORD_COUNT_SIZE) : nullptr;
    if (count != nullptr)
        out->count = load_u64(count);
    out->value.bytes = bytes;
    return kv_record_has_count(out) == (count != nullptr);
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
