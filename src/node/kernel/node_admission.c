/* Admission control (node/node_admission.h). */
#include "node/node_admission.h"

#include "node/kernel/node_lane.h"
#include "node/node_shards.h"

enum { WINDOW_MESSAGES = 16 }; /* twice what a leader sends ahead (PACING_FULL_FLIGHTS), so it never runs dry */
enum { LOG_SHARE = 16, LOG_SHARE_BYTES_MIN = 1 << 20 };
enum { NODE_SHARES = 2 }; /* for all groups together */

/* Back-pressure holds writes back only when they are in the log already, those of all nodes. */
static uint64_t log_share_bytes(const struct node *node)
{
    uint64_t share = node->options->log_bytes != 0 ? node->options->log_bytes / LOG_SHARE : UINT64_MAX;
    return share > LOG_SHARE_BYTES_MIN ? share : LOG_SHARE_BYTES_MIN;
}

/* Less is admitted than may be under way, so that bundles seldom wait in the lane for earlier answers. A backup holds
 * those answers until its closing marker arrives, and that marker would be stuck behind the waiting bundles. */
uint64_t member_admission_bytes(const struct member *member)
{
    uint64_t bytes = WINDOW_MESSAGES * member->spec->tuning.append_bytes_max;
    uint64_t most = node_under_way_bytes_max(member->node) / 2;
    if (most > log_share_bytes(member->node))
        most = log_share_bytes(member->node);
    return bytes < most ? bytes : most;
}

static bool is_being_answered(const struct member *member, const struct lane *lane)
{
    const struct pending *oldest = &lane->ring[lane->first_incomplete & lane->mask];
    if (oldest->deadline_ns == INT64_MAX)
        return true; /* it has come in this turn */
    int64_t since_ns = oldest->taken_ns > lane->answered_ns ? oldest->taken_ns : lane->answered_ns;
    return member->node->now_ns - since_ns < node_request_timeout_ns(member->node) / 2;
}

/* A group in an outage, or with one huge update, must not keep out the updates of the others. */
static uint64_t bytes_counted(const struct member *member)
{
    const struct lane *lane = &member->lanes[0];
    if (lane->admitted_bytes == 0 || !is_being_answered(member, lane) ||
        !node_knows_orderer(member->node, member->spec->group))
        return 0;
    uint64_t most = member_admission_bytes(member);
    return lane->admitted_bytes < most ? lane->admitted_bytes : most;
}

void node_count_admitted(struct node *node)
{
    if (node->admitted_bytes == 0)
        return;
    uint64_t bytes = 0;
    for (const struct member *member = node->awake; member != NULL; member = member->rest.next)
        bytes += bytes_counted(member);
    for (uint32_t i = 0; i < node->remote_count; i++)
        bytes += bytes_counted(node->remotes[i]);
    node->admitted_bytes = bytes;
}

/* All groups share the log, so they share a limit too. It is higher for a group that has nothing under way, and higher
 * again if that is no shard, so that the clients of shards cannot keep out those of other fronts. For the same reason
 * such a group is exempt from the lower limit of a log that fills up (node_backlog.c). */
static bool has_share(const struct member *member, const struct lane *lane)
{
    const struct node *node = member->node;
    uint64_t shares = NODE_SHARES, admits = node->backlog.admits_bytes;
    if (admits != 0 && node->admitted_bytes >= admits && (member->spec->is_shard || lane->admitted_bytes > 0))
        return false;
    if (lane->admitted_bytes == 0)
        shares += member->spec->is_shard ? 1 : 2;
    return lane->admitted_bytes < member_admission_bytes(member) &&
           node->admitted_bytes / shares < log_share_bytes(node);
}

/* Only a request in the lane has a deadline. So in an outage all are admitted, a bundle in each turn. */
bool node_admits_update(const struct node *node, uint32_t group)
{
    const struct member *member = node_asker_of(node, group);
    if (member == NULL)
        return true;
    const struct lane *lane = &member->lanes[0];
    if (lane->building_count > 0 && lane->building.size >= member->spec->tuning.append_bytes_max)
        return false;
    return has_share(member, lane) || !node_knows_orderer(node, group) ||
           (lane->admitted_bytes > 0 && !is_being_answered(member, lane));
}
