/* Sentinel's events (sentinel.h), which a node publishes to its own subscribers.
 *
 * A subscription to events must work without a quorum, so it does not go through the log. The connection joins the
 * usual audiences, but not AUDIENCE_SUBSCRIBERS (listener_is_local). If it subscribes to something else later, it
 * becomes an ordinary subscriber, and goes on getting the events. */
#include "front/resp/core/front_directory.h"
#include "front/resp/core/front_text.h"
#include "front/resp/sentinel/sentinel.h"
#include "front/resp/sentinel/sentinel_state.h"
#include "service/kv/call/kv_glob.h"

/* ---- subscriptions ---- */

/* Redis' and Valkey's events without their sign. Clients subscribe to many that never happen here. */
static bool is_event_name(struct span name)
{
    /* clang-format off */
    static const char *const names[] = {
        "switch-master", "sdown", "odown", "slave", "sentinel", "reboot", "new-epoch", "tilt", "monitor",
        "reset-master", "dup-sentinel", "sentinel-address-switch", "sentinel-address-update", "config-update-from",
        "role-change", "convert-to-slave", "fix-slave-config", "try-failover", "vote-for-leader", "elected-leader",
        "selected-slave", "promoted-slave", "slave-reconf-sent", "slave-reconf-inprog", "slave-reconf-done",
        "replica-reconf-done", "redirect-to-master", "failover-detected", "failover-end", "failover-end-for-timeout",
        "failover-state-select-slave", "failover-state-send-slaveof-noone", "failover-state-wait-promotion",
        "failover-state-reconf-slaves", "failover-abort-not-elected", "failover-abort-no-good-slave",
    };
    /* clang-format on */
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (span_equal(name, span_string(names[i])))
            return true;
    return false;
}

static bool is_event_after(const char *sign, struct span name)
{
    size_t size = strlen(sign);
    return name.size > size && memcmp(name.data, sign, size) == 0 &&
           is_event_name(span_of(name.data + size, name.size - size));
}

/* A pattern counts only if it cannot match an application's channel. node-redis asks for one without its sign. */
static bool names_events(unsigned kind, struct span name)
{
    return is_event_after("+", name) || is_event_after("-", name) ||
           (kind == TOPIC_PATTERN && (is_event_after("[-+]", name) || is_event_after("[+-]", name) ||
                                      span_equal(name, span_string("switch-master"))));
}

static unsigned kind_of(uint16_t op)
{
    return op == OP_PSUBSCRIBE || op == OP_PUNSUBSCRIBE ? TOPIC_PATTERN : TOPIC_CHANNEL;
}

bool sentinel_takes(const struct front_call *call)
{
    const struct connection *connection = call->connection;
    uint16_t op = call->spec->op;
    bool stranger = (connection->lacks & LACKS_LOGIN) != 0;
    if (front_multi_open(connection) || connection->coordinator != NULL || connection->embedded ||
        (stranger && call->front->options.sentinel_login))
        return false;
    if (op != OP_SUBSCRIBE && op != OP_PSUBSCRIBE)
        return (op == OP_UNSUBSCRIBE || op == OP_PUNSUBSCRIBE || op == OP_PING) && listener_is_local(connection);
    for (uint32_t place = 1; place < call->words.count; place++)
        if (!names_events(kind_of(op), call_argument(call, place)))
            return false;
    return listener_count(connection, AUDIENCE_SUBSCRIBERS) == 0;
}

/* `change` is what the command is about to do to the number of subscriptions. */
static void confirm(const struct front_call *call, const struct span *name, int change)
{
    struct connection *connection = call->connection;
    struct buffer *push = listening_push_begin(call->front);
    (void)reply_append(push, span_string(">3\r\n"));
    (void)reply_bulk(push, span_string(call->spec->name));
    (void)(name != NULL ? reply_bulk(push, *name) : reply_null(push));
    (void)reply_integer(push, (int64_t)listener_count(connection, TOPIC_CHANNEL) +
                                  listener_count(connection, TOPIC_PATTERN) + change);
    listener_push(connection, buffer_span(push));
}

