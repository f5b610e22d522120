/* Messages, each stored once, and the queues whose entries name them.
 *
 * An entry stays from the publishing until the last acknowledgement. Its packet identifier follows from its place, so
 * it is committed before the message is sent, and is the same at whichever node the client comes back. */
#include "base/hash.h"
#include "service/broker/broker_state.h"

enum {
    ENTRY_HEAD_SIZE = 26,
    EXPIRED_AN_OFFER = 2, /* that an absent session loses, so that they go faster than new ones come */
    EXPIRED_LOOKS = 16,   /* at entries of any session, for one that has expired */
    WALK_EFFORT = 16384,  /* that the walks of a session may take in one step */
    ENDED_AT_ONCE = 8192, /* unsent entries of a session that has ended, in one step */
};

/* ---- letters ---- */

struct letter broker_letter_of(struct broker *broker, const struct broker_message *message)
{
    int64_t expires_ms = message->expires ? broker->numbers.now_ms + (int64_t)message->expiry_s * MS_PER_S : NEVER_MS;
    return (struct letter){.message = *message, .expires_ms = expires_ms, .serial = ++broker->serial};
}

static struct span record_of(struct broker *broker, uint64_t number)
{
    struct span record;
    invariant(broker_get(broker, ROW_MESSAGES, key_of(number), &record), "BROKER a message that is named exists");
    return record;
}

static struct letter letter_read(struct broker *broker, uint64_t number, struct span record)
{
    struct wire wire = {.rest = record};
    struct letter letter = {.number = number, .expires_ms = wire_i64(&wire), .serial = ++broker->serial};
    broker_message_read(&wire, &letter.message);
    return letter;
}

struct letter broker_letter_load(struct broker *broker, uint64_t number)
{
    return letter_read(broker, number, record_of(broker, number));
}

struct letter broker_letter_copy(struct broker *broker, uint64_t number)
{
    struct buffer *copy = broker_scratch(broker, SCRATCH_LETTER);
    scratch_add(copy, record_of(broker, number));
    broker->effort += copy->size / BROKER_LOOK_BYTES;
    return letter_read(broker, number, buffer_span(copy));
}

/* Its number is the highest. */
void broker_letter_store(struct broker *broker, const struct letter *letter, uint64_t uses)
{
    struct items *messages = &broker->rows[ROW_MESSAGES];
    struct buffer *record = broker_scratch(broker, SCRATCH_RECORD);
    const struct item_key key = key_of(letter->number);
    uint8_t *to = scratch_grow(record, 8 + broker_message_size(&letter->message));
    broker_message_put(wire_put_i64(to, letter->expires_ms), &letter->message);
    items_insert(messages, items_count(messages), &key, buffer_span(record));
    if (uses > 1)
        broker_set_number(broker, ROW_USES, key, uses);
}

void broker_letter_use(struct broker *broker, uint64_t number)
{
    uint64_t uses = broker_get_number(broker, ROW_USES, key_of(number));
    broker_set_number(broker, ROW_USES, key_of(number), uses > 0 ? uses + 1 : 2);
}

void broker_letter_release(struct broker *broker, uint64_t number)
{
    uint64_t uses = broker_get_number(broker, ROW_USES, key_of(number));
    if (uses > 2)
        broker_set_number(broker, ROW_USES, key_of(number), uses - 1);
    else
        (void)broker_remove(broker, uses == 2 ? ROW_USES : ROW_MESSAGES, key_of(number));
}

bool broker_letter_has_expired(const struct broker *broker, int64_t expires_ms)
{
    return broker->numbers.now_ms > expires_ms;
}

/* ---- entries ---- */

struct entry broker_entry_read(struct span value)
{
    struct wire wire = {.rest = value};
    struct entry entry = {.is_asked_for = false};
    entry.message = (uint64_t)wire_i64(&wire);
    entry.size = wire_u32(&wire);
    entry.refusals = wire_u32(&wire);
    entry.qos = wire_u8(&wire);
    entry.retain = wire_u8(&wire) != 0;
    entry.identifiers = wire_bytes(&wire);
    entry.share = wire_bytes(&wire);
    return entry;
}

