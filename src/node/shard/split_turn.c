/* What a node says for a split (shard_internal.h). It says what the state lacks, again and again until that shows. */
#include "base/time.h"
#include "node/kernel/node_parts.h"
#include "node/shard/shard_internal.h"
#include "node/succession/succession.h"
#include "service/commands.h"

bool split_say(struct member *in, uint16_t op, const uint32_t *numbers, uint32_t count, uint64_t cookie)
{
    struct node *node = in->node;
    uint32_t group = in->spec->group;
    if (!node_request_room(node, group, false))
        return false;
    if (!split_command_encode(node_request_begin(node, group, false), op, numbers, count)) {
        node_request_abandon(node, group, false);
        return false;
    }
    node_request_commit(node, group, false, cookie);
    return true;
}

/* ---- what is due ---- */

void member_note_heir(struct member *parent)
{
    struct splitting *state = splitting_of(parent);
    const struct directory_group *heir = lost_heir(parent);
    state->heir_is_born = heir != NULL;
    if (heir == NULL)
        heir = directory_reserved_heir(&parent->node->directory, parent->spec->group);
    uint32_t number = heir != NULL ? heir->number : 0;
    if (state->heir == number)
        return;
    state->heir = number;
    state->next_ns = state->again_ns = 0;
    member_wake(parent);
}

static bool leads(const struct member *member)
{
    return member->orderer == member->spec->self && member->role->votes;
}

bool heir_has_committed(const struct member *parent)
{
    const struct kv_split *split = &splitting_of(parent)->shard->split;
    const struct directory_group *listed = directory_find_number(&parent->node->directory, split->heir);
    const struct member *heir = node_member_of(parent->node, split->heir);
    return (listed != NULL && listed->shard.standing == SHARD_LISTED) || member_has_forgotten_heir(parent) ||
           (heir != NULL && !member_is_twin(heir) &&
            (heir->state_index > split->index ||
             (member_is_only_copy(heir) && heir->role->votes && splitting_of(heir)->shard->born != split->index)));
}

/* The parent keeps the heir's keys until the heir has a core, and so has stored what it took from the parent. */
static uint16_t op_for_lost_split(const struct member *parent, const struct directory_group *heir)
{
    const struct member *born = node_member_of(parent->node, heir->number);
    return !splitting_of(parent)->shard->sheds && born != NULL && born->role->votes ? OP_SPLIT_NOW : 0;
}

/* An older split that is still reserved ends first, since the slots of that heir are not lost. The checkpoint is for
 * later twins to begin from. */
static uint16_t op_for_forgotten_heir(struct member *member, const struct directory_group *reserved)
{
    struct splitting *state = splitting_of(member);
    if (reserved != NULL && split_is_settled(state->shard, reserved->number))
        return OP_SPLIT_END;
    if (state->shard->sheds)
        return OP_SPLIT_SHED;
    if (member->checkpoint_index < state->shard->split.index) {
        if (member->checkpointing.writer == NULL && !member->saving.asked)
            node_checkpoint_ask(member->node, member->spec->group);
        return 0;
    }
    state->has_taken_back = true;
    return OP_SPLIT_CANCEL;
}

/* `heir` is NULL if the directory here has none reserved. 0: nothing is due. */
static uint16_t op_due(struct member *member, const struct directory_group *heir)
{
    const struct kv_shard *shard = splitting_of(member)->shard;
    const struct kv_split *split = &shard->split;
    uint16_t op = 0;
    if (split->phase == SPLIT_DIVIDED)
        return heir_has_committed(member) ? OP_SPLIT_CONFIRM : 0;
    if (!leads(member))
        return 0;
    if (member_has_forgotten_heir(member))
        return op_for_forgotten_heir(member, heir);
    if (heir != NULL && !split_is_settled(shard, heir->number))
        op = splitting_of(member)->heir_is_born ? op_for_lost_split(member, heir) : OP_SPLIT_CANCEL;
    else if (heir != NULL && split->heir == heir->number)
        op = OP_SPLIT_END;
    return op == 0 && shard->sheds ? OP_SPLIT_SHED : op;
}

/* ---- saying it ---- */

/* A member that is down may have begun a new life without a command in the parent. The heir must know that this life is
 * older than itself, or the member would begin as one that forgot. */
static bool say_now(struct member *parent, const struct directory_group *heir)
{
    uint8_t bytes[UNTOLD_STARTS_BYTES_MAX];
    struct span starts = member_untold_starts(parent, bytes);
    uint32_t numbers[2 + DIRECTORY_MEMBERS_MAX + 1 + sizeof bytes / 4] = {heir->number, heir->shard.first_slot};
    memcpy(numbers + 2, parent->spec->members, parent->spec->member_count * sizeof *numbers);
    uint32_t count = 2 + parent->spec->member_count;
    if (starts.size > 0)
        numbers[count++] = 0;
    for (const uint8_t *at; (at = span_take(&starts, 4)) != NULL;)
        numbers[count++] = load_u32(at);
    return split_say(parent, OP_SPLIT_NOW, numbers, count, NODE_COOKIE_OWN);
}

