/* A twin (shard_internal.h): how it is filled from the parent's member at the same node, and how it becomes a shard.
 *
 * A node whose parent has gone past the split without it, by a state transfer, cannot fill its twin. That twin is
 * filled by the heir's other members, like any learner. They may send it what they have from the parent. */
#include "base/panic.h"
#include "base/time.h"
#include "node/kernel/node_parts.h"
#include "node/node_maxmemory.h"
#include "node/shard/shard_internal.h"
#include "node/shard/shard_rules.h"
#include "node/succession/succession.h"
#include "service/commands.h"

enum { PIECE_BYTES = 128 << 10, SMALL_PIECE_BYTES = 16 << 10, PIECE_INTERVAL_MS = 2, PACE = 3 };
enum { REPLAYED_STEPS_MAX = 100 * LEARN_PIECE_STEPS };
enum { REST_MS = 20 }; /* after a piece of expensive commands, and several times as long as that takes */

/* ---- the role ---- */

/* Of a twin's ancestors only the first group can be without a roster. */
static const struct group_spec *first_group(const struct member *twin)
{
    return twin->node->members[0]->spec;
}

const struct member_role twin_role = {
    .sends = HEADER_MESSAGE,
    .has_state = true,
    .is_fed = true,
    .is_silent = true,
    .log_origin = first_group,
    .may_receive = member_with_state_may_receive,
    .step = member_learner_event,
};

bool member_has_foreign_state(const struct member *member)
{
    const struct kv_shard *shard = splitting_of(member)->shard;
    return shard != NULL && shard->group != member->spec->group;
}

void member_take_role(struct member *member)
{
    if (member_has_foreign_state(member)) {
        member->role = &twin_role;
    } else if (member_is_twin(member)) {
        member_vote_or_learn(member);
        splitting_of(member)->is_early = true;
    }
}

/* ---- filling ---- */

/* NULL: this node has no whole state of the parent. */
static struct member *parent_of(const struct member *twin)
{
    const struct directory_group *group = directory_find_number(&twin->node->directory, twin->spec->group);
    struct member *parent = node_member_of(twin->node, group->shard.parent);
    return parent != NULL && splitting_of(parent)->shard != NULL && parent->adopting.phase == ADOPT_NONE ? parent
                                                                                                         : NULL;
}

static bool takes_more(const struct member *twin)
{
    return member_is_twin(twin) && twin->started && twin->adopting.phase == ADOPT_NONE && member_may_learn(twin) &&
           !split_is_settled(splitting_of(twin)->shard, twin->spec->group);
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
    return !split_is_settled(shard, twin->spec->group) ||
           (shard->split.heir == twin->spec->group && parent->checkpoint_index < shard->split.index);
}

static bool can_copy_checkpoint(const struct member *twin, const struct member *parent)
{
    return parent->checkpoint_index > twin->state_index && checkpoint_precedes_split(parent, twin);
}

bool twin_has_taken_all(const struct member *twin, struct member *parent)
{
    return twin->state_index >= parent->state_index || split_is_settled(splitting_of(twin)->shard, twin->spec->group) ||
           (member_stream_take(parent, twin, twin->state_index, 0, &(struct buffer){0}) != OK &&
            !can_copy_checkpoint(twin, parent));
}

static void copy_checkpoint(struct member *twin, struct member *parent)
{
    splitting_of(twin)->piece_ns = twin->node->now_ns + twin->spec->tuning.heartbeat_ns;
    if (can_copy_checkpoint(twin, parent) && member_may_replace_state(twin))
        member_adopt_from(twin, parent);
}

enum piece { PIECE_NOT_DUE, PIECE_LEARNT, PIECE_ON_DISK, PIECE_GONE };

static enum piece learn_piece(struct member *twin, struct member *parent, size_t size, uint64_t steps_end)
{
    struct node *node = twin->node;
    struct buffer bytes = node_buffer_take(node);
    struct stream_delivery delivery;
    if (twin->state_index == 0) /* the log begins with the first group's founders as members */
        member_seat_by_state(twin);
    int error = member_stream_take(parent, twin, twin->state_index, size, &bytes);
    enum piece piece = error != OK ? PIECE_GONE : bytes.size == 0 ? PIECE_ON_DISK : PIECE_LEARNT;
    for (struct span rest = buffer_span(&bytes);
         member_steps(twin) < steps_end && takes_more(twin) && stream_next(&rest, &delivery);)
        member_store_and_learn(twin, &delivery);
    node_buffer_give(node, &bytes);
    return piece;
}

