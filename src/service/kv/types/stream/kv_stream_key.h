/* The keys of a stream's row (kv_stream.h); for the files that implement that header. */
#ifndef LOCKSTEP_SERVICE_KV_STREAM_KEY_H
#define LOCKSTEP_SERVICE_KV_STREAM_KEY_H

#include "service/kv/types/stream/kv_stream.h"

enum stream_section {
    STREAM_HEAD, /* the first two are ranks as well */
    STREAM_NAMES,
    STREAM_GROUPS,
    STREAM_NUMBERS,
    STREAM_CONSUMERS,
    STREAM_PENDING,
    STREAM_OWNED,
    STREAM_ENTRIES,
};

static inline struct item_key key_of_section(enum stream_section section)
{
    return (struct item_key){.head_size = 1, .head = {(uint8_t)section}};
}

/* Their keys lie between the usual names and the groups, because the entries must be the last items of the row. */
enum stream_subsection { STREAM_LISTED = 1, STREAM_PRODUCERS, STREAM_IIDS, STREAM_IID_ORDER, STREAM_SUBSECTIONS_END };

static inline struct item_key key_of_subsection(enum stream_subsection subsection)
{
    return (struct item_key){.head_size = 2, .head = {STREAM_NAMES, (uint8_t)subsection}};
}

static inline struct item_key key_with_name(struct item_key key, struct span name)
{
    key.tail = name;
    return key;
}

static inline struct span key_name_at(struct span key, size_t offset)
{
    return span_of(key.data + offset, key.size - offset);
}

static inline struct item_key key_with_number(struct item_key key, uint64_t number)
{
    unsigned bytes = number == 0 ? 0 : 8 - (unsigned)__builtin_clzll(number) / 8;
    item_key_add(&key, bytes, 1);
    item_key_add(&key, number, bytes);
    return key;
}

static inline struct item_key key_with_id(struct item_key key, struct stream_id id)
{
    return key_with_number(key_with_number(key, id.ms), id.sequence);
}

/* The number at an offset of a stored key; the offset passes it. */
static inline uint64_t key_next_number(struct span key, size_t *offset)
{
    unsigned bytes = (unsigned)item_key_number(key, *offset, 1);
    *offset += 1 + bytes;
    return item_key_number(key, *offset - bytes, bytes);
}

static inline struct stream_id key_id_at(struct span key, size_t offset)
{
    uint64_t ms = key_next_number(key, &offset);
    return (struct stream_id){ms, key_next_number(key, &offset)};
}

/* From one key up to, but without, another. */
static inline struct stream_walk walk_between(const struct items *row, struct item_key from, struct item_key to)
{
    uint64_t begin, end;
    (void)items_search(row, &from, &begin, NULL);
    (void)items_search(row, &to, &end, NULL);
    return (struct stream_walk){.row = row, .cursor = items_from(row, begin), .count = end > begin ? end - begin : 0};
}

static inline struct stream_walk walk_ids(const struct items *row, struct item_key prefix, struct stream_id first,
                                          struct stream_id last)
{
    struct item_key behind_last = key_with_number(key_with_id(prefix, last), 0);
    return walk_between(row, key_with_id(prefix, first), behind_last);
}

static inline bool walk_next(struct stream_walk *walk, struct item *out)
{
    if (walk->count == 0)
        return false;
    walk->count--;
    return walk->backwards ? items_previous(&walk->cursor, out) : items_next(&walk->cursor, out);
}

/* The number at a place of a value that consists of numbers. */
static inline uint64_t value_number(struct span value, size_t place)
{
    return value.size >= 8 * (place + 1) ? load_u64(value.data + 8 * place) : 0;
}

/* Empty where the key is absent. */
static inline struct span value_of(const struct items *row, struct item_key key)
{
    struct item item;
    uint64_t rank;
    return items_search(row, &key, &rank, &item) ? item.value : (struct span){0};
}

static inline void erase_key(struct items *row, struct item_key key)
{
    uint64_t rank;
    if (items_search(row, &key, &rank, NULL))
        items_erase(row, rank, 1);
}

/* Adds or changes the item of a key: its value is at most ten numbers. */
static inline void put_numbers(struct items *row, struct item_key key, const uint64_t *numbers, size_t count)
{
    uint8_t bytes[10 * 8] = {0};
    uint64_t rank;
    for (size_t i = 0; i < count; i++)
        store_u64(bytes + 8 * i, numbers[i]);
    if (items_search(row, &key, &rank, NULL))
        items_assign(row, rank, span_of(bytes, 8 * count));
    else
        items_insert(row, rank, &key, span_of(bytes, 8 * count));
}

#endif
