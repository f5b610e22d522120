/* The password of this node (requirepass) and AUTH. There is one user, "default"; texts are those of Redis 7.0.
 *
 * Who has not logged in can say little (CMD_NO_AUTH), and only in short commands, so that strangers take no memory. Who
 * was logged in, or came when there was no password, stays so when it changes. */
#include "front/front_internal.h"

static const struct resp_limits stranger_limits = {
    .value_bytes_max = 16384, .query_bytes_max = 1 << 18, .arguments_max = 10, .strict = true};

bool front_has_password(const struct front *front)
{
    return front->password_size > 0;
}

bool front_password_set(struct front *front, struct span password, bool commit)
{
    if (password.size > PASSWORD_SIZE_MAX || (password.size > 0 && memchr(password.data, 0, password.size) != NULL))
        return false;
    if (!commit)
        return true;
    memset(front->password, 0, sizeof front->password);
    if (password.size > 0)
        memcpy(front->password, password.data, password.size);
    front->password_size = password.size;
    return true;
}

/* Takes as long for a right beginning as for a wrong one. */
static bool is_password(const struct front *front, struct span given)
{
    volatile uint8_t differs = given.size != front->password_size;
    for (size_t i = 0; i < PASSWORD_SIZE_MAX; i++) {
        uint8_t byte = i < given.size ? given.data[i] : 0;
        differs = (uint8_t)(differs | (byte ^ front->password[i]));
    }
    return differs == 0;
}

static void welcome(struct connection *connection)
{
    connection->lacks &= (uint8_t)~LACKS_LOGIN;
    connection->limits = &connection->front->limits;
}

void front_login_begin(struct connection *connection)
{
    welcome(connection);
    if (!front_has_password(connection->front))
        return;
    connection->lacks |= LACKS_LOGIN;
    connection->limits = &stranger_limits;
}

bool front_login_missing(struct connection *connection)
{
    if ((connection->lacks & LACKS_LOGIN) != 0 && !front_has_password(connection->front))
        welcome(connection); /* it was taken away meanwhile */
    return (connection->lacks & LACKS_LOGIN) != 0;
}

bool front_login(struct connection *connection, struct span user, struct span password, struct buffer *reply)
{
    const struct front *front = connection->front;
    if (span_equal(user, span_string("default")) && (!front_has_password(front) || is_password(front, password))) {
        welcome(connection);
        return true;
    }
    (void)reply_error(reply, "WRONGPASS invalid username-password pair or user is disabled.");
    return false;
}

void front_auth(struct front_call *call, struct buffer *reply)
{
    uint32_t count = call->words.count;
    struct span user = count == 2 ? span_string("default") : call_argument(call, 1);
    if (count > 3)
        (void)reply_error(reply, "ERR syntax error");
    else if (count == 2 && !front_has_password(call->front))
        (void)reply_error(reply, "ERR AUTH <password> called without any password configured for the default user. "
                                 "Are you sure your configuration is correct?");
    else if (front_login(call->connection, user, call_argument(call, count - 1), reply))
        (void)reply_simple(reply, "OK");
}

uint32_t front_words_shown(const struct front_call *call)
{
    switch (call->spec->op) {
    case OP_AUTH:
    case OP_HELLO:
    case OP_MIGRATE:
        return 1;
    case OP_CONFIG_SET:
    case OP_ACL_SETUSER:
        return 2;
    default: /* all other ops: uint16_t, no enum */
        return call->words.count;
    }
}
