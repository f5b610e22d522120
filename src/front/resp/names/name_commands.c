/* The commands for the keys of DNS (name_commands.h). Each is an errand of one or two steps. */
#include "front/resp/names/name_commands.h"

#include <stdio.h>

#include "access/range_rights.h"
#include "access/service_group.h"
#include "base/number.h"
#include "contract/reply.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/core/front_directory.h"
#include "service/names/names_answer.h"
#include "service/names/names_request.h"

enum { KEY_SIZE_MAX = 512, VALUE_SIZE_MAX = 65536, LEASE_S_MAX = 86400, PAGE_KEYS = 128 };

/* ---- steps ---- */

static struct buffer *next_command(struct front_call *call)
{
    buffer_clear(&call->connection->errand->command);
    return &call->connection->errand->command;
}

/* False: the step has failed, and the client has been told. */
static bool open_answer(struct front_call *call, struct span *rest)
{
    struct span bytes = buffer_span(&call->connection->errand->parts[0].answer);
    struct names_answer answer;
    if (!names_answer_open(bytes, &answer)) {
        connection_answer_new(call->connection, bytes);
        return false;
    }
    if (answer.error != NAMES_OK) {
        char error[256];
        snprintf(error, sizeof error, "%s %s",
                 answer.error == NAMES_NO_SPACE          ? "OOM"
                 : answer.error == NAMES_LEASE_NOT_FOUND ? "TRYAGAIN"
                                                         : "ERR",
                 names_error_text(answer.error));
        (void)front_group_error(call, error);
    }
    *rest = answer.rest;
    return answer.error == NAMES_OK;
}

static enum front_outcome answer_number(struct front_call *call, int64_t number)
{
    char text[NUMBER_INTEGER_SIZE_MAX + 4];
    connection_answer_new(call->connection,
                          span_of(text, (size_t)snprintf(text, sizeof text, ":%lld\r\n", (long long)number)));
    return FRONT_DONE;
}

/* ---- NAME.PUT ---- */

static enum front_outcome after_put(struct front_call *call)
{
    struct span rest;
    if (open_answer(call, &rest))
        connection_answer_new(call->connection, span_string("+OK\r\n"));
    return FRONT_DONE;
}

static enum front_outcome put(struct front_call *call, int64_t lease)
{
    (void)names_compose_put(
        next_command(call),
        &(struct names_put){.key = call_argument(call, 1), .value = call_argument(call, 2), .lease = lease});
    return errand_ask(call, false, after_put);
}

static enum front_outcome after_grant(struct front_call *call)
{
    struct span rest;
    struct names_lease lease = {0};
    if (!open_answer(call, &rest))
        return FRONT_DONE;
    return names_take_lease(&rest, &lease) ? put(call, lease.id) : front_group_error(call, "ERR no lease was granted");
}

/* ---- NAME.RENEW and NAME.DEL ---- */

static enum front_outcome after_renewal(struct front_call *call)
{
    struct span rest;
    struct names_lease lease;
    return !open_answer(call, &rest) ? FRONT_DONE
                                     : answer_number(call, names_take_lease(&rest, &lease) ? lease.ttl : 0);
}

static enum front_outcome after_look(struct front_call *call)
{
    struct span rest;
    struct names_result result;
    struct names_kv kv;
    if (!open_answer(call, &rest))
        return FRONT_DONE;
    if (!names_take_result(&rest, &result) || !names_take_kv(&result.kvs, &kv) || kv.lease == 0)
        return answer_number(call, 0);
    (void)names_compose_lease_renew(next_command(call), kv.lease);
    return errand_ask(call, false, after_renewal);
}

static enum front_outcome after_delete(struct front_call *call)
{
    struct span rest;
    struct names_result result;
    return !open_answer(call, &rest) ? FRONT_DONE
                                     : answer_number(call, names_take_result(&rest, &result) ? result.count : 0);
}

/* ---- NAME.LIST ---- */

static front_control after_page;

/* `after` is empty for the first page. */
static enum front_outcome ask_page(struct front_call *call, struct span after)
{
    struct span top = call_argument(call, 1);
    struct buffer from = {.heap = call->front->heap};
    uint8_t end[KEY_SIZE_MAX + 1];
    memcpy(end, top.data, top.size);
    end[top.size] = '/' + 1;
    struct buffer *command = next_command(call);
    if (span_compare(after, top) < 0 ? buffer_append(&from, top.data, top.size)
                                     : buffer_append(&from, after.data, after.size) && buffer_append(&from, "", 1))
        (void)names_compose_range(command, &(struct names_range){.key = buffer_span(&from),
                                                                 .end = span_of(end, top.size + 1),
                                                                 .limit = PAGE_KEYS,
                                                                 .uncounted = true});
    buffer_free(&from);
    return errand_ask(call, true, after_page);
}

