/* Transactions. MULTI collects commands here, encoded; EXEC hands them to the service as one command, so they execute
 * with nothing between them, or not at all.
 *
 * The command EXEC of the service: its first argument is what is watched (u64 version, u32 size of the key, key;
 * repeated), each further one a whole encoded command. Its answer is an array with one answer for each, or null. The
 * front's own commands in a transaction (PING, ECHO, …) do not travel: they are executed when the answer comes, if it
 * is an array, and their answers put in their places.
 *
 * A transaction with keys of several groups is executed by tx/. */
#include "base/panic.h"
#include "front/resp/cold/cold_front.h"
#include "front/resp/log/audit.h"
#include "front/resp/memory/front_growth.h"
#include "front/resp/info/front_node_memory.h"
#include "front/resp/core/front_wrapper.h"
#include "front/resp/core/resp_writer.h"
#include "front/resp/multi/multi_state.h"
#include "front/resp/settings/parameters.h"
#include "front/resp/tx/tx.h"
#include "service/kv/limits/kv_room.h"

static enum front_outcome answer(struct front_call *call, const char *text)
{
    struct front *front = call->front;
    buffer_clear(&front->value);
    if (strcmp(text, "OK") == 0 || strcmp(text, "QUEUED") == 0) {
        (void)reply_simple(&front->value, text);
    } else {
        (void)reply_error(&front->value, text);
    }
    connection_answer_new(call->connection, buffer_span(&front->value));
    return FRONT_DONE;
}

static enum front_outcome no_memory(struct front_call *call)
{
    connection_break(call->connection);
    return FRONT_DONE;
}

/* ---- collecting ---- */

enum front_outcome front_multi(struct front_call *call)
{
    if (front_multi_open(call->connection))
        return front_refuse(call, "ERR Command 'multi' not allowed inside a transaction");
    struct transaction *transaction = front_transaction_of(call->connection);
    if (transaction == NULL)
        return no_memory(call);
    transaction->open = true;
    connection_attend(call->connection, FRONT_PART_multi);
    transaction->db = call->connection->caller.db;
    return answer(call, "OK");
}

enum front_outcome front_discard(struct front_call *call)
{
    if (!front_multi_open(call->connection))
        return answer(call, "ERR DISCARD without MULTI");
    front_multi_reset(call->connection);
    return answer(call, "OK");
}

static const char *join(struct front_call *call, struct transaction *transaction)
{
    uint32_t group = GROUP_SEVERAL;
    const char *error = tx_spans(call) ? NULL : front_route(call->connection, call->spec, &call->words, &group);
    if (error == NULL)
        front_multi_add_group(transaction, group);
    return error;
}

static void queue_change_of_users(struct front_call *call)
{
    struct transaction *transaction = call->connection->transaction;
    char error[USER_ERROR_SIZE];
    bool queued = rights_change_encode(call, &transaction->queued, error);
    transaction->count += queued;
    transaction->failed |= !queued;
    answer(call, queued ? "QUEUED" : error);
}

void front_multi_queue(struct front_call *call)
{
    invariant(front_multi_open(call->connection), "only an open transaction collects commands");
    struct transaction *transaction = call->connection->transaction;
    bool of_users = rights_op_changes(call->spec->op);
    bool local = (call->spec->kind == COMMAND_FRONT && !of_users) || front_reports_node_memory(call);
    const char *error = local ? NULL : join(call, transaction);
    if (error != NULL) {
        transaction->failed = true;
        answer(call, error);
        return;
    }
    if (front_config_is_shared(call)) {
        if (!front_config_encode(call, &transaction->queued))
            transaction->failed = true;
        transaction->count++;
        transaction->part_count++;
        if (front_is_divided(call->front))
            transaction->group = GROUP_SEVERAL;
    }
    /* The front's own commands keep their names, which tell their subcommands. */
    uint32_t first = local ? 0 : 1;
    uint64_t size = transaction->queued.size + front_encoded_size(&call->words, first);
    const struct request_limits *limits = call->connection->limits;
    if (size > limits->query_bytes_max) {
        transaction->failed = true;
        call->front->counters.over_limit[USER_REQUEST]++;
        answer(call, limits->of_user ? "ERR the transaction is larger than the limit maxrequest of its user"
                                     : "ERR the transaction is larger than the limit client-query-buffer-limit");
    } else if (of_users) {
        queue_change_of_users(call);
    } else if (local ? !front_encode(&transaction->queued, call->spec->op, TRANSACTION_LOCAL, &call->words, first)
                     : !front_encode_call(&transaction->queued, call)) {
        no_memory(call);
    } else {
        transaction->count++;
        transaction->local_count += local;
        transaction->grows = transaction->grows || front_grows(call);
        transaction->subscribes |= front_op_subscribes(call->spec->op);
        transaction->publishes |= front_may_publish(call);
        answer(call, "QUEUED");
    }
}

