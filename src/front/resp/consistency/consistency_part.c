/* Where the front calls the part `consistency` (core/part.h). */
#include "front/resp/consistency/consistency_state.h"
#include "front/resp/consistency/read_session.h"

static bool init(struct front *front)
{
    *local_reads_of(front) = (struct local_reads){.due_ns = INT64_MAX};
    return true;
}

static void free_state(struct front *front)
{
    heap_free(front->heap, local_reads_of(front)->copies);
}

static int64_t next_ns(const struct front *front)
{
    return local_reads_of(front)->due_ns;
}

static void turn(struct front *front)
{
    if (front->now_ns >= next_ns(front))
        freshness_turn(front);
}

static bool is_idle(const struct front *front)
{
    return next_ns(front) == INT64_MAX;
}

static void free_session(struct connection *connection)
{
    heap_free(connection->front->heap, connection->session);
    connection->session = NULL;
}

static size_t session_bytes(const struct connection *connection)
{
    return read_session_memory(connection->session);
}

const struct front_part consistency_front_part = {
    .name = "consistency",
    .front_size = sizeof(struct local_reads),
    .init = init,
    .free = free_state,
    .turn[PHASE_SUBMITS] = turn,
    .next_ns = next_ns,
    .is_idle = is_idle,
    .on_connection[CONNECTION_FREED] = free_session,
    .connection_bytes = session_bytes,
};
