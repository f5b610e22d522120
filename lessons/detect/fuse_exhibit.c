/* FUSE: what holds of groups in the end, which is that of a run's healed phase; in an exploration such an end must be
 * reachable from every state.
 *
 * FUSE-1  a group that one member holds, all its members hold.
 * FUSE-4  a root whose members are all up has a group. */
#include "lab/exhibit/detectors.h"

#include "lab/exhibit/facts_run.h"
#include "lessons/detect/fuse.h"

/* Of HOLDS the number is the root's life, the part its place, and the value the group's serial. */
enum { LIVES, HOLDS };

static void tell(const void *member, struct fact_rows *out)
{
    const struct fuse_groups *self = fuse_groups_of(member);
    fact_state(out, LIVES, 0, 0, self->own.life);
    for (const struct fuse_group *group = self->groups; group < self->groups + self->count; group++)
        if (fuse_is_joined(self, group))
            fact_state(out, HOLDS, group->id.life, group->id.root, group->id.serial);
}

static bool holds(const struct fact_rows *rows, const struct fact *group)
{
    for (const struct fact *row = rows->list; row < rows->list + rows->count; row++)
        if (row->kind == HOLDS && row->number == group->number && row->part == group->part &&
            row->value == group->value)
            return true;
    return false;
}

static bool is_held_by_all(const struct fact_rows *now, uint32_t count, const struct fact *group)
{
    uint64_t members = fuse_kept_members((uint32_t)group->part, count);
    for (uint32_t place = 0; place < count; place++)
        if ((members >> place & 1) != 0 && !holds(&now[place], group))
            return false;
    return true;
}

static const char *wrong_as_end(const struct fact_rows *now, uint32_t count)
{
    uint64_t up = 0;
    for (uint32_t place = 0; place < count; place++)
        up |= (uint64_t)(fact_row(&now[place], LIVES, 0) != NULL) << place;
    for (uint32_t place = 0; place < count; place++) {
        for (uint32_t i = 0; i < now[place].count; i++)
            if (now[place].list[i].kind == HOLDS && !is_held_by_all(now, count, &now[place].list[i]))
                return "FUSE-1 a group has ended for one member, and another is never told";
        if ((fuse_kept_members(place, count) & ~up) == 0 && fact_row(&now[place], HOLDS, place) == NULL)
            return "FUSE-4 members that are all up cannot keep a group";
    }
    return NULL;
}

static bool goal(const void *const *facts, uint32_t count)
{
    struct fact_rows now[EXPLORE_NODES_MAX];
    for (uint32_t place = 0; place < count; place++)
        now[place] = explore_rows(facts[place]);
    return wrong_as_end(now, count) == NULL;
}

static void finish(void *state, struct world *world)
{
    const struct facts_run *run = state;
    const char *broken = run->turned == 0 ? wrong_as_end(run->now, run->facts.member_count) : NULL;
    if (broken != NULL)
        world_violate_tagged(world, broken);
}

static const struct fact_kind kinds[] = {
    [LIVES] = {.name = "lives", .momentary = true},
    [HOLDS] = {.name = "holds", .momentary = true},
    {0},
};

static const struct explore_property shared_fate = {
    .name = "shared fate",
    .kinds = kinds,
    .tell = tell,
    .goal = goal,
    .stuck = "FUSE-1 the members can never again agree on their groups",
    .by_place = true,
};

static const struct exhibit_need needs[] = {
    {"any-ping-counts", "FUSE-1", MISSED_IN_RUNS},
    {"install-again", "fuse_test", MISSED_IN_TEST},
    {"no-repair", "fuse_test", MISSED_IN_TEST},
    {0},
};

const struct exhibit fuse_exhibit = {
    .protocol = &fuse_protocol,
    .needs = needs,
    .spares = detectors_spares,
    .service = "none",
    .faults = WORLD_ALL_FAULTS,
    .property = &shared_fate,
    .judge = {.finish = finish},
    .usual = {.nodes = 2, .timers = {EXPLORE_UNLIMITED}, .rounds = true, .losses = 1, .crashes = 1, .restarts = true},
    .terms = {.purpose = PURPOSE_OBSERVES},
};
