/* From a parsed command to its answer or to the node: the hot path of a request.
 *
 * Order on a connection (front.h): an update must not overtake reads that are with the node, so it stalls until they
 * are answered; a read must not overtake updates, so it follows them through the log. What the front answers by itself
 * takes a slot when others are unanswered. */
#include <stdio.h>

#include "base/panic.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/core/front_parts.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/front_trial.h"
#include "front/resp/core/front_wrapper.h"
#include "service/kv/kv_futile.h"

static inline enum front_outcome pass_gate(struct front_call *call, enum front_gate gate, uint32_t parts)
{
    FOR_FRONT_PARTS_IN(call->front, parts & call->front->parts.at_gate[gate], {
        enum front_outcome outcome = part->gate[gate](call);
        if (outcome != FRONT_PASSED)
            return outcome;
    });
    return FRONT_PASSED;
}

/* Returns from the caller unless all of these parts let the command pass. */
#define PASS_GATE(call, gate, parts)                                                                                   \
    do {                                                                                                               \
        enum front_outcome at_gate = pass_gate(call, gate, parts);                                                     \
        if (at_gate != FRONT_PASSED)                                                                                   \
            return at_gate;                                                                                            \
    } while (0)

/* ---- to the node ---- */

static bool append_laid_out(struct buffer *out, struct span laid_out, uint16_t flags)
{
    uint8_t *command = buffer_grow(out, laid_out.size);
    if (command == NULL)
        return false;
    memcpy(command, laid_out.data, laid_out.size);
    store_u16(command + COMMAND_FLAGS_AT, flags);
    return true;
}

static enum front_outcome reject(struct front_call *call, const char *error)
{
    struct front *front = call->front;
    call->rejected = true;
    buffer_clear(&front->value);
    (void)reply_error(&front->value, error);
    connection_answer_new(call->connection, buffer_span(&front->value));
    return FRONT_DONE;
}

static enum front_outcome too_large(struct front_call *call)
{
    call->front->counters.over_limit[USER_REQUEST]++;
    buffer_clear(&call->front->text);
    front_print(&call->front->text, "ERR command larger than the limit command_bytes_max %llu",
                (unsigned long long)call->front->access.command_bytes_max);
    (void)buffer_append(&call->front->text, "", 1);
    return reject(call, call->front->text.size > 1 ? (const char *)call->front->text.data : "ERR command too large");
}

/* The call cannot follow its connection's unanswered requests now. Unless a part knows a way, the connection stalls. */
static enum front_outcome hold_back(struct front_call *call, bool read)
{
    PASS_GATE(call, GATE_BEHIND, FRONT_PARTS_ALL);
    bool goes = front_may_submit(call->connection, call->group, read);
    invariant(!goes, "a command is held back for a reason");
    return FRONT_STALL;
}

static enum front_outcome submit(struct front_call *call)
{
    struct front *front = call->front;
    struct connection *connection = call->connection;
    struct span laid_out = call->preview->laid_out;
    const char *error = laid_out.size > 0 ? front_route_to(connection, &call->preview->owner, &call->group)
                                          : front_route(connection, call->spec, &call->words, &call->group);
    if (error != NULL) {
        PASS_GATE(call, GATE_NO_GROUP, FRONT_PARTS_ALL);
        return reject(call, error);
    }
    uint32_t group = call->group;
    if (call->parts != 0) {
        PASS_GATE(call, GATE_GROUP, call->parts);
        PASS_GATE(call, GATE_DIVERT, call->parts);
    }
    bool read = front_goes_as_read(call->spec);
    bool tried = kv_may_be_futile(call->spec->op) && trial_is_promising(call, group);
    if (group != 0 && connection_unanswered(connection) == 0)
        cluster_note_routing(connection);
    if (!tried &&
        (connection->scatters || caller_must_wait(&front->access, &connection->caller, group, read) != CALLER_GOES)) {
        enum front_outcome outcome = hold_back(call, read);
        if (outcome != FRONT_BESIDE)
            return outcome;
    }
    uint64_t size = laid_out.size > 0 ? laid_out.size : front_encoded_size(&call->words, 1);
    if (call->spec->op == OP_HIMPORT_SET)
        size += ARGUMENT_HEADER_SIZE + front_carried_fields(call).size;
    if (size > front->access.command_bytes_max)
        return too_large(call);
    if (!read && !tried && !front_is_admitted(connection, group, size))
        return FRONT_STALL;
    struct answer_promise promise;
    enum reserve_verdict verdict = reserve_admit(connection, size, &promise);
    if (verdict != RESERVE_GRANTED)
        return verdict == RESERVE_WAIT ? FRONT_STALL : reject(call, reserve_error_request(front, size));
    if (call->parts != 0) {
        call->size = size;
        PASS_GATE(call, GATE_SUBMIT, call->parts);
    }

