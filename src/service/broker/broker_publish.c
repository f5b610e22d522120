/* Publishing: who gets a message, shared subscriptions, retained messages, and the publisher's side of QoS 1 and 2.
 *
 * From LEVEL_STEPS on, a message with very many subscribers is a *broadcast*: it is stored, and each following tick or
 * batch gives it to some more sessions. No step is taken until all have it. So clients cannot tell it from a message
 * that was spread at once, and it ends even if its publisher's node dies. But the node does other work in between. */
#include "base/compare.h"
#include "proto/mqtt/mqtt_packet.h"
#include "service/broker/broker_state.h"

enum {
    SHARE_LOOKS = 16,      /* at busy members, before the first of them that has room is taken */
    SPREAD_AT_ONCE = 8192, /* subscribers of one filter */
};

bool broker_topic_is_valid(struct span topic)
{
    return topic.size <= BROKER_TEXT_BYTES_MAX && mqtt_is_topic(topic) && memchr(topic.data, 0, topic.size) == NULL;
}

/* ---- subscribers ---- */

/* A session gets one copy for all its subscriptions that match, with the highest QoS and all their identifiers. */
static void entry_merge(struct broker *broker, struct entry *entry, const struct match *match,
                        const struct broker_message *message)
{
    struct buffer *identifiers = &broker->scratch[SCRATCH_IDENTIFIERS];
    uint8_t granted = match->options & BROKER_OPTION_QOS, qos = granted < message->qos ? granted : message->qos;
    entry->qos = qos > entry->qos ? qos : entry->qos;
    entry->retain |= message->retain && (match->options & BROKER_OPTION_RETAIN_AS_PUBLISHED) != 0;
    if (match->identifier == 0)
        return;
    identifiers->size = entry->identifiers.size;
    wire_put_u32(scratch_grow(identifiers, 4), match->identifier);
    entry->identifiers = buffer_span(identifiers);
}

static bool offer(struct broker *broker, struct session *session, const struct letter *letter, struct entry entry)
{
    bool queued = broker_queue_offer(broker, session, letter, entry);
    if (entry.qos > 0)
        broker_session_save(broker, session);
    return queued;
}

static struct match member_at(struct broker *broker, uint64_t rank)
{
    return broker_match_of(items_at(&broker->rows[ROW_SUBSCRIPTIONS], rank));
}

static bool offer_to_member(struct broker *broker, uint64_t rank, const struct letter *letter, uint32_t refusals)
{
    struct match match = member_at(broker, rank);
    struct entry entry = {.share = path_of(items_at(&broker->rows[ROW_SUBSCRIPTIONS], rank).key), .refusals = refusals};
    struct session session;
    entry_merge(broker, &entry, &match, &letter->message);
    broker_session_load(broker, match.session, &session);
    if (!session_is_connected(&session)) /* those that are connected may only be full */
        broker_shares_expect(broker, match.session, false);
    return offer(broker, &session, letter, entry);
}

/* The higher, the sooner the member will deal with a message. */
enum { FIT_DEAF, FIT_FULL, FIT_ENDING, FIT_AWAY, FIT_BUSY, FIT_OPEN };
static int fitness(struct broker *broker, struct match member, const struct letter *letter)
{
    struct session session;
    broker_session_load(broker, member.session, &session);
    broker->effort++;
    if (letter->message.qos == 0 || (member.options & BROKER_OPTION_QOS) == 0)
        return session_is_connected(&session) ? FIT_OPEN : FIT_DEAF;
    if (broker_queue_is_full(broker, &session))
        return FIT_FULL;
    if (!session_is_connected(&session))
        return session.ends_ms <= broker->numbers.now_ms ? FIT_ENDING : FIT_AWAY;
    return broker_queue_is_open(&session) ? FIT_OPEN : FIT_BUSY;
}

struct choice {
    uint64_t member;
    int fit;
};

/* The first member from `from` up to `end` that has a connection or QoS 0, or else `end`. Thousands may be away, and
 * each message would look at them all, so it notes those that it has passed. */
static uint64_t pass_absent(struct broker *broker, uint64_t rank, uint64_t size, uint64_t from, uint64_t end)
{
    struct buffer *absent = &broker->scratch[SCRATCH_ABSENT];
    if (absent->size == 0 || broker->absent_share != rank)
        memset(scratch_grow(broker_scratch(broker, SCRATCH_ABSENT), size), 0, size);
    broker->absent_share = rank;
    for (uint8_t *at = absent->data + from; (at = memchr(at, 0, (size_t)(absent->data + end - at))) != NULL; *at = 1) {
        struct session session;
        struct match match = member_at(broker, rank + 1 + (uint64_t)(at - absent->data));
        broker_session_load(broker, match.session, &session);
        if (session_is_connected(&session) || (match.options & BROKER_OPTION_QOS) == 0)
            return (uint64_t)(at - absent->data);
    }
    return end;
}

