/* A PUBLISH reaches the subscriptions that its node had received before it, although they take a while here.
 *
 * Mostly the log sees to that: a SUBSCRIBE is handed in as soon as it arrives, also behind another one, and the node's
 * commands keep their order. Two cases remain. A SUBSCRIBE may lie in its connection's input, behind commands that must
 * be answered first; and a message may take another way than the log of `default`, through a topic or another group.
 * Then the publisher waits.
 *
 * It waits in *rounds*. A round notes how far each subscriber has to get, and ends when all have got there. Publishers
 * that come meanwhile wait for the next round, so a stream of new subscriptions cannot hold anybody for ever. Nobody
 * waits for a subscriber that itself waits for a key, a lock, a time or its own client: Redis would not have come to
 * its SUBSCRIBE either.
 *
 * While keyspace notifications are switched on, every write counts as a PUBLISH.
 *
 * Positions count the bytes that a connection has received. Input is searched only when somebody publishes, and each
 * byte once. The search does not parse, so a value that reads "subscribe" can make a publisher wait needlessly. */
#include "base/time.h"
#include "front/resp/settings/parameters.h"
#include "front/resp/core/front_rules.h"
#include "front/resp/core/front_text.h"
#include "front/resp/listen/listen_rules.h"
#include "front/resp/settings/settings_state.h"

enum { NAME_SIZE_MAX = sizeof "punsubscribe" - 1 };
static const int64_t SETTING_AGE_NS_MAX = 100 * NS_PER_MS;

static bool is_off(const struct front *front)
{
    return front_rule_is_off(front, SAFEGUARD_SUBSCRIBE_FIRST);
}

/* Where the connection's next command begins. */
static int64_t position_of(const struct connection *connection)
{
    return (int64_t)connection->bytes_in - (int64_t)resp_parser_kept(&connection->parser);
}

/* False: there is no memory for it. The connection then ends, since its order could not be kept. */
static bool has_order(struct connection *connection)
{
    if (connection->order == NULL)
        connection->order = heap_alloc_zero(connection->front->heap, sizeof *connection->order);
    if (connection->order == NULL)
        connection_end(connection);
    return connection->order != NULL;
}

static bool is_publishing(const struct connection *connection)
{
    return connection_is_in(connection, LIST_PUBLISHING);
}

const struct wait_reason for_subscribers = {.will_end = is_publishing};

/* ---- subscribers ---- */

static bool has_changes_under_way(const struct connection *connection)
{
    return connection->listener != NULL && connection->listener->changing && !connection->broken;
}

bool listen_may_follow(struct connection *connection, const struct command_spec *spec)
{
    if (spec == NULL || !front_op_subscribes(spec->op) || !has_changes_under_way(connection))
        return false;
    return front_op_subscribes(connection_slot(connection, connection->head)->op) && !is_off(connection->front);
}

void listen_order_expect(const struct front_call *call)
{
    if (has_order(call->connection))
        connection_list_add(call->connection, LIST_SUBSCRIBING);
    front_wake(call->front, FRONT_PART_listen);
    front_attend(call->front, FRONT_PART_listen);
    call->front->listening.order.keyspace = true;
    call->front->listening.order.setting_due_ns = 0;
}

void listen_order_note_stalled(struct connection *connection)
{
    connection_list_add(connection, LIST_STALLED);
    connection->front->listening.order.keyspace = true;
    front_attend(connection->front, FRONT_PART_listen);
}

static bool begins_with_subscription(struct span line)
{
    static const char *const names[] = {"subscribe",   "psubscribe",   "ssubscribe",
                                        "unsubscribe", "punsubscribe", "sunsubscribe"};
    size_t size = 0;
    while (size < line.size && size <= NAME_SIZE_MAX && line.data[size] > ' ')
        size++;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (size == strlen(names[i]) && front_same(span_of(line.data, size), names[i]))
            return true;
    return false;
}

