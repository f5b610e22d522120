/* Queues in payloads (rdb_queue.h). */
#include "service/kv/dump/rdb_queue.h"

#include "service/kv/types/queue/kv_queue.h"

enum { LEASE_NONE, LEASE_OF_LIVE, LEASE_OF_DEAD };

void rdb_write_queue(struct rdb_writer *writer, const struct items *row)
{
    uint64_t count;
    struct items_cursor cursor = kv_queue_walk(row, &count);
    rdb_write_length(writer, kv_queue_head(row).last_id);
    rdb_write_length(writer, kv_queue_head(row).last_serial);
    rdb_write_length(writer, count);
    for (struct queue_message message; kv_queue_next(row, &cursor, &message);) {
        rdb_write_length(writer, message.id);
        rdb_write_length(writer, message.lane);
        rdb_write_length(writer, message.priority);
        rdb_write_length(writer, (uint64_t)message.ready_ms);
        rdb_write_length(writer, message.attempts);
        rdb_write_length(writer, message.attempts_max);
        rdb_write_length(writer, message.hops);
        rdb_write_length(writer, !message.leased ? LEASE_NONE : message.was_dead ? LEASE_OF_DEAD : LEASE_OF_LIVE);
        rdb_write_length(writer, message.stamp);
        rdb_write_string(writer, message.cause);
        rdb_write_string(writer, message.body);
    }
}

static uint64_t read_up_to(struct rdb_reader *reader, uint64_t max)
{
    uint64_t number = rdb_read_length(reader);
    return rdb_require(reader, number <= max) ? number : 0;
}

static struct queue_message read_message(struct rdb_reading *reading, uint64_t last_id)
{
    struct rdb_reader *reader = reading->reader;
    struct queue_message message = {.id = read_up_to(reader, last_id)};
    message.lane = (enum queue_lane)read_up_to(reader, LANE_DEAD);
    message.priority = (unsigned)read_up_to(reader, QUEUE_PRIORITY_MAX);
    message.ready_ms = (int64_t)read_up_to(reader, QUEUE_TIME_MS_MAX);
    message.attempts = (uint32_t)read_up_to(reader, UINT32_MAX);
    message.attempts_max = (uint32_t)read_up_to(reader, QUEUE_ATTEMPTS_MAX);
    message.hops = (uint8_t)read_up_to(reader, UINT8_MAX);
    uint64_t lease = read_up_to(reader, message.lane == LANE_DEAD ? LEASE_OF_DEAD : LEASE_OF_LIVE);
    message.leased = lease != LEASE_NONE;
    message.was_dead = lease == LEASE_OF_DEAD;
    message.stamp = rdb_read_length(reader);
    message.cause = rdb_reading_string(reading, &reading->first);
    message.body = rdb_reading_string(reading, &reading->second);
    rdb_require(reader, message.id > 0 && message.cause.size <= QUEUE_CAUSE_SIZE_MAX);
    return message;
}

/* False: it was there already. */
static bool note_id(struct items *ids, uint64_t id)
{
    struct item_key key = {0};
    uint64_t rank;
    item_key_add(&key, id, 8);
    if (items_search(ids, &key, &rank, NULL))
        return false;
    items_insert(ids, rank, &key, (struct span){0});
    return true;
}

bool rdb_read_queue(struct rdb_reader *reader, const struct rdb_visitor *visitor, struct items *row)
{
    enum { MESSAGE_BYTES = 96 }; /* beside its cause and body */
    struct rdb_reading reading = {
        .reader = reader, .visitor = visitor, .first.heap = visitor->heap, .second.heap = visitor->heap};
    struct items ids = {.pool = row->pool};
    uint64_t last_id = read_up_to(reader, INT64_MAX);
    kv_queue_set_head(row, (struct queue_head){last_id, read_up_to(reader, INT64_MAX)});
    for (uint64_t left = rdb_read_length(reader); left > 0 && !reader->failed; left--) {
        struct queue_message message = read_message(&reading, last_id);
        if (rdb_reading_afford(&reading, MESSAGE_BYTES + message.cause.size + message.body.size) &&
            rdb_require(reader, note_id(&ids, message.id)))
            kv_queue_insert(row, &message);
    }
    items_clear(&ids);
    buffer_free(&reading.first);
    buffer_free(&reading.second);
    return !reader->failed;
}