void broker_entry_save(struct broker *broker, const struct session *session, uint64_t place, const struct entry *entry)
{
    struct buffer *record = broker_scratch(broker, SCRATCH_RECORD);
    uint8_t *to = scratch_grow(record, ENTRY_HEAD_SIZE + entry->identifiers.size + entry->share.size);
    to = wire_put_u32(wire_put_i64(to, (int64_t)entry->message), entry->size);
    to = wire_put_u32(to, entry->refusals);
    to[0] = entry->qos;
    to[1] = entry->retain;
    wire_put_bytes(wire_put_bytes(to + 2, entry->identifiers), entry->share);
    broker_set(broker, ROW_QUEUES, key_of_pair(session->number, place), buffer_span(record));
}

bool broker_entry_from(struct broker *broker, const struct session *session, uint64_t place, struct found *out)
{
    struct item item;
    if (!broker_first(broker, ROW_QUEUES, key_of_pair(session->number, place), &out->rank, &item))
        return false;
    out->place = item_key_number(item.key, 8, 8);
    out->entry = broker_entry_read(item.value);
    return true;
}

void broker_entry_remove(struct broker *broker, struct session *session, const struct found *found)
{
    if (found->place < session->next) {
        session->in_flight--;
        session->flight_bytes -= found->entry.size;
    }
    session->queued_bytes -= found->entry.size;
    if (--session->queued == 0)
        session->overflows = false;
    if (found->entry.message != 0)
        broker_letter_release(broker, found->entry.message);
    items_erase(&broker->rows[ROW_QUEUES], found->rank, 1);
    broker->effort++;
}

static void enter(struct broker *broker, struct session *session, uint64_t place, const struct letter *letter,
                  struct entry *entry)
{
    entry->message = letter->number;
    entry->size = (uint32_t)broker_message_size(&letter->message);
    broker_entry_save(broker, session, place, entry);
    session->queued++;
    session->queued_bytes += entry->size;
}

static uint16_t packet_at(uint64_t place)
{
    return (uint16_t)(place % PACKETS + 1);
}

/* ---- sending ---- */

static bool has_window(const struct session *session)
{
    return session_is_connected(session) && session->in_flight < session->receive_max &&
           session->flight_bytes < BROKER_WINDOW_BYTES;
}

bool broker_queue_is_open(const struct session *session)
{
    return has_window(session) && session->in_flight == session->queued;
}

bool broker_queue_is_full(const struct broker *broker, const struct session *session)
{
    if (broker_queue_is_whole(broker, session))
        return false;
    uint64_t queue_max = broker_queue_max(broker, session);
    return session->queued - session->walks >= queue_max ||
           session->queued_bytes > row_store_bytes_max(&broker->store) / BROKER_QUEUE_PARTS ||
           (queue_max < BROKER_LONG_QUEUE && broker_is_large_queue(broker, session->queued_bytes) &&
            broker_headroom(broker) == ROOM_LACKING);
}

/* Is the packet identifier of the entry at that place free? */
static bool has_packet(struct broker *broker, struct session *session, uint64_t place)
{
    struct found first;
    if (place - session->oldest >= PACKETS && broker_entry_from(broker, session, 0, &first))
        session->oldest = first.place;
    return place - session->oldest < PACKETS;
}

static void tell_release(struct broker *broker, const struct session *session, uint16_t packet, uint8_t reason)
{
    broker_tell(broker, session->link,
                &(struct broker_event){
                    .kind = BROKER_SEND_PUBREL, .reason = reason, .packet = packet, .connection = session->connection});
}

/* A client that still awaited the PUBREL of a former cluster would take a message with QoS 2 for a duplicate. */
static void send_at(struct broker *broker, const struct session *session, const struct letter *letter,
                    const struct entry *entry, uint64_t place)
{
    if (entry->qos == 2 && place >= session->sent && place < session->doubted_end)
        tell_release(broker, session, packet_at(place), BROKER_PACKET_UNKNOWN);
    broker_send(broker, session, letter, entry, packet_at(place), place < session->sent);
}

