/* The invariants of the broker's state (broker.h). Each item that a session or a message must have is looked up, and
 * then the rows must have no others. */
#include "service/broker/broker_state.h"

/* How many items each row should have. */
struct census {
    uint64_t counts[ROW_COUNT];
    uint64_t uses, use_sum; /* of messages: how many, and the sum of their numbers */
    bool has_orphans;
};

static uint64_t count_of(struct broker *broker, enum broker_row row, uint64_t number)
{
    return broker_rank(broker, row, key_of(number + 1)) - broker_rank(broker, row, key_of(number));
}

static bool has_deadline(struct broker *broker, struct census *census, enum deadline kind, uint64_t number, int64_t ms)
{
    struct item_key key = key_of_pair((uint64_t)ms, kind);
    item_key_add(&key, number, 8);
    census->counts[ROW_DEADLINES] += ms != NEVER_MS;
    return ms == NEVER_MS || broker_get(broker, ROW_DEADLINES, key, NULL);
}

static bool note_use(struct broker *broker, struct census *census, uint64_t message)
{
    census->uses++;
    census->use_sum += message;
    return broker_get(broker, ROW_MESSAGES, key_of(message), NULL);
}

static const char *check_queue(struct broker *broker, struct census *census, const struct session *session)
{
    uint64_t queued = 0, queued_bytes = 0, in_flight = 0, flight_bytes = 0, first = 0, walks = 0;
    struct items_cursor cursor = items_from(&broker->rows[ROW_QUEUES],
                                            broker_rank(broker, ROW_QUEUES, key_of(session->number)));
    for (struct item item; items_next(&cursor, &item) && item_key_number(item.key, 0, 8) == session->number;) {
        uint64_t place = item_key_number(item.key, 8, 8);
        struct entry entry = broker_entry_read(item.value);
        first = queued++ == 0 ? place : first;
        if (place < session->oldest || place >= session->end || (place < session->sent && place - first >= PACKETS))
            return "BROKER-1 the entries that were sent have different packet identifiers";
        if (entry.message != 0 ? !note_use(broker, census, entry.message) : place >= session->sent || entry.qos != 2)
            return "BROKER-2 an entry has its message, unless it has QoS 2 and the client has received it";
        bool is_next = place >= session->next && queued == in_flight + 1 && session_is_connected(session);
        walks += entry_is_walk(&entry);
        if (entry_is_walk(&entry) && (place < session->sent || (is_next && in_flight == 0 && !session->is_invited)))
            return "BROKER-16 a walk waits only for an acknowledgement or for the front";
        if (is_next && !entry_is_walk(&entry) && in_flight < session->receive_max &&
            flight_bytes < BROKER_WINDOW_BYTES && place - first < PACKETS)
            return "BROKER-3 no message waits while its client could take it";
        queued_bytes += entry.size;
        in_flight += place < session->next;
        flight_bytes += place < session->next ? entry.size : 0;
    }
    census->counts[ROW_QUEUES] += queued;
    if (queued != session->queued || walks != session->walks || queued_bytes != session->queued_bytes ||
        in_flight != session->in_flight || flight_bytes != session->flight_bytes || session->next > session->sent ||
        session->sent > session->end)
        return "BROKER-4 a session knows its queue";
    return in_flight == 0 || in_flight <= session->receive_max ? NULL
                                                               : "BROKER-5 no more is in flight than the client allows";
}

static const char *check_session(struct broker *broker, struct census *census, uint64_t number)
{
    struct wire label = {.bad = false};
    struct session session;
    broker_session_load(broker, number, &session);
    if (session.number != number || !broker_get(broker, ROW_LABELS, key_of(number), &label.rest) ||
        broker_get_number(broker, ROW_CLIENTS, key_of_text(wire_bytes(&label))) != number)
        return "BROKER-6 a session is found by its client identifier";
    bool connected = session_is_connected(&session), has_will = broker_get(broker, ROW_WILLS, key_of(number), NULL);
    if (connected &&
        (!(census->has_orphans ||
           broker_get(broker, ROW_LINKS, key_of_pair(session.link.node, session.link.tie), NULL)) ||
         broker_get_number(broker, ROW_CONNECTIONS, key_of_connection(session.link, session.connection)) != number))
        return "BROKER-7 a session's connection is known, and its link is open or a tick will end it";
    if (!has_deadline(broker, census, DEADLINE_SESSION, number, session_due_ms(&session)) ||
        (connected && session_due_ms(&session) != NEVER_MS) || (!has_will && session.will_ms != NEVER_MS))
        return "BROKER-8 a session's times run only while it has no connection, and a tick will see them";
    census->counts[ROW_CLIENTS]++;
    census->counts[ROW_LABELS]++;
    census->counts[ROW_CONNECTIONS] += connected;
    census->counts[ROW_WILLS] += has_will;
    census->counts[ROW_RECEIVED] += count_of(broker, ROW_RECEIVED, number);
    census->counts[ROW_SUBSCRIBED] += count_of(broker, ROW_SUBSCRIBED, number);
    return check_queue(broker, census, &session);
}

static const char *check_remains(struct broker *broker, struct census *census, uint64_t number)
{
    struct items_cursor cursor = items_from(&broker->rows[ROW_QUEUES], broker_rank(broker, ROW_QUEUES, key_of(number)));
    bool is_sound = !broker_get(broker, ROW_SESSIONS, key_of(number), NULL);
    for (struct item item; items_next(&cursor, &item) && item_key_number(item.key, 0, 8) == number;)
        is_sound &= note_use(broker, census, broker_entry_read(item.value).message);
    census->counts[ROW_DEADLINES]++;
    census->counts[ROW_QUEUES] += count_of(broker, ROW_QUEUES, number);
    return is_sound ? NULL : "BROKER-19 remains have their messages, and no session";
}

