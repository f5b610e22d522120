/* Where the front calls the part `rights` (core/part.h). */
#include "base/compare.h"
#include "front/resp/rights/rights_etcd.h"
#include "front/resp/rights/rights_sessions.h"
#include "front/resp/rights/rights_state.h"

static void log_out(struct connection *connection)
{
    rights_bind(connection, &connection->front->rights.nobody);
}

static void free_login(struct connection *connection)
{
    heap_free(connection->front->heap, connection->user_name);
    heap_free(connection->front->heap, login_of(connection)->hash);
    connection->user_name = NULL;
    *login_of(connection) = (struct login){0};
}

static enum front_outcome admit(struct front_call *call)
{
    struct front *front = call->front;
    bool stranger = front_login_missing(call->connection);
    if (rights_waits(call))
        return FRONT_STALL;
    if (stranger && (call->spec->flags & CMD_NO_AUTH) == 0) {
        front_login_demand(front, "NOAUTH Authentication required.", &front->value);
        return front_refuse_value(call);
    }
    buffer_clear(&front->other);
    if (((call->connection->lacks & LACKS_FREEDOM) != 0 && !rights_allow(call, &front->other)) ||
        !rights_allow_past_etcd(call, &front->other))
        return front_refuse_with(call, buffer_span(&front->other));
    return FRONT_PASSED;
}

static void free_all(struct front *front)
{
    rights_sessions_free(front);
    rights_free(front);
}

static void turn(struct front *front)
{
    rights_turn(front);
    rights_sessions_turn(front);
}

static int64_t next_ns(const struct front *front)
{
    return earlier(rights_next_ns(front), rights_sessions_next_ns(front));
}

static bool is_idle(const struct front *front)
{
    return rights_are_idle(front) && rights_sessions_are_idle(front);
}

static bool attends_connection(const struct connection *connection)
{
    return (connection->lacks & (LACKS_LOGIN | LACKS_FREEDOM)) != 0;
}

const struct front_part rights_front_part = {
    .name = "rights",
    .front_size = sizeof(struct session_sweep),
    .connection_size = sizeof(struct login),
    .init = rights_init,
    .free = free_all,
    .turn[PHASE_ASKS] = turn,
    .next_ns = next_ns,
    .is_idle = is_idle,
    .on_connection[CONNECTION_MADE] = front_login_begin,
    .on_connection[CONNECTION_ACCEPTED] = limits_check_address,
    .on_connection[CONNECTION_EMBEDDED] = front_login_begin,
    .on_connection[CONNECTION_BROKEN] = log_out,
    .on_connection[CONNECTION_FREED] = free_login,
    .gate[GATE_ADMIT] = admit,
    .attends_op = rights_etcd_may_close,
    .attends_connection = attends_connection,
};
