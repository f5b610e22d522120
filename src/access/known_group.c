/* What is known of groups (known_group.h). */
#include "access/known_group.h"

#include "access/access.h"
#include "base/sorted.h"
#include "node/capabilities.h"
#include "node/node_shards.h"

/* There are as many places as a node can host groups, so this frees one; if not, the last will be learnt again. */
static void forget_unhosted(struct access *access)
{
    struct known_groups *known = &access->known;
    uint32_t kept = 0;
    for (uint32_t i = 1; i <= known->other_count; i++)
        if (node_hosts(access->node, known->list[i].number) && kept + 1 < DIRECTORY_GROUPS_MAX)
            known->list[++kept] = known->list[i];
    known->other_count = kept;
}

/* Or where it would stand. */
static uint32_t place_of(const struct known_groups *known, uint32_t group)
{
    uint32_t low = 0;
    sorted_search(low, 1 + known->other_count, known->list[middle].number < group);
    return low;
}

struct known_group *known_group_of(struct access *access, uint32_t group)
{
    struct known_groups *known = &access->known;
    uint32_t place = place_of(known, group);
    if (place <= known->other_count && known->list[place].number == group)
        return &known->list[place];
    if (known->other_count == DIRECTORY_GROUPS_MAX) {
        forget_unhosted(access);
        place = place_of(known, group);
    }
    struct known_group *entry = &known->list[place];
    memmove(entry + 1, entry, (++known->other_count - place) * sizeof *entry);
    *entry = (struct known_group){.number = group};
    return entry;
}

bool known_group_has_level(struct access *access, uint32_t group, uint32_t level)
{
    struct known_group *entry = known_group_of(access, group);
    struct node_group_status status;
    if (entry->level >= level)
        return true;
    if (!node_can(access->node)->see_levels)
        return group == 0 && node_level_heard(access->node) >= level;
    if (node_group_status(access->node, group, &status) && status.level > entry->level)
        entry->level = (uint16_t)status.level;
    return entry->level >= level;
}
