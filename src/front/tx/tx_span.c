/* In a sharded cluster, a command, script or MULTI with keys of several groups is a transaction by itself.
 *
 * The transaction is planned from the encoded command, and keeps a copy of it. If a split aborts the transaction, the
 * coordinator plans the copy again as a new one, and the client notices nothing. */
#include "front/block/span_wait.h"
#include "front/front_group.h"
#include "front/front_wrapper.h"
#include "front/tx/coordinator.h"

static const char no_memory[] = "OOM no memory left to hold the request";

/* Takes the token and the user from an ONCE, and makes `command` the one that it wraps. */
static bool take_token(struct once *once, struct command *command)
{
    struct span rest = command->arguments, token, user;
    if (!argument_next(&rest, &token) || !argument_next(&rest, &user) || !command_unwrap(command, command))
        return false;
    once->of_script = command->op != OP_EXEC;
    return command_argument(&once->arguments, token) && command_argument(&once->arguments, user);
}

static const char *plan_exec(struct coordinator *coordinator, struct span arguments)
{
    struct buffer commands = {.heap = coordinator->front->heap};
    struct span watched = {0};
    bool whole = argument_next(&arguments, &watched);
    for (struct span command; whole && argument_next(&arguments, &command);)
        whole = buffer_append(&commands, command.data, command.size);
    const char *error = whole ? plan_commands(coordinator, buffer_span(&commands), watched) : no_memory;
    buffer_free(&commands);
    return error;
}

const char *span_begin(struct connection *connection, uint32_t sequence, struct span encoded)
{
    struct coordinator *coordinator = coordinator_create(connection);
    struct command command = {0};
    const char *error = no_memory;
    bool kept = coordinator != NULL && buffer_append(&coordinator->whole, encoded.data, encoded.size);
    if (kept) /* the bits of a refused command's room could be taken for TRANSACTION_LOCAL */
        front_set_room(coordinator->whole.data, 0);
    if (kept && command_open(buffer_span(&coordinator->whole), &command) &&
        (command.op != OP_ONCE || take_token(&coordinator->once, &command)))
        error = command.op == OP_EXEC ? plan_exec(coordinator, command.arguments)
                                      : plan_commands(coordinator, command.whole, (struct span){0});
    if (error != NULL) {
        tx_abandon(connection);
        return error;
    }
    coordinator->reading.active = read_suits(coordinator, &command);
    coordinator_run(coordinator, command.op == OP_EXEC ? JOB_EXEC : JOB_SCRIPT, sequence);
    return NULL;
}

const char *tx_span(struct connection *connection, uint32_t sequence, struct span command)
{
    connection->front->access.handed_in = true;
    return span_begin(connection, sequence, command);
}

bool tx_spans(const struct front_call *call)
{
    if (!directory_is_sharded(node_directory(call->front->node)))
        return false;
    struct front_call inner = *call;
    if (call->spec->op == OP_ONCE)
        (void)front_unwrap(&inner.spec, &inner.words);
    return front_crosses(&inner);
}

enum front_outcome tx_span_encoded(struct front_call *call, struct span command)
{
    struct connection *connection = call->connection;
    struct front *front = call->front;
    bool ok;
    uint32_t sequence = connection_slot_add(connection, SLOT_UPDATE, front_is_exec(call) ? MEANING_EXEC : MEANING_WRITE,
                                            &ok);
    if (!ok) {
        connection_break(connection);
        return FRONT_DONE;
    }
    reserve_promise(connection, connection_slot(connection, sequence), reserve_share(connection));
    const char *error = tx_span(connection, sequence, command);
    if (error == NULL) {
        front_submitted(connection, connection->caller.group, true);
        return FRONT_DONE;
    }
    buffer_clear(&front->value);
    (void)reply_error(&front->value, error);
    connection_answer(connection, sequence, buffer_span(&front->value));
    return FRONT_DONE;
}

enum front_outcome tx_span_call(struct front_call *call)
{
    struct buffer command = {.heap = call->front->heap};
    if (connection_unanswered(call->connection) > 0)
        return front_stall(call->connection, STALL_BARRIER);
    if (front_may_publish(call) && listen_order_holds(call->connection, false))
        return FRONT_STALL;
    if (front_encoded_size(&call->words, 1) > call->front->access.command_bytes_max)
        return front_group_error(call, "ERR command larger than the limit command_bytes_max");
    if ((call->spec->flags & CMD_BLOCKING) != 0 && front_may_block(call, 0))
        return span_wait_call(call);
    enum front_outcome outcome = front_encode_call(&command, call) ? tx_span_encoded(call, buffer_span(&command))
                                                                   : front_group_error(call, no_memory);
    buffer_free(&command);
    return outcome;
}
