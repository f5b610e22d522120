/* The broker against a naive model, which scans arrays and stores a message for each subscriber. Both get the same
 * drawn steps and must tell the same events. Now and then the broker is replaced by one that is restored from its
 * checkpoint. Shared subscriptions, whose choice of a member is a policy, are in broker_test.c. */
#include <stdlib.h>

#include "base/random.h"
#include "base/test_seed.h"
#include "proto/mqtt/mqtt_packet.h"
#include "service/broker/broker_testing.h"

enum { CLIENTS = 5, QUEUE_MAX = 8, PACKETS = 4, RUNS = 12, STEPS = 2500 };
#define NEVER INT64_MAX

/* The topics are in byte order. Some bytes sort before the wildcards, between them, and before the slash. */
static const char *const topics[] = {"$s", "$s/a", "&",   "/",     "/a",    "a",  "a!", "a!/b",
                                     "a/", "a/%",  "a/b", "a/b/c", "a/c/c", "ab", "b",  "b/b"};
static const char *const filters[] = {"#",    "+",    "+/+",   "+/#",   "+/b",   "/+",  "/#",   "a",
                                      "a/#",  "a/+",  "a/b",   "a/b/#", "a/+/c", "a/%", "a!/+", "&",
                                      "$s/#", "$s/+", "+/+/+", "+/b/#", "b/+/#", "a/",  "+/",   "ab"};
enum { TOPICS = sizeof topics / sizeof *topics, FILTERS = sizeof filters / sizeof *filters };

struct message {
    size_t topic;
    char payload[12];
    uint8_t qos;
    bool retain, expires;
    uint32_t expiry_s;
    int64_t expires_ms;
};

struct copy {
    struct message message;
    uint8_t identifiers[4 * FILTERS];
    size_t identifier_count;
    uint16_t packet;
    bool sent, flying, released;
};

struct client {
    uint64_t number; /* 0: it has no session */
    uint32_t node;   /* 0: it has no connection */
    uint64_t connection;
    struct broker_connect connect;
    struct message will;
    int64_t ends_ms, will_ms;
    struct {
        bool exists;
        uint8_t options;
        uint32_t identifier;
    } subscriptions[FILTERS];
    struct copy queue[QUEUE_MAX];
    size_t queued;
    uint16_t last_packet;
    bool received[PACKETS + 1];
    uint64_t dropped;
};

struct model {
    struct rig rig;
    struct random random;
    struct client clients[CLIENTS];
    struct message retained[TOPICS]; /* an empty payload: there is none */
    struct buffer told[1 + RIG_NODES];
    uint64_t sessions, connections, serial, dropped[BROKER_DROP_COUNT];
};

/* ---- the model ---- */

static int64_t now_ms(const struct model *model)
{
    return model->rig.delivery.time_ns / NS_PER_MS;
}

static struct broker_message message_of(const struct message *message)
{
    return (struct broker_message){.topic = span_string(topics[message->topic]),
                                   .payload = span_string(message->payload),
                                   .qos = message->qos,
                                   .retain = message->retain,
                                   .expires = message->expires,
                                   .expiry_s = message->expiry_s};
}

static void tell(struct model *model, const struct client *client, struct broker_event event)
{
    event.connection = client->connection;
    note_event(&model->told[client->node], &event);
}

static void send_copy(struct model *model, const struct client *client, const struct copy *copy)
{
    struct broker_message message = message_of(&copy->message);
    int64_t left_ms = copy->message.expires_ms - now_ms(model);
    message.expiry_s = message.expires && left_ms > 0 ? (uint32_t)((left_ms + 999) / 1000) : 0;
    tell(model, client,
         (struct broker_event){.kind = copy->released ? BROKER_SEND_PUBREL : BROKER_SEND_PUBLISH,
                               .packet = copy->packet,
                               .duplicate = copy->sent,
                               .identifiers = span_of(copy->identifiers, 4 * copy->identifier_count),
                               .message = message});
}

