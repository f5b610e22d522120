/* GROUP.CREATE of a topic, and its card (topics.h). An order and a protocol are two names for the same manner of
 * delivery: the protocols are virtual synchrony, each with another usual one. */
#include "front/resp/core/front_text.h"
#include "front/resp/topics/topics.h"
#include "node/capabilities.h"

static const char usage[] =
    "ERR syntax error; it is GROUP.CREATE name SERVICE topic PREFIX p: [ORDER "
    "none|fifo|causal|total|fifo-total|causal-total] [SAFE yes|no] [PROTOCOL name]; the members "
    "of a topic are all nodes";

static const struct order_of_topic {
    const char *name, *protocol;
    uint8_t manner;
} orders[] = {
    {"none", "reliable-multicast", MANNER_RELIABLE},
    {"fifo", "fifo-multicast", MANNER_FIFO},
    {"causal", "causal-multicast", MANNER_CAUSAL},
    {"total", "atomic-multicast", MANNER_TOTAL},
    {"fifo-total", "fifo-atomic-multicast", MANNER_FIFO | MANNER_TOTAL},
    {"causal-total", "causal-atomic-multicast", MANNER_CAUSAL | MANNER_TOTAL},
    {"causal-total", "virtual-synchrony", MANNER_CAUSAL | MANNER_TOTAL | MANNER_SAFE},
};
enum { ORDERS = sizeof orders / sizeof orders[0], USUAL_ORDER = ORDERS - 2 };

static uint8_t unsafe(uint8_t manner)
{
    return (uint8_t)((manner & ~MANNER_SAFE) | MANNER_RELIABLE);
}

/* ---- creating ---- */

struct wish {
    struct span name, prefix, order, protocol, safe;
    uint8_t manner;
};

bool topic_is_wished(const struct front_call *call)
{
    for (uint32_t i = 2; i + 1 < call->words.count; i += 2)
        if (front_same(call_argument(call, i), "SERVICE") && front_same(call_argument(call, i + 1), "topic"))
            return true;
    return false;
}

static bool read_words(const struct front_call *call, struct wish *wish)
{
    wish->name = call_argument(call, 1);
    for (uint32_t i = 2; i + 1 < call->words.count; i += 2) {
        struct span word = call_argument(call, i), value = call_argument(call, i + 1);
        if (value.size == 0)
            return false;
        if (front_same(word, "PREFIX"))
            wish->prefix = value;
        else if (front_same(word, "ORDER"))
            wish->order = value;
        else if (front_same(word, "PROTOCOL"))
            wish->protocol = value;
        else if (front_same(word, "SAFE") && (front_same(value, "yes") || front_same(value, "no")))
            wish->safe = value;
        else if (!front_same(word, "SERVICE") || !front_same(value, "topic"))
            return false;
    }
    return call->words.count % 2 == 0 && wish->prefix.size > 0;
}

static const char *choose_manner(struct front *front, struct wish *wish)
{
    struct span name = wish->order.size + wish->protocol.size > 0 ? wish->order : span_string(orders[USUAL_ORDER].name);
    for (const struct order_of_topic *order = orders; order < orders + ORDERS; order++) {
        if ((name.size > 0 && !front_same(name, order->name)) ||
            (wish->protocol.size > 0 && !front_same(wish->protocol, order->protocol)))
            continue;
        wish->manner = wish->safe.size == 0           ? order->manner
                       : front_same(wish->safe, "no") ? unsafe(order->manner)
                                                      : order->manner | MANNER_SAFE;
        return NULL;
    }
    buffer_clear(&front->text);
    front_print(&front->text, "ERR topics have no such order or protocol; these go together:");
    for (const struct order_of_topic *order = orders; order < orders + ORDERS; order++)
        front_print(&front->text, "%s ORDER %s PROTOCOL %s", order > orders ? "," : "", order->name, order->protocol);
    return front_error_text(front);
}

static const char *cluster_refusal(const struct front *front)
{
    struct node_group_status first;
    struct view_now view;
    (void)node_group_status(front->node, 0, &first);
    if (!protocol_can(first.spec->protocol)->trust_one_node)
        return "ERR a topic masks crashes only, and this cluster is to mask nodes that lie; PUBLISH without a topic "
               "goes through its log";
    return node_view_now(front->node, 0, &view) ? NULL : "ERR topics are for clusters of at most 16 nodes";
}

static bool encode(struct buffer *out, const void *context)
{
    const struct wish *wish = context;
    return access_compose(out, OP_TOPIC_CREATE, (struct span[]){wish->name, wish->prefix, span_of(&wish->manner, 1)},
                          3);
}

enum front_outcome topic_create(struct front_call *call)
{
    struct wish wish = {0};
    const char *error = read_words(call, &wish) ? choose_manner(call->front, &wish) : usage;
    if (error == NULL)
        error = cluster_refusal(call->front);
    return error != NULL ? front_group_error(call, error) : front_group_update(call, encode, &wish);
}

/* ---- the card ---- */

void topic_put_card(struct front *front, const struct topic *topic, struct buffer *reply)
{
    const struct order_of_topic *order = &orders[USUAL_ORDER];
    for (const struct order_of_topic *other = orders; other < orders + ORDERS; other++)
        if (other->manner == topic->manner || other->manner == unsafe(topic->manner))
            order = other;
    bool safe = manner_has(topic->manner, MANNER_SAFE);
    buffer_clear(&front->text);
    front_print(&front->text, "node %u", node_id(front->node));
    const struct {
        const char *name;
        struct span value;
    } lines[] = {
        {"name", topic->name},
        {"protocol", span_string(order->protocol)},
        {"service", span_string("topic")},
        {"channel-prefix", topic->prefix},
        {"order", span_string(order->name)},
        {"safe", span_string(safe ? "yes" : "no")},
        {"durable", span_string("no")},
        {"masks", span_string(failure_model_name(MASKS_CRASH))},
        {"acknowledgement",
         span_string(safe ? "every node of the view has it" : "delivered at the node that was asked")},
        {"answered-by", buffer_span(&front->text)},
    };
    (void)reply_map(reply, sizeof lines / sizeof lines[0]);
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        (void)reply_bulk(reply, span_string(lines[i].name));
        (void)reply_bulk(reply, lines[i].value);
    }
}
