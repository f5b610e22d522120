/* Growing arrays and tables of fingerprints (explore_internal.h). */
#include <string.h>
#include <sys/mman.h>

#include "base/hash.h"
#include "base/huge_pages.h"
#include "lab/explore/explore_internal.h"

enum { HUGE_PAGE_SIZE = 2 << 20 };

/* What grows large gets huge pages, where the system has them: far fewer faults, and fewer misses in translating. */
static void *map(size_t size)
{
    uint8_t *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (memory == MAP_FAILED)
        return NULL;
    if (size > HUGE_PAGE_SIZE)
        huge_pages_advise(memory + HUGE_PAGE_SIZE, size - HUGE_PAGE_SIZE, true);
    return memory;
}

bool pool_open(struct pool *pool, size_t reserved)
{
    *pool = (struct pool){.bytes = map(reserved), .reserved = reserved};
    return pool->bytes != NULL;
}

void pool_close(struct pool *pool)
{
    if (pool->bytes != NULL)
        munmap(pool->bytes, pool->reserved);
    *pool = (struct pool){0};
}

void *pool_take(struct pool *pool, size_t size)
{
    size = pool_rounded(size);
    if (size > pool->reserved - pool->size)
        return NULL;
    void *taken = pool->bytes + pool->size;
    pool->size += size;
    return taken;
}

void pool_release(struct pool *pool, size_t offset)
{
    size_t end = offset - offset % HUGE_PAGE_SIZE;
    if (end > pool->released && madvise(pool->bytes + pool->released, end - pool->released, MADV_DONTNEED) == 0)
        pool->released = end;
}

bool table_open(struct table *table, uint64_t slots, size_t value_size)
{
    size_t slot_size = sizeof(struct fingerprint) + value_size;
    *table = (struct table){.slots = map(slots * slot_size), .slot_size = slot_size, .mask = slots - 1};
    return table->slots != NULL;
}

void table_close(struct table *table)
{
    if (table->slots != NULL)
        munmap(table->slots, table_bytes(table));
    *table = (struct table){0};
}

size_t table_bytes(const struct table *table)
{
    return (table->mask + 1) * table->slot_size;
}

static bool is_empty(struct fingerprint key)
{
    return (key.low | key.high) == 0;
}

/* All zero means empty. */
static struct fingerprint as_kept(struct fingerprint key)
{
    return (struct fingerprint){key.low, key.high | is_empty(key)};
}

/* Where the key is, or the empty slot where it belongs. */
static inline uint8_t *find(const struct table *table, struct fingerprint key)
{
    for (uint64_t at = key.low;; at++) {
        uint8_t *slot = table_slot(table, at);
        if (fingerprint_equal(table_key(slot), key) || is_empty(table_key(slot)))
            return slot;
    }
}

static bool grow(struct table *table)
{
    struct table larger;
    if (!table_open(&larger, (table->mask + 1) * 2, table->slot_size - sizeof(struct fingerprint)))
        return false;
    for (uint64_t i = 0; i <= table->mask; i++) {
        const uint8_t *slot = table_slot(table, i);
        if (!is_empty(table_key(slot)))
            memcpy(find(&larger, table_key(slot)), slot, table->slot_size);
    }
    larger.count = table->count;
    table_close(table);
    *table = larger;
    return true;
}

void *table_put(struct table *table, struct fingerprint key, bool *is_new)
{
    key = as_kept(key);
    uint8_t *slot = find(table, key);
    *is_new = is_empty(table_key(slot));
    if (!*is_new)
        return slot + sizeof key;
    if ((table->count + 1) * 3 > (table->mask + 1) * 2) {
        if (!grow(table))
            return NULL;
        slot = find(table, key);
    }
    memcpy(slot, &key, sizeof key);
    table->count++;
    return slot + sizeof key;
}

const void *table_get(const struct table *table, struct fingerprint key)
{
    const uint8_t *slot = find(table, as_kept(key));
    return is_empty(table_key(slot)) ? NULL : slot + sizeof key;
}

/* Two independent keyed hashes. The keys are constants: runs are repeatable, and nobody attacks this table. */
struct fingerprint fingerprint_of(const void *bytes, size_t size)
{
    static const uint64_t keys[2][2] = {{UINT64_C(0x243f6a8885a308d3), UINT64_C(0x13198a2e03707344)},
                                        {UINT64_C(0xa4093822299f31d0), UINT64_C(0x082efa98ec4e6c89)}};
    return (struct fingerprint){hash_keyed(keys[0], bytes, size), hash_keyed(keys[1], bytes, size)};
}
