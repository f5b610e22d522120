/* This node's figures. Commands are counted from numbers that the kernel keeps anyway, so they cost nothing more. */
#include <stdio.h>

#include "base/crc32c.h"
#include "node/balance/balance_internal.h"
#include "node/node_maxmemory.h"

static struct node_figures own_figures(const struct node *node)
{
    const struct node_options *options = node->options;
    uint64_t maxmemory = node_maxmemory(node).held;
    struct node_figures own = {.node = options->id,
                               .machine = options->machine,
                               .capacity_bytes = maxmemory != 0 ? maxmemory : options->memory_bytes / 2,
                               .used_bytes = node_data_bytes(node)};
    snprintf(own.zone, sizeof own.zone, "%s", options->zone != NULL ? options->zone : "");
    return own;
}

/* The leader counts the updates. Each node counts the reads of its own clients, because those stay in the node. */
static bool append_member(struct buffer *out, struct member *member, int64_t passed_ns)
{
    struct counted *last = member->parts[PART_balance], now = {true, member->state_index, member->lanes[1].next_number};
    bool leads = member->orderer == member->node->options->id && member->adopting.phase == ADOPT_NONE;
    uint64_t count = now.reads > last->reads ? now.reads - last->reads : 0;
    count += leads && now.index > last->index ? now.index - last->index : 0;
    uint64_t ops = last->known && passed_ns > 0 && count < UINT32_MAX ? count * NS_PER_S / (uint64_t)passed_ns : 0;
    struct group_figures row = {.group = member->spec->group, .ops = ops < INT32_MAX ? (uint32_t)ops : INT32_MAX};
    *last = now;
    if (leads) {
        row.leader = member->orderer;
        row.bytes = member->service->bytes_used(member->service_self);
        row.keys = member->service->item_count(member->service_self);
    }
    return (!leads && row.ops == 0) || group_row_append(out, &row);
}

void balance_report(struct node *node)
{
    struct balance *balance = balance_of(node);
    struct buffer rows = {.heap = node->heap};
    struct node_figures own = own_figures(node);
    uint32_t to = node->members[0]->orderer;
    bool whole = node_row_append(&rows, &own);
    for (uint32_t i = 0; i < node->member_count; i++)
        whole &= append_member(&rows, node->members[i], node->now_ns - balance->ticked_ns);
    uint32_t digest = crc32c(0, rows.data, rows.size);
    bool due = digest != balance->report_digest || to != balance->reported_to ||
               node->now_ns - balance->reported_ns >= IDLE_REPORT_MS * NS_PER_MS;
    if (whole && to != 0 && due) {
        balance_send(node, to, BALANCE_REPORT, &(struct balance_rows){balance->digest, 1, buffer_span(&rows)});
        balance->report_digest = digest;
        balance->reported_to = to;
        balance->reported_ns = node->now_ns;
    }
    buffer_free(&rows);
}
