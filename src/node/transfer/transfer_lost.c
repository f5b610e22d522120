/* A cluster of one that has gone on after a loss (kernel/node_restore.c), and has lost the records of a transfer.
 *
 * Each group goes back by itself, so keys may have two owners or none. The directory cannot settle that: a giver that
 * has gone back may have the only copy of keys that are listed elsewhere. A recovery goes by the states
 * (backup/ownership.h), so the node stops and asks for one. */
#include "node/node_loading.h"
#include "node/transfer/transfer_internal.h"
#include "service/directory/kv_groups.h"

static bool has_listed_slots(const struct kv_shard *shard, const struct directory_shard *listed)
{
    if (!shard->has_range)
        return listed->end_slot - listed->first_slot == SLOT_COUNT;
    return shard->first_slot == listed->first_slot && shard->end_slot == listed->end_slot;
}

/* Has it given up exactly those prefixes whose shards have its first slot? */
static bool has_listed_claims(const struct kv_shard *shard, const struct directory *directory)
{
    uint32_t unlisted = 0;
    if (shard->prefix.size > 0 || (shard->has_range && shard->first_slot == shard->end_slot))
        return true;
    for (uint32_t i = 0; i < shard->claims.count; i++)
        unlisted += shard->claims.claims[i].end_slot > shard->first_slot;
    for (const struct directory_group *at = directory->groups; at < directory->groups + directory->count; at++) {
        if (at->shard.prefix.size == 0 || at->shard.end_slot <= shard->first_slot)
            continue;
        if (prefix_claims_find(&shard->claims, key_prefix_span(&at->shard.prefix), shard->first_slot) == NULL)
            return false;
        unlisted--;
    }
    return unlisted == 0;
}

static uint32_t edge_of(const struct kv_shard *shard, const struct directory_transfer *listed)
{
    if (shard->transfer.number == listed->number)
        return transfer_edge(&shard->transfer);
    return listed->downward ? listed->end_slot : listed->first_slot;
}

static bool partners_agree(const struct node *node, const struct directory_transfer *listed)
{
    const struct kv_shard *giver = node_shard(node, listed->giver), *receiver = node_shard(node, listed->receiver);
    if (giver == NULL || receiver == NULL || edge_of(giver, listed) == edge_of(receiver, listed))
        return true;
    return giver->transfer.phase == SLICE_DECIDED && receiver->transfer.phase == SLICE_SEALED &&
           giver->transfer.number == receiver->transfer.number && giver->transfer.decided == receiver->transfer.attempt;
}

static bool agrees(const struct node *node, uint32_t group)
{
    const struct directory *directory = &node->directory;
    const struct directory_shard *listed = directory_shard_of(directory, group);
    const struct directory_transfer *transfer = directory_transfer_of(directory, group);
    const struct kv_shard *shard = node_shard(node, group);
    if (listed == NULL || shard == NULL || (listed->transfer == 0 && shard->transfer.number == 0))
        return true;
    if (transfer != NULL && !partners_agree(node, transfer))
        return false;
    return (transfer != NULL && shard->transfer.number == transfer->number) ||
           (has_listed_slots(shard, listed) && has_listed_claims(shard, directory));
}

static bool has_executed_logs(const struct node *node)
{
    const struct member *first = node->members[0];
    const struct directory *latest = kv_groups_directory(first->service, first->service_self);
    return first->started && !node_is_loading(node) && (latest == NULL || latest->version <= node->directory.version);
}

void transfers_check_loss(struct node *node)
{
    if (!has_executed_logs(node))
        return;
    transfers_of(node)->has_checked_loss = true;
    for (uint32_t i = 0; i < node->member_count && node_is_alone(node); i++)
        if (!agrees(node, node->members[i]->spec->group))
            node_fail(node,
                      "group %s has lost a transfer of keys, so the shards disagree on which keys each owns. Run "
                      "`lockstep recover THIS_DIRECTORY --former-nodes ID --data NEW`, and use the directory that it "
                      "writes",
                      node->members[i]->spec->name, ERROR_CORRUPT);
}
