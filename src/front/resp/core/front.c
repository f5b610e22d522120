/* The front (front.h): connections come and go; what stopped goes on.
 *
 * A connection stops parsing (it *stalls*) when its next command must wait: for its own unanswered requests, or for
 * room in the node's window. What was received of it is kept, the host is asked not to read more, and a connection that
 * can go on is in one of two lists, which front_turn works off: RUNNABLE, whose own answers have come, and ROOM, in the
 * order in which they found the window full. What waits for a time, or must be submitted again, is parked (park.h).
 * Nothing here waits, and nothing looks at all connections but the commands that list them; the sweep that finds idle
 * ones looks at a few a turn. */
#include "front/resp/core/front.h"

#include <stdio.h>

#include "base/array.h"
#include "base/panic.h"
#include "base/time.h"
#include "front/resp/cluster/cluster.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/settings/cluster_settings.h"
#include "front/resp/topics/topics.h"
#include "front/resp/members/membership.h"
#include "front/resp/routes/routes.h"
#include "front/resp/sentinel/sentinel.h"
#include "front/resp/tx/tx.h"
#include "node/node_admission.h"

enum {
    SWEEP_PLACES = 16,      /* connections looked at in a turn */
    PIECES_KEPT_MAX = 4096, /* places of arguments that are kept for the next use */
};
static const int64_t IDLE_NS = 2 * NS_PER_S;            /* then memory is given back */
static const int64_t TIMEOUT_LOOK_NS = 100 * NS_PER_MS; /* how often the sweep looks for idle clients */
static const int64_t HELD_UP_NS = 500 * NS_PER_MS;      /* between two such looks, then the process did not run */

const char front_full_error[] = "-ERR max number of clients reached\r\n";

void front_options_default(struct front_options *out)
{
    *out = (struct front_options){
        .clients_max = 10000,
        .value_bytes_max = UINT64_C(64) << 20,
        .query_bytes_max = UINT64_C(65) << 20,
        .output_bytes_max = UINT64_C(256) << 20,
        .pipeline_max = 1024,
    };
}

static uint64_t bounded(uint64_t value, uint64_t low, uint64_t high)
{
    return value < low ? low : value > high ? high : value;
}

static void options_bound(struct front *front)
{
    struct front_options *options = &front->options;
    /* A sequence number in a cookie has 24 bits, a place 20, and an argument's place in its command 32. */
    options->pipeline_max = (uint32_t)bounded(options->pipeline_max, 1, 1 << 20);
    _Static_assert(2 * FRONT_CLIENTS_MAX <= FRONT_PLACES_MAX, "there are places for closed connections too");
    options->clients_max = (uint32_t)bounded(options->clients_max, 1, FRONT_CLIENTS_MAX);
    front->limits = (struct request_limits){
        .value_bytes_max = bounded(options->value_bytes_max, 1, UINT32_MAX / 2),
        .query_bytes_max = bounded(options->query_bytes_max, 1024, UINT32_MAX / 4 * 3),
        .arguments_max = FRONT_ARGUMENTS_MAX,
    };
}

struct front *front_create(struct heap *heap, struct node *node, const struct front_options *options)
{
    struct front *front = heap_alloc_zero(heap, sizeof *front);
    if (front == NULL)
        return NULL;
    front->heap = heap;
    front->node = node;
    front->options = *options;
    front->plain_of = front_plain_of;
    front->control_of = front_control_of;
    options_bound(front);
    front->now_ns = front->started_ns = options->now_ns;
    front->wall_ns = options->wall_ns;
    front->free_place = UINT32_MAX;
    access_init(&front->access, &(struct access_setup){.heap = heap,
                                                       .node = node,
                                                       .door = options->number,
                                                       .users = &front->rights.users,
                                                       .now_ns = options->now_ns,
                                                       .clock_ns = options->host.clock_ns,
                                                       .clock_context = options->host.context});
    if (!outside_init(front) || !rights_init(front)) {
        outside_free(front);
        heap_free(heap, front);
        return NULL;
    }
    front->local_reads = (struct local_reads){.at_gateway = route_is_gateway(&front->access), .due_ns = INT64_MAX};
    park_init(front);
    reserve_init(front);
    front_stats_init(front);
    listening_init(front);
    front_commandlog_init(front);
    resp_scratch_init(&front->parse, heap);
    buffer_init(&front->value, heap);
    buffer_init(&front->text, heap);
    buffer_init(&front->other, heap);
    front->door = (struct node_door){.context = front,
                                     .number = options->number,
                                     .answer = front_answer,
                                     .ordered = front_ordered,
                                     .waits = outage_request_waits,
                                     .tied = front_tied,
                                     .tally = front_script_tally(front),
                                     .topics = &topic_door,
                                     .noticed = listen_noticed};
    node_set_door(node, &front->door);
    return front;
}

