/* A call's commands for the group, and the errors that come of them (etcd_call.h). */
#include <stdio.h>

#include "contract/reply_read.h"
#include "front/etcd/etcd_front.h"
#include "node/node_admission.h"
#include "node/node_copy.h"
#include "node/node_shards.h"

enum { ASKS_MAX = 16384, ASK_BYTES_MAX = 256 << 20 }; /* unanswered, of all calls */

/* Clients recognise an error by its code and its exact text. */
static const struct {
    enum grpc_code code;
    const char *text;
} errors[NAMES_ERROR_COUNT] = {
    [NAMES_EMPTY_KEY] = {GRPC_INVALID_ARGUMENT, "etcdserver: key is not provided"},
    [NAMES_KEY_NOT_FOUND] = {GRPC_INVALID_ARGUMENT, "etcdserver: key not found"},
    [NAMES_VALUE_PROVIDED] = {GRPC_INVALID_ARGUMENT, "etcdserver: value is provided"},
    [NAMES_LEASE_PROVIDED] = {GRPC_INVALID_ARGUMENT, "etcdserver: lease is provided"},
    [NAMES_TOO_MANY_OPS] = {GRPC_INVALID_ARGUMENT, "etcdserver: too many operations in txn request"},
    [NAMES_DUPLICATE_KEY] = {GRPC_INVALID_ARGUMENT, "etcdserver: duplicate key given in txn request"},
    [NAMES_INVALID_SORT] = {GRPC_INVALID_ARGUMENT, "etcdserver: invalid sort option"},
    [NAMES_COMPACTED] = {GRPC_OUT_OF_RANGE, ETCD_COMPACTED},
    [NAMES_FUTURE_REVISION] = {GRPC_OUT_OF_RANGE, "etcdserver: mvcc: required revision is a future revision"},
    [NAMES_NO_SPACE] = {GRPC_RESOURCE_EXHAUSTED, "etcdserver: mvcc: database space exceeded"},
    [NAMES_LEASE_NOT_FOUND] = {GRPC_NOT_FOUND, "etcdserver: requested lease not found"},
    [NAMES_LEASE_EXISTS] = {GRPC_FAILED_PRECONDITION, "etcdserver: lease already exists"},
    [NAMES_TTL_TOO_LARGE] = {GRPC_OUT_OF_RANGE, "etcdserver: too large lease TTL"},
    [NAMES_TOO_LARGE] = {GRPC_INVALID_ARGUMENT, "etcdserver: request is too large"},
    [NAMES_LEASE_CHANGED] = {GRPC_UNAVAILABLE,
                             "lockstep: a key of the lease was put while the rights were judged; try again"},
    [NAMES_BUSY] = {GRPC_UNAVAILABLE, "lockstep: nothing was executed, because an earlier deletion of many keys is "
                                      "still being finished; try again"},
};
static const char no_leader[] = "etcdserver: no leader";

struct own_words {
    char text[512];
};

static struct own_words in_own_words(struct span why)
{
    struct own_words words;
    snprintf(words.text, sizeof words.text, "lockstep: %.*s", (int)why.size, (const char *)why.data);
    return words;
}

void etcd_call_fail(struct etcd_call *call, enum names_error error)
{
    if (errors[error].text != NULL)
        etcd_call_finish(call, errors[error].code, errors[error].text);
    else
        etcd_call_finish(call, GRPC_INVALID_ARGUMENT, in_own_words(span_string(names_error_text(error))).text);
}

void etcd_call_unavailable(struct etcd_call *call, struct span why)
{
    etcd_call_finish(call, GRPC_UNAVAILABLE, in_own_words(why).text);
}

void etcd_call_misanswered(struct etcd_call *call)
{
    etcd_call_finish(call, GRPC_INTERNAL, "lockstep: the group's answer is not one of the name service");
}

bool etcd_call_misses_leader(struct etcd_call *call)
{
    bool misses = call->needs_leader && call->front->leaderless_ns <= call->front->access.now_ns;
    if (misses)
        etcd_call_finish(call, GRPC_UNAVAILABLE, no_leader);
    return misses;
}

static void take_value(struct etcd_call *call, struct span bytes, etcd_answered *answered)
{
    struct names_answer answer;
    struct resp_token token;
    if (names_answer_open(bytes, &answer)) {
        names_compactor_note(&call->front->history, &answer);
        if (answer.error == NAMES_OK)
            answered(call, &answer);
        else
            etcd_call_fail(call, answer.error);
    } else if (resp_token_read(bytes, &token) > 0 && token.type == '-') {
        if (service_left_unbuilt(bytes))
            etcd_call_drop(call, in_own_words(token.text).text);
        else
            etcd_call_unavailable(call, token.text);
    } else {
        etcd_call_misanswered(call);
    }
}

void etcd_call_retain(struct etcd_call *call)
{
    call->asks++;
}

void etcd_call_release(struct etcd_call *call)
{
    if (--call->asks == 0 && call->closed)
        list_append(&call->front->closed, &call->link);
}

