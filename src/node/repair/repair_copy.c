/* What a surviving copy of a shard tells (node/node_repair.h). Its state is read as for a backup. */
#include "base/time.h"
#include "node/node_shards.h"
#include "node/node_stream.h"
#include "node/repair/repair_internal.h"

static struct member *whole_copy(const struct node *node, uint32_t group)
{
    struct member *member = node_member_of(node, group);
    bool is_whole = member != NULL && node_shard(node, group) != NULL && member->role->holds_copy && member->started &&
                    member->adopting.phase == ADOPT_NONE;
    return is_whole ? member : NULL;
}

bool node_repair_copy(const struct node *node, uint32_t group, struct repair_copy *out)
{
    const struct member *member = whole_copy(node, group);
    struct member_status status;
    *out = (struct repair_copy){.is_suspended = node_has_suspended(node, group)};
    if (member == NULL)
        return false;
    member_status(member, &status);
    *out = (struct repair_copy){.instance = member->instance.roster->instance,
                                .index = member->state_index,
                                .time_ns = status.time_ns,
                                .votes = status.voter,
                                .leads = member->orderer == node->options->id};
    return true;
}

struct repair_progress node_repair_progress(const struct node *node, uint32_t group)
{
    struct member *member = whole_copy(node, group);
    if (member == NULL)
        return (struct repair_progress){0};
    const struct kv_shard *shard = node_shard(node, group);
    const struct kv_transfer *transfer = &shard->transfer;
    return (struct repair_progress){.transfer = transfer->number,
                                    .edge = transfer_edge(transfer),
                                    .sealed_edge = transfer->downward ? transfer->slice_first : transfer->slice_end,
                                    .sealed_attempt = transfer->phase == SLICE_SEALED ? transfer->attempt : 0,
                                    .generation = kv_shard_generation(shard),
                                    .may_decide = transfer->phase == SLICE_CLOSED &&
                                                  transfer->until_ms > member_time_ns(member) / NS_PER_MS};
}

static int append_entry(struct member *member, const struct effect_deliver *entry, struct buffer *out)
{
    struct span bundle = {0};
    int error = entry->record != 0 ? member_bundle_at(member, entry->record, &bundle) : OK;
    if (error < 0)
        return error;
    uint8_t head[STREAM_HEAD_SIZE];
    store_u64(head, entry->tag);
    store_u64(head + 8, (uint64_t)entry->time_ns);
    store_u32(head + 16, (uint32_t)bundle.size);
    bool fits = buffer_append(out, head, sizeof head) &&
                (bundle.size == 0 || buffer_append(out, bundle.data, bundle.size));
    return fits ? OK : ERROR_NO_MEMORY;
}

int node_repair_tail(struct node *node, uint32_t group, uint64_t index, uint64_t skipped, size_t bytes,
                     struct buffer *out)
{
    struct member *member = whole_copy(node, group);
    if (member == NULL || member->state_index != index)
        return ERROR_BUSY;
    if (!member_has_core(member) || member->instance.stopped || member->protocol->undelivered == NULL ||
        rule_is_off(member->spec, REPAIR_TAIL_DROPPED))
        return OK;
    struct effect_deliver entry = {0};
    uint64_t cursor = 0;
    int error = OK;
    for (uint64_t count = 0;
         error == OK && out->size < bytes && member->protocol->undelivered(member->runner.core, &cursor, &entry);
         count++)
        if (count >= skipped)
            error = append_entry(member, &entry, out);
    return error;
}
