/* Two generals: TG-1, both attack or none does.
 *
 * In a run that is asked at dawn of a plan. By then every message that was ever to arrive has: so who did not attack
 * will not. A plan is not judged if one of the two started, stopped, or got its link while it was under way. An
 * exploration asks whether both can still come to do the same from wherever a run has come: where the last message of a
 * plan is lost, nothing that may still happen makes them. A request that carries b (its number, or config.value_first)
 * is a plan with at most b + 1 messages. */
#include "lab/exhibit/exhibit.h"

#include "lessons/rounds/two_generals.h"

/* ---- what members state ---- */

/* By the number of a plan. A member's partner is at the next place. */
enum {
    PLANS,   /* its newest: whether it attacks */
    HEARS,   /* the same of the newest that it is the partner of */
    BEGINS,  /* a life: it cannot know all of the plan that is under way */
    EXCUSED, /* by the proposer's place: the plan is not judged */
    DAWNS,   /* by the proposer's place */
};

static bool do_the_same(const struct fact_rows *proposer, const struct fact_rows *partner)
{
    const struct fact *plan = fact_row(proposer, PLANS, 0), *heard = fact_row(partner, HEARS, 0);
    return heard == NULL || plan->value == (heard->number == plan->number && heard->value);
}

static const char *excuses(struct facts *facts, struct fact begins)
{
    uint64_t proposer = (begins.part + facts->member_count - 1) % facts->member_count;
    const struct fact *plan = fact_row(&facts->now[proposer], PLANS, 0);
    if (plan == NULL)
        return NULL;
    return facts_put(facts, (struct fact){.kind = EXCUSED, .number = plan->number, .part = proposer});
}

/* In an exploration dawn may come at any time, and proves nothing. */
static const char *at_dawn(struct facts *facts, struct fact dawn)
{
    if (facts->sight == FACTS_EXPLORED || facts_find(facts, EXCUSED, dawn.number, dawn.part) != NULL ||
        do_the_same(&facts->now[dawn.part], &facts->now[(dawn.part + 1) % facts->member_count]))
        return NULL;
    return "TG-1 one general attacks and the other does not";
}

static const struct fact_kind kinds[] = {[PLANS] = {.name = "plans", .momentary = true},
                                         [HEARS] = {.name = "hears", .momentary = true},
                                         [BEGINS] = {.name = "begins", .momentary = true, .rule = excuses},
                                         [EXCUSED] = {.name = "excused", .passing = true},
                                         [DAWNS] = {.name = "dawns", .passing = true, .rule = at_dawn},
                                         {0}};

static void look(const struct explore_view *view, struct fact_rows *out)
{
    struct two_generals_plan own, heard;
    uint64_t place = (uint64_t)spec_member_place(view->spec, view->spec->self);
    two_generals_proposed(view->self, &own);
    two_generals_heard(view->self, &heard);
    fact_state(out, PLANS, own.number, 0, own.attacks);
    fact_state(out, HEARS, heard.number, 0, heard.attacks);
    if (view->event != NULL && view->event->kind == EVENT_START)
        fact_state(out, BEGINS, 0, place, 0);
    if (view->event != NULL && view->event->kind == EVENT_PEER)
        fact_state(out, EXCUSED, own.number, place, 0);
    if (own.dawned)
        fact_state(out, DAWNS, own.number, place, 0);
}

static bool goal(const void *const *facts, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        struct fact_rows proposer = explore_rows(facts[i]), partner = explore_rows(facts[(i + 1) % count]);
        if (!do_the_same(&proposer, &partner))
            return false;
    }
    return true;
}

/* ---- what is known of it ---- */

static const struct explore_property property = {
    .name = "two-generals",
    .kinds = kinds,
    .look = look,
    .goal = goal,
    .stuck = "TG-1 one general attacks, and whatever happens from here the other does not",
};

static const struct exhibit_spare spares[] = {{"node", "nothing is stored or delivered"}, {0}};

const struct exhibit two_generals_exhibit = {
    .protocol = &two_generals_protocol,
    .service = "proposal",
    .faults = WORLD_DUPLICATE,
    .nodes = 2,
    .spares = spares,
    .property = &property,
    /* Dawn never comes: whatever may happen, may happen before it. */
    .usual = {.nodes = 2, .requests = 1, .timers = {0}, .restarts = true, .symmetry = true},
    .terms = {.purpose = PURPOSE_SHOWS, .rounds = true, .without = PLAN_TWO_GENERALS},
};
