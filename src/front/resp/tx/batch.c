/* Batches: stretches (stretch.c) that run as a transaction.
 *
 * The stretches that are ready in one turn form one batch, whatever their connections. The first connection has the
 * transaction, and the others *ride* with it. That saves steps, and they cannot conflict with each other.
 *
 * Two batches with a common key do conflict, and one of them then takes its shards one by one while it holds locks that
 * the next batches meet. So for a while after a conflict the front runs one batch at a time, and the stretches that
 * come meanwhile form the next. If most of those still conflict, they meet the batches of other nodes. Then they all
 * queue at their first shard, and take the others at once when it is their turn. That costs one more log write, in the
 * place of one for each shard.
 *
 * If a batch fails without effect, defer.c submits each connection's commands shard by shard, so that each command gets
 * its own error, and only those wait whose keys are locked. */
#include "base/time.h"
#include "front/resp/tx/coordinator.h"
#include "front/resp/tx/tx_state.h"
#include "service/kv/limits/kv_room.h"

enum {
    COMMANDS_MAX = 8192,   /* of a batch with riders, */
    BYTES_MAX = 1 << 20,   /* and its size */
    ANSWER_BYTES = 256,    /* of room in each step, for each command; far more has been set aside for it */
    CAUTION_MS = 1000,     /* after a conflict */
    TURN_MS = 100,         /* a batch that takes longer is not waited for */
    RIDERS_WAIT_MS = 1000, /* for locks, which may be on keys of only one connection */
};
/* A conflict counts twice as much as a batch does against it. */
enum { STRIKES_A_CONFLICT = 2, STRIKES_MAX = 6, QUEUED_BATCHES = 64 };

/* Between distant nodes, a batch that takes its shards in order needs that much longer. */
static int64_t travel_ns(const struct coordinator *coordinator)
{
    return (coordinator->move_count + 1) * node_travel_ns(coordinator->front->node);
}

/* ---- beginning ---- */

static uint64_t size_of(struct connection *connection)
{
    uint64_t size = 0;
    for (uint32_t i = 0; i < connection->stretch; i++)
        size += ARGUMENT_HEADER_SIZE + connection_slot(connection, connection->head + i)->size;
    return size;
}

/* Takes waiting connections as the riders of `first`. Returns the number of all commands. */
static uint32_t take_riders(struct connection *first)
{
    struct front *front = first->front;
    uint64_t bytes_max = front->access.command_bytes_max / 2 < BYTES_MAX ? front->access.command_bytes_max / 2
                                                                         : BYTES_MAX;
    uint64_t bytes = size_of(first);
    uint32_t count = first->stretch;
    for (struct connection *last = first, *next; (next = park_first(front, PARK_BATCH)) != NULL;) {
        bytes += size_of(next);
        if (bytes > bytes_max || count + next->stretch > COMMANDS_MAX)
            break;
        count += next->stretch;
        last = last->rider = next;
        unpark(next, PARK_BATCH);
    }
    return count;
}

static bool encode_as_exec(struct connection *first, uint32_t count, struct buffer *out)
{
    bool whole = command_begin(out, OP_EXEC, 0, 1 + count) == 0 && command_argument(out, (struct span){0});
    for (struct connection *at = first; at != NULL; at = at->rider) {
        for (uint32_t i = 0; whole && i < at->stretch; i++) {
            const struct slot *slot = connection_slot(at, at->head + i);
            whole = command_argument(out, span_of(slot->bytes, slot->size));
        }
    }
    if (whole)
        command_end(out, 0);
    return whole;
}

/* The steps carry the room of the first command, and have to answer all. */
static void widen_room(struct connection *first, uint32_t count)
{
    struct slot *slot = connection_slot(first, first->head);
    uint64_t bytes = (uint64_t)count * ANSWER_BYTES, most = reserve_answer_max(first);
    unsigned room = kv_room_within(bytes < most ? bytes : most);
    if (room > slot->room)
        slot->room = (uint8_t)room;
}

static void fall_back(struct connection *connection)
{
    connection->stretch = 0;
    defer_go_on(connection);
}

