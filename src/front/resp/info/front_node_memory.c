/* MEMORY STATS, DOCTOR and PURGE for the whole node (front_node_memory.h). */
#include "front/resp/info/front_node_memory.h"

#include "front/resp/settings/parameters.h"
#include "front/resp/core/front_text.h"
#include "node/node_members.h"

static uint64_t count_keys(const struct front *front)
{
    struct service_figures figures;
    uint64_t keys = 0;
    (void)front_service_figures(front, &figures);
    for (uint32_t db = 0; db < KV_DATABASES; db++)
        keys += figures.databases[db].keys;
    return keys;
}

static void reply_figure(struct buffer *reply, const char *name, uint64_t value)
{
    (void)reply_bulk(reply, span_string(name));
    (void)reply_integer(reply, (int64_t)value);
}

/* The fields are those of kv_memory_stats, and the values those of INFO. */
void front_memory_stats(struct front_call *call, struct buffer *reply)
{
    const struct front *front = call->front;
    uint64_t data = node_data_bytes(front->node), overhead = heap_used(front->heap), keys = count_keys(front);
    (void)reply_map(reply, 5);
    reply_figure(reply, "total.allocated", data + overhead);
    reply_figure(reply, "overhead.total", overhead);
    reply_figure(reply, "keys.count", keys);
    reply_figure(reply, "keys.bytes-per-key", keys == 0 ? 0 : data / keys);
    reply_figure(reply, "dataset.bytes", data);
}

void front_memory_doctor(struct front_call *call, struct buffer *reply)
{
    struct front *front = call->front;
    buffer_clear(&front->text);
    front_print(&front->text, "The groups at this node hold %llu bytes. At maxmemory they follow the policy ",
                (unsigned long long)node_data_bytes(front->node));
    config_shared.print(front, KV_POLICY, &front->text);
    front_print(&front->text, ". INFO memory tells what this node takes, MEMORY USAGE what a key does.\n");
    (void)reply_verbatim(reply, buffer_span(&front->text));
}

/* A group of which this node has no copy at the moment has nothing to free. */
static void purge(struct front_call *call, struct buffer *reply)
{
    struct front *front = call->front;
    uint32_t groups[FRONT_GROUPS_MAX], count = front_key_groups(front, groups);
    struct buffer command = {.heap = front->heap}, ignored = {.heap = front->heap};
    if (!front_encode(&command, OP_MEMORY_PURGE, 0, &call->words, 1)) {
        (void)reply_error(reply, "OOM no memory left to hold the request");
        return;
    }
    for (uint32_t i = 0; i < count; i++)
        (void)node_read_local(front->node, groups[i], buffer_span(&command), &ignored);
    buffer_free(&command);
    buffer_free(&ignored);
    (void)reply_simple(reply, "OK");
}

enum front_outcome front_node_memory(struct front_call *call)
{
    if (connection_unanswered(call->connection) > 0)
        return front_stall(call->connection, &for_answers);
    return front_execute_plain(call, call->spec->op == OP_MEMORY_PURGE ? purge : call->front->plain_of(call->spec->op));
}
