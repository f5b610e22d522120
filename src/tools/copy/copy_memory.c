/* Divides the memory among the groups of all copies, in proportion to their data (copy_internal.h). */
#include "base/compare.h"
#include "base/memory_limit.h"
#include "node/memory_margin.h"
#include "tools/copy/copy_internal.h"

enum { WEIGHT_BYTES_MIN = 1 << 20, DIVIDE_BYTES = 1 << 20 };

static struct link copies = {&copies, &copies};
static uint64_t memory_bytes, undivided_bytes;

void copy_set_memory(uint64_t bytes)
{
    memory_bytes = bytes;
}

void copy_memory_join(struct copy *copy)
{
    list_append(&copies, &copy->link);
    if (memory_bytes == 0)
        memory_bytes = memory_limit();
}

static uint64_t weight_of(const struct copied *group)
{
    return WEIGHT_BYTES_MIN + larger(group->state_bytes, group->kv != nullptr ? group->kv->bytes : 0);
}

void copy_memory_divide(uint64_t bytes)
{
    uint64_t all = 0;
    if ((undivided_bytes += bytes) < DIVIDE_BYTES)
        return;
    undivided_bytes = 0;
    for (const struct link *link = copies.next; link != &copies; link = link->next) {
        const struct copy *copy = LINK_OWNER(link, struct copy, link);
        for (uint32_t i = 0; i < copy->count; i++)
            all += weight_of(copy->groups[i]);
    }
    double share = (double)memory_for_data(memory_bytes) / (double)all;
    for (const struct link *link = copies.next; link != &copies; link = link->next) {
        const struct copy *copy = LINK_OWNER(link, struct copy, link);
        for (struct copied *const *group = copy->groups; group < copy->groups + copy->count; group++)
            if ((*group)->kv != nullptr)
                revival_set_cache((*group)->reviver.revival, (uint64_t)(share * (double)weight_of(*group)));
    }
}