/* The members take turns, but one that cannot take the message now is passed over for one that can. */
static struct choice choose(struct broker *broker, uint64_t rank, const struct letter *letter, uint64_t looks_max,
                            unsigned least_qos)
{
    uint64_t size = broker_share_size(broker, rank);
    uint64_t turn = load_u64(items_at(&broker->rows[ROW_SUBSCRIPTIONS], rank).value.data);
    struct choice best = {.fit = -1};
    for (uint64_t i = 0; i < size && i < looks_max && best.fit < (i < SHARE_LOOKS ? FIT_OPEN : FIT_BUSY); i++) {
        uint64_t member = (turn + i) % size;
        if (i >= SHARE_LOOKS && best.fit >= (letter->message.qos > 0 ? FIT_AWAY : FIT_DEAF)) {
            /* No absent one can be better. They count as if they had been looked at. */
            uint64_t end = member + smaller(size - member, smaller(size, looks_max) - i);
            uint64_t passed = pass_absent(broker, rank, size, member, end) - member;
            broker->effort += passed;
            i += passed - (passed > 0);
            if (passed > 0)
                continue;
        }
        struct match match = member_at(broker, rank + 1 + member);
        int fit = (match.options & BROKER_OPTION_QOS) >= least_qos ? fitness(broker, match, letter) : FIT_DEAF;
        best = fit > best.fit ? (struct choice){member, fit} : best;
    }
    return best;
}

static bool offer_in_turn(struct broker *broker, uint64_t rank, const struct letter *letter, uint64_t member)
{
    uint8_t next_turn[8];
    store_u64(next_turn, member + 1);
    items_assign(&broker->rows[ROW_SUBSCRIPTIONS], rank, span_of(next_turn, sizeof next_turn));
    return offer_to_member(broker, rank + 1 + member, letter, 0);
}

/* The first member with room, or else `otherwise`. A search goes on where the last one in that share has stopped, so
 * the entries of a session together pass each member once. */
static uint64_t first_with_room(struct broker *broker, uint64_t rank, const struct letter *letter, uint64_t otherwise)
{
    const struct item_key key = key_of(rank);
    uint64_t size = broker_share_size(broker, rank), at;
    uint8_t value[8] = {0};
    if (!items_search(&broker->searched, &key, &at, NULL))
        items_insert(&broker->searched, at, &key, span_of(value, sizeof value));
    uint64_t member = load_u64(items_at(&broker->searched, at).value.data);
    while (member < size && fitness(broker, member_at(broker, rank + 1 + member), letter) <= FIT_FULL)
        member++;
    store_u64(value, member);
    items_assign(&broker->searched, at, span_of(value, sizeof value));
    return member < size ? member : otherwise;
}

bool broker_share_hand_on(struct broker *broker, uint64_t rank, const struct letter *letter)
{
    struct choice near = choose(broker, rank, letter, SHARE_LOOKS, 0);
    return offer_in_turn(broker, rank, letter,
                         near.fit > FIT_FULL ? near.member : first_with_room(broker, rank, letter, near.member));
}

enum row_room broker_share_give_to_present(struct broker *broker, uint64_t rank, const struct letter *letter,
                                           bool *is_used)
{
    struct choice best = choose(broker, rank, letter, UINT64_MAX, 1);
    *is_used = best.fit >= FIT_BUSY && offer_in_turn(broker, rank, letter, best.member);
    if (best.fit >= FIT_BUSY)
        return ROOM_THERE;
    uint64_t size = broker_share_size(broker, rank);
    for (uint64_t member = 0; (member = pass_absent(broker, rank, size, member, size)) < size; member++)
        if ((member_at(broker, rank + 1 + member).options & BROKER_OPTION_QOS) != 0)
            return ROOM_COMING;
    return ROOM_LACKING;
}

bool broker_share_pass_on(struct broker *broker, uint64_t rank, const struct letter *letter, uint64_t refuser,
                          uint32_t refusals, uint64_t others)
{
    struct span path = path_of(items_at(&broker->rows[ROW_SUBSCRIPTIONS], rank).key);
    uint64_t size = broker_share_size(broker, rank), first = rank + 1;
    uint64_t turn = broker_rank(broker, ROW_SUBSCRIPTIONS, broker_subscription_key(broker, path, refuser + 1)) - first;
    for (; refusals < others && fitness(broker, member_at(broker, first + turn % size), letter) <= FIT_FULL; turn++)
        refusals++;
    return offer_to_member(broker, first + turn % size, letter, refusals);
}

