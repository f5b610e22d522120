/* The shards in LOCKSTEP STATUS (shard_status.h). */
#include "front/resp/shards/shard_status.h"

#include "access/figure_writer.h"
#include "base/sorted.h"
#include "front/resp/shards/shards.h"
#include "node/capabilities.h"
#include "node/node_repair.h"
#include "node/node_totals.h"
#include "service/directory/directory_transfers.h"

bool shard_is_reserved(const struct front *front, uint32_t group)
{
    const struct directory_group *found = directory_find_number(node_directory(front->node), group);
    return found != NULL && found->shard.standing == SHARD_RESERVED;
}

uint32_t shards_in_order(const struct directory *directory, uint32_t out[DIRECTORY_GROUPS_MAX + 1])
{
    uint32_t count = 0;
    for (uint32_t i = 0; i <= directory->count && directory_is_sharded(directory); i++) {
        const struct directory_shard *shard = i > 0 ? &directory->groups[i - 1].shard : &directory->first;
        if ((i > 0 && shard->standing != SHARD_LISTED) || shard->first_slot == shard->end_slot ||
            shard->prefix.size > 0)
            continue;
        sorted_insert(out, count++, i > 0 ? directory->groups[i - 1].number : 0,
                      directory_shard_of(directory, listed)->first_slot > shard->first_slot);
    }
    for (uint32_t i = 0; i < directory->claims.count; i++)
        if (directory_shard_of(directory, directory->claim_owners[i])->end_slot > 0)
            out[count++] = directory->claim_owners[i];
    return count;
}

static const char *transfer_state(const struct node *node, const struct directory_transfer *transfer)
{
    const struct group_figures *giver = node_group_figures(node, transfer->giver);
    const struct directory_shard *receiver = directory_shard_of(node_directory(node), transfer->receiver);
    if (giver != NULL && giver->trouble != PLACEMENT_NO_TROUBLE)
        return "stalled";
    if (transfer->prefix.size > 0)
        return transfer->downward ? "scattering" : "gathering";
    return receiver != NULL && receiver->first_slot < receiver->end_slot ? "merging" : "splitting";
}

const char *shard_state(const struct node *node, const struct shard_standard *standard, uint32_t group, bool moves)
{
    const struct directory_transfer *transfer = directory_transfer_of(node_directory(node), group);
    if (node_repair_is_unfinished(node, group))
        return "repairing";
    if (node_group_leader(node, group) == 0)
        return "leaderless";
    if (transfer != NULL && !moves)
        return transfer_state(node, transfer);
    if (directory_reserved_heir(node_directory(node), group) != NULL)
        return "splitting";
    return moves ? "moving" : node_shard_is_degraded(node, standard, group) ? "degraded" : "ok";
}

static void print_shard(const struct front *front, const struct shard_standard *standard, uint32_t group,
                        struct buffer *out)
{
    const struct node *node = front->node;
    const struct directory_shard *shard = directory_shard_of(node_directory(node), group);
    const struct directory_transfer *transfer = directory_transfer_of(node_directory(node), group);
    struct roster roster;
    uint32_t members[ROSTER_MEMBERS_MAX], planned[ROSTER_MEMBERS_MAX], leader = node_group_leader(node, group);
    bool known = node_roster(node, group, &roster);
    uint32_t member_count = known ? roster_list(&roster, SEAT_MEMBER, members) : 0;
    uint32_t planned_count = known ? roster_list(&roster, SEAT_PLANNED, planned) : 0;
    bool moves = planned_count > 0 &&
                 (planned_count != member_count || memcmp(planned, members, member_count * sizeof *members) != 0);
    figure_put(out, .name, front_name_of_group(front, group));
    figure_put(out, .group, group);
    figure_put(out, .first_slot, shard->first_slot);
    figure_put(out, .last_slot, shard->end_slot - 1);
    figure_put(out, .state, shard_state(node, standard, group, moves));
    figure_put(out, .leader, leader);
    if (shard->prefix.size > 0)
        figure_put(out, .prefix, key_prefix_span(&shard->prefix));
    if (transfer != NULL && transfer->giver == group)
        figure_put(out, .receiver, transfer->receiver);
    figure_put_ids(out, .shard_row->members, members, member_count);
    figure_put_ids(out, .moving, planned, moves ? planned_count : 0);
    const struct shard_totals totals = node_shard_totals(node, group);
    if (!totals.is_measured)
        return;
    figure_put(out, .bytes, totals.bytes);
    figure_put(out, .ops, totals.commands_per_s);
    if (totals.has_keys)
        figure_put(out, .keys, totals.keys);
}

/* All nodes are listed, so that the others tell the zone of one that is down. */
static void print_balancer(const struct node *node, const struct shard_standard *standard, struct buffer *out)
{
    uint32_t ids[ROSTER_NODES_MAX], count = node_cluster_nodes(node, ids);
    figure_put(out, .balancer.automatic, node_balance_setting(node, BALANCE_AUTOMATIC) != 0);
    figure_put(out, .balancer.copies, standard->copies);
    FIGURES_IN (out, .balancer.nodes)
        for (uint32_t i = 0; i < count; i++) {
            const struct node_figures *figures = node_figures_of(node, ids[i]);
            if (figures != NULL)
                FIGURES_OBJECT (out) {
                    figure_put(out, .node, ids[i]);
                    figure_put(out, .state, placement_health_name((enum placement_health)figures->health));
                    figure_put(out, .bytes, figures->used_bytes);
                    figure_put(out, .capacity, figures->capacity_bytes);
                    figure_put(out, .zone, figures->zone);
                    if (node_is_drained(node, ids[i]))
                        figure_put(out, .drained, true);
                }
        }
}

void shard_print_status(const struct front *front, struct buffer *out)
{
    const struct directory *directory = node_directory(front->node);
    if (!directory_is_sharded(directory) || !node_can(front->node)->see_progress)
        return;
    const struct shard_standard standard = node_shard_standard(front->node);
    uint32_t groups[DIRECTORY_GROUPS_MAX + 1], count = shards_in_order(directory, groups);
    FIGURES_IN (out, .shards)
        for (uint32_t i = 0; i < count; i++)
            FIGURES_OBJECT (out)
                print_shard(front, &standard, groups[i], out);
    FIGURES_IN (out, .balancer)
        print_balancer(front->node, &standard, out);
}
