/* Logging in by AUTH. Texts are those of Redis 7.2.
 *
 * Unlike in Redis, a login ends with what it rests on (access/proof.h). Only the connection that makes the change is
 * spared, since it could undo it. */
#include "base/hash.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "front/resp/log/audit.h"
#include "front/resp/rights/rights_state.h"
#include "front/resp/rights/secrets.h"

static struct known_user *default_user(const struct front *front)
{
    return users_find(&front->rights.users, span_string(USER_DEFAULT));
}

static const uint8_t no_hash[USER_HASH_SIZE];

const struct users *front_users(const struct front *front)
{
    return &front->rights.users;
}

/* ---- a connection's user ---- */

struct span connection_password_hash(const struct connection *connection)
{
    return span_of(login_of(connection)->hash != NULL ? (const uint8_t *)login_of(connection)->hash : no_hash,
                   USER_HASH_SIZE);
}

/* False when the heap is full. */
static bool name_take(struct connection *connection, struct span name)
{
    struct heap *heap = connection->front->heap;
    char *copy = NULL;
    if (!span_equal(name, span_string(USER_DEFAULT))) {
        if ((copy = heap_alloc_zero(heap, name.size + 1)) == NULL)
            return false;
        memcpy(copy, name.data, name.size);
    }
    heap_free(heap, connection->user_name);
    connection->user_name = copy;
    return true;
}

static bool welcome(struct connection *connection, struct known_user *user, const uint8_t hash[USER_HASH_SIZE])
{
    struct login *login = login_of(connection);
    if (hash != no_hash && login->hash == NULL &&
        (login->hash = heap_alloc_zero(connection->front->heap, USER_HASH_SIZE)) == NULL)
        return false;
    if (!name_take(connection, user->name))
        return false;
    connection->lacks &= (uint8_t)~LACKS_LOGIN;
    login->on_trial = !connection->front->rights.users.confirmed;
    login->version = connection->front->rights.users.version;
    login->spared = 0;
    if (login->hash != NULL)
        memmove(login->hash, hash, USER_HASH_SIZE);
    rights_bind(connection, user);
    return true;
}

static void log_out(struct connection *connection)
{
    (void)name_take(connection, span_string(USER_DEFAULT));
    connection_lack(connection, LACKS_LOGIN);
    rights_bind(connection, &connection->front->rights.nobody);
}

void front_login_begin(struct connection *connection)
{
    log_out(connection);
    if (connection->embedded || connection->of_route)
        (void)welcome(connection, &connection->front->rights.owner, no_hash);
    else
        (void)front_login_missing(connection);
}

bool front_login_missing(struct connection *connection)
{
    const struct front *front = connection->front;
    if ((connection->lacks & LACKS_LOGIN) != 0 && !front_has_password(front) &&
        limits_have_place(connection, default_user(front)))
        (void)welcome(connection, default_user(front), no_hash);
    return (connection->lacks & LACKS_LOGIN) != 0;
}

void front_login_demand(struct front *front, const char *error, struct buffer *reply)
{
    if (front_has_password(front))
        (void)reply_error(reply, error);
    else
        limits_refuse_place(front, default_user(front), reply);
}

/* Never 0. */
static uint32_t digest_of_logins(const struct known_user *user)
{
    struct span passwords = user_line(user->text, USER_PASSWORDS);
    uint64_t own = users_password_is_of(user->all, user->name) ? load_u64(user->all->password_hash + 1) : 0;
    return (uint32_t)hash_keyed((const uint64_t[2]){own, user_has_flag(user->text, "on")}, passwords.data,
                                passwords.size) |
           1;
}

static bool login_holds(struct connection *connection)
{
    const struct users *users = &connection->front->rights.users;
    const struct known_user *user = connection->caller.user;
    struct login *login = login_of(connection);
    if (login->on_trial) {
        login->version = users->version;
        return users_admit(users, user, connection_password_hash(connection).data);
    }
    struct proof proof = proof_by_password(users, connection_password_hash(connection).data);
    proof.version = login->version;
    if (proof_holds(user, proof))
        return true;
    if (connection_changes_logins(connection))
        login->spared = digest_of_logins(user);
    return login->spared == digest_of_logins(user);
}

/* A connection may stay for another AUTH if nothing goes on in its user's name, and if it would not become "default"
 * without one. */
bool front_login_review(struct connection *connection)
{
    struct login *login = login_of(connection);
    if (login_holds(connection)) {
        login->on_trial = login->on_trial && !connection->front->rights.users.confirmed;
        return true;
    }
    bool may_stay = front_has_password(connection->front) && !login->carried &&
                    (login->on_trial || connection->user_name == NULL);
    log_out(connection);
    return may_stay && connection->listener == NULL && !front_multi_open(connection) && !connection->blocks &&
           connection->tie == 0 && connection->coordinator == NULL && connection->errand == NULL;
}

bool connection_log_in(struct connection *connection, struct span user, struct span hash)
{
    struct known_user *known = users_find(&connection->front->rights.users, user);
    if (known == NULL || hash.size != USER_HASH_SIZE || !welcome(connection, known, hash.data))
        return false;
    login_of(connection)->on_trial = login_of(connection)->carried = true;
    return rights_review(connection);
}

/* ---- AUTH ---- */

bool front_login_needs_users(const struct front_call *call)
{
    uint32_t count = call->words.count, place = call->spec->op == OP_AUTH ? 0 : 2;
    while (place < count && !front_same(call_argument(call, place), "auth"))
        place += 2;
    if (place + 1 >= count)
        return false;
    struct span user = count == 2 ? span_string(USER_DEFAULT) : call_argument(call, place + 1);
    uint8_t hash[USER_HASH_SIZE];
    user_hash(call_argument(call, place + 2 < count ? place + 2 : place + 1), hash);
    return call->front->rights.users.version > 0 || !users_password_is_of(&call->front->rights.users, user) ||
           !user_hashes_equal(call->front->rights.users.password_hash, hash);
}

bool front_login(struct connection *connection, struct span name, struct span password, struct buffer *reply)
{
    struct front *front = connection->front;
    struct known_user *user = users_find(&front->rights.users, name);
    uint8_t hash[USER_HASH_SIZE];
    user_hash(password, hash);
    if (user == NULL && rights_unknown(front)) {
        (void)reply_error(reply, rights_unconfirmed(front));
    } else if (!users_admit(&front->rights.users, user, hash)) {
        rights_log(front, connection, name, DENIED_LOGIN, span_string("AUTH"));
        audit_failed_login(front, connection->peer, name);
        (void)reply_error(reply, "WRONGPASS invalid username-password pair or user is disabled.");
    } else if (!limits_have_place(connection, user)) {
        limits_refuse_place(front, user, reply);
    } else if (!welcome(connection, user, hash)) {
        (void)reply_error(reply, "OOM no memory left to log in");
    } else {
        password_hear(front, password, hash);
        return true;
    }
    return false;
}

void front_auth(struct front_call *call, struct buffer *reply)
{
    const struct front *front = call->front;
    uint32_t count = call->words.count;
    struct span user = count == 2 ? span_string(USER_DEFAULT) : call_argument(call, 1);
    if (count > 3)
        (void)reply_error(reply, "ERR syntax error");
    else if (count == 2 && !front_has_password(front) && !rights_unknown(front))
        (void)reply_error(reply, "ERR AUTH <password> called without any password configured for the default user. "
                                 "Are you sure your configuration is correct?");
    else if (front_login(call->connection, user, call_argument(call, count - 1), reply))
        (void)reply_simple(reply, "OK");
}
