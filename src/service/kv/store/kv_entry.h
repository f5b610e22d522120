/* One key with its value, in one block of the heap.
 *
 *     struct entry | [struct deadline_field] | key | value
 *
 * The value of a string is its bytes; of any other type, the root of a row of items. A short row lodges
 * there itself; the size of the value is ENTRY_ROOT_SIZE all the same, since members may differ in which rows do.
 *
 * A *stub* is a string whose block has only the address of a struct cold_value in the place of its bytes (kv_cold.h).
 *
 * The deadline's field exists only where the block was made with one: for a key that expires, and for every value of
 * at least ENTRY_LARGE bytes, so that setting an expiry never copies a large value. A field that says KV_NEVER is the
 * same as none. Everything here is layout; what a key means (its value, version and deadline) does not depend on it. */
#ifndef LOCKSTEP_SERVICE_KV_ENTRY_H
#define LOCKSTEP_SERVICE_KV_ENTRY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "service/kv/store/items.h"
#include "service/kv/store/kv_cold.h"

#define KV_NEVER INT64_MAX

/* The numbers of both stand in checkpoints. */
enum kv_type { TYPE_STRING, TYPE_LIST, TYPE_SET, TYPE_ZSET, TYPE_HASH, TYPE_STREAM, TYPE_QUEUE, TYPE_COUNT };
enum kv_encoding {
    ENCODING_PACKED,   /* OBJECT ENCODING says listpack */
    ENCODING_INDEXED,  /* quicklist, hashtable, skiplist */
    ENCODING_INTEGERS, /* intset */
    ENCODING_COUNT,
};

struct __attribute__((packed)) deadline_field {
    int64_t at_ms;  /* wall time at which the key is gone; KV_NEVER: it stays */
    uint32_t place; /* in the index of deadlines, when at_ms is not KV_NEVER */
};

struct entry {
    __extension__ uint64_t version : 56; /* index of the command that changed it last */
    __extension__ uint8_t type : 3, encoding : 3;
    bool lodges : 1;
    bool noted : 1; /* what undoes the running script knows what the key held */
    uint32_t key_size;
    uint32_t value_size_and_flag;
    uint32_t use; /* kv_use.h */
    uint8_t bytes[];
};

#define ENTRY_FLAG_FIELD (UINT32_C(1) << 31)
#define ENTRY_FLAG_STUB (UINT32_C(1) << 30)
#define ENTRY_VERSION_MAX ((UINT64_C(1) << 56) - 1) /* two thousand years of a million commands a second */

enum {
    ENTRY_ROOT_SIZE = 8,
    ENTRY_LARGE = 512,                /* bytes of a value from which on a block always has the field */
    ENTRY_VALUE_SIZE_MAX = 512 << 20, /* Redis' proto-max-bulk-len */
};

_Static_assert(ENTRY_VALUE_SIZE_MAX < ENTRY_FLAG_STUB, "a size leaves room for the flags");
_Static_assert(offsetof(struct entry, bytes) == 20 && sizeof(struct deadline_field) == 12, "headers of an entry");

static inline bool entry_has_field(const struct entry *entry)
{
    return (entry->value_size_and_flag & ENTRY_FLAG_FIELD) != 0;
}

static inline uint32_t entry_value_size(const struct entry *entry)
{
    return entry->value_size_and_flag & ~(ENTRY_FLAG_FIELD | ENTRY_FLAG_STUB);
}

static inline bool entry_is_stub(const struct entry *entry)
{
    return (entry->value_size_and_flag & ENTRY_FLAG_STUB) != 0;
}

/* Only for an entry that has one. */
static inline struct deadline_field *entry_field(struct entry *entry)
{
    return (struct deadline_field *)(void *)entry->bytes;
}

static inline size_t entry_key_offset(const struct entry *entry)
{
    return entry_has_field(entry) ? sizeof(struct deadline_field) : 0;
}

static inline struct span entry_key(const struct entry *entry)
{
    return span_of(entry->bytes + entry_key_offset(entry), entry->key_size);
}

static inline uint8_t *entry_value_bytes(struct entry *entry)
{
    return entry->bytes + entry_key_offset(entry) + entry->key_size;
}

/* Not of a stub. */
static inline struct span entry_value(const struct entry *entry)
{
    return span_of(entry->bytes + entry_key_offset(entry) + entry->key_size, entry_value_size(entry));
}

static inline void entry_set_version(struct entry *entry, uint64_t index)
{
    entry->version = index & ENTRY_VERSION_MAX;
}

static inline void entry_set_type(struct entry *entry, unsigned type, unsigned encoding)
{
    entry->type = type & 7;
    entry->lodges = false;
    entry->encoding = encoding & 7;
}

/* Between the key and a row that lodges. */
static inline size_t entry_padding(size_t key_size)
{
    return -(offsetof(struct entry, bytes) + key_size) % ITEMS_LODGING_ALIGNMENT;
}

/* NULL for a string. */
static inline struct item_node *entry_root(const struct entry *entry)
{
    if (entry->type == TYPE_STRING)
        return NULL;
    const uint8_t *value = entry_value(entry).data;
    return (struct item_node *)(entry->lodges ? (uintptr_t)value + entry_padding(entry->key_size)
                                              : (uintptr_t)load_u64(value));
}

static inline void entry_set_root(struct entry *entry, struct item_node *root)
{
    entry->lodges = false;
    store_u64(entry_value_bytes(entry), (uintptr_t)root);
}

/* NULL unless the entry is a stub. */
static inline struct cold_value *entry_cold_value(const struct entry *entry)
{
    return entry_is_stub(entry) ? (struct cold_value *)(uintptr_t)load_u64(entry_value(entry).data) : NULL;
}

/* Frees the block and what it holds. */
static inline void entry_free(struct item_pool *pool, struct entry *entry)
{
    if (entry_is_stub(entry))
        cold_release(pool->cold, entry_cold_value(entry));
    items_clear(&(struct items){pool, entry_root(entry)});
    heap_free(pool->heap, entry);
}

/* KV_NEVER when it does not expire. */
static inline int64_t entry_deadline_ms(const struct entry *entry)
{
    if (!entry_has_field(entry))
        return KV_NEVER;
    return ((const struct deadline_field *)(const void *)entry->bytes)->at_ms;
}

/* Bytes of a block. */
static inline size_t entry_block_size(size_t key_size, size_t value_size, bool field)
{
    return offsetof(struct entry, bytes) + (field ? sizeof(struct deadline_field) : 0) + key_size + value_size;
}

/* What an entry counts for in the logical accounting: at least what it can take of the heap, with its slot in the
 * table and its node in the index of deadlines, but for the rounding of the heap's size classes. */
static inline uint64_t entry_charge(size_t key_size, size_t value_size, int64_t deadline_ms)
{
    return 80 + (deadline_ms == KV_NEVER ? 0u : 48u) + (uint64_t)key_size + value_size;
}

#endif
