/* Transfers in the directory of groups (directory_transfers.h). */
#include "service/directory/directory_transfers.h"

#include "base/error.h"
#include "service/directory/directory_bytes.h"

const struct directory_transfer *directory_find_transfer(const struct directory *directory, uint32_t number)
{
    for (uint32_t i = 0; i < directory->transfer_count; i++)
        if (directory->transfers[i].number == number)
            return &directory->transfers[i];
    return NULL;
}

const struct directory_transfer *directory_transfer_of(const struct directory *directory, uint32_t group)
{
    for (uint32_t i = 0; i < directory->transfer_count; i++)
        if (directory->transfers[i].giver == group || directory->transfers[i].receiver == group)
            return &directory->transfers[i];
    return NULL;
}

const struct directory_shard *directory_shard_of(const struct directory *directory, uint32_t group)
{
    const struct directory_group *listed = directory_find_number(directory, group);
    return group == 0 ? &directory->first : listed != NULL && directory_is_shard(listed) ? &listed->shard : NULL;
}

uint32_t directory_listed_owner(const struct directory *directory, uint32_t slot)
{
    for (const struct directory_transfer *at = directory->transfers;
         at < directory->transfers + directory->transfer_count; at++)
        if (at->prefix.size == 0 && slot >= at->first_slot && slot < at->end_slot)
            return at->giver;
    return directory_slot_owner(directory, slot);
}

static bool has_slots(const struct directory_shard *shard)
{
    return shard->first_slot < shard->end_slot;
}

bool directory_may_own_slots(const struct directory *directory, uint32_t group)
{
    const struct directory_shard *shard = directory_shard_of(directory, group);
    return shard != NULL && (has_slots(shard) || directory_transfer_of(directory, group) != NULL);
}

const struct directory_group *directory_prefix_shard(const struct directory *directory, const struct key_prefix *prefix)
{
    for (uint32_t i = 0; i < directory->claims.count; i++)
        if (key_prefix_equal(&directory->claims.claims[i].prefix, prefix))
            return directory_find_number(directory, directory->claim_owners[i]);
    return NULL;
}

/* ---- checking ---- */

static bool begins_with(const struct key_prefix *longer, const struct key_prefix *shorter)
{
    return longer->size >= shorter->size && memcmp(longer->bytes, shorter->bytes, shorter->size) == 0;
}

static const char *check_new_prefix(const struct directory *directory, const struct key_prefix *prefix)
{
    if (memchr(prefix->bytes, '{', prefix->size) != NULL)
        return "ERR a prefix must not have a {, since keys with a hash tag stay in the shard of their slot";
    if (directory->claims.count == KEY_PREFIXES_MAX)
        return "ERR at most 32 prefixes can be kept together";
    for (uint32_t i = 0; i < directory->claims.count; i++)
        if (begins_with(&directory->claims.claims[i].prefix, prefix) ||
            begins_with(prefix, &directory->claims.claims[i].prefix))
            return "ERR a prefix that is kept together begins with this one, or this one begins with it";
    return NULL;
}

static const char *check_prefix(const struct directory *directory, struct directory_transfer *transfer,
                                const struct directory_shard *giver, const struct directory_shard *receiver)
{
    static const char out_of_order[] =
        "ERR the keys of a prefix move in the order of their slots, to or from its shard";
    if (has_slots(&directory->first) || directory->transfer_count > 0)
        return "TRYAGAIN other keys are moving between shards; wait until that has ended";
    transfer->downward = giver->prefix.size > 0;
    const struct directory_shard *own = transfer->downward ? giver : receiver;
    const struct directory_shard *ordinary = transfer->downward ? receiver : giver;
    if (ordinary == NULL || ordinary->prefix.size > 0 || transfer->first_slot < ordinary->first_slot ||
        transfer->end_slot > ordinary->end_slot)
        return out_of_order;
    if (own == NULL)
        return transfer->first_slot == 0 ? check_new_prefix(directory, &transfer->prefix) : out_of_order;
    return key_prefix_equal(&own->prefix, &transfer->prefix) &&
                   own->end_slot == (transfer->downward ? transfer->end_slot : transfer->first_slot)
               ? NULL
               : out_of_order;
}