void front_destroy(struct front *front)
{
    for (uint32_t place = 0; place < front->place_count; place++) {
        struct connection *connection = front->places[place].connection;
        if (connection != NULL) {
            connection->pending = 0; /* the node goes too, and answers nobody any more */
            connection->tie = 0;
            connection_free(connection);
        }
    }
    routes_free(front);
    tx_free_all(front);
    outside_free(front);
    front_commandlog_free(front);
    front_histograms_free(front);
    sentinel_free(front);
    listening_free(front);
    rights_free(front);
    heap_free(front->heap, front->cluster_settings);
    resp_scratch_free(&front->parse);
    buffer_free(&front->value);
    buffer_free(&front->text);
    buffer_free(&front->other);
    access_free(&front->access);
    heap_free(front->heap, front->claims.list);
    heap_free(front->heap, front->probes.list);
    heap_free(front->heap, front->local_reads.copies);
    heap_free(front->heap, front->handover.marks);
    heap_free(front->heap, front->places);
    heap_free(front->heap, front);
}

/* ---- accepting ---- */

/* A free place; UINT32_MAX when there is none. */
static uint32_t place_take(struct front *front)
{
    uint32_t place = front->free_place;
    if (place != UINT32_MAX) {
        front->free_place = front->places[place].next_free;
        return place;
    }
    if (front->place_count == FRONT_PLACES_MAX)
        return UINT32_MAX;
    if (!array_reserve(front->heap, &front->places, &front->place_capacity, front->place_count + 1))
        return UINT32_MAX;
    front->places[front->place_count] = (struct connection_place){0};
    return front->place_count++;
}

static char *text_copy(struct heap *heap, const char *text)
{
    size_t size = text == NULL ? 0 : strlen(text);
    char *copy = heap_alloc(heap, size + 1);
    if (copy != NULL) {
        if (size > 0)
            memcpy(copy, text, size);
        copy[size] = '\0';
    }
    return copy;
}

static struct connection *connection_create(struct front *front)
{
    struct connection *connection = heap_alloc_zero(front->heap, sizeof *connection);
    if (connection == NULL)
        return NULL;
    uint32_t place = place_take(front);
    if (place == UINT32_MAX) {
        heap_free(front->heap, connection);
        return NULL;
    }
    struct connection_place *entry = &front->places[place];
    entry->connection = connection;
    entry->generation = entry->generation >= FRONT_GENERATION_MAX ? 1 : entry->generation + 1; /* never 0: nor is a
                                                                                                  cookie */
    connection->front = front;
    connection->caller = caller_begin(&front->access);
    connection->place = place;
    connection->generation = entry->generation;
    resp_parser_init(&connection->parser, front->heap);
    buffer_init(&connection->output, front->heap);
    buffer_init(&connection->blocking, front->heap);
    front_login_begin(connection);
    return connection;
}

struct connection *front_accept(struct front *front, const char *peer, const char *local, void *host_data)
{
    struct connection *connection =
        front->counters.clients < front->options.clients_max ? connection_create(front) : NULL;
    if (connection == NULL) {
        front->counters.refused_connections++;
        return NULL;
    }
    connection->host_data = host_data;
    connection->peer = text_copy(front->heap, peer);
    connection->local = text_copy(front->heap, local);
    if (connection->peer == NULL || connection->local == NULL) {
        connection_free(connection);
        front->counters.refused_connections++;
        return NULL;
    }
    if (front_leaves(front) || front->superseded)
        connection->lacks |= LACKS_SEAT;
    cluster_accept(connection);
    connection->created_ns = connection->active_ns = front->now_ns;
    front->counters.clients++;
    front->counters.connections++;
    limits_check_address(connection);
    return connection;
}

