/* The methods of Auth for users and roles. They act on the cluster's users (service/users/user_roles.h).
 *
 * The copy of the users has caught up before a request gets here, and does so again before a change is answered. */
#include <stdio.h>

#include "access/range_rights.h"
#include "contract/reply_read.h"
#include "front/etcd/auth/sender.h"
#include "front/etcd/etcd_front.h"
#include "proto/admin.pb-c.h"
#include "service/kv/kv.h"
#include "service/users/user_roles.h"

#define NO_USER "etcdserver: user name not found"
#define NO_ROLE "etcdserver: role name not found"
#define INVALID "etcdserver: invalid auth management"

/* ---- who may ---- */

static struct span setuser(const void *context, uint32_t place)
{
    (void)context;
    (void)place;
    return span_string("setuser");
}

static bool may_set_users(const struct known_user *user)
{
    const struct user_request request = {.spec = command_by_op(OP_ACL_SETUSER), .argc = 1, .argument = setuser};
    return user_judge(user->selectors, &request).kind == DENIED_NOTHING;
}

/* False: the call has been finished. */
static bool may_manage(struct etcd_call *call)
{
    const struct known_user *user = call->place->user;
    if (may_set_users(sender_rights(user)) || range_is_root(user))
        return true;
    users_record_denial(user->all, &(struct outside_denial){.kind = DENIED_COMMAND,
                                                            .user = user->name,
                                                            .object = span_string(call->method->path),
                                                            .front = "etcd",
                                                            .address = call->connection->client.address});
    etcd_call_finish(call, GRPC_PERMISSION_DENIED, ETCD_DENIED);
    return false;
}

/* "default" and the users that stand for roles are not users of etcd. */
static bool names_user(struct span name)
{
    return user_name_check(name) == NULL && !span_equal(name, span_string(USER_DEFAULT)) &&
           !user_take_prefix(&name, ROLES_USER);
}

/* ---- looking ---- */

static void take_user_list(struct etcd_call *call, const ProtobufCMessage *request)
{
    const struct users *users = call->front->access.users;
    bool of_roles = call->method->response == &etcdserverpb__auth_roles_response__descriptor;
    (void)request;
    if (!may_manage(call))
        return;
    struct pb_writer writer = etcd_response_begin(call->front, 0);
    for (uint32_t i = 0; i < users->count; i++) {
        struct span name = users->list[i]->name;
        if (of_roles ? user_take_prefix(&name, ROLES_USER) : names_user(name))
            pb_bytes(&writer, 2, name);
    }
    etcd_response_send(call, &writer);
}

static void take_user_get(struct etcd_call *call, const ProtobufCMessage *request)
{
    struct span name = span_string(((const Etcdserverpb__AuthUserRequest *)request)->name);
    const struct known_user *user = names_user(name) ? users_find(call->front->access.users, name) : NULL;
    if (user != call->place->user && !may_manage(call))
        return;
    if (user == NULL) {
        etcd_call_finish(call, GRPC_FAILED_PRECONDITION, NO_USER);
        return;
    }
    struct pb_writer writer = etcd_response_begin(call->front, 0);
    for (struct span rules = roles_rules(user->text), word; user_next_word(&rules, &word);)
        if (user_take_prefix(&word, ROLES_GRANT))
            pb_bytes(&writer, 2, word);
    etcd_response_send(call, &writer);
}

static void write_decoded(struct pb_writer *writer, uint32_t field, struct span encoded)
{
    uint8_t bytes[USER_SIZE_MAX];
    size_t size = 0;
    while (encoded.size > 0)
        bytes[size++] = roles_take_byte(&encoded);
    pb_bytes(writer, field, span_of(bytes, size));
}

static void take_role_get(struct etcd_call *call, const ProtobufCMessage *request)
{
    struct span name = span_string(((const Etcdserverpb__AuthRoleRequest *)request)->role);
    uint8_t room[USER_NAME_SIZE_MAX];
    const struct known_user *role = users_find(call->front->access.users, roles_user_name(name, room));
    if (!roles_have(call->place->user->text, ROLES_GRANT, name) && !may_manage(call))
        return;
    if (role == NULL) {
        etcd_call_finish(call, GRPC_FAILED_PRECONDITION, NO_ROLE);
        return;
    }
    struct span rules = span_equal(name, span_string(ROLES_ROOT)) ? span_string(" " ROLES_KEYS ":%00:RW")
                                                                  : roles_rules(role->text);
    struct pb_writer writer = etcd_response_begin(call->front, 0);
    for (struct role_range range; roles_next_range(&rules, &range);) {
        size_t begun = pb_begin(&writer, 2);
        pb_number(&writer, 1, (int64_t)range.rights - 1);
        write_decoded(&writer, 2, range.key);
        write_decoded(&writer, 3, range.end);
        pb_end(&writer, begun);
    }
    etcd_response_send(call, &writer);
}

