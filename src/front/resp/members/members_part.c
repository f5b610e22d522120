/* Where the front calls the part `members` (core/part.h). */
#include "front/resp/members/members_state.h"
#include "front/resp/members/membership.h"

static int64_t next_ns(const struct front *front)
{
    return front->access.leaving.count > 0 ? members_of(front)->leaving_look_ns : INT64_MAX;
}

static void accepted(struct connection *connection)
{
    if (front_leaves(connection->front) || members_of(connection->front)->superseded)
        connection_lack(connection, LACKS_SEAT);
}

static enum front_outcome admit(struct front_call *call)
{
    const char *elsewhere = (call->connection->lacks & LACKS_SEAT) != 0 ? front_send_away(call) : NULL;
    return elsewhere != NULL ? front_refuse(call, elsewhere) : FRONT_PASSED;
}

static bool is_idle(const struct front *front)
{
    return !route_rosters_changed(&front->access);
}

static bool attends_connection(const struct connection *connection)
{
    return (connection->lacks & LACKS_SEAT) != 0;
}

const struct front_part members_front_part = {
    .name = "members",
    .front_size = sizeof(struct members_state),
    .turn[PHASE_ASKS] = front_leaving_turn,
    .next_ns = next_ns,
    .is_idle = is_idle,
    .on_connection[CONNECTION_ACCEPTED] = accepted,
    .gate[GATE_ADMIT] = admit,
    .attends_connection = attends_connection,
};
