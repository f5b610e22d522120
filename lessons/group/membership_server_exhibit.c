/* Membership by a group server (lessons/group/membership_server.h). Standing still while the server is down, or the
 * last to fail are, is no violation before everything has healed. */
#include "lessons/group/membership_server.h"

#include "base/hash.h"
#include "lab/exhibit/facts_run.h"
#include "lessons/group/footing_spares_exhibit.h"

/* By view. The server states what it has sent as members state what they have delivered. */
enum {
    INSTALLS, /* the value is a digest of its lives */
    ENTERED,  /* the part is the member's place, the value its life */
    IS_IN,    /* the same, now */
    STREAMS,  /* the part is a count of messages, the value their digest */
    ENDS,     /* the value is the digest of all its messages */
};

static void tell(const void *member, struct fact_rows *out)
{
    const struct membership *self = member;
    const struct footing *footing = &self->footing;
    uint64_t lives = 0, view = self->view.number;
    if (self->ended.view != 0)
        fact_state(out, ENDS, self->ended.view, 0, self->ended.digest);
    if (self->stretch.count != 0)
        fact_state(out, STREAMS, self->stretch.view, self->stretch.count, self->stretch.digest);
    if (!self->inside)
        return;
    for (uint32_t place = 0; place < footing->spec->member_count; place++)
        lives = hash_mix(lives + place, self->view.lives[place]);
    fact_state(out, IS_IN, view, footing->place, footing->incarnation);
    fact_state(out, INSTALLS, view, 0, lives);
    fact_state(out, ENTERED, view, footing->place, footing->incarnation);
}

static const char *is_the_latest(struct facts *facts, struct fact now)
{
    for (uint32_t at = facts_from(facts, now.number); at < facts->count && facts->sight != FACTS_RECORDED; at++) {
        const struct fact *past = &facts->list[at];
        if (past->kind == ENTERED && past->part == now.part && past->value != now.value)
            return "MEM-2 a node has installed a view whose number is not above those of its former lives";
    }
    return NULL;
}

static const struct fact_kind kinds[] = {
    [INSTALLS] = {.name = "installs", .differ = "MEM-4 two views have one number"},
    [ENTERED] = {.name = "entered"},
    [IS_IN] = {.name = "is in", .momentary = true, .rule = is_the_latest},
    [STREAMS] = {.name = "streams", .differ = "MEM-1 a member has other messages in a view than the server sent in it"},
    [ENDS] = {.name = "ends", .differ = "MEM-1 a member has left a view without all of its messages"},
    {0},
};

static void finish(void *state, struct world *world)
{
    const struct facts_run *run = state;
    const struct membership *server = run->members[MEMBERSHIP_SERVER_PLACE].view.self;
    if (run->turned != 0)
        return;
    if (server == NULL) {
        world_violate(world, "MEM-5", "the server is down, and without it nobody joins, leaves or is heard");
        return;
    }
    for (uint32_t place = MEMBERSHIP_SERVER_PLACE + 1; place < run->facts.member_count; place++) {
        const struct membership *member = run->members[place].view.self;
        if (member == NULL || member->away)
            continue;
        if (!member->inside || member->view.number != server->view.number)
            world_violate(world, "MEM-5", "a member is not in the server's view, long after everything healed");
        else if (member->stretch.count == 0 && world_requests(world, 0) > 0) /* clients ask until the end */
            world_violate(world, "MEM-5", "a member has delivered nothing in the last view");
    }
}

static const struct explore_property property = {.name = "membership", .kinds = kinds, .tell = tell, .by_place = true};

static const struct exhibit_need needs[] = {
    {"views-overtake", "MEM-[12]|GRP-1", MISSED_IN_RUNS},
    {"view-not-stored", "MEM-[124]", MISSED_IN_RUNS},
    {"rebuild-at-once", "MEM-[124]", MISSED_IN_RUNS},
    {"newcomers-first", "MEM-[124]", MISSED_IN_RUNS},
    {"nobody-stays", "membership_server_test", MISSED_IN_TEST},
    {"former-life-will-do", "MEM-3", MISSED_IN_RUNS},
    {0},
};

const struct exhibit membership_server_exhibit = {
    .protocol = &membership_server_protocol,
    .needs = needs,
    .spares = footing_spares,
    .service = "club",
    .faults = WORLD_ALL_FAULTS & ~WORLD_AMNESIA,
    .judge = {.finish = finish},
    .property = &property,
    .usual = {.nodes = 3, .timers = {0, 2}, .crashes = 1, .restarts = true, .fifo = true, .synchronous = true},
    .terms = {.purpose = PURPOSE_GATHERS},
};
