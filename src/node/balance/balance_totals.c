/* The figures of a shard as people are shown them (node/node_totals.h).
 *
 * The two shards of a transfer report at different moments, and the directory changes at a third. Their latest numbers
 * of keys would therefore miss keys or count them twice. So each node keeps a *census*, whose ranges cover every slot
 * once. It takes a number from the table only when the reported slots add up to the listed ones. */
#include "base/array.h"
#include "base/sorted.h"
#include "node/balance/balance_internal.h"
#include "node/node_totals.h"
#include "service/directory/directory_transfers.h"

enum { OUTDATED_MS_MAX = 30000 }; /* after which the census no longer waits for a shard that does not report */

/* The number of ordinary slots that the directory lists for the group. */
static uint32_t listed_slots(const struct node *node, uint32_t group)
{
    const struct directory_shard *shard = directory_shard_of(&node->directory, group);
    return shard != NULL && shard->prefix.size == 0 ? shard->end_slot - shard->first_slot : 0;
}

/* The shard with which the group exchanges slots; the group itself if there is none. */
static uint32_t partner_of(const struct node *node, uint32_t group)
{
    const struct directory_transfer *transfer = directory_transfer_of(&node->directory, group);
    if (transfer == NULL || transfer->prefix.size > 0)
        return group;
    return transfer->giver == group ? transfer->receiver : transfer->giver;
}

/* `default` tells no slots until it begins to give them away. */
static struct group_figures row_of(const struct node *node, uint32_t group)
{
    const struct group_figures *found = node_group_figures(node, group);
    struct group_figures row = found != NULL ? *found : (struct group_figures){0};
    if (group == 0 && row.slots == 0 && row.keys > 0)
        row.slots = SLOT_COUNT;
    return row;
}

/* From the latest table alone. */
static struct shard_totals measured(const struct node *node, uint32_t group)
{
    uint32_t partner = partner_of(node, group), partner_slots = partner != group ? listed_slots(node, partner) : 0;
    struct group_figures own = row_of(node, group);
    struct group_figures other = partner != group ? row_of(node, partner) : (struct group_figures){0};
    bool adds_up = (uint32_t)own.slots + other.slots == listed_slots(node, group) + partner_slots;
    if (partner_slots > 0)
        other = (struct group_figures){0};
    return (struct shard_totals){.is_measured = node_group_figures(node, group) != NULL,
                                 .has_keys = adds_up,
                                 .keys = own.keys + other.keys,
                                 .bytes = own.bytes + other.bytes,
                                 .commands_per_s = (uint64_t)own.ops + other.ops};
}

/* NULL unless the census has the group with the slots that are listed for it now. */
static struct census_row *current_row(const struct node *node, uint32_t group)
{
    const struct census *census = &balance_of(node)->census;
    const struct directory_shard *shard = directory_shard_of(&node->directory, group);
    uint32_t low = 0;
    sorted_search(low, census->count, census->rows[middle].group < group);
    struct census_row *row = low < census->count && census->rows[low].group == group ? &census->rows[low] : NULL;
    bool is_current = row != NULL && shard != NULL && row->first_slot == shard->first_slot &&
                      row->end_slot == shard->end_slot;
    return is_current ? row : NULL;
}

static uint32_t group_at(const struct node *node, uint32_t place)
{
    return place > 0 ? node->directory.groups[place - 1].number : 0;
}

static void take_new_ranges(struct node *node)
{
    struct census *census = &balance_of(node)->census, next = {0};
    if (!array_reserve(node->heap, &next.rows, &next.capacity, node->directory.count + 1))
        return;
    for (uint32_t place = 0; place <= node->directory.count; place++) {
        uint32_t group = group_at(node, place);
        if (listed_slots(node, group) == 0)
            continue;
        const struct directory_shard *shard = directory_shard_of(&node->directory, group);
        const struct shard_totals now = measured(node, group);
        next.rows[next.count++] = now.has_keys
                                      ? (struct census_row){group, shard->first_slot, shard->end_slot, now.keys}
                                      : *current_row(node, group);
    }
    heap_free(node->heap, census->rows);
    *census = next;
}

void balance_take_census(struct node *node)
{
    struct census *census = &balance_of(node)->census;
    bool has_new_ranges = false, knows_new_ranges = true;
    if (!directory_is_sharded(&node->directory))
        return;
    for (uint32_t place = 0; place <= node->directory.count; place++) {
        uint32_t group = group_at(node, place), partner = partner_of(node, group);
        if (listed_slots(node, group) == 0)
            continue;
        const struct shard_totals now = measured(node, group);
        struct census_row *row = current_row(node, group);
        has_new_ranges |= row == NULL;
        knows_new_ranges &= row != NULL || now.has_keys;
        if (row != NULL && now.has_keys && (listed_slots(node, partner) == 0 || current_row(node, partner) != NULL))
            row->keys = now.keys;
    }
    if (has_new_ranges && knows_new_ranges)
        take_new_ranges(node);
    if (knows_new_ranges)
        census->current_ns = node->now_ns;
    else if (node->now_ns - census->current_ns > OUTDATED_MS_MAX * NS_PER_MS)
        census->count = 0;
}

struct shard_totals node_shard_totals(const struct node *node, uint32_t group)
{
    const struct census *census = &balance_of(node)->census;
    struct shard_totals totals = measured(node, group);
    totals.has_keys |= listed_slots(node, group) == 0;
    if (census->count == 0 || listed_slots(node, group) == 0)
        return totals;
    /* While the census has older ranges, each of them counts for the shard that has its first slot. */
    const struct directory_shard *shard = directory_shard_of(&node->directory, group);
    const struct census_row *current = current_row(node, group);
    totals.has_keys = true;
    totals.keys = current != NULL ? current->keys : 0;
    for (uint32_t i = 0; i < census->count && current == NULL; i++)
        if (census->rows[i].first_slot >= shard->first_slot && census->rows[i].first_slot < shard->end_slot)
            totals.keys += census->rows[i].keys;
    return totals;
}
