/* When a node dies, all PBFT groups that it led change their view at the same moment. No group knows of the others, so
 * the node limits what they cost together, in three ways.
 *
 * A view change carries every sequence number since the group's checkpoint. When all groups together have too many of
 * those, the ones that have more than the average are asked for a checkpoint. A node with a few groups never gets
 * there.
 *
 * A member sends its part of a view change again to those who seem to lack it. On a busy node they only have not read
 * it yet, and each copy would make them later still. So all groups share one rate of repeated bytes for each peer.
 *
 * A view change takes longer when hundreds of others share the processor and the links with it. If they all timed out,
 * the work would begin again in the next view. So the members of such a *wave* get time for each other group in it. */
#include "node/kernel/node_crowd.h"

#include "base/time.h"
#include "node/kernel/node_annex.h"
#include "node/node_rules.h"

enum {
    RECORDS_A_NUMBER = 3,       /* the request and two votes */
    CARRIED_INTERVALS_MAX = 8,  /* all groups together carry as many numbers as so many checkpoint intervals have */
    CARRIED_SHARE_MIN = 32,     /* a group may always carry one part in so many of an interval */
    DATA_BYTES_A_RECORD = 4096, /* a checkpoint of more data than this for each record would cost more than it saves */
    LOOK_MS = 100,
    REPEATED_BYTES_A_NUMBER = 1024, /* a second, for each number of a checkpoint interval: by default 4 MiB */
    BURST_MS = 50,
    UNSENT_BYTES_MAX = 256 << 10, /* while more waits for the peer, the first copy may still be among it */
    WAVE_MS_A_GROUP = 32,
    WAVE_GROUPS_MAX = 250,
    WAVE_LATE_PARTS = 4, /* PBFT waits so many times `event.late_ns` */
};

/* ---- numbers since the checkpoint ---- */

static uint64_t carried_records(const struct member *member)
{
    const struct node *node = member->node;
    if (group_can(member->spec)->checkpoint_alone || !member->role->has_state ||
        member->state_index == member->checkpoint_index)
        return 0;
    uint64_t first = wal_first_position(node->wal, member->spec->group), began = member->checkpointing.began_position;
    return wal_next_position(node->wal, member->spec->group) - (began > first ? began : first);
}

static void look_at_all(struct node *node, uint64_t interval_records)
{
    uint64_t total = 0, groups = 0;
    for (uint32_t i = 0; i < node->member_count; i++) {
        uint64_t records = carried_records(node->members[i]);
        total += records;
        groups += records > 0;
    }
    node->carried_records_max = total > CARRIED_INTERVALS_MAX * interval_records ? total / groups - 1 : UINT64_MAX;
    node->carried_look_ns = node->now_ns + LOOK_MS * NS_PER_MS;
}

bool member_carries_too_much(struct member *member)
{
    struct node *node = member->node;
    if (node->member_count == 1 || group_can(member->spec)->checkpoint_alone ||
        rule_is_off(member->spec, SAFEGUARD_WINDOWS_BOUNDED))
        return false;
    uint64_t interval_records = (uint64_t)RECORDS_A_NUMBER * member->spec->tuning.checkpoint_interval;
    if (node->carried_look_ns <= node->now_ns)
        look_at_all(node, interval_records);
    uint64_t records = carried_records(member);
    return records > node->carried_records_max && records > interval_records / CARRIED_SHARE_MIN &&
           member_checkpoint_bytes(member) <= records * DATA_BYTES_A_RECORD;
}

/* ---- repeated messages ---- */

bool member_may_repeat(struct member *member, const struct effect_send *send)
{
    struct node *node = member->node;
    struct peer *peer = node_peer_of(node, send->to[0]);
    if (peer == NULL || rule_is_off(member->spec, SAFEGUARD_REPEATS_PACED))
        return true;
    if (peer->repeats_paid_ns > node->now_ns + BURST_MS * NS_PER_MS ||
        peer->out.size - peer->out_sent + peer->large_bytes > UNSENT_BYTES_MAX)
        return false;
    int64_t from_ns = peer->repeats_paid_ns > node->now_ns ? peer->repeats_paid_ns : node->now_ns;
    int64_t bytes = (int64_t)(HEADER_SIZE + send->head.size + send->tail.size);
    int64_t bytes_a_second = (int64_t)member->spec->tuning.checkpoint_interval * REPEATED_BYTES_A_NUMBER;
    peer->repeats_paid_ns = from_ns + bytes * NS_PER_S / bytes_a_second;
    return true;
}

/* ---- waves of view changes ---- */

void member_wave_note(struct member *member, uint64_t number)
{
    struct node *node = member->node;
    if (node->member_count == 1 || group_can(member->spec)->rely_on_leader || !member->role->has_state ||
        member->view_number == 0 || number <= member->view_number || rule_is_off(member->spec, SAFEGUARD_WAVE_PATIENCE))
        return;
    if (node->now_ns >= node->wave_ends_ns) {
        node->wave_began_ns = node->now_ns;
        node->wave_groups = 0;
    }
    node->wave_groups += member->view_left_ns < node->wave_began_ns && node->wave_groups < WAVE_GROUPS_MAX;
    member->view_left_ns = node->now_ns;
    /* It lasts for two waits: the one for the new view, and the one for the first request in it. */
    int64_t extra_ns = (int64_t)node->wave_groups * WAVE_MS_A_GROUP * NS_PER_MS;
    node->wave_ends_ns = node->now_ns + 2 * (4 * member->spec->tuning.election_timeout_ns + extra_ns);
}

/* A new primary whose connection is gone gets no extra time. */
int64_t member_wave_late_ns(const struct member *member)
{
    const struct node *node = member->node;
    if (member->view_left_ns < node->wave_began_ns)
        return 0;
    const struct peer *primary = node_peer_of(node, member->orderer);
    if (primary != NULL && !primary->connected)
        return 0;
    return (int64_t)(node->wave_groups - 1) * WAVE_MS_A_GROUP * NS_PER_MS / WAVE_LATE_PARTS;
}
