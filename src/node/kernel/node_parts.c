/* The private state of the parts (node/part.h), and their checks. */
#include "node/kernel/node_parts.h"
#include "node/node_rules.h"

#include <stdalign.h>
#include <string.h>

static size_t aligned(size_t size)
{
    return (size + alignof(max_align_t) - 1) / alignof(max_align_t) * alignof(max_align_t);
}

/* One block holds, for each part in turn, its state of the node and then that of all peers. Most of the peers'
 * slots are never used, so each is cleared only when it is. */
bool node_parts_make(struct node *node)
{
    size_t size = 0;
    for (int i = 0; i < PART_COUNT; i++)
        size += aligned(node_parts[i]->node_state_size) + aligned(node_parts[i]->peer_state_size * node->peer_capacity);
    char *at = heap_alloc(node->heap, size);
    if (at == NULL)
        return false;
    for (int i = 0; i < PART_COUNT; i++) {
        node->parts[i] = memset(at, 0, node_parts[i]->node_state_size);
        at += aligned(node_parts[i]->node_state_size);
        node->peer_parts[i] = at;
        at += aligned(node_parts[i]->peer_state_size * node->peer_capacity);
    }
    for (uint32_t i = 0; i < node->peer_count; i++)
        peer_parts_clear(node, &node->peers[i]);
    parts_on_node(node, NODE_MADE);
    return true;
}

size_t member_parts_size(void)
{
    size_t size = 0;
    for (int i = 0; i < PART_COUNT; i++)
        size += aligned(node_parts[i]->member_state_size);
    return size;
}

bool member_parts_make(struct member *member)
{
    char *at = heap_alloc_zero(member->node->heap, member_parts_size());
    if (at == NULL)
        return false;
    for (int i = 0; i < PART_COUNT; i++) {
        member->parts[i] = at;
        at += aligned(node_parts[i]->member_state_size);
    }
    parts_on_member(member, MEMBER_MADE);
    return true;
}

void member_parts_free(struct member *member)
{
    if (member->parts[0] == NULL)
        return;
    parts_on_member(member, MEMBER_FREED);
    heap_free(member->node->heap, member->parts[0]);
}

void peer_parts_clear(struct node *node, const struct peer *peer)
{
    for (int i = 0; i < PART_COUNT; i++) {
        size_t size = node_parts[i]->peer_state_size;
        memset(peer_part_state(node, peer, (enum part_place)i, size), 0, size);
    }
}

const struct roster *node_known_roster(const struct node *node, uint32_t group)
{
    FOR_PARTS_WITH(roster, return part->roster(node, group));
    return NULL;
}

const char *node_check(struct node *node)
{
    const char *broken = NULL;
    FOR_PARTS_WITH(check, if (broken == NULL) broken = part->check(node));
    for (struct member *member = node->awake; member != NULL; member = member->rest.next)
        if (member->started && member->adopting.phase == ADOPT_NONE)
            FOR_PARTS_WITH(member_check, if (broken == NULL) broken = part->member_check(member));
    return broken;
}

static const char *const *const kernel_rules = RULE_LIST(KERNEL_RULES);

const char *node_rule_at(uint32_t place)
{
    for (int part = -1; part < PART_COUNT; part++)
        for (const char *const *rule = part < 0 ? kernel_rules : node_parts[part]->rules; rule != NULL && *rule != NULL;
             rule++)
            if (place-- == 0)
                return *rule;
    return NULL;
}