static void take_off(struct broker *broker, struct session *session, uint64_t place, const struct entry *entry)
{
    session->next = place + 1;
    session->sent = session->next > session->sent ? session->next : session->sent;
    session->in_flight++;
    session->flight_bytes += entry->size;
    broker->effort++;
}

static bool drop_if_expired(struct broker *broker, struct session *session, const struct found *found,
                            const struct letter *letter)
{
    if (found->place < session->sent || entry_is_walk(&found->entry) ||
        !broker_letter_has_expired(broker, letter->expires_ms))
        return false;
    broker_drop(broker, session, BROKER_DROP_EXPIRED, letter->message.topic);
    broker_entry_remove(broker, session, found);
    return true;
}

bool broker_queue_send_ahead(struct broker *broker, struct session *session, const struct letter *letter,
                             struct entry entry)
{
    uint64_t place = session->sent;
    if (session->in_flight == 0)
        session->oldest = place;
    if (!has_window(session) || !has_packet(broker, session, place))
        return false;
    enter(broker, session, place, letter, &entry);
    broker_letter_use(broker, letter->number);
    send_at(broker, session, letter, &entry, place);
    take_off(broker, session, place, &entry);
    return true;
}

void broker_queue_pump(struct broker *broker, struct session *session, uint64_t bytes)
{
    struct pace pace = {.bytes = bytes, .effort_max = broker->effort + WALK_EFFORT};
    struct found found;
    while (session->in_flight < session->queued && has_window(session) &&
           broker_entry_from(broker, session, session->next, &found)) {
        if (entry_is_walk(&found.entry)) {
            if (!broker_walk_on(broker, session, found, &pace))
                return;
            continue;
        }
        if (!has_packet(broker, session, found.place))
            return;
        if (found.entry.message == 0) {
            tell_release(broker, session, packet_at(found.place), BROKER_SUCCESS);
        } else {
            struct letter letter = broker_letter_load(broker, found.entry.message);
            if (drop_if_expired(broker, session, &found, &letter))
                continue;
            send_at(broker, session, &letter, &found.entry, found.place);
        }
        take_off(broker, session, found.place, &found.entry);
    }
}

/* Only the oldest entry that has not been sent can give way, so this costs the same for any queue. It may name the
 * offered message, which is not stored yet: a session gets that once more for each share. */
static bool drop_oldest_if_expired(struct broker *broker, struct session *session, uint64_t offered)
{
    struct found found;
    if (!broker_entry_from(broker, session, session->sent, &found) || found.entry.message == offered)
        return false;
    struct letter letter = broker_letter_load(broker, found.entry.message);
    return drop_if_expired(broker, session, &found, &letter);
}

static bool has_place(struct broker *broker, struct session *session, uint64_t offered)
{
    for (int i = 0; broker_queue_is_full(broker, session) || (i < EXPIRED_AN_OFFER && !session_is_connected(session));
         i++)
        if (!drop_oldest_if_expired(broker, session, offered))
            break;
    return !broker_queue_is_full(broker, session);
}

int64_t broker_queue_expire(struct broker *broker, uint64_t rank)
{
    struct item item = items_at(&broker->rows[ROW_QUEUES], rank);
    const struct found found = {broker_entry_read(item.value), item_key_number(item.key, 8, 8), rank};
    uint64_t number = item_key_number(item.key, 0, 8);
    if (found.entry.message == 0 || entry_is_walk(&found.entry) ||
        !broker_get(broker, ROW_SESSIONS, key_of(number), NULL))
        return NEVER_MS;
    struct letter letter = broker_letter_load(broker, found.entry.message);
    struct session session;
    broker_session_load(broker, number, &session);
    if (!drop_if_expired(broker, &session, &found, &letter))
        return found.place < session.sent ? NEVER_MS : letter.expires_ms;
    broker_session_save(broker, &session);
    return NEVER_MS;
}

