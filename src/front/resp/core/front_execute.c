/* From a parsed command to its answer or to the node: the hot path of a request.
 *
 * Order on a connection (front.h): an update must not overtake reads that are with the node, so it stalls until they
 * are answered; a read must not overtake updates, so it follows them through the log. What the front answers by itself
 * takes a slot when others are unanswered. */
#include <stdio.h>

#include "front/resp/cluster/cluster.h"
#include "front/resp/consistency/consistency.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/memory/front_memory.h"
#include "front/resp/memory/front_node_memory.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/front_trial.h"
#include "front/resp/core/front_wrapper.h"
#include "front/resp/members/membership.h"
#include "front/resp/routes/routes.h"
#include "front/resp/sentinel/sentinel.h"
#include "front/resp/shards/all_shards.h"
#include "front/resp/topics/topics.h"
#include "front/resp/tx/tx.h"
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
    if (may_have_patterns(call->spec->op) && tx_spans(call))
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

/* These act at once while a transaction collects. */
static bool acts_in_transaction(uint16_t op)
{
    return op == OP_EXEC || op == OP_DISCARD || op == OP_MULTI || op == OP_WATCH || op == OP_QUIT || op == OP_RESET;
}

static bool needs_memory(const struct front_call *call)
{
    const struct transaction *transaction = call->connection->transaction;
    return front_grows(call) || (call->spec->op == OP_EXEC && transaction != NULL && transaction->grows);
}

/* What a connection without a database may still say. */
static bool needs_no_database(uint16_t op)
{
    return op == OP_SELECT || op == OP_RESET || op == OP_QUIT || op == OP_AUTH;
}

static enum front_outcome refuse_without_database(struct front_call *call)
{
    if (call->spec->op == OP_DISCARD)
        front_multi_reset(call->connection); /* its transaction is over for the client, whatever the answer is */
    (void)reply_error(&call->front->value, "ERR no database is selected, since the last SELECT of this connection was "
                                           "refused. SELECT 0 to 15 or RESET lets it go on");
    return front_refuse_value(call);
}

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

/* Sends a command that the connection may give on its way. */
static front_control front_dispatch;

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
        cluster_explain_unknown(call, &front->value);
        return front_refuse_value(call);
    }
    connection->last_op = call->spec->op;
    bool stranger = front_login_missing(connection);
    if (sentinel_takes(call))
        return sentinel_subscription(call);
    if (rights_waits(call))
        return FRONT_STALL;
    if (stranger && (call->spec->flags & CMD_NO_AUTH) == 0) {
        front_login_demand(front, "NOAUTH Authentication required.", &front->value);
        return front_refuse_value(call);
    }
    buffer_clear(&front->other);
    if ((connection->lacks & LACKS_FREEDOM) != 0 && !rights_allow(call, &front->other))
        return front_refuse_with(call, buffer_span(&front->other));
    if ((connection->lacks & LACKS_DATABASE) != 0 && !needs_no_database(call->spec->op))
        return refuse_without_database(call);
    const char *elsewhere = (connection->lacks & LACKS_SEAT) != 0 ? front_send_away(call) : NULL;
    if (elsewhere == NULL && (connection->lacks & LACKS_HINT) != 0)
        elsewhere = cluster_hint(call);
    if (elsewhere != NULL)
        return front_refuse(call, elsewhere);
    if (!listen_allows(call, &front->value))
        return front_refuse_value(call);
    front_choose_memory(call);
    if ((front->memory_flags & KV_FLAG_FULL) != 0 && needs_memory(call) && !routes_drain(connection)) {
        (void)reply_error(&front->value, FRONT_ERROR_MAXMEMORY);
        return front_refuse_value(call);
    }
    int64_t paused_ns = front_paused_until_ns(call);
    if (paused_ns != 0)
        return front_postpone(connection, paused_ns);
    audit_describe(call);
    return front_dispatch(call);
}

/* Any command that does not go straight to its group. `resumed`: it has an errand under way. */
static enum front_outcome execute_audited(struct front_call *call, bool resumed)
{
    struct audit_attempt attempt = audit_attempt_begin(call->connection);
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

static enum front_outcome collect(struct front_call *call)
{
    struct connection *connection = call->connection;
    if (call->spec->op == OP_SELECT) {
        /* Judged now: the commands behind it in the transaction are meant for that database. */
        const char *error = front_database_read(call_argument(call, 1), &connection->transaction->db);
        if (error != NULL)
            return front_refuse(call, error);
        connection->lacks &= (uint8_t)~LACKS_DATABASE;
    }
    bool travels = call->spec->kind != COMMAND_FRONT || call->spec->op == OP_ACL_SETUSER ||
                   call->spec->op == OP_ACL_DELUSER;
    if ((call->spec->flags & CMD_NO_MULTI) != 0 || (!travels && call->front->plain_of(call->spec->op) == NULL))
        return front_refuse(call, "ERR Command not allowed inside a transaction");
    if (topic_of_call(call, &(struct topic){0}))
        return front_refuse(call, TOPIC_IN_TRANSACTION);
    call->collected = true;
    front_multi_queue(call);
    return FRONT_DONE;
}

static enum front_outcome front_dispatch(struct front_call *call)
{
    struct front *front = call->front;
    uint32_t group;
    if (front_new_level_unknown(call, &group))
        return front_new_level_ask(call, group, front_dispatch);
    if (call->connection->coordinator != NULL && tx_takes(call))
        return shard_script_may_be_missing(call) ? shard_script_spread(call, front_dispatch) : tx_command(call);
    if (call->spec->op == OP_ONCE && front_is_exec(call))
        return front_exec(call);
    bool collects = front_multi_open(call->connection) && !acts_in_transaction(call->spec->op);
    if (front_level_unknown(call, &group))
        return front_level_ask(call, group, front_dispatch);
    if (!collects && cluster_hides_keys(call))
        return front_execute_plain(call, cluster_reply_no_keys);
    if (!collects && cluster_counts_own_channels(call))
        return cluster_own_channels(call);
    if (front_goes_everywhere(call) && (!collects || !front_everywhere_may_queue(call)))
        return front_everywhere(call);
    if (shard_script_may_be_missing(call))
        return shard_script_spread(call, front_dispatch);
    if (collects)
        return collect(call);
    if (call->spec->op == OP_CONFIG_GET && route_is_gateway(&front->access))
        return front_config_fetch(call);
    if (front_takes_node_memory(call))
        return front_node_memory(call);
    if (call->spec->kind != COMMAND_FRONT)
        return call->connection->gathers ? stretch_join(call) : submit(call);
    if (shard_figures_are_wanted(call))
        return shard_figures(call);
    if (listen_would_overtake(call) || audit_would_overtake(call))
        return front_stall(call->connection, STALL_BARRIER);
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
            call->front->access.known.list[0].level >= LEVEL_TYPES && node_directory(call->front->node)->count == 0 &&
            !command_wraps(call->spec->op) && (call->spec->flags & CMD_ADMIN) == 0 &&
            (call->spec->op < OP_REDIS_8_FIRST ||
             call->front->access.known.list[0].level >= front_level_of_new(call->spec)));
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
