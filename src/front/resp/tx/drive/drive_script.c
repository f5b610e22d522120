/* The calls of a driven script, as stages of its transaction (drive.h). */
#include "base/compare.h"
#include "base/time.h"
#include "front/resp/core/front_text.h"
#include "front/resp/log/audit.h"
#include "front/resp/tx/coordinator.h"
#include "front/resp/tx/tx_state.h"
#include "node/node_service_log.h"
#include "service/kv/script/script_driven.h"

enum { CROWDED_REST_MS = 20 };

static const char no_memory[] = "OOM the node has no memory left for scripts over several shards; nothing was executed";

bool drive_is_script(struct command command)
{
    return front_runs_script(command_of_service(command.op)) && command.op != OP_ROUTE_CONVERT;
}

/* ---- memory ---- */

static void count_bytes(struct coordinator *coordinator)
{
    struct drive *drive = &coordinator->drive;
    size_t *total = &tx_of(coordinator->front)->paused_script_bytes;
    *total -= drive->script_bytes;
    drive->script_bytes = drive->script != NULL ? driven_script_bytes(drive->script) : 0;
    *total += drive->script_bytes;
}

/* A script that is alone has only its own budget. */
static bool is_crowded(const struct coordinator *coordinator)
{
    const struct front *front = coordinator->front;
    size_t total = tx_of(front)->paused_script_bytes;
    return total > coordinator->drive.script_bytes &&
           total > smaller(front->reserve.limit / 2, heap_size(front->heap) / 4);
}

static const char *make_way(struct coordinator *coordinator)
{
    const struct front *front = coordinator->front;
    int64_t *since_ns = &coordinator->lessons.drive.crowded_ns;
    *since_ns = *since_ns != 0 ? *since_ns : front->now_ns;
    drive_free(coordinator);
    if (coordinator->depth > 0 || front->now_ns - *since_ns > node_request_timeout_ns(front->node))
        return no_memory;
    coordinator->repeats = true;
    coordinator->patience.again_ns = front->now_ns + CROWDED_REST_MS * NS_PER_MS;
    return NULL;
}

void drive_free(struct coordinator *coordinator)
{
    driven_script_free(coordinator->drive.script);
    coordinator->drive.script = NULL;
    buffer_free(&coordinator->drive.scanned);
    count_bytes(coordinator);
}

/* ---- its description ---- */

/* That shard has the script, if any has (shards/shard_scripts.c). */
static uint32_t group_of_first_key(const struct front *front, struct command script)
{
    struct command_keys keys = command_keys_of(command_of_service(script.op), &script);
    struct span key;
    return command_keys_next(&keys, &key) ? front_group_of_key(front, key) : 0;
}

const char *drive_begin_script(struct coordinator *coordinator, struct command script, struct span watched)
{
    struct buffer question = {.heap = coordinator->front->heap};
    uint32_t group = group_of_first_key(coordinator->front, script);
    const char *error = plan_involve(coordinator, group);
    if (error != NULL)
        return error;
    if (coordinator->job != JOB_EXEC)
        listen_show_spanning(coordinator->connection,
                             coordinator->whole.size > 0 ? buffer_span(&coordinator->whole) : script.whole, true);
    struct party *party = plan_party_in(coordinator, group);
    bool whole = driven_script_question(&script, &question) &&
                 command_argument(&party->commands, buffer_span(&question)) &&
                 plan_add_route(coordinator, party, JOIN_NOT);
    buffer_free(&question);
    drive_renew(coordinator);
    return whole ? plan_stage(coordinator, (struct span){0}, watched, false) : no_memory;
}

static bool start(struct coordinator *coordinator, struct command script, struct span description, enum driven_end *end)
{
    struct front *front = coordinator->front;
    const struct driven_start start = {.heap = front->heap,
                                       .command = script,
                                       .description = description,
                                       .time_ns = &coordinator->drive.time_ns,
                                       .joins = coordinator->job == JOB_EXEC,
                                       .tally = &front->door.tally,
                                       .log = node_service_log(front->node)};
    coordinator->drive.began_ns = front->now_ns;
    coordinator->drive.steps = coordinator->drive.first_group = 0;
    coordinator->drive.strays = false;
    coordinator->drive.script = driven_script_start(&start, end);
    return coordinator->drive.script != NULL;
}

/* ---- calls ---- */

static struct command called(const struct coordinator *coordinator)
{
    struct command command = {0};
    (void)command_open(driven_script_output(coordinator->drive.script), &command);
    return command;
}

static const char *plan_for_all_groups(struct coordinator *coordinator, struct command command)
{
    struct drive_lessons *lessons = &coordinator->lessons.drive;
    const struct front *front = coordinator->front;
    if (coordinator->depth > 0)
        return "ERR after TX.BEGIN, a script cannot call a command over a whole database";
    if (lessons->held_op == 0 ||
        (front_covers_prefix_groups(front, command.op) && !front_covers_prefix_groups(front, lessons->held_op))) {
        lessons->held_op = command.op;
        coordinator->repeats = true;
        return NULL;
    }
    for (uint32_t i = 0; i < coordinator->party_count; i++)
        coordinator->parties[i].involved |= coordinator->parties[i].held;
    return whole_deal(coordinator, command.whole) ? plan_stage(coordinator, (struct span){0}, (struct span){0}, false)
                                                  : no_memory;
}

