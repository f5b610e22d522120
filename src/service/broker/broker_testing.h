/* For the tests of the broker: one member without a node around it, and links whose events are written down as text. */
#ifndef LOCKSTEP_SERVICE_BROKER_BROKER_TESTING_H
#define LOCKSTEP_SERVICE_BROKER_BROKER_TESTING_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "base/time.h"
#include "contract/reply_read.h"
#include "service/bound.h"
#include "service/broker/broker_wire.h"

enum { RIG_NODES = 3, RIG_PAYLOAD_SHOWN = 16 };

struct rig_link {
    uint64_t tie, position;
    struct buffer heard;
    uint64_t pushed_bytes;
    uint64_t last_number; /* of a message that was sent to it */
};

struct rig {
    struct group_spec spec;
    struct heap *heap, *outer_heap;
    void *self;
    struct buffer command, reply, steps, log;
    struct delivery delivery; /* its index and time stay from one to the next */
    int64_t tick_at_ns;
    struct rig_link links[1 + RIG_NODES]; /* by node */
};

__attribute__((format(printf, 2, 3))) static inline void note(struct buffer *text, const char *format, ...)
{
    char line[256];
    va_list arguments;
    va_start(arguments, format);
    int size = vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    assert_true(size < (int)sizeof line && buffer_append(text, line, (size_t)size));
}

/* The text is valid until the buffer is written to. */
static inline const char *text_take(struct buffer *text)
{
    assert_true(buffer_append(text, "", 1));
    text->size = 0;
    return (const char *)text->data;
}

/* Such as "7 publish 1 a/b=hello q1 dup retain ttl5 #3; ", where 7 is the connection and 1 the packet identifier. */
static inline void note_event(struct buffer *text, const struct broker_event *event)
{
    static const char *const kinds[] = {"",        "connected", "closed", "subscribed", "unsubscribed",
                                        "publish", "puback",    "pubrec", "pubrel",     "pubcomp", "walking"};
    const struct broker_message *message = &event->message;
    note(text, "%u %s", (unsigned)event->connection, kinds[event->kind]);
    if (event->packet != 0)
        note(text, " %u", event->packet);
    if (event->reason != 0)
        note(text, " x%02x", event->reason);
    if (event->kind == BROKER_CONNECTED && event->reason == BROKER_OWNED) {
        note(text, " of %.*s; ", event->owner.size < 64 ? (int)event->owner.size : 64, event->owner.data);
        return;
    }
    if (event->kind == BROKER_CONNECTED && event->session_present)
        note(text, " present dropped%u", (unsigned)event->dropped);
    if (event->kind == BROKER_CONNECTED && event->bookmark != 0)
        note(text, " at%u", (unsigned)event->bookmark);
    if (event->kind == BROKER_CONNECTED && event->last_connect != 0)
        note(text, " behind%u", (unsigned)event->last_connect);
    if (event->kind == BROKER_SUBSCRIBED || event->kind == BROKER_UNSUBSCRIBED)
        for (size_t i = 0; i < event->reasons.size; i++)
            note(text, " x%02x", event->reasons.data[i]);
    if (event->kind == BROKER_SEND_PUBLISH) {
        size_t shown = message->payload.size < RIG_PAYLOAD_SHOWN ? message->payload.size : RIG_PAYLOAD_SHOWN;
        note(text, " %.*s=%.*s q%u%s%s", message->topic.size < 64 ? (int)message->topic.size : 64, message->topic.data,
             (int)shown, message->payload.data, message->qos, event->duplicate ? " dup" : "",
             message->retain ? " retain" : "");
        if (message->expires)
            note(text, " ttl%u", message->expiry_s);
        for (size_t at = 0; at < event->identifiers.size; at += 4)
            note(text, " #%u", load_u32(event->identifiers.data + at));
    }
    note(text, "; ");
}

static inline void note_events(struct rig_link *link, struct span bytes)
{
    struct wire events = {.rest = bytes};
    for (struct broker_event event = {.kind = 0}; broker_event_next(&events, &event);) {
        note_event(&link->heard, &event);
        link->last_number = event.kind == BROKER_SEND_PUBLISH ? event.number : link->last_number;
    }
    assert_false(events.bad);
}

static inline bool rig_listen(void *context, struct asker_id *out)
{
    struct rig *rig = context;
    *out = (struct asker_id){rig->delivery.origin, rig->links[rig->delivery.origin].tie};
    return true;
}

