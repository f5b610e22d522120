/* Counting the steps of the healed phase (liveness_watch.h). */
#include "lab/search/liveness_watch.h"

#include "lab/search/liveness.h"

static uint64_t asked_by_all(const struct liveness_watch *watch)
{
    uint64_t asked = 0;
    for (uint32_t client = 0; client < watch->client_count; client++)
        asked += world_requests(*watch->made, client);
    return asked;
}

/* True while somebody waits in the healed phase. Each fact, once true, stays true, so this is cheap. */
static bool waits(struct liveness_watch *watch)
{
    if (watch->executed || *watch->made == NULL)
        return false;
    if (!watch->healed) {
        if (!world_is_healed(*watch->made))
            return false;
        watch->healed = true;
        watch->asked_before = asked_by_all(watch);
    }
    if (!watch->asked && asked_by_all(watch) > watch->asked_before) {
        watch->asked = true;
        watch->asked_ns = world_now_ns(*watch->made);
    }
    return watch->asked;
}

/* Refusals take steps too, as many as clients ask for, and none of them brings nearer what a timer must end. Distant
 * nodes add round trips to their timeouts (node/kernel/node_distance.c), so the bound does too. */
static bool timers_have_run(const struct liveness_watch *watch)
{
    enum { ROUND_TRIPS_A_TIMEOUT = 3 };
    int64_t timeout_ns = watch->timeout_ns + ROUND_TRIPS_A_TIMEOUT * world_round_trip_ns(*watch->made);
    return world_now_ns(*watch->made) - watch->asked_ns > LIVENESS_TIMEOUTS_MAX * timeout_ns;
}

static void started(void *context, uint32_t place, const struct group_spec *spec, void *member, void *service)
{
    struct liveness_watch *watch = context;
    (void)place;
    (void)member;
    (void)service;
    if (spec->tuning.election_timeout_ns > watch->timeout_ns)
        watch->timeout_ns = spec->tuning.election_timeout_ns;
}

static const char *stepped(void *context, uint32_t place, const struct event *event)
{
    struct liveness_watch *watch = context;
    (void)place;
    (void)event;
    if (waits(watch) && ++watch->steps > watch->steps_max && timers_have_run(watch))
        return "PROGRESS clients ask, and nothing was executed within 1,000 steps a node after everything healed";
    return NULL;
}

static const char *applied(void *context, uint32_t place, const struct delivery *delivery)
{
    struct liveness_watch *watch = context;
    (void)place;
    (void)delivery;
    watch->executed = watch->executed || watch->asked;
    return NULL;
}

struct world_watch liveness_watch_begin(struct liveness_watch *watch, struct world *const *made, uint32_t node_count,
                                        uint32_t client_count)
{
    *watch = (struct liveness_watch){.made = made, .client_count = client_count,
                                     .steps_max = (uint64_t)LIVENESS_STEPS_A_NODE_MAX * node_count};
    return (struct world_watch){.context = watch, .started = started, .stepped = stepped, .applied = applied};
}
