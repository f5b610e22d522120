/* Settling who owns which keys (ownership.h). */
#include "node/backup/ownership.h"

#include "base/array.h"
#include "service/directory/directory_bytes.h"
#include "service/directory/directory_transfers.h"

/* What a claim has all keys of. */
struct holding {
    uint32_t first_slot, end_slot;
    uint64_t generation;
    bool takes_prefix_back; /* it is an ordinary shard, and has the keys of its transfer's prefix from that slice on */
};

struct settling {
    const struct directory *directory;
    const struct shard_claim *claims;
    uint32_t count;
    struct holding *holdings; /* by claim */
    uint32_t *winners;        /* by slot: the claim that gets its ordinary keys, or OWNERSHIP_NONE */
    uint32_t *listed;         /* by slot: the group that the directory makes responsible for them */
    struct heap *heap;
    struct ownership *out;
    bool has_partial_prefix, failed;
};

static const struct key_prefix ordinary;

/* ---- what the claims hold ---- */

static uint32_t prefix_edge(const struct settling *settling, uint32_t claim, const struct key_prefix *prefix)
{
    const struct kv_shard *state = &settling->claims[claim].state;
    if (settling->holdings[claim].takes_prefix_back && key_prefix_equal(&state->transfer.prefix, prefix))
        return state->transfer.slice_first;
    for (uint32_t i = 0; i < state->claims.count; i++)
        if (key_prefix_equal(&state->claims.claims[i].prefix, prefix))
            return state->claims.claims[i].end_slot;
    return 0;
}

static bool holds(const struct settling *settling, uint32_t claim, const struct key_prefix *prefix, uint32_t slot)
{
    if (claim == OWNERSHIP_NONE || slot < settling->holdings[claim].first_slot ||
        slot >= settling->holdings[claim].end_slot)
        return false;
    const struct key_prefix *own = &settling->claims[claim].state.prefix;
    return own->size > 0 ? key_prefix_equal(own, prefix) : slot >= prefix_edge(settling, claim, prefix);
}

/* The state of the giver, if it has decided the attempt that this receiver has sealed. */
static const struct kv_shard *find_decision(const struct settling *settling, const struct kv_transfer *sealed)
{
    for (const struct shard_claim *at = settling->claims; at < settling->claims + settling->count; at++)
        if (at->group == sealed->partner && !at->is_spare && at->state.transfer.number == sealed->number &&
            at->state.transfer.phase == SLICE_DECIDED && at->state.transfer.decided == sealed->attempt)
            return &at->state;
    return NULL;
}

static bool is_claimed(const struct settling *settling, const struct kv_transfer *sealed)
{
    for (uint32_t claim = 0; claim < settling->count; claim++)
        if (holds(settling, claim, &sealed->prefix, sealed->downward ? sealed->slice_end - 1 : sealed->slice_first))
            return true;
    return false;
}

static void adopt_if_due(struct settling *settling, uint32_t claim)
{
    const struct kv_shard *state = &settling->claims[claim].state;
    const struct kv_transfer *sealed = &state->transfer;
    const struct kv_shard *giver = find_decision(settling, sealed);
    struct holding *holding = &settling->holdings[claim];
    if (giver == NULL && is_claimed(settling, sealed))
        return;
    if (giver != NULL)
        holding->generation = kv_shard_generation(giver);
    holding->takes_prefix_back = sealed->prefix.size > 0 && state->prefix.size == 0;
    if (holding->takes_prefix_back)
        return;
    bool was_empty = holding->first_slot == holding->end_slot;
    if (was_empty || sealed->downward)
        holding->first_slot = sealed->slice_first;
    if (was_empty || !sealed->downward)
        holding->end_slot = sealed->slice_end;
}

static void find_holdings(struct settling *settling)
{
    for (uint32_t claim = 0; claim < settling->count; claim++) {
        const struct kv_shard *state = &settling->claims[claim].state;
        settling->holdings[claim] = (struct holding){state->has_range ? state->first_slot : 0, kv_shard_kept_end(state),
                                                     .generation = kv_shard_generation(state)};
        if (settling->holdings[claim].generation >= settling->out->generation)
            settling->out->generation = settling->holdings[claim].generation + 1;
    }
    for (uint32_t claim = 0; claim < settling->count; claim++)
        if (settling->claims[claim].state.transfer.phase == SLICE_SEALED && !settling->claims[claim].is_fixed)
            adopt_if_due(settling, claim);
}

