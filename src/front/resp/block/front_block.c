/* Commands that may wait for a key go tied to their connection (front_tie.c).
 *
 * Where that is not possible they go as any other, and the service answers at once. */
#include "base/panic.h"
#include "front/resp/block/block_state.h"
#include "front/resp/block/span_words.h"
#include "service/kv/limits/kv_room.h"

/* Nothing is set aside for the answer of a command that may wait, since any number of clients may wait for long. What a
 * pop takes only moves from the data to the output, so it gets the largest room within the limit. So does XREAD, whose
 * answer may be dropped. But many groups of consumers can take the same entries, so XREADGROUP gets little. A waiter
 * whose answer needs more is deferred (service/kv/wait/kv_wait.c). */
static unsigned room_of_waiter(const struct front_call *call)
{
    enum { CONSUMER_BYTES = 256 << 10 };
    uint64_t bytes = reserve_answer_max(call->connection);
    return kv_room_within(call->spec->op == OP_XREADGROUP && bytes > CONSUMER_BYTES ? CONSUMER_BYTES : bytes);
}

enum front_outcome front_block(struct front_call *call, uint32_t group)
{
    invariant((call->spec->flags & CMD_BLOCKING) != 0, "only a blocking command waits for a key");
    struct front *front = call->front;
    struct connection *connection = call->connection;
    uint32_t updates = connection->caller.updates;
    if (!front_may_submit(connection, group, false))
        return FRONT_STALL;
    buffer_clear(&front->other);
    if (!front_encode(&front->other, call->spec->op, front_flags(connection), &call->words, 1))
        return front_group_error(call, "OOM no memory left to hold the request");
    unsigned room = room_of_waiter(call);
    front_set_room(front->other.data, room);
    connection->blocks = true;
    (void)buffer_append(&connection->blocking, front->other.data, front->other.size);
    enum front_outcome outcome = front_submit_tied(call, group);
    if (connection->caller.updates > updates) {
        struct slot *slot = connection_slot(connection, connection->tail - 1);
        slot->room = (uint8_t)room;
        slot->assured = call->spec->kind == COMMAND_UPDATE;
    }
    return outcome;
}

void block_shorten_timeout(struct connection *connection)
{
    int64_t *held_ns = &block_client_of(connection)->held_ns, now_ns = connection->front->now_ns;
    if (now_ns <= *held_ns)
        return;
    span_words_shorten(&connection->blocking, now_ns - *held_ns);
    *held_ns = now_ns;
}

uint32_t front_held_count(const struct front *front)
{
    uint32_t count = 0;
    for (uint32_t place = 0; place < front->place_count; place++) {
        const struct connection *connection = front->places[place].connection;
        count += connection != NULL && connection->held;
    }
    return count;
}
