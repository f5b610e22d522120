/* What the function of a command uses in order to hand it to the node, to answer it or to refuse it. */
#include "base/panic.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/front_trial.h"
#include "front/resp/core/front_wrapper.h"
#include "node/node_admission.h"
#include "node/node_tie.h"
#include "node/shard/shard_leaders.h"
#include "service/kv/limits/kv_room.h"
#include "service/kv/tx/tx_words.h"

/* ---- encoding ---- */

uint64_t front_encoded_size(const struct resp_command *words, uint32_t first)
{
    uint64_t size = COMMAND_HEADER_SIZE;
    for (uint32_t i = first; i < words->count; i++)
        size += ARGUMENT_HEADER_SIZE + (uint64_t)words->pieces[i].size;
    return size;
}

bool front_encode(struct buffer *out, uint16_t op, uint16_t flags, const struct resp_command *words, uint32_t first)
{
    size_t size = (size_t)front_encoded_size(words, first);
    uint8_t *to = buffer_grow(out, size);
    if (to == NULL)
        return false;
    invariant(size - COMMAND_HEADER_SIZE <= UINT32_MAX, "a command's size fits 32 bits: the front bounds it");
    store_u32(to, (uint32_t)(size - COMMAND_HEADER_SIZE));
    store_u16(to + COMMAND_OP_AT, op);
    store_u16(to + COMMAND_FLAGS_AT, flags);
    store_u32(to + COMMAND_COUNT_AT, words->count - first);
    to += COMMAND_HEADER_SIZE;
    for (uint32_t i = first; i < words->count; i++) {
        struct span word = resp_argument(words, i);
        store_u32(to, (uint32_t)word.size);
        if (word.size > 0)
            memcpy(to + ARGUMENT_HEADER_SIZE, word.data, word.size);
        to += ARGUMENT_HEADER_SIZE + word.size;
    }
    return true;
}

void front_set_follows(uint8_t *command, bool follows)
{
    uint16_t others = load_u16(command + COMMAND_FLAGS_AT) & (uint16_t)~KV_FLAG_FOLLOWS;
    store_u16(command + COMMAND_FLAGS_AT, follows ? others | KV_FLAG_FOLLOWS : others);
}

void front_set_room(uint8_t *command, unsigned room)
{
    store_u16(command + COMMAND_FLAGS_AT,
              (load_u16(command + COMMAND_FLAGS_AT) & (uint16_t)~KV_FLAG_ROOM) | kv_room_flags(room));
}

/* ---- order ---- */

void cluster_note_routing(struct connection *connection)
{
    connection->slot_changes = node_slot_changes(connection->front->node);
}

bool front_may_submit(struct connection *connection, uint32_t group, bool read)
{
    enum caller_wait wait = caller_must_wait(&connection->front->access, &connection->caller, group, read);
    switch (wait) {
    case CALLER_GOES:
        return true;
    case CALLER_AWAITS_ALL:
        front_stall(connection, &for_answers);
        break;
    case CALLER_AWAITS_READS:
        if (connection->caller.trials > 0)
            connection->trial_rest = TRIAL_REST;
        front_stall(connection, &for_reads);
        break;
    case CALLER_AWAITS_READ_ROOM:
    case CALLER_AWAITS_UPDATE_ROOM:
        connection->stall_group = group;
        front_stall(connection, wait == CALLER_AWAITS_READ_ROOM ? &for_read_room : &for_update_room);
        break;
    }
    return false;
}

bool front_is_admitted(struct connection *connection, uint32_t group, uint64_t size)
{
    if (size <= ADMISSION_EXEMPT_BYTES || node_admits_update(connection->front->node, group))
        return true;
    /* A connection that has just waited for memory is exempt, or it could alternate between the two queues for ever. */
    if (connection->front->reserve.served == connection)
        return true;
    connection->stall_group = group;
    front_stall(connection, &for_admission);
    return false;
}

void front_submitted(struct connection *connection, uint32_t group, bool by_log)
{
    if (connection->listener != NULL && connection->pending == 0)
        cluster_note_routing(connection); /* for listen/listen_split.h */
    caller_submitted(&connection->caller, group, by_log);
    connection->pending++;
    connection->front->access.handed_in = true;
}

/* XREAD and XREADGROUP wait only with the option BLOCK. A name that looks like it costs a tie, no more. */
static bool asks_to_wait(const struct front_call *call)
{
    bool asks = (call->spec->key_flags & KEYS_AFTER_STREAMS) == 0;
    for (uint32_t place = 1; !asks && place < call->words.count; place++)
        asks = front_same(call_argument(call, place), "block");
    return asks;
}

