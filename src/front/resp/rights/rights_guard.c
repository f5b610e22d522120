/* May this connection give this command (rights.h)?
 *
 * Until the cluster has confirmed the users, a node answers only what tells of itself, and the rest waits. When the
 * cluster does not answer, a node that remembers its users is no worse off than one that was cut off while it ran: it
 * serves by them whatever needs no quorum of `default`. */
#include "access/range_rights.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/front_wrapper.h"
#include "front/resp/members/members_state.h"
#include "front/resp/members/membership.h"
#include "front/resp/rights/rights_etcd.h"
#include "front/resp/rights/rights_state.h"
#include "front/resp/settings/parameters.h"
#include "node/node_loading.h"
#include "service/directory/directory_borders.h"

/* ---- before the users are confirmed ---- */

static bool looks_at_keys(uint16_t op)
{
    return op == OP_CLUSTER_COUNTKEYSINSLOT || op == OP_CLUSTER_GETKEYSINSLOT || op == OP_CLUSTER_SLOT_STATS;
}

/* What an operator's tools say, their greetings included. */
static bool tells_of_node(const struct command_spec *spec)
{
    static const uint16_t ops[] = {OP_PING,           OP_ECHO,
                                   OP_INFO,           OP_ROLE,
                                   OP_TIME,           OP_LOCKSTEP_STATUS,
                                   OP_READONLY,       OP_COMMAND,
                                   OP_CLIENT_ID,      OP_CLIENT_SETNAME,
                                   OP_CLIENT_SETINFO, OP_CLUSTER,
                                   OP_CLIENT_CAPA,    OP_SLOWLOG_GET,
                                   OP_COMMANDLOG_GET, OP_LOCKSTEP_JOURNAL,
                                   OP_LOCKSTEP_PROBE, OP_MEMBER_LIST};
    for (size_t i = 0; i < sizeof ops / sizeof ops[0]; i++)
        if (spec->op == ops[i] || (spec->parent == ops[i] && !looks_at_keys(spec->op)))
            return true;
    return (spec->flags & CMD_NO_AUTH) != 0;
}

/* These name no data, and what is sent behind one that was refused would do something else than was meant. */
static bool frames_others(uint16_t op)
{
    return op == OP_MULTI || op == OP_DISCARD || op == OP_SELECT || op == OP_TX_BEGIN || op == OP_TX_COMMIT ||
           op == OP_TX_ABORT;
}

static bool needs_default(struct front_call *call)
{
    const struct command_spec *spec = call->spec;
    uint32_t group;
    if (spec->kind == COMMAND_FRONT && spec->op != OP_WATCH)
        return front_config_is_shared(call) || spec->group == GROUP_GROUPS ||
               ((spec->flags & CMD_ADMIN) != 0 && call->front->control_of(spec->op) != NULL && spec->op != OP_SAVE &&
                spec->op != OP_MONITOR && spec->parent != OP_DEBUG);
    if (spec->kind == COMMAND_READ && call->connection->consistency == CONSISTENCY_EVENTUAL &&
        !front_multi_open(call->connection))
        return false;
    return front_route(call->connection, spec, &call->words, &group) == NULL && group == 0;
}

static bool can_be_judged(struct front_call *call)
{
    const struct rights *rights = &call->front->rights;
    const struct known_user *user = call->connection->caller.user;
    if (rights->users.confirmed || user == &rights->owner || (call->spec->flags & CMD_NO_AUTH) != 0)
        return true;
    if (user == &rights->nobody)
        return (call->connection->lacks & LACKS_LOGIN) != 0 && (tells_of_node(call->spec) || rights->asking.failed);
    return tells_of_node(call->spec) || frames_others(call->spec->op) ||
           (rights->asking.failed && !rights_unknown(call->front) && !needs_default(call));
}

static bool reads_users(const struct front_call *call)
{
    uint16_t op = call->spec->op;
    if (op == OP_AUTH || op == OP_HELLO)
        return front_login_needs_users(call);
    return op == OP_ACL_LIST || op == OP_ACL_USERS || op == OP_ACL_GETUSER || op == OP_ACL_DRYRUN || op == OP_ACL_SAVE;
}

/* A superseded node will never have its users confirmed, and refuses most commands whoever sends them. */
static const char *superseded_refusal(const struct front_call *call)
{
    return members_of(call->front)->superseded ? front_send_away(call) : NULL;
}

bool rights_waits(struct front_call *call)
{
    struct front *front = call->front;
    int64_t patience_ns = front->options.users_patience_ns;
    if (superseded_refusal(call) != NULL)
        return false;
    if (!can_be_judged(call))
        return rights_await(call->connection, patience_ns) ||
               (outage_call_waits(call) && rights_await_cluster(call->connection));
    if (patience_ns == 0 || !reads_users(call) || front->rights.asking.failed)
        return false;
    /* Shorter, since an operator must get in where the cluster does not answer. */
    return (rights_unknown(front) || rights_cluster_answers(front)) && rights_await(call->connection, patience_ns / 4);
}

/* ---- scripts ---- */

/* ---- judging ---- */

static struct span word_at(const void *words, uint32_t place)
{
    return resp_argument(words, place);
}

