/* A prefix whose keys are kept together in one shard. It claims only keys without a hash tag, so keys that share a tag
 * stay together too. */
#ifndef LOCKSTEP_SERVICE_KV_SHARD_KEY_PREFIX_H
#define LOCKSTEP_SERVICE_KV_SHARD_KEY_PREFIX_H

#include "base/key_slot.h"

enum { KEY_PREFIX_SIZE_MAX = 32, KEY_PREFIXES_MAX = 32 };

/* The empty one stands for the ordinary keys, which no prefix claims. */
struct key_prefix {
    uint8_t size, bytes[KEY_PREFIX_SIZE_MAX];
};

/* The shard of a prefix owns its keys in the slots below `end_slot`. That is SLOT_COUNT once all have been gathered. */
struct prefix_claim {
    struct key_prefix prefix;
    uint16_t end_slot;
};

struct prefix_claims {
    uint32_t count;
    struct prefix_claim claims[KEY_PREFIXES_MAX];
};

static inline struct span key_prefix_span(const struct key_prefix *prefix)
{
    return span_of(prefix->bytes, prefix->size);
}

/* Longer bytes are cut. */
static inline struct key_prefix key_prefix_of(struct span bytes)
{
    struct key_prefix prefix = {.size = bytes.size < KEY_PREFIX_SIZE_MAX ? (uint8_t)bytes.size : KEY_PREFIX_SIZE_MAX};
    if (prefix.size > 0)
        memcpy(prefix.bytes, bytes.data, prefix.size);
    return prefix;
}

static inline bool key_prefix_equal(const struct key_prefix *one, const struct key_prefix *other)
{
    return span_equal(key_prefix_span(one), key_prefix_span(other));
}

static inline bool key_has_tag(struct span key)
{
    const uint8_t *open = key.size > 0 ? memchr(key.data, '{', key.size) : NULL;
    const uint8_t *close = open != NULL ? memchr(open, '}', key.size - (size_t)(open - key.data)) : NULL;
    return close != NULL && close > open + 1;
}

static inline bool key_begins_with(struct span key, struct span prefix)
{
    return key.size >= prefix.size && (prefix.size == 0 || memcmp(key.data, prefix.data, prefix.size) == 0);
}

/* The prefix is not empty. */
static inline bool key_prefix_claims(const struct key_prefix *prefix, struct span key)
{
    return key_begins_with(key, key_prefix_span(prefix)) && !key_has_tag(key);
}

/* The claim that covers a key of that slot, or NULL. */
static inline const struct prefix_claim *prefix_claims_find(const struct prefix_claims *list, struct span key,
                                                            uint32_t slot)
{
    for (const struct prefix_claim *at = list->claims; at < list->claims + list->count; at++)
        if (slot < at->end_slot && key_prefix_claims(&at->prefix, key))
            return at;
    return NULL;
}

#endif
