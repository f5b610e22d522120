/* What clients say to begin, fill and end transactions.
 *
 * A child is a matter of the front alone: each group hears of its abort with the next step that it gets. A transaction
 * that has been aborted stays with its connection and refuses everything until the client ends it, so that no command
 * of a pipeline takes effect by itself. */
#include "base/time.h"
#include "front/resp/core/front_directory.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/front_wrapper.h"
#include "front/resp/rights/rights_state.h"
#include "front/resp/topics/topics.h"
#include "front/resp/tx/coordinator.h"
#include "front/resp/tx/tx_do.h"

enum { LEASE_MS = 30000, LEASE_MS_MAX = 3600000 };

static const char no_memory[] = "OOM no memory left to hold the request";
static const char aborted[] =
    "ABORTED the transaction has been aborted, and nothing of it has taken effect; end it with "
    "TX.ABORT";

static enum front_outcome answer_ok(struct front_call *call)
{
    connection_answer_new(call->connection, span_string("+OK\r\n"));
    return FRONT_DONE;
}

static bool waits_for_answers(struct connection *connection)
{
    return connection_unanswered(connection) > 0 && front_stall(connection, &for_answers) == FRONT_STALL;
}

static const char *plan_call(struct coordinator *coordinator, const struct front_call *call)
{
    struct buffer *command = &call->front->other;
    buffer_clear(command);
    coordinator->may_write |= call->spec->kind != COMMAND_READ;
    if (front_encoded_size(&call->words, 1) > call->front->access.command_bytes_max)
        return "ERR command larger than the limit command_bytes_max";
    if (!front_encode_call(command, call))
        return no_memory;
    coordinator->lessons.drive.drives = coordinator->depth > 0 && drive_is_needed(coordinator, buffer_span(command));
    return (coordinator->lessons.drive.drives ? stages_begin : plan_commands)(coordinator, buffer_span(command),
                                                                              (struct span){0});
}

/* ---- those that stay open ---- */

/* NULL, or why it takes nothing more. */
static const char *refusal(struct coordinator *coordinator)
{
    const struct front *front = coordinator->front;
    if (coordinator->outcome != 0)
        return aborted;
    if (front_clock_ns(front, front->now_ns) < coordinator->lease.until_ns)
        return NULL;
    coordinator_abort(coordinator);
    return "ABORTED the lease of the transaction is over, and nothing of it has taken effect; TX.BEGIN LEASE ms gives a "
           "longer one";
}

/* A refusal aborts the parent. The child counts all the same: else its end would be taken for the parent's, and the
 * rest of a pipeline would take effect by itself. */
static enum front_outcome begin_child(struct front_call *call, struct coordinator *parent)
{
    if (call->words.count > 1 || parent->depth >= TX_DEPTH_MAX || parent->epoch == UINT32_MAX) {
        coordinator_abort(parent);
        parent->depth += parent->depth < UINT32_MAX;
        return front_group_error(call, "ABORTED a nested transaction has the lease of its parent, and they nest at "
                                       "most 32 deep; nothing of the transaction has taken effect");
    }
    parent->began_in[++parent->depth] = ++parent->epoch;
    return answer_ok(call);
}

enum front_outcome front_tx_begin(struct front_call *call)
{
    struct front *front = call->front;
    uint64_t lease_ms = LEASE_MS;
    if (call->connection->coordinator != NULL)
        return begin_child(call, call->connection->coordinator);
    /* After a split, an earlier command may yet need the connection for a transaction of its own. That holds without
     * shards too, because this node may not have learnt of the first split. */
    if (waits_for_answers(call->connection))
        return FRONT_STALL;
    bool is_pinned = front_same(call_argument(call, call->words.count - 1), "pinned");
    uint32_t count = call->words.count - is_pinned;
    if (count > 1 && (count != 3 || !front_same(call_argument(call, 1), "lease")))
        return front_group_error(call, "ERR syntax error; it is TX.BEGIN [LEASE milliseconds] [PINNED]");
    if (count > 1 && (!front_number(call_argument(call, 2), &lease_ms) || lease_ms - 1 >= LEASE_MS_MAX))
        return front_group_error(call, "ERR the lease of a transaction is 1 to 3600000 milliseconds");
    if (call->connection->shared)
        return front_group_error(call, "ERR TX.BEGIN needs a connection of its own; lockstep_connect makes one");
    if (front_watch_count(call->connection) > 0)
        return front_group_error(call, "ERR TX.BEGIN after WATCH is not allowed: it locks what it reads; say UNWATCH");
    struct coordinator *coordinator = coordinator_create(call->connection);
    if (coordinator == NULL)
        return front_group_error(call, no_memory);
    coordinator->depth = 1;
    coordinator->permissions = rights_digest_of(call->connection->caller.user);
    coordinator->needs_do = !is_pinned && tx_do_may_reconnect(call->connection);
    coordinator->seniority = front->wall_ns > 0 ? front->wall_ns : 1;
    coordinator->lease = await_begin(&front->access, (int64_t)lease_ms * NS_PER_MS);
    return answer_ok(call);
}

