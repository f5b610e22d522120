/* A cluster of one that has gone on after a loss (kernel/node_restore.c), and has lost the records of a split.
 *
 * The node still knows that the heir was born, since it has noted the heir's roster. That holds, as the rest of its
 * directory does. Each of the two groups may have gone back to before the split, and each makes up for it by itself:
 *
 *   - The heir is a twin again. It takes what its parent can still give, and is then divided outside of any log. It
 *     founds a new instance on that state (succession/instance_alone.c), with the slots that it had at its birth.
 *   - The parent has the heir's slots again. It says NOW once more, for one lost heir after the other.
 *
 * A split whose heir was not yet born is cancelled.
 *
 * If the node has lost its directory too, `default` may have forgotten heirs that their parent remembers. They are
 * given up (directory/groups_lost.c), and the parent takes their slots back, without keys. It does so in its log. */
#include "node/shard/shard_internal.h"
#include "node/succession/succession.h"
#include "service/directory/kv_groups.h"

static bool is_before_split(const struct member *parent, const struct directory_group *heir)
{
    const struct kv_shard *shard = splitting_of(parent)->shard;
    return member_is_twin(parent) ||
           (!split_is_settled(shard, heir->number) && kv_shard_owns_slot(shard, heir->shard.birth_slot));
}

/* The start that accepted the loss may have ended before the birth was recalled. */
static bool follows_loss(const struct member *twin)
{
    return member_began_alone(twin) && (twin->node->options->accept_loss != 0 || splitting_of(twin)->began_after_loss);
}

/* If the note was lost as well, no roster tells of the birth. A bare one stands in, which is older than any other. */
void twin_recall_birth(struct member *twin, struct member *parent)
{
    struct node *node = twin->node;
    if (!follows_loss(twin) || node_known_roster(node, twin->spec->group) != NULL)
        return;
    const struct directory_group *heir = directory_find_number(&node->directory, twin->spec->group);
    bool has_given_slots = !is_before_split(parent, heir) &&
                           !kv_shard_owns_slot(splitting_of(parent)->shard, heir->shard.birth_slot);
    if (heir->shard.standing != SHARD_LISTED && !has_given_slots)
        return;
    member_know_alone(twin);
    member_note_heir(parent);
}

/* After any restart a twin may be behind its birth, which it then finds in the parent's log. */
bool twin_has_lost_birth(struct member *twin, struct member *parent)
{
    struct splitting *state = splitting_of(twin);
    if (!member_is_only_copy(twin) || !twin->started || !member_may_replace_state(twin) || !parent->role->votes)
        return false;
    state->parent_has_replayed |= member_has_executed_all(parent);
    return state->parent_has_replayed && twin_has_taken_all(twin, parent);
}

/* A shard's first heir has taken the end of its slots. The directory is in the order of the numbers. */
static uint32_t end_slot_at_birth(const struct directory *directory, const struct directory_group *shard)
{
    for (const struct directory_group *at = shard + 1; at < directory->groups + directory->count; at++)
        if (directory_is_shard(at) && at->shard.parent == shard->number)
            shard = at;
    return shard->shard.end_slot;
}

void twin_be_born_again(struct member *twin)
{
    const struct directory *directory = &twin->node->directory;
    const struct directory_group *heir = directory_find_number(directory, twin->spec->group);
    const uint32_t numbers[] = {heir->number, heir->shard.birth_slot, end_slot_at_birth(directory, heir)};
    if (twin->sessions.level < LEVEL_SHARDS)
        twin->sessions.level = LEVEL_SHARDS;
    member_execute_divide(twin, numbers, 3, twin->state_time_ns);
    if (member_has_foreign_state(twin))
        return;
    twin_forget_parent(twin);
    member_take_role(twin);
    member_found_alone(twin);
    node_follow_heir(twin->node, heir->number);
}

const struct directory_group *lost_heir(const struct member *parent)
{
    const struct directory *directory = &parent->node->directory;
    const struct directory_group *listed = directory_find_number(directory, parent->spec->group);
    for (size_t i = listed != NULL ? (size_t)(listed - directory->groups) + 1 : 0; i < directory->count; i++) {
        const struct directory_group *heir = &directory->groups[i];
        if (heir->shard.parent != parent->spec->group || !directory_is_shard(heir) || !is_before_split(parent, heir))
            continue;
        const struct member *member = node_member_of(parent->node, heir->number);
        if (member != NULL && member_is_only_copy(member))
            return heir;
    }
    return NULL;
}

/* ---- heirs that the directory has forgotten ---- */

uint32_t member_lacks_slots_to(const struct member *member)
{
    if (!member->spec->is_shard || member->node->directory.latest_transfer != 0 || !member_began_alone(member) ||
        !node_is_alone(member->node))
        return 0;
    const struct directory_group *listed = directory_find_number(&member->node->directory, member->spec->group);
    return listed != NULL && splitting_of(member)->shard->end_slot < listed->shard.end_slot ? listed->shard.end_slot
                                                                                            : 0;
}

bool member_has_forgotten_heir(const struct member *member)
{
    const struct node *node = member->node;
    const struct member *first = node->members[0];
    if (member_lacks_slots_to(member) == 0 || !member_is_only_copy(member) || !first->role->votes ||
        !member_has_executed_all(first))
        return false;
    const struct directory *latest = kv_groups_directory(first->service, first->service_self);
    const struct directory_group *reserved = directory_reserved_heir(&node->directory, member->spec->group);
    return latest != NULL && latest->version == node->directory.version &&
           (reserved == NULL || reserved->number != splitting_of(member)->shard->split.heir);
}
