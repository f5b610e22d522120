/* Connections that a service knows, so that it can answer them later and push to them (contract/speech.h).
 *
 * What follows such a request waits for its answer, unless both subscribe. */
#include "front/resp/block/block_state.h"

static struct connection *find(const struct front *front, uint64_t tie)
{
    uint32_t place = tie & ((1U << ACCESS_TIE_PLACE_BITS) - 1);
    struct connection *connection = place < front->place_count ? front->places[place].connection : NULL;
    return connection != NULL && connection->tie == tie ? connection : NULL;
}

void front_tied(void *context, uint64_t tie, enum tie_news news, struct span bytes)
{
    struct connection *connection = find(context, tie);
    if (connection == NULL)
        return;
    switch (news) {
    case TIE_NEWS_HELD:
        connection->held = true;
        hurry_stop(connection);
        block_client_of(connection)->held_ns = front_clock_ns(connection->front, connection->front->now_ns);
        if (connection->blocks)
            reserve_release(connection, connection_slot(connection, connection->tail - 1));
        listener_release(connection);
        connection_list_add(connection, LIST_RESUMED);
        if (connection->over || connection->ending)
            connection_end(connection);
        break;
    case TIE_NEWS_SERVED:
        /* What its own command has changed is told behind the answer, as if it had not waited. */
        if ((command_by_op(connection->last_op)->flags & CMD_WRITE) != 0)
            listener_defer(connection, connection->tail - 1);
        break;
    case TIE_NEWS_PUSH:
        connection_push(connection, bytes);
        break;
    case TIE_NEWS_CUT:
        connection_end(connection);
        front_untie(connection);
        break;
    }
}