/* ---- changing ---- */

/* The state of such a call. The texts are for the log, which also gets a change whose client has gone. */
struct change {
    bool is_of_role, is_done;
    char user[USER_NAME_SIZE_MAX + 1], address[sizeof((struct outside_client *)NULL)->address], what[512];
};

static void refuse(struct etcd_call *call, enum roles_outcome outcome)
{
    static const char *const texts[ROLES_OUTCOME_COUNT][2] = {
        [ROLES_EXISTS] = {"etcdserver: user name already exists", "etcdserver: role name already exists"},
        [ROLES_MISSING] = {NO_USER, NO_ROLE},
        [ROLES_NO_ROLE] = {NO_ROLE},
        [ROLES_NOT_GRANTED] = {"etcdserver: role is not granted to the user",
                               "etcdserver: permission is not granted to the role"},
        [ROLES_NO_ROOT] = {"etcdserver: root user does not exist"},
        [ROLES_ROOT_LACKS_ROLE] = {"etcdserver: root user does not have root role"},
        [ROLES_ROOT_NEEDED] = {INVALID},
        [ROLES_DENIED] = {"lockstep: that user has rights outside of etcd's API, so only a user who may run ACL "
                          "SETUSER can delete it or change its password"}};
    const struct change *change = call->state;
    etcd_call_finish(call,
                     outcome == ROLES_DENIED        ? GRPC_PERMISSION_DENIED
                     : outcome == ROLES_ROOT_NEEDED ? GRPC_INVALID_ARGUMENT
                                                    : GRPC_FAILED_PRECONDITION,
                     texts[outcome][change->is_of_role && texts[outcome][1] != NULL]);
}

static void on_changed(const struct ask *ask, const struct answer *answer)
{
    struct etcd_call *call = ask->context;
    struct change *change = call->state;
    const struct users_keeper *keeper = &call->front->access.users->keeper;
    struct resp_token token = {0};
    int64_t outcome = -1;
    if (answer->kind == ANSWER_VALUE && resp_token_read(answer->bytes, &token) > 0 && token.type == ':')
        (void)number_parse_i64(token.text, &outcome);
    change->is_done = outcome == ROLES_DONE;
    if (change->is_done || answer->kind == ANSWER_INDETERMINATE)
        keeper->record_change(keeper->context, span_string(change->user), change->address, span_string(change->what),
                              change->is_done);
    if (change->is_done)
        etcd_call_wake(call);
    else if (outcome > ROLES_DONE && outcome < ROLES_OUTCOME_COUNT)
        refuse(call, (enum roles_outcome)outcome);
    else if (answer->kind == ANSWER_INDETERMINATE)
        etcd_call_finish(call, GRPC_UNAVAILABLE, "etcdserver: request timed out");
    else if (answer->kind != ANSWER_VALUE)
        etcd_call_unavailable(call, answer->bytes);
    else
        etcd_call_finish(call, GRPC_INVALID_ARGUMENT,
                         "lockstep: a user or a role may have 16 KiB of rules, and all together 64 MiB");
    etcd_call_release(call);
}

static void answer_change(struct etcd_call *call)
{
    struct change *change = call->state;
    if (change == NULL || call->admission > 1 || call->asks > 0)
        return;
    if (change->is_done) {
        change->is_done = false;
        if (etcd_catch_up_users(call) == ETCD_WAITS)
            return;
    }
    struct pb_writer writer = etcd_response_begin(call->front, 0);
    etcd_response_send(call, &writer);
}

static void end_change(struct etcd_call *call)
{
    heap_free(call->front->access.heap, call->state);
}