/* A parent that has just been divided has the generation of its heir, and the lower number. */
static bool beats(const struct settling *settling, uint32_t claim, uint32_t rival)
{
    if (rival == OWNERSHIP_NONE)
        return true;
    const struct shard_claim *one = &settling->claims[claim], *other = &settling->claims[rival];
    if (one->is_fixed != other->is_fixed)
        return one->is_fixed;
    if (settling->holdings[claim].generation != settling->holdings[rival].generation)
        return settling->holdings[claim].generation > settling->holdings[rival].generation;
    return one->is_spare != other->is_spare ? other->is_spare : one->group > other->group;
}

static void find_winners(struct settling *settling)
{
    for (uint32_t slot = 0; slot < SLOT_COUNT; slot++)
        settling->winners[slot] = OWNERSHIP_NONE;
    for (uint32_t claim = 0; claim < settling->count; claim++) {
        const struct holding *holding = &settling->holdings[claim];
        for (uint32_t slot = holding->first_slot; slot < holding->end_slot && slot < SLOT_COUNT; slot++)
            if (settling->claims[claim].state.prefix.size == 0 && beats(settling, claim, settling->winners[slot]))
                settling->winners[slot] = claim;
    }
}

/* ---- shares and gaps ---- */

static void add_share(struct settling *settling, struct ownership_share share)
{
    struct ownership *out = settling->out;
    settling->failed |= !array_append(settling->heap, &out->shares, &out->share_count, &out->share_capacity, share);
}

/* The shares of ordinary keys come first, so for a prefix the last one that has the slot is its owner. */
static uint32_t share_at(const struct ownership *out, const struct key_prefix *prefix, uint32_t slot)
{
    uint32_t found = 0;
    for (const struct ownership_share *share = out->shares; share < out->shares + out->share_count; share++)
        if (slot >= share->first_slot && slot < share->end_slot &&
            (share->prefix.size == 0 || key_prefix_equal(&share->prefix, prefix)))
            found = (uint32_t)(share - out->shares);
    return found;
}

static void add_gap(struct settling *settling, const struct key_prefix *prefix, uint32_t first_slot, uint32_t end_slot)
{
    struct ownership *out = settling->out;
    const struct ownership_gap gap = {*prefix, first_slot, end_slot, .share = 0};
    settling->failed |= !array_append(settling->heap, &out->gaps, &out->gap_count, &out->gap_capacity, gap);
}

/* The claim of that group itself, or NULL. */
static const struct shard_claim *own_claim(const struct settling *settling, uint32_t group)
{
    for (const struct shard_claim *at = settling->claims; at < settling->claims + settling->count; at++)
        if (at->group == group && !at->is_spare)
            return at;
    return NULL;
}

static bool is_fixed(const struct settling *settling, const struct ownership_share *share)
{
    return share->claim != OWNERSHIP_NONE && settling->claims[share->claim].is_fixed;
}

/* Gives the share to that group, if the share has none yet and the group is a listed shard without one. */
static void offer(struct settling *settling, struct ownership_share *share, uint32_t group)
{
    const struct ownership *out = settling->out;
    const struct directory_shard *listed = group != 0 ? directory_shard_of(settling->directory, group) : NULL;
    if (share->group != OWNERSHIP_NONE || listed == NULL || !key_prefix_equal(&listed->prefix, &share->prefix))
        return;
    const struct shard_claim *own = own_claim(settling, group);
    for (uint32_t i = 0; i < out->share_count; i++)
        if (out->shares[i].group == group)
            return;
    if (own == NULL || !own->is_fixed)
        share->group = group;
}

/* ---- the ordinary keys ---- */

static uint32_t listed_owner(const struct settling *settling, uint32_t slot)
{
    return settling->listed[slot];
}