/* The name of a command begins a line, in an array and in an inline command alike. */
static void search_input(struct connection *connection)
{
    struct input_order *order = connection->order;
    size_t size = resp_parser_kept(&connection->parser);
    int64_t position = position_of(connection), searched = order->searched - NAME_SIZE_MAX - position;
    if (size == 0)
        return;
    const uint8_t *input = connection->parser.rest.data + connection->parser.rest_at, *end = input + size;
    for (const uint8_t *line = input + (searched > 0 ? searched : 0); line != NULL && line < end;) {
        if ((line == input || line[-1] == '\n') && begins_with_subscription(span_of(line, (size_t)(end - line))))
            order->subscribes_before = position + (line - input) + 1;
        line = memchr(line, '\n', (size_t)(end - line));
        line = line != NULL ? line + 1 : NULL;
    }
    order->searched = (int64_t)connection->bytes_in;
    if (front_multi_open(connection) && connection->transaction->subscribes && order->subscribes_before <= position)
        order->subscribes_before = position + 1; /* it has stopped at the EXEC */
}

/* Is it stopped before that position, by nothing but the time that the node takes? */
static bool is_held_up_before(const struct connection *connection, int64_t position)
{
    if (connection->ending || connection->held || connection->wait != NULL || connection->deferred > 0)
        return false;
    const struct wait_reason *reason = connection->stall.reason;
    bool reads_slowly = reason == &for_output && connection->pending == 0 &&
                        !connection_is_in(connection, LIST_RUNNABLE);
    bool publishes = reason == &for_subscribers && is_publishing(connection);
    return reason != NULL && reason != &for_time && reason != &for_handover && !publishes && !reads_slowly &&
           position_of(connection) < position;
}

static bool has_subscription_in_input(const struct connection *connection)
{
    return is_held_up_before(connection, connection->order->subscribes_before);
}

static void search_stalled(struct front *front)
{
    for (struct connection *connection; (connection = connection_list_take(front, LIST_STALLED)) != NULL;) {
        if (connection->stall.reason == NULL || !has_order(connection))
            continue;
        search_input(connection);
        if (has_subscription_in_input(connection)) {
            connection_list_add(connection, LIST_SUBSCRIBING);
            front->listening.order.in_input = true;
            front_wake(front, FRONT_PART_listen);
        }
    }
}

/* ---- publishers ---- */

/* Busy pipelines stop all the time, so the setting is not read anew for each stop. */
bool listen_order_notifies(struct front *front, bool writes)
{
    struct publish_order *order = &front->listening.order;
    if (front->now_ns >= order->setting_due_ns) {
        order->setting_due_ns = front->now_ns + SETTING_AGE_NS_MAX;
        (void)front_settings_now(front);
    }
    int64_t events = settings_of(front)->heard.chosen[KV_EVENTS] ? settings_of(front)->heard.values[KV_EVENTS] : 0;
    order->keyspace = (events & (NOTIFY_KEYSPACE | NOTIFY_KEYEVENT)) != 0;
    if (order->keyspace)
        front_attend(front, FRONT_PART_listen);
    return order->keyspace && (writes || (events & NOTIFY_MISS) != 0);
}

bool listen_order_holds(struct connection *connection, bool through_default_log)
{
    struct front *front = connection->front;
    const struct publish_order *order = &front->listening.order;
    /* Who is waited for must not wait, or two that publish and then subscribe would wait for each other. */
    const struct input_order *own = connection->order;
    if (own != NULL && (position_of(connection) < own->publishes_before || own->awaited != AWAITED_NOT))
        return false;
    search_stalled(front);
    bool overtakes = through_default_log ? order->in_input : front->queues[LIST_SUBSCRIBING].first != NULL;
    if ((!overtakes && front->queues[LIST_PUBLISHING].first == NULL) || is_off(front) || !has_order(connection))
        return false;
    connection_list_add(connection, LIST_PUBLISHING);
    front_wake(front, FRONT_PART_listen);
    front_stall(connection, &for_subscribers);
    return true;
}

