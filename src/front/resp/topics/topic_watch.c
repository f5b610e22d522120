/* The views of groups and topics (topics.h), as this node has them: so they can be asked for where nothing else works.
 * A watcher stands on an audience under the name that it gave. */
#include "front/resp/core/front_text.h"
#include "front/resp/topics/topics.h"
#include "node/capabilities.h"

static const char no_group[] = "ERR this node knows no group of that name; GROUP.LIST names those that there are";

static bool group_named(const struct front *front, struct span name, uint32_t *group)
{
    const struct directory_group *listed = directory_find(node_directory(front->node), name);
    struct topic topic;
    *group = listed != NULL ? listed->number : kv_topic_named(node_topics(front->node), name, &topic) ? NODE_TOPICS : 0;
    return *group != 0 || span_equal(name, span_string("default"));
}

/* NULL, or the error. */
static const char *view_named(const struct front *front, struct span name, struct view_now *out)
{
    uint32_t group;
    if (!node_can(front->node)->see_progress)
        return "ERR a gateway is in no view: ask a node";
    if (!group_named(front, name, &group))
        return no_group;
    return node_view_now(front->node, group, out) ? NULL : "ERR this node is no member of that group: ask one";
}

static void put_members(struct buffer *out, const struct view_now *view)
{
    (void)reply_array(out, view->member_count);
    for (uint32_t i = 0; i < view->member_count; i++)
        (void)reply_integer(out, view->members[i]);
}

static void put_view(struct buffer *out, const struct view_now *view)
{
    front_print(out, "%%5\r\n$8\r\ninstance\r\n:%u\r\n$6\r\nnumber\r\n:%llu\r\n$7\r\nmembers\r\n", view->instance,
                (unsigned long long)view->number);
    put_members(out, view);
    front_print(out, "$7\r\norderer\r\n:%u\r\n$5\r\nworks\r\n:%d\r\n", view->orderer, view->works);
}

static void answer_view(struct front_call *call, struct buffer *reply,
                        void (*put)(struct buffer *, const struct view_now *))
{
    struct view_now view;
    const char *error = view_named(call->front, call_argument(call, 1), &view);
    if (error != NULL)
        (void)reply_error(reply, error);
    else
        put(reply, &view);
}

void front_group_view(struct front_call *call, struct buffer *reply)
{
    answer_view(call, reply, put_view);
}

void front_group_view_members(struct front_call *call, struct buffer *reply)
{
    answer_view(call, reply, put_members);
}

/* ---- watching ---- */

/* Three elements, like a message, so that clients for subscribers pass it on. */
static struct buffer *push_begin(struct front *front, const char *kind, struct span name)
{
    struct buffer *push = listening_push_begin(front);
    (void)reply_append(push, span_string(">3\r\n"));
    (void)reply_bulk(push, span_string(kind));
    (void)reply_bulk(push, name);
    return push;
}

static void push_view(struct connection *connection, struct span name, const struct view_now *view)
{
    struct buffer *push = push_begin(connection->front, "view", name);
    put_view(push, view);
    listener_push(connection, buffer_span(push));
}

void topic_view_changed(void *context, uint32_t changed)
{
    struct front *front = context;
    struct audience_walk walk = audience_from(&front->listening.audiences[AUDIENCE_WATCHERS], 0);
    struct view_now view;
    uint32_t group;
    for (struct audience_entry entry; audience_next(&walk, &entry);)
        if (group_named(front, entry.name, &group) && group == changed && node_view_now(front->node, group, &view))
            push_view(front->places[entry.place].connection, entry.name, &view);
}

/* Like SUBSCRIBE, these answer with a push. */
enum front_outcome front_group_watch(struct front_call *call)
{
    struct connection *connection = call->connection;
    struct span name = call_argument(call, 1);
    struct view_now view;
    if (connection_unanswered(connection) > 0)
        return front_stall(connection, &for_answers);
    const char *error = listen_refusal(connection);
    if (error != NULL || (error = view_named(call->front, name, &view)) != NULL)
        return front_group_error(call, error);
    if (!listener_join(connection, AUDIENCE_WATCHERS, name))
        return FRONT_DONE;
    connection_acknowledge(connection);
    push_view(connection, name, &view);
    return FRONT_DONE;
}

enum front_outcome front_group_unwatch(struct front_call *call)
{
    struct connection *connection = call->connection;
    if (connection_unanswered(connection) > 0)
        return front_stall(connection, &for_answers);
    if (listen_refusal(connection) != NULL)
        return front_group_error(call, listen_refusal(connection));
    listener_leave(connection, AUDIENCE_WATCHERS, call_argument(call, 1));
    struct buffer *push = push_begin(call->front, "unwatch", call_argument(call, 1));
    (void)reply_integer(push, listener_count(connection, AUDIENCE_WATCHERS));
    connection_acknowledge(connection);
    listener_push(connection, buffer_span(push));
    return FRONT_DONE;
}
