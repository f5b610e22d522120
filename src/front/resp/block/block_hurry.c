/* Pipelines of commands that may wait, but mostly find something to take.
 *
 * Nothing may follow a tied command until it is answered, so each would need a commit of its own. Therefore, once one
 * was served at once while the next stood behind it, those that follow are *hurried*: they go like other updates, many
 * at a time, and with KV_FLAG_HURRIED. A group defers such a command if it would have to wait, and with it all that
 * follow (node/kernel/node_defer.c). These are then put back in front of the connection's input, and the first goes
 * tied. The same happens after a deferral for any other reason.
 *
 * The hurried commands of a connection are its *run*. It has no other unanswered requests meanwhile, and their text is
 * in connection->blocking. A run is bounded by how many were served at once before it, so what is taken back costs no
 * more than a few times what is served. */
#include "access/known_group.h"
#include "base/compare.h"
#include "contract/level.h"
#include "contract/reply_read.h"
#include "front/resp/block/block_state.h"
#include "node/node_tie.h"

enum { RUN_FIRST = 16, RUN_GROWTH = 8, RUN_BYTES_MAX = 64 << 10 };

/* A lock is granted to the connection that the tie names, and the others only read. */
static bool takes(const struct command_spec *spec)
{
    return spec != NULL && (spec->flags & CMD_BLOCKING) != 0 && spec->kind == COMMAND_UPDATE &&
           (spec->group == GROUP_LIST || spec->group == GROUP_SORTED_SET || spec->group == GROUP_STREAM ||
            spec->group == GROUP_QUEUES);
}

static bool has_run(struct connection *connection)
{
    return !connection_is_answered(connection) && connection_slot(connection, connection->tail - 1)->hurried;
}

bool hurry_lifts_barrier(struct connection *connection, const struct command_spec *spec)
{
    struct block_client *client = block_client_of(connection);
    if (!takes(spec))
        return false;
    client->pipelines = !connection->held;
    return has_run(connection) && connection->deferred == 0 && connection->blocking.size < RUN_BYTES_MAX &&
           client->run < RUN_FIRST + RUN_GROWTH * (uint64_t)client->served;
}

void hurry_stop(struct connection *connection)
{
    struct block_client *client = block_client_of(connection);
    client->served = client->run = 0;
    client->pipelines = false;
}

static bool may_hurry(const struct front_call *call)
{
    struct connection *connection = call->connection;
    const struct block_client *client = block_client_of(connection);
    return client->pipelines && client->served > 0 && takes(call->spec) && connection->listener == NULL &&
           !connection->silent && connection->silent_next == 0 && call->words.size < RUN_BYTES_MAX &&
           known_group_has_level(&call->front->access, call->group, LEVEL_HURRIED);
}

enum front_outcome hurry_or_block(struct front_call *call)
{
    struct connection *connection = call->connection;
    struct block_client *client = block_client_of(connection);
    if (may_hurry(call) && (has_run(connection) || connection_is_answered(connection))) {
        call->flags = KV_FLAG_HURRIED;
        return FRONT_PASSED;
    }
    if (has_run(connection))
        return front_stall(connection, &for_answers);
    if (client->served == 0)
        client->served = 1;
    return front_block(call, call->group);
}

/* One that was refused has a slot in the run too. */
void hurry_attempted(const struct front_call *call, const struct front_attempt *attempt)
{
    struct connection *connection = call->connection;
    struct block_client *client = block_client_of(connection);
    if (!attempt->done || connection->broken)
        return;
    client->pipelines = call->flags != 0;
    uint32_t unanswered = connection_unanswered(connection);
    if (unanswered == 1 ? call->flags == 0
                        : unanswered == 0 || !connection_slot(connection, connection->tail - 2)->hurried)
        return;
    if (unanswered == 1) {
        client->served = (uint16_t)smaller((uint64_t)client->served + client->run, UINT16_MAX);
        client->run = 0;
    }
    client->run++;
    connection->barrier = connection_slot(connection, connection->tail - 1)->hurried = true;
    bool whole = reply_array(&connection->blocking, call->words.count);
    for (uint32_t place = 0; whole && place < call->words.count; place++)
        whole = reply_bulk(&connection->blocking, call_argument(call, place));
    if (!whole)
        connection_break(connection);
}

/* With nobody to ask again, the client hears what a waiter hears whose connection ends. */
static void end_slot(struct connection *connection, uint32_t sequence)
{
    struct slot *slot = connection_slot(connection, sequence);
    slot->silent = !connection->ending;
    if (slot->answered && connection->ending)
        return;
    heap_free(connection->front->heap, slot->bytes);
    slot->bytes = NULL;
    if (slot->answered)
        return;
    slot->deferred = false;
    connection->deferred--;
    caller_answered(&connection->caller, true);
    connection_answer(connection, sequence, span_string(connection->ending ? "-" NODE_TIE_ENDED "\r\n" : "_\r\n"));
}

bool hurry_takes_back(struct connection *connection)
{
    if (connection->broken || connection->deferred == 0 || !connection_slot(connection, connection->head)->hurried)
        return false;
    struct span rest = buffer_span(&connection->blocking);
    for (uint32_t answered = block_client_of(connection)->run - connection_unanswered(connection); answered > 0;
         answered--)
        (void)resp_next(&rest);
    if (!connection->ending)
        connection_put_back(connection, rest);
    hurry_stop(connection);
    for (uint32_t at = connection->tail, head = connection->head; at != head && !connection->broken;)
        end_slot(connection, --at);
    if (connection->stall.reason == NULL && !connection->ending)
        (void)front_stall(connection, &for_answers);
    front_unstall(connection);
    return true;
}
