/* The record of a repair (node/node_repair.h). It is a goal of `default` under the shard's number. */
#include "node/node_balance.h"
#include "node/node_transfers.h"
#include "node/repair/repair_internal.h"

enum { GOAL_REPAIR = 32 }; /* beside those of enum goal_kind */

/* The lost members may have gone on unheard, but not by so many commands or reconfigurations. The limits are those of a
 * key's version (service/kv/store/kv_entry.h), and of the instance in a term that guests are told
 * (remote/guest_tell.c). */
static const uint64_t INDEX_GAP = UINT64_C(1) << 44, INDEX_END = UINT64_C(1) << 55;
enum { INSTANCE_GAP = 256, INSTANCE_END = 1 << 19 };

struct kv *node_repair_keyspace(const struct node *node)
{
    const struct member *first = node->members[0];
    return directory_is_sharded(&node->directory) ? kv_groups_keyspace(first->service, first->service_self) : NULL;
}

bool node_repair_record(const struct node *node, uint32_t group, struct repair_record *out)
{
    const struct kv *kv = node_repair_keyspace(node);
    struct span value;
    if (kv != NULL && kv_goal_find(kv, GOAL_REPAIR, group, &value) && repair_record_decode(value, out) &&
        out->cluster == node->identity.cluster)
        return true;
    *out = (struct repair_record){0};
    return false;
}

bool node_repair_is_unfinished(const struct node *node, uint32_t group)
{
    const struct roster *known = node_known_roster(node, group);
    struct repair_record record;
    return node_repair_record(node, group, &record) && (known == NULL || known->instance < record.instance);
}

/* ---- proposing one ---- */

static const char *hindrance(const struct node *node, const struct repair_wish *wish, const struct repair_record *last)
{
    const struct directory_group *listed = directory_find_number(&node->directory, wish->group);
    const struct group_figures *figures = node_group_figures(node, wish->group);
    if (listed == NULL || listed->shard.standing != SHARD_LISTED)
        return "ERR there is no such shard";
    if (directory_reserved_heir(&node->directory, wish->group) != NULL)
        return "ERR this shard is in the middle of a split that copies it; only `lockstep recover` can end that";
    if (node_repair_keyspace(node) == NULL || !node_figures_are_whole(node))
        return "TRYAGAIN this node does not know the state of the cluster yet";
    if (rule_is_off(&node->options->groups[0], REPAIR_RIVAL_UNNOTICED))
        return NULL;
    if (last->index != wish->after)
        return "ERR another repair of this shard has begun meanwhile";
    if (figures != NULL && figures->leader != 0 && !node_repair_is_unfinished(node, wish->group))
        return "ERR the shard has a leader, so it needs no repair";
    return NULL;
}

static const char *take_members(const struct node *node, const struct repair_wish *wish, struct repair_record *record)
{
    if (wish->count == 0 || wish->nodes[0] != node->options->id)
        return "ERR the first of the new members must be the node that is asked";
    for (; record->count < wish->count; record->count++) {
        uint32_t id = record->nodes[record->count] = wish->nodes[record->count];
        const struct peer *peer = node_peer_of(node, id);
        struct cluster_node known;
        for (uint32_t i = 0; i < record->count; i++)
            if (record->nodes[i] == id)
                return "ERR a node is named twice among the new members";
        if (!node_cluster_node(node, id, &known) || !known.up || node_is_replica(node, id))
            return "ERR each new member must be a node of the cluster that is up, and is no replica";
        record->starts[record->count] = peer == NULL                           ? node->incarnation
                                        : peer->told_start > peer->incarnation ? peer->told_start
                                                                               : peer->incarnation;
    }
    return NULL;
}

const char *node_repair_propose(struct node *node, const struct repair_wish *wish, struct buffer *goals)
{
    const struct roster *known = node_known_roster(node, wish->group);
    struct repair_record last;
    (void)node_repair_record(node, wish->group, &last);
    const char *error = hindrance(node, wish, &last);
    if (error != NULL)
        return error;
    struct repair_record record = {.cluster = node->identity.cluster,
                                   .ticket = wish->ticket,
                                   .group = wish->group,
                                   .index = known != NULL && known->version > last.index ? known->version : last.index,
                                   .time_ns = member_time_ns(node->members[0]),
                                   .instance = known != NULL && known->instance > last.instance ? known->instance
                                                                                                : last.instance};
    const struct member *copy = node_member_of(node, wish->group);
    bool is_close = rule_is_off(&node->options->groups[0], REPAIR_NUMBERS_CLOSE) && copy != NULL;
    record.index = is_close ? copy->state_index + ROSTER_MEMBERS_MAX : record.index + INDEX_GAP;
    record.instance += is_close ? 1 : INSTANCE_GAP;
    if (record.index >= INDEX_END || record.instance >= INSTANCE_END)
        return "ERR this shard has been repaired too often; restore a backup";
    if ((error = take_members(node, wish, &record)) != NULL)
        return error;
    const struct directory_transfer *transfer = directory_transfer_of(&node->directory, wish->group);
    if (transfer != NULL && !transfer->stops && !node_transfer_stop(node, transfer->number, NODE_COOKIE_OWN))
        return "TRYAGAIN too many commands are under way at this node";
    uint8_t bytes[REPAIR_RECORD_BYTES_MAX];
    bool fits = goal_append_condition(goals, node_goals_version(node)) &&
                goal_append(goals, (struct goal_entry){GOAL_REPAIR, wish->group, repair_record_encode(&record, bytes)});
    return fits ? NULL : "OOM no memory left to hold the request";
}
