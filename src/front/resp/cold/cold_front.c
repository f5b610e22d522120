/* The part `cold` (core/part.h): a command waits until the cold values that it needs have been fetched, while other
 * connections go on (node/node_cold.h). Meanwhile the values of the next commands in its pipeline are fetched too. */
#include "front/resp/cold/cold_front.h"

#include "front/resp/core/front_foresee.h"
#include "node/node_cold.h"
#include "service/kv/kv_probe.h"

/* What has been fetched may be gone again when the last of it arrives. So a command waits only so often, and then lets
 * the node wait for what is still missing. */
enum { WAITS_MAX = 16 };
enum { AHEAD_COMMANDS_MAX = 32, AHEAD_WORDS_MAX = 64, AHEAD_BYTES_MAX = 64 << 10 };
enum { KEPT_BYTES_MAX = 4096 }; /* of the buffer for a command */

struct cold_front {
    bool attends;
    bool has_held; /* a command, in this turn */
    struct buffer command;
};

struct cold_connection {
    uint32_t awaited; /* the number of a read */
    uint16_t command; /* the low bits of the number of the one that has waited */
    uint8_t waits;
    bool has_looked_ahead; /* from that command */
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

static void clear_command(struct cold_front *cold)
{
    if (cold->command.capacity > KEPT_BYTES_MAX)
        buffer_free(&cold->command);
    buffer_clear(&cold->command);
}

/* ---- the command that is next ---- */

/* `awaited` is what node_fetch has said of it. */
static bool hold(struct connection *connection, uint32_t awaited)
{
    if (awaited == 0)
        return false;
    struct cold_connection *state = cold_connection_of(connection);
    if (state->command != (uint16_t)connection->commands)
        *state = (struct cold_connection){.command = (uint16_t)connection->commands};
    if (state->waits == WAITS_MAX)
        return false;
    state->waits++;
    state->awaited = awaited;
    cold_of(connection->front)->has_held = true;
    return front_stall(connection, &for_cold_value) == FRONT_STALL;
}

bool cold_holds(struct connection *connection, uint32_t group, struct span commands, const char **refusal)
{
    uint32_t awaited = 0;
    (void)node_fetch_refusal(connection->front->node);
    for (struct command command; cold_of(connection->front)->attends && command_next(&commands, &command);) {
        uint32_t number = node_fetch(connection->front->node, group, &command);
        awaited = number != 0 ? number : awaited;
    }
    *refusal = node_fetch_refusal(connection->front->node);
    return *refusal == nullptr && hold(connection, awaited);
}

static enum front_outcome await_values(struct front_call *call)
{
    struct cold_front *cold = cold_of(call->front);
    if (!cold->attends || !kv_may_read_values(call->spec->op, call->words.count - 1))
        return FRONT_PASSED;
    struct span bytes = call->preview->laid_out;
    if (bytes.size == 0 && front_encode_call(&cold->command, call))
        bytes = buffer_span(&cold->command);
    struct command command;
    uint32_t awaited = 0;
    (void)node_fetch_refusal(call->front->node);
    if (command_next(&bytes, &command)) {
        command.flags = front_flags(call->connection);
        awaited = node_fetch(call->front->node, call->group, &command);
    }
    clear_command(cold);
    const char *refusal = node_fetch_refusal(call->front->node);
    if (refusal != nullptr)
        return front_refuse(call, refusal);
    return hold(call->connection, awaited) ? FRONT_STALL : FRONT_PASSED;
}

/* ---- those behind it ---- */

/* A pipeline is likely to be like its connection's last command. */
static void foresee(struct connection *connection, struct span input)
{
    if (cold_of(connection->front)->attends && kv_may_read_values(connection->last_op, 0))
        front_foresee_keys(connection, input);
}

/* It guesses that the first argument is a key, and that the connection keeps its database. */
static void fetch_for(struct connection *connection, const struct preview *preview)
{
    struct front *front = connection->front;
    struct cold_front *cold = cold_of(front);
    const struct command_spec *spec = preview->spec;
    if (spec == nullptr || spec->kind == COMMAND_FRONT || spec->first_key != 1 || preview->words.count < 2 ||
        !kv_may_read_values(spec->op, preview->words.count - 1))
        return;
    struct command command;
    if (front_encode(&cold->command, spec->op, front_flags(connection), &preview->words, 1) &&
        command_open(buffer_span(&cold->command), &command))
        (void)node_fetch(front->node, front_group_of_key(front, resp_argument(&preview->words, 1)), &command);
    clear_command(cold);
}

/* The input begins with the command that waits. */
static void look_ahead(struct connection *connection)
{
    struct span input = span_from(buffer_span(&connection->parser.rest), connection->parser.rest_at);
    input.size = input.size < AHEAD_BYTES_MAX ? input.size : AHEAD_BYTES_MAX;
    struct resp_piece pieces[AHEAD_WORDS_MAX];
    struct preview preview;
    for (int place = 0; place <= AHEAD_COMMANDS_MAX && resp_parse_whole(input, pieces, AHEAD_WORDS_MAX, &preview.words);
         place++) {
        input = span_from(input, preview.words.size);
        if (place == 0)
            continue;
        preview_begin(&preview);
        fetch_for(connection, &preview);
    }
}

/* ---- turns ---- */

static void let_go_on(struct front *front)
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

/* Not when a command is held, since the input behind it is kept only afterwards. */
static void look_ahead_of_all(struct front *front)
{
    if (!cold_of(front)->has_held)
        return;
    cold_of(front)->has_held = false;
    for (struct connection *connection = park_first(front, PARK_COLD); connection != nullptr;
         connection = park_behind(connection, PARK_COLD)) {
        if (!cold_connection_of(connection)->has_looked_ahead)
            look_ahead(connection);
        cold_connection_of(connection)->has_looked_ahead = true;
    }
}

static bool init(struct front *front)
{
    buffer_init(&cold_of(front)->command, front->heap);
    return true;
}

static void free_front(struct front *front)
{
    buffer_free(&cold_of(front)->command);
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
    .free = free_front,
    .turn = {[PHASE_LOOKS] = let_go_on, [PHASE_ENDS] = look_ahead_of_all},
    .is_idle = is_idle,
    .attends_all = attends_all,
    .foresee = foresee,
    .gate[GATE_GROUP] = await_values,
};
