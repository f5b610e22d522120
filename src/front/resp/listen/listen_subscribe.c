/* Subscribers (listening.h). Their commands go through the log of `default` (service/kv/listen), and the audiences
 * follow as these are delivered: so just those get a message whom its PUBLISH has counted. */
#include "front/resp/listen/cluster_events.h"
#include "front/resp/core/front_directory.h"
#include "front/resp/core/front_text.h"
#include "front/resp/handover/handover_client.h"
#include "front/resp/listen/listen_events.h"
#include "node/node_members.h"
#include "service/kv/call/kv_glob.h"

bool listener_may_hear(const struct connection *connection, unsigned topic_kind, struct span name)
{
    const struct known_user *user = connection->caller.user;
    return !user->restricted || user_may_hear(user->selectors, name, topic_kind == TOPIC_PATTERN);
}

bool topic_is_heard_by(const struct front *front, unsigned kind, struct span name)
{
    struct kv *topics = node_topics(front->node);
    struct topic topic;
    if (kind == AUDIENCE_WATCHERS)
        return kv_topic_named(topics, name, &topic);
    return kind == TOPIC_PATTERN ? kv_topics_may_match(topics, name)
                                 : kind == TOPIC_CHANNEL && kv_topic_of(topics, name, &topic);
}

/* A node that joins or leaves the cluster gets no messages of topics. */
static bool would_miss(const struct front *front, unsigned kind, struct span name)
{
    uint32_t self = node_id(front->node);
    return topic_is_heard_by(front, kind, name) && !route_is_member(&front->access, 0, self) &&
           !node_follows(front->node, self);
}

void listen_subscribed(struct connection *asker, const struct command *notice)
{
    struct span name = notice_argument(notice, 0), confirmation = notice_argument(notice, 1);
    if (!listener_subscribes(asker))
        cluster_note_subscriber(asker);
    if (notice->op == NOTICE_SUBSCRIBED && !listener_may_hear(asker, notice->flags, name))
        connection_break(asker); /* the right was taken away while the command was on its way */
    else if (notice->op == NOTICE_SUBSCRIBED && would_miss(asker->front, notice->flags, name))
        connection_break(asker);
    else if (notice->op == NOTICE_SUBSCRIBED)
        (void)listener_join(asker, notice->flags, name);
    else
        listener_leave(asker, notice->flags, name);
    if (confirmation.size > 0 && handover_client_of(asker)->arrival == NULL)
        listener_push(asker, confirmation);
}

static struct span message_of(struct front *front, const struct command *notice, const struct span *pattern)
{
    struct buffer *push = listening_push_begin(front);
    (void)reply_append(push, span_string(pattern != NULL                ? ">4\r\n$8\r\npmessage\r\n"
                                         : notice->flags == TOPIC_SHARD ? ">3\r\n$8\r\nsmessage\r\n"
                                                                        : ">3\r\n$7\r\nmessage\r\n"));
    if (pattern != NULL)
        (void)reply_bulk(push, *pattern);
    (void)reply_bulk(push, notice_argument(notice, 0));
    (void)reply_bulk(push, notice_argument(notice, 1));
    return buffer_span(push);
}

/* Nobody can forge an event of Sentinel by publishing it. A route reads a message from the spool if its notice has a
 * third argument (service/kv/route/kv_spool.h). */
static void tell(struct connection *subscriber, const struct command *notice, struct span message)
{
    bool is_left = notice->flags == TOPIC_CHANNEL &&
                   cluster_leaves_event(subscriber, notice_argument(notice, 0), notice_argument(notice, 1));
    if (!is_left && !listener_is_local(subscriber) && !(subscriber->of_route && notice->argc > 2))
        listener_push(subscriber, message);
}

