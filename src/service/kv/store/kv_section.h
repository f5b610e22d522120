/* In ENCODING_INDEXED, the keys of hashes, sets and sorted sets ascend and begin with a section. */
#ifndef LOCKSTEP_SERVICE_KV_SECTION_H
#define LOCKSTEP_SERVICE_KV_SECTION_H

#include "service/kv/kv_state.h"

enum kv_section {
    /* 8 bytes, then a name. In a sorted set they are its score. In a hash they are its deadline in ms: then the store
     * erases this item and the name's, a bounded number with each update, and notifies "hexpired". */
    SECTION_SORTED,
    /* 4 bytes of a name's hash, then the name: an order in which a number is a cursor that survives all changes. */
    SECTION_NAMED,
};
enum { SORTED_HEAD_SIZE = 9, NAMED_HEAD_SIZE = 5 };

/* These write the first eight bytes at once, since a search reads them so. */
static inline struct item_key kv_sorted_key(uint64_t number, struct span name)
{
    struct item_key key = {.tail = name};
    item_key_add(&key, (uint64_t)SECTION_SORTED << 56 | number >> 8, 8);
    item_key_add(&key, number, 1);
    return key;
}

static inline struct item_key kv_named_key(const struct kv *kv, struct span name)
{
    struct item_key key = {.tail = name};
    uint32_t hash = (uint32_t)hash_keyed(kv->spec->hash_key, name.data, name.size);
    item_key_add(&key, (uint64_t)SECTION_NAMED << 32 | hash, NAMED_HEAD_SIZE);
    return key;
}

static inline struct span kv_key_name(struct span key, size_t head_size)
{
    return span_of(key.data + head_size, key.size - head_size);
}

/* Of the first field of a hash that has one; else KV_NEVER. */
int64_t kv_value_first_deadline_ms(const struct items *row, enum kv_type type, enum kv_encoding encoding);

#endif
