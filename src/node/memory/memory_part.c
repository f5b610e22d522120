/* The part that keeps a node within its memory.
 *     node_grant.c    divides the memory for data among the groups
 *     grant_budget.c  tells how much there is to divide
 *     grant_lower.c   takes back what a group does not use
 *     node_heaps.c    watches what the heaps really hold
 *     node_disk.c     grants the disk, where the data may outgrow the memory
 *     node_cache.c    tells how much of such data each member keeps in memory
 *     node_services.c keeps reserves for the name service, the broker and the keys
 *     node_room.c     tells how much room a group has left
 *     node_cap.c      limits a group in which this node is outvoted
 *     node_suspend.c  chooses the members to suspend if the data does not fit nevertheless
 *     node_surplus.c  lends memory for the second copy of a split
 *     node_twins.c    keeps that copy within the memory while it follows its parent
 *     node_memory.c   starts eviction above maxmemory
 *     node_reserve.c  keeps a share for clients' requests and answers */
#include "base/panic.h"
#include "node/kernel/node_parts.h"
#include "node/memory/memory_internal.h"
#include "node/memory/memory_rules.h"
#include "node/node_memory_limit.h"

static void made(struct node *node)
{
    node->answer_bytes_max = (size_t)node_reserve_single_max(node_reserve_bytes(node));
}

void node_follow_memory_limit(struct node *node)
{
    invariant(node->options->memory_bytes != 0, "a node that runs does not lose its memory limit");
    made(node);
    for (uint32_t i = 0; i < node->member_count; i++) {
        struct member *member = node->members[i];
        grant_of(member)->settled = false;
        grant_of(member)->grows_at = 0;
        member_wake(member);
    }
    node_wake_parts(node);
}

static void proposes(struct member *member)
{
    member_grant_before_clients(member);
    member_upkeep_turn(member);
}

static bool before_deliver(struct member *member, const struct effect_deliver *deliver, struct span bundle)
{
    (void)bundle;
    if (deliver->kind == DELIVER_UPDATE)
        member_grant_before_update(member);
    return false;
}

static void after_bundle(struct member *member, const struct effect_deliver *deliver)
{
    (void)deliver;
    member_note_refusal(member);
}

static void stepped(struct member *member)
{
    struct node *node = member->node;
    member_plan_cache(member);
    member_grant_turn(member);
    member_keep_up_cooling(member);
    node->memory_is_scarce = grants_of(node)->maxmemory != 0 ||
                             grants_of(node)->heap_bytes > node_data_share(node) / 8 * 7;
}

static int64_t member_deadline_ns(const struct member *member)
{
    const struct member_grant *grant = grant_of(member);
    int64_t next_ns = earlier_ns(member_upkeep_next_ns(member), grant->next_ns);
    if (grant->cap_look_ns != 0)
        next_ns = earlier_ns(next_ns, grant->cap_look_ns);
    return grant->surplus_ask_ns != 0 ? earlier_ns(next_ns, grant->surplus_ask_ns) : next_ns;
}

static const char *member_check(struct member *member)
{
    const struct member_grant *grant = grant_of(member);
    if (grant->proposed.bytes > grant->proposed.share)
        return "MEMORY-1 a group was granted more than the node has for it";
    if (grant->heap_bytes > grants_of(member->node)->heap_bytes)
        return "MEMORY-2 the node's sum of memory lacks a group";
    return NULL;
}

const struct node_part memory_part = {
    .name = "memory",
    .rules = RULE_LIST(MEMORY_RULES),
    .member_check = member_check,
    .node_state_size = sizeof(struct node_grants),
    .member_state_size = sizeof(struct member_memory),
    .on_node = {[NODE_MADE] = made},
    .on_member = {[MEMBER_MADE] = member_grant_init,
                  [MEMBER_FREED] = member_grant_free,
                  [MEMBER_PROPOSES] = proposes,
                  [MEMBER_STEPPED] = stepped,
                  [MEMBER_LOADED] = member_grant_loaded,
                  [MEMBER_SAVE_BEGUN] = member_grant_checkpoint_begun,
                  [MEMBER_SAVED] = member_grant_checkpoint_durable},
    .before_deliver = before_deliver,
    .after_bundle = after_bundle,
    .member_next_ns = member_deadline_ns,
};
