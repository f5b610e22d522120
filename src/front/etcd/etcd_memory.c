/* The front's memory, and the connections that do not read or send (etcd_memory.h). */
#include "front/etcd/etcd_memory.h"

#include "base/time.h"

enum {
    LITTLE_BYTES = 32 << 10,   /* all connections together can hold so much each in an eighth of the heap */
    PROGRESS_BYTES = 64 << 10, /* less may be only the answers to pings, beside a stream that is not read */
};
/* A connection has so long to make progress. The second applies once others have lost responses or requests. */
static const int64_t PATIENCE_NS = 10 * NS_PER_S, STARVED_PATIENCE_NS = NS_PER_S;

static bool is_short(const struct etcd_front *front)
{
    return heap_used(front->access.heap) > etcd_memory_short_bytes(front);
}

/* Watches wait for memory by themselves, and a call that a method makes keeps no responses. */
bool etcd_memory_admits(struct etcd_call *call, size_t size)
{
    const struct heap *heap = call->front->access.heap;
    bool admits = size <= ETCD_TINY_RESPONSE_BYTES || call->method->streams_in || call->inner ||
                  heap_used(heap) <= heap_size(heap) / 8 * 7;
    call->front->starved |= !admits;
    return admits;
}

bool etcd_memory_admits_long(struct etcd_call *call, size_t size)
{
    const struct heap *heap = call->front->access.heap;
    uint64_t most = node_reserve_single_max(node_reserve_bytes(call->front->access.node));
    if (most != 0 && size > most) {
        etcd_call_drop(call, "lockstep: ERR the command was executed, but its answer is larger than the node's memory "
                             "for clients allows, and was dropped; ask for less at once");
    } else if (heap_used(heap) > heap_size(heap) / 8 * 7) {
        call->front->starved = true;
        etcd_call_drop_for_memory(call);
    }
    return !etcd_call_is_over(call);
}

bool etcd_memory_admits_more(struct etcd_connection *connection)
{
    const struct heap *heap = connection->front->access.heap;
    bool admits = connection->unfinished <= LITTLE_BYTES || heap_used(heap) <= heap_size(heap) / 16 * 15;
    connection->front->starved |= !admits;
    return admits;
}

bool etcd_memory_take_lasting(struct etcd_connection *connection, size_t size)
{
    struct etcd_front *front = connection->front;
    if (connection->lasting + size > LITTLE_BYTES && front->lasting + size > heap_size(front->access.heap) / 4)
        return false;
    connection->lasting += size;
    front->lasting += size;
    return true;
}

void etcd_memory_give_lasting(struct etcd_connection *connection, size_t size)
{
    connection->lasting -= size;
    connection->front->lasting -= size;
}

static void note(struct etcd_hold *hold, size_t held, size_t passed)
{
    struct etcd_front *front = hold->connection->front;
    hold->progress += passed;
    if (held <= LITTLE_BYTES) {
        link_remove(&hold->link);
    } else if (hold->link.next == NULL || hold->progress >= PROGRESS_BYTES) {
        hold->progress = 0;
        hold->since_ns = access_clock_ns(&front->access);
        list_append(&front->holding, &hold->link);
    }
}

void etcd_memory_note(struct etcd_connection *connection, size_t sent)
{
    note(&connection->reading, connection->unframed + connection->output.capacity, sent);
}

void etcd_memory_note_requests(struct etcd_connection *connection, size_t received)
{
    note(&connection->sending, connection->unfinished, received);
}

static struct etcd_hold *slowest(const struct etcd_front *front)
{
    return LINK_OWNER(front->holding.next, struct etcd_hold, link);
}

int64_t etcd_memory_next_ns(const struct etcd_front *front)
{
    if (list_is_empty(&front->holding) || !is_short(front))
        return INT64_MAX;
    return slowest(front)->since_ns + (front->starved ? STARVED_PATIENCE_NS : PATIENCE_NS);
}

void etcd_memory_turn(struct etcd_front *front)
{
    while (etcd_memory_next_ns(front) <= front->access.now_ns)
        etcd_connection_abort(slowest(front)->connection);
    front->starved &= is_short(front);
}
