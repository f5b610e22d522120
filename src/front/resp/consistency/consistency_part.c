/* Where the front calls the part `consistency` (core/part.h). */
#include "front/resp/consistency/consistency.h"
#include "front/resp/core/front_foresee.h"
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

static enum front_outcome divert(struct front_call *call)
{
    enum front_outcome outcome;
    bool may_take = call->spec->kind == COMMAND_READ && consistency_is_weak(call->connection);
    return may_take && consistency_takes_read(call, call->group, &outcome) ? outcome : FRONT_PASSED;
}

static bool note_answer(struct connection *connection, uint32_t sequence, const struct answer *answer)
{
    (void)sequence;
    if (read_session_tracks(connection, answer->group) && answer->source != SOURCE_NONE)
        read_session_hear(connection, answer);
    return false;
}

static void foresee(struct connection *connection, struct span input)
{
    if (consistency_is_weak(connection))
        front_foresee_keys(connection, input);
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
    .attends_connection = consistency_is_weak,
    .gate[GATE_DIVERT] = divert,
    .foresee = foresee,
    .reads_here = consistency_read_here,
    .hear[ANSWER_ARRIVES] = note_answer,
    .hear_ask = read_session_hear_ask,
};