static bool is_listed(const struct front_call *call, struct span key)
{
    size_t size = call_argument(call, 1).size;
    return (key.size == size || key.data[size] == '/') &&
           range_key_is_allowed(call->connection->caller.user, call->spec, MAY_READ, &key);
}

/* An empty list means the end, so a page in which the user may see nothing is passed over here. */
static enum front_outcome after_page(struct front_call *call)
{
    struct span rest;
    struct names_result page = {.kind = NAMES_RANGE};
    struct names_kv kv = {0};
    if (!open_answer(call, &rest))
        return FRONT_DONE;
    (void)names_take_result(&rest, &page);
    struct span last = {0};
    uint64_t count = 0;
    for (struct span kvs = page.kvs; names_take_kv(&kvs, &kv); last = kv.key)
        count += is_listed(call, kv.key);
    if (count == 0 && page.more)
        return ask_page(call, last);
    struct buffer *reply = next_command(call);
    bool written = reply_array(reply, 2 * count);
    while (written && names_take_kv(&page.kvs, &kv))
        written = !is_listed(call, kv.key) || (reply_bulk(reply, kv.key) && reply_bulk(reply, kv.value));
    if (!written)
        return front_group_error(call, "OOM no memory left to hold the answer");
    connection_answer_new(call->connection, buffer_span(reply));
    return FRONT_DONE;
}

/* ---- all of them ---- */

static bool is_under_root(struct span key, bool or_root)
{
    const struct span root = span_string("/skydns/");
    return (key.size > root.size && span_equal(span_of(key.data, root.size), root)) ||
           (or_root && span_equal(key, span_of(root.data, root.size - 1)));
}

/* NULL, or the error. */
static const char *check(const struct front_call *call, int64_t *seconds)
{
    uint16_t op = call->spec->op;
    struct span key = call_argument(call, 1);
    if (call->words.count > (op == OP_NAME_PUT ? 4U : 3U))
        return "ERR syntax error";
    if (!is_under_root(key, op == OP_NAME_LIST) || key.size > KEY_SIZE_MAX)
        return "ERR a key of DNS begins with /skydns/, has a name after that, and has at most 512 bytes";
    const struct known_user *user = call->connection->caller.user;
    if (range_is_locked(user->all) && !range_key_is_allowed(user, call->spec, MAY_READ | MAY_WRITE, NULL))
        return "NOPERM etcd's `auth enable` has locked the keys of DNS too; log in as a user with a role for them, or "
               "with a pattern such as ~/skydns/*";
    if (op != OP_NAME_LIST && !range_key_is_allowed(user, call->spec, MAY_WRITE, &key))
        return "NOPERM this user may not write that key of the name service";
    if (op == OP_NAME_PUT && call_argument(call, 2).size > VALUE_SIZE_MAX)
        return "ERR the value is over the limit of 65536 bytes for a key of DNS";
    if (call->words.count == 4 &&
        (!number_parse_i64(call_argument(call, 3), seconds) || *seconds < NAMES_TTL_MIN || *seconds > LEASE_S_MAX))
        return "ERR a lease has 2 to 86400 seconds";
    return NULL;
}

enum front_outcome front_name(struct front_call *call)
{
    int64_t seconds = 0;
    const char *error = check(call, &seconds);
    if (error != NULL)
        return front_group_error(call, error);
    uint32_t group = service_group_find(&names_group_kind, call->front->node);
    if (group == 0 && directory_find(node_directory(call->front->node), span_string(NAMES_GROUP)) != NULL)
        return front_group_error(call, "ERR the cluster has no name service, because the group names runs another "
                                       "service; move its keys away, and drop it with GROUP.DROP");
    if (group == 0)
        return front_group_error(call, "TRYAGAIN the cluster has no name service yet; start a node with --dns-port "
                                       "or --etcd-port, which begins one as soon as there is a quorum");
    if (!errand_begin(call->connection, &group, 1))
        return FRONT_STALL;
    struct span key = call_argument(call, 1);
    switch (call->spec->op) {
    case OP_NAME_PUT:
        if (seconds == 0)
            return put(call, 0);
        (void)names_compose_lease_grant(next_command(call), 0, seconds);
        return errand_ask(call, false, after_grant);
    case OP_NAME_RENEW:
        (void)names_compose_range(next_command(call), &(struct names_range){.key = key, .keys_only = true});
        return errand_ask(call, true, after_look);
    case OP_NAME_DEL:
        (void)names_compose_delete(next_command(call), &(struct names_delete){.key = key});
        return errand_ask(call, false, after_delete);
    default:
        return ask_page(call, call->words.count > 2 ? call_argument(call, 2) : (struct span){0});
    }
}
