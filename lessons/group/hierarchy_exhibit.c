/* Groups with an elected coordinator (lessons/group/hierarchy.h). Two coordinators at once are no violation: that is
 * what elections without a quorum are known for. */
#include "lab/exhibit/facts_run.h"
#include "lessons/group/footing_spares_exhibit.h"
#include "lessons/group/bully.h"
#include "lessons/group/ring_election.h"

/* By epoch. */
enum {
    LEADS,  /* the value is a life and its place */
    OBEYED, /* the part is the member's place */
    OBEYS,  /* the same, of its last order */
};

static void tell(const void *member, struct fact_rows *out)
{
    const struct hierarchy *self = member;
    const struct footing *footing = &self->footing;
    if (self->obeyed != 0) {
        fact_state(out, OBEYED, self->obeyed, footing->place, 0);
        fact_state(out, OBEYS, self->obeyed, footing->place, 0);
    }
    if (self->coordinator == footing->spec->self && footing_durable(footing))
        fact_state(out, LEADS, self->stable.epoch, 0, footing->incarnation * FOOTING_MEMBERS_MAX + footing->place);
}

static const char *is_the_latest(struct facts *facts, struct fact obeys)
{
    for (uint32_t at = facts_from(facts, obeys.number + 1); at < facts->count && facts->sight != FACTS_RECORDED; at++)
        if (facts->list[at].kind == OBEYED && facts->list[at].part == obeys.part)
            return "ELEC-2 a worker obeys a coordinator that it had left for a later one";
    return NULL;
}

static const struct fact_kind kinds[] = {
    [LEADS] = {.name = "leads", .differ = "ELEC-1 an epoch has two coordinators, or one in two lives"},
    [OBEYED] = {.name = "obeyed"},
    [OBEYS] = {.name = "obeys", .momentary = true, .rule = is_the_latest},
    {0},
};

/* Clients ask until the end. */
static void finish(void *state, struct world *world)
{
    const struct facts_run *run = state;
    const struct hierarchy *highest = NULL;
    for (uint32_t place = run->facts.member_count; place-- > 0 && run->turned == 0;) {
        const struct hierarchy *member = run->members[place].view.self;
        if (member == NULL)
            continue;
        highest = highest != NULL ? highest : member;
        if (member->coordinator != highest->footing.spec->self || member->stable.epoch != highest->stable.epoch)
            world_violate(world, "ELEC-3",
                          "not all follow the highest member that is up, long after everything healed");
        else if (member->obeyed != member->stable.epoch && world_requests(world, 0) > 0)
            world_violate(world, "ELEC-3", "a member has executed no order of the last coordinator");
    }
}

static const struct explore_property property = {.name = "election", .kinds = kinds, .tell = tell, .by_place = true};

static const struct exhibit_need needs[] = {
    {"orders-not-fenced", "ELEC-2", MISSED_IN_RUNS},
    {"epoch-not-stored", "ELEC-[12]", MISSED_IN_RUNS},
    {"obey-before-stored", "hierarchy_test", MISSED_IN_TEST},
    {"epochs-shared", "ELEC-1", MISSED_IN_RUNS},
    {"said-once", "hierarchy_test", MISSED_IN_TEST}, /* in runs, orders say it too */
    {"lower-followed", "ELEC-3", MISSED_IN_RUNS},
    {0},
};

#define HIERARCHY_EXHIBIT                                                                                              \
    .needs = needs, .spares = footing_spares, .service = "topic", .faults = WORLD_ALL_FAULTS & ~WORLD_AMNESIA,         \
    .judge = {.finish = finish}, .property = &property, .terms = {.purpose = PURPOSE_GATHERS},                         \
    .usual = {.nodes = 2, .requests = 1, .timers = {1, 0, 2}, .crashes = 1, .restarts = true, .fifo = true}

const struct exhibit bully_exhibit = {
    .protocol = &bully_protocol,
    HIERARCHY_EXHIBIT,
};

const struct exhibit ring_election_exhibit = {
    .protocol = &ring_election_protocol,
    HIERARCHY_EXHIBIT,
};