/* The entries are sampled. All members draw the same ones. */
bool broker_queue_drop_any_expired(struct broker *broker)
{
    const struct items *row = &broker->rows[ROW_QUEUES];
    uint64_t count = items_count(row);
    for (int i = 0; i < EXPIRED_LOOKS && count > 0 && items_count(row) == count; i++)
        (void)broker_queue_expire(broker, hash_mix(broker->index, broker->effort++) % count);
    return items_count(row) < count;
}

bool broker_queue_offer(struct broker *broker, struct session *session, const struct letter *letter, struct entry entry)
{
    broker->effort++;
    if (entry.qos == 0) {
        if (session_is_connected(session))
            broker_send(broker, session, letter, &entry, 0, false);
        return false;
    }
    if (!has_place(broker, session, letter->number)) {
        broker_drop(broker, session, BROKER_DROP_QUEUE_FULL, letter->message.topic);
        return false;
    }
    bool open = broker_queue_is_open(session);
    uint64_t place = session->end++;
    enter(broker, session, place, letter, &entry);
    if (open && has_packet(broker, session, place)) {
        send_at(broker, session, letter, &entry, place);
        take_off(broker, session, place, &entry);
    } else {
        broker_sweep_expect(broker, letter->expires_ms);
    }
    return true;
}

void broker_queue_resume(struct broker *broker, struct session *session)
{
    struct found found;
    if (rule_is_off(broker->store.spec, SAFEGUARD_BROKER_AGAIN))
        while (broker_entry_from(broker, session, 0, &found) && found.place < session->sent)
            broker_entry_remove(broker, session, &found);
    broker_walk_announce(broker, session);
    broker_queue_pump(broker, session, 0);
}

/* ---- handing on ---- */

/* Gives the message of an entry to another member of its share. False: there is none that may get it. */
static bool hand_on(struct broker *broker, const struct session *session, const struct entry *entry, bool refused)
{
    const struct items *row = &broker->rows[ROW_SUBSCRIPTIONS];
    uint64_t rank;
    if (entry->share.size == 0)
        return false;
    const struct item_key key = broker_subscription_key(broker, entry->share, 0);
    if (!items_search(row, &key, &rank, NULL))
        return false;
    uint64_t others = broker_share_size(broker, rank) -
                      broker_get(broker, ROW_SUBSCRIPTIONS,
                                 broker_subscription_key(broker, entry->share, session->number), NULL);
    if (refused && entry->refusals >= others)
        return false;
    struct letter letter = broker_letter_copy(broker, entry->message);
    if (broker_letter_has_expired(broker, letter.expires_ms))
        return false;
    if (refused ? broker_share_pass_on(broker, rank, &letter, session->number, entry->refusals + 1, others)
                : broker_share_hand_on(broker, rank, &letter))
        broker_letter_use(broker, letter.number);
    return true;
}

/* ---- acknowledgements ---- */

/* The entry that was last sent with this identifier, if it is still there. */
static bool entry_with(struct broker *broker, const struct session *session, uint16_t packet, struct found *out)
{
    if (packet == 0 || session->sent < packet)
        return false;
    uint64_t place = session->sent - 1 - (session->sent - packet) % PACKETS;
    return broker_entry_from(broker, session, place, out) && out->place == place;
}

/* The subscriber has the message, so from now on only the PUBREL may be sent again. */
static void release(struct broker *broker, struct session *session, const struct found *found)
{
    if (found->entry.message == 0 || rule_is_off(broker->store.spec, SAFEGUARD_BROKER_RELEASED))
        return;
    if (found->place < session->next)
        session->flight_bytes -= found->entry.size;
    session->queued_bytes -= found->entry.size;
    broker_letter_release(broker, found->entry.message);
    broker_entry_save(broker, session, found->place, &(struct entry){.qos = 2});
}