/* Pieces that piled up behind a slow write would make the next one slow too, and the parent's clients wait for it. */
static enum piece catch_up(struct member *twin, struct member *parent, uint64_t steps_end)
{
    struct splitting *state = splitting_of(twin);
    const struct node *node = twin->node;
    if (state->piece_ns > node->now_ns)
        return PIECE_NOT_DUE;
    state->piece_ns = node->now_ns + PIECE_INTERVAL_MS * NS_PER_MS + 2 * node->counters.last_sync_ns;
    if (wal_stored_position(node->wal, twin->spec->group) < state->piece_position)
        return PIECE_NOT_DUE;
    enum piece piece = learn_piece(twin, parent, PIECE_BYTES, steps_end);
    if (piece == PIECE_LEARNT && is_behind(twin, parent))
        state->piece_position = wal_next_position(node->wal, twin->spec->group) - 1;
    return piece;
}

/* The room for a twin is judged by the parent's data since its checkpoint. The log before that may still be there, and
 * lead through as much data as a node can hold. A node with room avoids that log too, because it would pass it on to
 * the nodes that it fills. */
static bool fears_old_log(const struct member *twin, const struct member *parent)
{
    return twin->node->options->memory_bytes != 0 && can_copy_checkpoint(twin, parent);
}

/* The twin takes PACE commands for each that the parent has executed since the last turn, unless they are more work
 * than those were. So it gains on a busy parent, and adds to the log in proportion. Beyond that it takes one piece now
 * and then, so that the parent's clients get the loop and the disk. Returns for how many of the new commands it has
 * taken nothing, because the disk is still fetching the log. */
static uint64_t learn_stream(struct member *twin, struct member *parent, uint64_t new_commands, uint64_t new_steps)
{
    struct splitting *state = splitting_of(twin);
    const struct node *node = twin->node;
    uint64_t steps_before = member_steps(twin);
    bool skips_log = twin->state_index == 0 && (splitting_of(parent)->has_taken_back || fears_old_log(twin, parent));
    enum piece piece = skips_log ? PIECE_GONE : catch_up(twin, parent, steps_before + LEARN_PIECE_STEPS);
    if (piece == PIECE_GONE) {
        copy_checkpoint(twin, parent);
        return 0;
    }
    uint64_t goal = twin->state_index + PACE * new_commands, steps_end = steps_before + new_steps + LEARN_PIECE_STEPS;
    while (piece != PIECE_ON_DISK && piece != PIECE_GONE && twin->state_index < goal &&
           member_steps(twin) < steps_end && is_behind(twin, parent))
        piece = learn_piece(twin, parent, SMALL_PIECE_BYTES, steps_end);
    if (!state->caught_up && member_steps(twin) >= steps_end)
        state->piece_ns = state->rest_ns = node->now_ns + REST_MS * NS_PER_MS;
    return piece == PIECE_ON_DISK && goal > twin->state_index ? (goal - twin->state_index) / PACE : 0;
}

/* A new checkpoint is the better beginning if the parent's log is much work, or if its data has shrunk. The twin waits
 * for one only, since both may go on. */
static bool awaits_checkpoint(struct member *twin, struct member *parent)
{
    struct splitting *state = splitting_of(twin);
    struct node *node = twin->node;
    if (twin->state_index > 0 || split_is_settled(splitting_of(parent)->shard, twin->spec->group) ||
        parent->saving.failed)
        return false;
    bool is_long = parent->memory != NULL && parent->memory->work > REPLAYED_STEPS_MAX;
    if (state->wanted_index == 0 && (is_long || node_data_has_shrunk(node, parent->spec->group)))
        state->wanted_index = parent->state_index;
    if (parent->checkpoint_index >= state->wanted_index)
        return false;
    if (parent->checkpointing.writer == NULL && !parent->saving.asked)
        node_checkpoint_ask(node, parent->spec->group);
    state->piece_ns = node->now_ns + twin->spec->tuning.heartbeat_ns;
    return true;
}

/* One that waits is filled later, or by the heir's other members. The checkpoint of a group that has shrunk makes room.
 * That of the parent does not, since the twin still passes through its larger states. */
static bool awaits_room(struct member *twin, const struct member *parent)
{
    struct node *node = twin->node;
    if (node_twin_has_room(node, twin->spec->group))
        return false;
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct member *other = node->members[i];
        if (other != parent && !member_is_twin(other) && node_data_has_shrunk(node, other->spec->group) &&
            member_may_save(other) && !other->saving.asked)
            node_checkpoint_ask(node, other->spec->group);
    }
    splitting_of(twin)->piece_ns = node->now_ns + twin->spec->tuning.heartbeat_ns;
    return true;
}

