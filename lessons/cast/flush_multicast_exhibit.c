/* The flush in which every member sends to all (lessons/cast/flush_multicast.h). Members state what they had delivered
 * when they installed a view. */
#include "lessons/cast/flush_multicast.h"

#include "lab/exhibit/facts_run.h"
#include "lessons/group/footing_spares_exhibit.h"

/* By the members of a view. */
enum { INSTALLS_WITH };

/* A view of one says nothing, and each life of that member may have it. */
static void tell(const void *member, struct fact_rows *out)
{
    struct flush_standing at = flush_multicast_standing(member);
    if (__builtin_popcount(at.view) > 1)
        fact_state(out, INSTALLS_WITH, at.view, 0, at.delivered);
}

static const struct fact_kind kinds[] = {
    [INSTALLS_WITH] = {.name = "installs with",
                       .differ = "VS-2 two members install a view and have not delivered the same"},
    {0},
};

static const struct explore_property property = {.name = "flush", .kinds = kinds, .tell = tell, .by_place = true};

static void finish(void *state, struct world *world)
{
    const struct facts_run *run = state;
    for (uint32_t place = 0; place < run->facts.member_count && run->turned == 0; place++) {
        if (run->members[place].view.self == NULL)
            continue;
        struct flush_standing at = flush_multicast_standing(run->members[place].view.self);
        bool settled = at.next == at.view;
        for (uint32_t other = 0; other < run->facts.member_count; other++) {
            const void *member = run->members[other].view.self;
            settled &= (at.view >> other & 1) == 0 ||
                       (member != NULL && flush_multicast_standing(member).view == at.view);
        }
        if (!settled)
            world_violate(world, "PROGRESS",
                          "a flush has not ended, or a view has a member that is down or in another");
    }
}

static const struct exhibit_need needs[] = {
    {"nothing-forwarded", "flush_multicast_test", MISSED_IN_TEST},
    {"flush-not-awaited", "flush_multicast_test", MISSED_IN_TEST},
    {0},
};

const struct exhibit flush_multicast_exhibit = {
    .protocol = &flush_multicast_protocol,
    .needs = needs,
    .spares = footing_spares,
    .service = "topic",
    .faults = WORLD_ALL_FAULTS & ~WORLD_AMNESIA,
    .judge = {.finish = finish},
    .property = &property,
    .usual = {.nodes = 2, .requests = 2, .timers = {2}, .crashes = 1, .restarts = true, .fifo = true},
    .terms = {.purpose = PURPOSE_CARRIES},
};
