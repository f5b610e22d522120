/* The reasons for which the core stalls a connection (park.h). */
#include "front/resp/core/front_internal.h"
#include "node/node_admission.h"

/* ---- for its own requests ---- */

static bool has_unanswered(const struct connection *connection)
{
    return connection_unanswered(connection) > 0;
}

static bool has_no_reads(const struct connection *connection)
{
    return connection->caller.reads == 0;
}

static bool is_half_empty(const struct connection *connection)
{
    return connection_unanswered(connection) <= connection->front->options.pipeline_max / 2;
}

static bool has_little_ahead(const struct connection *connection)
{
    return connection_ahead(connection) <= connection->front->reserve.ahead_max / 4;
}

static bool has_any_ahead(const struct connection *connection)
{
    return connection_ahead(connection) > 0;
}

const struct wait_reason for_answers = {
    .input = READ_A_LITTLE, .is_over = connection_is_answered, .will_end = has_unanswered};
const struct wait_reason for_reads = {.input = READ_A_LITTLE, .is_over = has_no_reads, .will_end = has_unanswered};
const struct wait_reason for_pipeline = {.is_over = is_half_empty, .will_end = has_unanswered};
const struct wait_reason for_output = {.input = READ_ALL, .is_over = has_little_ahead, .will_end = has_any_ahead};

/* ---- for the node ---- */

static bool lacks_read_room(const struct connection *connection)
{
    return !node_request_room(connection->front->node, connection->stall_group, true);
}

static bool lacks_update_room(const struct connection *connection)
{
    return !node_request_room(connection->front->node, connection->stall_group, false);
}

static bool lacks_admission(const struct connection *connection)
{
    return !node_admits_update(connection->front->node, connection->stall_group);
}

const struct wait_reason for_read_room = {.queue = PARK_ROOM, .is_held_up = lacks_read_room, .excuses_silence = true};
const struct wait_reason for_update_room = {
    .queue = PARK_ROOM, .is_held_up = lacks_update_room, .excuses_silence = true};
/* Those of its group wait for the same, and the others need not. */
const struct wait_reason for_admission = {.queue = PARK_ROOM,
                                          .is_held_up = lacks_admission,
                                          .input = READ_A_LITTLE,
                                          .excuses_silence = true,
                                          .lets_others_pass = true};

/* ---- for the front ---- */

static bool awaits_reserve(const struct connection *connection)
{
    return connection_is_in(connection, LIST_MEMORY);
}

static bool always(const struct connection *connection)
{
    (void)connection;
    return true;
}

const struct wait_reason for_time = {.queue = PARK_TIME, .excuses_silence = true};
const struct wait_reason for_reserve = {.will_end = awaits_reserve};
const struct wait_reason for_handover = {.input = READ_TO_LIMIT, .will_end = always};