/* The directory lists a transfer's slots for the giver until its end. */
static void find_listed_owners(struct settling *settling)
{
    const struct directory *directory = settling->directory;
    for (uint32_t slot = 0; slot < SLOT_COUNT; slot++)
        settling->listed[slot] = directory_slot_owner(directory, slot);
    for (uint32_t i = 0; i < directory->transfer_count; i++) {
        const struct directory_transfer *transfer = &directory->transfers[i];
        const struct shard_claim *giver = own_claim(settling, transfer->giver);
        for (uint32_t slot = transfer->first_slot; transfer->prefix.size == 0 && slot < transfer->end_slot; slot++) {
            uint32_t winner = settling->winners[slot];
            bool has_moved = (winner != OWNERSHIP_NONE && settling->claims[winner].group == transfer->receiver) ||
                             (giver != NULL && !kv_shard_owns_slot(&giver->state, slot));
            settling->listed[slot] = has_moved ? transfer->receiver : transfer->giver;
        }
    }
}

/* A shard that is lost keeps its listed slots, whichever state they come from. */
static bool begins_share(const struct settling *settling, uint32_t slot)
{
    if (slot == 0 || settling->winners[slot] != settling->winners[slot - 1])
        return true;
    uint32_t before = listed_owner(settling, slot - 1), owner = listed_owner(settling, slot);
    uint32_t winner = settling->winners[slot];
    if (before == owner || winner == OWNERSHIP_NONE)
        return before != owner;
    return !settling->claims[winner].is_fixed &&
           (own_claim(settling, before) == NULL || own_claim(settling, owner) == NULL);
}

static void cut_shares(struct settling *settling)
{
    for (uint32_t first = 0, end = 1; first < SLOT_COUNT; first = end++) {
        while (end < SLOT_COUNT && !begins_share(settling, end))
            end++;
        add_share(settling, (struct ownership_share){OWNERSHIP_NONE, settling->winners[first], ordinary, first, end});
        if (settling->winners[first] == OWNERSHIP_NONE)
            add_gap(settling, &ordinary, first, end);
    }
}

static void name_shares(struct settling *settling)
{
    struct ownership_share *shares = settling->out->shares, *end = shares + settling->out->share_count;
    for (struct ownership_share *share = shares; share < end; share++) {
        const struct shard_claim *claim = share->claim != OWNERSHIP_NONE ? &settling->claims[share->claim] : NULL;
        if (is_fixed(settling, share))
            share->group = settling->claims[share->claim].group;
        else if (claim != NULL && !claim->is_spare && own_claim(settling, listed_owner(settling, share->first_slot)))
            offer(settling, share, claim->group);
    }
    for (struct ownership_share *share = shares; share < end; share++)
        if (share->claim != OWNERSHIP_NONE)
            offer(settling, share, listed_owner(settling, share->first_slot));
    for (struct ownership_share *share = shares; share < end; share++)
        offer(settling, share,
              share->claim != OWNERSHIP_NONE ? settling->claims[share->claim].group
                                             : listed_owner(settling, share->first_slot));
}

static bool may_grow(const struct settling *settling, const struct ownership_share *share)
{
    return share != NULL && !is_fixed(settling, share) &&
           (share->claim != OWNERSHIP_NONE || share->group != OWNERSHIP_NONE);
}

/* A gap that no listed shard can take by itself goes to a neighbour, and if possible to its listed owner. */
static void join_gaps_to_neighbours(struct settling *settling)
{
    struct ownership *out = settling->out;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < out->share_count; i++) {
        const struct ownership_share share = out->shares[i];
        struct ownership_share *lower = kept > 0 ? &out->shares[kept - 1] : NULL;
        struct ownership_share *upper = i + 1 < out->share_count ? &out->shares[i + 1] : NULL;
        bool joins = share.claim == OWNERSHIP_NONE && share.group == OWNERSHIP_NONE;
        if (joins && may_grow(settling, upper) &&
            (!may_grow(settling, lower) || upper->group == listed_owner(settling, share.first_slot)))
            upper->first_slot = share.first_slot;
        else if (joins && may_grow(settling, lower))
            lower->end_slot = share.end_slot;
        else
            out->shares[kept++] = share;
    }
    out->share_count = kept;
}

/* ---- prefixes ---- */