static void begin(struct connection *first)
{
    struct front *front = first->front;
    struct buffer exec = {.heap = front->heap};
    uint32_t count = take_riders(first);
    bool runs = encode_as_exec(first, count, &exec) && tx_span(first, first->head, buffer_span(&exec)) == NULL;
    buffer_free(&exec);
    for (struct connection *at = first, *next; at != NULL; at = next) {
        next = at->rider;
        at->gathers = false;
        at->pending += runs;
        if (!runs) {
            at->rider = NULL;
            fall_back(at);
        }
    }
    if (!runs)
        return;
    struct batches *batches = &tx_of(front)->batches;
    struct patience *patience = &first->coordinator->patience;
    int64_t until_ns = patience->since_ns + RIDERS_WAIT_MS * NS_PER_MS + travel_ns(first->coordinator);
    if (first->rider != NULL && until_ns < patience->until_ns)
        patience->until_ns = until_ns;
    widen_room(first, count);
    first->coordinator->queues = batches->queued_left > 0;
    if (batches->queued_left > 0) {
        batches->queued_left--;
        batches->cautious_until_ns = front->now_ns + CAUTION_MS * NS_PER_MS;
    } else if (batches->strikes > 0) {
        batches->strikes--;
    }
    batches->latest = first;
    batches->awaited_until_ns = front->now_ns + TURN_MS * NS_PER_MS + travel_ns(first->coordinator);
}

/* Until when the next batch must wait for the one that runs. */
static int64_t next_batch_ns(const struct batches *batches)
{
    if (batches->latest == NULL)
        return PARK_AT_ONCE;
    return batches->cautious_until_ns < batches->awaited_until_ns ? batches->cautious_until_ns
                                                                  : batches->awaited_until_ns;
}

static void resume(struct connection *connection)
{
    if (next_batch_ns(&tx_of(connection->front)->batches) > connection->front->now_ns) {
        batch_await(connection);
        return;
    }
    unpark(connection, PARK_BATCH);
    begin(connection);
}

void batch_await(struct connection *connection)
{
    static const struct wait_reason ready = {.queue = PARK_BATCH, .of_requests = true, .resume = resume};
    park(connection, &ready, next_batch_ns(&tx_of(connection->front)->batches));
}

void batch_note_conflict(const struct connection *first)
{
    struct batches *batches = &tx_of(first->front)->batches;
    batches->cautious_until_ns = first->front->now_ns + CAUTION_MS * NS_PER_MS;
    if (batches->latest != first || first->coordinator->queues || first->coordinator->in_order)
        return;
    batches->strikes += STRIKES_A_CONFLICT;
    if (batches->strikes >= STRIKES_MAX) {
        batches->strikes = STRIKES_MAX;
        batches->queued_left = QUEUED_BATCHES;
    }
}

/* ---- answering ---- */

static bool may_have_taken_effect(const struct answer *answer)
{
    static const char word[] = "-INDETERMINATE";
    return answer->kind == ANSWER_INDETERMINATE ||
           (answer->bytes.size >= strlen(word) && memcmp(answer->bytes.data, word, strlen(word)) == 0);
}

/* `values` has the answers of this connection and of the later riders, if the batch has committed; else it is NULL. */
static void answer_stretch(struct connection *connection, const struct answer *answer, struct span *values)
{
    uint32_t first = connection->head, count = connection->stretch;
    struct answer own = *answer;
    if (values == NULL && !may_have_taken_effect(answer) && !connection->broken) {
        fall_back(connection);
        return;
    }
    connection->stretch = 0;
    for (uint32_t at = first; at != first + count; at++) {
        struct slot *slot = connection_slot(connection, at);
        own.bytes = values != NULL ? resp_next(values) : answer->bytes;
        if (connection->gone)
            continue;
        slot->deferred = false;
        slot->assured = true;
        connection->deferred--;
        connection->pending++;
        front_answer_for_node(connection->front, connection_cookie(connection, at), &own);
    }
    if (connection->gone)
        connection_free(connection);
}

void batch_hear(struct connection *first, const struct answer *answer)
{
    bool committed = answer->kind == ANSWER_VALUE && answer->bytes.size > 0 && answer->bytes.data[0] == '*';
    struct span values = committed ? resp_elements(answer->bytes) : (struct span){0};
    uint32_t home = first->caller.group;
    if (tx_of(first->front)->batches.latest == first) {
        tx_of(first->front)->batches.latest = NULL;
        park_wake_all(first->front, PARK_BATCH);
    }
    first->pending++;
    for (struct connection *at = first, *next; at != NULL; at = next) {
        next = at->rider;
        at->rider = NULL;
        at->pending--;
        at->caller.group = home; /* WAIT asks that group about the answer's index */
        answer_stretch(at, answer, committed ? &values : NULL);
    }
}
