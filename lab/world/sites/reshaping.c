/* An operator who moves keys between shards (reshaping.h). */
#include "lab/world/sites/reshaping.h"

#include "lab/world/sites/programs.h"

enum { COPIES = 3 };

/* The ordinary shard, or `default`, for which the directory lists that slot. */
static uint32_t listed_owner(const struct directory *directory, uint32_t slot)
{
    for (uint32_t i = 0; i < directory->count; i++) {
        const struct directory_shard *shard = &directory->groups[i].shard;
        if (shard->prefix.size == 0 && slot >= shard->first_slot && slot < shard->end_slot)
            return directory->groups[i].number;
    }
    return 0;
}

/* Unless it only merges, the slots that move include one that clients use. */
static void draw_ordinary(const struct directory *directory, const struct reshaping *reshaping,
                          struct transfer_request *out)
{
    uint32_t slot = reshaping->merges
                        ? draw(SLOT_COUNT)
                        : slot_of_key(reshaping->key != NULL ? span_string(reshaping->key) : key_name(draw(GROUPS)));
    bool is_full = reshaping->merges || directory->shard_count >= reshaping->shards_max;
    out->giver = listed_owner(directory, slot);
    const struct directory_shard *giver = directory_shard_of(directory, out->giver);
    bool downward = draw(2) == 0, takes_all = reshaping->merges || draw(3) == 0;
    out->first_slot = giver->first_slot;
    out->end_slot = giver->end_slot;
    if (!takes_all && downward)
        out->first_slot = slot - draw(slot - giver->first_slot + 1) / 2;
    else if (!takes_all)
        out->end_slot = slot + 1 + draw(giver->end_slot - slot) / 2;
    uint32_t beside = downward ? giver->end_slot : giver->first_slot - 1;
    if (beside < SLOT_COUNT && (is_full || draw(2) == 0))
        out->receiver = listed_owner(directory, beside);
    if (out->receiver == 0 && is_full && out->giver != 0)
        out->end_slot = out->first_slot;
}

/* A prefix that is on its way goes on in the same direction, most of the time. False: no step for it is due. */
static bool draw_for_prefix(const struct directory *directory, struct span prefix, struct transfer_request *out)
{
    const struct key_prefix name = key_prefix_of(prefix);
    const struct directory_group *own = directory_prefix_shard(directory, &name);
    uint32_t end_slot = own != NULL ? own->shard.end_slot : 0;
    bool is_on_its_way = end_slot > 0 && end_slot < SLOT_COUNT;
    if (directory_may_own_slots(directory, 0) || (!is_on_its_way && draw(4) != 0))
        return false;
    bool scatters = end_slot == SLOT_COUNT ||
                    (is_on_its_way &&
                     directory_shard_of(directory, listed_owner(directory, end_slot))->transfer >
                         directory_shard_of(directory, listed_owner(directory, end_slot - 1))->transfer);
    uint32_t ordinary = listed_owner(directory, scatters ? end_slot - 1 : end_slot);
    const struct directory_shard *shard = directory_shard_of(directory, ordinary);
    out->prefix = prefix;
    out->giver = scatters ? own->number : ordinary;
    out->receiver = scatters ? ordinary : own != NULL ? own->number : 0;
    out->first_slot = scatters ? shard->first_slot : end_slot;
    out->end_slot = scatters ? end_slot : shard->end_slot;
    return true;
}

void reshape(struct node *node, const struct reshaping *reshaping, uint64_t cookie)
{
    const struct directory *directory = node_directory(node);
    struct transfer_request request = {.slice_bytes = (reshaping->larger_slices ? 4096u : 256u) << draw(6)};
    char why[NODE_WHY_SIZE];
    if (directory->transfer_count > 0 && draw(40) == 0) {
        (void)node_transfer_stop(node, directory->transfers[0].number, cookie);
        return;
    }
    const char *prefix = reshaping->prefixes[draw(2)];
    if (prefix == NULL || !draw_for_prefix(directory, span_string(prefix), &request))
        draw_ordinary(directory, reshaping, &request);
    for (uint32_t id = 1; id <= reshaping->node_count; id++)
        if (draw(reshaping->node_count - id + 1) < COPIES - request.member_count)
            request.members[request.member_count++] = id;
    if (request.first_slot < request.end_slot)
        (void)node_transfer_begin(node, &request, cookie, why);
}
