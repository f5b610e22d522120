/* What a test's node (fake_node.h) tells the front of its cluster: groups, members, shards and backups. */
#ifndef LOCKSTEP_TESTING_FAKE_CLUSTER_H
#define LOCKSTEP_TESTING_FAKE_CLUSTER_H

#include "base/error.h"
#include "node/backup/node_backup.h"
#include "node/node_balance.h"
#include "node/node_cold.h"
#include "node/node_prefixes.h"
#include "node/node_repair.h"
#include "node/node_service_log.h"
#include "node/node_totals.h"
#include "node/node_transfers.h"
#include "node/remote/remote_marks.h"
#include "node/shard/shard_leaders.h"
#include "node/node_shards.h"
#include "testing/fake_service.h"

const struct directory *node_directory(const struct node *node)
{
    return &node->directory;
}

bool node_roster(const struct node *node, uint32_t group, struct roster *out)
{
    static const uint32_t all[] = {1, 2, 3};
    const struct directory_group *listed = directory_find_number(&node->directory, group);
    bool found = listed != NULL ? roster_found(out, listed->members, listed->member_count, listed->k)
                 : node->spec.members != NULL
                     ? group == 0 && roster_found(out, node->spec.members, node->spec.member_count, node->spec.k)
                     : group == 0 && roster_found(out, all, 3, 1);
    if (found && group < 32 && (node->leaves >> group & 1) != 0)
        roster_seat(out, 1)->flags = SEAT_LEAVES;
    return found;
}

uint32_t node_cluster_nodes(const struct node *node, uint32_t out[ROSTER_NODES_MAX])
{
    struct roster roster;
    if (!node_roster(node, 0, &roster))
        return 0;
    for (uint32_t i = 0; i < roster.seat_count; i++)
        out[i] = roster.seats[i].node;
    return roster.seat_count;
}

bool node_cluster_node(const struct node *node, uint32_t id, struct cluster_node *out)
{
    struct roster roster;
    if (!node_roster(node, 0, &roster) || roster_place(&roster, id) < 0)
        return false;
    *out = (struct cluster_node){roster.seats[roster_place(&roster, id)], .up = id <= 2, .ready = true};
    return true;
}

bool node_follows(const struct node *node, uint32_t id)
{
    (void)node;
    (void)id;
    return false;
}

const struct replica *node_replica(const struct node *node, uint32_t id)
{
    (void)node, (void)id;
    return NULL;
}

bool node_is_replica(const struct node *node, uint32_t id)
{
    return node_replica(node, id) != NULL;
}

bool node_only_copies(const struct node *node)
{
    (void)node;
    return false;
}

bool node_copy(const struct node *node, uint32_t group, struct node_copy *out)
{
    (void)node, (void)group, (void)out;
    return false;
}

bool node_copy_has_lost_leader(const struct node *node, uint32_t group)
{
    (void)node, (void)group;
    return false;
}

bool node_leaves_group(const struct node *node, uint32_t group)
{
    struct roster roster;
    return node_roster(node, group, &roster) && roster_has(&roster, 1, SEAT_LEAVES);
}

const struct service_log *node_service_log(const struct node *node)
{
    (void)node;
    return NULL;
}

uint64_t node_data_bytes(const struct node *node)
{
    (void)node;
    return 12345;
}

uint64_t node_group_changes(const struct node *node)
{
    return node->directory.version << 32 | node->hosted;
}

uint64_t node_roster_changes(const struct node *node)
{
    return node->leaves;
}

bool node_is_filled(const struct node *node, uint32_t group, uint32_t id)
{
    return node_hosts(node, group) && id == 1;
}

void node_let_go(struct node *node, uint32_t group)
{
    node->let_go |= 1U << group;
}

bool node_plan_check(const struct node *node, const struct member_plan *plan, char why[NODE_WHY_SIZE])
{
    (void)node;
    (void)plan;
    strcpy(why, "ERR the node refuses");
    return false;
}

bool node_plan(struct node *node, const struct member_plan *plan, uint64_t cookie, char why[NODE_WHY_SIZE])
{
    (void)cookie;
    node->plan = *plan;
    return node_plan_check(node, plan, why);
}

bool node_admit(struct node *node, const struct seat *seat, uint64_t cookie, char why[NODE_WHY_SIZE])
{
    (void)cookie;
    node->admitted = *seat;
    return node_plan_check(node, NULL, why);
}

