/* Where the front calls the part `tx` (core/part.h). */
#include "front/resp/tx/drive/drive.h"
#include "front/resp/shards/all_shards.h"
#include "front/resp/tx/tx.h"
#include "front/resp/tx/tx_do.h"
#include "front/resp/tx/tx_state.h"

static void free_state(struct front *front)
{
    tx_free_all(front);
    outside_free(front);
}

static void turn(struct front *front)
{
    tx_turn(front, front->requested || front->access.handed_in);
    outside_turn(front);
}

static int64_t next_ns(const struct front *front)
{
    return front_earlier_ns(tx_next_ns(front), outside_next_ns(front));
}

static bool is_idle(const struct front *front)
{
    return tx_of(front)->coordinators.first == NULL && tx_of(front)->outside == NULL;
}

static void resume_deferred(struct connection *connection)
{
    if (connection->deferred > 0)
        defer_resume(connection);
}

static enum front_outcome take(struct front_call *call)
{
    if (call->connection->coordinator == NULL || !tx_takes(call))
        return FRONT_PASSED;
    return shard_script_may_be_missing(call) ? shard_script_spread(call, call->front->dispatch) : tx_command(call);
}

static enum front_outcome route(struct front_call *call)
{
    uint16_t op = call->spec->op;
    if ((op != OP_SCRIPT_KILL && op != OP_FUNCTION_KILL) || front_multi_collects(call) ||
        !drive_kill_long_scripts(call->front))
        return FRONT_PASSED;
    connection_answer_new(call->connection, span_string("+OK\r\n"));
    return FRONT_DONE;
}

const struct front_part tx_front_part = {
    .name = "tx",
    .front_size = sizeof(struct tx_front),
    .init = outside_init,
    .free = free_state,
    .turn[PHASE_SUBMITS] = turn,
    .next_ns = next_ns,
    .is_idle = is_idle,
    .on_connection[CONNECTION_REFUSED] = tx_refused,
    .on_connection[CONNECTION_HAS_MEMORY] = resume_deferred,
    .on_connection[CONNECTION_FREED] = tx_abandon,
    .admit = tx_do_admit,
    .take = take,
    .route = route,
};
