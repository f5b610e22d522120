/* Which routes run at this node (routes.h). */
#include "base/time.h"
#include "front/resp/routes/route_runner.h"
#include "front/resp/routes/routes_state.h"
#include "node/node_maxmemory.h"
#include "node/node_members.h"
#include "node/node_topics.h"

static const int64_t REOPEN_NS = NS_PER_S;

/* ---- one route ---- */

/* Returns the copy of both, and moves `at` behind it. */
static struct span copy_to(uint8_t **at, const char *prefix, struct span bytes)
{
    struct span head = span_string(prefix), copy = span_of(*at, head.size + bytes.size);
    memcpy(*at, head.data, head.size);
    memcpy(*at + head.size, bytes.data, bytes.size);
    *at += copy.size;
    return copy;
}

/* NULL: the heap is full. */
static struct route_runner *runner_create(struct front *front, const struct route *route)
{
    size_t size = strlen(ROUTE_INBOX_PREFIX ROUTE_OUTBOX_PREFIX) + 2 * route->name.size + route->record.size;
    struct route_runner *runner = heap_alloc_zero(front->heap, sizeof *runner + size);
    if (runner == NULL)
        return NULL;
    uint8_t *at = runner->bytes;
    struct span inbox = copy_to(&at, ROUTE_INBOX_PREFIX, route->name);
    runner->outbox = copy_to(&at, ROUTE_OUTBOX_PREFIX, route->name);
    runner->front = front;
    runner->route = route_of(span_from(inbox, strlen(ROUTE_INBOX_PREFIX)), copy_to(&at, "", route->record));
    runner->queue = route->source.kind == ROUTE_QUEUE ? runner->route.source.name : inbox;
    runner->taken.heap = runner->converted.heap = runner->outcome.heap = runner->cause.heap = front->heap;
    return runner;
}

/* What it has taken is ready again when the leases end. */
static void close_pump(struct route_runner *runner)
{
    route_line_close(&runner->pump);
    buffer_free(&runner->taken);
    buffer_free(&runner->converted);
    buffer_free(&runner->outcome);
    buffer_free(&runner->cause);
}

static void close_source(struct route_runner *runner)
{
    route_mqtt_stop_listening(runner);
    route_line_close(&runner->listener);
    route_line_close(&runner->feeder);
}

/* Sets the time to 0 if it has come. */
static bool is_due(const struct front *front, int64_t *time_ns)
{
    if (*time_ns <= front->now_ns)
        *time_ns = 0;
    return *time_ns == 0;
}

static void hear_confirmation(const struct ask *ask, const struct answer *answer)
{
    struct front *front = ask->context;
    for (struct route_runner *runner = routes_of(front)->runners; runner != NULL; runner = runner->next) {
        if (runner->rule != RULE_ASKED || runner->asked_ns != (int64_t)ask->note)
            continue;
        runner->rule = answer->kind == ANSWER_VALUE ? RULE_CONFIRMED : RULE_UNCONFIRMED;
        runner->rests_until_ns = answer->kind == ANSWER_VALUE ? 0 : front->now_ns + REOPEN_NS;
    }
}

/* A node that has restarted or was cut off goes through old rules while it catches up, even if it leads. A route of
 * those must neither move messages nor end a session at the broker. After this read, such a runner is gone. */
static void ask_confirmation(struct route_runner *runner)
{
    struct front *front = runner->front;
    struct buffer command = {.heap = front->heap};
    runner->asked_ns = front->now_ns;
    if (access_compose(&command, OP_PING, NULL, 0) &&
        ask_begin(&front->access, &(struct ask){.read = true,
                                                .command = buffer_span(&command),
                                                .done = hear_confirmation,
                                                .context = front,
                                                .note = (uint64_t)runner->asked_ns}))
        runner->rule = RULE_ASKED;
    else
        runner->rests_until_ns = front->now_ns + REOPEN_NS;
    buffer_free(&command);
}

static void pump_turn(struct route_runner *runner)
{
    bool is_awake = is_due(runner->front, &runner->rests_until_ns), is_open = runner->pump.connection != NULL;
    if (!is_open && !is_awake)
        return;
    if ((is_open || route_pump_open(runner)) && route_pump(runner))
        return;
    close_pump(runner);
    runner->rests_until_ns = runner->front->now_ns + REOPEN_NS;
}

static void source_turn(struct route_runner *runner)
{
    const struct route_kind_of_end *source = &route_ends[runner->route.source.kind];
    if (source->feed == NULL || !is_due(runner->front, &runner->listens_again_ns))
        return;
    bool is_open = runner->feeder.connection != NULL ||
                   (route_line_open(&runner->feeder, runner->front, runner->route.db) && source->listen(runner));
    if (is_open && source->feed(runner) && !route_line_has_ended(&runner->feeder))
        return;
    close_source(runner);
    runner->listens_again_ns = runner->front->now_ns + REOPEN_NS;
}

static void target_turn(struct route_runner *runner)
{
    const struct route_kind_of_end *target = &route_ends[runner->route.target.kind];
    if (target->pass_on == NULL || !is_due(runner->front, &runner->publisher.again_ns) || target->pass_on(runner))
        return;
    route_outbox_close(runner, false);
    runner->publisher.again_ns = runner->front->now_ns + REOPEN_NS;
}

/* ---- all of them ---- */

bool routes_find_rule(const struct kv *rules, struct span name, struct route *out)
{
    for (uint64_t rank = 0; kv_route_at(rules, rank, out); rank++)
        if (span_equal(out->name, name))
            return true;
    return false;
}

