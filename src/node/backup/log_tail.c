/* Comparing the logs of two survivors (log_tail.h). */
#include "node/backup/log_tail.h"

static int order_of(uint64_t one, uint64_t other)
{
    return (one > other) - (one < other);
}

static bool is_same(const struct tail_entry *one, const struct tail_entry *other)
{
    return one->index == other->index && one->time_ns == other->time_ns && one->checksum == other->checksum;
}

/* Finds the first entry of `tail` behind the checkpoint of `later`. False: that log does not lead to the checkpoint,
 * because it ends before it or has other entries. */
static bool find_continuation(const struct log_tail *tail, const struct log_tail *later, uint32_t *place)
{
    *place = 0;
    while (*place < tail->count && tail->entries[*place].index <= later->decided_index)
        ++*place;
    if (*place == 0)
        return tail->decided_index == later->decided_index;
    const struct tail_entry *last = &tail->entries[*place - 1];
    bool agrees = later->decided_time_ns != 0 ? last->time_ns == later->decided_time_ns
                                              : last->fingerprint == later->decided_fingerprint;
    return last->index == later->decided_index && agrees;
}

/* Above 0 if `later` is ahead, whose checkpoint is not before that of `earlier`. Below 0 if `earlier` is. */
static int compare(const struct log_tail *later, const struct log_tail *earlier)
{
    uint32_t skipped;
    if (!find_continuation(earlier, later, &skipped))
        return 1;
    for (uint32_t i = 0; i < later->count && skipped + i < earlier->count; i++) {
        const struct tail_entry *one = &later->entries[i], *other = &earlier->entries[skipped + i];
        if (!is_same(one, other))
            return order_of(one->term, other->term);
    }
    return order_of(later->count, earlier->count - skipped);
}

bool log_tail_is_ahead(const struct log_tail *one, const struct log_tail *other)
{
    if (one->instance != other->instance) /* an instance begins with all that the former one has decided */
        return one->instance > other->instance;
    return one->decided_index >= other->decided_index ? compare(one, other) > 0 : compare(other, one) < 0;
}