/* `name` is as the service knows it. */
static void ask_change(struct etcd_call *call, enum roles_action action, struct span name, struct span word)
{
    struct access *access = &call->front->access;
    const struct known_user *caller = call->place->user;
    /* Otherwise root would gain the rights of "default" by AuthDisable. */
    bool is_anybody = span_equal(caller->name, span_string(USER_DEFAULT)) && !users_demand_login(access->users);
    const uint8_t head[] = {(uint8_t)action, is_anybody || !may_set_users(caller)};
    const struct span arguments[] = {span_of(head, sizeof head), name, word};
    struct change *change = call->state = heap_alloc_zero(access->heap, sizeof *change);
    if (change == NULL || !access_compose(&call->front->command, OP_USERS_ROLES, arguments, 3) ||
        !ask_begin(access,
                   &(struct ask){.command = buffer_span(&call->front->command), .done = on_changed, .context = call})) {
        etcd_call_lacks_memory(call);
        return;
    }
    etcd_call_retain(call);
    memcpy(change->user, caller->name.data, caller->name.size);
    memcpy(change->address, call->connection->client.address, sizeof change->address);
    snprintf(change->what, sizeof change->what, "%s %.*s%s%.*s", strrchr(call->method->path, '/') + 1, (int)name.size,
             (const char *)name.data, action == ROLES_APPLY ? " " : "", action == ROLES_APPLY ? (int)word.size : 0,
             (const char *)word.data);
    change->is_of_role = user_take_prefix(&name, ROLES_USER);
}

static void change_user(struct etcd_call *call, enum roles_action action, const char *name, struct span word)
{
    if (!may_manage(call))
        return;
    if (names_user(span_string(name)))
        ask_change(call, action, span_string(name), word);
    else if (action != ROLES_ADD)
        etcd_call_finish(call, GRPC_FAILED_PRECONDITION, NO_USER);
    else
        etcd_call_finish(call, GRPC_INVALID_ARGUMENT,
                         name[0] == '\0' ? "etcdserver: user name is empty"
                                         : "lockstep: a user's name has up to 256 bytes and no spaces, is not "
                                           "`default`, and does not begin with " ROLES_USER);
}

static void change_role(struct etcd_call *call, enum roles_action action, const char *role, struct span word)
{
    uint8_t room[USER_NAME_SIZE_MAX];
    struct span name = roles_user_name(span_string(role), room);
    if (!may_manage(call))
        return;
    if (name.size > 0)
        ask_change(call, action, name, word);
    else if (action != ROLES_ADD)
        etcd_call_finish(call, GRPC_FAILED_PRECONDITION, NO_ROLE);
    else
        etcd_call_finish(call, GRPC_INVALID_ARGUMENT,
                         role[0] == '\0' ? "etcdserver: role name is empty"
                                         : "lockstep: a role's name has up to 246 bytes and no spaces");
}

static void set_password(struct etcd_call *call, enum roles_action action, const char *name, const char *password,
                         const char *hashed)
{
    uint8_t hash[USER_HASH_SIZE];
    user_hash(span_string(password), hash);
    if (hashed[0] != '\0')
        etcd_call_finish(call, GRPC_INVALID_ARGUMENT, "lockstep: give the password itself, and not its hash");
    else
        change_user(call, action, name, span_of(hash, sizeof hash));
}

static void take_user_add(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__AuthUserAddRequest *request = (const void *)message;
    if (request->options != NULL && request->options->no_password)
        change_user(call, ROLES_ADD, request->name, span_string(""));
    else
        set_password(call, ROLES_ADD, request->name, request->password, request->hashedpassword);
}

static void take_password(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__AuthUserChangePasswordRequest *request = (const void *)message;
    set_password(call, ROLES_PASSWORD, request->name, request->password, request->hashedpassword);
}

static void take_user_delete(struct etcd_call *call, const ProtobufCMessage *request)
{
    change_user(call, ROLES_DELETE, ((const Etcdserverpb__AuthUserRequest *)request)->name, span_string(""));
}

static void change_grant(struct etcd_call *call, const char *user, const char *role, bool revokes)
{
    char rule[32 + USER_NAME_SIZE_MAX];
    uint8_t room[USER_NAME_SIZE_MAX];
    snprintf(rule, sizeof rule, "%s" ROLES_GRANT "%s", revokes ? ROLES_REMOVAL : "", role);
    if (roles_user_name(span_string(role), room).size > 0)
        change_user(call, ROLES_APPLY, user, span_string(rule));
    else
        etcd_call_finish(call, GRPC_FAILED_PRECONDITION, NO_ROLE);
}

static void take_grant_role(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__AuthUserGrantRoleRequest *request = (const void *)message;
    change_grant(call, request->user, request->role, false);
}

static void take_revoke_role(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__AuthUserRevokeRoleRequest *request = (const void *)message;
    change_grant(call, request->name, request->role, true);
}