static void tell_patterns(struct front *front, const struct command *notice)
{
    struct span channel = notice_argument(notice, 0), pattern = {0}, message = {0};
    struct audience_walk walk = audience_from(&front->listening.audiences[TOPIC_PATTERN], 0);
    bool matches = false;
    for (struct audience_entry entry; audience_next(&walk, &entry);) {
        if (pattern.data == NULL || !span_equal(pattern, entry.name)) {
            pattern = entry.name;
            matches = kv_glob_match(pattern, channel);
            if (matches)
                message = message_of(front, notice, &pattern);
        }
        if (matches)
            tell(front->places[entry.place].connection, notice, message);
    }
}

void listen_message(struct front *front, const struct command *notice)
{
    struct audience_walk walk = audience_under(&front->listening.audiences[notice->flags], notice_argument(notice, 0));
    struct span message = {0};
    for (struct audience_entry entry; audience_next(&walk, &entry);) {
        if (message.size == 0)
            message = message_of(front, notice, NULL);
        tell(front->places[entry.place].connection, notice, message);
    }
    if (notice->flags == TOPIC_CHANNEL)
        tell_patterns(front, notice);
}

bool listen_allows(const struct front_call *call, struct buffer *reply)
{
    uint16_t op = call->spec->op;
    if (call->connection->resp3 || !listener_subscribes(call->connection) || front_op_subscribes(op) || op == OP_PING ||
        op == OP_QUIT || op == OP_RESET || op == OP_GROUP_WATCH || op == OP_GROUP_UNWATCH)
        return true;
    front_print(reply,
                "-ERR Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in "
                "this context\r\n",
                call->spec->name);
    return false;
}

bool front_may_subscribe(const struct front_call *call)
{
    struct connection *connection = call->connection;
    if (listener_is_local(connection) && listen_refusal(connection) == NULL) {
        /* The group must know all its subscriptions, in order to count and to end them. */
        if (connection_unanswered(connection) > 0)
            front_stall(connection, &for_answers);
        else
            connection_tell_parts(connection, CONNECTION_UNKNOWN_SUBSCRIBER);
        return false;
    }
    listen_order_expect(call);
    if (connection_unanswered(connection) == 0 && !listener_subscribes(connection) &&
        listen_flow_holds(connection, AUDIENCE_SUBSCRIBERS))
        return false;
    if (connection_unanswered(connection) == 0 || listen_may_follow(connection, call->spec))
        return !events_hold_subscription(call) && front_may_submit(connection, 0, false);
    front_stall(connection, &for_answers);
    return false;
}

struct slot *front_submit_subscribing(struct front_call *call)
{
    struct front *front = call->front;
    struct connection *connection = call->connection;
    const char *error = listen_refusal(connection);
    if (error == NULL && !node_speaks(front->node, 0))
        error = "ERR subscriptions need a protocol with quorums for the group default";
    if (error == NULL && front->other.size + NODE_TIED_EXTRA_SIZE > front->access.command_bytes_max)
        error = "ERR command larger than the limit command_bytes_max";
    if (error == NULL && (front->other.size == 0 || !listener_join(connection, AUDIENCE_SUBSCRIBERS, span_string(""))))
        error = "OOM no memory left to hold the request";
    uint32_t updates = connection->caller.updates;
    if (error != NULL)
        front_group_error(call, error);
    else
        front_submit_tied(call, 0);
    if (connection->caller.updates == updates)
        return NULL;
    connection->listener->changing = true;
    return connection_slot(connection, connection->tail - 1);
}

enum front_outcome front_subscribe(struct front_call *call)
{
    if (!front_may_subscribe(call))
        return FRONT_STALL;
    buffer_clear(&call->front->other);
    /* It follows only other subscriptions, which no transaction can hold back. */
    uint16_t flags = front_flags(call->connection) & (uint16_t)~KV_FLAG_FOLLOWS;
    (void)front_encode(&call->front->other, call->spec->op, flags, &call->words, 1);
    struct slot *slot = front_submit_subscribing(call);
    if (slot != NULL) {
        slot->meaning = MEANING_PLAIN;
        slot->silent = false; /* its answer is a push */
    }
    return FRONT_DONE;
}