/* It reads the status in the middle of the update, as a front may. */
static inline void rig_push(void *context, const struct asker_id *to, struct span value)
{
    struct rig *rig = context;
    struct buffer status = {.heap = rig->outer_heap};
    struct delivery read = {.read = true, .level = rig->delivery.level, .command.op = BROKER_OP_STATUS};
    broker_service.deliver(rig->self, &read, &(struct service_out){.reply = &status});
    assert_true(status.size > sizeof(struct broker_status));
    buffer_free(&status);
    assert_int_equal(to->connection, rig->links[to->node].tie);
    rig->links[to->node].pushed_bytes += value.size;
    note_events(&rig->links[to->node], resp_bulk(value));
}

static inline void rig_log(void *context, struct span line)
{
    assert_true(buffer_append(&((struct rig *)context)->log, line.data, line.size));
}

/* Delivers rig.command, and empties it. */
static inline struct broker_answer rig_deliver(struct rig *rig, uint32_t node, bool read)
{
    const struct voice voice = {.context = rig, .listen = rig_listen, .push = rig_push};
    struct service_out out = {.reply = &rig->reply,
                              .tick_at_ns = rig->tick_at_ns,
                              .voice = read ? NULL : &voice,
                              .log = &(struct service_log){rig, rig_log}};
    struct broker_answer answer;
    buffer_clear(&rig->reply);
    rig->delivery.read = read;
    rig->delivery.index += !read;
    rig->delivery.origin = node;
    assert_true(command_open(buffer_span(&rig->command), &rig->delivery.command));
    broker_service.deliver(rig->self, &rig->delivery, &out);
    (void)broker_service.tidy(rig->self);
    rig->tick_at_ns = out.tick_at_ns;
    buffer_clear(&rig->command);
    assert_true(broker_answer_read(buffer_span(&rig->reply), &answer));
    return answer;
}

static inline struct broker_answer rig_plain(struct rig *rig, uint32_t node, uint16_t op, bool read)
{
    command_end(&rig->command, command_begin(&rig->command, op, 0, 0));
    return rig_deliver(rig, node, read);
}

static inline void rig_open_link(struct rig *rig, uint32_t node)
{
    rig->links[node].tie++;
    rig->links[node].position = 0;
    assert_int_equal(rig_plain(rig, node, BROKER_OP_OPEN, false).outcome, BROKER_DONE);
}

/* The node is given up. */
static inline void rig_end_link(struct rig *rig, uint32_t node)
{
    struct service_out out = {.tick_at_ns = rig->tick_at_ns};
    const struct news news = {.kind = NEWS_LEFT,
                              .index = ++rig->delivery.index,
                              .time_ns = rig->delivery.time_ns,
                              .level = rig->delivery.level,
                              .left = {node, rig->links[node].tie}};
    broker_service.hear(rig->self, &news, &out);
    rig->tick_at_ns = out.tick_at_ns;
}

static inline void rig_open(struct rig *rig)
{
    static const uint32_t members[RIG_NODES] = {1, 2, 3};
    struct heap *outer = heap_create_system((size_t)1 << 30);
    *rig = (struct rig){.spec = {.self = 1, .members = members, .member_count = RIG_NODES},
                        .heap = heap_create_system((size_t)1 << 30),
                        .outer_heap = outer,
                        .delivery = {.time_ns = 1700000000 * NS_PER_S},
                        .tick_at_ns = SERVICE_NO_TICK};
    spec_defaults(&rig->spec.tuning);
    rig->command.heap = rig->reply.heap = rig->steps.heap = rig->log.heap = outer;
    rig->self = broker_service.create(rig->heap, &rig->spec);
    assert_non_null(rig->self);
    for (uint32_t node = 1; node <= RIG_NODES; node++) {
        rig->links[node].heard.heap = outer;
        rig_open_link(rig, node);
    }
}

static inline void rig_check(struct rig *rig)
{
    const char *broken = broker_check(rig->self);
    assert_string_equal(broken != NULL ? broken : "", "");
}

static inline void rig_close(struct rig *rig)
{
    rig_check(rig);
    heap_destroy_system(rig->heap);
    heap_destroy_system(rig->outer_heap);
}

