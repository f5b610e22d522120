/* What operators see of the sessions, and do to them: the commands MQTT.SESSIONS, MQTT.SESSION, MQTT.DISCONNECT and
 * MQTT.END (service/commands/mqtt.def). */
#include "base/number.h"
#include "contract/reply.h"
#include "service/broker/broker_state.h"

enum { PAGE_SESSIONS = 500, PAGE_BYTES = 256 << 10, SESSION_FIELDS = 8 };

/* A reply that has found no memory is thrown away at the end. */
struct writer {
    struct buffer *out;
    bool failed;
};

static void write_text(struct writer *writer, const char *name, struct span text)
{
    writer->failed |= !reply_bulk(writer->out, span_string(name)) ||
                      !(text.data != NULL ? reply_bulk(writer->out, text) : reply_null(writer->out));
}

/* A negative one is null. */
static void write_number(struct writer *writer, const char *name, int64_t number)
{
    writer->failed |= !reply_bulk(writer->out, span_string(name)) ||
                      !(number >= 0 ? reply_integer(writer->out, number) : reply_null(writer->out));
}

/* Negative: it is connected, or nothing is known. */
static int64_t away_s(const struct session *session, int64_t now_ms)
{
    int64_t left_ms = session->left_ms;
    return session_is_connected(session) || left_ms == 0 ? -1 : now_ms > left_ms ? (now_ms - left_ms) / MS_PER_S : 0;
}

static void write_fields(struct broker *broker, struct writer *writer, const struct session *session, int64_t now_ms)
{
    struct wire label = {.bad = false};
    (void)broker_get(broker, ROW_LABELS, key_of(session->number), &label.rest);
    write_text(writer, "client", wire_bytes(&label));
    write_text(writer, "user", wire_bytes(&label));
    write_number(writer, "node", session_is_connected(session) ? (int64_t)session->link.node : -1);
    write_number(writer, "away-seconds", away_s(session, now_ms));
    write_number(writer, "expiry-seconds", session->expiry_s != BROKER_NEVER ? (int64_t)session->expiry_s : -1);
    write_number(writer, "subscriptions",
                 (int64_t)(broker_rank(broker, ROW_SUBSCRIBED, key_of(session->number + 1)) -
                           broker_rank(broker, ROW_SUBSCRIBED, key_of(session->number))));
    write_number(writer, "queued", (int64_t)(session->queued - session->walks));
    write_number(writer, "queued-bytes", (int64_t)session->queued_bytes);
}

static void list_sessions(struct broker *broker, struct writer *writer, struct span after, int64_t now_ms)
{
    const struct items *clients = &broker->rows[ROW_CLIENTS];
    const struct item_key key = key_of_text(after);
    uint64_t first, count = 0, bytes = 0;
    bool is_there = items_search(clients, &key, &first, NULL);
    first += is_there;
    for (; first + count < items_count(clients) && count < PAGE_SESSIONS && bytes < PAGE_BYTES; count++)
        bytes += items_at(clients, first + count).key.size;
    writer->failed |= !reply_array(writer->out, count);
    for (uint64_t rank = first; rank < first + count; rank++) {
        struct session session;
        broker_session_load(broker, load_u64(items_at(clients, rank).value.data), &session);
        writer->failed |= !reply_map(writer->out, SESSION_FIELDS);
        write_fields(broker, writer, &session, now_ms);
    }
}

static void write_filter(struct broker *broker, struct writer *writer, uint64_t number, struct span path)
{
    struct buffer *text = broker_scratch(broker, SCRATCH_PATH);
    struct span filter = span_string((const char *)path.data), value;
    struct span share = span_of(path.data + filter.size + 1, path.size - filter.size - 2);
    if (share.size > 0) {
        scratch_add(text, span_string("$share/"));
        scratch_add(text, share);
        scratch_add(text, span_string("/"));
    }
    scratch_add(text, filter);
    bool is_there = broker_get(broker, ROW_SUBSCRIPTIONS, broker_subscription_key(broker, path, number), &value);
    writer->failed |= !reply_bulk(writer->out, buffer_span(text)) ||
                      !reply_integer(writer->out, is_there ? value.data[0] & BROKER_OPTION_QOS : 0);
}

static void show_session(struct broker *broker, struct writer *writer, const struct session *session, int64_t now_ms)
{
    const struct items *subscribed = &broker->rows[ROW_SUBSCRIBED];
    struct broker_message will = {.qos = 0};
    struct span value;
    if (broker_get(broker, ROW_WILLS, key_of(session->number), &value))
        broker_message_read(&(struct wire){.rest = value}, &will);
    writer->failed |= !reply_map(writer->out, SESSION_FIELDS + 4);
    write_fields(broker, writer, session, now_ms);
    write_number(writer, "unacknowledged", (int64_t)session->in_flight);
    write_number(writer, "dropped", (int64_t)session->dropped);
    write_text(writer, "will-topic", will.topic);
    uint64_t first = broker_rank(broker, ROW_SUBSCRIBED, key_of(session->number)), count = 0, bytes = 0;
    uint64_t end = broker_rank(broker, ROW_SUBSCRIBED, key_of(session->number + 1));
    for (; first + count < end && count < PAGE_SESSIONS && bytes < PAGE_BYTES; count++)
        bytes += items_at(subscribed, first + count).key.size;
    writer->failed |= !reply_bulk(writer->out, span_string("filters")) || !reply_map(writer->out, count);
    for (uint64_t rank = first; rank < first + count; rank++)
        write_filter(broker, writer, session->number, span_behind(items_at(subscribed, rank).key, 8));
}

/* False: it has done nothing. */
static bool dismiss(struct broker *broker, const struct session *session, bool ends, struct span seconds)
{
    int64_t least_s;
    if (number_parse_i64(seconds, &least_s) && away_s(session, broker->numbers.now_ms) < least_s)
        return false;
    if (session_is_connected(session))
        broker_close(broker, session->number, BROKER_BY_OPERATOR);
    if (ends && broker_get(broker, ROW_SESSIONS, key_of(session->number), NULL))
        broker_session_end(broker, session->number);
    return ends || session_is_connected(session);
}

void broker_fleet_command(struct broker *broker, const struct delivery *delivery)
{
    struct writer writer = {.out = broker->out->reply};
    struct span arguments = delivery->command.arguments, client = span_string(""), seconds = client;
    struct session session;
    size_t start = writer.out->size;
    uint16_t op = delivery->command.op;
    int64_t now_ms = delivery->time_ns / 1000000;
    (void)(argument_next(&arguments, &client) && argument_next(&arguments, &seconds));
    uint64_t number = broker_get_number(broker, ROW_CLIENTS, key_of_text(client));
    if (number != 0)
        broker_session_load(broker, number, &session);
    if (op == BROKER_OP_SESSIONS)
        list_sessions(broker, &writer, client, now_ms);
    else if (op == BROKER_OP_SESSION && number != 0)
        show_session(broker, &writer, &session, now_ms);
    else if (op == BROKER_OP_SESSION)
        writer.failed = !reply_null(writer.out);
    else
        writer.failed = !reply_integer(writer.out, number != 0 && !delivery->read &&
                                                       memchr(client.data, BROKER_OWN_CLIENT, client.size) == NULL &&
                                                       dismiss(broker, &session, op == BROKER_OP_END, seconds));
    if (writer.failed) {
        writer.out->size = start;
        (void)reply_append(writer.out, span_string(SERVICE_UNBUILT));
    }
}
