/* The part `cold` (core/part.h): a command waits until the cold values that it needs have been fetched, while other
 * connections go on (node/node_cold.h). */
#include "front/resp/core/front_internal.h"
#include "node/node_cold.h"

/* What has been fetched may be gone again when the last of it arrives. So a command waits only so often, and then lets
 * the node wait for what is still missing. */
enum { WAITS_MAX = 16 };

struct cold_front {
    bool attends;
    struct buffer command;
};

struct cold_connection {
    uint32_t awaited; /* the number of a read */
    uint16_t command; /* the low bits of the number of the one that has waited */
    uint16_t waits;
};

static const struct wait_reason for_cold_value = {.queue = PARK_COLD, .input = READ_A_LITTLE, .excuses_silence = true};

static struct cold_front *cold_of(const struct front *front)
{
    return front_state(front, FRONT_PART_cold);
}

static struct cold_connection *cold_connection_of(const struct connection *connection)
{
    return connection_state(connection, FRONT_PART_cold);
}

static uint32_t fetch(struct front_call *call)
{
    struct buffer *encoded = &cold_of(call->front)->command;
    struct span bytes = call->preview->laid_out;
    if (bytes.size == 0 && front_encode_call(encoded, call))
        bytes = buffer_span(encoded);
    struct command command;
    uint32_t awaited = 0;
    if (command_open(bytes, &command)) {
        command.flags = front_flags(call->connection);
        awaited = node_fetch(call->front->node, call->group, &command);
    }
    buffer_free(encoded);
    return awaited;
}

static enum front_outcome await_values(struct front_call *call)
{
    struct connection *connection = call->connection;
    struct cold_connection *state = cold_connection_of(connection);
    if (!cold_of(call->front)->attends)
        return FRONT_PASSED;
    if (state->command != (uint16_t)connection->commands)
        *state = (struct cold_connection){.command = (uint16_t)connection->commands};
    state->awaited = state->waits < WAITS_MAX ? fetch(call) : 0;
    if (state->awaited == 0)
        return FRONT_PASSED;
    state->waits++;
    return front_stall(connection, &for_cold_value);
}

static void look(struct front *front)
{
    cold_of(front)->attends = node_has_cold(front->node);
    if (cold_of(front)->attends)
        front_attend(front, FRONT_PART_cold);
    for (struct connection *connection = park_first(front, PARK_COLD), *next; connection != nullptr;
         connection = next) {
        next = park_behind(connection, PARK_COLD);
        if (!node_is_fetching(front->node, cold_connection_of(connection)->awaited))
            park_go_on(connection);
    }
}

static bool init(struct front *front)
{
    buffer_init(&cold_of(front)->command, front->heap);
    return true;
}

static bool is_idle(const struct front *front)
{
    return !node_may_have_cold(front->node);
}

static bool attends_all(const struct front *front)
{
    return cold_of(front)->attends;
}

const struct front_part cold_front_part = {
    .name = "cold",
    .front_size = sizeof(struct cold_front),
    .connection_size = sizeof(struct cold_connection),
    .init = init,
    .turn[PHASE_LOOKS] = look,
    .is_idle = is_idle,
    .attends_all = attends_all,
    .gate[GATE_GROUP] = await_values,
};
