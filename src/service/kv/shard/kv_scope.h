/* The part of a shard's keys that a SHARD_READ or a SHARD_UPDATE is about (kv_shard.h).
 *
 * From LEVEL_TRANSFERS on, a scope may follow the command inside a SHARD_READ. The shard then answers as if it had only
 * those of its keys.
 *
 *     scope = u64 end position, area
 *     area  = u16 first slot, u16 end slot, u8 size, prefix */
#ifndef LOCKSTEP_SERVICE_KV_SHARD_KV_SCOPE_H
#define LOCKSTEP_SERVICE_KV_SHARD_KV_SCOPE_H

#include "base/buffer.h"
#include "base/key_slot.h"

/* The keys of some slots. With a prefix, only those that have it and no hash tag. */
struct shard_area {
    uint32_t first_slot, end_slot;
    struct span prefix; /* borrowed */
};

struct shard_scope {
    struct shard_area area;
    uint64_t end_position; /* a SCAN goes up to this cursor, whatever its COUNT is; 0: as usual */
};

/* Its part in those slots. An empty one has the slots 0 and 0. */
static inline struct shard_area shard_area_within(struct shard_area area, uint32_t first_slot, uint32_t end_slot)
{
    area.first_slot = area.first_slot > first_slot ? area.first_slot : first_slot;
    area.end_slot = area.end_slot < end_slot ? area.end_slot : end_slot;
    return area.first_slot < area.end_slot ? area : (struct shard_area){.prefix = area.prefix};
}

/* False: no memory. */
bool shard_area_add(struct buffer *out, struct shard_area area);
bool shard_scope_add(struct buffer *out, const struct shard_scope *scope);
/* False: there is none, or it is malformed. */
bool shard_area_next(struct span *rest, struct shard_area *out);
bool shard_scope_read(struct span bytes, struct shard_scope *out);

#endif
