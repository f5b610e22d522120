/* The user of a client (sender.h). */
#include "front/etcd/auth/sender.h"

#include "access/proof.h"
#include "front/etcd/auth/token.h"
#include "front/etcd/etcd_front.h"
#include "service/users/user_roles.h"

bool sender_is_shut_out(const struct users *users, struct span name)
{
    return span_equal(name, span_string(USER_DEFAULT)) && users_demand_etcd_login(users) && !users_demand_login(users);
}

bool sender_port_is_open(const struct users *users)
{
    return !users_demand_etcd_login(users) && !users_find(users, span_string(USER_DEFAULT))->restricted;
}

bool sender_needs_no_login(const struct known_user *user)
{
    return user != NULL && sender_port_is_open(user->all) && user_has_flag(user->text, "on") &&
           roles_is_of_etcd(user->text);
}

const struct known_user *sender_rights(const struct known_user *user)
{
    return user->restricted && sender_needs_no_login(user) ? users_find(user->all, span_string(USER_DEFAULT)) : user;
}

struct sender sender_of(const struct etcd_connection *connection, struct span token, int64_t wall_ns)
{
    const struct users *users = connection->front->access.users;
    struct span certified = connection->certified;
    struct known_user *user = NULL;
    struct tokens *tokens = &connection->front->tokens;
    enum token_verdict verdict = token.size > 0 ? token_judge(tokens, users, token, wall_ns, &user) : TOKEN_FALSE;
    if (verdict == TOKEN_VALID && !sender_is_shut_out(users, user->name))
        return (struct sender){.user = user, .has_token = true};
    struct known_user *anybody = users_demand_etcd_login(users) ? NULL : users_find(users, span_string(USER_DEFAULT));
    /* Where everybody may do everything, etcd ignores tokens too. But a revoked one must not bring more rights. */
    bool is_revoked = verdict == TOKEN_FALSE && user != NULL && user != anybody && !sender_needs_no_login(user);
    if (token.size > 0 && (!sender_port_is_open(users) || is_revoked)) {
        if (verdict == TOKEN_FALSE)
            users_record_denial(users, &(struct outside_denial){.kind = DENIED_LOGIN,
                                                                .user = user != NULL ? user->name : span_string(""),
                                                                .object = span_string("token"),
                                                                .front = "etcd",
                                                                .address = connection->client.address});
        return (struct sender){.code = GRPC_UNAUTHENTICATED, .error = "etcdserver: invalid auth token"};
    }
    user = certified.size > 0 ? certified_user(users, certified, anybody) : anybody;
    if (user != NULL || sender_needs_no_login(users_find(users, certified)))
        return (struct sender){.user = user != NULL ? user : anybody};
    if (certified.size > 0)
        return (struct sender){.code = GRPC_PERMISSION_DENIED, .error = ETCD_DENIED};
    return (struct sender){.code = GRPC_INVALID_ARGUMENT, .error = "etcdserver: user name is empty"};
}