void front_disconnected(struct front *front, struct connection *connection)
{
    invariant(!connection->gone, "a connection is gone once");
    connection->gone = true;
    connection_break(connection);
    front_multi_free(connection);
    for (int list = 0; list < LIST_COUNT; list++)
        connection_list_remove(connection, (enum connection_list)list);
    park_abandon(connection);
    front->counters.clients--;
    if (connection->pending == 0)
        errand_release(connection);
}

/* ---- going on ---- */

static bool has_room(const struct front *front, const struct connection *connection)
{
    if (connection->stall == STALL_ADMISSION)
        return node_admits_update(front->node, connection->stall_group) && growth_lets_go_on(connection);
    return node_request_room(front->node, connection->stall_group, connection->stall == STALL_ROOM_READ);
}

/* A connection whose kind of request has no room keeps its place, and stops those behind it, so none is overtaken for
 * ever. One that awaits admission stops nobody: those of its group wait for the same, and the others need not. */
static void resume_with_room(struct front *front)
{
    const struct connection *passed = NULL;
    for (;;) {
        bool goes_on = passed != NULL && connection_is_in(passed, LIST_ROOM); /* a command may have killed it */
        struct connection *connection = goes_on ? passed->links[LIST_ROOM].next : front->queues[LIST_ROOM].first;
        if (connection != NULL && has_room(front, connection)) {
            connection_list_remove(connection, LIST_ROOM);
            connection->active_ns = front->now_ns; /* it was not read while it waited */
            front_resume(connection);
        } else if (connection != NULL && connection->stall == STALL_ADMISSION) {
            passed = connection;
        } else {
            return;
        }
    }
}

/* Those that found no room go first: they have waited longest. */
static void resume_all(struct front *front)
{
    struct connection *connection;
    resume_with_room(front);
    while ((connection = connection_list_take(front, LIST_RUNNABLE)) != NULL)
        front_resume(connection);
}

static void resume_with_memory(struct connection *connection)
{
    if (connection->deferred > 0)
        defer_resume(connection);
    if (connection->stall == STALL_MEMORY && !connection->broken)
        front_resume(connection);
}

static bool has_soft_limit(const struct front *front)
{
    return front->listening.limits[LIMIT_NORMAL].soft_bytes != 0;
}

static void sweep(struct front *front)
{
    for (uint32_t i = 0; i < SWEEP_PLACES && i < front->place_count; i++) {
        front->sweep_place = (front->sweep_place + 1) % front->place_count;
        struct connection *connection = front->places[front->sweep_place].connection;
        if (connection == NULL || connection->broken || connection->arrival != NULL)
            continue;
        int64_t idle_ns = front->now_ns - connection->active_ns;
        if (idle_ns > IDLE_NS)
            connection_shrink(connection);
        bool is_held = connection->stall == STALL_TIME || connection->stall == STALL_USERS ||
                       connection_is_in(connection, LIST_ROOM) || connection_is_in(connection, LIST_MEMORY);
        if (front->client_timeout_ns > 0 && idle_ns > front->client_timeout_ns && !is_held &&
            connection_unanswered(connection) == 0 && !connection->may_get_pushes && !connection->of_route &&
            !connection->embedded && !listener_only_hears(connection))
            connection_end(connection);
        if (has_soft_limit(front))
            listen_limits_check_normal(connection);
    }
}

/* Clients are not idle while the process does not run. What they have sent meanwhile is still unread, or was noted
 * with the time of the turn before. */
static void excuse_silence(struct front *front, int64_t missed_ns)
{
    for (uint32_t place = 0; place < front->place_count; place++)
        if (front->places[place].connection != NULL)
            front->places[place].connection->active_ns += missed_ns;
}

