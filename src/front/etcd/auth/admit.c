/* Who makes a call, and whether its requests may go on to their method (etcd_admit in etcd_call.h); and the methods of
 * Auth by which clients log in.
 *
 * A request is judged once, by the node's copy of the users. `admission` is 0 until the request has had to ask a group
 * something, and then one more than the number of answers that it waits for. */
#include <stdio.h>

#include "access/proof.h"
#include "base/hash.h"
#include "base/time.h"
#include "front/etcd/auth/sender.h"
#include "front/etcd/auth/login.h"
#include "front/etcd/auth/needs.h"
#include "front/etcd/auth/places.h"
#include "front/etcd/auth/token.h"
#include "front/etcd/etcd_front.h"
#include "proto/admin.pb-c.h"
#include "node/node_shards.h"
#include "service/names/names_request.h"
#include "service/users/user_roles.h"

static const int64_t AGAIN_NS = 20 * NS_PER_MS;

static enum etcd_verdict refuse(struct etcd_call *call, enum grpc_code code, const char *text)
{
    etcd_call_finish(call, code, text);
    return ETCD_REFUSED;
}

static void record(const struct etcd_call *call, enum denial_kind kind, struct span user, struct span object)
{
    users_record_denial(call->front->access.users,
                        &(struct outside_denial){.kind = kind,
                                                 .user = user,
                                                 .object = object,
                                                 .front = "etcd",
                                                 .address = call->connection->client.address});
}

/* ---- who ---- */

/* NULL: there is none, and the call is finished. */
static struct known_user *user_of(struct etcd_call *call)
{
    if (etcd_call_is_over(call))
        return NULL;
    struct sender sender = sender_of(call->connection, call->token, call->opened_wall_ns);
    if (sender.has_token) /* the node may forget that it has prolonged the token */
        call->opened_wall_ns = 0;
    if (sender.user == NULL)
        etcd_call_finish(call, sender.code, sender.error);
    return sender.user;
}

bool etcd_may_send_much(struct etcd_call *call)
{
    if (!call->front->access.users->confirmed)
        return true;
    call->has_credit = call->doubt != DOUBT_NONE && (call->has_credit || login_gives_credit(call->front, call->token));
    return call->has_credit || user_of(call) != NULL;
}

/* ---- calls that last ---- */

/* Changes with the users and with requirepass. Never 0. */
static uint64_t users_stamp(const struct users *users)
{
    return hash_mix(users->version, users->has_password ? load_u64(users->password_hash + 1) : 0) | 1;
}

static uint64_t rights_stamp(const struct known_user *user)
{
    static const uint64_t key[2];
    user = sender_rights(user);
    uint64_t stamp = hash_keyed(key, user->selectors.data, user->selectors.size) + range_is_locked(user->all);
    struct span text;
    for (struct range_holders holders = {0}; range_next_holder(user, &holders, &text);)
        stamp = hash_mix(stamp, hash_keyed(key, roles_rules(text).data, roles_rules(text).size));
    return stamp;
}

/* Clients open a stream again after GRPC_UNAVAILABLE, and then each of its watches is judged by the new rights. */
bool etcd_is_still_admitted(struct etcd_call *call)
{
    if (etcd_call_is_over(call))
        return false;
    if (call->users_stamp == 0 || call->users_stamp == users_stamp(call->front->access.users))
        return true;
    const struct known_user *user = user_of(call);
    if (user != NULL && range_is_limited(sender_rights(user)) && rights_stamp(user) != call->rights_stamp)
        (void)refuse(call, GRPC_UNAVAILABLE, "lockstep: the rights of this call's user have changed; call again");
    call->users_stamp = users_stamp(call->front->access.users);
    return !etcd_call_is_over(call);
}

/* ---- the keys of leases ---- */

static void one_answered(struct etcd_call *call)
{
    if (--call->admission == 1)
        etcd_call_wake(call);
}

static bool may_use_keys(struct etcd_call *call, enum range_use use, struct span keys)
{
    const struct known_user *user = user_of(call);
    bool is_limited = user != NULL && range_is_limited(sender_rights(user));
    for (struct span key; is_limited && names_take_key(&keys, &key);) {
        if (!range_is_allowed(user, use, key, span_string(""))) {
            record(call, DENIED_KEY, user->name, key);
            etcd_call_finish(call, GRPC_PERMISSION_DENIED, ETCD_DENIED);
            return false;
        }
    }
    return user != NULL;
}

bool etcd_may_see_keys(struct etcd_call *call, struct span keys)
{
    return may_use_keys(call, RANGE_READ, keys);
}

