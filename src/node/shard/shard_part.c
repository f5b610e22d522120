/* Where the kernel and the fronts call the part `shard` (shard_internal.h). */
#include "node/kernel/node_parts.h"
#include "node/kernel/node_reroute.h"
#include "node/kernel/node_start.h"
#include "node/shard/shard_internal.h"
#include "node/shard/shard_leaders.h"
#include "node/shard/shard_rules.h"
#include "service/commands.h"
#include "service/directory/directory_transfers.h"

/* ---- for fronts ---- */

const char *node_shard_hindrance(const struct node *node)
{
    const struct member *first = node->members[0];
    if (splitting_of(first)->shard == NULL || first->node->options->groups_max == 0)
        return "ERR this node has no directory of groups; ask a node that was started by lockstep server";
    if (!group_can(first->spec)->serve_outsiders)
        return "ERR shards need a cluster that runs raft or paxos, and this one runs a Byzantine protocol";
    return NULL;
}

void node_follow_heir(struct node *node, uint32_t heir)
{
    struct shards *shards = node->parts[PART_shard];
    const struct directory_group *group = directory_find_number(&node->directory, heir);
    if (group == NULL || !node_reach_group(node, heir))
        return;
    uint32_t owner = directory_slot_owner(&node->directory, group->shard.first_slot);
    directory_follow_heir(&node->directory, heir);
    shards->heirs_followed += owner != directory_slot_owner(&node->directory, group->shard.first_slot);
}

void node_follow_transfer(struct node *node, uint32_t number, uint32_t edge)
{
    struct shards *shards = node->parts[PART_shard];
    const struct directory_transfer *transfer = directory_find_transfer(&node->directory, number);
    uint32_t old_edge = transfer != NULL ? transfer->edge : 0;
    if (transfer == NULL || !directory_follow_transfer(&node->directory, number, edge))
        return;
    shards->heirs_followed++;
    node_tell_new_edge(node, transfer, old_edge);
}

const struct kv_shard *node_shard_as_told(const struct node *node, uint32_t group)
{
    const struct member *member = node_member_of(node, group);
    bool tells = member != NULL && !member->role->is_silent && member->stand_in == NULL &&
                 member->state_index >= member->noticed_index;
    return tells ? node_shard(node, group) : NULL;
}

uint32_t node_slot_changes(const struct node *node)
{
    const struct shards *shards = node->parts[PART_shard];
    return (uint32_t)node->directory.version + shards->heirs_followed;
}

int64_t node_shard_leader_changed_ns(const struct node *node)
{
    const struct shards *shards = node->parts[PART_shard];
    return shards->leader_changed_ns;
}

static void restore_begin(struct restoring *restoring, bool has_checkpoint)
{
    (void)has_checkpoint;
    splitting_of(restoring->member)->began_after_loss = restoring->member->node->inventory.loss_count > 0;
}

/* ---- the node ---- */

static void follow_directory(struct node *node)
{
    struct shards *shards = node->parts[PART_shard];
    if (shards->changes_seen == node_group_changes(node))
        return;
    shards->changes_seen = node_group_changes(node);
    for (uint32_t i = 0; i < node->member_count; i++) {
        struct member *member = node->members[i];
        const struct kv_shard *shard = splitting_of(member)->shard;
        if (shard == NULL)
            continue;
        member_note_heir(member);
        if (member->spec->is_shard && !member_is_twin(member))
            node_follow_heir(node, member->spec->group);
    }
}

static int64_t next_ns(const struct node *node)
{
    const struct shards *shards = node->parts[PART_shard];
    bool unseen = node->directory.shard_count > 0 && !node->arriving &&
                  shards->changes_seen != node_group_changes(node);
    return unseen ? node->now_ns : INT64_MAX;
}

static int64_t idle_until_ns(const struct node *node)
{
    const struct shards *shards = node->parts[PART_shard];
    return shards->changes_seen != node_group_changes(node) ? PART_BUSY : PART_IDLE;
}

/* ---- a member ---- */

static void made(struct member *member)
{
    const struct kv *kv = kv_groups_keyspace(member->service, member->service_self);
    if (kv != NULL && member->has_stream)
        splitting_of(member)->shard = kv_shard_of(kv);
    member_take_role(member);
}

static bool keeps_state_for_heir(const struct member *member)
{
    const struct kv_shard *shard = splitting_of(member)->shard;
    return shard != NULL && shard->split.phase == SPLIT_DIVIDED && !rule_is_off(member->spec, SHARD_STATE_NOT_KEPT);
}

/* A member does not wait for CONFIRM, since a log that cannot be cut may have no room for that. */
static bool forbids_checkpoint(struct member *member)
{
    bool forbids = keeps_state_for_heir(member) && !heir_has_committed(member);
    splitting_of(member)->checkpoint_refused |= forbids;
    return forbids;
}