static void drop(struct model *model, struct client *client, enum broker_drop cause)
{
    model->dropped[cause]++;
    client->dropped++;
}

static void remove_copy(struct client *client, size_t at)
{
    memmove(&client->queue[at], &client->queue[at + 1], (--client->queued - at) * sizeof *client->queue);
}

static bool drop_if_expired(struct model *model, struct client *client, size_t at)
{
    if (at == client->queued || client->queue[at].sent || client->queue[at].message.expires_ms >= now_ms(model))
        return false;
    remove_copy(client, at);
    drop(model, client, BROKER_DROP_EXPIRED);
    return true;
}

static void pump(struct model *model, struct client *client)
{
    for (size_t at = 0; client->node != 0 && at < client->queued && at < client->connect.receive_max;) {
        if (drop_if_expired(model, client, at))
            continue;
        struct copy *copy = &client->queue[at++];
        if (!copy->flying)
            send_copy(model, client, copy);
        copy->sent = copy->flying = true;
    }
}

static void offer(struct model *model, struct client *client, struct copy copy)
{
    size_t unsent = 0;
    if (copy.message.qos == 0) {
        if (client->node != 0)
            send_copy(model, client, &copy);
        return;
    }
    while (unsent < client->queued && client->queue[unsent].sent)
        unsent++;
    for (int i = 0; client->queued >= client->connect.queue_max || (i < 2 && client->node == 0); i++)
        if (!drop_if_expired(model, client, unsent))
            break;
    if (client->queued >= client->connect.queue_max) {
        drop(model, client, BROKER_DROP_QUEUE_FULL);
        return;
    }
    copy.packet = ++client->last_packet;
    client->queue[client->queued++] = copy;
    pump(model, client);
}

static void add_subscription(struct copy *copy, const struct message *message, uint8_t options, uint32_t identifier)
{
    uint8_t qos = (options & 3) < message->qos ? options & 3 : message->qos;
    size_t at = copy->identifier_count;
    copy->message.qos = qos > copy->message.qos ? qos : copy->message.qos;
    copy->message.retain |= message->retain && (options & BROKER_OPTION_RETAIN_AS_PUBLISHED) != 0;
    if (identifier == 0)
        return;
    for (; at > 0 && load_u32(copy->identifiers + 4 * (at - 1)) > identifier; at--)
        store_u32(copy->identifiers + 4 * at, load_u32(copy->identifiers + 4 * (at - 1)));
    store_u32(copy->identifiers + 4 * at, identifier);
    copy->identifier_count++;
}

static bool matches(size_t filter, size_t topic)
{
    return mqtt_filter_matches(span_string(filters[filter]), span_string(topics[topic]));
}

/* The oldest session that is younger than that one. */
static struct client *next_session(struct model *model, uint64_t number)
{
    struct client *next = NULL;
    for (struct client *client = model->clients; client < model->clients + CLIENTS; client++)
        if (client->number > number && (next == NULL || client->number < next->number))
            next = client;
    return next;
}

static bool publish(struct model *model, const struct client *publisher, struct message message)
{
    bool heard = false;
    message.expires_ms = message.expires ? now_ms(model) + 1000 * (int64_t)message.expiry_s : NEVER;
    for (struct client *client = next_session(model, 0); client != NULL; client = next_session(model, client->number)) {
        struct copy copy = {.message = message};
        bool wanted = false;
        copy.message.qos = copy.message.retain = 0;
        for (size_t filter = 0; filter < FILTERS; filter++) {
            uint8_t options = client->subscriptions[filter].options;
            if (!client->subscriptions[filter].exists || !matches(filter, message.topic))
                continue;
            heard = true;
            if (client == publisher && (options & BROKER_OPTION_NO_LOCAL) != 0)
                continue;
            wanted = true;
            add_subscription(&copy, &message, options, client->subscriptions[filter].identifier);
        }
        if (wanted)
            offer(model, client, copy);
    }
    if (message.retain)
        model->retained[message.topic] = message;
    return heard;
}

