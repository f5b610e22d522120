/* Divides the ranks into parity groups, so that no two ranks of a group fail together.
 *
 * The ranks are sorted by machine and dealt out like cards. If there are at least as many groups as any machine has
 * ranks, a machine's ranks all land in different groups. */
#include <stdlib.h>

#include "lib/checkpoints/rank_set.h"

/* Larger groups spend less disk on parity, but more blocks travel for each one that changes. */
enum { GROUP_SIZE = 8 };

struct placed {
    uint64_t home;
    uint32_t rank;
};

static int by_home(const void *left, const void *right)
{
    const struct placed *a = left, *b = right;
    return a->home != b->home ? (a->home > b->home) - (a->home < b->home) : (a->rank > b->rank) - (a->rank < b->rank);
}

static int by_rank(const void *left, const void *right)
{
    uint32_t a = *(const uint32_t *)left, b = *(const uint32_t *)right;
    return (a > b) - (a < b);
}

static void deal(struct rank_group *group, struct placed *all, const struct lockstep_ranks *ranks, const char *homes,
                 struct rank_trouble *trouble)
{
    uint32_t count = ranks->count, mine = 0, most = 1, home_count = 0;
    qsort(all, count, sizeof *all, by_home);
    for (uint32_t i = 0, together = 0; i < count; i++) {
        together = i > 0 && all[i].home == all[i - 1].home ? together + 1 : 1;
        home_count += together == 1;
        most = together > most ? together : most;
        mine = all[i].rank == ranks->rank ? i : mine;
    }
    uint32_t groups = count / (2 * group->parity > GROUP_SIZE ? 2 * group->parity : GROUP_SIZE);
    groups = groups > most ? groups : most;
    if (count == 1) {
        rank_fail(trouble, LOCKSTEP_ERROR_INVALID,
                  "options.parity is %u, which takes at least %u directories with a rank each, but this process is "
                  "alone; set options.ranks, or set options.parity to 0",
                  group->parity, group->parity + 1);
        return;
    }
    if (count / groups <= group->parity) {
        rank_fail(trouble, LOCKSTEP_ERROR_INVALID,
                  "options.parity is %u, which takes at least %u %s with equal shares of the ranks; there are %u, and "
                  "one has %u of the %u ranks. Spread the ranks over more %s, or lower options.parity",
                  group->parity, group->parity + 1, homes, home_count, most, count, homes);
        return;
    }
    group->count = 0;
    for (uint32_t i = mine % groups; i < count; i += groups)
        group->ranks[group->count++] = all[i].rank;
    qsort(group->ranks, group->count, sizeof *group->ranks, by_rank);
    while (group->ranks[group->place] != ranks->rank)
        group->place++;
}

bool rank_set_divide(struct rank_set *set, uint32_t parity, uint64_t machine, uint64_t directory,
                     struct rank_trouble *trouble)
{
    const struct lockstep_ranks *ranks = &set->link.ranks;
    set->group = (struct rank_group){.count = 1, .parity = parity, .ranks = {ranks->rank}};
    if (parity == 0)
        return true;
    uint64_t highest = rank_link_max(&set->link, machine), lowest = ~rank_link_max(&set->link, ~machine);
    uint64_t *homes = rank_allocate(trouble, ranks->count, sizeof *homes);
    struct placed *all = rank_allocate(trouble, ranks->count, sizeof *all);
    if (rank_link_agree(&set->link, trouble) && homes != NULL && all != NULL) {
        homes[ranks->rank] = highest == lowest ? directory : machine;
        rank_link_fold(&set->link, NULL, RANK_MAX, homes, ranks->count);
        for (uint32_t i = 0; i < ranks->count; i++)
            all[i] = (struct placed){homes[i], i};
        deal(&set->group, all, ranks, highest == lowest ? "directories" : "machines", trouble);
        rank_link_agree(&set->link, trouble);
    }
    free(homes);
    free(all);
    return trouble->error == 0;
}
