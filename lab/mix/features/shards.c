/* An operator makes the first shard, and then keeps splitting the shards that clients use. The balancer runs too. */
#include "lab/mix/feature.h"

static void act(struct mix *mix)
{
    struct process *process = &mix->world->processes[draw(mix->world->node_count)];
    char why[NODE_WHY_SIZE];
    if (!process->up || mix->world->healed || !mix_has_room(mix))
        return;
    const struct directory *directory = node_directory(process->node);
    uint32_t slot = slot_of_key(key_name(draw(GROUPS)));
    const struct directory_group *parent = directory_find_number(directory, directory_slot_owner(directory, slot));
    if (parent == NULL && mix_is_due(150))
        (void)node_shard_split(process->node, 0, 0, MIX_UNHEARD, why);
    else if (parent != NULL && directory->shard_count < MIX_SHARDS_MAX && mix_is_due(700))
        (void)node_shard_split(process->node, parent->number, slot - draw(slot - parent->shard.first_slot + 1) / 2,
                               MIX_UNHEARD, why);
}

static bool has_occurred(const struct mix *mix)
{
    const struct directory *directory = newest_directory(mix->world);
    return directory != NULL && directory_slot_owner(directory, 0) != directory_slot_owner(directory, SLOT_COUNT - 1);
}

const struct feature shards_feature = {.name = "shards",
                                       .evidence = "a shard was split",
                                       .percent = 65,
                                       .lasts = true,
                                       .act = act,
                                       .has_occurred = has_occurred};
