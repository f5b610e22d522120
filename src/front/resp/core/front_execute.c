/* From a parsed command to its answer or to the node: the hot path of a request.
 *
 * Order on a connection (front.h): an update must not overtake reads that are with the node, so it stalls until they
 * are answered; a read must not overtake updates, so it follows them through the log. What the front answers by itself
 * takes a slot when others are unanswered. */
#include <stdio.h>

#include "front/resp/cluster/cluster.h"
#include "front/resp/consistency/consistency.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/core/front_parts.h"
#include "front/resp/memory/front_growth.h"
#include "front/resp/memory/front_memory.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/front_trial.h"
#include "front/resp/core/front_wrapper.h"
#include "front/resp/topics/topics.h"
#include "front/resp/tx/tx.h"
#include "front/resp/tx/tx_do.h"
#include "service/kv/kv_futile.h"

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

/* The call cannot be submitted now. It begins a stretch (tx/stretch.c), or its connection stalls. */
static enum front_outcome hold_back(struct front_call *call, uint32_t group, bool read)
{
    if (call->connection->scatters)
        return front_stall(call->connection, STALL_BARRIER);
    if (call->connection->caller.group != group && call->connection->pending > 0 && stretch_takes(call, group))
        return stretch_add(call, group);
    (void)front_may_submit(call->connection, group, read);
    return FRONT_STALL;
}

static bool may_have_patterns(uint16_t op)
{
    return op == OP_SORT || op == OP_SORT_RO || command_wraps(op);
}

static bool may_run_script(const struct command_spec *spec)
{
    return spec->group == GROUP_SCRIPTING || command_wraps(spec->op);
}

