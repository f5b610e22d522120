/* Where the front calls the part `tx` (core/part.h). */
#include "front/resp/core/front_wrapper.h"
#include "front/resp/tx/drive/drive.h"
#include "front/resp/shards/all_shards.h"
#include "front/resp/tx/span_wait.h"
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

static void freed(struct connection *connection)
{
    span_wait_free(connection);
    tx_abandon(connection);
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

static bool may_have_patterns(uint16_t op)
{
    return op == OP_SORT || op == OP_SORT_RO || command_wraps(op);
}

static bool may_run_script(const struct command_spec *spec)
{
    return spec->group == GROUP_SCRIPTING || command_wraps(spec->op);
}

static bool attends_op(const struct command_spec *spec)
{
    return may_have_patterns(spec->op) || may_run_script(spec) || spec->op == OP_ONCE_ACK;
}

static bool attends_connection(const struct connection *connection)
{
    return connection->coordinator != NULL || connection->gathers || connection->leads > 0;
}

static enum front_outcome span_groups(struct front_call *call)
{
    if (call->connection->gathers)
        return front_stall(call->connection, &for_answers);
    return tx_spans(call) ? tx_span_call(call) : FRONT_PASSED;
}

static enum front_outcome look_beyond_group(struct front_call *call)
{
    if (call->connection->gathers)
        return stretch_join(call);
    if ((may_have_patterns(call->spec->op) && tx_spans(call)) ||
        (may_run_script(call->spec) && tx_script_has_strayed(call)))
        return tx_span_call(call);
    return call->spec->op == OP_ONCE_ACK && tx_ack_may_span(call, call->group) ? tx_ack(call, call->group)
                                                                               : FRONT_PASSED;
}

static enum front_outcome lead_stretch(struct front_call *call)
{
    bool leads = call->connection->leads > 0 && connection_unanswered(call->connection) == 0;
    return leads && stretch_takes(call, call->group) ? stretch_add(call, call->group) : FRONT_PASSED;
}

static enum front_outcome begin_stretch(struct front_call *call)
{
    bool changes_group = call->connection->caller.group != call->group && call->connection->pending > 0;
    return changes_group && stretch_takes(call, call->group) ? stretch_add(call, call->group) : FRONT_PASSED;
}

static bool lifts_barrier(struct connection *connection, const struct command_spec *spec)
{
    return connection->gathers && stretch_suits(spec);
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
    .on_connection[CONNECTION_DEFERS] = defer_go_on,
    .on_connection[CONNECTION_HAS_MEMORY] = resume_deferred,
    .on_connection[CONNECTION_FREED] = freed,
    .gate[GATE_ADMIT] = tx_do_admit,
    .gate[GATE_TAKE] = take,
    .gate[GATE_ROUTE] = route,
    .attends_op = attends_op,
    .attends_connection = attends_connection,
    .gate[GATE_NO_GROUP] = span_groups,
    .gate[GATE_GROUP] = look_beyond_group,
    .gate[GATE_DIVERT] = lead_stretch,
    .gate[GATE_BEHIND] = begin_stretch,
    .lifts_barrier = lifts_barrier,
    .hear[ANSWER_DOUBTED] = defer_hears,
};