static void settle(struct model *model, struct client *client)
{
    if (client->number == 0 || client->node != 0)
        return;
    if (client->connect.has_will && (client->will_ms <= now_ms(model) || client->ends_ms <= now_ms(model))) {
        client->connect.has_will = false;
        (void)publish(model, client, client->will);
    }
    if (client->ends_ms > now_ms(model))
        return;
    for (size_t at = 0; at < client->queued; at++)
        model->dropped[BROKER_DROP_SESSION_ENDED] += !client->queue[at].released;
    *client = (struct client){.number = 0};
}

static void end_connection(struct model *model, struct client *client)
{
    uint32_t expiry_s = client->connect.expiry_s;
    client->node = 0;
    client->ends_ms = expiry_s == BROKER_NEVER ? NEVER : now_ms(model) + 1000 * (int64_t)expiry_s;
    client->will_ms = now_ms(model) + 1000 * (int64_t)client->connect.will_delay_s;
    for (size_t at = 0; at < client->queued; at++)
        client->queue[at].flying = false;
}

/* ---- drawn steps, for both ---- */

static uint32_t below(struct model *model, uint64_t limit)
{
    return (uint32_t)random_below(&model->random, limit);
}

static struct message draw_message(struct model *model)
{
    struct message message = {.topic = below(model, TOPICS)};
    message.qos = (uint8_t)below(model, 3);
    message.retain = below(model, 4) == 0;
    message.expires = below(model, 3) == 0;
    message.expiry_s = below(model, 3);
    if (below(model, 8) > 0)
        snprintf(message.payload, sizeof message.payload, "m%u", (unsigned)++model->serial);
    return message;
}

static void step(struct model *model, const struct client *client, struct broker_step step)
{
    step.connection = client->connection;
    rig_step(&model->rig, client->node, step);
}

static bool is_newest(const struct model *model)
{
    return model->rig.delivery.level == 0;
}

static void do_connect(struct model *model, struct client *client)
{
    static const uint32_t expiries[] = {0, 2, 5, BROKER_NEVER};
    struct broker_connect connect = {.client = span_of(&"abcde"[client - model->clients], 1)};
    struct message will = draw_message(model);
    struct client former = *client;
    connect.owner = span_string(below(model, 30) == 0 ? "eve" : "ann");
    connect.clean_start = below(model, 10) == 0;
    connect.has_will = below(model, 2) == 0;
    connect.receive_max = (uint16_t)(1 + below(model, 4));
    connect.expiry_s = expiries[below(model, 4)];
    connect.will_delay_s = below(model, 4);
    connect.queue_max = QUEUE_MAX - below(model, 4);
    connect.replaces_owner = below(model, 2) == 0;
    if (is_newest(model) && client->number != 0 && !span_equal(connect.owner, client->connect.owner) &&
        !connect.replaces_owner && (client->node != 0 || client->ends_ms > now_ms(model))) {
        const struct client stranger = {.node = 1, .connection = ++model->connections};
        tell(model, &stranger,
             (struct broker_event){.kind = BROKER_CONNECTED, .reason = BROKER_OWNED, .owner = client->connect.owner});
        step(model, &stranger,
             (struct broker_step){.kind = BROKER_CONNECT, .connect = connect, .message = message_of(&will)});
        return;
    }
    if (client->node != 0) {
        tell(model, client, (struct broker_event){.kind = BROKER_CLOSED, .reason = BROKER_TAKEN_OVER});
        end_connection(model, client);
    }
    if (connect.clean_start || !span_equal(connect.owner, client->connect.owner))
        client->ends_ms = now_ms(model);
    settle(model, client);
    bool present = client->number != 0;
    client->number = present ? client->number : ++model->sessions;
    client->node = 1 + below(model, RIG_NODES);
    client->connection = ++model->connections;
    client->connect = connect;
    client->will = will;
    tell(model, client,
         (struct broker_event){.kind = BROKER_CONNECTED, .session_present = present, .dropped = client->dropped});
    client->dropped = 0;
    pump(model, client);
    step(model, client, (struct broker_step){.kind = BROKER_CONNECT, .connect = connect, .message = message_of(&will)});
    if (former.node == 0)
        return;
    step(model, &former, (struct broker_step){.kind = BROKER_PUBLISH, .packet = 1, .message = message_of(&will)});
    step(model, &former, (struct broker_step){.kind = BROKER_DISCONNECT});
}

