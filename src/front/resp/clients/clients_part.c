/* The part `clients` (core/part.h): pauses, and the *sweep*, which looks at a few connections a turn, takes memory back
 * from idle ones, and closes those that are idle or slow for too long. */
#include "base/time.h"
#include "front/resp/clients/clients_state.h"
#include "front/resp/handover/handover_client.h"

enum { SWEEP_PLACES = 16 };                             /* connections looked at in a turn */
static const int64_t IDLE_NS = 2 * NS_PER_S;            /* then memory is given back */
static const int64_t TIMEOUT_LOOK_NS = 100 * NS_PER_MS; /* how often the sweep looks for idle clients */
static const int64_t HELD_UP_NS = 500 * NS_PER_MS;      /* between two such looks, then the process did not run */

static bool has_soft_limit(const struct front *front)
{
    return front->listening.limits[LIMIT_NORMAL].soft_bytes != 0;
}

static bool closes_clients(const struct front *front)
{
    return front->client_timeout_ns > 0 || has_soft_limit(front);
}

static void sweep(struct front *front)
{
    struct clients_state *clients = clients_of(front);
    if (clients->sweep_left == 0) {
        if (front->now_ns < clients->sweep_ns && !closes_clients(front))
            return;
        clients->sweep_left = front->place_count;
        clients->sweep_ns = front->now_ns + TIMEOUT_LOOK_NS;
    }
    for (uint32_t i = 0; i < SWEEP_PLACES && i < front->place_count; i++) {
        clients->sweep_place = (clients->sweep_place + 1) % front->place_count;
        clients->sweep_left -= clients->sweep_left > 0;
        struct connection *connection = front->places[clients->sweep_place].connection;
        if (connection == NULL || connection->broken || handover_client_of(connection)->arrival != NULL)
            continue;
        int64_t idle_ns = front->now_ns - connection->active_ns;
        if (idle_ns > IDLE_NS)
            connection_shrink(connection);
        bool is_held = (connection->stall.reason != NULL && connection->stall.reason->excuses_silence) ||
                       connection_is_in(connection, LIST_MEMORY);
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

static void begin_turn(struct front *front)
{
    int64_t gap_ns = front->now_ns - front->last_turn_ns;
    if (front->client_timeout_ns > 0 && gap_ns > HELD_UP_NS)
        excuse_silence(front, gap_ns - TIMEOUT_LOOK_NS);
    if (clients_of(front)->writes_paused_ns <= front->now_ns)
        clients_of(front)->writes_paused_ns = 0;
}

static void end_turn(struct front *front)
{
    sweep(front);
    limits_check_memory(front);
}

static int64_t next_ns(const struct front *front)
{
    return closes_clients(front) && front->counters.clients > 0 ? front->now_ns + TIMEOUT_LOOK_NS : INT64_MAX;
}

static void free_wishes(struct connection *connection)
{
    heap_free(connection->front->heap, client_wishes_of(connection)->library_name);
    heap_free(connection->front->heap, client_wishes_of(connection)->library_version);
}

static enum front_outcome admit(struct front_call *call)
{
    int64_t paused_ns = front_paused_until_ns(call);
    return paused_ns != 0 ? front_postpone(call->connection, paused_ns) : FRONT_PASSED;
}

static bool is_idle(const struct front *front)
{
    return clients_of(front)->sweep_left == 0 && !closes_clients(front) && front->rights.memory.limit == 0;
}

static int64_t look_ns(const struct front *front)
{
    return front_earlier_ns(clients_of(front)->sweep_ns,
                            clients_of(front)->writes_paused_ns != 0 ? clients_of(front)->writes_paused_ns : INT64_MAX);
}

static bool attends_all(const struct front *front)
{
    return clients_of(front)->writes_paused_ns != 0;
}

static void check_memory(struct connection *connection)
{
    limits_check_memory(connection->front);
}

const struct front_part clients_front_part = {
    .name = "clients",
    .front_size = sizeof(struct clients_state),
    .connection_size = sizeof(struct client_wishes),
    .turn[PHASE_LOOKS] = begin_turn,
    .turn[PHASE_ENDS] = end_turn,
    .next_ns = next_ns,
    .is_idle = is_idle,
    .look_ns = look_ns,
    .on_connection[CONNECTION_FREED] = free_wishes,
    .gate[GATE_ADMIT] = admit,
    .attends_all = attends_all,
    .on_connection[CONNECTION_RECEIVED] = check_memory,
};