/* ---- executing ---- */

/* Executes one of the front's own commands of a transaction. */
static void execute_local(struct connection *connection, const struct command *command, struct buffer *reply)
{
    struct front *front = connection->front;
    buffer_clear(&front->other);
    struct resp_piece *pieces = (struct resp_piece *)(void *)buffer_grow(&front->other,
                                                                         command->argc * sizeof *pieces);
    if (pieces == NULL)
        return; /* an answer is missing, which the caller notices */
    struct span rest = command->arguments, word;
    for (uint32_t i = 0; i < command->argc && argument_next(&rest, &word); i++)
        pieces[i] = (struct resp_piece){(uint32_t)(word.data - command->whole.data), (uint32_t)word.size};
    struct front_call call = {
        .front = front,
        .connection = connection,
        .spec = command_by_op(command->op),
        .words = {.base = command->whole.data, .pieces = pieces, .count = command->argc, .size = command->whole.size},
    };
    size_t begin = reply->size;
    front_plain *plain = connection->front->plain_of(command->op);
    if (plain != NULL)
        plain(&call, reply);
    else
        (void)reply_error(reply, "ERR this command is not supported");
    struct span value = span_of(reply->data + begin, reply->size - begin);
    front_count_nested(front, command->op, front_fate_of(value));
    audit_executed_locally(&call, front_fate_of(value) != FATE_DONE);
    listen_show_own(&call);
    if (front_fate_of(value) != FATE_DONE)
        front_count_error(front, value);
}

/* Puts the answers of the service, the elements of an array, and those of the front in the order of the commands. */
static struct span splice(struct connection *connection, struct span answers)
{
    struct front *front = connection->front;
    struct transaction *transaction = connection->transaction;
    buffer_clear(&front->value);
    (void)reply_array(&front->value, transaction->count - transaction->part_count);
    struct span rest = buffer_span(&transaction->queued);
    struct command command;
    while (command_next(&rest, &command)) {
        if ((command.flags & TRANSACTION_LOCAL) != 0) {
            execute_local(connection, &command, &front->value);
            continue;
        }
        struct span value = resp_next(&answers);
        if (command.op == OP_CONFIGURE) {
            if (front_fate_of(value) == FATE_DONE)
                continue;
            (void)command_next(&rest, &command); /* its error stands for the whole CONFIG SET */
        }
        (void)reply_append(&front->value, value);
    }
    return buffer_span(&front->value);
}

/* Both when the service has answered and when nothing had to be asked. */
static struct span finish_locals(struct connection *connection, struct span answers)
{
    struct span value = splice(connection, answers);
    front_multi_reset(connection);
    if (resp_value_size(value) == value.size && value.size > 0)
        return value;
    buffer_clear(&connection->front->value);
    (void)reply_error(&connection->front->value, "INDETERMINATE executed, but there is no memory for the answer");
    return buffer_span(&connection->front->value);
}

struct span front_exec_answer(struct connection *connection, struct span value)
{
    struct transaction *transaction = connection->transaction;
    if (transaction == NULL || transaction->open || transaction->local_count == 0)
        return value;
    uint64_t count;
    size_t head_size;
    if (!resp_aggregate(value, &count, &head_size) || count != transaction->count - transaction->local_count) {
        front_multi_reset(connection);
        return value; /* null or an error: nothing was executed */
    }
    return finish_locals(connection, span_of(value.data + head_size, value.size - head_size));
}

static uint64_t exec_size(const struct transaction *transaction)
{
    return COMMAND_HEADER_SIZE + ARGUMENT_HEADER_SIZE + transaction->watched.size + transaction->queued.size +
           (uint64_t)transaction->count * ARGUMENT_HEADER_SIZE;
}