static void do_disconnect(struct model *model, struct client *client)
{
    struct broker_disconnect disconnect = {.drops_will = below(model, 2) == 0};
    disconnect.sets_expiry = below(model, 4) == 0;
    disconnect.expiry_s = below(model, 4);
    step(model, client, (struct broker_step){.kind = BROKER_DISCONNECT, .disconnect = disconnect});
    client->connect.has_will &= !disconnect.drops_will;
    client->connect.expiry_s = disconnect.sets_expiry ? disconnect.expiry_s : client->connect.expiry_s;
    end_connection(model, client);
    settle(model, client);
}

/* The model has no walks, which broker_walk_test.c tries. */
static bool needs_walk(const struct model *model, const struct client *client, size_t filter)
{
    size_t queued = client->queued;
    for (size_t topic = 0; topic < TOPICS; topic++)
        queued += model->retained[topic].payload[0] != '\0' && model->retained[topic].qos > 0 && matches(filter, topic);
    return is_newest(model) && queued > client->connect.queue_max;
}

static void do_subscribe(struct model *model, struct client *client, bool ends)
{
    size_t filter = below(model, FILTERS);
    bool existed = client->subscriptions[filter].exists;
    uint32_t identifier = below(model, 5), options = below(model, 3);
    options |= below(model, 12) << 2;
    if (needs_walk(model, client, filter))
        options = (options & 15) | BROKER_OPTION_RETAINED_NEVER;
    uint8_t reason = ends ? (existed ? 0 : BROKER_NO_SUBSCRIPTION) : options & 3;
    struct buffer list = {.heap = model->rig.outer_heap};
    assert_true(broker_filter_append(
        &list, &(struct broker_filter){.text = span_string(filters[filter]), .options = (uint8_t)options}));
    step(model, client,
         (struct broker_step){.kind = ends ? BROKER_UNSUBSCRIBE : BROKER_SUBSCRIBE,
                              .packet = 9,
                              .filters = buffer_span(&list),
                              .identifier = identifier});
    buffer_free(&list);
    client->subscriptions[filter].exists = !ends;
    client->subscriptions[filter].options = (uint8_t)options;
    client->subscriptions[filter].identifier = identifier;
    tell(model, client,
         (struct broker_event){
             .kind = ends ? BROKER_UNSUBSCRIBED : BROKER_SUBSCRIBED, .packet = 9, .reasons = span_of(&reason, 1)});
    for (size_t topic = 0; topic < TOPICS && !ends && (options >> 4 == 0 || (options >> 4 == 1 && !existed)); topic++) {
        const struct message *message = &model->retained[topic];
        struct copy copy = {.message = *message};
        copy.message.qos = 0;
        add_subscription(&copy, message, (uint8_t)options, identifier);
        if (message->payload[0] != '\0' && message->expires_ms >= now_ms(model) && matches(filter, topic))
            offer(model, client, copy);
    }
}

