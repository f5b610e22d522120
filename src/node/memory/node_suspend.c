/* What a node does when its groups hold more data than it can (memory_internal.h).
 *
 * That happens when writes were ordered before its cap (node_cap.c), or when it had more memory at an earlier start. It
 * suspends members (node/node_suspended.h) until the rest fits, and stops only if that cannot help.
 *
 * A member may turn out to be larger than it was when it was suspended. It is then suspended again, and its new size
 * does not pass node_has_room_for. So members do not come and go unless the other groups' data changes much. */
#include <inttypes.h>
#include <stdio.h>

#include "node/memory/memory_internal.h"
#include "node/memory/memory_rules.h"
#include "node/memory/suspend.h"
#include "node/node_maxmemory.h"

enum { REPLICATED_WEIGHT = 4 };
static const uint64_t MIB = UINT64_C(1) << 20;

/* A replica is there to have all of its groups, as a standby or a backup does, so it must not seem to work without
 * one. */
static bool can_be_spared(const struct member *member)
{
    const struct node *node = member->node;
    return member->home != NULL && member->has_stream && node_replica(node, node->options->id) == NULL;
}

/* A twin goes only after its parent, which keeps its log and its keys for the twins that it finds beside it. */
static bool can_be_suspended(const struct member *member)
{
    const struct member *parent = member_twin_parent(member);
    return can_be_spared(member) && data_of(member) > 0 && (parent == NULL || can_be_suspended(parent));
}

static bool suspending_helps(const struct node *node)
{
    uint64_t freed = 0;
    for (uint32_t i = 0; i < node->member_count; i++)
        freed += can_be_suspended(node->members[i]) ? data_of(node->members[i]) : 0;
    return !node_is_too_small(node, 0, freed);
}

static void stop_too_small(struct node *node)
{
    char what[REASON_SIZE];
    (void)snprintf(what, sizeof what,
                   "the groups' data takes over %" PRIu64 " MiB, and this node may use only %" PRIu64
                   " MiB in all; give it at least %" PRIu64 " MiB",
                   grants_of(node)->heap_bytes / MIB, node->options->memory_bytes / MIB,
                   memory_that_holds(grants_of(node)->heap_bytes) / MIB + 1);
    node_fail(node, "%s (%s)", what, ERROR_NO_MEMORY);
}

void node_note_too_small(struct node *node)
{
    node_wake_parts(node);
    if (suspending_helps(node))
        grants_of(node)->lacks_memory = true;
    else
        stop_too_small(node);
}

bool node_lacks_memory(const struct node *node)
{
    return grants_of(node)->lacks_memory;
}

/* Large members go first, so that they are few. Groups that can go on without this node are preferred. */
static uint64_t weight_of(const struct member *member)
{
    bool is_spare = member->spec->k > 0 || !member->role->votes;
    return data_of(member) * (is_spare ? REPLICATED_WEIGHT : 1);
}

struct member *node_member_to_suspend(struct node *node)
{
    struct node_grants *grants = grants_of(node);
    grants->lacks_memory = grants->lacks_memory && node_is_too_small(node, 0, 0);
    if (!grants->lacks_memory)
        return NULL;
    struct member *chosen = NULL;
    for (uint32_t i = 0; i < node->member_count; i++) {
        struct member *member = node->members[i];
        /* What a member has lost, or doubts, is stored when it starts. */
        if (can_be_suspended(member) && member_twin_parent(member) == NULL && member->started &&
            (chosen == NULL || weight_of(member) > weight_of(chosen)))
            chosen = member;
    }
    if (chosen == NULL || !suspending_helps(node)) {
        stop_too_small(node);
        return NULL;
    }
    /* Its heap is freed only when the disk has done with it, and no other member is to be suspended for that. */
    grants->heap_bytes -= grant_of(chosen)->heap_bytes;
    grant_of(chosen)->heap_bytes = 0;
    return chosen;
}

/* The node's own sums are not kept during a start. */
bool member_must_stop_loading(const struct member *member)
{
    const struct node *node = member->node;
    uint64_t memory = node->options->memory_bytes;
    if (memory == 0 || !can_be_spared(member) || rule_is_off(member->spec, SAFEGUARD_MEMORY_SHARED))
        return false;
    /* Each member of a shard is a twin until it has been loaded, so the directory tells whether its split is over. */
    if (member->spec->is_shard &&
        directory_find_number(&node->directory, member->spec->group)->shard.standing != SHARD_LISTED)
        return false;
    uint64_t data = beyond(node_resident_bytes(node), data_of(member)) + member_loaded_bytes(member);
    return is_too_much(node, node_load(node).heap_bytes, data);
}

bool node_has_room_for(const struct node *node, uint64_t bytes)
{
    uint64_t data_max = larger(node_data_share(node), memory_for_copies(node->options->memory_bytes));
    return node_resident_bytes(node) + bytes <= data_max &&
           node_load(node).heap_bytes - node_shrinkable_bytes(node) + bytes <= node_heaps_max(node);
}

/* A restart would otherwise pass through the deleted data again, and suspend the same members. */
void member_save_room_for_suspended(struct member *member)
{
    struct node *node = member->node;
    if (node->suspended_count > 0 && node_data_has_shrunk(node, member->spec->group) && member_may_save(member) &&
        !member->saving.asked)
        node_checkpoint_ask(node, member->spec->group);
}
