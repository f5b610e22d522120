/* The last line of each site is a worker of lab/world/sites/workers.h. Their jobs stay in one group, span two, or come
 * by routes. A route waits at its queue for ever, so the routes are deleted at the end. */
#include "lab/world/sites/workers.h"
#include "lab/mix/feature.h"
#include "node/node_topics.h"
#include "service/kv/route/kv_route.h"

static const char *const deletions[] = {"ROUTE.DEL jobs", "ROUTE.DEL out", "ROUTE.DEL in"};
enum { ROUND_TRIPS = 10 };     /* from taking a job to acknowledging it in a transaction over two groups */
enum { TURN_ROUND_TRIPS = 4 }; /* for which such a transaction keeps those of the other workers waiting */
enum { DELETIONS = sizeof deletions / sizeof deletions[0] };

static struct {
    uint32_t deleted;
    bool waits;
} run;

static void configure(struct mix *mix)
{
    static const enum workers_mode modes[] = {ONE_GROUP, ONE_GROUP, TWO_GROUPS, TWO_GROUPS, ROUTED, BRIDGED};
    if (!mix->is_sequel) /* there only the restored routes are deleted */
        workers_begin(modes[mix_setting(mix, FEATURE_queues, sizeof modes / sizeof modes[0])]);
    run.deleted = workers_are_routed() ? 0 : DELETIONS;
    run.waits = false;
}

static void delete_routes(struct line *line)
{
    char reply[SITE_ANSWER_SIZE];
    if (line_hear(line, reply) && run.waits) {
        run.deleted += reply[0] != '-';
        run.waits = false;
    }
    run.waits &= !line_connects(line);
    const struct kv *rules = node_topics(line->site->process->node);
    if (run.deleted == DELETIONS && rules != NULL && kv_route_at(rules, 0, &(struct route){0}))
        run.deleted = 0; /* a worker's ROUTE.SET has come late */
    if (line->connection != NULL && connection_unanswered(line->connection) == 0 && line->received.size == 0 &&
        connection_output(line->connection).size == 0 && line->sent.size == 0 && !run.waits &&
        run.deleted < DELETIONS) {
        line_say(line, "%s\n", deletions[run.deleted]);
        run.waits = true;
    }
}

/* All workers lock the same two keys, so they take turns. If a lease is shorter than a round of turns, each is refused,
 * takes another job and waits again, and the queue need never drain. */
static int travel_ms(const struct world *world)
{
    int64_t others = world->healed ? world->node_count - 1 : 0;
    return (int)((ROUND_TRIPS + others * TURN_ROUND_TRIPS) * world_round_trip_ns(world) / NS_PER_MS);
}

static bool serve(struct mix *mix, struct line *line)
{
    if (line->number != SITE_LINES - 1)
        return false;
    workers.travel_ms = travel_ms(mix->world);
    if (workers.is_counted && line->site->process->place == 0)
        delete_routes(line);
    else if (draw(2) == 0)
        workers_serve(mix->world, line);
    return true;
}

static bool has_occurred(const struct mix *mix)
{
    (void)mix;
    return workers.redeliveries > 0;
}

static bool has_settled(struct mix *mix)
{
    if (workers.fresh_job_ns > mix->backlog_ns)
        mix->backlog_ns = workers.fresh_job_ns;
    if (!workers.is_counted)
        return UNSETTLED("MQ-1 the queue of %d jobs is not drained", workers.count);
    return run.deleted == DELETIONS || UNSETTLED("PROGRESS %s does not succeed", deletions[run.deleted]);
}

const struct feature queues_feature = {.name = "queues",
                                       .evidence = "a job was given out a second time",
                                       .percent = 30,
                                       .lasts = true,
                                       .configure = configure,
                                       .serve = serve,
                                       .has_occurred = has_occurred,
                                       .has_settled = has_settled};