static const char *check_ordinary(struct directory_transfer *transfer, const struct directory_shard *giver,
                                  const struct directory_shard *receiver)
{
    if (giver->prefix.size > 0 || (receiver != NULL && receiver->prefix.size > 0))
        return "ERR the shard of a prefix can be neither split nor merged; use shard apart";
    bool is_top = transfer->end_slot == giver->end_slot, is_bottom = transfer->first_slot == giver->first_slot;
    if (transfer->first_slot < giver->first_slot || transfer->end_slot > giver->end_slot || !(is_top || is_bottom))
        return "ERR a shard can give away only its highest or its lowest slots";
    transfer->downward = receiver == NULL ? is_top : receiver->first_slot == transfer->end_slot;
    return receiver == NULL || transfer->downward || receiver->end_slot == transfer->first_slot
               ? NULL
               : "ERR the two shards are no neighbours";
}

static bool other_prefix_moves(const struct directory *directory, const struct key_prefix *prefix)
{
    for (uint32_t i = 0; i < directory->claims.count; i++) {
        const struct directory_shard *own = directory_shard_of(directory, directory->claim_owners[i]);
        if (!key_prefix_equal(&own->prefix, prefix) &&
            (own->end_slot < SLOT_COUNT || directory_transfer_of(directory, directory->claim_owners[i]) != NULL))
            return true;
    }
    return false;
}

const char *directory_check_transfer(const struct directory *directory, struct directory_transfer *transfer)
{
    const struct directory_shard *giver = directory_shard_of(directory, transfer->giver);
    const struct directory_shard *receiver = transfer->receiver != 0 ? directory_shard_of(directory, transfer->receiver)
                                                                     : NULL;
    for (uint32_t i = 0; i < directory->count; i++)
        if (directory->groups[i].shard.standing == SHARD_RESERVED)
            return "TRYAGAIN a shard is still being split from its parent; wait until that has ended";
    if (directory_transfer_of(directory, transfer->giver) != NULL ||
        (receiver != NULL && directory_transfer_of(directory, transfer->receiver) != NULL))
        return "TRYAGAIN the group is giving or receiving keys already; wait until that has ended";
    if (transfer->giver == 0 && !has_slots(giver))
        return "ERR the group default has given its slots to shards; split one of those";
    if (giver == NULL || !has_slots(giver) ||
        (transfer->receiver != 0 && (receiver == NULL || receiver == giver || !has_slots(receiver))))
        return "ERR there is no such shard; SHARD.LIST names those that there are";
    if (transfer->first_slot >= transfer->end_slot)
        return "ERR a transfer must move at least one slot";
    if (directory->transfer_count == DIRECTORY_TRANSFERS_MAX)
        return "TRYAGAIN 16 transfers are under way, which is the limit; wait until one has ended";
    if (other_prefix_moves(directory, &transfer->prefix))
        return "TRYAGAIN the keys of a prefix are moving between shards; wait until that has ended";
    if (directory->next_number == UINT32_MAX)
        return "ERR all numbers of groups are used up";
    return transfer->prefix.size > 0 ? check_prefix(directory, transfer, giver, receiver)
                                     : check_ordinary(transfer, giver, receiver);
}

/* ---- changing ---- */

static struct directory_shard *shard_of(struct directory *directory, uint32_t group)
{
    const struct directory_group *listed = directory_find_number(directory, group);
    return listed != NULL ? &directory->groups[listed - directory->groups].shard : &directory->first;
}

static struct directory_transfer *transfer_of(struct directory *directory, uint32_t number)
{
    const struct directory_transfer *found = directory_find_transfer(directory, number);
    return found != NULL ? &directory->transfers[found - directory->transfers] : NULL;
}

/* A transfer uses up a number of groups, so a group with a prefix that is being created meanwhile fails. Keys with its
 * prefix could otherwise move into a shard that has already said that it has none (kv_groups.h). */
