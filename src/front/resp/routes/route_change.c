/* ROUTE.SET and ROUTE.DEL of a route with MQTT as its source (routes.h).
 *
 * The route may run at another node, so this one asks the broker until the route's session has its subscription, or has
 * lost it. Otherwise a ROUTE.SET could take the session of a deleted route, which is about to end, for its own. The
 * rule has changed by then. */
#include "access/broker_link.h"
#include "base/time.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/core/front_text.h"
#include "front/resp/routes/route_runner.h"
#include "node/node_topics.h"
#include "node/node_shards.h"
#include "service/broker/broker_wire.h"

enum { NAME = 1, SOURCE_KIND = 3, SOURCE = 4 }; /* places of arguments */
enum { LOOK_AGAIN_MS = 5, PATIENCE_TIMEOUTS = 2 };

static bool deletes(const struct front_call *call)
{
    return call->spec->op == OP_ROUTE_DEL;
}

static enum front_outcome reply(struct front_call *call)
{
    connection_answer_new(call->connection, span_string(deletes(call) ? ":1\r\n" : "+OK\r\n"));
    return FRONT_DONE;
}

static enum front_outcome give_up(struct front_call *call)
{
    if (deletes(call))
        return reply(call);
    return front_refuse_with(call, span_string("-INDETERMINATE the route is stored, but has not subscribed at the MQTT "
                                               "broker yet, and misses what is published until then; send the command "
                                               "again until it returns OK, or see lockstep doctor\r\n"));
}

/* `session` is the reply to MQTT.SESSION. */
static bool has_subscription(struct span session)
{
    for (struct span rest = resp_elements(session), field; (field = resp_bulk(resp_next(&rest))).size > 0;) {
        struct span value = resp_next(&rest);
        if (front_same(field, "subscriptions"))
            return !span_equal(value, span_string(":0\r\n"));
    }
    return false;
}

static front_control look;

static enum front_outcome look_later(struct front_call *call)
{
    call->connection->errand->then = look;
    return front_postpone(call->connection,
                          front_clock_ns(call->front, call->front->now_ns) + LOOK_AGAIN_MS * NS_PER_MS);
}

static enum front_outcome looked(struct front_call *call)
{
    const struct errand_part *part = &call->connection->errand->parts[0];
    struct span answer = buffer_span(&part->answer);
    bool is_done = answer.data[0] == '-' ? part->reached : has_subscription(answer) != deletes(call);
    return is_done ? reply(call) : look_later(call);
}

static enum front_outcome look(struct front_call *call)
{
    struct connection *connection = call->connection;
    struct front *front = call->front;
    const struct directory_group *broker = directory_find(node_directory(front->node), span_string(BROKER_GROUP));
    int64_t left_ns = connection->errand->until_ns - front_clock_ns(front, front->now_ns);
    if (left_ns <= 0 || (broker != NULL ? strcmp(broker->service, BROKER_SERVICE) != 0 : deletes(call)))
        return give_up(call);
    if (broker == NULL || !node_reach_group(front->node, broker->number))
        return look_later(call);
    struct buffer *client = &connection->errand->kept, *command = &connection->errand->command;
    buffer_clear(command);
    if (client->size == 0 || !access_compose(command, BROKER_OP_SESSION, (struct span[]){buffer_span(client)}, 1))
        return give_up(call);
    if (connection->errand->patience_ns > left_ns)
        connection->errand->patience_ns = left_ns;
    connection->errand->parts[0].group = broker->number;
    buffer_clear(&connection->errand->parts[0].answer);
    return errand_ask(call, true, looked);
}

static enum front_outcome stored(struct front_call *call)
{
    struct errand *errand = call->connection->errand;
    struct span answer = buffer_span(&errand->parts[0].answer);
    if (answer.data[0] == '-')
        return front_refuse_with(call, answer);
    if (span_equal(answer, span_string(":0\r\n"))) {
        connection_answer_new(call->connection, answer);
        return FRONT_DONE;
    }
    errand->until_ns = front_clock_ns(call->front, call->front->now_ns) + PATIENCE_TIMEOUTS * errand->patience_ns;
    errand->gives_up = true;
    return look(call);
}

/* False: the command concerns no route from MQTT. */
static bool find_filter(const struct front_call *call, struct span *out)
{
    struct route route;
    if (call->spec->op == OP_ROUTE_SET && front_same(call_argument(call, SOURCE_KIND), "mqtt")) {
        *out = call_argument(call, SOURCE);
        return true;
    }
    const struct kv *rules = deletes(call) ? node_topics(call->front->node) : NULL;
    if (rules == NULL || !routes_find_rule(rules, call_argument(call, NAME), &route))
        return false;
    *out = route.source.name;
    return route.source.kind == ROUTE_MQTT;
}

enum front_outcome routes_take_change(struct front_call *call)
{
    struct span filter;
    if (call->front->options.broker == NULL || !find_filter(call, &filter))
        return FRONT_PASSED;
    if (!errand_begin(call->connection, &(uint32_t){0}, 1))
        return FRONT_STALL;
    struct errand *errand = call->connection->errand;
    if (!route_mqtt_client(&errand->kept, call_argument(call, NAME), filter))
        buffer_clear(&errand->kept);
    (void)front_encode_call(&errand->command, call);
    return errand_ask(call, false, stored);
}
