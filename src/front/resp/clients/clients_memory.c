/* maxmemory-clients (rights.h): when all connections together take more, the largest are closed.
 *
 * Nothing is counted as buffers grow. They are added up when the front's heap has grown by what was left at the last
 * time, and now and then, since what else was on the heap may have made room. */
#include "base/time.h"
#include "front/resp/clients/clients_state.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"

enum { LIMIT_MIN = 128 << 10, GROWTH_MIN = 64 << 10, UNTOUCHED_BYTES = 16 << 10 };
static const int64_t LOOK_NS = 100 * NS_PER_MS;

const char *limits_memory_set(struct front *front, struct span text, bool commit)
{
    struct clients_memory memory = {.in_percent = text.size > 0 && text.data[text.size - 1] == '%'};
    text.size -= memory.in_percent;
    if (!(memory.in_percent ? front_number : config_bytes_read)(text, &memory.limit) || memory.limit > INT64_MAX)
        return "argument must be a memory or percent value";
    if (memory.in_percent && memory.limit > 100)
        return "percentage argument must be less or equal to 100";
    if (commit)
        front->rights.memory = memory;
    return NULL;
}

static uint64_t bytes_of(const struct connection *connection)
{
    if (connection == NULL || connection->broken)
        return 0;
    const struct transaction *transaction = connection->transaction;
    const struct listener *listener = connection->listener;
    return connection_memory(connection) + connection->blocking.capacity +
           (transaction != NULL ? transaction->queued.capacity + transaction->watched.capacity : 0) +
           (listener != NULL ? listener->deferred.capacity + items_bytes(&listener->names) : 0);
}

/* Its output may hold the only copy of what its commands have removed. */
static bool may_close(const struct connection *connection)
{
    return bytes_of(connection) > UNTOUCHED_BYTES && !client_wishes_of(connection)->no_evict && !connection->embedded &&
           connection->share.owed == 0;
}

static void evict(struct connection *connection, uint64_t limit)
{
    struct front *front = connection->front;
    front->counters.evicted++;
    if (connection->stall.reason != NULL || connection_unanswered(connection) > 0 || connection->output.size > 0 ||
        connection->listener != NULL) {
        connection_break(connection); /* it would keep its memory until it has read the error */
        return;
    }
    resp_parser_free(&connection->parser);
    front_multi_free(connection);
    connection_shrink(connection);
    buffer_clear(&front->value);
    front_print(&front->value,
                "-LIMIT the clients of this node take more than maxmemory-clients %llu bytes, and this connection is "
                "among the largest; it is closed\r\n",
                (unsigned long long)limit);
    connection_answer_new(connection, buffer_span(&front->value));
    connection_end(connection);
}

/* Returns what is still taken. Each round closes those that are at least half as large as the largest. */
static uint64_t evict_down_to(struct front *front, uint64_t limit)
{
    uint64_t sum = 0, largest = 0;
    for (uint32_t place = 0; place < front->place_count; place++) {
        uint64_t bytes = bytes_of(front->places[place].connection);
        sum += bytes;
        largest = bytes > largest ? bytes : largest;
    }
    for (; sum > limit && largest > UNTOUCHED_BYTES; largest /= 2) {
        for (uint32_t place = 0; sum > limit && place < front->place_count; place++) {
            struct connection *connection = front->places[place].connection;
            if (may_close(connection) && bytes_of(connection) > largest / 2) {
                sum -= bytes_of(connection);
                evict(connection, limit);
            }
        }
    }
    return sum;
}

void limits_check_memory(struct front *front)
{
    struct clients_memory *memory = &front->rights.memory;
    uint64_t limit = memory->in_percent ? front->options.memory_bytes_max / 100 * memory->limit : memory->limit;
    uint64_t used = heap_used(front->heap);
    if (limit == 0 || used <= limit || (used <= memory->look_bytes && front->now_ns < memory->look_ns))
        return;
    limit = limit > LIMIT_MIN ? limit : LIMIT_MIN;
    uint64_t taken = evict_down_to(front, limit);
    memory->look_bytes = heap_used(front->heap) + (taken + GROWTH_MIN < limit ? limit - taken : GROWTH_MIN);
    memory->look_ns = front->now_ns + LOOK_NS;
}
