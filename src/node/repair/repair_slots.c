/* Settling the slots of a repaired shard (repair_slots.h). */
#include "node/repair/repair_slots.h"

#include "node/backup/former.h"
#include "service/directory/directory_transfers.h"
#include "service/kv/kv_state.h"

static const struct kv *keyspace_of(const struct revival *revival)
{
    return member_keyspace(revival_member(revival));
}

/* The giver may have taken writes to the slice since then. */
static bool has_given_up(const struct kv_transfer *own, uint32_t number, uint64_t attempt)
{
    return own->number == number && own->decided < attempt &&
           (own->attempt > attempt || (own->attempt == attempt && own->phase == SLICE_NONE));
}

static void find_edge(const struct kv_transfer *own, const struct repair_progress *partner, struct repair_slots *slots)
{
    struct directory_transfer *listed = &slots->transfer;
    listed->edge = listed->downward ? listed->end_slot : listed->first_slot;
    if (partner == NULL && own->number == listed->number)
        listed->edge = transfer_edge(own);
    if (partner == NULL || partner->transfer != listed->number)
        return;
    listed->edge = partner->edge;
    if (partner->sealed_attempt != 0 && !has_given_up(own, listed->number, partner->sealed_attempt)) {
        listed->edge = partner->sealed_edge;
        slots->handed_attempt = partner->sealed_attempt;
    }
}

bool repair_settle_slots(const struct revival *revival, uint32_t group, const struct directory *directory,
                         const struct repair_progress *partner, struct repair_slots *out)
{
    const struct directory_transfer *listed = directory_transfer_of(directory, group);
    const struct kv_shard *own = kv_shard_of(keyspace_of(revival));
    *out = (struct repair_slots){.group = group, .partner_generation = partner != NULL ? partner->generation : 0};
    directory_init(&out->directory, directory->heap);
    if (!directory_copy(&out->directory, directory))
        return false;
    if (listed == NULL)
        return true;
    out->transfer = *listed;
    find_edge(own->group == group ? &own->transfer : &(struct kv_transfer){0}, partner, out);
    directory_end_transfer(&out->directory, listed->number, out->transfer.edge);
    return true;
}

/* As the directory lists it. Whatever moves between two other groups stays with one of them. */
static struct shard_claim running_claim(const struct directory *directory, uint32_t group)
{
    const struct directory_shard *listed = directory_shard_of(directory, group);
    struct shard_claim claim = {.group = group, .is_fixed = true};
    claim.state = (struct kv_shard){.group = group,
                                    .has_range = true,
                                    .first_slot = listed->first_slot,
                                    .end_slot = listed->end_slot,
                                    .prefix = listed->prefix,
                                    .claims = directory->claims};
    return claim;
}

bool repair_find_gaps(const struct revival *revival, const struct repair_slots *slots, struct heap *heap,
                      struct ownership *out)
{
    const struct directory *directory = &slots->directory;
    struct shard_claim *claims = heap_alloc(heap, (directory->count + 1) * sizeof *claims);
    uint32_t count = 0;
    *out = (struct ownership){0};
    if (claims == NULL)
        return false;
    claims[count++] = running_claim(directory, 0);
    for (const struct directory_group *at = directory->groups; at < directory->groups + directory->count; at++)
        if (at->number == slots->group)
            claims[count++] = (struct shard_claim){at->number, .state = *kv_shard_of(keyspace_of(revival))};
        else if (directory_is_shard(at))
            claims[count++] = running_claim(directory, at->number);
    bool is_settled = ownership_settle(directory, claims, count, heap, out);
    heap_free(heap, claims);
    return is_settled;
}
