/* Whose memory counts for a command (front_memory.h). */
#include "front/resp/memory/front_memory.h"

#include "front/resp/core/front_wrapper.h"
#include "front/resp/memory/memory_state.h"
#include "front/resp/settings/cluster_settings.h"
#include "node/node_maxmemory.h"
#include "node/node_members.h"
#include "node/node_shards.h"

static uint16_t flags_of(enum node_memory memory)
{
    return memory == MEMORY_FULL ? KV_FLAG_FULL : memory == MEMORY_EVICTS ? KV_FLAG_EVICT : 0;
}

void front_look_at_memory(struct front *front)
{
    uint64_t limit = front->options.memory_bytes_max;
    if (limit == 0 && cluster_settings_make_a_cache(front))
        limit = cluster_settings_evict_any_key(front) ? NODE_EVICTS_WHEN_FULL : NODE_EVICTS_SOME_WHEN_FULL;
    enum node_memory memory = node_memory(front->node, limit);
    if (memory == MEMORY_EVICTS && !cluster_settings_allow_eviction(front))
        memory = node_memory(front->node, node_data_bytes(front->node) / 8 * 9 + 1024);
    memory_state_of(front)->full = memory == MEMORY_FULL;
    front->memory_flags = flags_of(memory);
    memory_state_of(front)->varies = node_memory_varies(front->node);
    if (memory_state_of(front)->full || memory_state_of(front)->varies || front->options.memory_bytes_max != 0)
        front_attend(front, FRONT_PART_memory);
}

uint16_t front_memory_flags(const struct front *front, uint32_t group)
{
    if (memory_state_of(front)->varies)
        return flags_of(node_group_memory(front->node, group));
    return memory_state_of(front)->full ? KV_FLAG_FULL : front->memory_flags;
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

/* ---- what a full node still takes ---- */

static bool only_removes(const struct command_spec *spec)
{
    return spec != NULL && (spec->flags & (CMD_WRITE | CMD_DENYOOM)) == CMD_WRITE && spec->group != GROUP_SCRIPTING;
}

bool front_only_remove(struct span commands)
{
    for (struct command command; command_next(&commands, &command);)
        if ((command.flags & TRANSACTION_LOCAL) == 0 && !only_removes(command_by_op(command.op)))
            return false;
    return true;
}

static bool removes_once(const struct front_call *call)
{
    if (call->spec->op != OP_ONCE)
        return false;
    return front_is_exec(call) && front_multi_open(call->connection)
               ? front_only_remove(buffer_span(&call->connection->transaction->queued))
               : only_removes(front_innermost(call).spec);
}

static uint16_t flags_for(const struct front_call *call)
{
    struct flag_sum sum = {0};
    if (front_is_exec(call) && front_multi_open(call->connection))
        add_queued(call->front, call->connection->transaction, &sum);
    else
        add_keys(call, &sum);
    if (!sum.has_keys)
        add_group(call->front, &sum, 0);
    return (sum.any & KV_FLAG_FULL) != 0 ? KV_FLAG_FULL : sum.all;
}

void front_choose_memory(const struct front_call *call)
{
    struct front *front = call->front;
    if (memory_state_of(front)->varies)
        front->memory_flags = flags_for(call);
    else if (memory_state_of(front)->full)
        front->memory_flags = KV_FLAG_FULL;
    if (front->memory_flags == KV_FLAG_FULL && removes_once(call))
        front->memory_flags = 0;
}

/* ---- deferred commands ---- */

static bool is_refused_when_full(struct command command)
{
    while (command.op != OP_ONCE && command_unwrap(&command, &command))
        ;
    const struct command_spec *spec = command_by_op(command.op);
    return spec != NULL && (spec->flags & (CMD_DENYOOM | CMD_BLOCKING)) == CMD_DENYOOM;
}

static bool is_removal_once(struct command command)
{
    if (command.op != OP_ONCE)
        return false;
    while (command_unwrap(&command, &command))
        ;
    struct span rest = command.arguments, part;
    if (command.op != OP_EXEC || !argument_next(&rest, &part))
        return only_removes(command_by_op(command.op));
    while (argument_next(&rest, &part))
        if (!command_open(part, &command) || !only_removes(command_by_op(command.op)))
            return false;
    return true;
}

static void set_flags(uint8_t *command, uint16_t flags)
{
    uint16_t others = load_u16(command + COMMAND_FLAGS_AT) & (uint16_t) ~(KV_FLAG_FULL | KV_FLAG_EVICT);
    store_u16(command + COMMAND_FLAGS_AT, others | flags);
}

/* A script reads the flags of its own command, inside whatever wraps it. False: that command is to be refused. */
static bool renew_layers(uint8_t *bytes, struct command command, uint16_t flags, bool may_refuse)
{
    bool passes = !may_refuse || !is_refused_when_full(command);
    do {
        set_flags(bytes + (command.whole.data - bytes), flags);
        may_refuse &= command.op != OP_ONCE; /* a repetition must get its reply */
    } while (command_unwrap(&command, &command));
    struct span rest = command.arguments, part;
    if (command.op != OP_EXEC || !argument_next(&rest, &part))
        return passes;
    while (argument_next(&rest, &part) && command_open(part, &command))
        passes &= command.op == OP_EXEC || renew_layers(bytes, command, flags, may_refuse);
    return passes;
}

bool front_renew_memory_flags(const struct connection *connection, uint32_t group, uint8_t *bytes, size_t size)
{
    uint16_t flags = front_memory_flags(connection->front, group);
    struct command command;
    if (flags == 0 || connection->of_route || !command_open(span_of(bytes, size), &command) ||
        (flags == KV_FLAG_FULL && is_removal_once(command)))
        return true;
    return renew_layers(bytes, command, flags, flags == KV_FLAG_FULL);
}