static const char *check_subscriptions(struct broker *broker)
{
    struct items_cursor cursor = items_from(&broker->rows[ROW_SUBSCRIPTIONS], 0);
    uint64_t count = 0;
    for (struct item item; items_next(&cursor, &item);) {
        struct span path = path_of(item.key);
        struct item_key own = key_of(broker_match_of(item).session);
        own.tail = path;
        if (path.data[path.size - 2] != 0 &&
            !broker_get(broker, ROW_SUBSCRIPTIONS, broker_subscription_key(broker, path, 0), NULL))
            return "BROKER-9 a share has a turn";
        count += broker_match_of(item).session != 0;
        if (broker_match_of(item).session == 0 ? broker_share_size(broker, cursor.rank - 1) == 0
                                               : !broker_get(broker, ROW_SUBSCRIBED, own, NULL))
            return "BROKER-10 a subscription belongs to a session, and a share has members";
    }
    return count == items_count(&broker->rows[ROW_SUBSCRIBED]) ? NULL : "BROKER-11 a session's filters are subscribed";
}

static const char *check_messages(struct broker *broker, struct census *census)
{
    struct items_cursor cursor = items_from(&broker->rows[ROW_RETAINED], 0);
    struct item item;
    struct span broadcast;
    if (broker_get(broker, ROW_LABELS, key_of(0), &broadcast)) {
        census->counts[ROW_LABELS]++;
        if (!note_use(broker, census, load_u64(broadcast.data)))
            return "BROKER-17 a broadcast has its message";
    }
    while (items_next(&cursor, &item)) {
        uint64_t number = load_u64(item.value.data);
        if (!note_use(broker, census, number))
            return "BROKER-12 a retained topic has its message";
        struct letter letter = broker_letter_load(broker, number);
        int64_t deadline_ms = letter.expires_ms == NEVER_MS ? NEVER_MS : letter.expires_ms + 1;
        if (!span_equal(letter.message.topic, item.key) ||
            !has_deadline(broker, census, DEADLINE_RETAINED, number, deadline_ms))
            return "BROKER-13 a retained message stands under its topic, and a tick will see it expire";
    }
    for (cursor = items_from(&broker->rows[ROW_MESSAGES], 0); items_next(&cursor, &item);) {
        uint64_t number = item_key_number(item.key, 0, 8), uses = broker_get_number(broker, ROW_USES, key_of(number));
        census->counts[ROW_USES] += uses > 1;
        uses += uses == 0;
        census->uses -= uses;
        census->use_sum -= uses * number;
    }
    return census->uses == 0 && census->use_sum == 0 ? NULL : "BROKER-14 a message counts what names it";
}

static const char *check_ended(struct broker *broker, struct census *census)
{
    struct items_cursor cursor = items_from(&broker->rows[ROW_LABELS],
                                            broker_rank(broker, ROW_LABELS, key_of(ENDED_FIRST)));
    for (struct item item; items_next(&cursor, &item); census->counts[ROW_LABELS]++) {
        uint64_t place = item_key_number(item.key, 0, 8);
        if (!has_deadline(broker, census, DEADLINE_ENDED, place, broker_ended_load(broker, place).until_ms))
            return "BROKER-18 a tick will forget a session that has ended";
    }
    return NULL;
}

const char *broker_check(void *self)
{
    static const enum broker_row counted[] = {ROW_CONNECTIONS, ROW_CLIENTS, ROW_LABELS, ROW_WILLS,    ROW_RECEIVED,
                                              ROW_SUBSCRIBED,  ROW_QUEUES,  ROW_USES,   ROW_DEADLINES};
    struct broker *broker = self;
    struct census census = {.uses = 0};
    struct items_cursor cursor = items_from(&broker->rows[ROW_SESSIONS], 0);
    const char *broken = check_subscriptions(broker);
    census.has_orphans = has_deadline(broker, &census, DEADLINE_ORPHANS, 0, ORPHANS_DUE_MS);
    census.counts[ROW_DEADLINES] = census.has_orphans;
    struct items_cursor deadlines = items_from(&broker->rows[ROW_DEADLINES], 0);
    for (struct item item; items_next(&deadlines, &item);) /* these may outlast their session by a second */
        census.counts[ROW_DEADLINES] += item_key_number(item.key, 8, 8) == DEADLINE_SHARES;
    deadlines = items_from(&broker->rows[ROW_DEADLINES], 0);
    for (struct item item; broken == NULL && items_next(&deadlines, &item);)
        if (item_key_number(item.key, 8, 8) == DEADLINE_REMAINS)
            broken = check_remains(broker, &census, item_key_number(item.key, 16, 8));
    for (struct item item; broken == NULL && items_next(&cursor, &item);)
        broken = check_session(broker, &census, item_key_number(item.key, 0, 8));
    if (broken == NULL)
        broken = check_messages(broker, &census);
    if (broken == NULL)
        broken = check_ended(broker, &census);
    for (size_t i = 0; broken == NULL && i < sizeof counted / sizeof *counted; i++)
        if (census.counts[counted[i]] != items_count(&broker->rows[counted[i]]))
            broken = "BROKER-15 nothing is left of a session or a message that has gone";
    return broken;
}

bool broker_has_filter(void *self, struct span filter)
{
    struct broker *broker = self;
    struct items_cursor cursor = items_from(&broker->rows[ROW_SUBSCRIPTIONS], 0);
    for (struct item item; items_next(&cursor, &item);)
        if (span_begins(path_of(item.key), filter) && item.key.data[filter.size] == 0)
            return true;
    return false;
}