static uint32_t best_of_prefix(const struct settling *settling, const struct key_prefix *prefix)
{
    uint32_t best = OWNERSHIP_NONE;
    for (uint32_t claim = 0; claim < settling->count; claim++)
        if (settling->claims[claim].state.prefix.size > 0 && holds(settling, claim, prefix, 0) &&
            beats(settling, claim, best))
            best = claim;
    return best;
}

/* The prefix's shard also takes the gaps that follow its own slots. */
static uint32_t find_edge(const struct settling *settling, const struct key_prefix *prefix, uint32_t own)
{
    uint32_t edge = 0;
    bool is_running = own != OWNERSHIP_NONE && settling->claims[own].is_fixed;
    while (edge < SLOT_COUNT) {
        uint32_t rival = holds(settling, settling->winners[edge], prefix, edge) ? settling->winners[edge]
                                                                                : OWNERSHIP_NONE;
        if (holds(settling, own, prefix, edge) ? !beats(settling, own, rival) : is_running || rival != OWNERSHIP_NONE)
            break;
        edge++;
    }
    return edge;
}

static bool is_nested(const struct ownership *out, const struct key_prefix *prefix)
{
    for (const struct ownership_share *share = out->shares; share < out->shares + out->share_count; share++) {
        size_t size = share->prefix.size < prefix->size ? share->prefix.size : prefix->size;
        if (size > 0 && memcmp(share->prefix.bytes, prefix->bytes, size) == 0)
            return true;
    }
    return false;
}

static void add_prefix_gaps(struct settling *settling, const struct key_prefix *prefix, uint32_t own, uint32_t edge)
{
    for (uint32_t first = 0, slot = 0; slot <= SLOT_COUNT; slot++) {
        if (slot < SLOT_COUNT && !holds(settling, slot < edge ? own : settling->winners[slot], prefix, slot))
            continue;
        if (first < slot)
            add_gap(settling, prefix, first, slot);
        first = slot + 1;
    }
}

static void settle_prefix(struct settling *settling, const struct key_prefix *prefix, uint32_t *room)
{
    const struct directory_group *listed = directory_prefix_shard(settling->directory, prefix);
    uint32_t own = best_of_prefix(settling, prefix), edge = find_edge(settling, prefix, own);
    if (*room == 0 || is_nested(settling->out, prefix) || (edge < SLOT_COUNT && settling->has_partial_prefix))
        edge = 0;
    add_prefix_gaps(settling, prefix, own, edge);
    if (edge == 0)
        return;
    struct ownership_share share = {OWNERSHIP_NONE, own, *prefix, 0, edge};
    if (is_fixed(settling, &share))
        share.group = settling->claims[own].group;
    else if (listed != NULL)
        offer(settling, &share, listed->number);
    add_share(settling, share);
    settling->has_partial_prefix |= edge < SLOT_COUNT;
    --*room;
}

struct prefix_list {
    struct key_prefix *prefixes;
    uint32_t count, capacity;
};

static void list_prefix(struct settling *settling, struct prefix_list *list, const struct key_prefix *prefix)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (key_prefix_equal(&list->prefixes[i], prefix))
            return;
    if (prefix->size > 0)
        settling->failed |= !array_append(settling->heap, &list->prefixes, &list->count, &list->capacity, *prefix);
}

/* The shard of a prefix that has been scattered again counts only if a winner still lacks its keys. */
static void settle_prefixes(struct settling *settling)
{
    const struct prefix_claims *listed = &settling->directory->claims;
    struct prefix_list list = {0};
    uint32_t room = KEY_PREFIXES_MAX;
    for (uint32_t i = 0; i < listed->count; i++)
        list_prefix(settling, &list, &listed->claims[i].prefix);
    for (uint32_t claim = 0; claim < settling->count; claim++)
        if (!settling->claims[claim].is_spare)
            list_prefix(settling, &list, &settling->claims[claim].state.prefix);
    for (uint32_t i = 0; i < settling->out->share_count; i++) {
        uint32_t claim = settling->out->shares[i].claim;
        const struct prefix_claims *lacked = claim != OWNERSHIP_NONE ? &settling->claims[claim].state.claims : NULL;
        for (uint32_t j = 0; lacked != NULL && j < lacked->count; j++)
            list_prefix(settling, &list, &lacked->claims[j].prefix);
    }
    for (uint32_t i = 0; i < list.count; i++)
        settle_prefix(settling, &list.prefixes[i], &room);
    heap_free(settling->heap, list.prefixes);
}