bool node_admit_replica(struct node *node, const struct seat *seat, const struct replica *replica, uint64_t cookie,
                        char why[NODE_WHY_SIZE])
{
    (void)replica;
    return node_admit(node, seat, cookie, why);
}

bool node_dismiss(struct node *node, uint32_t id, uint64_t cookie, char why[NODE_WHY_SIZE])
{
    return node_admit(node, &(struct seat){.node = id}, cookie, why);
}

bool node_hosts(const struct node *node, uint32_t group)
{
    return group == 0 || (group < 32 && (node->hosted >> group & 1) != 0);
}

bool node_reach_group(struct node *node, uint32_t group)
{
    return node_hosts(node, group);
}

bool node_knows_orderer(const struct node *node, uint32_t group)
{
    return node_hosts(node, group) && !node->leaderless;
}

void node_follow_heir(struct node *node, uint32_t heir)
{
    (void)node, (void)heir;
}

void node_follow_transfer(struct node *node, uint32_t number, uint32_t edge)
{
    (void)node, (void)number, (void)edge;
}

void node_directory_is_outdated(struct node *node)
{
    node->directory_outdated = true;
}

bool node_transfer_split(struct node *node, uint32_t giver, uint32_t first_slot, uint64_t cookie,
                         char why[NODE_WHY_SIZE])
{
    (void)node, (void)giver, (void)first_slot, (void)cookie;
    snprintf(why, NODE_WHY_SIZE, "ERR the fake node has no shards");
    return false;
}

/* The fake node has no balancer. */
bool node_describe_cluster(const struct node *node, struct heap *heap, struct placement_cluster *out)
{
    (void)node, (void)heap;
    *out = (struct placement_cluster){0};
    return false;
}

struct shard_standard node_shard_standard(const struct node *node)
{
    (void)node;
    return (struct shard_standard){0};
}

bool node_shard_is_degraded(const struct node *node, const struct shard_standard *standard, uint32_t group)
{
    (void)node, (void)standard, (void)group;
    return false;
}

bool node_is_drained(const struct node *node, uint32_t id)
{
    (void)node, (void)id;
    return false;
}

uint32_t node_asked_k(const struct node *node)
{
    struct roster roster;
    return node_roster(node, 0, &roster) ? roster.k : 0;
}

bool node_figures_are_whole(const struct node *node)
{
    (void)node;
    return false;
}

const struct node_figures *node_figures_of(const struct node *node, uint32_t id)
{
    (void)node, (void)id;
    return NULL;
}

const struct group_figures *node_group_figures(const struct node *node, uint32_t group)
{
    (void)node, (void)group;
    return NULL;
}

bool node_may_have_cold(const struct node *)
{
    return false;
}

bool node_has_cold(const struct node *)
{
    return false;
}

uint32_t node_fetch(struct node *, uint32_t, const struct command *)
{
    return 0;
}

const char *node_fetch_refusal(struct node *)
{
    return nullptr;
}

bool node_is_fetching(const struct node *, uint32_t)
{
    return false;
}

struct shard_totals node_shard_totals(const struct node *node, uint32_t group)
{
    (void)node, (void)group;
    return (struct shard_totals){0};
}

uint32_t node_group_leader(const struct node *node, uint32_t group)
{
    struct node_group_status status;
    return node_group_status(node, group, &status) ? status.member.orderer : 0;
}

const struct kv_shard *node_shard(const struct node *node, uint32_t group)
{
    (void)node, (void)group;
    return NULL;
}

const struct kv_shard *node_shard_as_told(const struct node *node, uint32_t group)
{
    return node_shard(node, group);
}

uint32_t node_slot_changes(const struct node *node)
{
    (void)node;
    return 0;
}

int64_t node_shard_leader_changed_ns(const struct node *node)
{
    (void)node;
    return 0;
}

bool node_goal_at(const struct node *node, uint64_t place, struct goal_entry *out)
{
    (void)node, (void)place, (void)out;
    return false;
}

/* It has no goals, so it knows of no prefixes and takes none. */
void node_count_crossing(struct node *, const struct key_prefix *)
{
}

bool node_next_prefix_note(const struct node *, uint64_t *, struct prefix_note *)
{
    return false;
}