struct user_request rights_request_of(const struct command_spec *spec, const struct resp_command *words)
{
    return (struct user_request){.spec = spec, .argc = words->count - 1, .argument = word_at, .context = words};
}

static bool judge(struct connection *connection, const struct user_request *request, struct buffer *reply)
{
    const struct known_user *user = connection->caller.user;
    struct denial denial = caller_judge(&connection->caller, request);
    if (denial.kind == DENIED_NOTHING)
        return true;
    rights_log(connection->front, connection, user->name, denial.kind, denial.object);
    char error[USER_ERROR_SIZE];
    struct text line = text_begin(error, sizeof error);
    text_add(&line, denial.kind == DENIED_SORT ? "ERR " : "NOPERM ");
    user_explain(&line, user->name, &denial, false);
    (void)reply_error(reply, error);
    return false;
}

static bool carries_present_rights(const struct connection *connection, struct command script)
{
    if ((script.flags & KV_FLAG_RIGHTS) == 0)
        return false;
    struct span carried = directory_borders_take(&script.arguments);
    (void)user_take_line(&carried);
    return span_equal(carried, connection->caller.user->selectors);
}

static bool judge_collected(struct connection *connection, struct command command, struct buffer *reply)
{
    struct span name;
    if (command.op == OP_USERS_SET || command.op == OP_USERS_DELETE) {
        const struct command_spec *spec = command_by_op(command.op == OP_USERS_SET ? OP_ACL_SETUSER : OP_ACL_DELUSER);
        return judge(connection, &(struct user_request){.spec = spec}, reply);
    }
    if ((command.flags & TRANSACTION_LOCAL) != 0)
        command.argc -= argument_next(&command.arguments, &name);
    struct user_request request = {
        .spec = command_by_op(command.op), .argc = command.argc, .encoded = command.arguments};
    if (!front_runs_script(request.spec))
        return request.spec == NULL || judge(connection, &request, reply); /* NULL: a part of the next one */
    if (carries_present_rights(connection, command))
        return true;
    (void)reply_error(reply, "NOPERM the rights of this user have changed since a script was queued");
    return false;
}

/* Rights may have been taken away since its commands were collected. */
static bool judge_transaction(struct connection *connection, struct buffer *reply)
{
    struct span rest = buffer_span(&connection->transaction->queued);
    for (struct command command; command_next(&rest, &command);)
        do {
            if (!judge_collected(connection, command, reply))
                return false;
        } while (command_unwrap(&command, &command));
    return true;
}

/* ---- etcd's keys ---- */

static bool judge_for_etcd(struct connection *connection, const struct user_request *request, struct buffer *reply)
{
    const char *refusal = rights_etcd_refusal(connection, request);
    if (refusal == NULL)
        return true;
    rights_log(connection->front, connection, connection->caller.user->name, DENIED_COMMAND,
               span_string(request->spec->name));
    (void)reply_error(reply, refusal);
    return false;
}

/* The keys may have been locked since its commands were collected. */
static bool judge_transaction_for_etcd(struct connection *connection, struct buffer *reply)
{
    struct span rest = buffer_span(&connection->transaction->queued), name;
    for (struct command command; command_next(&rest, &command);) {
        if ((command.flags & TRANSACTION_LOCAL) != 0)
            command.argc -= argument_next(&command.arguments, &name);
        const struct user_request request = {.spec = command_by_op(command.op == OP_USERS_SET      ? OP_ACL_SETUSER
                                                                   : command.op == OP_USERS_DELETE ? OP_ACL_DELUSER
                                                                   : command.op == OP_USERS_LOAD   ? OP_ACL_LOAD
                                                                                                   : command.op),
                                             .argc = command.argc,
                                             .encoded = command.arguments};
        if (request.spec != NULL && !judge_for_etcd(connection, &request, reply))
            return false;
    }
    return true;
}

bool rights_allow_past_etcd(struct front_call *call, struct buffer *reply)
{
    struct connection *connection = call->connection;
    if (front_multi_open(connection) && front_is_exec(call))
        return !range_is_locked(&call->front->rights.users) || judge_transaction_for_etcd(connection, reply);
    if (!rights_etcd_may_close(call->spec)) /* none of those can be wrapped */
        return true;
    const struct user_request request = rights_request_of(call->spec, &call->words);
    return judge_for_etcd(connection, &request, reply);
}

const char *rights_unconfirmed(const struct front *front)
{
    if (node_is_loading(front->node))
        return NODE_LOADING;
    return "CLUSTERDOWN too few nodes have answered since this one started, so it cannot tell who may do what; it has "
           "not been executed";
}

bool rights_allow(struct front_call *call, struct buffer *reply)
{
    struct connection *connection = call->connection;
    if (!can_be_judged(call)) {
        const char *refusal = superseded_refusal(call);
        (void)reply_error(reply, refusal != NULL ? refusal : rights_unconfirmed(call->front));
        return false;
    }
    if (!limits_allow(call, reply))
        return false;
    if (!connection->caller.user->restricted)
        return true;
    struct front_call layer = *call;
    do {
        struct user_request request = rights_request_of(layer.spec, &layer.words);
        if (!judge(connection, &request, reply))
            return false;
    } while (front_unwrap(&layer.spec, &layer.words));
    return layer.spec->op != OP_EXEC || !front_multi_open(connection) || judge_transaction(connection, reply);
}