static void lease_answered(struct etcd_call *call, struct names_answer *answer)
{
    struct names_lease lease;
    call->judged_revision = answer->revision;
    if (!names_take_lease(&answer->rest, &lease))
        etcd_call_misanswered(call);
    else if (may_use_keys(call, needs_of_lease_keys(call->method->request), lease.keys))
        one_answered(call);
}

static enum etcd_verdict ask_of_leases(struct etcd_call *call, const struct needs *needs)
{
    if (needs->lease_count > NEEDS_LEASES_MAX)
        return refuse(call, GRPC_INVALID_ARGUMENT,
                      "lockstep: a user with limited rights may name at most 128 different leases in one Txn");
    struct buffer command = {.heap = call->front->access.heap};
    call->admission = 1 + needs->lease_count;
    for (uint32_t i = 0; i < needs->lease_count && !etcd_call_is_over(call); i++) {
        buffer_clear(&command);
        if (names_compose_lease_time(&command, needs->leases[i], true))
            etcd_call_ask(call, buffer_span(&command), ETCD_READ, lease_answered);
        else
            etcd_call_lacks_memory(call);
    }
    buffer_free(&command);
    return etcd_call_is_over(call) ? ETCD_REFUSED : ETCD_WAITS;
}

/* ---- logging in ---- */

static void caught_up(const struct ask *ask, const struct answer *answer)
{
    const struct users *users = ((struct etcd_call *)ask->context)->front->access.users;
    if (answer->kind == ANSWER_VALUE)
        users->keeper.hear(users->keeper.context, answer->bytes);
    etcd_call_release(ask->context);
    one_answered(ask->context);
}

/* After a linearizable read of `default`, this node's copy has all changes of users that were acknowledged before the
 * call. Without a leader or an answer, the copy is used as it is, as for Redis' AUTH. */
enum etcd_verdict etcd_catch_up_users(struct etcd_call *call)
{
    struct access *access = &call->front->access;
    struct buffer command = {.heap = access->heap};
    bool asked =
        node_knows_orderer(access->node, 0) && users_question(access->users, &command) &&
        ask_begin(access,
                  &(struct ask){.read = true, .command = buffer_span(&command), .done = caught_up, .context = call});
    buffer_free(&command);
    if (!asked)
        return ETCD_ADMITTED;
    etcd_call_retain(call);
    call->admission = 2;
    return ETCD_WAITS;
}

static void take_authenticate(struct etcd_call *call, const ProtobufCMessage *message)
{
    const Etcdserverpb__AuthenticateRequest *request = (const void *)message;
    const struct users *users = call->front->access.users;
    struct span name = span_string(request->name), password = span_string(request->password);
    if (!sender_is_shut_out(users, name) && login_answer(call, name, password)) {
        return;
    } else if (sender_needs_no_login(users_find(users, name)) ||
               (!users_demand_etcd_login(users) && users_find(users, name) == NULL &&
                users_find_trace(users, name) == NULL)) {
        etcd_call_finish(call, GRPC_FAILED_PRECONDITION, "etcdserver: authentication is not enabled");
    } else {
        record(call, DENIED_LOGIN, name, span_string("Authenticate"));
        etcd_call_finish(call, GRPC_INVALID_ARGUMENT, "etcdserver: authentication failed, invalid user ID or password");
    }
}

static void take_auth_status(struct etcd_call *call, const ProtobufCMessage *message)
{
    const struct users *users = call->front->access.users;
    Etcdserverpb__ResponseHeader header = etcd_header(call->front, 0);
    Etcdserverpb__AuthStatusResponse response = ETCDSERVERPB__AUTH_STATUS_RESPONSE__INIT;
    (void)message;
    response.header = &header;
    response.enabled = users_demand_etcd_login(users);
    response.authrevision = users->version;
    etcd_call_send(call, &response.base);
}

const struct etcd_method etcd_auth_methods[] = {
    {.path = "/etcdserverpb.Auth/Authenticate",
     .request = &etcdserverpb__authenticate_request__descriptor,
     .response = &etcdserverpb__authenticate_response__descriptor,
     .take = take_authenticate,
     .end = login_end},
    {.path = "/etcdserverpb.Auth/AuthStatus",
     .request = &etcdserverpb__auth_status_request__descriptor,
     .response = &etcdserverpb__auth_status_response__descriptor,
     .groupless = true,
     .take = take_auth_status},
    {0},
};

/* ---- admission ---- */

/* What a node finds on its disk may be from before a password was set. */
static enum etcd_verdict await_users(struct etcd_call *call)
{
    const struct access *access = &call->front->access;
    if (call->holds && access->now_ns - call->held_since_ns >= node_request_timeout_ns(access->node))
        return refuse(call, GRPC_UNAVAILABLE, "etcdserver: no leader");
    etcd_call_wake_at(call, access->now_ns + AGAIN_NS);
    return ETCD_WAITS;
}