static void take_role_add(struct etcd_call *call, const ProtobufCMessage *request)
{
    change_role(call, ROLES_ADD, ((const Etcdserverpb__AuthRoleAddRequest *)request)->name, span_string(""));
}

static void take_role_delete(struct etcd_call *call, const ProtobufCMessage *request)
{
    change_role(call, ROLES_DELETE, ((const Etcdserverpb__AuthRoleRequest *)request)->role, span_string(""));
}

/* Without rights it revokes. A rule that is cut here is still too long for the service. */
static void change_range(struct etcd_call *call, const char *role, struct span key, struct span end, unsigned rights)
{
    char room[USER_SIZE_MAX + 2];
    struct text rule = text_begin(room, sizeof room);
    text_add(&rule, rights == 0 ? ROLES_REMOVAL : "");
    roles_print_range(&rule, key, end, rights);
    change_role(call, ROLES_APPLY, role, span_of(room, rule.length));
}

static void take_grant_permission(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__AuthRoleGrantPermissionRequest *request = (const void *)message;
    const Etcdserverpb__Permission *granted = request->perm;
    if (granted == NULL) {
        etcd_call_finish(call, GRPC_INVALID_ARGUMENT, "etcdserver: permission not given");
        return;
    }
    struct span key = etcd_span(granted->key), end = etcd_span(granted->range_end);
    if ((unsigned)granted->permtype > 2 || (key.size == 0 && end.size == 0) || !names_range_has(key, end, key))
        etcd_call_finish(call, GRPC_INVALID_ARGUMENT, INVALID);
    else
        change_range(call, request->name, key, end, (unsigned)granted->permtype + 1);
}

static void take_revoke_permission(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__AuthRoleRevokePermissionRequest *request = (const void *)message;
    change_range(call, request->role, etcd_span(request->key), etcd_span(request->range_end), 0);
}

static void take_enable(struct etcd_call *call, const ProtobufCMessage *request)
{
    (void)request;
    if (may_manage(call))
        ask_change(call, ROLES_APPLY, span_string(USER_DEFAULT), span_string(ROLES_LOGIN));
}

/* It never opens the other ports. */
static void take_disable(struct etcd_call *call, const ProtobufCMessage *request)
{
    (void)request;
    if (!may_manage(call))
        return;
    if (users_demand_login(call->front->access.users))
        etcd_call_finish(call, GRPC_FAILED_PRECONDITION,
                         "lockstep: all ports ask for a login, because the user default is off or has a password; the "
                         "Redis command `ACL SETUSER default on nopass` changes that");
    else
        ask_change(call, ROLES_APPLY, span_string(USER_DEFAULT), span_string(ROLES_REMOVAL ROLES_LOGIN));
}

#define METHOD(name, asked, answered, ...)                                                                             \
    {                                                                                                                  \
        .path = "/etcdserverpb.Auth/" name, .request = &etcdserverpb__##asked##__descriptor,                           \
        .response = &etcdserverpb__##answered##__descriptor, .groupless = true, __VA_ARGS__                            \
    }
#define CHANGE(name, asked, function)                                                                                  \
    METHOD(name, asked, header_response, .is_brief = true, .take = function, .resume = answer_change, .end = end_change)

const struct etcd_method etcd_user_methods[] = {
    METHOD("UserList", empty, auth_users_response, .take = take_user_list),
    METHOD("RoleList", empty, auth_roles_response, .take = take_user_list),
    METHOD("UserGet", auth_user_request, auth_roles_response, .take = take_user_get),
    METHOD("RoleGet", auth_role_request, auth_role_get_response, .take = take_role_get),
    CHANGE("UserAdd", auth_user_add_request, take_user_add),
    CHANGE("UserDelete", auth_user_request, take_user_delete),
    CHANGE("UserChangePassword", auth_user_change_password_request, take_password),
    CHANGE("UserGrantRole", auth_user_grant_role_request, take_grant_role),
    CHANGE("UserRevokeRole", auth_user_revoke_role_request, take_revoke_role),
    CHANGE("RoleAdd", auth_role_add_request, take_role_add),
    CHANGE("RoleDelete", auth_role_request, take_role_delete),
    CHANGE("RoleGrantPermission", auth_role_grant_permission_request, take_grant_permission),
    CHANGE("RoleRevokePermission", auth_role_revoke_permission_request, take_revoke_permission),
    CHANGE("AuthEnable", empty, take_enable),
    CHANGE("AuthDisable", empty, take_disable),
    {0},
};
