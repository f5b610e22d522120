/* The workers of a queue (workers.h). */
#include "lab/world/sites/workers.h"

#include "access/broker_link.h"
#include "base/panic.h"
#include "service/broker/broker.h"
#include "service/directory/directory.h"

enum { OPEN_MAX = 8, LEASE_MS = 500 };

enum worker_request { CREATES, SUBSCRIBES, ROUTES, PUTS, TAKES, SETTLES, DOES, COUNTS, LOOKS };

struct worker {
    enum worker_request request;
    uint32_t awaited; /* answers, of which the last counts */
    int job, attempt;
    bool outdated;  /* a later attempt was known when it asked */
    bool misplaced; /* its node has refused the job, because the counters are served elsewhere */
    char receipt[64];
    int64_t wakes_ns; /* when it goes on with its receipt; 0: it has none */
};

struct workers_state workers;

void workers_begin(enum workers_mode mode)
{
    size_t size = sizeof *workers.list * WORLD_NODES_MAX * SITE_LINES;
    workers = (struct workers_state){.mode = mode, .list = sites_map(workers.list, size, size)};
    workers.spans = mode == TWO_GROUPS || workers_are_routed();
}

/* ---- judging ---- */

static void judge_taken(struct world *world, struct worker *worker, const char *text)
{
    if (sscanf(text, "*6 $%*d %63s $%*d %d :%*d :%d", worker->receipt, &worker->job, &worker->attempt) != 3)
        return;
    struct workers_job *job = &workers.jobs[worker->job];
    uint64_t bit = worker->attempt < 64 ? UINT64_C(1) << worker->attempt : 0;
    if ((job->attempts & bit) != 0)
        world_fail(world, "MQ-3", "attempt %d at job %d was given out twice", worker->attempt, worker->job);
    if (job->latest == 0)
        workers.fresh_job_ns = world->now_ns;
    job->attempts |= bit;
    worker->misplaced = false;
    job->latest = worker->attempt > job->latest ? worker->attempt : job->latest;
    workers.redeliveries += worker->attempt > 1;
    workers.dead_letters += worker->attempt > 2;
    bool sleeps = !world->healed && random_chance(&sites.random, 1, 6);
    worker->wakes_ns = world->now_ns + (sleeps ? random_between(&sites.random, 1, 3 * LEASE_MS) * NS_PER_MS : 0);
}

static void judge_done(struct world *world, const struct worker *worker, const char *text)
{
    int count;
    if (sscanf(text, "*%*d :%d", &count) != 1)
        return;
    if (count != 1)
        world_fail(world, "MQ-5", "job %d was done %d times", worker->job, count);
    if (worker->outdated && workers.mode != CARELESS)
        world_fail(world, "MQ-3", "attempt %d at job %d was acknowledged late", worker->attempt, worker->job);
}

/* Without shards, a node that is not in the counters' group can take jobs, but can never do them. If its worker just
 * dropped a job, that would cost a whole lease, and the same worker might take it again each time. */
static void heed_refusal(const struct world *world, struct worker *worker, const char *text)
{
    static const char not_served[] = "-CROSSGROUP group 'a' is not served here";
    if (strncmp(text, "-MOVED", 6) == 0 || strncmp(text, not_served, sizeof not_served - 1) == 0) {
        worker->misplaced = true;
        worker->wakes_ns = world->now_ns;
    }
}

static void judge_figures(struct world *world, const char *text)
{
    int ready, delayed, leased, dead, added;
    if (sscanf(text, "*14 $5 ready :%d $7 delayed :%d $6 leased :%d $4 dead :%d $3 age :%*d $5 added :%d", &ready,
               &delayed, &leased, &dead, &added) != 5)
        return;
    if (added > workers.count)
        world_fail(world, "BK-1", "%d jobs have become %d messages", workers.count, added);
    workers.is_empty |= ready + delayed + leased + dead == 0 && added == workers.count;
}

static void judge(struct world *world, struct worker *worker, const char *text)
{
    int number, sum;
    workers.refusals += strncmp(text, "-STALE", 6) == 0;
    workers.has_route |= worker->request == ROUTES && text[0] == '+';
    if (worker->request == PUTS && text[0] == ':') {
        workers.jobs[worker->job].put = true;
    } else if (worker->request == TAKES) {
        judge_taken(world, worker, text);
    } else if (worker->request == DOES) {
        judge_done(world, worker, text);
    } else if (worker->request == LOOKS) {
        judge_figures(world, text);
    } else if (worker->request == COUNTS && sscanf(text, "*2 :%d :%d", &number, &sum) == 2) {
        workers.is_counted = true;
        if (number != workers.count || sum != workers.count)
            world_fail(world, number != workers.count ? "MQ-1" : "MQ-5", "of %d jobs, %d were done, %d times in all",
                       workers.count, number, sum);
    }
}

/* ---- asking ---- */

bool workers_are_routed(void)
{
    return workers.mode == ROUTED || workers.mode == BRIDGED;
}

static const char *counters(void)
{
    return workers.mode == TWO_GROUPS ? "a:#" : "#";
}

static void say(struct worker *worker, enum worker_request request, uint32_t answers)
{
    worker->request = request;
    worker->awaited = answers;
}