bool front_may_block(const struct front_call *call, uint32_t group)
{
    return !call->connection->shared && asks_to_wait(call) && node_speaks(call->front->node, group) &&
           front_encoded_size(&call->words, 1) + NODE_TIED_EXTRA_SIZE <= call->front->access.command_bytes_max;
}

/* The others behave differently inside a transaction. */
bool stretch_suits(const struct command_spec *spec)
{
    return spec != NULL && spec->kind != COMMAND_FRONT && spec->first_key != 0 && tx_may_step(spec) &&
           (spec->flags & (CMD_BLOCKING | CMD_PUBSUB)) == 0 && spec->group != GROUP_SCRIPTING && spec->op != OP_SORT &&
           spec->op != OP_SORT_RO && spec->op != OP_ONCE_ACK && !front_wrapper_encodes(spec->op);
}

enum front_outcome front_submit_tied(struct front_call *call, uint32_t group)
{
    struct front *front = call->front;
    struct connection *connection = call->connection;
    bool ok;
    uint32_t sequence = connection_slot_add(connection, SLOT_UPDATE, MEANING_WRITE, &ok);
    if (!ok)
        return front_group_error(call, "OOM no memory left to hold the request");
    connection_slot(connection, sequence)->only_reads = call->spec->kind == COMMAND_READ;
    if (connection->tie == 0)
        connection->tie = access_new_tie(&front->access, connection->place);
    connection->barrier = true;
    if ((front_op_subscribes(call->spec->op) ? node_request_listening : node_request_tied)(
            front->node, group, connection->tie, buffer_span(&front->other), connection_cookie(connection, sequence)))
        front_submitted(connection, group, true);
    else
        connection_answer(connection, sequence, span_string("-BUSY commands of 16 MiB wait at this node\r\n"));
    return FRONT_DONE;
}

/* ---- answering at once ---- */

enum front_outcome front_execute_plain(struct front_call *call, front_plain *plain)
{
    struct buffer *reply = &call->front->value;
    buffer_clear(reply);
    plain(call, reply);
    /* A full heap leaves an answer with parts missing; then the stream of answers cannot go on. */
    if (resp_value_size(buffer_span(reply)) != reply->size || reply->size == 0) {
        call->front->counters.closed_slow++;
        connection_break(call->connection);
        return FRONT_DONE;
    }
    call->reply_size = (uint32_t)reply->size;
    connection_answer_new(call->connection, buffer_span(reply));
    return FRONT_DONE;
}

/* A transaction that collects will abort; an EXEC that is itself wrong aborts it now. */
enum front_outcome front_refuse_value(struct front_call *call)
{
    struct front *front = call->front;
    call->rejected = true;
    front_multi_failed(call->connection);
    connection_tell_parts(call->connection, CONNECTION_REFUSED);
    if (front_is_exec(call) && front->value.size > 5) {
        size_t prefix = memcmp(front->value.data, "-ERR ", 5) == 0 ? 5 : 1;
        front_multi_reset(call->connection);
        buffer_clear(&front->text);
        front_print(&front->text, "EXECABORT Transaction discarded because of: %.*s",
                    (int)(front->value.size - prefix - 2), front->value.data + prefix);
        buffer_clear(&front->value);
        (void)resp_error_write(&front->value, buffer_span(&front->text));
    }
    connection_answer_new(call->connection, buffer_span(&front->value));
    return FRONT_DONE;
}

enum front_outcome front_refuse_with(struct front_call *call, struct span error)
{
    if (call->spec->op == OP_SELECT)
        connection_lack(call->connection, LACKS_DATABASE);
    buffer_clear(&call->front->value);
    (void)reply_append(&call->front->value, error);
    return front_refuse_value(call);
}

enum front_outcome front_refuse(struct front_call *call, const char *error)
{
    buffer_clear(&call->front->other);
    (void)reply_error(&call->front->other, error);
    return front_refuse_with(call, buffer_span(&call->front->other));
}

enum front_outcome front_group_error(struct front_call *call, const char *error)
{
    struct front *front = call->front;
    buffer_clear(&front->value);
    (void)reply_error(&front->value, error);
    connection_answer_new(call->connection, buffer_span(&front->value));
    return FRONT_DONE;
}
