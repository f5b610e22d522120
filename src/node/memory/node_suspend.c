/* What a node does when its groups hold more data than it can (memory_internal.h).
 *
 * That happens when writes were ordered before its cap (node_cap.c), or when it had more memory at an earlier start. It
 * suspends members (node/node_suspended.h) until the rest fits, and stops only if that cannot help. */
#include <inttypes.h>
#include <stdio.h>

#include "node/memory/memory_internal.h"
#include "node/memory/suspend.h"
#include "node/node_maxmemory.h"

enum { REPLICATED_WEIGHT = 4 };
static const uint64_t MIB = UINT64_C(1) << 20;

/* A twin has limits of its own (node_twins.c). A replica is there to have all of its groups, as a standby or a backup
 * does, so it must not seem to work without one. */
static bool can_be_suspended(const struct member *member)
{
    const struct node *node = member->node;
    return member->home != NULL && member->has_stream && member->role->holds_copy && !member->role->is_silent &&
           node_replica(node, node->options->id) == NULL && data_of(member) > 0;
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
                   " MiB in all; give it twice as much memory as there is data",
                   grants_of(node)->heap_bytes / MIB, node->options->memory_bytes / MIB);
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
        if (can_be_suspended(member) && member->started && (chosen == NULL || weight_of(member) > weight_of(chosen)))
            chosen = member;
    }
    if (chosen == NULL || !suspending_helps(node)) {
        stop_too_small(node);
        return NULL;
    }
    node_find(node,
              "group %s is suspended here, since the groups' data takes over %" PRIu64 " of the node's %" PRIu64
              " MiB of memory. Nothing is lost. Restart the node with more memory, or after deleting data",
              chosen->spec->name, grants->heap_bytes / MIB, node->options->memory_bytes / MIB);
    /* Its heap is freed only when the disk has done with it, and no other member is to be suspended for that. */
    grants->heap_bytes -= grant_of(chosen)->heap_bytes;
    grant_of(chosen)->heap_bytes = 0;
    return chosen;
}

/* A restart would otherwise pass through the deleted data again, and suspend the same members. */
void member_save_room_for_suspended(struct member *member)
{
    struct node *node = member->node;
    if (node->suspended_count > 0 && node_data_has_shrunk(node, member->spec->group) && member_may_save(member) &&
        !member->saving.asked)
        node_checkpoint_ask(node, member->spec->group);
}
