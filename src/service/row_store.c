/* Checkpoints and digests of a store of rows (row_store.h). Both are simply its numbers and the items of its rows.
 *
 *     checkpoint = magic, the numbers, struct bound, a u64 count for each row, then all items
 *     item       = u32 size, key, u32 size, value
 *
 * A checkpoint is written from copies of the rows, which share all blocks that have not changed since. Reading one back
 * checks the layout and the order of keys; the file's checksums vouch for the rest. */
#include "service/row_store.h"

#include "base/hash.h"
#include "base/heap_growth.h"

enum {
    ITEM_ROOM = 64 << 10,
    SLICE_ITEM_BYTES = 16, /* what a look at an item costs beside its bytes */
    TIDY_BYTES = 256 << 10,
    STEPS_OF_PLAIN_COMMAND = 4096, /* a command that costs more brings the next checkpoint nearer */
};

static void clear(struct row_store *store)
{
    for (size_t row = 0; row < store->layout->row_count; row++)
        items_clear(&store->rows[row]);
    memcpy(store->numbers, store->layout->first_numbers, 8 * (size_t)store->layout->number_count);
    store->bound = (struct bound){0};
}

void row_store_init(struct row_store *store, const struct row_layout *layout, struct heap *heap,
                    const struct group_spec *spec, void *numbers, struct items *rows)
{
    *store = (struct row_store){.layout = layout,
                                .heap = heap,
                                .spec = spec,
                                .pool.heap = heap,
                                .numbers = numbers,
                                .rows = rows,
                                .saving.row = layout->row_count,
                                .loading.bytes.heap = heap};
    for (size_t row = 0; row < layout->row_count; row++)
        rows[row] = (struct items){.pool = &store->pool};
    clear(store);
}

bool row_store_tidy(struct row_store *store)
{
    items_collect(&store->pool, TIDY_BYTES);
    return store->pool.garbage != NULL;
}

struct service_memory *row_store_memory(void *self)
{
    return &((struct row_store *)self)->memory;
}

static size_t head_size(const struct row_layout *layout)
{
    return ROW_STORE_MAGIC_SIZE + 8 * (size_t)(layout->number_count + BOUND_WORDS + layout->row_count);
}

static struct span head_write(const struct row_store *store, uint8_t head[ROW_STORE_HEAD_SIZE_MAX])
{
    const struct row_layout *layout = store->layout;
    uint64_t numbers[ROW_STORE_NUMBERS_MAX];
    uint8_t *to = head + ROW_STORE_MAGIC_SIZE;
    memcpy(numbers, store->numbers, 8 * (size_t)layout->number_count);
    memcpy(head, layout->magic, ROW_STORE_MAGIC_SIZE);
    for (size_t i = 0; i < layout->number_count; i++, to += 8)
        store_u64(to, numbers[i]);
    to += bound_words_store(to, &store->bound, BOUND_WORDS).size;
    for (size_t row = 0; row < layout->row_count; row++, to += 8)
        store_u64(to, items_count(&store->rows[row]));
    return span_of(head, head_size(layout));
}

/* ---- writing ---- */

void row_store_checkpoint_begin(void *self)
{
    struct row_store *store = self;
    row_store_checkpoint_end(store);
    (void)head_write(store, store->saving.head);
    for (size_t row = 0; row < store->layout->row_count; row++)
        store->saving.rows[row] = items_copy(&store->rows[row]);
    store->saving.has_head = false;
    store->saving.row = 0;
    store->saving.rank = 0;
}

void row_store_checkpoint_end(void *self)
{
    struct row_store *store = self;
    for (size_t row = 0; row < store->layout->row_count; row++)
        items_clear(&store->saving.rows[row]);
    store->saving.row = store->layout->row_count;
    store->memory.checkpoint_given_up = false;
}

static bool give_up(struct row_store *store)
{
    row_store_checkpoint_end(store);
    store->memory.checkpoint_given_up = true;
    return false;
}

void row_store_updated(struct row_store *store)
{
    uint64_t heap_max = store->memory.heap_max;
    if (store->pool.usage.work > STEPS_OF_PLAIN_COMMAND)
        store->memory.work += store->pool.usage.work;
    if (store->saving.row == store->layout->row_count || heap_max == 0 || heap_used(store->heap) <= heap_max)
        return;
    items_collect(&store->pool, heap_used(store->heap) - heap_max);
    if (heap_used(store->heap) > heap_max)
        (void)give_up(store);
}

bool row_store_checkpoint_next(void *self, struct buffer *out, size_t bytes)
{
    struct row_store *store = self;
    size_t start = out->size;
    if (store->saving.row < store->layout->row_count && !store->saving.has_head) {
        if (!buffer_append(out, store->saving.head, head_size(store->layout)))
            return give_up(store);
        store->saving.has_head = true;
    }
    for (; store->saving.row < store->layout->row_count; store->saving.row++, store->saving.rank = 0) {
        struct items *row = &store->saving.rows[store->saving.row];
        struct items_cursor cursor = items_from(row, store->saving.rank);
        for (struct item item; items_next(&cursor, &item);) {
            if (!command_argument(out, item.key) || !command_argument(out, item.value))
                return give_up(store);
            store->saving.rank = cursor.rank;
            if (out->size - start >= bytes)
                return true;
        }
        items_clear(row);
    }
    return false;
}

