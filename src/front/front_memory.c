/* Whose memory counts for a command (front_memory.h). */
#include "front/front_memory.h"

#include "front/front_wrapper.h"
#include "front/settings/cluster_settings.h"
#include "node/node_shards.h"

static uint16_t flags_of(enum node_memory memory)
{
    return memory == MEMORY_FULL ? KV_FLAG_FULL : memory == MEMORY_EVICTS ? KV_FLAG_EVICT : 0;
}

void front_look_at_memory(struct front *front)
{
    enum node_memory memory = node_memory(front->node, front->options.memory_bytes_max);
    if (memory == MEMORY_EVICTS && !cluster_settings_allow_eviction(front))
        memory = node_memory(front->node, front_data_bytes(front) / 8 * 9 + 1024);
    front->full = memory == MEMORY_FULL;
    front->memory_flags = flags_of(memory);
    front->memory_varies = node_memory_varies(front->node);
    front->checks_memory = front->full || front->memory_varies;
}

uint16_t front_memory_flags(const struct front *front, uint32_t group)
{
    return front->memory_varies ? flags_of(node_group_memory(front->node, group)) : front->memory_flags;
}

/* The flags that any of a command's groups has, and that all of them have. */
struct flag_sum {
    uint16_t any, all;
    bool has_keys;
};

static void add_group(const struct front *front, struct flag_sum *sum, uint32_t group)
{
    uint16_t flags = front_memory_flags(front, group);
    *sum = (struct flag_sum){sum->any | flags, sum->has_keys ? sum->all & flags : flags, true};
}

static void add_keys(const struct front_call *call, struct flag_sum *sum)
{
    const struct command_spec *spec = call->spec;
    struct resp_command layer = call->words;
    do {
        struct command_keys keys = command_keys_begin(spec, layer.count - 1);
        bool keyed = command_has_keys(spec) && (spec->key_flags & KEY_NOT_KEY) == 0;
        for (uint32_t place = 1; keyed && place < layer.count; place++)
            if (command_keys_take(&keys, resp_argument(&layer, place)))
                add_group(call->front, sum, front_group_of_key(call->front, resp_argument(&layer, place)));
    } while (command_wraps(spec->op) && front_unwrap(&spec, &layer));
}

static void add_queued(const struct front *front, const struct transaction *transaction, struct flag_sum *sum)
{
    struct command command;
    for (struct span rest = buffer_span(&transaction->queued); command_next(&rest, &command);) {
        uint32_t group = GROUP_ANY;
        if ((command.flags & TRANSACTION_LOCAL) == 0)
            (void)route_group_of_command(node_directory(front->node), command.whole, &group);
        if (group != GROUP_ANY)
            add_group(front, sum, group);
    }
}

void front_choose_memory(const struct front_call *call)
{
    struct front *front = call->front;
    struct flag_sum sum = {0};
    if (!front->memory_varies)
        return;
    if (front_is_exec(call) && front_multi_open(call->connection))
        add_queued(front, call->connection->transaction, &sum);
    else
        add_keys(call, &sum);
    if (!sum.has_keys)
        add_group(front, &sum, 0);
    front->memory_flags = (sum.any & KV_FLAG_FULL) != 0 ? KV_FLAG_FULL : sum.all;
}