bool node_next_wanted_prefix(const struct node *, uint64_t *, struct key_prefix *)
{
    return false;
}

bool node_prefix_is_operators(const struct node *, const struct key_prefix *)
{
    return true;
}

const char *prefix_note_describe(const struct prefix_note *, char[PREFIX_TEXT_SIZE])
{
    return "";
}

bool prefix_note_put(struct buffer *, const struct prefix_note *)
{
    return false;
}

bool prefix_note_delete(struct buffer *, const struct key_prefix *)
{
    return false;
}

bool node_spread_prefix(const struct node *, const struct key_prefix *, struct buffer *)
{
    return false;
}

bool node_gather_prefix(const struct node *, const struct key_prefix *, struct buffer *)
{
    return false;
}

uint64_t node_goals_version(const struct node *node)
{
    (void)node;
    return 0;
}

uint64_t node_balance_setting(const struct node *node, enum balance_setting setting)
{
    (void)node, (void)setting;
    return 0;
}

bool goals_command(struct buffer *out, struct span list)
{
    (void)out, (void)list;
    return false;
}

bool node_remote_mark(const struct node *node, uint32_t group, uint64_t *index)
{
    (void)node, (void)group;
    *index = 0;
    return false;
}

bool node_listen_again(struct node *node, uint32_t group, uint64_t index, bool was_remote)
{
    return was_remote || node_notices_behind(node, group, index);
}

bool node_notices_flow(const struct node *node)
{
    (void)node;
    return true;
}

void node_notices_stop_waiting(struct node *node)
{
    (void)node;
}

enum node_memory node_group_memory(const struct node *node, uint32_t group)
{
    (void)node, (void)group;
    return MEMORY_ROOM;
}

bool node_group_is_overfull(const struct node *node, uint32_t group)
{
    (void)node, (void)group;
    return false;
}

bool node_memory_varies(const struct node *node)
{
    (void)node;
    return false;
}

bool node_expects_updates(const struct node *node, uint32_t group)
{
    (void)node, (void)group;
    return false;
}

bool node_reaches_remotely(const struct node *node, uint32_t group)
{
    (void)node, (void)group;
    return false;
}

bool node_group_number(const struct node *node, uint32_t place, uint32_t *group)
{
    (void)node;
    *group = place;
    return place == 0;
}

/* ---- it has nothing for backups ---- */

int node_backup_offer(struct node *node, uint32_t group, struct backup_offer *out)
{
    (void)node, (void)group, (void)out;
    return ERROR_NOT_FOUND;
}

int node_backup_state(struct node *node, uint32_t group, uint64_t index, uint64_t offset, struct buffer *out)
{
    (void)node, (void)group, (void)index, (void)offset, (void)out;
    return ERROR_NOT_FOUND;
}

int node_backup_deliveries(struct node *node, uint32_t group, uint64_t after, uint64_t last, size_t bytes,
                           struct buffer *out)
{
    (void)bytes;
    return node_backup_state(node, group, after, last, out);
}

void node_marker_ask(struct node *node, uint64_t round, uint32_t hold_ms)
{
    (void)node, (void)round, (void)hold_ms;
}

/* ---- and repairs no shard ---- */

bool node_repair_record(const struct node *node, uint32_t group, struct repair_record *out)
{
    (void)node, (void)group;
    *out = (struct repair_record){0};
    return false;
}

bool node_repair_is_unfinished(const struct node *node, uint32_t group)
{
    (void)node, (void)group;
    return false;
}

const char *node_repair_propose(struct node *node, const struct repair_wish *wish, struct buffer *goals)
{
    (void)node, (void)wish, (void)goals;
    return "ERR there is no such shard";
}

bool node_repair_copy(const struct node *node, uint32_t group, struct repair_copy *out)
{
    (void)node, (void)group;
    *out = (struct repair_copy){0};
    return false;
}

struct repair_progress node_repair_progress(const struct node *node, uint32_t group)
{
    (void)node, (void)group;
    return (struct repair_progress){0};
}

int node_repair_tail(struct node *node, uint32_t group, uint64_t index, uint64_t skipped, size_t bytes,
                     struct buffer *out)
{
    return node_backup_deliveries(node, group, index, skipped, bytes, out);
}

const char *node_repair_put(struct node *node, const struct repair_piece *piece)
{
    (void)node, (void)piece;
    return "ERR there is no such shard";
}

#endif
