/* WAIT n timeout: how many members have durably stored the last write of the connection, besides the one that ordered
 * it: what Redis calls replicas.
 *
 * Every acknowledged write is stored by a quorum already, so WAIT asks for more than the promise: for a copy on slow or
 * returning members too. The node asks the member that orders; here the question is repeated after pauses until enough
 * have it or the time is up. A connection that has written nothing yet gets the number of replicas that INFO announces.
 * At a gateway, which is no member, the answer comes from the quorum that had each write before it was answered. */
#include "base/number.h"
#include "base/time.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/topology/front_copies.h"
#include "node/node_members.h"
#include "node/node_shards.h"

static const int64_t PAUSE_NS_MAX = 10 * NS_PER_MS; /* the pauses grow by a millisecond each, up to this */

void front_wait_free(struct connection *connection)
{
    unpark(connection, PARK_WAIT);
    heap_free(connection->front->heap, connection->wait);
    connection->wait = NULL;
}

/* WAITAOF counts one of the copies as the local one. */
static void reply_count(struct buffer *reply, bool with_local, uint32_t replicas)
{
    if (with_local) {
        (void)reply_array(reply, 2);
        (void)reply_integer(reply, 1);
    }
    (void)reply_integer(reply, replicas);
}

static void finish(struct connection *connection, bool failed)
{
    struct front *front = connection->front;
    uint32_t sequence = connection->wait->sequence, seen = connection->wait->seen;
    bool with_local = connection->wait->with_local;
    front_wait_free(connection);
    front_count_command(front, with_local ? OP_WAITAOF : OP_WAIT, failed ? FATE_FAILED : FATE_DONE, 0);
    buffer_clear(&front->value);
    reply_count(&front->value, with_local, seen);
    connection_answer(connection, sequence, failed ? span_string(KV_ANSWER_UNBLOCKED) : buffer_span(&front->value));
    front_unstall(connection);
}

bool front_wait_unblock(struct connection *connection, bool error)
{
    if (connection->wait == NULL)
        return false;
    finish(connection, error);
    return true;
}

static void resume(struct connection *connection);
static const struct wait_reason counting = {.queue = PARK_WAIT, .of_requests = true, .resume = resume};

/* The node may answer before node_request_count returns; so nothing of the connection is used after it. */
static void ask(struct connection *connection)
{
    struct wait *wait = connection->wait;
    park(connection, &counting, wait->deadline_ns);
    connection->pending++;
    connection->front->access.handed_in = true;
    (void)node_reach_group(connection->front->node, wait->group); /* an unused remote member has been dropped */
    node_request_count(connection->front->node, wait->group, wait->index,
                       connection_cookie(connection, wait->sequence));
}

static void resume(struct connection *connection)
{
    if (connection->wait->deadline_ns <= connection->front->now_ns)
        finish(connection, false);
    else
        ask(connection);
}

static enum front_outcome answer_now(struct connection *connection)
{
    connection_answer_new(connection, buffer_span(&connection->front->value));
    return FRONT_DONE;
}

/* False: `reply` has the error. */
static bool arguments_read(const struct front_call *call, int64_t *target, int64_t *timeout_ms, struct buffer *reply)
{
    uint32_t last = call->words.count - 1;
    int64_t local;
    if (!number_parse_i64(call_argument(call, 1), &local) || !number_parse_i64(call_argument(call, last - 1), target))
        (void)reply_error(reply, "ERR value is not an integer or out of range");
    else if (call->spec->op == OP_WAITAOF && local != 0 && local != 1)
        (void)reply_error(reply, "ERR value is out of range, value must between 0 and 1");
    else if (!number_parse_i64(call_argument(call, last), timeout_ms))
        (void)reply_error(reply, "ERR timeout is not an integer or out of range");
    else if (*timeout_ms < 0)
        (void)reply_error(reply, "ERR timeout is negative");
    else
        return true;
    return false;
}

