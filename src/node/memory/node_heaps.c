/* Watches what the heaps of a node's services really hold. That is more than their data while a checkpoint keeps old
 * versions, so a checkpoint is given up if a group needs its memory. */
#include "node/memory/grant.h"

#include "node/memory/memory_rules.h"

void member_count_heap(struct member *member)
{
    struct member_grant *state = grant_of(member);
    uint64_t used = heap_used(member->service_heap);
    grants_of(member->node)->heap_bytes += used - state->heap_bytes;
    state->heap_bytes = used;
}

void member_watch_heap(struct member *member)
{
    struct node *node = member->node;
    member_count_heap(member);
    uint64_t used = grant_of(member)->heap_bytes;
    uint64_t room = beyond(node_heaps_allowed(node), grants_of(node)->heap_bytes) / larger(node->checkpoints_open, 1);
    member->memory->heap_max = smaller(used + room, heap_size(member->service_heap) / 8 * 7);
    if (node_is_too_small(node, 0, 0) && !rule_is_off(member->spec, SAFEGUARD_MEMORY_SHARED))
        node_note_too_small(node);
}

static bool is_much_beyond_data(const struct member *member, uint64_t bytes)
{
    return bytes > member_kept_bytes(member) + larger(node_margin(member->node) / 8, 4 * MIB);
}

/* Does its running checkpoint keep much data that has been overwritten or deleted? */
static bool keeps_old_versions(const struct member *member)
{
    return member->memory != NULL && member->checkpointing.service_open && !member->memory->checkpoint_given_up &&
           is_much_beyond_data(member, heap_used(member->service_heap));
}

/* As the service does when it needs the memory itself. */
static void give_up_checkpoint(struct member *member)
{
    const struct service *service = member->service;
    service->checkpoint_end(member->service_self);
    member->memory->checkpoint_given_up = true;
    uint64_t slack = smaller(MIB, member->node->options->memory_bytes / 64);
    while (heap_used(member->service_heap) > member_kept_bytes(member) + slack && service->tidy != NULL &&
           service->tidy(member->service_self))
        continue;
}

/* A twin cannot refuse what its parent has written. The parent's checkpoint may have taken the room for that, with the
 * old versions of keys that those same commands replaced. */
static void make_room_for_twin(const struct member *twin)
{
    const struct node *node = twin->node;
    struct member *parent = member_twin_parent(twin);
    if (parent == NULL || !parent->checkpointing.service_open || parent->memory->checkpoint_given_up)
        return;
    uint64_t to_come = beyond(data_of(parent), data_of(twin)), much = node_margin(node) / 8;
    if (to_come > 0 && heap_used(parent->service_heap) > member_kept_bytes(parent) + much &&
        node_load(node).heap_bytes + to_come > node_heaps_max(node))
        give_up_checkpoint(parent);
}

/* A quorum grants the memory of deleted data anew when its own checkpoints are done. This node's may still run.
 * Overwritten data is usual in a checkpoint, so that is kept until the memory is in use, and not merely granted. */
void member_grant_before_update(struct member *member)
{
    const struct node *node = member->node;
    uint64_t memory = node->options->memory_bytes;
    if (node->checkpoints_open == 0 || node->member_count == 1 || member->memory == NULL || memory == 0)
        return;
    uint64_t spare = beyond(member->memory->bound, data_of(member));
    bool may_grow = spare >= node_margin(node) / 32;
    if (may_grow)
        make_room_for_twin(member);
    for (struct member *other = node->awake; other != NULL; other = other->rest.next) {
        if (other == member || !keeps_old_versions(other))
            continue;
        uint64_t to_come = may_grow && is_much_beyond_data(other, other->checkpointing.data_bytes) ? spare : 0;
        if (node_load(node).heap_bytes + to_come > node_heaps_allowed(node))
            give_up_checkpoint(other);
    }
}
