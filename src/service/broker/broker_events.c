/* What the broker tells: events to fronts, gathered into one push for each link, and lost messages to the log. */
#include "base/array.h"
#include "base/escape.h"
#include "contract/reply.h"
#include "contract/text.h"
#include "service/broker/broker_state.h"

enum { PUSH_BYTES = 128 << 10, NAME_SIZE = 100, LINE_SIZE = 480 };

/* ---- events ---- */

static void push(struct broker *broker, struct outbox *outbox)
{
    const struct voice *voice = broker->out->voice;
    if (outbox->events.size > 0 && voice != NULL && !broker->passes) {
        struct buffer *value = broker_scratch(broker, SCRATCH_PUSH);
        broker_must(reply_bulk(value, buffer_span(&outbox->events)));
        voice->push(voice->context, &(struct asker_id){(uint32_t)outbox->link.node, outbox->link.tie},
                    buffer_span(value));
    }
    outbox->events.size = 0;
    outbox->serial = 0;
}

void broker_push(struct broker *broker)
{
    for (uint32_t i = 0; i < broker->outbox_count; i++)
        push(broker, &broker->outboxes[i]);
}

/* An empty outbox may be taken over by any link. So the events of a PASS, which has one link, are in the first.
 * A full one is pushed, but not between the events of one letter, which would then be copied for each of them. */
static struct outbox *outbox_of(struct broker *broker, struct link link, const struct letter *letter)
{
    struct outbox *empty = NULL;
    for (uint32_t i = broker->outbox_count; i-- > 0;) {
        struct outbox *outbox = &broker->outboxes[i];
        if (outbox->events.size == 0) {
            empty = outbox;
        } else if (link_equal(outbox->link, link)) {
            if (outbox->events.size >= PUSH_BYTES && !broker->passes &&
                (letter == NULL || letter->serial != outbox->serial))
                push(broker, outbox);
            return outbox;
        }
    }
    if (empty == NULL) {
        empty = array_push(broker->store.heap, &broker->outboxes, &broker->outbox_count, &broker->outbox_capacity);
        broker_must(empty != NULL);
        *empty = (struct outbox){.events.heap = broker->store.heap};
    }
    empty->link = link;
    return empty;
}

void broker_tell(struct broker *broker, struct link link, const struct broker_event *event)
{
    broker_must(broker_event_append(&outbox_of(broker, link, NULL)->events, event, false));
}

void broker_send(struct broker *broker, const struct session *session, const struct letter *letter,
                 const struct entry *entry, uint16_t packet, bool duplicate)
{
    struct outbox *outbox = outbox_of(broker, session->link, letter);
    struct broker_event event = {.kind = BROKER_SEND_PUBLISH,
                                 .packet = packet,
                                 .connection = session->connection,
                                 .duplicate = duplicate,
                                 .is_asked_for = entry->is_asked_for && entry->qos == 0,
                                 .identifiers = entry->identifiers,
                                 .message = letter->message,
                                 .number = letter->number};
    int64_t left_ms = letter->expires_ms - broker->numbers.now_ms;
    event.message.qos = entry->qos;
    event.message.retain = entry->retain;
    event.message.expiry_s = event.message.expires && left_ms > 0 ? (uint32_t)((left_ms + MS_PER_S - 1) / MS_PER_S) : 0;
    broker_must(broker_event_append(&outbox->events, &event, outbox->serial == letter->serial));
    broker->effort += outbox->serial == letter->serial ? 0 : effort_of(letter);
    outbox->serial = letter->serial;
}

/* ---- the log ---- */

static void add_name(struct text *line, struct span name)
{
    char escaped[NAME_SIZE];
    bool whole = escape_text(escaped, sizeof escaped, name, "'") == name.size;
    text_add(line, "'");
    text_add(line, escaped);
    text_add(line, whole ? "'" : "...'");
}

static struct text line_begin(struct broker *broker, const struct session *session, char room[LINE_SIZE])
{
    struct wire label = {.bad = false};
    struct text line = text_begin(room, LINE_SIZE);
    (void)broker_get(broker, ROW_LABELS, key_of(session->number), &label.rest);
    text_add(&line, "mqtt: client ");
    add_name(&line, wire_bytes(&label));
    return line;
}

static void line_write(const struct broker *broker, const char *line)
{
    const struct service_log *log = broker->out->log;
    if (log != NULL && log->write != NULL)
        log->write(log->context, span_string(line));
}

void broker_drop(struct broker *broker, struct session *session, enum broker_drop cause, struct span topic)
{
    char room[LINE_SIZE];
    broker->numbers.dropped[cause]++;
    session->dropped++;
    if (cause == BROKER_DROP_EXPIRED || session->overflows)
        return;
    if (cause == BROKER_DROP_REFUSED && session->dropped > 1)
        return;
    struct text line = line_begin(broker, session, room);
    text_add(&line, " loses a message on ");
    add_name(&line, topic);
    if (cause == BROKER_DROP_QUEUE_FULL) {
        session->overflows = true;
        text_add(&line, ", because its queue is full with ");
        text_add_u64(&line, session->queued);
        text_add(&line, " messages of ");
        text_add_u64(&line, session->queued_bytes);
        text_add(&line, " bytes; further ones are only counted. Let it read, or raise mqtt-queue-max or the memory");
    } else if (cause == BROKER_DROP_REFUSED) {
        text_add(&line, ", which it has refused, may not read, or finds too large; further ones are only counted");
    } else {
        text_add(&line, ", which is its will, because the memory of the group is full");
    }
    line_write(broker, room);
}

void broker_log_remains(struct broker *broker, const struct session *session, uint64_t count)
{
    char room[LINE_SIZE];
    if (session->expiry_s == 0) /* such a client has not asked that anything be kept */
        return;
    struct text line = line_begin(broker, session, room);
    text_add(&line, " loses what was left in its queue, because its session has expired or was begun anew; messages: ");
    text_add_u64(&line, count);
    line_write(broker, room);
}
