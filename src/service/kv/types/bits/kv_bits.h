/* What the commands share that take a string for something else than text. */
#ifndef LOCKSTEP_SERVICE_KV_BITS_H
#define LOCKSTEP_SERVICE_KV_BITS_H

#include "service/kv/call/kv_call.h"

/* Of a spot that holds a string; empty for an absent key. */
static inline struct span spot_string(const struct kv *kv, const struct spot *spot)
{
    return spot->entry == NULL ? span_of("", 0) : entry_string(kv, spot->entry);
}

/* Bit 0 is the highest of the first byte; those behind the end are clear. */
static inline bool bit_at(struct span bytes, uint64_t offset)
{
    return offset / 8 < bytes.size && (bytes.data[offset / 8] & (0x80 >> offset % 8)) != 0;
}

#endif