static void unsubscribe_all(const struct front_call *call, unsigned kind)
{
    if (listener_count(call->connection, kind) == 0)
        confirm(call, NULL, 0);
    while (listener_count(call->connection, kind) > 0) {
        struct span name = listener_name(call->connection, kind, 0);
        confirm(call, &name, -1);
        listener_leave(call->connection, kind, name);
    }
}

enum front_outcome sentinel_subscription(struct front_call *call)
{
    struct connection *connection = call->connection;
    uint16_t op = call->spec->op;
    if (op == OP_PING)
        return front_execute_plain(call, call->front->plain_of(op));
    if (connection_unanswered(connection) > 0)
        return front_stall(connection, &for_answers);
    if (sentinel_look(call->front) == NULL)
        return front_group_error(call, "OOM no memory left to hold the request");
    if (call->words.count == 1)
        unsubscribe_all(call, kind_of(op));
    /* The words are gone once the connection has broken. */
    for (uint32_t place = 1; place < call->words.count && !connection->broken; place++) {
        struct span name = call_argument(call, place);
        if (op == OP_UNSUBSCRIBE || op == OP_PUNSUBSCRIBE)
            listener_leave(connection, kind_of(op), name);
        else if (!listener_join(connection, kind_of(op), name))
            break;
        confirm(call, &name, 0);
    }
    return FRONT_DONE;
}

/* An application that subscribes to `*` expects no events, unless it uses Sentinel. */
static bool pattern_hears(const struct connection *connection, struct span pattern)
{
    return sentinel_knows_client(connection) || names_events(TOPIC_PATTERN, pattern);
}

bool sentinel_is_heard_on(const struct connection *connection)
{
    for (uint32_t place = 0; place < listener_count(connection, TOPIC_PATTERN); place++)
        if (kv_glob_match(listener_name(connection, TOPIC_PATTERN, place), span_string("+switch-master")))
            return true;
    return listener_is_local(connection);
}

/* ---- publishing ---- */

struct event_facts {
    const char *channel;
    const char *role;                 /* of the node that it is about; NULL: the master is no longer that of `before` */
    const struct sentinel_node *node; /* NULL: the master */
    const struct sentinel_view *before, *now;
};

static void print_address(struct buffer *out, struct sentinel_address address, char between)
{
    front_print(out, " %.*s%c%.*s", (int)address.host.size, (const char *)address.host.data, between,
                (int)address.port.size, (const char *)address.port.data);
}

/* Addresses differ from client to client. False: the event does not concern this one. */
static bool print_event(const struct connection *connection, const struct event_facts *event, struct span name,
                        struct buffer *out)
{
    const struct sentinel_node *master = sentinel_master(connection, event->now);
    if (master == NULL)
        return false;
    if (event->role == NULL) {
        const struct sentinel_node *former = sentinel_master(connection, event->before);
        if (former == NULL || former->number == master->number)
            return false;
        front_print(out, "%.*s", (int)name.size, (const char *)name.data);
        print_address(out, sentinel_address(connection, former), ' ');
    } else if (event->node == NULL) {
        front_print(out, "master %.*s", (int)name.size, (const char *)name.data);
    } else {
        struct sentinel_address address = sentinel_address(connection, event->node);
        char id[SENTINEL_ID_SIZE];
        sentinel_id(event->node->number, id);
        if (address.port.size == 0)
            return false;
        front_print(out, "%s", event->role);
        if (strcmp(event->role, "slave") == 0)
            print_address(out, address, ':');
        else
            front_print(out, " %s", id);
        print_address(out, address, ' ');
        front_print(out, " @ %.*s", (int)name.size, (const char *)name.data);
    }
    print_address(out, sentinel_address(connection, master), ' ');
    return true;
}

