/* Notices of changed routes (node_reroute.h). */
#include "node/kernel/node_reroute.h"

#include "node/kernel/node_internal.h"
#include "service/directory/directory_transfers.h"
#include "service/kv/transfer/slots_notice.h"

/* Of the slots between two edges, in either order. */
static void tell(struct node *node, uint32_t transfer, uint32_t edge, uint32_t other_edge)
{
    const struct slots_notice slots = {.news = SLOTS_REROUTED,
                                       .first_slot = edge < other_edge ? edge : other_edge,
                                       .end_slot = edge < other_edge ? other_edge : edge,
                                       .transfer = transfer};
    uint8_t notice[SLOTS_NOTICE_COMMAND_SIZE];
    slots_notice_compose(notice, &slots);
    if (edge != other_edge)
        node_notices_tell(node, &(struct notices){.list = {notice, sizeof notice}}, 0, 0);
}

void node_tell_new_edge(struct node *node, const struct directory_transfer *transfer, uint32_t old_edge)
{
    tell(node, transfer->number, old_edge, transfer->edge);
}

/* May a transfer have begun and ended between the two directories? Transfers and groups share their numbers. */
static bool skips_a_transfer(const struct directory *known, const struct directory *next)
{
    for (uint32_t number = known->next_number; number <= next->latest_transfer; number++) {
        const struct directory_group *group = directory_find_number(next, number);
        if (directory_find_transfer(next, number) == NULL && (group == NULL || directory_is_shard(group)))
            return true;
    }
    return false;
}

void node_tell_ended_transfers(struct node *node, const struct directory *next)
{
    const struct directory *known = &node->directory;
    if (skips_a_transfer(known, next))
        tell(node, 0, 0, SLOT_COUNT);
    for (const struct directory_transfer *at = known->transfers; at < known->transfers + known->transfer_count; at++)
        if (directory_find_transfer(next, at->number) == NULL)
            tell(node, at->number, at->edge, at->downward ? at->first_slot : at->end_slot);
}