    bool by_log = caller_needs_log(&connection->caller, read || tried);
    struct buffer *bundle = node_request_begin(front->node, group, !by_log);
    size_t command_at = bundle->size;
    if (laid_out.size > 0 ? !append_laid_out(bundle, laid_out, front_flags(connection))
                          : !front_encode_call(bundle, call)) {
        node_request_abandon(front->node, group, !by_log);
        return reject(call, "OOM no memory left to hold the request");
    }
    bool ok;
    uint32_t sequence = connection_slot_add(connection, by_log ? SLOT_UPDATE : SLOT_READ,
                                            read ? MEANING_PLAIN : MEANING_WRITE, &ok);
    if (!ok) {
        node_request_abandon(front->node, group, !by_log);
        connection_break(connection);
        return FRONT_DONE;
    }
    front_set_room(bundle->data + command_at, promise.room);
    if (call->flags != 0)
        store_u16(bundle->data + command_at + COMMAND_FLAGS_AT,
                  load_u16(bundle->data + command_at + COMMAND_FLAGS_AT) | call->flags);
    struct slot *slot = connection_slot(connection, sequence);
    slot->group = group;
    reserve_promise(connection, slot, promise);
    node_request_commit(front->node, group, !by_log, connection_cookie(connection, sequence));
    front_submitted(connection, group, by_log);
    if (tried)
        connection->caller.trials++;
    return FRONT_DONE;
}

/* ---- the front's own ---- */

/* A web page can make a browser on this machine send any text to this port: a request's head, then commands as its
 * body. These words are no commands, and one of them stands in every such head. */
static bool is_http(struct span word)
{
    return front_same(word, "post") || front_same(word, "host:");
}

static enum front_outcome close_http(struct front_call *call)
{
    struct front_counters *counters = &call->front->counters;
    counters->http_requests++;
    snprintf(counters->http_from, sizeof counters->http_from, "%s", call->connection->peer);
    connection_break(call->connection);
    return FRONT_DONE;
}

static enum front_outcome refuse_unknown(struct front_call *call)
{
    if (!call->connection->embedded && is_http(call_argument(call, 0)))
        return close_http(call);
    if (front_same(call_argument(call, 0), "select"))
        connection_lack(call->connection, LACKS_DATABASE);
    PASS_GATE(call, GATE_UNKNOWN, call->parts);
    return front_refuse_value(call);
}

/* The long path, of a command to which some part attends. */
static enum front_outcome pass_all_gates(struct front_call *call)
{
    struct front *front = call->front;
    front_drop_tx_do(call);
    if (call->connection->errand != NULL) {
        PASS_GATE(call, GATE_RESUME, call->parts);
        return errand_go_on(call);
    }
    buffer_clear(&front->value);
    if (call->parts == FRONT_PARTS_ALL && (call->spec = front_resolve(front, &call->words, &front->value)) == NULL)
        return refuse_unknown(call);
    call->connection->last_op = call->spec->op;
    PASS_GATE(call, GATE_ADMIT, call->parts);
    return front_dispatch(call);
}

static enum front_outcome refuse_unsupported(struct front_call *call)
{
    buffer_clear(&call->front->value);
    front_print(&call->front->value, "-ERR %s\r\n", call->spec->summary);
    return front_refuse_value(call);
}

enum front_outcome front_dispatch(struct front_call *call)
{
    struct front *front = call->front;
    PASS_GATE(call, GATE_TAKE, call->parts);
    PASS_GATE(call, GATE_ROUTE, call->parts);
    if (call->spec->kind != COMMAND_FRONT)
        return submit(call);
    front_control *control = front->control_of(call->spec->op);
    if (control != NULL)
        return control(call);
    front_plain *plain = front->plain_of(call->spec->op);
    return plain != NULL ? front_execute_plain(call, plain) : refuse_unsupported(call);
}

/* The command has its answer already: the node was not asked. */
static void count_here(struct front_call *call, bool failed, int64_t took_ns)
{
    struct front *front = call->front;
    front_count_command(front, call->spec->op,
                        call->rejected ? FATE_REJECTED
                        : failed       ? FATE_FAILED
                                       : FATE_DONE,
                        took_ns);
    if (took_ns >= front->command_logs[LOG_OF_SLOW].threshold)
        front_commandlog_call(call, LOG_OF_SLOW, took_ns);
    if ((int64_t)call->reply_size >= front->command_logs[LOG_OF_REPLIES].threshold)
        front_commandlog_call(call, LOG_OF_REPLIES, (int64_t)call->reply_size);
}

