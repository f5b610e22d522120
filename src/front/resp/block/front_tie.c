/* Connections that a service knows, so that it can answer them later and push to them (contract/speech.h); GROUP.ASK.
 *
 * What follows such a request waits for its answer, unless both subscribe. GROUP.ASK also waits for those before it,
 * so the answer that makes a connection listen is in its output before the first push. */
#include "front/resp/block/block_state.h"
#include "front/resp/core/front_directory.h"
#include "front/resp/groups/front_lesson.h"
#include "service/registry.h"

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

enum front_outcome front_submit_tied(struct front_call *call, uint32_t group)
{
    struct front *front = call->front;
    struct connection *connection = call->connection;
    bool ok;
    uint32_t sequence = connection_slot_add(connection, SLOT_UPDATE, MEANING_WRITE, &ok);
    if (!ok)
        return front_group_error(call, "OOM no memory left to hold the request");
    connection_slot(connection, sequence)->only_reads = call->spec->kind == COMMAND_READ;
    if (connection->tie == 0)
        connection->tie = access_new_tie(&front->access, connection->place);
    connection->barrier = true;
    if ((front_op_subscribes(call->spec->op) ? node_request_listening : node_request_tied)(
            front->node, group, connection->tie, buffer_span(&front->other), connection_cookie(connection, sequence)))
        front_submitted(connection, group, true);
    else
        connection_answer(connection, sequence, span_string("-BUSY commands of 16 MiB wait at this node\r\n"));
    return FRONT_DONE;
}

static bool takes_words(const struct front *front, uint32_t group)
{
    struct node_group_status status;
    if (!node_speaks(front->node, group))
        return false;
    if (node_group_status(front->node, group, &status))
        return !status.spec->service->speaks_on_demand;
    return !service_find(directory_find_number(node_directory(front->node), group)->service)->speaks_on_demand;
}

enum front_outcome front_group_ask(struct front_call *call)
{
    struct front *front = call->front;
    struct span name = call_argument(call, 1);
    if (connection_unanswered(call->connection) > 0)
        return front_stall(call->connection, &for_answers);
    const struct directory_group *listed = directory_find(node_directory(front->node), name);
    if (listed == NULL && !span_equal(name, span_string("default")))
        return front_group_error(call, "ERR there is no group of that name; GROUP.LIST names those that there are");
    uint32_t group = listed != NULL ? listed->number : 0;
    const char *error = front_reach(call->connection, group, name);
    if (error != NULL)
        return front_group_error(call, error);
    if (listed != NULL && lesson_has_commands(listed))
        return lesson_ask(call, listed);
    if (!takes_words(front, group))
        return front_group_error(call,
                                 "ERR that group takes no words here: it needs a service such as desk, a protocol "
                                 "with quorums, and to be asked at a node, not a gateway");
    if (front_encoded_size(&call->words, 2) > SPEECH_BYTES_MAX)
        return front_group_error(call, "ERR the words of GROUP.ASK are over the limit of 32 KiB");
    if (!front_may_submit(call->connection, group, false))
        return FRONT_STALL;
    buffer_clear(&front->other);
    if (!front_encode(&front->other, OP_GROUP_ASK, 0, &call->words, 2))
        return front_group_error(call, "OOM no memory left to hold the request");
    call->connection->may_get_pushes = true;
    return front_submit_tied(call, group);
}