bool front_turn(struct front *front, int64_t now_ns, int64_t wall_ns)
{
    cluster_follow_leaders(front, front->now_ns);
    if (front->client_timeout_ns > 0 && now_ns - front->now_ns > HELD_UP_NS)
        excuse_silence(front, now_ns - front->now_ns - TIMEOUT_LOOK_NS);
    front->now_ns = now_ns;
    front->wall_ns = wall_ns;
    bool requested = front->access.handed_in;
    access_begin_turn(&front->access, now_ns);
    cluster_settings_turn(front);
    front_look_at_memory(front);
    growth_turn(front);
    front_rates_turn(front);
    if (front->audit.scripted != 0)
        audit_claim(front, NULL, NULL);
    rights_turn(front);
    front_upkeep_turn(front);
    front_leaving_turn(front);
    if (now_ns >= front->sentinel_ns)
        sentinel_turn(front);
    front_pause_turn(front);
    front_latency_turn(front);
    if (front->handover.arrives)
        handover_arrive_turn(front);
    reserve_turn(front, resume_with_memory);
    ask_turn(&front->access);
    if (now_ns >= front->local_reads.due_ns)
        freshness_turn(front);
    park_turn(front);
    tx_turn(front, requested || front->access.handed_in);
    outside_turn(front);
    resume_all(front);
    if (front->handover.leaves)
        handover_leave_turn(front);
    listening_turn(front);
    routes_turn(front);
    sweep(front);
    limits_check_memory(front);
    front_shrink_scratch(front);
    if (front->parse.capacity > PIECES_KEPT_MAX)
        resp_scratch_free(&front->parse);
    return front->access.handed_in;
}

int64_t front_next_timer_ns(const struct front *front)
{
    if (front->queues[LIST_RUNNABLE].first != NULL)
        return front->now_ns; /* its answers have left since the turn */
    if (listen_keys_over(front))
        return front->now_ns;
    int64_t next = park_next_ns(front);
    if (ask_next_ns(&front->access) < next)
        next = ask_next_ns(&front->access);
    if (front->local_reads.due_ns < next)
        next = front->local_reads.due_ns;
    if (front->listening.flow_until_ns > 0 && front->listening.flow_until_ns < next)
        next = front->listening.flow_until_ns;
    if (reserve_next_ns(front) < next)
        next = reserve_next_ns(front);
    if (tx_next_ns(front) < next)
        next = tx_next_ns(front);
    if (outside_next_ns(front) < next)
        next = outside_next_ns(front);
    if (front->listening.order.round_end_ns != 0 && front->listening.order.round_end_ns < next)
        next = front->listening.order.round_end_ns;
    if (routes_next_ns(front) < next)
        next = routes_next_ns(front);
    if (cluster_settings_next_ns(front) < next)
        next = cluster_settings_next_ns(front);
    if (rights_next_ns(front) < next)
        next = rights_next_ns(front);
    if (front->handover.patience_ns != 0 && front->handover.patience_ns < next)
        next = front->handover.patience_ns;
    if (front->access.leaving.count > 0 && front->leaving_look_ns < next)
        next = front->leaving_look_ns;
    if (front->sentinel != NULL && front->sentinel_ns < next)
        next = front->sentinel_ns;
    if (front->upkeep_ns > front->now_ns && front->upkeep_ns < next)
        next = front->upkeep_ns;
    if ((front->client_timeout_ns > 0 || has_soft_limit(front)) && front->counters.clients > 0 &&
        front->now_ns + TIMEOUT_LOOK_NS < next)
        next = front->now_ns + TIMEOUT_LOOK_NS;
    return next;
}

static struct connection *take_for_host(struct front *front, enum connection_list list)
{
    struct connection *connection;
    while ((connection = connection_list_take(front, list)) != NULL && connection->of_route)
        ;
    return connection;
}

struct connection *front_next_ready(struct front *front)
{
    return take_for_host(front, LIST_READY);
}

struct connection *front_next_resumed(struct front *front)
{
    return take_for_host(front, LIST_RESUMED);
}

const struct front_counters *front_counters(const struct front *front)
{
    return &front->counters;
}