static bool is_unwanted(const struct match *match, uint64_t publisher)
{
    return match->session == publisher && (match->options & BROKER_OPTION_NO_LOCAL) != 0;
}

/* Returns how many entries name the letter. */
static uint64_t spread(struct broker *broker, struct matches matches, uint64_t publisher, const struct letter *letter)
{
    uint64_t uses = 0;
    for (size_t i = 0; i < matches.count;) {
        uint64_t number = matches.list[i].session;
        if (number == 0) {
            uint64_t rank = matches.list[i++].rank;
            uses += offer_in_turn(broker, rank, letter, choose(broker, rank, letter, UINT64_MAX, 0).member);
            continue;
        }
        struct entry entry = {.qos = 0};
        struct session session;
        bool wanted = false;
        for (; i < matches.count && matches.list[i].session == number; i++) {
            if (is_unwanted(&matches.list[i], publisher))
                continue;
            entry_merge(broker, &entry, &matches.list[i], &letter->message);
            wanted = true;
        }
        if (wanted) {
            broker_session_load(broker, number, &session);
            uses += offer(broker, &session, letter, entry);
        }
    }
    return uses;
}

static struct matches first_matches(struct broker *broker, struct span topic)
{
    return broker_match(broker, topic, 0, broker_speaks(broker, LEVEL_STEPS) ? SPREAD_AT_ONCE : UINT64_MAX);
}

bool broker_pass(struct broker *broker, struct link link, uint64_t publisher, const struct broker_message *message)
{
    struct matches matches = first_matches(broker, message->topic);
    uint64_t here = broker_rank(broker, ROW_CONNECTIONS, key_of_pair(link.node, link.tie + 1)) -
                    broker_rank(broker, ROW_CONNECTIONS, key_of_pair(link.node, link.tie));
    bool all_here = here == items_count(&broker->rows[ROW_CONNECTIONS]);
    if (matches.until != 0 || (matches.count > 0 && matches.list[0].session == 0))
        return false; /* a broadcast is state, and so is the turn of a share */
    for (size_t i = 0; i < matches.count && !all_here; i++) {
        struct session session;
        broker_session_load(broker, matches.list[i].session, &session);
        if (session_is_connected(&session) && !link_equal(session.link, link))
            return false;
    }
    struct letter letter = broker_letter_of(broker, message);
    (void)spread(broker, matches, publisher, &letter);
    return true;
}

/* ---- broadcasts ---- */

bool broker_has_broadcast(struct broker *broker)
{
    return broker_get(broker, ROW_LABELS, key_of(0), NULL);
}

static void broadcast_save(struct broker *broker, struct broadcast broadcast)
{
    uint8_t value[sizeof broadcast];
    store_u64(value, broadcast.message);
    store_u64(value + 8, broadcast.publisher);
    store_u64(value + 16, broadcast.from);
    broker_set(broker, ROW_LABELS, key_of(0), span_of(value, sizeof value));
    broker->broadcasts = true;
}

void broker_broadcast_on(struct broker *broker)
{
    struct span value;
    invariant(broker_get(broker, ROW_LABELS, key_of(0), &value), "BROKER a broadcast that is under way is stored");
    struct broadcast broadcast = {load_u64(value.data), load_u64(value.data + 8), load_u64(value.data + 16)};
    struct letter letter = broker_letter_copy(broker, broadcast.message);
    struct matches matches = broker_match(broker, letter.message.topic, broadcast.from, SPREAD_AT_ONCE);
    for (uint64_t uses = spread(broker, matches, broadcast.publisher, &letter); uses > 0; uses--)
        broker_letter_use(broker, letter.number);
    broadcast.from = matches.until;
    if (broadcast.from != 0) {
        broadcast_save(broker, broadcast);
        return;
    }
    (void)broker_remove(broker, ROW_LABELS, key_of(0));
    broker_letter_release(broker, letter.number);
    broker->broadcasts = false;
}

/* ---- retained messages ---- */

/* A deadline is the first moment at which the message has expired. */
static int64_t deadline_of(const struct letter *letter)
{
    return letter->expires_ms == NEVER_MS ? NEVER_MS : letter->expires_ms + 1;
}

