/* The shards that this node copies, if it is a replica that shares them with the others of its site.
 *
 * It keeps every shard that it hosts, also after it has lost its seat there, until it is told to give that one up. The
 * balancer decides (balance/balance_site.c). A start must know the share before it has read any log, so it is stored
 * with the known rosters:
 *
 *     u64 mark, u32 count, then a u32 for each shard */
#include "base/array.h"
#include "node/succession/succession_internal.h"
#include "service/directory/directory_shards.h"

#define SHARE_MARK (UINT64_MAX - 1) /* no directory has that version */
enum { HEAD_SIZE = 12 };

static uint32_t place_of(const struct share *share, uint32_t group)
{
    uint32_t place = 0;
    while (place < share->count && share->groups[place] != group)
        place++;
    return place;
}

bool node_share_has(const struct node *node, const struct directory_group *shard)
{
    const struct member *member = node_member_of(node, shard->number);
    const struct share *share = &rosters_of(node)->share;
    if (member != NULL)
        return !succession_of(member)->is_given_up;
    if (place_of(share, shard->number) < share->count)
        return true;
    if (shard->shard.standing != SHARD_RESERVED) /* such a one is filled from its parent at the same node */
        return false;
    const struct directory_group *parent = directory_find_number(&node->directory, shard->shard.parent);
    return parent == NULL || node_share_has(node, parent);
}

/* The node acts on a change once it has stored it. */
static void note_soon(struct node *node)
{
    node_known_note_later(node, node->now_ns);
    node_wake_parts(node);
}

void node_share_take(struct node *node, uint32_t group)
{
    struct share *share = &rosters_of(node)->share;
    if (node_member_of(node, group) == NULL && place_of(share, group) == share->count &&
        array_append(node->heap, &share->groups, &share->count, &share->capacity, group))
        note_soon(node);
}

void member_share_forget(const struct member *member)
{
    struct share *share = &rosters_of(member->node)->share;
    uint32_t place = place_of(share, member->spec->group);
    if (place < share->count)
        share->groups[place] = share->groups[--share->count];
}

void member_share_give_up(struct member *member)
{
    if (succession_of(member)->is_given_up)
        return;
    succession_of(member)->is_given_up = true;
    note_soon(member->node);
}

/* ---- bytes ---- */

bool node_share_note(const struct node *node, struct buffer *out)
{
    const struct replica *own = node_replica(node, node->options->id);
    size_t at = out->size;
    if (own == NULL || !own->shares)
        return true;
    if (buffer_grow(out, HEAD_SIZE) == NULL)
        return false;
    for (uint32_t i = 0; i < node->directory.count; i++) {
        const struct directory_group *group = &node->directory.groups[i];
        if (!directory_is_shard(group) || !node_share_has(node, group))
            continue;
        if (buffer_grow(out, 4) == NULL)
            return false;
        store_u32(out->data + out->size - 4, group->number);
    }
    store_u64(out->data + at, SHARE_MARK);
    store_u32(out->data + at + 8, (uint32_t)(out->size - at - HEAD_SIZE) / 4);
    return true;
}

bool node_share_recall(struct node *node, struct span *rest)
{
    struct share *share = &rosters_of(node)->share;
    if (rest->size < HEAD_SIZE || load_u64(rest->data) != SHARE_MARK)
        return true;
    for (uint32_t count = load_u32(span_take(rest, HEAD_SIZE) + 8); count > 0; count--) {
        const uint8_t *bytes = span_take(rest, 4);
        if (bytes == NULL ||
            !array_append(node->heap, &share->groups, &share->count, &share->capacity, load_u32(bytes)))
            return false;
    }
    return true;
}