static void proposes(struct member *member)
{
    struct splitting *state = splitting_of(member);
    if (member_splits(member))
        member_split_turn(member);
    if (state->checkpoint_refused && !forbids_checkpoint(member)) {
        state->checkpoint_refused = false;
        member->cutting.asked = member->touched = true;
    }
}

static void stepped(struct member *member)
{
    if (splitting_of(member)->is_early)
        splitting_of(member)->is_early = heir_is_early(member);
    if (member_is_twin(member))
        twin_turn(member);
}

static void look_again(struct member *member)
{
    splitting_of(member)->next_ns = 0;
}

static void view_changed(struct member *member)
{
    struct node *node = member->node;
    struct shards *shards = node->parts[PART_shard];
    if (member->spec->is_shard && !member_is_twin(member) && member->orderer != 0 &&
        member->orderer != node->options->id)
        shards->leader_changed_ns = node->now_ns;
    look_again(member);
}

/* The parent may wait for its heir's first entry. */
static void wake_parent(const struct member *heir)
{
    const struct directory_group *group = directory_find_number(&heir->node->directory, heir->spec->group);
    struct member *parent = group != NULL ? node_member_of(heir->node, group->shard.parent) : NULL;
    if (parent != NULL && keeps_state_for_heir(parent)) {
        look_again(parent);
        member_wake(parent);
    }
}

static void after_bundle(struct member *member, const struct effect_deliver *deliver)
{
    const struct kv_shard *shard = splitting_of(member)->shard;
    if (shard == NULL || (shard->split.heir == 0 && !shard->has_range && splitting_of(member)->heir == 0))
        return;
    if (shard->due.count > 0 || member_splits(member))
        node_wake_parts(member->node);
    if (shard->due.count > 0)
        member_divide(member, deliver);
    else if (shard->born != 0 && deliver->index == shard->born + 1)
        wake_parent(member);
    look_again(member);
}

static int64_t member_deadline_ns(const struct member *member)
{
    const struct splitting *state = splitting_of(member);
    if (!member_is_twin(member) && !member_splits(member))
        return INT64_MAX;
    int64_t next_ns = member_is_twin(member) ? twin_next_ns(member) : state->next_ns;
    return next_ns > member->node->now_ns ? next_ns : member->node->now_ns;
}

static int64_t member_idle_until_ns(const struct member *member)
{
    const struct splitting *state = splitting_of(member);
    bool has_work = member_is_twin(member) || member_splits(member) || state->is_early || state->checkpoint_refused;
    return has_work ? PART_BUSY : PART_IDLE;
}

static uint64_t duplicate_bytes(const struct member *member)
{
    const struct kv_shard *shard = splitting_of(member)->shard;
    if (member_is_twin(member) || heir_is_early(member))
        return member->service->bytes_used(member->service_self);
    if (shard == NULL || !shard->sheds)
        return 0;
    const struct kv *kv = kv_groups_keyspace(member->service, member->service_self);
    return kv != NULL ? kv_shard_hidden_bytes(kv) : 0; /* there is none while a checkpoint is being loaded */
}

static const char *member_check(struct member *member)
{
    const struct kv_shard *shard = splitting_of(member)->shard;
    if (member_is_twin(member) && member_has_core(member))
        return "SHARD-1 a twin has a core, and could vote with its parent's state";
    if (member_is_twin(member) != member_has_foreign_state(member))
        return "SHARD-2 a member's role does not fit the group whose state it has";
    if (shard != NULL && member->spec->is_shard && !member_is_twin(member) &&
        member->node->directory.latest_transfer == 0 && shard->transfer.number == 0 &&
        shard->first_slot != member->spec->first_slot)
        return "SHARD-3 a shard has other slots than the directory gave it";
    return NULL;
}

const struct node_part shard_part = {
    .name = "shard",
    .rules = RULE_LIST(SHARD_RULES),
    .member_check = member_check,
    .node_state_size = sizeof(struct shards),
    .member_state_size = sizeof(struct splitting),
    .on_node = {[TURN_HOSTING] = follow_directory},
    .on_member = {[MEMBER_MADE] = made,
                  [MEMBER_PROPOSES] = proposes,
                  [MEMBER_STEPPED] = stepped,
                  [MEMBER_VIEW_CHANGED] = view_changed,
                  [MEMBER_REPLACED] = member_take_role,
                  [MEMBER_LOADED] = look_again},
    .next_ns = next_ns,
    .member_next_ns = member_deadline_ns,
    .idle_until_ns = idle_until_ns,
    .member_idle_until_ns = member_idle_until_ns,
    .busy = {[NEEDS_EVERY_TURN] = member_is_twin},
    .after_bundle = after_bundle,
    .restore_begin = restore_begin,
    .duplicate_bytes = duplicate_bytes,
    .forbids_checkpoint = forbids_checkpoint,
    .forbids_stop = keeps_state_for_heir,
};
