/* How a node keeps a quorum from granting it more data than it can hold (memory_internal.h).
 *
 * The other members of a group know nothing of this node's other groups, nor of its twins, nor of data that it still
 * holds because it is behind. So they can outvote it until its memory is full. But a bound is never more than the least
 * share of any member. A node that would not survive a group's bound therefore names a smaller share, the *cap*, and
 * raises that again as it gets room. Commands are refused meanwhile, and no member is held back.
 *
 * The cap is a command in the group's log, so it does not stop a write that is ordered before it, as while the
 * node is down. If such writes fill the node, it suspends members (node_suspend.c). */
#include "node/memory/memory_internal.h"
#include "node/node_members.h"

enum {
    STEP_PARTS = 32,        /* of the node's margin: the greatest step */
    CAPPED_PARTS = 64,      /* of a share: one that is lower by more is a cap */
    LEAST_CAP_PARTS = 1024, /* of the memory: a lower cap would leave `default` too little to change the members */
};

bool member_is_capped(const struct member *member, uint64_t share)
{
    return member->memory->own.share != 0 && member->memory->own.share + share / CAPPED_PARTS < share;
}

/* A cap leaves so much to spare, and falls by no less. A group can thus pass its room by two steps, and the node is
 * full four of the greatest beyond that room. So as the room runs out, all groups come to share one such step. */
static uint64_t step_of(const struct node *node, uint64_t free_bytes)
{
    uint64_t most = node_margin(node) / STEP_PARTS;
    return smaller(larger(free_bytes / 4, most / node->member_count), most);
}

/* The other services size what they keep by the share. Under a cap the broker would drop messages that it acknowledges,
 * and the names would lose history, neither of which comes back with the memory. */
uint64_t member_capped_share(const struct member *member, uint64_t share)
{
    if (!holds_keys(member))
        return share;
    const struct node *node = member->node;
    const struct service_memory *memory = member->memory;
    uint64_t data = data_of(member);
    uint64_t wanted = memory->own.answers < memory->wanted_index ? memory->wanted_bytes : 0;
    uint64_t room = beyond(node_heaps_max(node), beyond(grants_of(node)->heap_bytes, data));
    bool is_capped = member_is_capped(member, share);
    if (!is_capped && larger(memory->bound, wanted) <= room)
        return share;
    uint64_t others = beyond(node_resident_bytes(node), data);
    room = larger(room, beyond(node_budget_max(node), others));
    /* A node within its share may only have yet to hear that another group has freed what is wanted. */
    uint64_t feared = larger(memory->bound, others > node_data_share(node) ? wanted : 0);
    if (is_capped) /* PBFT may pass over the cap, which must not then follow every change of the heaps */
        feared = smaller(feared, member->memory->own.share);
    uint64_t step = step_of(node, beyond(room, data));
    uint64_t cap = smaller(larger(larger(room, data) + step, node->options->memory_bytes / LEAST_CAP_PARTS), share);
    if (feared > cap + step || (is_capped && room > memory->own.share))
        return cap;
    return is_capped ? memory->own.share : share;
}