static enum front_outcome submit(struct front_call *call)
{
    struct front *front = call->front;
    struct connection *connection = call->connection;
    bool read = call->spec->kind == COMMAND_READ;
    uint32_t group;
    struct span laid_out = call->preview->laid_out;
    const char *error = laid_out.size > 0 ? front_route_to(connection, &call->preview->owner, &group)
                                          : front_route(connection, call->spec, &call->words, &group);
    if (error != NULL)
        return tx_spans(call)                ? tx_span_call(call)
               : tx_is_spanning_script(call) ? tx_script(call)
                                             : reject(call, error);
    if ((may_have_patterns(call->spec->op) && tx_spans(call)) ||
        (may_run_script(call->spec) && tx_script_has_strayed(call)))
        return tx_span_call(call);
    if (call->spec->op == OP_ONCE_ACK && tx_ack_may_span(call, group))
        return tx_ack(call, group);
    if (front_op_subscribes(call->spec->op))
        return front_subscribe(call);
    struct topic topic;
    bool to_topic = topic_of_call(call, &topic);
    if (front_may_publish(call) && listen_order_holds(connection, group == 0 && !read && !to_topic))
        return FRONT_STALL;
    if ((call->spec->flags & CMD_BLOCKING) != 0 && front_may_block(call, group))
        return front_block(call, group);
    if (to_topic)
        return topic_publish(call, &topic);
    enum front_outcome outcome;
    if (read && consistency_is_weak(connection) && consistency_takes_read(call, group, &outcome))
        return outcome;
    read = read && call->spec->op != OP_TOUCH; /* the use of a key is replicated */
    if (connection->leads > 0 && connection_unanswered(connection) == 0 && stretch_takes(call, group))
        return stretch_add(call, group);
    bool tried = kv_may_be_futile(call->spec->op) && trial_is_promising(call, group);
    if (group != 0 && connection_unanswered(connection) == 0)
        cluster_note_routing(connection);
    if (!tried &&
        (connection->scatters || caller_must_wait(&front->access, &connection->caller, group, read) != CALLER_GOES) &&
        !cluster_scatter(call, group, read))
        return hold_back(call, group, read);
    uint64_t size = laid_out.size > 0 ? laid_out.size : front_encoded_size(&call->words, 1);
    if (size > front->access.command_bytes_max)
        return too_large(call);
    if (!read && !tried && !front_is_admitted(connection, group, size))
        return FRONT_STALL;
    struct answer_promise promise;
    enum reserve_verdict verdict = reserve_admit(connection, size, &promise);
    if (verdict != RESERVE_GRANTED)
        return verdict == RESERVE_WAIT ? FRONT_STALL : reject(call, reserve_error_request(front, size));
    if (front->options.memory_bytes_max != 0 && !growth_admit(call, group, size))
        return FRONT_STALL;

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
    struct slot *slot = connection_slot(connection, sequence);
    slot->group = group;
    reserve_promise(connection, slot, promise);
    node_request_commit(front->node, group, !by_log, connection_cookie(connection, sequence));
    front_submitted(connection, group, by_log);
    connection->caller.trials += tried;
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

static enum front_outcome execute_any(struct front_call *call)
{
    struct front *front = call->front;
    struct connection *connection = call->connection;
    buffer_clear(&front->value);
    call->spec = front_resolve(front, &call->words, &front->value);
    if (call->spec == NULL && !connection->embedded && is_http(call_argument(call, 0)))
        return close_http(call);
    if (call->spec == NULL) {
        if (front_same(call_argument(call, 0), "select"))
            connection->lacks |= LACKS_DATABASE;
        RETURN_IF_A_PART_TAKES(unknown, call);
        return front_refuse_value(call);
    }
    connection->last_op = call->spec->op;
    RETURN_IF_A_PART_TAKES(admit, call);
    return front_dispatch(call);
}

/* Any command that does not go straight to its group. `resumed`: it has an errand under way. */
static enum front_outcome execute_audited(struct front_call *call, bool resumed)
{
    struct audit_attempt attempt = audit_attempt_begin(call->connection);
    tx_do_unwrap(call);
    if (resumed)
        front_choose_memory(call);
    enum front_outcome outcome = resumed ? errand_go_on(call) : execute_any(call);
    if (call->connection->audited != NULL)
        audit_attempt_end(call, attempt, outcome == FRONT_DONE);
    return outcome;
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
    RETURN_IF_A_PART_TAKES(take, call);
    RETURN_IF_A_PART_TAKES(route, call);
    if (call->spec->kind != COMMAND_FRONT)
        return call->connection->gathers ? stretch_join(call) : submit(call);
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

/* Can a command of the service go straight to the group of its keys? */
static bool goes_straight(const struct front_call *call)
{
    return (call->spec->op < OP_TYPES_FIRST && call->spec->first_key != 0 && call->connection->caller.db == 0) ||
           ((call->spec->key_flags & (KEYS_OF_ALL_GROUPS | KEYS_OF_GROUPS_HERE)) == 0 &&
            node_directory(call->front->node)->count == 0 && !command_wraps(call->spec->op) &&
            (call->spec->flags & CMD_ADMIN) == 0);
}

/* Members execute what was handed in together without a pause, and a word can be an element to insert. A full pipeline
 * of long commands would hold them beyond the election timeout. */
enum { LIGHT_WORDS = 8, HEAVY_WORDS_MAX = 8192 };

/* `straight` takes the commands that need no other check. It is inlined so that choosing it costs them nothing. */
__attribute__((always_inline)) static inline enum front_outcome execute(struct front *front,
                                                                        struct connection *connection,
                                                                        const struct preview *preview,
                                                                        front_control *straight)
{
    const struct resp_command *command = &preview->words;
    if (connection_unanswered(connection) >= front->options.pipeline_max)
        return front_stall(connection, STALL_PIPELINE);
    if (connection->pending == 0 && !connection->gathers)
        connection->heavy_words = 0;
    else if (connection->heavy_words > HEAVY_WORDS_MAX)
        return front_stall(connection, STALL_BARRIER);
    /* A transaction does not stall for its receipts, since its input would then be read on without a claim. */
    enum { RECEIPTS_BYTES_MAX = 64 << 10 };
    if (connection_ahead(connection) > front->reserve.ahead_max &&
        (!front_multi_open(connection) || connection_ahead(connection) > RECEIPTS_BYTES_MAX))
        return front_stall(connection, STALL_OUTPUT);

    struct front_call call = {.front = front, .connection = connection, .words = *command, .preview = preview};
    bool resumed = connection->errand != NULL;
    call.spec = resumed ? command_by_op(connection->last_op) : preview->spec;
    bool usual = !resumed && call.spec != NULL && call.spec->kind != COMMAND_FRONT && !front_multi_open(connection) &&
                 connection->coordinator == NULL && connection->lacks == 0 && front->writes_paused_ns == 0 &&
                 !listener_subscribes(connection) && !front->checks_memory &&
                 command_arity_suits(call.spec, command->count) && goes_straight(&call);
    connection->last_upper = preview->upper;
    if (usual)
        connection->last_op = call.spec->op;
    /* What is done here may take long, too. */
    bool timed = (!usual || consistency_is_weak(connection)) && call.spec != NULL &&
                 front_takes_long(front, call.spec->op);
    int64_t begun_ns = timed ? front_clock_ns(front, 0) : 0;
    uint32_t pending = connection->pending;
    uint64_t errors = front->errors;
    enum front_outcome outcome = usual ? straight(&call) : execute_audited(&call, resumed);
    connection->commands += outcome == FRONT_DONE;
    if (outcome == FRONT_DONE && command->count > LIGHT_WORDS)
        connection->heavy_words += command->count - LIGHT_WORDS;
    if (outcome == FRONT_DONE && (int64_t)command->size >= front->command_logs[LOG_OF_REQUESTS].threshold)
        front_commandlog_call(&call, LOG_OF_REQUESTS, (int64_t)command->size);
    if (outcome == FRONT_DONE && connection->errand != NULL)
        errand_free(connection);
    if (outcome == FRONT_DONE && call.spec != NULL && !call.collected && connection->pending == pending)
        count_here(&call, front->errors > errors, timed ? front_clock_ns(front, 0) - begun_ns : 0);
    if (front->door.notices_wanted != 0 && outcome == FRONT_DONE && call.spec != NULL)
        listen_executed(&call, connection->pending > pending);
    return outcome;
}

enum front_outcome front_execute(struct front *front, struct connection *connection, const struct preview *preview)
{
    if (!connection->barrier || connection_unanswered(connection) == 0 ||
        (connection->scatters ? stretch_suits(preview->spec) : listen_may_follow(connection, preview->spec)))
        return execute(front, connection, preview, submit);
    if (connection->gathers && stretch_suits(preview->spec))
        return execute(front, connection, preview, stretch_join);
    return front_stall(connection, STALL_BARRIER);
}