static void note_groups(struct coordinator *coordinator, struct command command)
{
    struct drive *drive = &coordinator->drive;
    struct command_keys keys = command_keys_of(command_of_service(command.op), &command);
    drive->strays |= tx_is_for_all_groups(command.op);
    for (struct span key; !drive->strays && command_keys_next(&keys, &key);) {
        uint32_t group = front_group_of_key(coordinator->front, key) + 1;
        drive->first_group = drive->first_group != 0 ? drive->first_group : group;
        drive->strays = group != drive->first_group;
    }
}

static const char *plan_call(struct coordinator *coordinator, struct command command)
{
    note_groups(coordinator, command);
    plan_clear(coordinator);
    drive_renew(coordinator);
    if (tx_is_for_all_groups(command.op))
        return plan_for_all_groups(coordinator, command);
    drive_note_keys(coordinator, command);
    return plan_stage(coordinator, command.whole, (struct span){0}, false);
}

void drive_count_work(struct coordinator *coordinator, struct span rest)
{
    uint64_t steps;
    if (tx_text_begins(rest, ":") && front_number(resp_content(rest), &steps))
        coordinator->drive.steps += steps;
}

/* ---- going on ---- */

static bool has_run_long(const struct front *front, const struct drive *drive)
{
    return drive->script != NULL && front->now_ns - drive->began_ns > node_request_timeout_ns(front->node);
}

bool drive_kill_long_scripts(struct front *front)
{
    bool found = false;
    for (uint32_t place = 0; place < front->place_count; place++) {
        const struct connection *connection = front->places[place].connection;
        struct drive *drive = connection != NULL && connection->coordinator != NULL ? &connection->coordinator->drive
                                                                                    : NULL;
        if (drive != NULL && has_run_long(front, drive))
            drive->is_killed = found = true;
    }
    return found;
}

static const char *add_answer(struct coordinator *coordinator, struct span answer)
{
    coordinator->stages.answer_count++;
    bool whole = answer.size > 0 && resp_value_size(answer) == answer.size &&
                 buffer_append(&coordinator->stages.answers, answer.data, answer.size);
    drive_free(coordinator);
    return whole ? NULL : no_memory;
}

static const char *text_of_error(struct front *front, struct span error)
{
    if (error.size < strlen("-\r\n"))
        return no_memory;
    buffer_clear(&front->text);
    front_print(&front->text, "%.*s", (int)(error.size - strlen("-\r\n")), (const char *)error.data + 1);
    return front_error_text(front);
}

/* Other clients are answered before this script is, so what it has added to the logs cannot wait for that. */
static void claim_log_entries(struct connection *connection)
{
    if (!connection->front->script_unclaimed)
        return;
    connection->front->script_unclaimed = false;
    rights_log_claim(connection);
    audit_claim(connection->front, connection, NULL);
}

static const char *follow(struct coordinator *coordinator, struct command script, enum driven_end end)
{
    struct span output = driven_script_output(coordinator->drive.script);
    claim_log_entries(coordinator->connection);
    switch (end) {
    case DRIVEN_CALLS:
        count_bytes(coordinator);
        return is_crowded(coordinator) ? make_way(coordinator) : plan_call(coordinator, called(coordinator));
    case DRIVEN_ANSWERS:
        drive_remember(coordinator->front, script, coordinator->drive.strays);
        return add_answer(coordinator, output);
    case DRIVEN_FAILS:
        return text_of_error(coordinator->front, output);
    case DRIVEN_DISPLACED:
        break;
    }
    return TX_ERROR_ENDED ": the node could not resume its script; nothing of it has taken effect";
}

/* `answer` is to the question for the description, or to the script's last call. */
static const char *hear(struct coordinator *coordinator, struct command script, struct span answer)
{
    enum driven_end end;
    if (answer.size == 0 || resp_value_size(answer) != answer.size)
        return no_memory;
    /* A long script may hold every group, so it does not go on for a client that has left. */
    if (coordinator->drive.is_killed ||
        (coordinator->connection->gone && has_run_long(coordinator->front, &coordinator->drive)))
        return "ERR Script killed by user with SCRIPT KILL; it has changed nothing";
    if (coordinator->drive.script != NULL) {
        end = driven_script_resume(coordinator->drive.script, answer, coordinator->drive.steps);
        coordinator->drive.steps = 0;
        return follow(coordinator, script, end);
    }
    if (answer.data[0] != '$')
        return add_answer(coordinator, answer);
    return start(coordinator, script, resp_content(answer), &end) ? follow(coordinator, script, end) : no_memory;
}

const char *drive_go_on(struct coordinator *coordinator, struct command script)
{
    struct buffer answer = {.heap = coordinator->front->heap}, again = answer;
    struct command command = coordinator->drive.script != NULL ? called(coordinator) : script;
    if (command.op == OP_SCAN)
        drive_scan_take(coordinator, command, &answer, &again);
    else if (tx_is_over_database(command.op))
        whole_join(coordinator, command.whole, &answer);
    else
        cut_join_all(coordinator, &answer);
    const char *error = command_open(buffer_span(&again), &command) ? plan_call(coordinator, command)
                                                                    : hear(coordinator, script, buffer_span(&answer));
    buffer_free(&answer);
    buffer_free(&again);
    return error;
}
