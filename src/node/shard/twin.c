/* A twin (shard_internal.h): how it is filled from the parent's member at the same node, and how it becomes a shard.
 *
 * A node whose parent has gone past the split without it, by a state transfer, cannot fill its twin. That twin is
 * filled by the heir's other members, like any learner. They may send it what they have from the parent. */
#include "base/panic.h"
#include "base/time.h"
#include "node/kernel/node_parts.h"
#include "node/shard/shard_internal.h"
#include "node/shard/shard_rules.h"
#include "node/succession/succession.h"
#include "service/commands.h"

enum { PIECE_BYTES = 128 << 10, PIECE_INTERVAL_MS = 2 };

/* ---- filling ---- */

/* NULL: this node has no whole state of the parent. */
static struct member *parent_of(const struct member *twin)
{
    const struct directory_group *group = directory_find_number(&twin->node->directory, twin->spec->group);
    struct member *parent = node_member_of(twin->node, group->shard.parent);
    return parent != NULL && splitting_of(parent)->shard != NULL && parent->adopting.phase == ADOPT_NONE ? parent
                                                                                                         : NULL;
}

/* Is that a state of the twin's parent in which it is settled whether the twin is born? */
static bool has_settled(const struct kv_shard *shard, const struct member *twin)
{
    uint32_t heir = twin->spec->group;
    return shard->split.heir > heir || (shard->split.heir == heir && shard->split.phase != SPLIT_FILLING);
}

static bool takes_more(const struct member *twin)
{
    return twin->is_twin && twin->started && twin->adopting.phase == ADOPT_NONE && member_may_learn(twin) &&
           !has_settled(splitting_of(twin)->shard, twin);
}

static bool is_behind(const struct member *twin, const struct member *parent)
{
    return parent != NULL && twin->state_index < parent->state_index && takes_more(twin);
}

int64_t twin_next_ns(const struct member *twin)
{
    const struct splitting *state = splitting_of(twin);
    int64_t now_ns = twin->node->now_ns;
    if (!is_behind(twin, parent_of(twin)))
        return now_ns + twin->spec->tuning.heartbeat_ns;
    return state->piece_ns > now_ns ? state->piece_ns : now_ns;
}

/* A later one would lack keys of the heir, or have scripts and settings that the heir never had. */
static bool checkpoint_precedes_split(const struct member *parent, const struct member *twin)
{
    const struct kv_shard *shard = splitting_of(parent)->shard;
    return !has_settled(shard, twin) ||
           (shard->split.heir == twin->spec->group && parent->checkpoint_index < shard->split.index);
}

static void copy_checkpoint(struct member *twin, struct member *parent)
{
    splitting_of(twin)->piece_ns = twin->node->now_ns + twin->spec->tuning.heartbeat_ns;
    if (parent->checkpoint_index > twin->state_index && checkpoint_precedes_split(parent, twin) &&
        member_may_replace_state(twin))
        member_adopt_from(twin, parent);
}

/* False: the parent no longer has that part of its stream. */
static bool learn_piece(struct member *twin, struct member *parent)
{
    struct node *node = twin->node;
    struct buffer bytes = node_buffer_take(node);
    struct stream_delivery delivery;
    if (twin->state_index == 0) /* the log begins with the first group's founders as members */
        member_seat_by_state(twin);
    bool found = node_stream_read(node, parent->spec->group, twin->state_index, PIECE_BYTES, &bytes) == OK;
    for (struct span rest = buffer_span(&bytes); takes_more(twin) && stream_next(&rest, &delivery);)
        member_store_and_learn(twin, &delivery);
    node_buffer_give(node, &bytes);
    return found;
}

/* The twin takes as many commands as the parent has executed since the last turn, so that it never falls further
 * behind. It catches up by one more piece now and then, so that the parent's clients get the loop and the disk. */
static void learn_stream(struct member *twin, struct member *parent, uint64_t new_commands)
{
    struct splitting *state = splitting_of(twin);
    const struct node *node = twin->node;
    uint64_t goal = twin->state_index + new_commands;
    if (state->piece_ns <= node->now_ns) {
        state->piece_ns = node->now_ns + PIECE_INTERVAL_MS * NS_PER_MS + 2 * node->counters.last_sync_ns;
        if (!learn_piece(twin, parent)) {
            copy_checkpoint(twin, parent);
            return;
        }
        goal = twin->state_index + new_commands;
    }
    while (twin->state_index < goal && is_behind(twin, parent) && learn_piece(twin, parent))
        ;
}

void twin_turn(struct member *twin)
{
    struct member *parent = parent_of(twin);
    uint64_t seen = splitting_of(twin)->parent_index;
    if (parent == NULL)
        return;
    if (twin->adopting.phase != ADOPT_NONE) /* the parent is to keep what follows the checkpoint */
        (void)node_stream_read(twin->node, parent->spec->group, twin->adopting.index, 0, &(struct buffer){0});
    else if (is_behind(twin, parent))
        learn_stream(twin, parent, seen != 0 && parent->state_index > seen ? parent->state_index - seen : 0);
    splitting_of(twin)->parent_index = parent->state_index;
    if (twin->state_index >= parent->state_index && !splitting_of(twin)->caught_up) {
        splitting_of(twin)->caught_up = true;
        splitting_of(parent)->next_ns = 0;
        member_wake(parent);
    }
}

/* ---- dividing ---- */

/* The state has become that of an heir: this member's own, or that of one of its ancestors. */
static void be_born(struct member *twin, uint32_t leader, int64_t time_ns)
{
    member_found_heir(twin, leader, time_ns);
    parts_on_member(twin, MEMBER_DIVIDED);
    uint32_t level = twin->sessions.level;
    if (!rule_is_off(twin->spec, SHARD_SESSIONS_INHERITED))
        session_table_clear(&twin->sessions);
    twin->sessions.level = level;
    if (splitting_of(twin)->shard->group != twin->spec->group)
        return;
    twin->is_twin = false;
    member_know_roster(twin);
    node_follow_heir(twin->node, twin->spec->group);
}

void member_divide(struct member *member, int64_t time_ns)
{
    const struct kv_shard *shard = splitting_of(member)->shard;
    uint32_t group = shard->group, leader = shard->due_from;
    /* If the batch also held a STOP, the members have changed, although a member with a core does not show that yet. */
    uint32_t allowed = member->instance.roster->index != member->state_index;
    struct buffer bytes = node_buffer_take(member->node);
    struct delivery delivery = {.index = member->state_index, .time_ns = time_ns, .level = member_level(member)};
    invariant(split_command_encode(&bytes, OP_SPLIT_DIVIDE, &allowed, 1) &&
                  command_open(buffer_span(&bytes), &delivery.command),
              "a short command has room in the node's heap");
    if (!parts_take_command(member, &delivery, 0))
        member_execute(member, &delivery);
    node_buffer_give(member->node, &bytes);
    if (shard->group != group)
        be_born(member, leader, time_ns);
}
