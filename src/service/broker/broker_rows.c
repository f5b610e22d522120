/* Reaching the broker's rows by key. */
#include "service/broker/broker_state.h"

enum { SESSION_WORDS = sizeof(struct session) / 8 };

bool broker_get(struct broker *broker, enum broker_row row, struct item_key key, struct span *value)
{
    struct item item;
    uint64_t rank;
    if (!items_search(&broker->rows[row], &key, &rank, &item))
        return false;
    if (value != NULL)
        *value = item.value;
    return true;
}

static bool is_connected(struct span session)
{
    return load_u64(session.data + offsetof(struct session, link.node)) != 0;
}

void broker_set(struct broker *broker, enum broker_row row, struct item_key key, struct span value)
{
    uint64_t rank;
    struct item old;
    bool exists = items_search(&broker->rows[row], &key, &rank, &old);
    if (row == ROW_SUBSCRIPTIONS || (row == ROW_SESSIONS && exists && is_connected(value) && !is_connected(old.value)))
        broker_forget_absent(broker);
    if (exists)
        items_assign(&broker->rows[row], rank, value);
    else
        items_insert(&broker->rows[row], rank, &key, value);
}

bool broker_remove(struct broker *broker, enum broker_row row, struct item_key key)
{
    uint64_t rank;
    if (!items_search(&broker->rows[row], &key, &rank, NULL))
        return false;
    if (row == ROW_SUBSCRIPTIONS)
        broker_forget_absent(broker);
    items_erase(&broker->rows[row], rank, 1);
    return true;
}

uint64_t broker_get_number(struct broker *broker, enum broker_row row, struct item_key key)
{
    struct span value;
    return broker_get(broker, row, key, &value) ? load_u64(value.data) : 0;
}

void broker_set_number(struct broker *broker, enum broker_row row, struct item_key key, uint64_t number)
{
    uint8_t value[8];
    store_u64(value, number);
    broker_set(broker, row, key, span_of(value, sizeof value));
}

uint64_t broker_rank(struct broker *broker, enum broker_row row, struct item_key key)
{
    uint64_t rank;
    (void)items_search(&broker->rows[row], &key, &rank, NULL);
    return rank;
}

bool broker_first(struct broker *broker, enum broker_row row, struct item_key key, uint64_t *rank, struct item *out)
{
    if (items_search(&broker->rows[row], &key, rank, out))
        return true;
    if (*rank == items_count(&broker->rows[row]))
        return false;
    *out = items_at(&broker->rows[row], *rank);
    return memcmp(out->key.data, key.head, 8) == 0;
}

void broker_remove_all(struct broker *broker, enum broker_row row, uint64_t number)
{
    uint64_t first = broker_rank(broker, row, key_of(number));
    items_erase(&broker->rows[row], first, broker_rank(broker, row, key_of(number + 1)) - first);
}

void broker_session_load(struct broker *broker, uint64_t number, struct session *out)
{
    struct span value;
    uint64_t words[SESSION_WORDS];
    invariant(broker_get(broker, ROW_SESSIONS, key_of(number), &value), "BROKER a session that is named exists");
    for (size_t i = 0; i < SESSION_WORDS; i++)
        words[i] = 8 * i < value.size ? load_u64(value.data + 8 * i) : 0;
    memcpy(out, words, sizeof words);
}

void broker_session_save(struct broker *broker, const struct session *session)
{
    uint8_t value[sizeof *session];
    uint64_t words[SESSION_WORDS];
    memcpy(words, session, sizeof words);
    for (size_t i = 0; i < SESSION_WORDS; i++)
        store_u64(value + 8 * i, words[i]);
    bool doubts = session->doubted_end > session->sent || (session->doubted_end != 0 && session->queued > 0);
    size_t size = session->walks > 0 || session->is_invited || doubts ? sizeof value : SESSION_PLAIN_SIZE;
    broker_set(broker, ROW_SESSIONS, key_of(session->number), span_of(value, size));
}

void broker_deadline_move(struct broker *broker, enum deadline kind, uint64_t number, int64_t from_ms, int64_t to_ms)
{
    struct item_key from = key_of_pair((uint64_t)from_ms, kind), to = key_of_pair((uint64_t)to_ms, kind);
    item_key_add(&from, number, 8);
    item_key_add(&to, number, 8);
    if (from_ms != NEVER_MS)
        (void)broker_remove(broker, ROW_DEADLINES, from);
    if (to_ms != NEVER_MS)
        broker_set(broker, ROW_DEADLINES, to, (struct span){0});
}
