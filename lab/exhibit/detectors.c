/* Completeness and accuracy of failure detectors (detectors.h). */
#include "lab/exhibit/detectors.h"

#include "lab/exhibit/facts_run.h"
#include "protocol/detect/monitor.h"

/* The value is an incarnation; the part of the others is a place. */
enum { LIVES, SUSPECTS, CUT_OFF };

static void tell(const void *member, struct fact_rows *out)
{
    const struct monitor *self = member;
    fact_state(out, LIVES, 0, 0, self->incarnation);
    for (uint32_t place = 0; place < self->spec->member_count; place++) {
        const struct suspicion *known = &self->peers[place].now;
        if (suspicion_unreachable(*known))
            fact_state(out, known->level > 0 ? SUSPECTS : CUT_OFF, 0, place, known->incarnation);
    }
}

static const char *accuracy(struct facts *facts, struct fact suspicion)
{
    if (facts->sight == FACTS_RECORDED)
        return NULL; /* recordings do not say who was up at that instant */
    const struct fact *life = fact_row(&facts->now[suspicion.part], LIVES, 0);
    return life != NULL && life->value == suspicion.value ? "FD-A a member is suspected that has not crashed" : NULL;
}

/* `unseen`: bits of places of which it is not known whether they are up. */
static const char *wrong_as_end(const struct fact_rows *now, uint32_t count, uint64_t unseen)
{
    for (uint32_t of = 0; of < count; of++) {
        bool down = fact_row(&now[of], LIVES, 0) == NULL;
        for (uint32_t by = 0; by < count && (unseen >> of & 1) == 0; by++) {
            if (fact_row(&now[by], LIVES, 0) != NULL && (fact_row(&now[by], SUSPECTS, of) != NULL) != down)
                return down ? "FD-C a member that crashed for good is not suspected in the end"
                            : "FD-E a correct member is still suspected in the end";
            if (fact_row(&now[by], CUT_OFF, of) != NULL)
                return "FD-N a member is said to be cut off in the end";
        }
    }
    return NULL;
}

static bool goal(const void *const *facts, uint32_t count)
{
    struct fact_rows now[EXPLORE_NODES_MAX];
    for (uint32_t place = 0; place < count; place++)
        now[place] = explore_rows(facts[place]);
    return wrong_as_end(now, count, 0) == NULL;
}

void detectors_finish(void *state, struct world *world)
{
    const struct facts_run *run = state;
    const char *broken = wrong_as_end(run->now, run->facts.member_count, run->turned);
    if (broken != NULL)
        world_violate_tagged(world, broken);
}

static const struct fact_kind perfect[] = {
    [LIVES] = {.name = "lives", .momentary = true},
    [SUSPECTS] = {.name = "suspects", .momentary = true, .rule = accuracy},
    [CUT_OFF] = {.name = "is cut off from", .momentary = true},
    {0},
};
static const struct fact_kind eventually_perfect[] = {
    [LIVES] = {.name = "lives", .momentary = true},
    [SUSPECTS] = {.name = "suspects", .momentary = true},
    [CUT_OFF] = {.name = "is cut off from", .momentary = true},
    {0},
};

static const char STUCK[] = "FD-E the suspected can never again be just those that are down";

const struct explore_property detectors_perfect = {
    .name = "perfect", .kinds = perfect, .tell = tell, .goal = goal, .stuck = STUCK, .rounds = true};
const struct explore_property detectors_eventually_perfect = {
    .name = "eventually perfect", .kinds = eventually_perfect, .tell = tell, .goal = goal, .stuck = STUCK};
const struct explore_property detectors_epidemic = {
    .name = "eventually perfect", .kinds = eventually_perfect, .tell = tell, .by_place = true};

const struct exhibit_spare detectors_spares[] = {{"node", "nothing is stored or delivered"}, {0}};