void twin_turn(struct member *twin)
{
    struct member *parent = parent_of(twin);
    uint64_t seen = splitting_of(twin)->parent_index, owed = 0;
    if (parent == NULL || splitting_of(twin)->rest_ns > twin->node->now_ns)
        return;
    twin_recall_birth(twin, parent);
    if (twin_has_lost_birth(twin, parent)) {
        twin_be_born_again(twin);
        return;
    }
    if (twin->adopting.phase != ADOPT_NONE) /* the parent is to keep what follows the checkpoint */
        (void)member_stream_take(parent, twin, twin->adopting.index, 0, &(struct buffer){0});
    else if (twin->state_index > 0 && twin->cutting.held_from != 0 && !member_may_learn(twin)) /* it will go on soon */
        (void)member_stream_take(parent, twin, twin->state_index, 0, &(struct buffer){0});
    else if (is_behind(twin, parent) && !awaits_checkpoint(twin, parent) && !awaits_room(twin, parent))
        owed = learn_stream(twin, parent, seen != 0 && parent->state_index > seen ? parent->state_index - seen : 0,
                            member_steps(parent) - splitting_of(twin)->parent_steps);
    splitting_of(twin)->parent_index = parent->state_index - owed;
    if (owed == 0)
        splitting_of(twin)->parent_steps = member_steps(parent);
    splitting_of(twin)->caught_up |= twin->state_index >= parent->state_index;
}

/* ---- dividing ---- */

bool heir_is_early(const struct member *heir)
{
    if (!splitting_of(heir)->is_early)
        return false;
    const struct directory_group *group = directory_find_number(&heir->node->directory, heir->spec->group);
    const struct member *parent = group != NULL ? node_member_of(heir->node, group->shard.parent) : NULL;
    const struct kv_shard *shard = parent != NULL ? splitting_of(parent)->shard : NULL;
    return shard != NULL && !member_is_twin(parent) && kv_shard_owns_slot(shard, heir->spec->first_slot);
}

void twin_forget_parent(struct member *twin)
{
    parts_on_member(twin, MEMBER_DIVIDED);
    uint32_t level = twin->sessions.level;
    if (!rule_is_off(twin->spec, SHARD_SESSIONS_INHERITED))
        session_table_clear(&twin->sessions);
    twin->sessions.level = level;
}

/* A twin tells caches nothing, since the parent does. But the heir's other members may have filled it with commands
 * that the parent has yet to execute here. */
static bool has_untold_writes(const struct member *heir)
{
    bool is_listed = directory_find_number(&heir->node->directory, heir->spec->group) != NULL;
    const struct member *parent = is_listed ? parent_of(heir) : NULL;
    return parent == NULL || member_is_twin(parent) || heir_is_early(heir);
}

/* The state has become that of an heir: this member's own, or that of one of its ancestors. */
static void be_born(struct member *twin, uint32_t leader, struct span starts, int64_t time_ns)
{
    member_found_heir(twin, leader, starts, time_ns);
    twin_forget_parent(twin);
    if (splitting_of(twin)->shard->group != twin->spec->group)
        return;
    member_take_role(twin);
    /* The first group's member tells the caches, because a member with a stand-in tells them nothing. */
    if ((twin->node->notices_wanted & WANTS_KEYS) != 0 && has_untold_writes(twin))
        member_notices_dropped(twin->node->members[0]);
    member_know_roster(twin);
    node_follow_heir(twin->node, twin->spec->group);
}

void member_execute_divide(struct member *member, const uint32_t *numbers, uint32_t count, int64_t time_ns)
{
    struct buffer bytes = node_buffer_take(member->node);
    struct delivery delivery = {.index = member->state_index, .time_ns = time_ns, .level = member_level(member)};
    invariant(split_command_encode(&bytes, OP_SPLIT_DIVIDE, numbers, count) &&
                  command_open(buffer_span(&bytes), &delivery.command),
              "a short command has room in the node's heap");
    member->executing.of_node = false; /* unlike the batch, this command is from no node, so none may enter the view by
                                          it */
    /* The division is part of the last entry, so that entry does not count as executed meanwhile. Otherwise the replies
     * to waiting clients would carry the next index, and a remote member would drop the real answers at that index. */
    member->state_index -= delivery.index > 0;
    if (!parts_take_command(member, &delivery, 0))
        member_execute(member, &delivery);
    member->state_index = delivery.index;
    node_buffer_give(member->node, &bytes);
}

void member_divide(struct member *member, const struct effect_deliver *deliver)
{
    struct span bundle = deliver->bundle;
    int error = deliver->record != 0 ? member_bundle_at(member, deliver->record, &bundle) : OK;
    if (error < 0) {
        member_fail_to_read(member, error);
        return;
    }
    int64_t time_ns = deliver->time_ns;
    const struct kv_shard *shard = splitting_of(member)->shard;
    uint32_t group = shard->group, leader = shard->due_from;
    /* If the batch also held a STOP, the members have changed, although a member with a core does not show that yet. */
    uint32_t allowed = member->instance.roster->index != member->state_index;
    member_execute_divide(member, &allowed, 1, time_ns);
    if (shard->group != group)
        be_born(member, leader, split_named_starts(bundle), time_ns);
}
