/* PUBLISH to a topic, and what its messages mean to subscribers (topics.h). They subscribe as to any channel, through
 * the log of `default`, and stand on the same audiences. */
#include "front/resp/topics/topics.h"

enum front_outcome topic_publish(struct front_call *call, const struct topic *topic)
{
    struct connection *connection = call->connection;
    if (!front_may_submit(connection, NODE_TOPICS, false))
        return FRONT_STALL;
    bool ok;
    uint32_t sequence = connection_slot_add(connection, SLOT_UPDATE, MEANING_PLAIN, &ok);
    if (!ok) {
        connection_break(connection);
        return FRONT_DONE;
    }
    const char *error = node_publish(call->front->node, topic, call_argument(call, 1), call_argument(call, 2),
                                     connection_cookie(connection, sequence));
    if (error == NULL) {
        front_submitted(connection, NODE_TOPICS, true);
        listen_show_own(call);
        return FRONT_DONE;
    }
    call->rejected = true;
    buffer_clear(&call->front->value);
    (void)reply_error(&call->front->value, error);
    connection_answer(connection, sequence, buffer_span(&call->front->value));
    return FRONT_DONE;
}

bool topic_is_heard_on(const struct connection *connection)
{
    for (unsigned kind = 0; kind < AUDIENCE_KINDS; kind++)
        for (uint32_t place = 0; place < listener_count(connection, kind); place++)
            if (topic_is_heard_by(connection->front, kind, listener_name(connection, kind, place)))
                return true;
    return false;
}

static void message(void *front, const struct command *command)
{
    listen_message(front, command);
}

static void missed(void *context)
{
    struct front *front = context;
    for (uint32_t place = 0; place < front->place_count; place++) {
        struct connection *connection = front->places[place].connection;
        if (connection != NULL && !connection_closing(connection) && topic_is_heard_on(connection))
            connection_end(connection);
    }
}

const struct topic_door topic_door = {.message = message, .view = topic_view_changed, .missed = missed};
