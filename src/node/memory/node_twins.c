/* The room for twins (memory_internal.h).
 *
 * A twin executes whatever its parent has executed, and can refuse none of it. So it takes nothing from its parent
 * while it has no room for all that the parent has held. That protects a node that was not ready for the split, that
 * was outvoted, or that was down during several splits.
 *
 * The heir's log passes through the same states, so the rule also holds for what other nodes send. A twin without room
 * waits until both groups have dropped each other's keys, and then takes a checkpoint of the heir. A node that does not
 * host the parent cannot know what that has held. It goes by the bounds in the log and the size of a checkpoint. */
#include "base/time.h"
#include "node/memory/memory_internal.h"
#include "node/node_maxmemory.h"
#include "node/node_shards.h"

enum { SMALL_STEP_PARTS = 32 }; /* of the node's margin */
enum { QUORUM_MS = 2000 };      /* within which an heir usually has a quorum */

struct member *member_twin_parent(const struct member *member)
{
    const struct node *node = member->node;
    const struct directory_group *group = member->role->is_silent
                                              ? directory_find_number(&node->directory, member->spec->group)
                                              : NULL;
    return group != NULL ? node_member_of(node, group->shard.parent) : NULL;
}

/* The parent of a twin whose split has not ended, or NULL. */
static const struct member *member_splitting_parent(const struct member *member)
{
    const struct member *parent = member_twin_parent(member);
    const struct directory *directory = &member->node->directory;
    return parent != NULL && directory_find_number(directory, member->spec->group)->shard.standing == SHARD_RESERVED
               ? parent
               : NULL;
}

/* Beyond what the node can lend, all that the heaps hold counts, since that is what a node stops for. */
static bool fits(const struct node *node, uint64_t more_bytes)
{
    return node_resident_bytes(node) + more_bytes <= node_budget_max(node) ||
           node_load(node).heap_bytes + more_bytes <= node_heaps_max(node);
}

/* What a twin will yet take as it passes through its parent's states. */
static uint64_t bytes_to_come(const struct member *member)
{
    const struct member *parent = member_twin_parent(member);
    return parent != NULL ? beyond(larger(grant_of(parent)->peak_bytes, data_of(parent)), data_of(member)) : 0;
}

static bool has_begun(const struct member *twin)
{
    return twin->state_index > 0 || twin->adopting.phase != ADOPT_NONE;
}

/* Is its split still under way, while the parent is itself a twin on this node? */
static bool is_premature(const struct member *twin)
{
    const struct member *parent = member_splitting_parent(twin);
    return parent != NULL && parent->role->is_silent;
}

/* A parent writes no checkpoint and keeps the heir's keys until the heir has a quorum, which may need this twin. */
static bool is_awaited_by(const struct member *twin, const struct member *other)
{
    const struct kv_shard *shard = other == member_twin_parent(twin) ? node_shard(twin->node, other->spec->group)
                                                                     : NULL;
    return shard != NULL && shard->split.phase == SPLIT_DIVIDED && shard->split.heir == twin->spec->group &&
           twin->node->wall_ns / NS_PER_MS > shard->split.closed_until_ms + QUORUM_MS;
}

/* Each group counts with the most data that a restart would pass through, except a parent that waits for this twin.
 * Twins that have begun do not wait for each other, and one that is close behind its parent goes on. A premature one
 * follows its parent only within the data's share, since it would keep an ancestor's data that the parent may yet skip
 * by a checkpoint. */
bool node_twin_has_room(const struct node *node, uint32_t heir)
{
    const struct member *twin = node_member_of(node, heir);
    uint64_t memory = node->options->memory_bytes, bytes = memory != 0 ? bytes_to_come(twin) : 0;
    if (is_premature(twin) && node_resident_bytes(node) + bytes > node_data_share(node))
        return false;
    if (memory == 0 || (has_begun(twin) && bytes < node_margin(node) / SMALL_STEP_PARTS))
        return true;
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct member *other = node->members[i];
        uint64_t after_restart = beyond(grant_of(other)->peak_bytes, data_of(other));
        if (other != twin && !is_awaited_by(twin, other))
            bytes += larger(after_restart, has_begun(other) && !has_begun(twin) ? bytes_to_come(other) : 0);
    }
    return fits(node, bytes);
}

static bool is_before_split(const struct member *parent, const struct member *twin)
{
    const struct kv_shard *shard = node_shard(parent->node, parent->spec->group);
    return shard == NULL || kv_shard_owns_slot(shard, twin->spec->first_slot);
}

/* What other members will yet take for the checkpoints that they are fetching. */
static uint64_t bytes_being_adopted(const struct member *twin)
{
    const struct node *node = twin->node;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct member *other = node->members[i];
        if (other != twin && other->adopting.phase != ADOPT_NONE)
            bytes += beyond(other->adopting.head.size - other->adopting.head.annex.size,
                            larger(data_of(other), other->adopting.loaded));
    }
    return bytes;
}

static bool fits_without_parent(const struct member *twin, uint64_t checkpoint_bytes)
{
    uint64_t most = checkpoint_bytes != 0 ? checkpoint_bytes : member_granted(twin);
    return most <= data_of(twin) || fits(twin->node, most - data_of(twin) + bytes_being_adopted(twin));
}

/* What a twin gets ahead of its parent counts twice, since the parent cannot refuse it later. */
bool node_twin_can_receive(const struct node *node, uint32_t heir, uint64_t checkpoint_bytes)
{
    const struct member *twin = node_member_of(node, heir), *parent = member_twin_parent(twin);
    if (node->options->memory_bytes == 0)
        return true;
    if (parent == NULL)
        return fits_without_parent(twin, checkpoint_bytes);
    uint64_t most = checkpoint_bytes;
    bool parent_follows = is_before_split(parent, twin);
    if (parent_follows && twin->state_index >= parent->state_index)
        most = larger(most, larger(member_granted(twin), data_of(twin)));
    return node_twin_has_room(node, heir) &&
           fits(node, beyond(most, data_of(twin)) + (parent_follows ? beyond(most, data_of(parent)) : 0));
}

/* What the splits that are under way will free. Other twins do not count, since they may be waiting for room too. */
static uint64_t freed_by_splits(const struct node *node)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct member *member = node->members[i];
        if (!member->role->is_silent || (member_splitting_parent(member) != NULL && !is_premature(member)))
            bytes += member_duplicate_bytes(member);
    }
    return bytes;
}

bool node_twin_awaits_other_split(const struct node *node, uint32_t heir, uint64_t checkpoint_bytes)
{
    const struct member *twin = node_member_of(node, heir);
    uint64_t more = beyond(checkpoint_bytes, data_of(twin)) + bytes_being_adopted(twin);
    return node_is_too_small(node, more, 0) && !node_is_too_small(node, more, freed_by_splits(node));
}

bool node_twin_parent_has_shed(const struct node *node, uint32_t heir)
{
    const struct member *twin = node_member_of(node, heir), *parent = member_twin_parent(twin);
    return parent == NULL || (!is_before_split(parent, twin) && member_duplicate_bytes(parent) == 0);
}

bool node_holds_duplicates(const struct node *node, uint32_t group)
{
    return member_duplicate_bytes(node_member_of(node, group)) > 0;
}
