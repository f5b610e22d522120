/* Anti-entropy across members, judged by their logs and by the tills' own books.
 *
 * AE-1: what members have delivered of an origin are beginnings of one sequence of updates. The service keeps a chain
 * over each origin's updates (till_chain), so whoever has seen the same number must have the same chain: that no update
 * was left out, came twice, or came out of order. AE-2: an update that was answered is never lost: its origin goes
 * on from it after every crash, and in the end all have it. CAP-AP: members that have seen the same are in the same
 * state, whenever that is; once everything has healed they have seen the same; and nobody still waits for an answer.
 * That no answer ever waits for another member is in the protocol's own check. */
#include <stdio.h>

#include "lab/exhibit/facts_run.h"
#include "lessons/replica/anti_entropy.h"
#include "lessons/replica/till.h"

/* ---- what members state ---- */

/* By an update's number and origin: what its record holds; and, stated by who sees the service, the chain after it. */
enum { DELIVERS, EXECUTES };

/* Where all is seen, a node's id is its place plus one. */
static const char *is_the_next(struct facts *facts, struct fact update)
{
    bool by_origin = update.places == UINT64_C(1) << (update.part - 1) % FACT_PLACES_MAX;
    bool follows = update.number == 1 || facts_find(facts, update.kind, update.number - 1, update.part) != NULL;
    if ((by_origin && follows) || !facts_are_all(facts, update.kind))
        return NULL;
    return "AE-1 an update was delivered that its origin has not delivered yet, or one was left out";
}

#define UPDATE                                                                                                         \
    .part_is_node = true, .rule = is_the_next,                                                                         \
    .differ = "AE-1 members have delivered different updates of one origin under the same number"
static const struct fact_kind kinds[] = {
    [DELIVERS] = {.name = "delivers", UPDATE}, [EXECUTES] = {.name = "executes", UPDATE}, {0}};

static void look(const struct explore_view *view, struct fact_rows *out)
{
    uint64_t *told = view->memo; /* position of the last update that was stated */
    struct anti_entropy_update update;
    uint32_t news = 0;
    while (view->up && anti_entropy_update(view->self, news, &update) && update.position > *told)
        news++;
    while (news > 0 && anti_entropy_update(view->self, --news, &update)) {
        fact_state(out, DELIVERS, update.number, update.origin, explore_content_at(view, update.position));
        *told = update.position;
    }
}

/* ---- what only a world shows: the services ---- */

/* Of an origin: the most of its own updates that it has executed, and so answered. */
static uint64_t *answered(const struct facts_run *run, uint32_t origin)
{
    return run->members[origin].word;
}

static uint64_t digest_at(const struct facts_run *run, uint32_t place)
{
    return till_service.digest(run->members[place].service);
}

/* The same counts of all origins. */
static bool have_seen_the_same(const struct facts_run *run, uint32_t a, uint32_t b)
{
    for (uint32_t i = 1; i <= run->facts.member_count; i++)
        if (till_updates(run->members[a].service, i) != till_updates(run->members[b].service, i))
            return false;
    return true;
}

static const char *check_states(const struct facts_run *run, uint32_t place)
{
    for (uint32_t other = 0; other < run->facts.member_count; other++)
        if (other != place && run->members[other].view.self != NULL && have_seen_the_same(run, place, other))
            return digest_at(run, place) == digest_at(run, other)
                       ? NULL
                       : "CAP-AP members that have delivered the same updates are in different states";
    return NULL;
}

/* A member that restarts executes again what is behind its checkpoint: that must be what it was. */
static const char *applied(void *context, uint32_t place, const struct delivery *delivery)
{
    struct facts_run *run = context;
    const struct facts_member *member = &run->members[place];
    uint32_t origin = delivery->origin;
    if (delivery->read || member->view.self == NULL || origin == 0 || origin > run->facts.member_count)
        return NULL;
    const struct fact update = {.kind = EXECUTES,
                                .number = till_updates(member->service, origin),
                                .part = origin,
                                .value = till_chain(member->service, origin),
                                .places = UINT64_C(1) << place};
    if (origin == place + 1 && update.number > *answered(run, place))
        *answered(run, place) = update.number;
    const char *broken = facts_put(&run->facts, update);
    return broken != NULL ? broken : check_states(run, place);
}