/* Members execute what was handed in together without a pause, and a word can be an element to insert. A full pipeline
 * of long commands would hold them beyond the election timeout. */
enum { LIGHT_WORDS = 8, HEAVY_WORDS_MAX = 8192 };

/* True: the connection has stalled, because it has enough under way. */
static bool stalls_for_itself(struct front *front, struct connection *connection)
{
    if (connection_unanswered(connection) >= front->options.pipeline_max)
        return front_stall(connection, &for_pipeline) == FRONT_STALL;
    if (connection->pending == 0 && !connection->gathers)
        connection->heavy_words = 0;
    else if (connection->heavy_words > HEAVY_WORDS_MAX)
        return front_stall(connection, &for_answers) == FRONT_STALL;
    /* A transaction does not stall for its receipts, since its input would then be read on without a claim. */
    enum { RECEIPTS_BYTES_MAX = 64 << 10 };
    return connection_ahead(connection) > front->reserve.ahead_max &&
           (!front_multi_open(connection) || connection_ahead(connection) > RECEIPTS_BYTES_MAX) &&
           front_stall(connection, &for_output) == FRONT_STALL;
}

static bool is_barrier_lifted(struct connection *connection, const struct command_spec *spec)
{
    struct front *front = connection->front;
    FOR_FRONT_PARTS_IN(front, front->parts.with_barrier, if (part->lifts_barrier(connection, spec)) return true);
    return false;
}

/* The command has its answer or its slot. `pending` and `errors` are the counts from before it. */
static inline void note_done(struct front_call *call, uint32_t pending, uint64_t errors, int64_t took_ns)
{
    struct front *front = call->front;
    struct connection *connection = call->connection;
    const struct resp_command *command = &call->preview->words;
    connection->commands++;
    if (command->count > LIGHT_WORDS)
        connection->heavy_words += command->count - LIGHT_WORDS;
    if ((int64_t)command->size >= front->command_logs[LOG_OF_REQUESTS].threshold)
        front_commandlog_call(call, LOG_OF_REQUESTS, (int64_t)command->size);
    if (connection->errand != NULL)
        errand_free(connection);
    if (connection->pending == pending && call->spec != NULL && !call->collected)
        count_here(call, front->errors > errors, took_ns);
}

static enum front_outcome execute_attended(struct front_call *call)
{
    struct front *front = call->front;
    struct connection *connection = call->connection;
    if (connection->errand != NULL)
        call->spec = command_by_op(connection->last_op);
    /* What is done here may take long, too. */
    bool timed = call->spec != NULL && front_takes_long(front, call->spec->op);
    int64_t begun_ns = timed ? front_clock_ns(front, 0) : 0;
    uint32_t pending = connection->pending;
    uint64_t errors = front->errors;
    enum front_outcome outcome = pass_all_gates(call);
    invariant(outcome == FRONT_DONE || outcome == FRONT_STALL, "only gates let a command pass");
    const struct front_attempt attempt = {outcome == FRONT_DONE, connection->pending > pending, front->errors > errors};
    if (attempt.done)
        note_done(call, pending, errors, timed && !attempt.submitted ? front_clock_ns(front, 0) - begun_ns : 0);
    FOR_FRONT_PARTS_IN(front, call->parts & front->parts.with_attempted, part->attempted(call, &attempt));
    front_parts_review(connection);
    return outcome;
}

enum front_outcome front_execute(struct front *front, struct connection *connection, const struct preview *preview)
{
    const struct command_spec *spec = preview->spec;
    if (connection->barrier && connection_unanswered(connection) > 0 && !is_barrier_lifted(connection, spec))
        return front_stall(connection, &for_answers);
    if (stalls_for_itself(front, connection))
        return FRONT_STALL;
    struct front_call call = {
        .front = front, .connection = connection, .spec = spec, .words = preview->words, .preview = preview};
    call.parts = spec != NULL && command_arity_suits(spec, preview->words.count)
                     ? connection->attending | front->parts.attending | front->parts.attending_op[spec->op]
                     : FRONT_PARTS_ALL;
    connection->last_upper = preview->upper;
    if (call.parts != 0)
        return execute_attended(&call);
    connection->last_op = spec->op;
    uint32_t pending = connection->pending;
    uint64_t errors = front->errors;
    if (submit(&call) == FRONT_STALL)
        return FRONT_STALL;
    note_done(&call, pending, errors, 0);
    return FRONT_DONE;
}