/* ---- all of it ---- */

static void settle(struct settling *settling)
{
    struct ownership *out = settling->out;
    find_holdings(settling);
    find_winners(settling);
    find_listed_owners(settling);
    cut_shares(settling);
    if (settling->failed)
        return;
    name_shares(settling);
    join_gaps_to_neighbours(settling);
    settle_prefixes(settling);
    for (struct ownership_gap *gap = out->gaps; gap != NULL && gap < out->gaps + out->gap_count; gap++)
        gap->share = share_at(out, &gap->prefix, gap->first_slot);
    struct ownership_share *only = out->share_count == 1 && out->gap_count == 0 ? out->shares : NULL;
    if (only != NULL && only->group == OWNERSHIP_NONE && &settling->claims[only->claim] == own_claim(settling, 0))
        only->group = 0;
}

bool ownership_settle(const struct directory *directory, const struct shard_claim *claims, uint32_t count,
                      struct heap *heap, struct ownership *out)
{
    struct settling settling = {directory, claims, count, .heap = heap, .out = out};
    *out = (struct ownership){.generation = 1};
    settling.holdings = heap_alloc(heap, (count + 1) * sizeof *settling.holdings);
    settling.winners = heap_alloc(heap, SLOT_COUNT * sizeof *settling.winners);
    settling.listed = heap_alloc(heap, SLOT_COUNT * sizeof *settling.listed);
    settling.failed = settling.holdings == NULL || settling.winners == NULL || settling.listed == NULL;
    if (!settling.failed)
        settle(&settling);
    heap_free(heap, settling.holdings);
    heap_free(heap, settling.winners);
    heap_free(heap, settling.listed);
    return !settling.failed;
}

void ownership_free(struct ownership *ownership, struct heap *heap)
{
    heap_free(heap, ownership->shares);
    heap_free(heap, ownership->gaps);
    *ownership = (struct ownership){0};
}

/* ---- the new directory ---- */

static const struct ownership_share *share_of_group(const struct ownership *ownership, uint32_t group)
{
    for (uint32_t i = 0; i < ownership->share_count; i++)
        if (ownership->shares[i].group == group)
            return &ownership->shares[i];
    return NULL;
}

static bool add_shard(struct directory *directory, struct directory_group shard, struct ownership_share *share)
{
    shard.shard = (struct directory_shard){
        .standing = SHARD_LISTED, .parent = SHARD_NO_PARENT, .birth_slot = SLOT_COUNT, .prefix = share->prefix};
    directory_name_shard(directory, &shard);
    if (directory->count == DIRECTORY_GROUPS_MAX || !directory_add(directory, &shard))
        return false;
    share->group = shard.number;
    return true;
}

static void list_share(const struct directory *directory, const struct ownership_share *share,
                       struct directory_shard *out)
{
    out->first_slot = share != NULL ? share->first_slot : 0;
    out->end_slot = share != NULL ? share->end_slot : 0;
    out->transfer = directory->latest_transfer;
}

/* It counts as one more transfer, which all shards have ended. */
bool ownership_enter(struct ownership *ownership, const struct directory_group *model, struct directory *directory)
{
    directory->transfer_count = 0;
    directory->latest_transfer = directory->next_number++;
    directory->version++;
    for (uint32_t i = directory->count; i-- > 0;)
        if (directory_is_shard(&directory->groups[i]) && share_of_group(ownership, directory->groups[i].number) == NULL)
            (void)directory_remove(directory, span_string(directory->groups[i].name));
    for (uint32_t i = 0; i < ownership->share_count; i++)
        if (ownership->shares[i].group == OWNERSHIP_NONE && !add_shard(directory, *model, &ownership->shares[i]))
            return false;
    list_share(directory, share_of_group(ownership, 0), &directory->first);
    for (uint32_t i = 0; i < directory->count; i++)
        if (directory_is_shard(&directory->groups[i]))
            list_share(directory, share_of_group(ownership, directory->groups[i].number), &directory->groups[i].shard);
    return directory_index_slots(directory);
}