static struct span starts_behind_members(struct span arguments)
{
    struct span rest;
    if (!argument_next(&arguments, &rest) || span_take(&rest, 8) == NULL) /* the heir and its first slot */
        return (struct span){0};
    for (const uint8_t *at; (at = span_take(&rest, 4)) != NULL;)
        if (load_u32(at) == 0)
            return rest;
    return (struct span){0};
}

struct span split_named_starts(struct span bundle)
{
    struct bundle opened;
    struct command command;
    if (!bundle_open(bundle, &opened))
        return (struct span){0};
    for (struct span rest = opened.commands; command_next(&rest, &command);)
        if (command.op == OP_SPLIT_NOW)
            return starts_behind_members(command.arguments);
    return (struct span){0};
}

static bool say_op(struct member *member, uint16_t op, const struct directory_group *heir)
{
    const struct kv_shard *shard = splitting_of(member)->shard;
    const struct kv_split *split = &shard->split;
    uint32_t numbers[2] = {split->heir, split->phase == SPLIT_CONFIRMED};
    if (op == OP_SPLIT_NOW)
        return say_now(member, heir);
    if (op == OP_SPLIT_CANCEL && member_has_forgotten_heir(member))
        return split_say(member, op, (uint32_t[]){split->heir, shard->end_slot, member_lacks_slots_to(member)}, 3,
                         NODE_COOKIE_OWN);
    if (op == OP_SPLIT_END && heir->number != split->heir) {
        numbers[0] = heir->number;
        numbers[1] = !kv_shard_owns_slot(shard, heir->shard.first_slot);
    }
    if (op == OP_SPLIT_END)
        return split_say(member->node->members[0], op, numbers, 2, NODE_COOKIE_OWN);
    if (op == OP_SPLIT_CONFIRM || op == OP_SPLIT_SHED)
        return split_say(member, op, numbers, 1, NODE_COOKIE_OWN);
    numbers[0] = heir->number;
    numbers[1] = heir->shard.first_slot;
    return split_say(member, op, numbers, 2, NODE_COOKIE_OWN);
}

/* Pieces are dropped one after the other. NOW comes again soon, since the shard is closed while it waits. */
static int64_t repeat_after_ns(const struct member *member, uint16_t op)
{
    if (op == OP_SPLIT_SHED)
        return NS_PER_MS;
    if (op == OP_SPLIT_NOW)
        return splitting_of(member)->shard->split.closed_until_ms * NS_PER_MS > member->state_time_ns ||
                       splitting_of(member)->said_op != op
                   ? 2 * NS_PER_MS
                   : member->spec->tuning.heartbeat_ns;
    return member_patience_ns(member);
}

bool member_splits(const struct member *member)
{
    const struct splitting *state = splitting_of(member);
    return state->shard != NULL && !member_is_twin(member) &&
           (state->heir != 0 || state->shard->sheds || state->shard->split.phase == SPLIT_DIVIDED ||
            member_lacks_slots_to(member) != 0);
}

/* Is it time to look at the state, and could the member say something now? */
static bool begin_look(struct member *member)
{
    struct splitting *state = splitting_of(member);
    const struct node *node = member->node;
    if (state->next_ns > node->now_ns)
        return false;
    if (state->heir_is_born)
        member_note_heir(member);
    state->next_ns = node->now_ns + member->spec->tuning.heartbeat_ns;
    return member->orderer != 0 && member->adopting.phase == ADOPT_NONE && !member_follows(member) &&
           !lane_waiting(&member->lanes[0], state->said_number);
}

static void say_unless_recent(struct member *member, uint16_t op, const struct directory_group *heir)
{
    struct splitting *state = splitting_of(member);
    const struct node *node = member->node;
    if (op != 0 && op == state->said_op && state->again_ns > node->now_ns) {
        state->next_ns = earlier_ns(state->next_ns, state->again_ns);
    } else if (op != 0 && say_op(member, op, heir)) {
        state->again_ns = node->now_ns + repeat_after_ns(member, op);
        state->said_op = op;
        state->said_number = op == OP_SPLIT_END ? 0 : member->lanes[0].next_number - 1;
    }
}

void member_split_turn(struct member *member)
{
    if (!begin_look(member))
        return;
    const struct directory_group *heir = directory_find_number(&member->node->directory, splitting_of(member)->heir);
    say_unless_recent(member, op_due(member, heir), heir);
}
