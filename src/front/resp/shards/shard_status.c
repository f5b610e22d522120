/* The shards in LOCKSTEP STATUS (shard_status.h). */
#include "front/resp/shards/shard_status.h"

#include "front/resp/core/front_text.h"
#include "front/resp/shards/shards.h"
#include "node/capabilities.h"

bool shard_is_reserved(const struct front *front, uint32_t group)
{
    const struct directory_group *found = directory_find_number(node_directory(front->node), group);
    return found != NULL && found->shard.standing == SHARD_RESERVED;
}

static void print_ids(struct buffer *out, const char *name, const uint32_t *ids, uint32_t count)
{
    front_print(out, ",\"%s\":[", name);
    for (uint32_t i = 0; i < count; i++)
        front_print(out, "%s%u", i > 0 ? "," : "", ids[i]);
    front_print(out, "]");
}

const char *shard_state(const struct node *node, const struct shard_standard *standard, uint32_t group, bool moves)
{
    if (node_group_leader(node, group) == 0)
        return "leaderless";
    if (directory_reserved_heir(node_directory(node), group) != NULL)
        return "splitting";
    return moves ? "moving" : node_shard_is_degraded(node, standard, group) ? "degraded" : "ok";
}

static void print_shard(const struct node *node, const struct shard_standard *standard,
                        const struct directory_group *shard, struct buffer *out)
{
    struct roster roster;
    uint32_t members[ROSTER_MEMBERS_MAX], planned[ROSTER_MEMBERS_MAX], leader = node_group_leader(node, shard->number);
    bool known = node_roster(node, shard->number, &roster);
    uint32_t member_count = known ? roster_list(&roster, SEAT_MEMBER, members) : 0;
    uint32_t planned_count = known ? roster_list(&roster, SEAT_PLANNED, planned) : 0;
    bool moves = planned_count > 0 &&
                 (planned_count != member_count || memcmp(planned, members, member_count * sizeof *members) != 0);
    const char *state = shard_state(node, standard, shard->number, moves);
    front_print(out, "{\"name\":");
    front_print_json(out, span_string(shard->name));
    front_print(out, ",\"group\":%u,\"first_slot\":%u,\"last_slot\":%u,\"state\":\"%s\",\"leader\":%u", shard->number,
                shard->shard.first_slot, shard->shard.end_slot - 1, state, leader);
    print_ids(out, "members", members, member_count);
    print_ids(out, "moving", planned, moves ? planned_count : 0);
    const struct group_figures *figures = node_group_figures(node, shard->number);
    if (figures != NULL)
        front_print(out, ",\"bytes\":%llu,\"keys\":%llu,\"ops\":%u", (unsigned long long)figures->bytes,
                    (unsigned long long)figures->keys, figures->ops);
    front_print(out, "}");
}

/* All nodes are listed, so that the others tell the zone of one that is down. */
static void print_balancer(const struct node *node, const struct shard_standard *standard, struct buffer *out)
{
    uint32_t ids[ROSTER_NODES_MAX], count = node_cluster_nodes(node, ids);
    const char *comma = "";
    front_print(out, ",\"balancer\":{\"automatic\":%d,\"copies\":%u,\"nodes\":[",
                node_balance_setting(node, BALANCE_AUTOMATIC) != 0, standard->copies);
    for (uint32_t i = 0; i < count; i++) {
        const struct node_figures *figures = node_figures_of(node, ids[i]);
        if (figures == NULL)
            continue;
        front_print(out, "%s{\"node\":%u,\"state\":\"%s\",\"bytes\":%llu,\"capacity\":%llu,\"zone\":", comma, ids[i],
                    placement_health_name((enum placement_health)figures->health),
                    (unsigned long long)figures->used_bytes, (unsigned long long)figures->capacity_bytes);
        front_print_json(out, span_string(figures->zone));
        front_print(out, "%s}", node_is_drained(node, ids[i]) ? ",\"drained\":true" : "");
        comma = ",";
    }
    front_print(out, "]}");
}

void shard_print_status(const struct front *front, struct buffer *out)
{
    const struct directory *directory = node_directory(front->node);
    if (!directory_is_sharded(directory) || !node_can(front->node)->see_progress)
        return;
    front_print(out, ",\"shards\":[");
    const struct shard_standard standard = node_shard_standard(front->node);
    const struct directory_group *shard;
    for (uint32_t slot = 0;
         slot < SLOT_COUNT && (shard = directory_find_number(directory, directory_slot_owner(directory, slot))) != NULL;
         slot = shard->shard.end_slot) {
        front_print(out, "%s", slot > 0 ? "," : "");
        print_shard(front->node, &standard, shard, out);
    }
    front_print(out, "]");
    print_balancer(front->node, &standard, out);
}
