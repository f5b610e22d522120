/* The part `scripts` (core/part.h): what the scripts of this front's clients call is counted and logged. */
#include "front/resp/core/front_internal.h"
#include "front/resp/log/audit.h"
#include "front/resp/shards/shard_usage.h"

static void count_command(void *front, uint16_t op, bool executed, bool failed)
{
    front_count_nested(front, op, !executed ? FATE_REJECTED : failed ? FATE_FAILED : FATE_DONE);
    if (executed && !failed)
        audit_scripted(front, op);
}

static void count_error(void *front, struct span beginning)
{
    front_count_error(front, beginning);
}

static void note_denial(void *front, struct span user, unsigned kind, struct span object)
{
    rights_log(front, NULL, user, (enum denial_kind)kind, object);
}

static int64_t clock_for(void *front, uint16_t op)
{
    return front_takes_long(front, op) ? front_clock_ns(front, 0) : 0;
}

static int64_t slow_ns(void *context)
{
    const struct front *front = context;
    return front->command_logs[LOG_OF_SLOW].threshold;
}

static void note_slow(void *front, struct span bytes, int64_t took_ns)
{
    struct command command;
    if (command_open(bytes, &command))
        front_commandlog_scripted(front, &command, took_ns);
}

static void note_keys(void *front, struct span common)
{
    shard_usage_note_keys(front, common);
}

static bool init(struct front *front)
{
    front->door.tally = (struct service_tally){front,     count_command, count_error, note_denial,
                                               clock_for, slow_ns,       note_slow,   note_keys};
    return true;
}

/* A script has just ended. This reply is its own, unless its request had timed out. */
static bool claim_script(struct connection *connection, uint32_t sequence, const struct answer *answer)
{
    if (!connection->front->script_unclaimed)
        return false;
    uint16_t op = sequence != connection->tail ? connection_slot(connection, sequence)->op : 0;
    bool own = op == OP_EXEC || command_wraps(op) || front_runs_script(command_by_op(op));
    connection->front->script_unclaimed = false;
    rights_log_claim(connection);
    audit_claim(connection->front, own ? connection : NULL, answer);
    return false;
}

const struct front_part scripts_front_part = {
    .name = "scripts",
    .init = init,
    .hear[ANSWER_ARRIVES] = claim_script,
};