enum front_outcome front_tx_abort(struct front_call *call)
{
    struct coordinator *coordinator = call->connection->coordinator;
    if (coordinator == NULL)
        return front_group_error(call, "ERR TX.ABORT without TX.BEGIN");
    uint32_t from = coordinator->depth <= TX_DEPTH_MAX ? coordinator->began_in[coordinator->depth] : 0;
    for (uint32_t i = 0; i < coordinator->party_count; i++) {
        struct party *party = &coordinator->parties[i];
        if (party->joined && (party->undo_from == 0 || from < party->undo_from))
            party->undo_from = from;
    }
    if (--coordinator->depth == 0)
        tx_abandon(call->connection);
    return answer_ok(call);
}

enum front_outcome front_tx_commit(struct front_call *call)
{
    struct coordinator *coordinator = call->connection->coordinator;
    if (coordinator == NULL)
        return front_group_error(call, "ERR TX.COMMIT without TX.BEGIN. If the client has reconnected and sent it "
                                       "again, the first one may have committed");
    const char *error = refusal(coordinator);
    if (error == NULL && coordinator->depth == 1 && coordinator->id.node != 0) {
        if (listen_order_holds(call->connection, false))
            return FRONT_STALL;
        plan_commit(coordinator);
        return coordinator_start(coordinator, JOB_COMMIT);
    }
    if (--coordinator->depth == 0)
        tx_abandon(call->connection);
    return error == NULL ? answer_ok(call)
                         : front_group_error(call, error != aborted ? error
                                                                    : "ABORTED the transaction has been aborted, "
                                                                      "and nothing of it has taken effect");
}

bool tx_takes(const struct front_call *call)
{
    const struct command_spec *spec = call->spec;
    if (spec->kind == COMMAND_FRONT)
        return spec->op == OP_MULTI || spec->op == OP_WATCH;
    return command_has_keys(spec) || command_wraps(spec->op) || (spec->key_flags & KEYS_OF_ALL_GROUPS) != 0 ||
           spec->op == OP_PUBLISH || front_op_subscribes(spec->op);
}

/* A command that is turned away is missing from the transaction, so that must not commit. */
enum front_outcome tx_command(struct front_call *call)
{
    struct coordinator *coordinator = call->connection->coordinator;
    struct buffer *value = &call->front->value;
    if (waits_for_answers(call->connection))
        return FRONT_STALL;
    const char *error = refusal(coordinator);
    if (error != NULL)
        return front_group_error(call, error);
    if (topic_of_call(call, &(struct topic){0}))
        error = TOPIC_IN_TRANSACTION;
    else if (tx_may_step(call->spec) && (error = plan_call(coordinator, call)) == NULL)
        return coordinator_start(coordinator, JOB_COMMAND);
    coordinator_abort(coordinator);
    buffer_clear(value);
    if (error != NULL)
        front_print(value, "-ABORTED nothing of the transaction has taken effect: %s\r\n", error);
    else
        front_print(value, "-ABORTED '%s' cannot follow TX.BEGIN; nothing of the transaction has taken effect\r\n",
                    call->spec->name);
    connection_answer_new(call->connection, buffer_span(value));
    return FRONT_DONE;
}

void tx_refused(struct connection *connection)
{
    if (connection->coordinator != NULL && connection->coordinator->depth > 0)
        coordinator_abort(connection->coordinator);
}

/* ---- outside participants ---- */

enum front_outcome front_tx_enlist(struct front_call *call)
{
    struct coordinator *coordinator = call->connection->coordinator;
    if (coordinator == NULL)
        return front_group_error(call, "ERR TX.ENLIST without TX.BEGIN");
    if (coordinator->depth > 1)
        return front_group_error(call, "ERR a nested transaction cannot enlist: its abort could not undo that work");
    if (waits_for_answers(call->connection))
        return FRONT_STALL;
    coordinator->may_write = true;
    const char *error = refusal(coordinator);
    if (error == NULL)
        error = outside_refusal(call->front, call_argument(call, 1));
    if (error == NULL)
        error = plan_enlist(coordinator, tx_outsider_number(call_argument(call, 1)));
    return error != NULL ? front_group_error(call, error) : coordinator_start(coordinator, JOB_ENLIST);
}