/* Sends rig.steps as one batch, and keeps those that were not executed. */
static inline enum broker_outcome rig_send(struct rig *rig, uint32_t node, enum broker_op op)
{
    struct rig_link *link = &rig->links[node];
    assert_true(broker_batch_append(&rig->command, op, link->tie, link->position, buffer_span(&rig->steps)));
    struct broker_answer answer = rig_deliver(rig, node, op == BROKER_OP_PASS);
    link->position += op == BROKER_OP_STEPS ? answer.done : 0;
    note_events(link, answer.added);
    if (answer.done > 0)
        buffer_consume(&rig->steps, answer.done);
    return answer.outcome;
}

static inline void rig_add(struct rig *rig, struct broker_step step)
{
    assert_true(broker_step_append(&rig->steps, &step));
}

static inline void rig_step(struct rig *rig, uint32_t node, struct broker_step step)
{
    rig_add(rig, step);
    assert_int_equal(rig_send(rig, node, BROKER_OP_STEPS), BROKER_DONE);
    assert_int_equal(rig->steps.size, 0);
}

/* Lets time pass in a group that has a leader, so each tick comes when it is due. */
static inline void rig_wait(struct rig *rig, int64_t ms)
{
    int64_t end_ns = rig->delivery.time_ns + ms * NS_PER_MS;
    while (rig->tick_at_ns <= end_ns) {
        if (rig->tick_at_ns > rig->delivery.time_ns)
            rig->delivery.time_ns = rig->tick_at_ns;
        (void)rig_plain(rig, 1, OP_TICK, false);
    }
    rig->delivery.time_ns = end_ns;
}

static inline struct broker_status rig_status(struct rig *rig)
{
    struct broker_status status;
    assert_true(broker_status_read(rig_plain(rig, 1, BROKER_OP_STATUS, true).added, &status));
    return status;
}

/* ---- steps in short ---- */

#define assert_heard(rig, node, text) assert_string_equal(text_take(&(rig)->links[node].heard), text)

static inline void forget(struct rig *rig)
{
    for (uint32_t node = 1; node <= RIG_NODES; node++)
        buffer_clear(&rig->links[node].heard);
}

static inline struct broker_step connecting(uint64_t connection, const char *client)
{
    return (struct broker_step){
        .kind = BROKER_CONNECT,
        .connection = connection,
        .connect = {.client = span_string(client), .receive_max = 65535, .expiry_s = 60, .queue_max = 100000}};
}

static inline struct broker_step publishing(uint64_t connection, const char *topic, const char *payload, uint8_t qos)
{
    return (struct broker_step){.kind = BROKER_PUBLISH,
                                .connection = connection,
                                .packet = qos > 0,
                                .message = {.topic = span_string(topic), .payload = span_string(payload), .qos = qos}};
}

static inline struct broker_step plain(uint8_t kind, uint64_t connection, uint16_t packet)
{
    return (struct broker_step){.kind = kind, .connection = connection, .packet = packet};
}

static inline void add_subscribe(struct rig *rig, uint64_t connection, const char *filter, uint8_t options)
{
    struct buffer list = {.heap = rig->outer_heap};
    struct broker_step step = plain(BROKER_SUBSCRIBE, connection, 1);
    assert_true(broker_filter_append(&list, &(struct broker_filter){.text = span_string(filter), .options = options}));
    step.filters = buffer_span(&list);
    rig_add(rig, step);
    buffer_free(&list);
}

static inline void send_all(struct rig *rig, uint32_t node)
{
    while (rig->steps.size > 0)
        assert_int_equal(rig_send(rig, node, BROKER_OP_STEPS), BROKER_DONE);
}

static inline void join(struct rig *rig, uint32_t node, struct broker_step connect, const char *filter, uint8_t options)
{
    rig_add(rig, connect);
    if (filter != NULL)
        add_subscribe(rig, connect.connection, filter, options);
    send_all(rig, node);
    forget(rig);
}

static inline void grant(struct rig *rig, uint64_t bytes, uint64_t share)
{
    struct memory_grant grant = {.bytes = bytes, .share = share, .scratch = 1 << 20};
    grant.answers = broker_service.memory(rig->self)->wanted_index;
    for (uint32_t node = 1; node <= RIG_NODES; node++) {
        assert_true(broker_service.grant(&grant, &rig->command));
        assert_int_equal(rig_deliver(rig, node, false).outcome, BROKER_DONE);
    }
}

static inline const char *filler(size_t size)
{
    static char text[400001];
    memset(text, 'x', size);
    text[size] = '\0';
    return text;
}

#endif
