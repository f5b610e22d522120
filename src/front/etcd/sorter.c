/* Sorting in steps (sorter.h). */
#include "front/etcd/sorter.h"

#include "base/array.h"

enum { KV_BYTES = 40, SORTED_KV_WORK = 512, FREED_AT_ONCE = 16384 };

static size_t bytes_of(const struct names_kv *kv)
{
    return KV_BYTES + kv->key.size + kv->value.size;
}

static bool comes_before(const struct sorter *sorter, const struct names_kv *a, const struct names_kv *b)
{
    return names_sorts_before(sorter->range, a, b, span_compare(a->key, b->key) < 0);
}

/* Puts a key in the place of the top one. */
static void sink(struct sorter *sorter, struct names_kv *sinking)
{
    struct names_kv **kvs = sorter->kvs;
    size_t at = 0;
    for (size_t child = 1; child < sorter->unsorted; at = child, child = 2 * at + 1) {
        child += child + 1 < sorter->unsorted && comes_before(sorter, kvs[child], kvs[child + 1]);
        if (!comes_before(sorter, sinking, kvs[child]))
            break;
        kvs[at] = kvs[child];
    }
    kvs[at] = sinking;
}

static void rise(struct sorter *sorter, struct names_kv *rising)
{
    size_t at = sorter->unsorted++;
    for (; at > 0 && comes_before(sorter, sorter->kvs[(at - 1) / 2], rising); at = (at - 1) / 2)
        sorter->kvs[at] = sorter->kvs[(at - 1) / 2];
    sorter->kvs[at] = rising;
    sorter->count++;
}

static struct names_kv *copy_of(struct sorter *sorter, const struct names_kv *kv)
{
    size_t value_size = sorter->range->keys_only && sorter->range->sort_target != NAMES_BY_VALUE ? 0 : kv->value.size;
    struct names_kv *copy = heap_alloc(sorter->heap, sizeof *copy + kv->key.size + value_size);
    if (copy == NULL)
        return NULL;
    uint8_t *bytes = (uint8_t *)(copy + 1);
    *copy = *kv;
    copy->key = span_of(bytes, kv->key.size);
    copy->value = span_of(bytes + kv->key.size, value_size);
    if (kv->key.size > 0)
        memcpy(bytes, kv->key.data, kv->key.size);
    if (value_size > 0)
        memcpy(bytes + kv->key.size, kv->value.data, value_size);
    sorter->bytes += bytes_of(copy);
    return copy;
}

static void release(struct sorter *sorter, struct names_kv *kv)
{
    sorter->bytes -= bytes_of(kv);
    heap_free(sorter->heap, kv);
}

bool sorter_add(struct sorter *sorter, const struct names_kv *kv)
{
    bool is_full = sorter->count == names_range_limit(sorter->range);
    if (is_full && !comes_before(sorter, kv, sorter->kvs[0]))
        return true;
    if (!is_full && !array_reserve(sorter->heap, &sorter->kvs, &sorter->capacity, sorter->count + 1))
        return false;
    struct names_kv *copy = copy_of(sorter, kv);
    if (copy != NULL && is_full)
        release(sorter, sorter->kvs[0]);
    if (copy != NULL)
        (is_full ? sink : rise)(sorter, copy);
    return copy != NULL;
}

bool sorter_sort(struct sorter *sorter)
{
    size_t work = 0;
    while (sorter->unsorted > 1 && work < SORTER_STEP_BYTES) {
        struct names_kv *worst = sorter->kvs[0];
        sink(sorter, sorter->kvs[--sorter->unsorted]);
        sorter->kvs[sorter->unsorted] = worst;
        work += SORTED_KV_WORK + worst->key.size +
                (sorter->range->sort_target == NAMES_BY_VALUE ? worst->value.size : 0);
    }
    return work == 0;
}

const struct names_kv *sorter_first(const struct sorter *sorter)
{
    return sorter->dropped < sorter->count ? sorter->kvs[sorter->dropped] : NULL;
}

static void empty_if_done(struct sorter *sorter)
{
    if (sorter->dropped < sorter->count)
        return;
    heap_free(sorter->heap, sorter->kvs);
    *sorter = (struct sorter){.heap = sorter->heap, .range = sorter->range};
}

void sorter_drop_first(struct sorter *sorter)
{
    release(sorter, sorter->kvs[sorter->dropped++]);
    empty_if_done(sorter);
}

void sorter_discard(struct sorter *sorter)
{
    sorter->discards = true;
    empty_if_done(sorter);
}

bool sorter_tidy(struct sorter *sorter)
{
    for (int i = 0; sorter->discards && i < FREED_AT_ONCE; i++)
        sorter_drop_first(sorter);
    return !sorter->discards;
}