/* As in etcd, only that one watch is refused, and the stream goes on. */
static enum etcd_verdict refuse_watch(struct etcd_call *call)
{
    static char reason[] = "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
    Etcdserverpb__ResponseHeader header = etcd_header(call->front, 0);
    Etcdserverpb__WatchResponse response = ETCDSERVERPB__WATCH_RESPONSE__INIT;
    response.header = &header;
    response.watch_id = -1;
    response.created = response.canceled = true;
    response.cancel_reason = reason;
    etcd_call_send(call, &response.base);
    return ETCD_REFUSED;
}

/* A stream that is over the rate is slowed down, since an error would end all that it carries. */
static enum etcd_verdict judge_limits(struct etcd_call *call, struct known_user *user, const ProtobufCMessage *request)
{
    const struct access *access = &call->front->access;
    if (user->limits[USER_RATE] == 0 && user->limits[USER_REQUEST] == 0)
        return ETCD_ADMITTED;
    enum user_limit limit = users_charge(access->users, user, protobuf_c_message_get_packed_size(request),
                                         call->method->streams_in);
    if (limit == USER_LIMIT_COUNT)
        return ETCD_ADMITTED;
    if (limit == USER_RATE && call->method->streams_in) {
        etcd_call_wake_at(call, access_clock_ns(access) + AGAIN_NS);
        return ETCD_WAITS;
    }
    char text[128];
    snprintf(text, sizeof text, "lockstep: nothing was executed: this user is limited to %s=%llu; %s",
             user_limit_name(limit), (unsigned long long)user->limits[limit],
             limit == USER_RATE ? "send it again later" : "send less at once");
    return refuse(call, GRPC_RESOURCE_EXHAUSTED, text);
}

static bool is_of_auth(const struct etcd_call *call)
{
    return user_take_prefix((struct span[]){span_string(call->method->path)}, "/etcdserverpb.Auth/");
}

static enum etcd_verdict judge_rights(struct etcd_call *call, const ProtobufCMessage *request)
{
    const struct access *access = &call->front->access;
    struct known_user *user = etcd_is_still_admitted(call) ? user_of(call) : NULL;
    if (user == NULL || !place_call(call, user))
        return ETCD_REFUSED;
    if (call->method->streams_in) /* each request of a stream counts as a use of its token */
        (void)token_judge(&call->front->tokens, access->users, call->token, etcd_wall_ns(call->front),
                          &(struct known_user *){NULL});
    if (etcd_method_lasts(call->method)) {
        call->users_stamp = users_stamp(access->users);
        call->rights_stamp = rights_stamp(user);
    }
    enum etcd_verdict verdict = call->admission == 0 || is_of_auth(call) ? judge_limits(call, user, request)
                                                                         : ETCD_ADMITTED;
    /* The methods of Auth judge their callers themselves. */
    if (verdict != ETCD_ADMITTED || !range_is_limited(sender_rights(user)) || is_of_auth(call))
        return verdict;
    struct needs needs;
    if (!needs_are_met(user, request, access->heap, &needs)) {
        bool of_key = needs.denied.size > 0;
        record(call, of_key ? DENIED_KEY : DENIED_COMMAND, user->name,
               of_key ? needs.denied : span_string(call->method->path));
        return request->descriptor == &etcdserverpb__watch_request__descriptor
                   ? refuse_watch(call)
                   : refuse(call, GRPC_PERMISSION_DENIED, ETCD_DENIED);
    }
    if (needs.lease_count == 0 || call->admission == 1 ||
        range_all_are_allowed(user, needs_of_lease_keys(request->descriptor)))
        return ETCD_ADMITTED;
    return ask_of_leases(call, &needs);
}

enum etcd_verdict etcd_admit(struct etcd_call *call, const ProtobufCMessage *request)
{
    if (call->inner || call->method->is_public)
        return ETCD_ADMITTED;
    if (call->admission > 1)
        return ETCD_WAITS;
    if (!call->front->access.users->confirmed)
        return await_users(call);
    if (call->admission == 0 && is_of_auth(call) && etcd_catch_up_users(call) == ETCD_WAITS)
        return ETCD_WAITS;
    if (request->descriptor == &etcdserverpb__authenticate_request__descriptor ||
        request->descriptor == &etcdserverpb__auth_status_request__descriptor)
        return ETCD_ADMITTED;
    bool needs_no_quorum = call->method->groupless ||
                           (request->descriptor == &etcdserverpb__range_request__descriptor &&
                            ((const Etcdserverpb__RangeRequest *)request)->serializable);
    return login_look_up(call, needs_no_quorum) == ETCD_WAITS ? ETCD_WAITS : judge_rights(call, request);
}
