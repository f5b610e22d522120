/* Two generals: TG-1, both attack or none does.
 *
 * In a run that is asked at dawn of a plan. By then every message that was ever to arrive has: so who did not attack
 * will not. A plan is not judged if one of the two started, stopped, or got its link while it was under way. An
 * exploration asks whether both can still come to do the same from wherever a run has come: where the last message of a
 * plan is lost, nothing that may still happen makes them. A request that carries b (its number, or config.value_first)
 * is a plan with at most b + 1 messages. */
#include "lab/exhibit/exhibit.h"

#include "protocol/consensus/rounds.h"
#include "protocol/consensus/two_generals.h"

/* ---- in a run ---- */

struct generals_judge {
    uint32_t node_count;
    void *members[ROUNDS_MEMBERS_MAX];
    uint64_t judged[ROUNDS_MEMBERS_MAX];    /* number of the newest plan that was, by proposer */
    uint64_t forgotten[ROUNDS_MEMBERS_MAX]; /* plan of the proposer during which its partner started or stopped */
};

static void *create(struct heap *heap, uint32_t node_count)
{
    struct generals_judge *judge = heap_alloc_zero(heap, sizeof *judge);
    if (judge != NULL)
        judge->node_count = node_count;
    return judge;
}

static void clear(void *self)
{
    struct generals_judge *judge = self;
    *judge = (struct generals_judge){.node_count = judge->node_count};
}

/* It begins or ends a life: of the plan that its proposer has under way it cannot know all. */
static void forget(struct generals_judge *judge, uint32_t place)
{
    uint32_t proposer = (place + judge->node_count - 1) % judge->node_count;
    struct two_generals_plan plan = {0};
    if (judge->members[proposer] != NULL && proposer != place)
        two_generals_proposed(judge->members[proposer], &plan);
    judge->forgotten[proposer] = plan.number;
}

static void started(void *context, uint32_t place, const struct group_spec *spec, void *member, void *service)
{
    struct generals_judge *judge = context;
    (void)spec;
    (void)service;
    judge->members[place] = member;
    forget(judge, place);
}

static void stopped(void *context, uint32_t place)
{
    struct generals_judge *judge = context;
    judge->members[place] = NULL;
    forget(judge, place);
}

static const char *stepped(void *context, uint32_t place, const struct event *event)
{
    struct generals_judge *judge = context;
    struct two_generals_plan own, theirs;
    uint32_t partner = (place + 1) % judge->node_count;
    if (judge->members[place] == NULL)
        return NULL;
    two_generals_proposed(judge->members[place], &own);
    if (event->kind == EVENT_PEER)
        judge->forgotten[place] = own.number;
    if (!own.dawned || judge->judged[place] == own.number || judge->node_count < 2)
        return NULL;
    judge->judged[place] = own.number;
    if (judge->members[partner] == NULL || judge->forgotten[place] == own.number)
        return NULL;
    two_generals_heard(judge->members[partner], &theirs);
    bool attacks = theirs.number == own.number && theirs.attacks;
    return attacks == own.attacks ? NULL : "TG-1 one general attacks and the other does not";
}

/* ---- in an exploration ---- */

struct member_facts {
    struct two_generals_plan proposed, heard;
};

static void observe(const struct explore_view *view, void *out)
{
    struct member_facts *facts = out;
    *facts = (struct member_facts){0};
    two_generals_proposed(view->self, &facts->proposed);
    two_generals_heard(view->self, &facts->heard);
}

static const char *check(const void *const *facts, uint32_t count, uint32_t stepped, void *ghost)
{
    (void)facts;
    (void)count;
    (void)stepped;
    (void)ghost;
    return NULL; /* they may differ while messages are under way */
}

static void ghost_canonical(const void *ghost, struct canon *out)
{
    (void)ghost;
    (void)out;
}

/* Do the two generals of each plan do the same? */
static bool agree(const void *const *facts, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        const struct two_generals_plan *own = &((const struct member_facts *)facts[i])->proposed;
        const struct two_generals_plan *heard = &((const struct member_facts *)facts[(i + 1) % count])->heard;
        bool partner_attacks = heard->number == own->number && heard->attacks;
        if (own->attacks != partner_attacks)
            return false;
    }
    return true;
}

/* ---- what is known of it ---- */

static const struct explore_property property = {
    .name = "two-generals",
    .facts_size = sizeof(struct member_facts),
    .ghost_size = 1,
    .observe = observe,
    .check = check,
    .ghost_canonical = ghost_canonical,
    .goal = agree,
    .stuck = "TG-1 one general attacks, and whatever happens from here the other does not",
};

static const struct exhibit_spare spares[] = {{"node", "nothing is stored or delivered"}, {0}};

const struct exhibit two_generals_exhibit = {
    .protocol = &two_generals_protocol,
    .service = "proposal",
    .faults = WORLD_DUPLICATE,
    .nodes = 2,
    .judge = {.create = create,
              .clear = clear,
              .watch = {.started = started, .stopped = stopped, .stepped = stepped, .turned = stopped}},
    .spares = spares,
    .property = &property,
    /* Dawn never comes: whatever may happen, may happen before it. */
    .usual = {.nodes = 2, .requests = 1, .timers = {0}, .restarts = true, .symmetry = true},
    .terms = {.purpose = PURPOSE_SHOWS, .rounds = true, .without = PLAN_TWO_GENERALS},
};
