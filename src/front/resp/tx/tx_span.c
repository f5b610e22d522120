/* A command, script or MULTI with keys of several groups is a transaction by itself.
 *
 * The transaction is planned from the encoded command, and keeps a copy of it. If a key gets another owner meanwhile,
 * the coordinator plans the copy again as a new one, and the client notices nothing. */
#include "base/panic.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/tx/span_wait.h"
#include "front/resp/core/front_directory.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/front_wrapper.h"
#include "front/resp/shards/shard_usage.h"
#include "front/resp/listen/listen_unnoticed.h"
#include "front/resp/tx/coordinator.h"
#include "node/capabilities.h"
#include "service/directory/directory_keys.h"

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

static const char *plan(struct coordinator *coordinator, struct span commands, struct span watched)
{
    bool *drives = &coordinator->lessons.drive.drives;
    *drives = *drives || drive_is_needed(coordinator, commands);
    coordinator->seniority = *drives; /* transactions that stay open yield to it */
    return (*drives || stages_are_needed(commands) ? stages_begin : plan_commands)(coordinator, commands, watched);
}

static const char *plan_exec(struct coordinator *coordinator, struct span arguments)
{
    struct buffer commands = {.heap = coordinator->front->heap};
    struct span watched = {0};
    bool whole = argument_next(&arguments, &watched);
    for (struct span command; whole && argument_next(&arguments, &command);)
        whole = buffer_append(&commands, command.data, command.size);
    const char *error = whole ? plan(coordinator, buffer_span(&commands), watched) : no_memory;
    buffer_free(&commands);
    return error;
}

const char *span_begin(struct connection *connection, uint32_t sequence, struct span encoded, struct lessons *lessons)
{
    struct coordinator *coordinator = coordinator_create(connection);
    struct command command = {0};
    const char *error = no_memory;
    bool kept = coordinator != NULL && buffer_append(&coordinator->whole, encoded.data, encoded.size);
    if (kept && lessons != NULL) {
        coordinator->lessons = *lessons;
        *lessons = (struct lessons){0};
    }
    if (kept) /* the bits of a refused command's room could be taken for TRANSACTION_LOCAL */
        front_set_room(coordinator->whole.data, 0);
    if (kept && command_open(buffer_span(&coordinator->whole), &command) &&
        (command.op != OP_ONCE || take_token(&coordinator->once, &command)))
        error = command.op == OP_EXEC ? plan_exec(coordinator, command.arguments)
                                      : plan(coordinator, command.whole, (struct span){0});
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
    if (!connection->blocks) /* one that waits notes its keys itself */
        listen_note_keys(connection, sequence, command);
    return span_begin(connection, sequence, command, NULL);
}

const char *tx_span_driven(struct connection *connection, uint32_t sequence, struct span command)
{
    struct lessons lessons = coordinator_no_lessons(connection->front->heap);
    lessons.drive.drives = true;
    connection->front->access.handed_in = true;
    return span_begin(connection, sequence, command, &lessons);
}

/* Do all keys that begin so have the group of that key? With shards, a hash tag must give them its slot. */
static bool stays_with(const struct directory *directory, struct span head, struct span key)
{
    const struct directory_group *owner = directory_owner(directory, key);
    return directory_owner(directory, head) == owner && directory_newest_prefix(directory, head) == 0 &&
           (owner != NULL || !directory_is_sharded(directory) ||
            (key_has_tag(head) && slot_of_key(head) == slot_of_key(key)));
}

bool span_has_patterns(const struct directory *directory, struct command command)
{
    command = command_innermost(command);
    struct span rest = command_patterns(&command), key = {0};
    (void)argument_next(&command.arguments, &key);
    for (struct span head; command_pattern_next(&rest, &head);)
        if (!stays_with(directory, head, key))
            return true;
    return false;
}

static bool needs_undeclared_keys(const struct directory *directory, const struct command *command)
{
    return tx_is_for_all_groups(command->op) || span_has_patterns(directory, *command);
}

bool tx_command_spans(const struct directory *directory, struct span encoded)
{
    struct command command;
    if (!directory_is_divided(directory) || !command_open(encoded, &command))
        return false;
    if (!route_group_of_command(directory, encoded, &(uint32_t){0}))
        return true;
    if (command.op == OP_ONCE)
        (void)command_unwrap(&command, &command);
    if (command.op != OP_EXEC)
        return needs_undeclared_keys(directory, &command);
    struct span rest = command.arguments, bytes;
    (void)argument_next(&rest, &bytes); /* what is watched */
    while (argument_next(&rest, &bytes) && command_open(bytes, &command))
        if (needs_undeclared_keys(directory, &command))
            return true;
    return false;
}

bool tx_spans(const struct front_call *call)
{
    const struct directory *directory = node_directory(call->front->node);
    if (!front_is_divided(call->front))
        return false;
    struct key_owner owner = front_owner(directory, call->spec, &call->words);
    uint16_t op = front_innermost(call).spec->op;
    if (owner.other != owner.group || tx_is_for_all_groups(op))
        return true;
    if (op != OP_SORT && op != OP_SORT_RO)
        return false;
    struct buffer encoded = {.heap = call->front->heap};
    bool spans = front_encode_call(&encoded, call) && tx_command_spans(directory, buffer_span(&encoded));
    buffer_free(&encoded);
    return spans;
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
    connection_slot(connection, sequence)->only_reads = call->spec->kind == COMMAND_READ;
    const char *error = tx_span(connection, sequence, command);
    if (error == NULL) {
        if (connection->coordinator == NULL || !connection->coordinator->lessons.drive.drives)
            shard_usage_note_command(front, command);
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
        return front_stall(call->connection, &for_answers);
    if (front_may_publish(call) && listen_order_holds(call->connection, false))
        return FRONT_STALL;
    if (front_encoded_size(&call->words, 1) > call->front->access.command_bytes_max)
        return front_group_error(call, "ERR command larger than the limit command_bytes_max");
    bool never_waits = call->connection->shared || !node_can(call->front->node)->keep_data;
    if ((call->spec->flags & CMD_BLOCKING) != 0 && (never_waits || front_may_block(call, 0)))
        return span_wait_call(call);
    enum front_outcome outcome = front_encode_call(&command, call) ? tx_span_encoded(call, buffer_span(&command))
                                                                   : front_group_error(call, no_memory);
    buffer_free(&command);
    return outcome;
}

enum front_outcome errand_transact(struct front_call *call, front_control *then)
{
    invariant(call->connection->errand != NULL && call->connection->errand->count > 0,
              "the errand has a part for the answer");
    struct connection *connection = call->connection;
    struct errand *errand = connection->errand;
    struct errand_part *part = &errand->parts[0];
    if (errand->command.size == 0)
        return front_refuse(call, "OOM no memory left to hold the request");
    while (errand->count > 1)
        errand_remove_part(errand, errand->count - 1);
    buffer_clear(&part->answer);
    errand->read = false;
    errand->then = then;
    errand->sent = true;
    if (!errand_add_slot(connection, part)) {
        connection_break(connection);
        return FRONT_STALL;
    }
    const char *error = tx_span(connection, part->sequence, buffer_span(&errand->command));
    if (error != NULL) {
        connection_answer(connection, part->sequence, span_string("_\r\n"));
        return front_refuse(call, error);
    }
    connection->pending++;
    return errand_go_on(call);
}