/* Does the step fit the entry? A front refuses a message by either of the first two kinds. */
static bool is_awaited(const struct broker *broker, const struct entry *entry, const struct broker_step *step)
{
    if (step->kind == BROKER_PUBCOMP)
        return entry->message == 0 || (entry->qos == 2 && rule_is_off(broker->store.spec, SAFEGUARD_BROKER_RELEASED));
    if (step->reason >= BROKER_FAILURE)
        return entry->message != 0;
    return entry->qos == (step->kind == BROKER_PUBACK ? 1 : 2);
}

/* Finds the entry anew, since another queue may have changed. */
static void refuse(struct broker *broker, struct session *session, struct found *found, uint8_t reason)
{
    if (reason != BROKER_NOT_PASSED || !hand_on(broker, session, &found->entry, true))
        broker_drop(broker, session, BROKER_DROP_REFUSED,
                    broker_letter_load(broker, found->entry.message).message.topic);
    (void)broker_entry_from(broker, session, found->place, found);
}

void broker_queue_acknowledge(struct broker *broker, uint64_t number, const struct broker_step *step)
{
    struct session session;
    struct found found;
    bool refuses = step->kind != BROKER_PUBCOMP && step->reason >= BROKER_FAILURE;
    broker_session_load(broker, number, &session);
    bool exists = entry_with(broker, &session, step->packet, &found);
    bool known = exists && is_awaited(broker, &found.entry, step);
    if (exists && !known && !refuses && found.place >= session.doubted_end && broker_speaks(broker, LEVEL_FLEETS)) {
        broker_close(broker, number, BROKER_PROTOCOL_ERROR);
        return;
    }
    if (step->kind == BROKER_PUBREC && !refuses) {
        tell_release(broker, &session, step->packet, known ? BROKER_SUCCESS : BROKER_PACKET_UNKNOWN);
        if (known)
            release(broker, &session, &found);
    } else if (known) {
        if (refuses)
            refuse(broker, &session, &found, step->reason);
        broker_entry_remove(broker, &session, &found);
    }
    broker_queue_pump(broker, &session, 0);
    broker_session_save(broker, &session);
}

/* ---- the end of a session ---- */

/* Returns how many messages are lost. Entries that were sent are never left, since only the session can tell them. */
static uint64_t end_entries(struct broker *broker, const struct session *session)
{
    struct found found;
    uint64_t lost = 0, ended = 0, unsent = 0;
    uint64_t unsent_max = broker_speaks(broker, LEVEL_WHOLE_QUEUES) ? ENDED_AT_ONCE : UINT64_MAX;
    for (uint64_t place = 0; broker_entry_from(broker, session, place, &found); place = found.place + 1, ended++) {
        if (found.place >= session->sent && unsent++ == unsent_max) {
            broker_deadline_move(broker, DEADLINE_REMAINS, session->number, NEVER_MS, broker->numbers.now_ms);
            break;
        }
        broker->effort++;
        if (found.entry.message == 0)
            continue;
        /* A message with QoS 2 that has been sent must not reach a second member (MQTT 5, section 4.8.2). */
        bool is_spent = found.entry.qos == 2 && found.place < session->sent;
        lost += !entry_is_walk(&found.entry) && (is_spent || !hand_on(broker, session, &found.entry, false));
        broker_letter_release(broker, found.entry.message);
    }
    items_clear(&broker->searched);
    items_erase(&broker->rows[ROW_QUEUES], broker_rank(broker, ROW_QUEUES, key_of(session->number)), ended);
    broker->numbers.dropped[BROKER_DROP_SESSION_ENDED] += (int64_t)lost;
    return lost;
}

void broker_queue_end(struct broker *broker, const struct session *session)
{
    uint64_t lost = end_entries(broker, session);
    uint64_t remains = broker_rank(broker, ROW_QUEUES, key_of(session->number + 1)) -
                       broker_rank(broker, ROW_QUEUES, key_of(session->number));
    if (lost > 0)
        broker_log_remains(broker, session, lost + remains);
}

void broker_queue_clear_remains(struct broker *broker, uint64_t number)
{
    (void)end_entries(broker, &(struct session){.number = number});
}
