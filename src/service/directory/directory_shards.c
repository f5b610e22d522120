/* Shards in the directory of groups (directory_shards.h). */
#include "service/directory/directory_shards.h"

#include "base/error.h"
#include "contract/text.h"
#include "service/directory/directory_bytes.h"
#include "service/directory/directory_transfers.h"

/* ---- the owners of the slots ---- */

bool directory_reserve_slots(struct directory *directory)
{
    if (directory->slot_owners == NULL)
        directory->slot_owners = heap_alloc(directory->heap, SLOT_COUNT * sizeof *directory->slot_owners);
    return directory->slot_owners != NULL;
}

static void give_slots(struct directory *directory, const struct directory_group *owner)
{
    for (uint32_t slot = owner->shard.first_slot; slot < owner->shard.end_slot; slot++)
        directory->slot_owners[slot] = owner->number;
    directory->sharded = true;
}

static bool add_claim(struct directory *directory, const struct directory_group *owner)
{
    if (directory->claims.count == KEY_PREFIXES_MAX)
        return false;
    directory->claim_owners[directory->claims.count] = owner->number;
    directory->claims.claims[directory->claims.count++] = (struct prefix_claim){owner->shard.prefix,
                                                                                (uint16_t)owner->shard.end_slot};
    return true;
}

bool directory_index_slots(struct directory *directory)
{
    uint32_t owned = 0;
    bool fits = true;
    directory->sharded = false;
    directory->shard_count = directory->claims.count = 0;
    for (const struct directory_group *at = directory->groups; at != NULL && at < directory->groups + directory->count;
         at++) {
        if (directory_is_shard(at) && directory->shard_count++ == 0) {
            if (!directory_reserve_slots(directory))
                return false;
            memset(directory->slot_owners, 0, SLOT_COUNT * sizeof *directory->slot_owners);
        }
        if (at->shard.standing == SHARD_LISTED && at->shard.prefix.size == 0) {
            give_slots(directory, at);
            owned += at->shard.end_slot - at->shard.first_slot;
        } else if (at->shard.prefix.size > 0 && directory_may_own_slots(directory, at->number)) {
            fits &= add_claim(directory, at);
        }
    }
    if (directory->latest_transfer == 0)
        directory->first.end_slot = owned == 0 ? SLOT_COUNT : 0;
    for (uint32_t i = 0; i < directory->transfer_count && directory->sharded; i++)
        directory_route_transfer(directory, &directory->transfers[i]);
    return fits && owned + directory->first.end_slot - directory->first.first_slot == SLOT_COUNT;
}

uint32_t directory_slots_end(const struct directory *directory, uint32_t number)
{
    const struct directory_shard *shard = directory_shard_of(directory, number);
    if (number == 0 && directory->latest_transfer == 0)
        return directory->sharded ? 0 : SLOT_COUNT;
    return shard != NULL ? shard->end_slot : SLOT_COUNT;
}

void directory_follow_heir(struct directory *directory, uint32_t heir)
{
    const struct directory_group *group = directory_find_number(directory, heir);
    if (group != NULL && group->shard.standing == SHARD_RESERVED &&
        directory_slot_owner(directory, group->shard.first_slot) != heir)
        give_slots(directory, group);
}

/* ---- splits ---- */

/* An heir has a higher number than its parent. */
const struct directory_group *directory_reserved_heir(const struct directory *directory, uint32_t parent)
{
    for (uint32_t i = directory->shard_count > 0 ? directory->count : 0;
         i-- > 0 && directory->groups[i].number > parent;)
        if (directory->groups[i].shard.standing == SHARD_RESERVED && directory->groups[i].shard.parent == parent)
            return &directory->groups[i];
    return NULL;
}

/* NULL, or why that parent cannot be split at that slot. */
static const char *find_range(const struct directory *directory, struct directory_shard *heir)
{
    const struct directory_group *parent = directory_find_number(directory, heir->parent);
    if (directory->latest_transfer != 0)
        return "TRYAGAIN shards now split by transfers, which this node has not learnt yet; send it again";
    if (directory_reserved_heir(directory, heir->parent) != NULL)
        return "TRYAGAIN the group is being split already; wait until that has ended";
    if (heir->parent == 0 && directory->sharded)
        return "ERR the group default has given its slots to shards; split one of those";
    if (heir->parent == 0) {
        heir->end_slot = SLOT_COUNT;
        return heir->first_slot == 0 ? NULL : "ERR the first split takes all slots of default, so its slot must be 0";
    }
    if (parent == NULL || !directory_is_shard(parent))
        return "ERR there is no such shard; SHARD.LIST names those that there are";
    if (parent->shard.standing != SHARD_LISTED)
        return "TRYAGAIN the shard is still being split from its parent; wait until that has ended";
    heir->end_slot = parent->shard.end_slot;
    if (heir->first_slot <= parent->shard.first_slot || heir->first_slot >= heir->end_slot)
        return "ERR a split must leave at least one of the shard's slots to each side";
    return NULL;
}

/* A user's group may have taken the name. Then a number is appended, until the name is free. */
void directory_name_shard(const struct directory *directory, struct directory_group *heir)
{
    for (uint32_t attempt = 0; attempt == 0 || directory_find(directory, span_string(heir->name)) != NULL; attempt++) {
        struct text text = text_begin(heir->name, sizeof heir->name);
        text_add(&text, "shard-");
        text_add_u64(&text, directory->next_number);
        if (attempt > 0) {
            text_add(&text, ".");
            text_add_u64(&text, attempt);
        }
    }
}

int directory_prepare_heir(const struct directory *directory, struct directory_group *heir, char *why, size_t why_size)
{
    const char *error = find_range(directory, &heir->shard);
    if (error != NULL) {
        struct text text = text_begin(why, why_size);
        text_add(&text, error);
        return ERROR_INVALID;
    }
    heir->shard.standing = SHARD_RESERVED;
    heir->shard.birth_slot = heir->shard.first_slot;
    directory_name_shard(directory, heir);
    return directory_check(directory, heir, heir->members, heir->member_count, DIRECTORY_GROUPS_MAX, why, why_size);
}

static struct directory_group *entry_of(struct directory *directory, uint32_t number)
{
    const struct directory_group *found = directory_find_number(directory, number);
    return found != NULL ? &directory->groups[found - directory->groups] : NULL;
}

void directory_end_split(struct directory *directory, uint32_t heir, bool born)
{
    struct directory_group *group = entry_of(directory, heir);
    if (group == NULL || group->shard.standing != SHARD_RESERVED)
        return;
    if (!born) {
        (void)directory_remove(directory, span_string(group->name));
        return;
    }
    struct directory_group *parent = entry_of(directory, group->shard.parent);
    if (parent != NULL)
        parent->shard.end_slot = group->shard.first_slot;
    directory->first.end_slot = 0;
    group->shard.standing = SHARD_LISTED;
    give_slots(directory, group);
    directory->version++;
}

void directory_keep_prefixes(struct directory *directory)
{
    for (uint32_t i = directory->count; i-- > 0;)
        if (directory->groups[i].prefix_size == 0)
            (void)directory_remove(directory, span_string(directory->groups[i].name));
    while (directory->client_count > 0)
        (void)directory_expel(directory, directory->clients[0].node);
    directory->latest_transfer = directory->transfer_count = directory->claims.count = 0;
    directory->first = (struct directory_shard){.end_slot = SLOT_COUNT};
}