static void do_publish(struct model *model, struct client *client)
{
    struct message message = draw_message(model);
    uint16_t packet = (uint16_t)(1 + below(model, PACKETS));
    struct broker_step publishing = {
        .kind = BROKER_PUBLISH, .connection = client->connection, .packet = packet, .message = message_of(&message)};
    rig_add(&model->rig, publishing);
    if (rig_send(&model->rig, client->node, BROKER_OP_PASS) == BROKER_NEEDS_LOG)
        assert_int_equal(rig_send(&model->rig, client->node, BROKER_OP_STEPS), BROKER_DONE);
    bool heard = (message.qos == 2 && client->received[packet]) || publish(model, client, message);
    client->received[packet] |= message.qos == 2;
    if (message.qos > 0)
        tell(model, client,
             (struct broker_event){.kind = message.qos == 1 ? BROKER_SEND_PUBACK : BROKER_SEND_PUBREC,
                                   .packet = packet,
                                   .reason = heard || message.qos == 2 ? 0 : BROKER_NO_SUBSCRIBERS});
}

static void do_pubrel(struct model *model, struct client *client)
{
    uint16_t packet = (uint16_t)(1 + below(model, PACKETS));
    step(model, client, (struct broker_step){.kind = BROKER_PUBREL, .packet = packet});
    tell(model, client,
         (struct broker_event){.kind = BROKER_SEND_PUBCOMP,
                               .packet = packet,
                               .reason = client->received[packet] ? 0 : BROKER_PACKET_UNKNOWN});
    client->received[packet] = false;
}

/* Mostly the right one for some entry, which may not have been sent. */
static void do_acknowledge(struct model *model, struct client *client)
{
    size_t at = below(model, 2) == 0 ? 0 : below(model, client->queued + 1);
    struct copy none = {.packet = (uint16_t)(client->last_packet + 1)};
    struct copy *copy = at < client->queued ? &client->queue[at] : &none;
    uint8_t right = copy->released ? BROKER_PUBCOMP : copy->message.qos == 1 ? BROKER_PUBACK : BROKER_PUBREC;
    uint8_t kind = below(model, 8) == 0 ? (uint8_t)(BROKER_PUBACK + below(model, 3)) : right;
    bool refuses = kind != BROKER_PUBCOMP && below(model, 12) == 0;
    step(model, client, (struct broker_step){.kind = kind, .packet = copy->packet, .reason = refuses ? 0x95 : 0});
    bool fits = kind == right || (kind == BROKER_PUBREC && copy->message.qos == 2);
    if (copy->sent && !refuses && !fits && model->rig.delivery.level == 0) {
        tell(model, client, (struct broker_event){.kind = BROKER_CLOSED, .reason = BROKER_PROTOCOL_ERROR});
        end_connection(model, client);
        settle(model, client);
        return;
    }
    if (kind == BROKER_PUBREC && !refuses) {
        bool known = copy->sent && copy->message.qos == 2;
        tell(model, client,
             (struct broker_event){
                 .kind = BROKER_SEND_PUBREL, .packet = copy->packet, .reason = known ? 0 : BROKER_PACKET_UNKNOWN});
        copy->released |= known;
    } else if (copy->sent && (refuses ? !copy->released : kind == right)) {
        if (refuses)
            drop(model, client, BROKER_DROP_REFUSED);
        remove_copy(client, at);
    }
    pump(model, client);
}

/* Times are multiples of 250 ms, so the model need only look at those. */
static void do_wait(struct model *model, int64_t ms)
{
    rig_wait(&model->rig, ms);
    for (struct client *client = next_session(model, 0); client != NULL;) {
        uint64_t number = client->number;
        settle(model, client);
        client = next_session(model, number);
    }
}

static void do_kill(struct model *model)
{
    uint32_t node = 1 + below(model, RIG_NODES);
    rig_end_link(&model->rig, node);
    assert_int_equal(rig_send(&model->rig, node, BROKER_OP_STEPS), BROKER_NO_LINK);
    for (struct client *client = model->clients; client < model->clients + CLIENTS; client++)
        if (client->node == node)
            end_connection(model, client);
    do_wait(model, 0);
    rig_open_link(&model->rig, node);
}