void broker_retained_remove(struct broker *broker, struct span topic)
{
    uint64_t number = broker_get_number(broker, ROW_RETAINED, key_of_text(topic));
    if (number == 0)
        return;
    struct letter letter = broker_letter_load(broker, number);
    broker_deadline_move(broker, DEADLINE_RETAINED, number, deadline_of(&letter), NEVER_MS);
    (void)broker_remove(broker, ROW_RETAINED, key_of_text(topic));
    broker_letter_release(broker, number);
}

bool broker_retained_system_topic(struct broker *broker, struct span *out)
{
    const struct items *row = &broker->rows[ROW_RETAINED];
    if (!broker_speaks(broker, LEVEL_SESSION_OWNERS))
        return false;
    *out = span_string("$SYS");
    if (broker_get(broker, ROW_RETAINED, key_of_text(*out), NULL))
        return true;
    uint64_t rank = broker_rank(broker, ROW_RETAINED, key_of_text(span_string("$SYS/")));
    if (rank < items_count(row))
        *out = items_at(row, rank).key;
    if (broker_speaks(broker, LEVEL_BRIDGE_STATES) && span_begins(*out, span_string(MQTT_BRIDGES_TOPIC "/"))) {
        rank = broker_rank(broker, ROW_RETAINED, key_of_text(span_string(MQTT_BRIDGES_TOPIC "0"))); /* behind all those
                                                                                                     */
        *out = rank < items_count(row) ? items_at(row, rank).key : span_string("");
    }
    return span_begins(*out, span_string("$SYS/"));
}

/* ---- publishing ---- */

static bool is_kept(const struct broker_message *message)
{
    return message->retain && message->payload.size > 0;
}

/* At least what the message adds to broker_bytes. */
static uint64_t bytes_for(struct broker *broker, struct matches matches, const struct broker_message *message)
{
    uint64_t bytes = is_kept(message) ? ITEM_BYTES + message->topic.size : 0;
    if (matches.until != 0)
        bytes += ITEM_BYTES * (1 + (message->qos > 0 ? matches.left_out : 0));
    for (size_t i = 0; i < matches.count && message->qos > 0; i++) {
        const struct match *match = &matches.list[i];
        if (match->session == 0)
            bytes += ITEM_BYTES + items_at(&broker->rows[ROW_SUBSCRIPTIONS], match->rank).key.size;
        else if ((match->options & BROKER_OPTION_QOS) > 0 || match->identifier != 0)
            bytes += ITEM_BYTES;
    }
    /* The second item is that of its uses. The publisher's packet identifier fits into what these leave. */
    if (bytes > 0)
        return bytes + 2 * (uint64_t)ITEM_BYTES + broker_message_size(message);
    return message->qos == 2 ? ITEM_BYTES : 0;
}

/* Would the message go into a large queue, although the nodes have neither granted nor refused the headroom? */
static bool needs_headroom(struct broker *broker, struct matches matches, const struct broker_message *message)
{
    if (message->qos == 0 || !broker_is_large_queue(broker, items_bytes(&broker->rows[ROW_MESSAGES])) ||
        broker_headroom(broker) != ROOM_COMING)
        return false;
    const struct letter letter = {.message = *message};
    for (size_t i = 0; i < matches.count; i++) {
        struct match match = matches.list[i];
        struct session session;
        if (match.session == 0)
            match = member_at(broker, match.rank + 1 + choose(broker, match.rank, &letter, UINT64_MAX, 0).member);
        broker_session_load(broker, match.session, &session);
        if (!broker_queue_is_whole(broker, &session) && broker_is_large_queue(broker, session.queued_bytes) &&
            !broker_queue_is_full(broker, &session))
            return true;
    }
    return false;
}

/* It must be above the numbers that routes have seen. So it is at least the time in microseconds, for a broker that was
 * taken back to an earlier state, with the group's number in front of that, for one whose group was dropped and created
 * again. The latter holds whatever the clocks say, as far as there are bits for it. */
static uint64_t next_message_number(struct broker *broker)
{
    enum { TIME_BITS = 52, ERA_MAX = (BROKER_NUMBER_LIMIT >> TIME_BITS) - 2 };
    int64_t era = broker->store.spec->group < ERA_MAX ? broker->store.spec->group : ERA_MAX;
    int64_t next = broker->numbers.last_message + 1, least = (era << TIME_BITS) + broker->numbers.now_ms * 1000;
    broker->numbers.last_message = next > least ? next : least;
    return (uint64_t)broker->numbers.last_message;
}

