/* The head and the entries of a stream (kv_stream.h). */
#include "base/panic.h"
#include "contract/command.h"
#include "service/kv/types/stream/kv_stream_key.h"

static uint64_t limit_or_usual(uint64_t limit)
{
    return limit != 0 ? limit : STREAM_IDMP_USUAL;
}

struct stream_head kv_stream_head(const struct items *row)
{
    struct span value = items_count(row) == 0 ? (struct span){0} : items_at(row, STREAM_HEAD).value;
    return (struct stream_head){.last = {value_number(value, 0), value_number(value, 1)},
                                .deleted_max = {value_number(value, 2), value_number(value, 3)},
                                .added = value_number(value, 4),
                                .idmp = {.duration_s = limit_or_usual(value_number(value, 5)),
                                         .size_max = limit_or_usual(value_number(value, 6)),
                                         .added = value_number(value, 7),
                                         .duplicates = value_number(value, 8),
                                         .newest_ms = value_number(value, 9)}};
}

void kv_stream_head_set(struct items *row, const struct stream_head *head)
{
    const struct stream_idmp *idmp = &head->idmp;
    uint64_t numbers[] = {head->last.ms, head->last.sequence, head->deleted_max.ms, head->deleted_max.sequence,
                          head->added, idmp->duration_s, idmp->size_max, idmp->added, idmp->duplicates, idmp->newest_ms};
    bool plain = limit_or_usual(idmp->duration_s) == STREAM_IDMP_USUAL &&
                 limit_or_usual(idmp->size_max) == STREAM_IDMP_USUAL &&
                 (idmp->added | idmp->duplicates | idmp->newest_ms) == 0;
    put_numbers(row, key_of_section(STREAM_HEAD), numbers, plain ? 5 : 10);
    if (items_count(row) == 1)
        put_numbers(row, key_of_section(STREAM_NAMES), NULL, 0);
}

/* ---- words ---- */

static bool word_take(struct span *words, struct span *out)
{
    uint64_t size = 0;
    for (size_t at = 0; at < words->size && at < 5; at++) {
        size |= (uint64_t)(words->data[at] & 0x7f) << 7 * at;
        if (words->data[at] & 0x80)
            continue;
        if (size >= words->size - at)
            return false;
        *out = span_of(words->data + at + 1, size);
        *words = span_of(out->data + size, words->size - at - 1 - size);
        return true;
    }
    return false;
}

static size_t word_write(uint8_t *to, struct span word)
{
    size_t at = 0, size = word.size;
    for (; size >= 0x80; size >>= 7)
        to[at++] = (uint8_t)(size | 0x80);
    to[at++] = (uint8_t)size;
    memcpy(to + at, word.data, word.size);
    return at + word.size;
}

enum field_part { PART_NAME = 1, PART_VALUE = 2 };

static size_t fields_write(uint8_t *to, struct span fields, unsigned parts)
{
    size_t size = 0;
    for (struct span name, value; argument_next(&fields, &name) && argument_next(&fields, &value);) {
        if (parts & PART_NAME)
            size += word_write(to + size, name);
        if (parts & PART_VALUE)
            size += word_write(to + size, value);
    }
    return size;
}

/* ---- entries ---- */

struct stream_walk kv_stream_entries(const struct items *row, struct stream_id first, struct stream_id last)
{
    return walk_ids(row, key_of_section(STREAM_ENTRIES), first, last);
}

uint64_t kv_stream_length(const struct items *row)
{
    struct item_key key = key_of_section(STREAM_ENTRIES);
    uint64_t rank;
    (void)items_search(row, &key, &rank, NULL);
    return items_count(row) - rank;
}

struct stream_id kv_stream_first_id(const struct items *row)
{
    uint64_t length = kv_stream_length(row);
    return length == 0 ? STREAM_ID_MIN : key_id_at(items_at(row, items_count(row) - length).key, 1);
}

static struct stream_entry entry_of(const struct items *row, struct item item)
{
    struct stream_entry entry = {.id = key_id_at(item.key, 1)};
    if (item.value.size == 0)
        return entry;
    entry.words = span_of(item.value.data + 1, item.value.size - 1);
    if (item.value.data[0] != 0)
        entry.names = items_at(row, STREAM_NAMES).value;
    return entry;
}

bool kv_stream_next_entry(struct stream_walk *walk, struct stream_entry *out)
{
    struct item item;
    if (!walk_next(walk, &item))
        return false;
    *out = entry_of(walk->row, item);
    return true;
}

bool kv_stream_entry_find(const struct items *row, struct stream_id id, struct stream_entry *out)
{
    struct item_key key = key_with_id(key_of_section(STREAM_ENTRIES), id);
    struct item item;
    uint64_t rank;
    if (!items_search(row, &key, &rank, &item))
        return false;
    *out = entry_of(row, item);
    return true;
}

bool kv_stream_next_field(struct stream_entry *entry, struct span *name, struct span *value)
{
    return word_take(entry->names.size > 0 ? &entry->names : &entry->words, name) && word_take(&entry->words, value);
}

uint64_t kv_stream_field_count(struct stream_entry entry)
{
    uint64_t count = 0;
    for (struct span name, value; kv_stream_next_field(&entry, &name, &value);)
        count++;
    return count;
}

void kv_stream_append(struct items *row, struct stream_id id, struct span fields)
{
    /* A word is longer than its argument only from 2^28 bytes on, and then by one. */
    uint8_t *bytes = heap_alloc(row->pool->heap, 1 + fields.size + (fields.size >> 28));
    invariant(bytes != NULL, "KV-STREAM room for an entry was seen to");
    struct span names = span_of(bytes, fields_write(bytes, fields, PART_NAME));
    bool usual = span_equal(names, items_at(row, STREAM_NAMES).value);
    if (!usual && kv_stream_length(row) == 0) {
        items_assign(row, STREAM_NAMES, names);
        usual = true;
    }
    bytes[0] = usual;
    size_t size = 1 + fields_write(bytes + 1, fields, usual ? PART_VALUE : PART_NAME | PART_VALUE);
    struct item_key key = key_with_id(key_of_section(STREAM_ENTRIES), id);
    items_insert(row, items_count(row), &key, span_of(bytes, size));
    heap_free(row->pool->heap, bytes);
}

void kv_stream_erase(struct items *row, struct stream_walk entries)
{
    items_erase(row, entries.cursor.rank, entries.count);
}

int64_t kv_stream_added_until(const struct items *row, struct stream_id id)
{
    struct stream_head head = kv_stream_head(row);
    if (head.added == 0)
        return 0;
    if (stream_id_less(head.last, id))
        return STREAM_UNKNOWN;
    uint64_t length = kv_stream_length(row);
    if (length == 0 || stream_id_equal(id, head.last))
        return (int64_t)head.added;
    struct stream_id first = kv_stream_first_id(row);
    if (!stream_id_less(head.deleted_max, first) || stream_id_less(first, id))
        return STREAM_UNKNOWN;
    return (int64_t)(head.added - length + stream_id_equal(id, first));
}