/* How many more copies an acknowledged write has for certain. That holds even if no leader can be asked. */
static uint32_t copies_promised(const struct front *front, uint32_t group)
{
    struct node_group_status status;
    struct roster roster;
    if (node_group_status(front->node, group, &status))
        return protocol_is_consensus(status.spec->protocol) ? status.spec->k : 0;
    return node_roster(front->node, group, &roster) ? roster.k : 0; /* it is a shard on other nodes */
}

/* It does not wait, and says what is certain: a write that outlives k failures has k more copies. */
void front_wait_in_transaction(struct front_call *call, struct buffer *reply)
{
    struct node_group_status status;
    int64_t target, timeout_ms;
    uint32_t group = call->connection->last_write_group;
    bool hosted = node_group_status(call->front->node, group, &status);
    if (arguments_read(call, &target, &timeout_ms, reply))
        reply_count(reply, call->spec->op == OP_WAITAOF, hosted ? status.spec->k : copies_promised(call->front, group));
}

enum front_outcome front_wait(struct front_call *call)
{
    struct front *front = call->front;
    struct connection *connection = call->connection;
    if (connection_unanswered(connection) > 0)
        return front_stall(connection, &for_answers);
    int64_t target = 0, timeout_ms = 0;
    buffer_clear(&front->value);
    if (!arguments_read(call, &target, &timeout_ms, &front->value))
        return answer_now(connection);
    if (connection->last_write_index == 0) {
        reply_count(&front->value, call->spec->op == OP_WAITAOF,
                    front_within_copies(front, front_replica_count(front)));
        return answer_now(connection);
    }
    struct wait *wait = heap_alloc_zero(front->heap, sizeof *wait);
    bool ok = wait != NULL;
    uint32_t sequence = ok ? connection_slot_add(connection, SLOT_WAIT, MEANING_PLAIN, &ok) : 0;
    if (!ok) {
        heap_free(front->heap, wait);
        connection_break(connection);
        return FRONT_DONE;
    }
    int64_t now_ns = front_clock_ns(front, front->now_ns);
    bool for_ever = timeout_ms == 0 || timeout_ms > (INT64_MAX - now_ns) / NS_PER_MS - 1;
    *wait = (struct wait){
        .target = target <= 0           ? 0
                  : target > UINT32_MAX ? UINT32_MAX
                                        : (uint32_t)target,
        .with_local = call->spec->op == OP_WAITAOF,
        .sequence = sequence,
        .seen = copies_promised(front, connection->last_write_group),
        .group = connection->last_write_group,
        .index = connection->last_write_index,
        .deadline_ns = for_ever ? INT64_MAX : now_ns + timeout_ms * NS_PER_MS,
    };
    connection->wait = wait;
    connection->barrier = true;
    ask(connection);
    return FRONT_DONE;
}

/* A client that has closed its socket looks like one that only sends no more, and that one may still want its count. */
static bool seems_abandoned(const struct connection *connection)
{
    const struct front *front = connection->front;
    return connection->over && connection->wait->deadline_ns == INT64_MAX &&
           front->now_ns - connection->active_ns >= node_request_timeout_ns(front->node);
}

void front_wait_answer(struct connection *connection, uint32_t sequence, const struct answer *answer)
{
    struct wait *wait = connection->wait;
    if (wait == NULL || wait->sequence != sequence)
        return; /* the connection is broken */
    if (answer->kind == ANSWER_COUNT && answer->count > wait->seen + 1)
        wait->seen = answer->count - 1; /* the one that ordered it is no replica */
    if (wait->pause_ns < PAUSE_NS_MAX)
        wait->pause_ns += NS_PER_MS;
    park_hasten(connection, PARK_WAIT, connection->front->now_ns + wait->pause_ns);
    const struct directory *directory = node_directory(connection->front->node);
    bool dropped = wait->group != 0 && wait->group < directory->next_number && /* after a handover it may be behind */
                   directory_find_number(directory, wait->group) == NULL;
    if (answer->kind == ANSWER_COUNT ? wait->seen >= wait->target : dropped) {
        finish(connection, false);
    } else if (seems_abandoned(connection)) {
        connection_end(connection); /* the commands behind it may rely on the copies */
        finish(connection, false);
    }
}