static bool is_wanted(const struct ask *ask)
{
    const struct etcd_call *call = ask->context;
    return !etcd_call_is_over(call) || call->hears_late;
}

static void note_forwarded(struct etcd_front *front, uint32_t group, struct span bytes)
{
    struct names_answer answer;
    if (!names_answer_open(bytes, &answer) || group != front->group.number)
        return;
    if (group != front->forwarded.group || answer.revision > front->forwarded.revision)
        front->forwarded.revision = answer.revision;
    front->forwarded.group = group;
}

static void on_answer(const struct ask *ask, const struct answer *answer)
{
    struct etcd_call *call = ask->context;
    struct etcd_front *front = call->front;
    front->ask_count--;
    front->ask_bytes -= ask->command.size;
    if (!front->copy_caught_up && answer->kind == ANSWER_VALUE)
        note_forwarded(front, ask->group, answer->bytes);
    /* A forwarded read says nothing about a copy, which may take over before the front's next turn. */
    uint64_t index;
    if (!front->copy_caught_up && ask->read && answer->kind == ANSWER_VALUE)
        front->copy_caught_up = etcd_copy_index(front, &index);
    front->metrics.failed_updates += !ask->read && answer->kind != ANSWER_VALUE;
    etcd_call_release(call);
    if (!is_wanted(ask))
        return;
    if (call->method->streams_in)
        etcd_call_wake(call);
    if (answer->kind == ANSWER_VALUE)
        take_value(call, answer->bytes, (etcd_answered *)(uintptr_t)ask->note);
    else if (answer->kind == ANSWER_INDETERMINATE)
        etcd_call_finish(call, GRPC_UNAVAILABLE, "etcdserver: request timed out");
    else if (!node_knows_orderer(front->access.node, ask->group))
        etcd_call_finish(call, GRPC_UNAVAILABLE, no_leader);
    else
        etcd_call_unavailable(call, answer->bytes);
}

bool etcd_copy_index(const struct etcd_front *front, uint64_t *index)
{
    return front->group.exists && node_copy_index(front->access.node, front->group.number, index) &&
           *index != NODE_INDEX_UNKNOWN;
}

bool etcd_read_here(struct etcd_front *front, struct span command, struct buffer *reply)
{
    uint64_t index;
    buffer_clear(reply);
    return etcd_copy_index(front, &index) && node_read_local(front->access.node, front->group.number, command, reply);
}

static bool goes_back(const struct etcd_front *front, struct span reply)
{
    struct names_answer answer;
    return front->forwarded.group == front->group.number && names_answer_open(reply, &answer) &&
           answer.revision < front->forwarded.revision;
}

/* False: this node has no copy that will do. */
static bool answer_here(struct etcd_call *call, struct span command, enum etcd_asking asking, etcd_answered *answered)
{
    struct etcd_front *front = call->front;
    struct buffer reply = front->reply; /* `answered` may read again */
    buffer_init(&front->reply, reply.heap);
    bool read = etcd_read_here(front, command, &reply) &&
                !(asking == ETCD_READ_SERIALIZABLE && goes_back(front, buffer_span(&reply)));
    if (read)
        take_value(call, buffer_span(&reply), answered);
    buffer_free(&front->reply);
    front->reply = reply;
    return read;
}

/* A flood of large requests must not shut out the small ones, which include the renewals of leases. */
static bool has_too_many(const struct etcd_front *front, struct span command)
{
    return front->ask_count >= ASKS_MAX || (front->ask_bytes > ASK_BYTES_MAX && command.size > ADMISSION_EXEMPT_BYTES);
}

void etcd_call_ask(struct etcd_call *call, struct span command, enum etcd_asking asking, etcd_answered *answered)
{
    struct etcd_front *front = call->front;
    bool tries_copy = asking == ETCD_READ_HERE || asking == ETCD_READ_SERIALIZABLE;
    if (etcd_call_is_over(call) || (tries_copy && answer_here(call, command, asking, answered)))
        return;
    const struct ask ask = {.group = front->group.number,
                            .read = asking != ETCD_UPDATE,
                            .command = command,
                            .done = on_answer,
                            .is_wanted = is_wanted,
                            .context = call,
                            .note = (uintptr_t)answered};
    if (!front->group.exists) {
        etcd_call_unavailable(call, span_string(front->group.absence));
    } else if (command.size > front->access.command_bytes_max) {
        etcd_call_fail(call, NAMES_TOO_LARGE);
    } else if (has_too_many(front, command)) {
        etcd_call_finish(call, GRPC_RESOURCE_EXHAUSTED, "etcdserver: too many requests");
    } else if (!ask_begin(&front->access, &ask)) {
        etcd_call_lacks_memory(call);
    } else {
        etcd_call_retain(call);
        front->ask_count++;
        front->ask_bytes += command.size;
    }
}

void etcd_call_ask_composed(struct etcd_call *call, bool composed, enum etcd_asking asking, etcd_answered *answered)
{
    if (composed)
        etcd_call_ask(call, buffer_span(&call->front->command), asking, answered);
    else
        etcd_call_lacks_memory(call);
}