/* ---- reading back ---- */

void row_store_restore_begin(void *self)
{
    struct row_store *store = self;
    clear(store);
    buffer_clear(&store->loading.bytes);
    store->loading.has_head = false;
    store->loading.row = 0;
    row_store_bound_load(store);
}

static bool head_read(struct row_store *store, struct span *rest)
{
    const struct row_layout *layout = store->layout;
    int64_t numbers[ROW_STORE_NUMBERS_MAX];
    bool good = memcmp(span_take(rest, ROW_STORE_MAGIC_SIZE), layout->magic, ROW_STORE_MAGIC_SIZE) == 0;
    for (size_t i = 0; i < layout->number_count; i++) {
        numbers[i] = (int64_t)load_u64(span_take(rest, 8));
        good &= numbers[i] >= -1 && numbers[i] < INT64_MAX / 4 * 3;
    }
    (void)bound_words_load(span_of(span_take(rest, sizeof store->bound), sizeof store->bound), &store->bound,
                           BOUND_WORDS);
    for (size_t row = 0; row < layout->row_count; row++)
        store->loading.counts[row] = load_u64(span_take(rest, 8));
    memcpy(store->numbers, numbers, 8 * (size_t)layout->number_count);
    store->loading.has_head = good &&
                              (layout->is_sound == NULL || layout->is_sound(store->numbers, store->loading.counts));
    if (!store->loading.has_head)
        clear(store);
    return store->loading.has_head;
}

/* NULL: all items are there. */
static struct items *row_to_fill(struct row_store *store)
{
    uint32_t *row = &store->loading.row;
    while (*row < store->layout->row_count && items_count(&store->rows[*row]) == store->loading.counts[*row])
        ++*row;
    return *row < store->layout->row_count ? &store->rows[*row] : NULL;
}

static bool has_room(struct row_store *store, size_t size)
{
    if (heap_has_room(store->heap, 2 * size))
        return true;
    items_collect(&store->pool, UINT64_MAX);
    void *probe = heap_alloc(store->heap, size);
    heap_free(store->heap, probe);
    return probe != NULL;
}

static bool item_add(struct row_store *store, struct span key, struct span value)
{
    struct items *row = row_to_fill(store);
    uint64_t count = row != NULL ? items_count(row) : 0;
    if (row == NULL || (count > 0 && span_compare(items_at(row, count - 1).key, key) >= 0) ||
        !has_room(store, key.size + value.size + ITEM_ROOM))
        return false;
    items_insert(row, count, &(struct item_key){.tail = key}, value);
    return true;
}

bool row_store_restore_next(void *self, struct span bytes)
{
    struct row_store *store = self;
    struct buffer *pending = &store->loading.bytes;
    if (!buffer_append(pending, bytes.data, bytes.size))
        return false;
    struct span rest = buffer_span(pending), key, value;
    if (!store->loading.has_head && (rest.size < head_size(store->layout) || !head_read(store, &rest)))
        return pending->size < head_size(store->layout);
    for (;;) {
        size_t left = rest.size;
        if (!argument_next(&rest, &key) || !argument_next(&rest, &value)) {
            if (left < pending->size)
                buffer_consume(pending, pending->size - left);
            return left <= store->layout->item_bytes_max;
        }
        if (!item_add(store, key, value))
            return false;
    }
}

bool row_store_restore_end(void *self)
{
    struct row_store *store = self;
    bool whole = store->loading.has_head && store->loading.bytes.size == 0 && row_to_fill(store) == NULL;
    buffer_free(&store->loading.bytes);
    if (!whole)
        clear(store);
    row_store_bound_load(store);
    return whole;
}

/* ---- digests ---- */

static uint64_t hash_in(uint64_t digest, struct span bytes)
{
    static const uint64_t key[2] = {0};
    return hash_mix(digest, hash_keyed(key, bytes.data, bytes.size));
}

/* A place is a row and a rank. The numbers belong to the first slice. */
struct service_slice row_store_slice(void *self, struct service_place from, uint64_t bytes)
{
    struct row_store *store = self;
    struct service_slice slice = {.next = {.table = from.table, .position = from.position}};
    uint8_t head[ROW_STORE_HEAD_SIZE_MAX];
    if (from.table == 0 && from.position == 0)
        slice.digest = hash_in(0, head_write(store, head));
    for (; slice.next.table < store->layout->row_count;
         slice.next = (struct service_place){.table = slice.next.table + 1}) {
        const struct items *row = &store->rows[slice.next.table];
        if (slice.next.position >= items_count(row))
            continue;
        struct items_cursor cursor = items_from(row, slice.next.position);
        for (struct item item; items_next(&cursor, &item);) {
            slice.digest = hash_in(hash_in(slice.digest, item.key), item.value);
            slice.bytes += SLICE_ITEM_BYTES + item.key.size + item.value.size;
            slice.next.position = cursor.rank;
            if (slice.bytes >= bytes)
                return slice;
        }
    }
    slice.is_last = true;
    return slice;
}

uint64_t row_store_digest(void *self)
{
    return row_store_slice(self, (struct service_place){.table = 0}, UINT64_MAX).digest;
}