/* ---- the end ---- */

/* A member that stays dead may take its last updates with it. */
static uint64_t excused(const struct facts_run *run, const struct world *world)
{
    return run->turned | (uint64_t)world_dead(world);
}

static bool check_member(const struct facts_run *run, struct world *world, uint32_t place)
{
    char sentence[160];
    struct member_status status;
    if (run->members[place].view.self == NULL || !world_member_status(world, place, &status)) {
        world_violate(world, "CAP-AP", "a member did not come back after everything healed");
        return false;
    }
    if (anti_entropy_is_inert(run->members[place].view.self)) {
        snprintf(sentence, sizeof sentence, "member %u takes no part any more", place + 1);
        world_violate(world, "CAP-AP", sentence);
        return false;
    }
    for (uint32_t origin = 0; origin < run->facts.member_count; origin++) {
        uint64_t number = till_updates(run->members[place].service, origin + 1);
        if ((excused(run, world) >> origin & 1) != 0 || number >= *answered(run, origin))
            continue;
        snprintf(sentence, sizeof sentence, "member %u lacks updates of member %u that were answered: %llu of %llu",
                 place + 1, origin + 1, (unsigned long long)(*answered(run, origin) - number),
                 (unsigned long long)*answered(run, origin));
        world_violate(world, origin == place ? "AE-2" : "CAP-AP", sentence);
        return false;
    }
    return true;
}

static void finish(void *self, struct world *world)
{
    const struct facts_run *run = self;
    uint32_t first = run->facts.member_count;
    uint64_t updates = 0;
    for (uint32_t place = 0; place < run->facts.member_count; place++) {
        if ((excused(run, world) >> place & 1) != 0)
            continue;
        if (!check_member(run, world, place))
            return;
        if (first == run->facts.member_count)
            first = place;
        else if (!have_seen_the_same(run, first, place) || digest_at(run, first) != digest_at(run, place))
            world_violate(world, "CAP-AP", "members are in different states, long after everything healed");
        updates += *answered(run, place);
    }
    if (updates == 0 && excused(run, world) == 0)
        world_violate(world, "CAP-AP", "nobody was ever answered");
}

/* ---- what is known of it ---- */

static const struct explore_property property = {.name = "anti-entropy", .kinds = kinds, .look = look};

static const struct exhibit_spare spares[] = {
    {"damaged-end-cut", "no disk is hurt in its runs"},
    {"past-unnoticed", "no disk is hurt in its runs"},
    {"log-not-cut", "asks for checkpoints by itself, and its disks are large enough for that"},
    {"sessions-not-kept", "its updates need no sessions: each is delivered once, by its number"},
    {0},
};

static const struct exhibit_need needs[] = {
    {"ack-before-stored", "AE-[12]|CAP-AP", MISSED_IN_RUNS}, {"deliver-out-of-order", "AE-1", MISSED_IN_RUNS},
    {"execute-duplicates", "AE-1", MISSED_IN_RUNS},          {"digest-not-exchanged", "CAP-AP", MISSED_IN_RUNS},
    {"wait-for-others", "CAP-AP", MISSED_IN_RUNS},           {"prune-too-early", "CAP-AP", MISSED_IN_RUNS},
    {"ack-before-sync", "AE-[12]|CAP-AP", MISSED_IN_RUNS},   {0},
};

const struct exhibit anti_entropy_exhibit = {
    .protocol = &anti_entropy_protocol,
    .needs = needs,
    .service = "till",
    .faults = WORLD_ALL_FAULTS & ~WORLD_AMNESIA,
    .judge = {.watch = {.applied = applied}, .finish = finish},
    .spares = spares,
    .property = &property,
    .usual = {.nodes = 2, .requests = 1, .timers = {1}, .restarts = true, .symmetry = true},
    .terms = {.purpose = PURPOSE_SPREADS},
};