static bool has_same_source(const struct route *one, const struct route *other)
{
    return one->source.kind == other->source.kind && span_equal(one->source.name, other->source.name);
}

/* The leader of `default`, or 0 while this front runs no routes. */
static uint32_t leader_for_routes(const struct front *front)
{
    struct node_group_status first;
    bool may_run = front->options.number == 0 && !front->handover.leaves && node_group_status(front->node, 0, &first) &&
                   !first.adopting;
    return may_run ? first.member.orderer : 0;
}

/* A session at the broker ends if the rules no longer need it, and not because another node takes over. */
static void end_runners(struct route_runner *first, const struct kv *rules)
{
    for (struct route_runner *runner = first, *next; runner != NULL; runner = next) {
        struct route heir;
        uint32_t leader = rules != NULL ? leader_for_routes(runner->front) : 0;
        bool stays_here = leader != 0 && route_runs_here(runner->front, &runner->route, leader);
        bool has_heir = stays_here && routes_find_rule(rules, runner->route.name, &heir);
        next = runner->next;
        close_pump(runner);
        close_source(runner);
        route_mqtt_disconnect(runner->front, &runner->subscriber.connection,
                              stays_here && (!has_heir || !has_same_source(&heir, &runner->route)));
        route_outbox_close(runner, stays_here && (!has_heir || heir.target.kind != runner->route.target.kind));
        heap_free(runner->front->heap, runner);
    }
}

/* Takes the runner of that route out of a list, if it has one. */
static struct route_runner *take_runner(struct route_runner **link, const struct route *route)
{
    while (*link != NULL &&
           !(span_equal((*link)->route.name, route->name) && span_equal((*link)->route.record, route->record)))
        link = &(*link)->next;
    struct route_runner *runner = *link;
    if (runner != NULL)
        *link = runner->next;
    return runner;
}

_Static_assert(ROUTES_MAX <= 64, "a set of routes is one word");

/* A bit for the rank of each route that is to run here. */
static uint64_t own_routes(const struct front *front, const struct kv *rules)
{
    const struct directory *directory = node_directory(front->node);
    uint32_t leader = leader_for_routes(front);
    uint64_t own = 0;
    struct route route;
    if (leader == 0 || directory->count == 0 || directory_is_sharded(directory)) /* they all run at one node */
        return leader == node_id(front->node) ? UINT64_MAX : 0;
    for (uint64_t rank = 0; kv_route_at(rules, rank, &route); rank++)
        own |= (uint64_t)route_runs_here(front, &route, leader) << rank;
    return own;
}

/* Routes that have not changed go on undisturbed. If the heap is full, the next turn tries again. */
static void follow_rules(struct front *front, const struct kv *rules, uint64_t version, uint64_t own)
{
    struct route_runner *former = routes_of(front)->runners;
    struct route route;
    routes_of(front)->runners = NULL;
    routes_of(front)->version = version;
    routes_of(front)->own = own;
    for (uint64_t rank = 0; own != 0 && kv_route_at(rules, rank, &route); rank++) {
        if ((own >> rank & 1) == 0)
            continue;
        struct route_runner *runner = take_runner(&former, &route);
        if (runner == NULL && (runner = runner_create(front, &route)) == NULL) {
            routes_of(front)->version = UINT64_MAX;
            continue;
        }
        runner->next = routes_of(front)->runners;
        routes_of(front)->runners = runner;
    }
    end_runners(former, rules);
}

void routes_turn(struct front *front)
{
    const struct kv *rules = node_topics(front->node);
    uint64_t version = kv_routes_version(rules), own = version != 0 ? own_routes(front, rules) : 0;
    if (version != routes_of(front)->version || own != routes_of(front)->own)
        follow_rules(front, rules, version, own);
    for (struct route_runner *runner = routes_of(front)->runners; runner != NULL; runner = runner->next) {
        if (runner->rule == RULE_UNCONFIRMED && is_due(front, &runner->rests_until_ns))
            ask_confirmation(runner);
        if (runner->rule != RULE_CONFIRMED)
            continue;
        target_turn(runner);
        pump_turn(runner);
        source_turn(runner);
    }
    if (routes_of(front)->link != NULL)
        route_mqtt_turn(front);
}

/* The listener is left out: its messages may wait for the feeder, and otherwise come in a turn. */
int64_t routes_next_ns(const struct front *front)
{
    int64_t next_ns = routes_of(front)->link != NULL ? route_mqtt_next_ns(front) : INT64_MAX;
    for (const struct route_runner *runner = routes_of(front)->runners; runner != NULL; runner = runner->next) {
        if (route_line_has_news(&runner->pump) || route_line_has_news(&runner->feeder) ||
            route_line_has_news(&runner->publisher.line) || route_line_has_ended(&runner->listener))
            return front->now_ns;
        const int64_t times[] = {runner->rests_until_ns, runner->listens_again_ns, runner->publisher.again_ns,
                                 route_channel_next_ns(runner)};
        for (size_t i = 0; i < sizeof times / sizeof *times; i++)
            next_ns = times[i] != 0 && times[i] < next_ns ? times[i] : next_ns;
    }
    return next_ns;
}

void routes_free(struct front *front)
{
    for (struct route_runner *runner = routes_of(front)->runners; runner != NULL; runner = runner->next) {
        runner->pump.connection = runner->listener.connection = NULL;
        runner->feeder.connection = runner->publisher.line.connection = NULL;
    }
    end_runners(routes_of(front)->runners, NULL);
    if (routes_of(front)->link != NULL)
        route_mqtt_free(front);
}