static bool exec_encode(struct buffer *out, const struct transaction *transaction, uint16_t flags)
{
    if (!buffer_reserve(out, (size_t)exec_size(transaction)))
        return false;
    size_t at = command_begin(out, OP_EXEC, flags, 1 + transaction->count - transaction->local_count);
    (void)command_argument(out, buffer_span(&transaction->watched));
    struct span rest = buffer_span(&transaction->queued);
    struct command command;
    while (command_next(&rest, &command))
        if ((command.flags & TRANSACTION_LOCAL) == 0)
            (void)command_argument(out, command.whole);
    command_end(out, at);
    return true;
}

static bool only_reads(const struct transaction *transaction)
{
    struct span rest = buffer_span(&transaction->queued);
    for (struct command command; command_next(&rest, &command);)
        if (command_of_service(command.op)->kind == COMMAND_UPDATE)
            return false;
    return true;
}

static uint32_t group_of(const struct transaction *transaction)
{
    return transaction->group == GROUP_ANY ? 0 : transaction->group;
}

static enum front_outcome exec_submit(struct front_call *call)
{
    struct front *front = call->front;
    struct connection *connection = call->connection;
    struct transaction *transaction = connection->transaction;
    uint32_t group = group_of(transaction);
    if (!front_is_admitted(connection, group, exec_size(transaction)))
        return FRONT_STALL;
    /* A transaction that was undone for lack of room has changed the versions of its own watched keys, so its second
     * try answers null. When the client sends it again, it must get that room at once. */
    if (transaction->watched.size > 0 &&
        connection->answer_size < kv_room_bytes(multi_client_of(connection)->exec_room))
        connection->answer_size = kv_room_bytes(multi_client_of(connection)->exec_room);
    struct answer_promise promise;
    enum reserve_verdict verdict = reserve_admit(connection, exec_size(transaction), &promise);
    if (verdict == RESERVE_WAIT ||
        (verdict == RESERVE_GRANTED && transaction->grows && !growth_claim(connection, group, exec_size(transaction))))
        return FRONT_STALL;
    if (verdict == RESERVE_REFUSED) {
        const char *error = reserve_error_request(front, exec_size(transaction));
        front_multi_reset(connection);
        return answer(call, error);
    }
    struct buffer *bundle = node_request_begin(front->node, group, false);
    size_t command_at = bundle->size;
    size_t once_at = call->spec->op == OP_ONCE ? front_wrapper_begin(bundle, call) : 0;
    bool ok = once_at != SIZE_MAX && exec_encode(bundle, transaction, front_flags(call->connection));
    if (ok && call->spec->op == OP_ONCE)
        front_wrapper_end(bundle, once_at);
    uint32_t sequence = ok ? connection_slot_add(connection, SLOT_UPDATE, MEANING_EXEC, &ok) : 0;
    if (!ok) {
        node_request_abandon(front->node, group, false);
        return no_memory(call);
    }
    multi_client_of(connection)->exec_room = 0;
    front_set_room(bundle->data + command_at, promise.room);
    reserve_promise(connection, connection_slot(connection, sequence), promise);
    connection_slot(connection, sequence)->only_reads = only_reads(transaction);
    node_request_commit(front->node, group, false, connection_cookie(connection, sequence));
    front_submitted(connection, group, true);
    if (transaction->local_count == 0) {
        front_multi_reset(connection);
    } else {
        transaction->open = false;
        connection->barrier = true; /* the transaction is needed when the answer comes */
    }
    return FRONT_DONE;
}

/* The transaction is kept as one command, so that it can be repeated when its keys get another owner. */
static enum front_outcome exec_over_groups(struct front_call *call)
{
    struct connection *connection = call->connection;
    struct transaction *transaction = connection->transaction;
    struct buffer command = {.heap = call->front->heap};
    if (connection_unanswered(connection) > 0)
        return front_stall(connection, &for_answers);
    if (transaction->subscribes) {
        front_multi_reset(connection);
        return answer(call,
                      "CROSSGROUP a transaction over several groups takes no subscriptions; nothing was executed");
    }
    size_t once_at = call->spec->op == OP_ONCE ? front_wrapper_begin(&command, call) : 0;
    bool whole = once_at != SIZE_MAX && exec_encode(&command, transaction, front_flags(connection));
    if (whole && call->spec->op == OP_ONCE)
        front_wrapper_end(&command, once_at);
    uint32_t pending = connection->pending;
    enum front_outcome outcome = whole ? tx_span_encoded(call, buffer_span(&command)) : no_memory(call);
    buffer_free(&command);
    if (connection->pending > pending)
        connection_slot(connection, connection->tail - 1)->only_reads = only_reads(transaction);
    if (connection->pending == pending || transaction->local_count == 0)
        front_multi_reset(connection);
    transaction->open = false;
    return outcome;
}