int directory_begin_transfer(struct directory *directory, struct directory_transfer *transfer,
                             struct directory_group *shard, char *why, size_t why_size)
{
    transfer->number = directory->next_number;
    if (transfer->receiver == 0) {
        shard->shard = (struct directory_shard){
            .standing = SHARD_LISTED, .parent = SHARD_NO_PARENT, .birth_slot = SLOT_COUNT, .prefix = transfer->prefix};
        directory_name_shard(directory, shard);
        int error = directory_check(directory, shard, shard->members, shard->member_count, 0, why, why_size);
        if (error != OK || !directory_add(directory, shard))
            return error != OK ? error : ERROR_NO_MEMORY;
        transfer->receiver = shard->number;
    } else {
        directory->next_number++;
        directory->version++;
    }
    transfer->edge = transfer->downward ? transfer->end_slot : transfer->first_slot;
    directory->transfers[directory->transfer_count++] = *transfer;
    directory->latest_transfer = transfer->number;
    shard_of(directory, transfer->giver)->transfer = shard_of(directory, transfer->receiver)->transfer =
        transfer->number;
    (void)directory_index_slots(directory);
    return OK;
}

void directory_stop_transfer(struct directory *directory, uint32_t number)
{
    struct directory_transfer *transfer = transfer_of(directory, number);
    if (transfer != NULL && !transfer->stops) {
        transfer->stops = true;
        directory->version++;
    }
}

static void move_slots(struct directory_shard *giver, struct directory_shard *receiver,
                       const struct directory_transfer *transfer, uint32_t edge)
{
    bool gathers = transfer->prefix.size > 0 && giver->prefix.size == 0;
    bool scatters = transfer->prefix.size > 0 && !gathers;
    if (!scatters && !has_slots(receiver))
        receiver->first_slot = receiver->end_slot = transfer->downward ? transfer->end_slot : transfer->first_slot;
    if (!scatters)
        *(transfer->downward ? &receiver->first_slot : &receiver->end_slot) = edge;
    if (!gathers)
        *(transfer->downward ? &giver->end_slot : &giver->first_slot) = edge;
    if (!has_slots(giver))
        giver->first_slot = giver->end_slot = 0;
    if (!has_slots(receiver))
        receiver->first_slot = receiver->end_slot = 0;
}

void directory_end_transfer(struct directory *directory, uint32_t number, uint32_t edge)
{
    struct directory_transfer *transfer = transfer_of(directory, number);
    if (transfer == NULL || edge < transfer->first_slot || edge > transfer->end_slot)
        return;
    move_slots(shard_of(directory, transfer->giver), shard_of(directory, transfer->receiver), transfer, edge);
    directory->transfer_count--;
    memmove(transfer, transfer + 1,
            (size_t)(directory->transfers + directory->transfer_count - transfer) * sizeof *transfer);
    directory->version++;
    (void)directory_index_slots(directory);
}

void directory_drop_shard(struct directory *directory, uint32_t group)
{
    const struct directory_group *listed = directory_find_number(directory, group);
    if (listed != NULL && listed->shard.standing == SHARD_LISTED && !directory_may_own_slots(directory, group))
        (void)directory_remove(directory, span_string(listed->name));
}

/* ---- routes ---- */

void directory_route_transfer(struct directory *directory, const struct directory_transfer *transfer)
{
    uint32_t first = transfer->downward ? transfer->edge : transfer->first_slot;
    uint32_t end = transfer->downward ? transfer->end_slot : transfer->edge;
    for (uint32_t slot = first; slot < end && transfer->prefix.size == 0; slot++)
        directory->slot_owners[slot] = transfer->receiver;
    for (uint32_t i = 0; i < directory->claims.count; i++)
        if (key_prefix_equal(&directory->claims.claims[i].prefix, &transfer->prefix))
            directory->claims.claims[i].end_slot = (uint16_t)transfer->edge;
}

bool directory_follow_transfer(struct directory *directory, uint32_t number, uint32_t edge)
{
    struct directory_transfer *transfer = transfer_of(directory, number);
    if (transfer == NULL || edge < transfer->first_slot || edge > transfer->end_slot ||
        (transfer->downward ? edge >= transfer->edge : edge <= transfer->edge))
        return false;
    transfer->edge = edge;
    directory_route_transfer(directory, transfer);
    return true;
}