static bool is_one_word(struct span name)
{
    for (size_t i = 0; i < name.size; i++)
        if (name.data[i] <= ' ')
            return false;
    return true;
}

/* One message for each name of the master. Clients split it at spaces, which the cluster's name may have. */
static void push_event(struct connection *connection, const struct span *pattern, const struct event_facts *event)
{
    struct front *front = connection->front;
    struct span name;
    for (uint32_t place = 0; (name = sentinel_name(front, place)).size > 0; place++) {
        if (!is_one_word(name))
            continue;
        buffer_clear(&front->text);
        if (!print_event(connection, event, name, &front->text))
            return;
        struct buffer *push = listening_push_begin(front);
        (void)reply_append(push, span_string(pattern != NULL ? ">4\r\n$8\r\npmessage\r\n" : ">3\r\n$7\r\nmessage\r\n"));
        if (pattern != NULL)
            (void)reply_bulk(push, *pattern);
        (void)reply_bulk(push, span_string(event->channel));
        (void)reply_bulk(push, buffer_span(&front->text));
        listener_push(connection, buffer_span(push));
    }
}

static void publish(struct front *front, const char *channel, const char *role, const struct sentinel_node *node)
{
    const struct event_facts event = {channel, role, node, &sentinel_of(front)->sentinel->before,
                                      &sentinel_of(front)->sentinel->view};
    struct audience_entry entry;
    struct audience_walk walk = audience_under(&front->listening.audiences[TOPIC_CHANNEL], span_string(channel));
    while (audience_next(&walk, &entry))
        push_event(front->places[entry.place].connection, NULL, &event);
    walk = audience_from(&front->listening.audiences[TOPIC_PATTERN], 0);
    struct span pattern = {0};
    for (bool matches = false; audience_next(&walk, &entry);) {
        if (pattern.data == NULL || !span_equal(pattern, entry.name)) { /* equal patterns follow each other */
            pattern = entry.name;
            matches = kv_glob_match(pattern, span_string(channel));
        }
        if (matches && pattern_hears(front->places[entry.place].connection, pattern))
            push_event(front->places[entry.place].connection, &pattern, &event);
    }
}

/* As in Redis, all replicas are announced again after a switch. */
static void publish_node(struct front *front, const struct sentinel_node *node, bool switched)
{
    const struct sentinel_node *was = sentinel_find(&sentinel_of(front)->sentinel->before, node->number);
    bool was_up = was == NULL || was->up;
    if (sentinel_is_replica(node, &sentinel_of(front)->sentinel->view.master)) {
        if (was == NULL || switched)
            publish(front, "+slave", "slave", node);
        if (node->up != (was_up || switched))
            publish(front, node->up ? "-sdown" : "+sdown", "slave", node);
    }
    if (node->number == node_id(front->node) || node->only_reads)
        return;
    if (was == NULL)
        publish(front, "+sentinel", "sentinel", node);
    if (node->up != was_up)
        publish(front, node->up ? "-sdown" : "+sdown", "sentinel", node);
}

void sentinel_publish_changes(struct front *front)
{
    const struct sentinel_view *before = &sentinel_of(front)->sentinel->before,
                               *now = &sentinel_of(front)->sentinel->view;
    bool switched = before->master.number != 0 && before->master.number != now->master.number;
    if (switched)
        publish(front, "+switch-master", NULL, NULL);
    else if (before->serves != now->serves)
        publish(front, now->serves ? "-sdown" : "+sdown", "master", NULL);
    for (uint32_t i = 0; i < now->count; i++)
        publish_node(front, &now->nodes[i], switched);
    /* Sentinel has no event for a replica that has left. */
    for (const struct sentinel_node *was = before->nodes; was < before->nodes + before->count; was++)
        if (was->up && sentinel_find(now, was->number) == NULL)
            publish(front, "+sdown", "slave", was);
}
