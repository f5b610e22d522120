/* The messages of a shared subscription do not wait for a member that is away while another is there.
 *
 * When a member leaves, and when the first one returns, ticks go through the queues of those that are away, and move
 * what has come through a share. MQTT 5 allows that for all but a message with QoS 2 that has been sent (4.8.2).
 * A member with QoS 0 gets none of them, since a backlog would reach it faster than it can read, and be lost. */
#include "service/broker/broker_state.h"

enum { AT_ONCE_MS = ORPHANS_DUE_MS + 1, EFFORT_A_STEP = 5000 };

/* The times are few, so a session has few such deadlines. One may outlast its reason. */
void broker_shares_expect(struct broker *broker, uint64_t number, bool at_once)
{
    int64_t due_ms = at_once ? AT_ONCE_MS : (broker->numbers.now_ms / MS_PER_S + 1) * MS_PER_S;
    if (broker_speaks(broker, LEVEL_FLEETS))
        broker_deadline_move(broker, DEADLINE_SHARES, number, NEVER_MS, due_ms);
}

/* Takes the session's next subscription that is shared. The path is valid until the subscriptions change. */
static bool next_share(struct broker *broker, uint64_t number, struct items_cursor *cursor, struct span *path)
{
    for (struct item item; items_next(cursor, &item) && item_key_number(item.key, 0, 8) == number; broker->effort++) {
        *path = span_behind(item.key, 8);
        if (path->data[path->size - 2] != 0)
            return true;
    }
    return false;
}

static struct items_cursor subscriptions_of(struct broker *broker, uint64_t number)
{
    return items_from(&broker->rows[ROW_SUBSCRIBED], broker_rank(broker, ROW_SUBSCRIBED, key_of(number)));
}

void broker_shares_leave(struct broker *broker, struct session *session)
{
    struct items_cursor cursor = subscriptions_of(broker, session->number);
    struct span path;
    session->shared_from = 0;
    if (session->queued > 0 && session->expiry_s > 0 && next_share(broker, session->number, &cursor, &path))
        broker_shares_expect(broker, session->number, true);
}

/* Another member that is connected has done this before. */
static void call_in(struct broker *broker, uint64_t number, struct span path)
{
    uint64_t rank = broker_rank(broker, ROW_SUBSCRIPTIONS, broker_subscription_key(broker, path, 0));
    for (uint64_t end = rank + broker_share_size(broker, rank); rank++ < end; broker->effort++) {
        struct session member;
        struct match match = broker_match_of(items_at(&broker->rows[ROW_SUBSCRIPTIONS], rank));
        broker_session_load(broker, match.session, &member);
        if (session_is_connected(&member) && member.number != number && (match.options & BROKER_OPTION_QOS) != 0)
            return;
        if (session_is_connected(&member) || member.queued == 0)
            continue;
        member.shared_from = 0;
        broker_session_save(broker, &member);
        broker_shares_expect(broker, member.number, true);
    }
}

void broker_shares_join(struct broker *broker, uint64_t number)
{
    if (!broker_speaks(broker, LEVEL_FLEETS))
        return;
    struct items_cursor cursor = subscriptions_of(broker, number);
    for (struct span path; next_share(broker, number, &cursor, &path);)
        call_in(broker, number, path);
}

/* One that a member has refused stays with the last that may get it. */
static bool may_move(const struct session *session, const struct found *found)
{
    const struct entry *entry = &found->entry;
    return !entry_is_walk(entry) && entry->share.size > 0 && entry->message != 0 && entry->refusals == 0 &&
           (entry->qos == 1 || found->place >= session->sent);
}

/* `barren` is the rank of a share that is known to take nothing. False: its members that are present are full. */
static bool move(struct broker *broker, struct session *session, struct found found, uint64_t *barren)
{
    uint64_t rank;
    const struct item_key key = broker_subscription_key(broker, found.entry.share, 0);
    if (!items_search(&broker->rows[ROW_SUBSCRIPTIONS], &key, &rank, NULL) || rank == *barren)
        return true;
    struct letter letter = broker_letter_copy(broker, found.entry.message);
    bool is_used;
    if (broker_letter_has_expired(broker, letter.expires_ms))
        return true;
    enum row_room room = broker_share_give_to_present(broker, rank, &letter, &is_used);
    if (room != ROOM_THERE) {
        *barren = rank;
        return room == ROOM_LACKING;
    }
    if (is_used)
        broker_letter_use(broker, letter.number);
    (void)broker_entry_from(broker, session, found.place, &found);
    broker_entry_remove(broker, session, &found);
    return true;
}

/* It goes on where it has stopped, so an entry is looked at again only when a member has returned. */
void broker_shares_pass_on(struct broker *broker, uint64_t number)
{
    struct session session;
    struct found found;
    uint64_t barren = UINT64_MAX, effort_max = broker->effort + EFFORT_A_STEP;
    if (!broker_get(broker, ROW_SESSIONS, key_of(number), NULL))
        return;
    broker_session_load(broker, number, &session);
    if (session_is_connected(&session))
        return;
    while (broker_entry_from(broker, &session, session.shared_from, &found)) {
        bool is_tired = broker->effort++ >= effort_max;
        if (is_tired || (may_move(&session, &found) && !move(broker, &session, found, &barren))) {
            broker_shares_expect(broker, number, is_tired);
            break;
        }
        session.shared_from = found.place + 1;
    }
    broker_session_save(broker, &session);
}
