/* Walks: the retained messages of a subscription that has too many of them to be sent at once (LEVEL_STEPS).
 *
 * A walk is one entry of the session's queue, which stands for all that it has yet to send. So it costs the same for
 * any number of messages, it outlives its connection, and later entries wait behind it. The places before it are left
 * free, one for each retained message that there was. Its messages with QoS 1 and 2 take those as the window allows.
 * Those with QoS 0 have no window, so the walk invites the front, which answers when its client has room.
 *
 * The entry names the retained message at which the walk goes on, and so keeps that topic readable. A message that is
 * newer than the subscription is passed over, since the session has got it as any other subscriber. */
#include "service/broker/broker_state.h"

/* In the place of a share, the entry has: u64 the number of the newest message, u8 the granted QoS, the filter. */
enum { WALK_HEAD_SIZE = 9 };

enum stop { STOP_NONE, STOP_AT_END, STOP_FOR_FRONT, STOP_FOR_WINDOW };

static void tell(struct broker *broker, const struct session *session, enum broker_walking news)
{
    broker_tell(
        broker, session->link,
        &(struct broker_event){.kind = BROKER_WALKING, .reason = (uint8_t)news, .connection = session->connection});
}

static uint64_t retained_at(const struct broker *broker, uint64_t rank)
{
    return load_u64(items_at(&broker->rows[ROW_RETAINED], rank).value.data);
}

void broker_walk_announce(struct broker *broker, const struct session *session)
{
    if (session->walks > 0)
        tell(broker, session, BROKER_WALK_BEGUN);
}

uint64_t broker_walk_begin(struct broker *broker, struct session *session, const struct broker_filter *filter,
                           struct span identifiers, uint64_t former)
{
    struct buffer *terms = broker_scratch(broker, SCRATCH_WALK);
    struct found found;
    if (former != 0 && broker_entry_from(broker, session, former, &found) && found.place == former &&
        entry_is_walk(&found.entry))
        broker_entry_remove(broker, session, &found);
    else if (++session->walks == 1)
        broker_walk_announce(broker, session);
    *wire_put_i64(scratch_grow(terms, WALK_HEAD_SIZE), broker->numbers.last_message) = filter->options &
                                                                                       BROKER_OPTION_QOS;
    scratch_add(terms, filter->text);
    const struct entry entry = {
        .message = retained_at(broker, 0), .qos = QOS_WALK, .identifiers = identifiers, .share = buffer_span(terms)};
    uint64_t place = session->end + items_count(&broker->rows[ROW_RETAINED]);
    broker_letter_use(broker, entry.message);
    broker_entry_save(broker, session, place, &entry);
    session->end = place + 1;
    session->queued++;
    return place;
}

/* Half of the queue stays for what is published meanwhile. One message at a time goes even when memory is full. */
static bool has_room(struct broker *broker, const struct session *session, const struct entry *entry)
{
    return session->in_flight == 0 || (session->in_flight < broker_queue_max(broker, session) / 2 &&
                                       broker_has_room(broker, 2 * (uint64_t)ITEM_BYTES + entry->identifiers.size));
}

static enum stop send_one(struct broker *broker, struct session *session, const struct entry *walk, uint64_t number,
                          struct pace *pace)
{
    struct letter letter = broker_letter_load(broker, number);
    uint8_t granted = walk->share.data[8];
    const struct entry entry = {.qos = granted < letter.message.qos ? granted : letter.message.qos,
                                .retain = true,
                                .is_asked_for = true,
                                .identifiers = walk->identifiers};
    if (number > load_u64(walk->share.data) || broker_letter_has_expired(broker, letter.expires_ms))
        return STOP_NONE;
    if (entry.qos > 0)
        return has_room(broker, session, &entry) && broker_queue_send_ahead(broker, session, &letter, entry)
                   ? STOP_NONE
                   : STOP_FOR_WINDOW;
    if (pace->bytes == 0)
        return STOP_FOR_FRONT;
    size_t size = broker_message_size(&letter.message);
    pace->bytes -= size < pace->bytes ? size : pace->bytes;
    broker_send(broker, session, &letter, &entry, 0, false);
    return STOP_NONE;
}

/* The spans of the result lie in SCRATCH_WALK, since the walk adds entries to the row. */
static struct entry copy_of(struct broker *broker, struct entry entry)
{
    struct buffer *copy = broker_scratch(broker, SCRATCH_WALK);
    scratch_add(copy, entry.share);
    scratch_add(copy, entry.identifiers);
    entry.share.data = copy->data;
    entry.identifiers.data = copy->data + entry.share.size;
    return entry;
}

static void move_to(struct broker *broker, const struct session *session, uint64_t place, struct entry entry,
                    uint64_t number)
{
    if (number == entry.message)
        return;
    broker_letter_use(broker, number);
    broker_letter_release(broker, entry.message);
    entry.message = number;
    broker_entry_save(broker, session, place, &entry);
}

bool broker_walk_on(struct broker *broker, struct session *session, struct found found, struct pace *pace)
{
    const struct entry entry = copy_of(broker, found.entry);
    struct span topic = broker_letter_load(broker, entry.message).message.topic;
    struct retained_walk walk = {.filter = span_behind(entry.share, WALK_HEAD_SIZE),
                                 .rank = broker_rank(broker, ROW_RETAINED, key_of_text(topic)),
                                 .effort_max = pace->effort_max};
    enum stop stop = STOP_NONE;
    while (stop == STOP_NONE) {
        uint64_t number = broker_retained_next(broker, &walk);
        if (number == 0)
            stop = broker_retained_is_over(broker, &walk) ? STOP_AT_END : STOP_FOR_FRONT;
        else if ((stop = send_one(broker, session, &entry, number, pace)) != STOP_NONE)
            walk.rank--;
    }
    if (stop == STOP_AT_END) {
        (void)broker_entry_from(broker, session, found.place, &found);
        broker_entry_remove(broker, session, &found);
        if (--session->walks == 0)
            tell(broker, session, BROKER_WALK_OVER);
        return true;
    }
    move_to(broker, session, found.place, entry, retained_at(broker, walk.rank));
    if (stop == STOP_FOR_FRONT && !session->is_invited) {
        session->is_invited = true;
        tell(broker, session, BROKER_WALK_INVITES);
    }
    return false;
}

void broker_take_go_on(struct broker *broker, uint64_t number, const struct broker_step *step)
{
    struct session session;
    broker_session_load(broker, number, &session);
    session.is_invited = false;
    broker_queue_pump(broker, &session, (uint64_t)step->packet << 10);
    broker_session_save(broker, &session);
}