static void use_receipt(const struct world *world, struct line *line, struct worker *worker)
{
    uint64_t choice = worker->misplaced ? 4 : random_below(&sites.random, world->healed ? 4 : 6);
    worker->outdated = workers.jobs[worker->job].latest > worker->attempt;
    worker->wakes_ns = choice == 5 ? world->now_ns : 0;
    if (choice >= 4) {
        say(worker, SETTLES, 1);
        line_say(line, choice == 4 ? "QUEUE.NACK #q %s DELAY 50\n" : "QUEUE.EXTEND #q %s LEASE 700\n", worker->receipt);
    } else if (workers.mode == CARELESS) {
        say(worker, DOES, 4);
        line_say(line, "QUEUE.ACK #q %s\nMULTI\nHINCRBY %s %d 1\nEXEC\n", worker->receipt, counters(), worker->job);
    } else if (choice == 0) {
        say(worker, DOES, 1);
        line_say(line,
                 "EVAL \"return {redis.call('hincrby', KEYS[1], ARGV[1], 1), redis.call('queue.ack', KEYS[2], "
                 "ARGV[2])}\" 2 %s #q %d %s\n",
                 counters(), worker->job, worker->receipt);
    } else {
        say(worker, DOES, 4);
        line_say(line, "MULTI\nHINCRBY %s %d 1\nQUEUE.ACK #q %s\nEXEC\n", counters(), worker->job, worker->receipt);
    }
}

static void put(struct line *line, struct worker *worker, int job)
{
    worker->job = job;
    say(worker, PUTS, 1);
    if (workers_are_routed())
        line_say(line, "ONCE j%d QUEUE.PUT a:#q %d\n", job, job);
    else
        line_say(line, "ONCE j%d QUEUE.PUT #q %d PRIORITY %d DELAY %d ATTEMPTS 2\n", job, job, job % 3, job % 4 * 100);
}

/* What is published before the route has subscribed does not reach it. */
static bool sees_subscriber(const struct node *node)
{
    const struct directory_group *group = directory_find(node_directory(node), span_string(BROKER_GROUP));
    return group != NULL && node_hosts(node, group->number) &&
           broker_has_filter(node_service(node, group->number), span_string("jobs"));
}

static void ask(const struct world *world, struct line *line, struct worker *worker)
{
    int unsure = 0, untaken = 0;
    while (unsure < workers.count && workers.jobs[unsure].put)
        unsure++;
    for (int job = 0; job < workers.count; job++)
        untaken += workers.jobs[job].latest == 0;
    uint64_t choice = random_below(&sites.random, 8);
    workers.has_group |= directory_find(node_directory(line->site->process->node), span_string("a")) != NULL;
    if (workers.mode == BRIDGED && !workers.has_subscriber)
        workers.has_subscriber = sees_subscriber(line->site->process->node);
    if (workers.spans && workers.mode != BRIDGED && !workers.has_group) {
        say(worker, CREATES, 1);
        line_say(line, "GROUP.CREATE a PROTOCOL %s PREFIX a:\n", world->options.protocol->name);
    } else if (workers.mode == ROUTED && !workers.has_route) {
        say(worker, ROUTES, 1);
        line_say(line, "ROUTE.SET jobs FROM QUEUE a:#q TO QUEUE #q\n");
    } else if (workers.mode == BRIDGED && !workers.has_subscriber) { /* first, so it subscribes before any job comes */
        say(worker, SUBSCRIBES, 1);
        line_say(line, "ROUTE.SET in FROM MQTT jobs TO QUEUE #q\n");
    } else if (workers.mode == BRIDGED && !workers.has_route) {
        say(worker, ROUTES, 1);
        line_say(line, "ROUTE.SET out FROM QUEUE a:#q TO MQTT jobs\n");
    } else if (workers.is_empty) {
        say(worker, COUNTS, 1);
        line_say(line,
                 "EVAL \"local all, sum = redis.call('hvals', KEYS[1]), 0 for _, n in ipairs(all) do sum = sum + n end "
                 "return {#all, sum}\" 1 %s\n",
                 counters());
    } else if (choice < 2 && unsure < workers.count) {
        put(line, worker, unsure);
    } else if (choice < 3 && !world->healed && (untaken < OPEN_MAX || workers_are_routed()) &&
               workers.count < WORKERS_JOBS_MAX) {
        put(line, worker, workers.count++);
    } else if (choice < 3 && world->healed && unsure == workers.count) {
        say(worker, LOOKS, 1);
        line_say(line, "QUEUE.INFO #q\n");
    } else {
        say(worker, TAKES, 1);
        line_say(line, choice < 5 ? "QUEUE.GET #q LEASE %d WAIT 400 %s\n" : "QUEUE.POLL #q LEASE %d %s\n",
                 LEASE_MS + workers.travel_ms, random_chance(&sites.random, 1, 3) ? "DEAD" : "");
    }
}

void workers_serve(struct world *world, struct line *line)
{
    struct worker *worker = &workers.list[line->site->process->place * SITE_LINES + line->number];
    for (char text[SITE_ANSWER_SIZE]; line_hear(line, text);) {
        invariant(worker->awaited > 0, "a worker gets no more replies than it has sent requests");
        if (worker->request == DOES && workers.mode == TWO_GROUPS)
            heed_refusal(world, worker, text);
        if (--worker->awaited == 0)
            judge(world, worker, text);
    }
    if (line_connects(line))
        worker->awaited = 0; /* a receipt is not bound to its connection */
    if (!line_is_open(line) || worker->awaited > 0 || workers.is_counted)
        return;
    if (worker->wakes_ns == 0 && random_chance(&sites.random, 1, 3))
        ask(world, line, worker);
    else if (worker->wakes_ns != 0 && worker->wakes_ns <= world->now_ns)
        use_receipt(world, line, worker);
}
