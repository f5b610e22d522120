/* The memory that a node needs for a while beside its data, because two groups hold the same keys (memory_internal.h).
 *
 * A group's *surplus* is what it holds of another group's keys. It stays until they are in no checkpoint that a restart
 * would load. The surplus does not count against maxmemory, and the node lends memory for it beyond the data's share:
 * otherwise a node that is more than half full could not split a shard. */
#include "base/time.h"
#include "node/kernel/node_parts.h"
#include "node/memory/memory_internal.h"
#include "node/node_maxmemory.h"
#include "node/node_shards.h"

enum {
    NOTICED_PARTS = 1024,           /* of the share: a smaller surplus is not worth a checkpoint, */
    SHRUNK_PARTS = 32,              /* nor does a second copy wait for one if the data has shrunk by less */
    KEPT_FILE_BYTES_MAX = 16 << 20, /* of surplus in the older of a group's two checkpoints */
    NEXT_TRANSFER_MS = 2000,        /* a split into many shards is one transfer after the other */
};

uint64_t member_duplicate_bytes(const struct member *member)
{
    uint64_t bytes = 0;
    FOR_PARTS_WITH(duplicate_bytes, bytes += part->duplicate_bytes(member));
    return bytes > 0 ? smaller(bytes, logical_of(member)) : 0;
}

/* The duplicates are taken to be like the rest of the member's data. */
static uint64_t resident_duplicates(const struct member *member)
{
    enum { WHOLE = 1 << 16 };
    uint64_t bytes = member_duplicate_bytes(member);
    if (bytes == 0 || data_of(member) == logical_of(member))
        return bytes;
    return data_of(member) * (bytes * WHOLE / logical_of(member)) / WHOLE;
}

static uint64_t surplus_of(const struct member *member)
{
    const struct member_grant *state = grant_of(member);
    return resident_duplicates(member) + (state->has_surplus ? beyond(state->peak_bytes, data_of(member)) : 0);
}

/* Up to half of the margin, which leaves the clients theirs. */
uint64_t node_budget_max(const struct node *node)
{
    return node_data_share(node) + node_margin(node) / 2;
}

static uint64_t budget_with(const struct node *node, uint64_t surplus_bytes)
{
    uint64_t share = node_data_share(node);
    return share + smaller(surplus_bytes, node_budget_max(node) - share);
}

uint64_t node_data_budget(const struct node *node)
{
    return budget_with(node, grants_of(node)->surplus_bytes);
}

/* New data of the group would take the place of the keys that it has dropped, and stay when the loan has ended. */
uint64_t member_data_budget(const struct member *member)
{
    uint64_t surplus = grant_of(member)->surplus_bytes;
    uint64_t dropped = surplus != 0 ? beyond(surplus, resident_duplicates(member)) : 0;
    return budget_with(member->node, grants_of(member->node)->surplus_bytes - dropped);
}

struct node_surplus node_surplus(const struct node *node)
{
    struct node_surplus surplus = {.budget_bytes = node->options->memory_bytes != 0 ? node_budget_max(node) : 0};
    for (uint32_t i = 0; i < node->member_count; i++) {
        surplus.duplicate_bytes += member_duplicate_bytes(node->members[i]);
        surplus.bytes += surplus_of(node->members[i]);
    }
    return surplus;
}

bool node_data_has_shrunk(const struct node *node, uint32_t group)
{
    const struct member *member = node_member_of(node, group);
    return beyond(grant_of(member)->peak_bytes, data_of(member)) > node_data_share(node) / SHRUNK_PARTS;
}

/* The checkpoint before it would otherwise stay until the next one, which `default` may never write. */
void member_surplus_saved(struct member *member)
{
    struct member_grant *state = grant_of(member);
    state->surplus_saved = state->saves_own_alone;
    if (state->surplus_saved && state->surplus_bytes > KEPT_FILE_BYTES_MAX)
        (void)checkpoint_remove_others(member->node->disk, &member->checkpoint_head);
}

void member_surplus_loaded(struct member *member)
{
    grant_of(member)->surplus_saved = member_duplicate_bytes(member) == 0;
}

static bool gives_keys(const struct member *member)
{
    const struct kv_shard *shard = node_shard(member->node, member->spec->group);
    return shard != NULL && shard->transfer.role == TRANSFER_GIVES;
}

/* A checkpoint after each slice would write the rest of the data again and again. So it waits until no more keys leave,
 * or the node has lent a quarter of what it can. */
static bool awaits_transfer(const struct member *member)
{
    const struct node *node = member->node;
    return grant_of(member)->gave_until_ns > node->now_ns &&
           grants_of(node)->surplus_bytes < (node_budget_max(node) - node_data_share(node)) / 4;
}

bool member_surplus_turn(struct member *member)
{
    struct node *node = member->node;
    struct member_grant *state = grant_of(member);
    uint64_t duplicates = member_duplicate_bytes(member);
    bool gives = gives_keys(member);
    if (duplicates == 0 && !state->has_surplus && !gives)
        return false;
    if (gives) {
        state->gave_until_ns = node->now_ns + NEXT_TRANSFER_MS * NS_PER_MS;
        state->saves_own_alone = state->surplus_saved = false;
        state->has_surplus = true;
    }
    uint64_t bytes = surplus_of(member);
    state->has_surplus = duplicates > 0 || (bytes > node_data_share(node) / NOTICED_PARTS && !state->surplus_saved);
    state->surplus_saved &= duplicates == 0;
    bytes = state->has_surplus ? bytes : 0;
    grants_of(node)->surplus_bytes += bytes - state->surplus_bytes;
    state->surplus_bytes = bytes;
    if (!state->has_surplus || (duplicates > 0 && !gives)) {
        state->surplus_ask_ns = 0;
    } else if (state->surplus_ask_ns <= node->now_ns) {
        state->surplus_ask_ns = node->now_ns + NS_PER_S; /* it may fail, as on a full disk */
        if (awaits_transfer(member))
            return true;
        member_forget_base(member); /* it has the other group's keys */
        if (member->checkpointing.writer == NULL && !member->saving.asked)
            node_checkpoint_ask(node, member->spec->group);
    }
    return true;
}