enum row_room broker_publish(struct broker *broker, uint64_t publisher, const struct broker_message *message,
                             bool *heard)
{
    struct matches matches = first_matches(broker, message->topic);
    /* A message with QoS 0 needs no memory if it goes at once, so a full memory does not stop it. */
    if (matches.until != 0 && message->qos == 0 && !is_kept(message) &&
        !broker_has_room(broker, bytes_for(broker, matches, message)))
        matches = broker_match(broker, message->topic, 0, UINT64_MAX);
    bool broadcasts = matches.until != 0;
    uint64_t bytes = bytes_for(broker, matches, message);
    enum row_room room = heard != NULL ? broker_room(broker, bytes) : broker_room_for_will(broker, bytes);
    if (room == ROOM_THERE && needs_headroom(broker, matches, message))
        room = broker_ask_for_headroom(broker);
    if (heard != NULL)
        *heard = matches.count > 0;
    if (room != ROOM_THERE)
        return room;
    struct letter letter = broker_letter_of(broker, message);
    if (message->qos > 0 || is_kept(message) || broadcasts)
        letter.number = next_message_number(broker);
    uint64_t uses = spread(broker, matches, publisher, &letter) + is_kept(message) + broadcasts;
    if (broadcasts)
        broadcast_save(broker, (struct broadcast){letter.number, publisher, matches.until});
    if (uses > 0)
        broker_letter_store(broker, &letter, uses);
    if (message->retain)
        broker_retained_remove(broker, message->topic);
    if (is_kept(message)) {
        broker_set_number(broker, ROW_RETAINED, key_of_text(message->topic), letter.number);
        broker_deadline_move(broker, DEADLINE_RETAINED, letter.number, NEVER_MS, deadline_of(&letter));
    }
    return ROOM_THERE;
}

/* ---- the publisher's steps ---- */

static void acknowledge(struct broker *broker, struct link link, const struct broker_step *step, uint8_t kind,
                        uint8_t reason)
{
    broker_tell(
        broker, link,
        &(struct broker_event){.kind = kind, .reason = reason, .packet = step->packet, .connection = step->connection});
}

static void answer_publish(struct broker *broker, struct link link, const struct broker_step *step, uint8_t reason)
{
    if (step->message.qos > 0)
        acknowledge(broker, link, step, step->message.qos == 1 ? BROKER_SEND_PUBACK : BROKER_SEND_PUBREC, reason);
}

static void fail_publish(struct broker *broker, uint64_t number, const struct broker_step *step,
                         enum broker_reason reason)
{
    struct session session;
    broker_session_load(broker, number, &session);
    if (session.closes_on_failure || step->message.qos == 0)
        broker_close(broker, number, reason);
    else
        answer_publish(broker, session.link, step, (uint8_t)reason);
}

static void set_bookmark(struct broker *broker, uint64_t number, uint64_t bookmark)
{
    struct session session;
    broker_session_load(broker, number, &session);
    session.bookmark = bookmark;
    broker_session_save(broker, &session);
}

/* A message with QoS 2 is passed on when it first comes. Its packet identifier is kept in the same command, and until
 * the PUBREL it marks any PUBLISH with that identifier as a repetition. */
bool broker_take_publish(struct broker *broker, struct link link, uint64_t number, const struct broker_step *step)
{
    const struct broker_message *message = &step->message;
    const struct item_key received = key_of_pair(number, step->packet);
    bool heard;
    if (message->qos == 2 && broker_get(broker, ROW_RECEIVED, received, NULL)) {
        answer_publish(broker, link, step, BROKER_SUCCESS);
        return true;
    }
    if (step->reason >= BROKER_FAILURE) {
        answer_publish(broker, link, step, step->reason);
        return true;
    }
    if (!broker_topic_is_valid(message->topic)) {
        fail_publish(broker, number, step, BROKER_TOPIC_INVALID);
        return true;
    }
    enum row_room room = broker_publish(broker, number, message, &heard);
    if (room == ROOM_LACKING)
        fail_publish(broker, number, step, BROKER_QUOTA_EXCEEDED);
    if (room != ROOM_THERE)
        return room == ROOM_LACKING;
    if (step->bookmark != 0)
        set_bookmark(broker, number, step->bookmark);
    else if (message->qos == 2)
        broker_set(broker, ROW_RECEIVED, received, (struct span){0});
    answer_publish(broker, link, step, heard || message->qos == 2 ? BROKER_SUCCESS : BROKER_NO_SUBSCRIBERS);
    return true;
}

void broker_take_pubrel(struct broker *broker, struct link link, uint64_t number, const struct broker_step *step)
{
    bool known = broker_remove(broker, ROW_RECEIVED, key_of_pair(number, step->packet));
    acknowledge(broker, link, step, BROKER_SEND_PUBCOMP, known ? BROKER_SUCCESS : BROKER_PACKET_UNKNOWN);
}
