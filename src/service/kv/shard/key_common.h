/* The beginning that the keys of one script or transaction have in common. It is only for figures. */
#ifndef LOCKSTEP_SERVICE_KV_SHARD_KEY_COMMON_H
#define LOCKSTEP_SERVICE_KV_SHARD_KEY_COMMON_H

#include "base/crc32c.h"
#include "service/kv/shard/key_prefix.h"

/* It begins as zeros. */
struct key_common {
    struct key_prefix beginning;
    bool is_several;   /* two of the keys differ */
    size_t first_size; /* 0: there is no key yet */
    uint32_t first_rest;
};

/* A checksum of the bytes that `beginning` has no room for. */
static inline uint32_t key_common_rest(struct span key)
{
    return key.size > KEY_PREFIX_SIZE_MAX ? crc32c(0, key.data + KEY_PREFIX_SIZE_MAX, key.size - KEY_PREFIX_SIZE_MAX)
                                          : 0;
}

/* The empty key is ignored, because libraries pass it for a key that a script will not use. No prefix claims a key with
 * a hash tag, so such a key has nothing in common with others. */
static inline void key_common_add(struct key_common *common, struct span key)
{
    struct key_prefix *beginning = &common->beginning;
    if (key.size == 0 || (common->first_size > 0 && beginning->size == 0))
        return;
    if (key_has_tag(key)) {
        *common = (struct key_common){.first_size = key.size};
        return;
    }
    if (common->first_size == 0) {
        *common = (struct key_common){key_prefix_of(key), false, key.size, key_common_rest(key)};
        return;
    }
    uint8_t size = 0;
    while (size < beginning->size && size < key.size && beginning->bytes[size] == key.data[size])
        size++;
    common->is_several = common->is_several || size < beginning->size || key.size != common->first_size ||
                         key_common_rest(key) != common->first_rest;
    beginning->size = size;
}

/* Empty unless there are several keys, and a prefix could bring them all together. */
static inline struct span key_common_span(const struct key_common *common)
{
    return span_of(common->beginning.bytes, common->is_several ? common->beginning.size : 0);
}

#endif
