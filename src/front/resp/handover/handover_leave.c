/* A front comes to rest (handover.h). */
#include "front/resp/block/block_state.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/handover/handover.h"
#include "front/resp/topics/topics.h"
#include "front/resp/tx/tx.h"
#include "front/resp/tx/tx_state.h"

void handover_leave(struct front *front)
{
    front->handover.leaves = true;
    front_wake_all(front); /* others have work before the process ends, too */
    park_wake_all(front, PARK_SPAN_WAIT);
}

bool handover_rests(const struct front *front)
{
    return front->handover.rests;
}

bool handover_has_partial_change(const struct front *front)
{
    for (uint32_t place = 0; place < front->place_count; place++) {
        const struct connection *connection = front->places[place].connection;
        if (connection != NULL && connection->errand != NULL && connection->errand->alone != NULL)
            return true;
    }
    return false;
}

static bool bring_to_rest(struct connection *connection)
{
    if (connection->wait != NULL)
        handover_withdraw_wait(connection);
    if (connection->may_get_pushes && connection->tie != 0) {
        /* What a service knows of it under GROUP.ASK ends with this start, and cannot be told again. */
        connection->front->access.handed_in |= connection->held;
        connection_end(connection);
    } else if (listener_count(connection, AUDIENCE_WATCHERS) > 0 || topic_is_heard_on(connection)) {
        connection_end(connection); /* views and messages of topics are in no log from which it could catch up */
    } else if (connection->coordinator != NULL && connection_unanswered(connection) == 0) {
        tx_abandon(connection); /* its next command would take effect by itself */
        connection_end(connection);
    } else if (connection->held && connection->blocks && connection->tie != 0 &&
               block_client_of(connection)->span_wait == NULL) {
        block_withdraw(connection); /* a wait over shards withdraws itself */
    }
    return connection_unanswered(connection) == 0 && connection->errand == NULL;
}

void handover_leave_turn(struct front *front)
{
    if (front->handover.rests)
        return;
    bool rests = true;
    for (uint32_t place = 0; place < front->place_count; place++) {
        struct connection *connection = front->places[place].connection;
        if (connection != NULL && !connection->broken)
            rests &= bring_to_rest(connection);
    }
    rests = rests && !handover_has_partial_change(front) && tx_of(front)->coordinators.first == NULL &&
            front_unbind_in_shards(front) && !front_binds_leases(front);
    front->handover.rests = rests;
    if (rests) /* nobody keeps the caches fresh until the next node runs */
        listen_invalidate_all(front);
}