/* ---- rounds ---- */

#define LIST_FOREACH(each, front, list)                                                                                \
    for (struct connection *each = (front)->queues[list].first, *next_;                                                \
         each != NULL && (next_ = each->order->links[(list)-LIST_SUBSCRIBING].next, true); each = next_)

static void begin_round(struct front *front)
{
    search_stalled(front);
    LIST_FOREACH (subscriber, front, LIST_SUBSCRIBING) {
        subscriber->order->awaited = AWAITED_INPUT;
        subscriber->order->awaited_position = subscriber->order->subscribes_before;
    }
    LIST_FOREACH (publisher, front, LIST_PUBLISHING)
        publisher->order->publishes_before = (int64_t)publisher->bytes_in;
    front->listening.order.round_end_ns = front->now_ns + node_request_timeout_ns(front->node);
}

static bool is_in_round(const struct connection *publisher)
{
    return !publisher->ending && position_of(publisher) < publisher->order->publishes_before;
}

static bool subscribes_later(const struct connection *publisher)
{
    return position_of(publisher) < publisher->order->subscribes_before;
}

/* A publisher may have a subscription behind its own message. Such ones go on first, and the others wait one more
 * round for them, but not two. */
static void end_round(struct front *front)
{
    bool some_subscribe = false;
    LIST_FOREACH (subscriber, front, LIST_SUBSCRIBING)
        subscriber->order->awaited = AWAITED_NOT;
    LIST_FOREACH (publisher, front, LIST_PUBLISHING)
        some_subscribe |= is_in_round(publisher) && subscribes_later(publisher);
    LIST_FOREACH (publisher, front, LIST_PUBLISHING) {
        if (!publisher->ending && !is_in_round(publisher))
            continue;
        struct input_order *own = publisher->order;
        own->gave_way = some_subscribe && !own->gave_way && !publisher->ending && !subscribes_later(publisher);
        if (own->gave_way)
            continue;
        connection_list_remove(publisher, LIST_PUBLISHING);
        if (publisher->ending)
            continue;
        connection_list_add(publisher, LIST_RUNNABLE);
        connection_list_add(publisher, LIST_STALLED);
    }
    front->listening.order.round_end_ns = 0;
}

static bool is_still_awaited(struct connection *connection)
{
    struct input_order *order = connection->order;
    if (order->awaited == AWAITED_INPUT && !is_held_up_before(connection, order->awaited_position)) {
        order->awaited = AWAITED_ANSWERS;
        order->awaited_tail = connection->tail;
    }
    if (order->awaited == AWAITED_ANSWERS &&
        (!has_changes_under_way(connection) || (int32_t)(connection->head - order->awaited_tail) >= 0))
        order->awaited = AWAITED_NOT;
    return order->awaited != AWAITED_NOT;
}

/* Forgets those who are done. True while the round waits for somebody. */
static bool follow_subscribers(struct front *front)
{
    struct publish_order *order = &front->listening.order;
    bool awaits = false;
    order->in_input = false;
    LIST_FOREACH (subscriber, front, LIST_SUBSCRIBING) {
        if (subscriber->stall.reason != NULL)
            search_input(subscriber);
        bool in_input = has_subscription_in_input(subscriber);
        awaits |= is_still_awaited(subscriber);
        order->in_input |= in_input;
        if (!in_input && !has_changes_under_way(subscriber))
            connection_list_remove(subscriber, LIST_SUBSCRIBING);
    }
    return awaits;
}

void listen_order_turn(struct front *front)
{
    const struct publish_order *order = &front->listening.order;
    for (;;) {
        if (order->round_end_ns == 0 && front->queues[LIST_PUBLISHING].first != NULL)
            begin_round(front);
        bool awaits = follow_subscribers(front);
        if (order->round_end_ns == 0 || (awaits && front->now_ns < order->round_end_ns))
            return;
        end_round(front);
    }
}
