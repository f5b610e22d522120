/* The large values of a base (kv_base_rows.h): each database has a row from a key to its struct base_row. */
#include "service/kv/store/kv_base_rows.h"

#include "base/compare.h"
#include "base/heap_growth.h"

enum {
    /* A value is large from this share of the data on, so that few are; but from LARGE_BYTES on in any case. */
    LARGE_SHARE = 2048,
    LARGE_BYTES = 512 << 10,
    KEY_SHARE = 16, /* the copy of its key must not take more of it */
    ADDING_ROOM = 64 << 10,
    SAMPLES = 512, /* for all of the data, and one more for each value */
};

/* Without a pool, since looking at it must not count as a command's work. */
static struct items view_of(const struct database *database)
{
    return (struct items){.root = database->base_rows.root};
}

static struct base_row row_of(struct item item)
{
    struct base_row row;
    memcpy(&row, item.value.data, sizeof row);
    return row;
}

struct base_row base_rows_add(struct kv *kv, struct database *database, struct span key, const struct items *row)
{
    struct base_row numbers = {kv->labels, items_count(row)};
    struct item_key sought = {.tail = key};
    uint64_t bytes = items_bytes(row), rank;
    if (bytes < smaller(kv->bytes / LARGE_SHARE, LARGE_BYTES) || key.size > bytes / KEY_SHARE ||
        !heap_has_room(kv->heap, key.size + ADDING_ROOM) || items_search(&database->base_rows, &sought, &rank, NULL))
        return (struct base_row){0};
    items_insert(&database->base_rows, rank, &sought, span_of(&numbers, sizeof numbers));
    kv->labels += numbers.count;
    return numbers;
}

struct base_row base_rows_find(const struct database *database, struct span key)
{
    struct items rows = view_of(database);
    struct item item;
    uint64_t rank;
    return items_search(&rows, &(struct item_key){.tail = key}, &rank, &item) ? row_of(item) : (struct base_row){0};
}

/* The samples are evenly spaced. The hash shifts them, so that many values with one sample each give a fair sum. */
static uint64_t bytes_left(const struct kv *kv, const struct spot *spot, struct base_row in_base)
{
    struct items row = {.root = entry_root(spot->block)};
    if (!items_is_tree(&row))
        return 0;
    uint64_t bytes = items_bytes(&row), step = larger(1, bytes / (1 + SAMPLES * bytes / larger(kv->bytes, bytes)));
    uint64_t samples = 0, found = 0;
    for (uint64_t offset = spot->hash % step; offset < bytes; offset += step, samples++)
        found += base_row_has(in_base, items_block_at_byte(&row, offset));
    return samples > 0 ? bytes * found / samples : 0;
}

struct base_rows_bytes base_rows_measure(const struct kv *kv, uint32_t db)
{
    const struct database *database = kv->databases[db];
    struct base_rows_bytes bytes = {0};
    struct items rows = view_of(database);
    struct items_cursor cursor = items_from(&rows, 0);
    for (struct item item; items_next(&cursor, &item);) {
        struct spot spot = kv_store_find(kv, db, item.key);
        if (spot.block != NULL && spot.block->version <= database->changes.index)
            bytes.untouched += kv_store_charge_in(NULL, spot.block);
        else if (spot.block != NULL)
            bytes.left += bytes_left(kv, &spot, row_of(item));
    }
    return bytes;
}