static void do_any(struct model *model)
{
    struct client *client = &model->clients[below(model, CLIENTS)];
    uint32_t drawn = below(model, 100);
    if (drawn < 1)
        do_kill(model);
    else if (drawn < 12)
        do_wait(model, 250);
    else if (drawn < 14 || (client->node == 0 && drawn < 30))
        do_connect(model, client);
    else if (client->node == 0)
        return;
    else if (drawn < 16)
        do_disconnect(model, client);
    else if (drawn < 30)
        do_subscribe(model, client, drawn < 21);
    else if (drawn < 55)
        do_publish(model, client);
    else if (drawn < 63)
        do_pubrel(model, client);
    else
        do_acknowledge(model, client);
}

static void compare(struct model *model)
{
    struct broker_status status = rig_status(&model->rig);
    uint64_t sessions = 0, queued = 0, retained = 0;
    for (uint32_t node = 1; node <= RIG_NODES; node++)
        assert_string_equal(text_take(&model->rig.links[node].heard), text_take(&model->told[node]));
    for (const struct client *client = model->clients; client < model->clients + CLIENTS; client++) {
        sessions += client->number != 0;
        queued += client->queued;
    }
    for (size_t topic = 0; topic < TOPICS; topic++)
        retained += model->retained[topic].payload[0] != '\0' && model->retained[topic].expires_ms >= now_ms(model);
    assert_int_equal(status.sessions, sessions);
    assert_int_equal(status.queued, queued);
    assert_int_equal(status.retained, retained);
    assert_memory_equal(status.dropped, model->dropped, sizeof status.dropped);
    rig_check(&model->rig);
}

/* A checkpoint has the state of its beginning, whatever happens while it is written. Returns a service with that. */
static void *restored(struct model *model, bool goes_on)
{
    struct rig *rig = &model->rig;
    struct buffer bytes = {.heap = rig->outer_heap};
    uint64_t digest = broker_service.digest(rig->self);
    broker_service.checkpoint_begin(rig->self);
    while (broker_service.checkpoint_next(rig->self, &bytes, 300)) {
        if (goes_on)
            do_any(model);
    }
    broker_service.checkpoint_end(rig->self);
    void *twin = broker_service.create(rig->heap, &rig->spec);
    broker_service.restore_begin(twin);
    assert_false(broker_service.restore_next(twin, span_of(bytes.data, bytes.size - 1)) &&
                 broker_service.restore_end(twin));
    broker_service.restore_begin(twin);
    for (size_t at = 0, size; at < bytes.size; at += size) {
        size = 1 + below(model, bytes.size - at);
        assert_true(broker_service.restore_next(twin, span_of(bytes.data + at, size)));
    }
    assert_true(broker_service.restore_end(twin));
    assert_int_equal(broker_service.digest(twin), digest);
    buffer_free(&bytes);
    return twin;
}

static void broker_and_model_tell_the_same(void **state)
{
    (void)state;
    struct model *model = calloc(1, sizeof *model);
    struct random random;
    assert_non_null(model);
    random_seed(&random, test_seed("broker_model_test"));
    for (int run = 0; run < RUNS; run++) {
        *model = (struct model){.random = random};
        rig_open(&model->rig);
        model->rig.delivery.level = run % 2 == 0 ? 0 : LEVEL_SHARDS;
        for (uint32_t node = 1; node <= RIG_NODES; node++)
            model->told[node].heap = model->rig.outer_heap;
        for (int i = 1; i <= STEPS; i++) {
            do_any(model);
            if (i % 500 == 0)
                (void)restored(model, true);
            if (i % 300 == 0)
                model->rig.self = restored(model, false);
            compare(model);
        }
        for (size_t cause = 0; cause < BROKER_DROP_NO_MEMORY; cause++)
            assert_true(model->dropped[cause] > 0);
        random = model->random;
        rig_close(&model->rig);
    }
    free(model);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(broker_and_model_tell_the_same)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