/* The service must know whose subscriptions they are. */
static enum front_outcome exec_subscribing(struct front_call *call)
{
    struct connection *connection = call->connection;
    struct transaction *transaction = connection->transaction;
    if (!front_may_subscribe(call))
        return FRONT_STALL;
    buffer_clear(&call->front->other);
    (void)exec_encode(&call->front->other, transaction, front_flags(connection));
    struct slot *slot = front_submit_subscribing(call);
    if (slot != NULL)
        slot->meaning = MEANING_EXEC;
    if (slot == NULL || transaction->local_count == 0)
        front_multi_reset(connection);
    transaction->open = false;
    return FRONT_DONE;
}

/* A client that has sent a whole transaction at once waits for its result. Where nothing else is to be sent, the
 * answers to MULTI and its commands leave with that: a packet less, and the client is woken once. */
static void hold_receipts(struct connection *connection, uint32_t count)
{
    size_t receipts_size = strlen("+OK\r\n") + count * strlen("+QUEUED\r\n");
    if (connection->output.size <= receipts_size && !connection->ending && connection->listener == NULL &&
        !connection_slot(connection, connection->head)->silent)
        connection_list_remove(connection, LIST_READY);
}

static enum front_outcome exec(struct front_call *call)
{
    struct connection *connection = call->connection;
    struct transaction *transaction = connection->transaction;
    if (!front_multi_open(connection))
        return answer(call, "ERR EXEC without MULTI");
    if (transaction->failed) {
        front_multi_reset(connection);
        return answer(call, "EXECABORT Transaction discarded because of previous errors.");
    }
    if (transaction->count == transaction->local_count && transaction->watched.size == 0) {
        connection_answer_new(connection, finish_locals(connection, (struct span){0}));
        return FRONT_DONE;
    }
    bool notifies = call->front->listening.order.keyspace && listen_order_notifies(call->front, true);
    if ((transaction->publishes || notifies) && listen_order_holds(connection, group_of(transaction) == 0))
        return FRONT_STALL;
    front_watch_check_owners(connection);
    if (transaction->group == GROUP_SEVERAL)
        return exec_over_groups(call);
    const char *error = front_reach(call->connection, group_of(transaction), (struct span){0});
    if (error == NULL && cold_holds(connection, group_of(transaction), buffer_span(&transaction->queued), &error))
        return FRONT_STALL;
    if (error != NULL) { /* the group was dropped meanwhile, or a value is damaged */
        front_multi_reset(connection);
        return answer(call, error);
    }
    if (!front_may_submit(connection, group_of(transaction), false))
        return FRONT_STALL;
    if (transaction->local_count > 0 && connection->caller.updates > 0) {
        front_stall(connection, &for_answers); /* the answer to an earlier EXEC would be taken for this one's */
        return FRONT_STALL;
    }
    bool once = call->spec->op == OP_ONCE;
    if (once && transaction->subscribes)
        return front_refuse(call, "ERR ONCE takes no transaction that subscribes or unsubscribes");
    if (exec_size(transaction) + (once ? FRONT_WRAPPER_SIZE_MAX : 0) > call->front->access.command_bytes_max) {
        front_multi_reset(connection);
        return answer(call, "EXECABORT Transaction larger than the limit command_bytes_max; nothing was executed.");
    }
    return transaction->subscribes ? exec_subscribing(call) : exec_submit(call);
}

enum front_outcome front_exec(struct front_call *call)
{
    struct connection *connection = call->connection;
    uint32_t count = front_multi_open(connection) ? connection->transaction->count : 0, pending = connection->pending;
    bool alone = connection_unanswered(connection) == 0;
    enum front_outcome outcome = exec(call);
    if (alone && connection->pending > pending)
        hold_receipts(connection, count);
    return outcome;
}
