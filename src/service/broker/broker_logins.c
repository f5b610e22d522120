/* Listing the logins of sessions, and acting on verdicts about them (broker_logins.h).
 *
 *     login   = u64 session, last CONNECT, version and means; bytes client, owner and the will's topic
 *     verdict = u64 session, u64 last CONNECT, u8 whether the session ends */
#include "service/broker/broker_logins.h"

#include "service/broker/broker_state.h"

enum { PAGE_SESSIONS = 500, PAGE_BYTES = 64 << 10, LOGIN_HEAD_SIZE = 44, VERDICT_SIZE = 17 };

bool broker_login_next(struct wire *logins, struct broker_login *out)
{
    if (logins->rest.size == 0)
        return false;
    out->session = (uint64_t)wire_i64(logins);
    out->last_connect = (uint64_t)wire_i64(logins);
    out->version = (uint64_t)wire_i64(logins);
    out->means = (uint64_t)wire_i64(logins);
    out->client = wire_bytes(logins);
    out->owner = wire_bytes(logins);
    out->will = wire_bytes(logins);
    return !logins->bad;
}

bool broker_verdict_append(struct buffer *verdicts, const struct broker_login *login, bool ends_session)
{
    uint8_t *to = buffer_grow(verdicts, VERDICT_SIZE);
    if (to != NULL)
        *wire_put_i64(wire_put_i64(to, (int64_t)login->session), (int64_t)login->last_connect) = ends_session;
    return to != NULL;
}

static void add_login(struct broker *broker, struct buffer *page, uint64_t number)
{
    struct session session;
    struct broker_message will = {.qos = 0};
    struct wire label = {.bad = false}, stored = {.bad = false};
    broker_session_load(broker, number, &session);
    if (broker_get(broker, ROW_WILLS, key_of(number), &stored.rest))
        broker_message_read(&stored, &will);
    (void)broker_get(broker, ROW_LABELS, key_of(number), &label.rest);
    struct span client = wire_bytes(&label), owner = wire_bytes(&label);
    if (memchr(client.data, BROKER_OWN_CLIENT, client.size) != NULL)
        owner.size = 0;
    uint8_t *to = scratch_grow(page, LOGIN_HEAD_SIZE + client.size + owner.size + will.topic.size);
    to = wire_put_i64(wire_put_i64(to, (int64_t)number), (int64_t)(session.last_connect & ~SESSION_REWOUND));
    for (int field = 0; field < 2; field++)
        to = wire_put_i64(to, label.rest.size > 0 ? wire_i64(&label) : 0);
    wire_put_bytes(wire_put_bytes(wire_put_bytes(to, client), owner), will.topic);
}

struct span broker_logins_list(struct broker *broker, struct span argument)
{
    const struct items *sessions = &broker->rows[ROW_SESSIONS];
    struct buffer *page = broker_scratch(broker, SCRATCH_LETTER);
    uint64_t first = broker_rank(broker, ROW_SESSIONS, key_of((argument.size == 8 ? load_u64(argument.data) : 0) + 1));
    for (uint64_t rank = first; rank < items_count(sessions) && rank - first < PAGE_SESSIONS && page->size < PAGE_BYTES;
         rank++)
        add_login(broker, page, item_key_number(items_at(sessions, rank).key, 0, 8));
    return buffer_span(page);
}

void broker_logins_revoke(struct broker *broker, struct span verdicts)
{
    for (const uint8_t *verdict; (verdict = span_take(&verdicts, VERDICT_SIZE)) != NULL;) {
        uint64_t number = load_u64(verdict);
        struct session session;
        if (!broker_get(broker, ROW_SESSIONS, key_of(number), NULL))
            continue;
        broker_session_load(broker, number, &session);
        if ((session.last_connect & ~SESSION_REWOUND) != load_u64(verdict + 8))
            continue;
        broker_will_drop(broker, number);
        if (verdict[16] != 0 && session_is_connected(&session))
            broker_close(broker, number, BROKER_NOT_AUTHORIZED);
        if (verdict[16] != 0 && broker_get(broker, ROW_SESSIONS, key_of(number), NULL))
            broker_session_end(broker, number);
    }
}
