/* What one command, script or transaction may make a member hold in memory, in a group that is large.
 *
 * A group is *large* while its logical bytes exceed its share of the memory, or a member's node has more of them than
 * it could hold. Values that are read back stay in memory until the delivery has ended, and new ones longer. So there
 * is a limit for both together. It must follow from the log alone, like all of the meter (kv_meter.h). Every value is
 * therefore taken to be cold, and each look-up in a row to read a full leaf, until all of that value is counted.
 *
 * A command is judged by its keys and arguments before it begins (kv_reach.h). One whose reach follows only from the
 * data asks again here, before it changes anything. The largest single string or item does not count, so that whatever
 * was stored can be read. */
#ifndef LOCKSTEP_SERVICE_KV_HOLD_H
#define LOCKSTEP_SERVICE_KV_HOLD_H

#include "base/compare.h"
#include "service/kv/call/kv_value.h"

enum { HOLD_LEAF_BYTES = 1536 };

/* 0: the group is not large. */
static inline uint64_t kv_hold_limit(const struct kv *kv)
{
    enum { SHARE_PARTS = 8, BYTES_MIN = 256 << 10 };
    const struct service_memory *memory = &kv->memory;
    if (!memory->has_any_disk || (!memory->is_crowded && kv_bytes(kv) <= memory->share))
        return 0;
    return larger(smaller(memory->share / SHARE_PARTS, memory->scratch), BYTES_MIN);
}

/* Before a delivered command. */
static inline void kv_hold_begin(struct kv *kv)
{
    uint64_t limit = kv_hold_limit(kv);
    if (limit != 0 || kv->meter.hold.bytes_max != 0)
        kv->meter.hold = (struct kv_hold){.bytes_max = limit};
}

static inline bool kv_hold_counts(const struct kv *kv)
{
    return kv->meter.hold.bytes_max != 0 && kv->meter.running;
}

/* How long the command that has just run makes its group busy for the data that it has made beyond its own size. Nodes
 * slow down writes by holding back the log, which does nothing against short commands that make much. */
static inline int64_t kv_hold_busy_ns(const struct kv *kv)
{
    enum { FREE_BYTES = 16 << 10, MS_A_LIMIT = 400 };
    const struct kv_hold *hold = &kv->meter.hold;
    if (hold->bytes_max == 0 || kv->pool.usage.made <= hold->written_bytes + FREE_BYTES)
        return 0;
    uint64_t bytes = smaller(kv->pool.usage.made - hold->written_bytes - FREE_BYTES, hold->bytes_max);
    return (int64_t)(bytes * MS_A_LIMIT * 1000 / hold->bytes_max) * NS_PER_US;
}

/* Between deliveries: drops the bodies that earlier ones have read, as far as the member has too many. */
void kv_hold_let_go(struct kv *kv);

/* --- These count, and refuse nothing. A spot may be absent. --- */

void kv_hold_count_bytes(struct kv *kv, const struct spot *spot, uint64_t bytes);
/* So many look-ups, of which `items` also read an item of the row's average size. */
void kv_hold_count_places(struct kv *kv, const struct spot *spot, uint64_t leaves, uint64_t items);
void kv_hold_count_whole(struct kv *kv, const struct spot *spot);

/* May the command go on, if it also makes so many bytes? If not, the meter has stopped it. */
bool kv_hold_allows(struct kv *kv, uint64_t new_bytes);

/* --- For commands that have changed nothing yet. These count and ask, and return false after an answered error. --- */

bool kv_hold_judge_bytes(struct kv_call *call, const struct kv_value *value, uint64_t bytes);
bool kv_hold_judge_places(struct kv_call *call, const struct kv_value *value, uint64_t places);
bool kv_hold_judge_range(struct kv_call *call, const struct kv_value *value, uint64_t rank, uint64_t count);

static inline bool kv_may_hold_bytes(struct kv_call *call, const struct kv_value *value, uint64_t bytes)
{
    return !kv_hold_counts(call->kv) || kv_hold_judge_bytes(call, value, bytes);
}

/* An item that a walk has passed. */
static inline bool kv_may_hold_item(struct kv_call *call, const struct kv_value *value, struct item item)
{
    enum { ITEM_FRAME_BYTES = 3 };
    return kv_may_hold_bytes(call, value, ITEM_FRAME_BYTES + item.key.size + item.value.size);
}

/* Items that lie anywhere in the row. */
static inline bool kv_may_hold_places(struct kv_call *call, const struct kv_value *value, uint64_t places)
{
    return !kv_hold_counts(call->kv) || kv_hold_judge_places(call, value, places);
}

static inline bool kv_may_hold_range(struct kv_call *call, const struct kv_value *value, uint64_t rank, uint64_t count)
{
    return !kv_hold_counts(call->kv) || kv_hold_judge_range(call, value, rank, count);
}

#endif
