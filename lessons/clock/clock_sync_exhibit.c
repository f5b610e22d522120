/* The synchronised clocks against the true ones (lessons/clock/clock_sync.h). Only the simulator knows those. */
#include "lessons/clock/clock_sync.h"

#include <stdlib.h>

#include "base/time.h"
#include "lab/world/world_clocks.h"
#include "lab/exhibit/exhibit.h"

enum { RESYNCHRONISED_S = 5 }; /* after everything healed, beside one interval */

struct judge {
    struct world *const *world;
    const struct sync_member *members[SYNC_MEMBERS_MAX]; /* NULL: it is down */
};

static void *create(struct heap *heap, uint32_t node_count)
{
    return node_count <= SYNC_MEMBERS_MAX ? heap_alloc_zero(heap, sizeof(struct judge)) : NULL;
}

static void clear(void *self)
{
    *(struct judge *)self = (struct judge){0};
}

static void sees(void *self, struct world *const *world)
{
    ((struct judge *)self)->world = world;
}

static void started(void *self, uint32_t place, const struct group_spec *spec, void *member, void *service)
{
    (void)spec, (void)service;
    ((struct judge *)self)->members[place] = member;
}

static void stopped(void *self, uint32_t place)
{
    ((struct judge *)self)->members[place] = NULL;
}

/* Has the machine's clock kept the lesson's assumptions for so long, by a clock that may be slow? */
static bool is_sound(struct world_clock clock, const struct sync_member *member, int64_t age_ns)
{
    int64_t rho_ppb = member->settings.rho_ppm * 1000;
    return llabs(clock.drift_ppb) <= rho_ppb && clock.steady_ns > age_ns + ntp_drift_ns(age_ns, 3 * rho_ppb);
}

static const char *judge_member(const struct judge *judge, const struct sync_member *member)
{
    const struct sync_claim *claim = &member->claim;
    const struct world_clock own = world_clock(*judge->world, member->place);
    int64_t age_ns = llabs(own.monotone_ns - claim->oldest_ns), bound_ns = sync_bound_ns(member, own.monotone_ns);
    int64_t near_ns = 2 * member->settings.accuracy_ms * NS_PER_MS + 3 * claim->widest_ns + bound_ns;
    int64_t ahead_ns[SYNC_MEMBERS_MAX];
    bool berkeley = member->spec->protocol == &berkeley_protocol;
    uint32_t count = 0, near = 0;
    for (uint32_t place = 0; place < SYNC_MEMBERS_MAX; place++) {
        if ((claim->references >> place & 1) == 0)
            continue;
        const struct world_clock other = world_clock(*judge->world, place);
        const struct sync_member *master = judge->members[place];
        if (!is_sound(own, member, age_ns) || !is_sound(other, member, age_ns) ||
            (berkeley && (master == NULL || master->claim.round != claim->round)))
            return NULL;
        ahead_ns[count] = other.wall_ns + (berkeley ? master->correction_ns : 0) - own.wall_ns - member->correction_ns;
        near += llabs(ahead_ns[count++]) <= near_ns;
    }
    if (count > 0 && llabs(ntp_median(ahead_ns, count)) > bound_ns)
        return berkeley ? "BRK-1 a clock is further from the master's than its bound"
               : member->now_ns > claim->at_ns
                   ? "CLK-S a clock has drifted beyond its bound"
                   : "NTP-1 a clock was corrected, and is wrong by more than half a round trip";
    if (count > 0 && !berkeley && 2 * near <= member->settings.servers)
        return "NTP-3 a clock follows a time that no majority of the servers has";
    return NULL;
}

static const char *stepped(void *self, uint32_t place, const struct event *event)
{
    const struct judge *judge = self;
    return event->kind != EVENT_TURN && judge->members[place] != NULL ? judge_member(judge, judge->members[place])
                                                                      : NULL;
}

static void finish(void *self, struct world *world)
{
    const struct judge *judge = self;
    for (uint32_t place = 0; place < SYNC_MEMBERS_MAX; place++) {
        const struct sync_member *member = judge->members[place];
        if (member == NULL || place < member->settings.servers || member->contradicted)
            continue;
        int64_t age_ns = world_clock(world, place).monotone_ns - member->claim.at_ns;
        if (member->claim.references == 0 || age_ns > sync_interval_ns(member, 0) + RESYNCHRONISED_S * NS_PER_S)
            world_violate(world, "PROGRESS", "a clock has not been corrected, long after everything healed");
    }
}

static const struct exhibit_spare spares[] = {{"node", "nothing is stored or delivered"}, {0}};

#define SYNC_EXHIBIT                                                                                                   \
    .spares = spares, .service = "clock", .faults = WORLD_ALL_FAULTS & ~(WORLD_AMNESIA | WORLD_DISK),                  \
    .judge = {create, clear, {.started = started, .stopped = stopped, .stepped = stepped}, finish, sees},              \
    .usual = {.nodes = 2, .timers = {2}, .losses = 1}, .terms = {.purpose = PURPOSE_OBSERVES}

const struct exhibit cristian_exhibit = {
    SYNC_EXHIBIT,
    .protocol = &cristian_protocol,
    .nodes = 3,
    .needs = (const struct exhibit_need[]){{"set-back", "CLK-M", MISSED_IN_RUNS},
                                           {"one-rho", "CLK-S", MISSED_IN_RUNS},
                                           {"delay-ignored", "NTP-1", MISSED_IN_RUNS},
                                           {0}},
};

const struct exhibit ntp_exhibit = {
    SYNC_EXHIBIT,
    .protocol = &ntp_protocol,
    .nodes = 4,
    .needs = (const struct exhibit_need[]){{"set-back", "CLK-M", MISSED_IN_RUNS},
                                           {"one-rho", "clock_sync_test", MISSED_IN_TEST},
                                           {"delay-ignored", "NTP-1", MISSED_IN_RUNS},
                                           {"falsetickers-kept", "NTP-3", MISSED_IN_RUNS},
                                           {0}},
};

const struct exhibit berkeley_exhibit = {
    SYNC_EXHIBIT,
    .protocol = &berkeley_protocol,
    .nodes = 3,
    .needs = (const struct exhibit_need[]){{"set-back", "BRK-2", MISSED_IN_RUNS},
                                           {"outliers-kept", "BRK-3", MISSED_IN_RUNS},
                                           {"adjusts-twice", "BRK-1", MISSED_IN_RUNS},
                                           {0}},
};
