/* Reads and checks a stream of RDB (rdb_stream.h). */
#include "service/kv/dump/rdb_pack.h"
#include "service/kv/dump/rdb_stream.h"

/* The living entries so far. */
struct entries {
    uint64_t count;
    struct stream_id last;
};

struct stream_node {
    struct stream_id base;
    struct rdb_pack pack, names;
    uint64_t name_count;
};

static struct stream_id read_id(struct rdb_reader *reader)
{
    uint64_t ms = rdb_read_length(reader);
    return (struct stream_id){ms, rdb_read_length(reader)};
}

static struct stream_id read_raw_id(struct rdb_reader *reader)
{
    uint64_t ms = rdb_read_big_endian(reader, 8);
    return (struct stream_id){ms, rdb_read_big_endian(reader, 8)};
}

static int64_t at_least(struct rdb_reader *reader, int64_t number, int64_t min)
{
    return rdb_require(reader, number >= min) ? number : min;
}

/* A counter can be set to INT64_MAX, and then counts on, here as in Redis. It is read as INT64_MAX again. */
static uint64_t counter_of(struct rdb_reader *reader, uint64_t number)
{
    rdb_require(reader, number <= INT64_MAX || !reader->refuses_overflow);
    return number < INT64_MAX ? number : INT64_MAX;
}

static uint64_t next_count(struct rdb_pack *pack, int64_t min)
{
    return (uint64_t)at_least(&pack->reader, rdb_pack_integer(pack), min);
}

/* Appends to the second scratch. */
static void keep(struct rdb_reading *reading, const void *data, size_t size)
{
    if (rdb_reading_afford(reading, size))
        rdb_require(reading->reader, buffer_append(&reading->second, data, size));
}

static void keep_argument(struct rdb_reading *reading, struct span word)
{
    uint8_t size[4];
    store_u32(size, (uint32_t)word.size);
    keep(reading, size, sizeof size);
    keep(reading, word.data, word.size);
}

static void read_entry(struct rdb_reading *reading, struct stream_node *node, struct entries *entries)
{
    struct rdb_pack *pack = &node->pack, names = node->names;
    uint64_t before = pack->taken, flags = next_count(pack, 0);
    bool same = (flags & RDB_ENTRY_SAME_NAMES) != 0;
    struct stream_id id = node->base;
    id.ms += (uint64_t)rdb_pack_integer(pack);
    id.sequence += (uint64_t)rdb_pack_integer(pack);
    buffer_clear(&reading->second);
    for (uint64_t left = same ? node->name_count : next_count(pack, 1); left > 0 && !pack->reader.failed; left--) {
        keep_argument(reading, rdb_pack_next(same ? &names : pack));
        keep_argument(reading, rdb_pack_next(pack));
    }
    uint64_t taken = pack->taken - before;
    rdb_require(reading->reader, next_count(pack, 0) == taken);
    if ((flags & RDB_ENTRY_DELETED) != 0)
        return;
    rdb_require(reading->reader, stream_id_less(entries->last, id));
    *entries = (struct entries){entries->count + 1, id};
    rdb_reading_visit(reading, &(struct rdb_part){PART_ENTRY, .value = buffer_span(&reading->second), .id = id});
}

static void read_node(struct rdb_reading *reading, struct entries *entries)
{
    struct rdb_reader *reader = reading->reader, key = {.rest = rdb_reading_string(reading, &reading->first)};
    rdb_require(reader, key.rest.size == RDB_RAW_ID_SIZE);
    struct stream_node node = {.base = read_raw_id(&key)};
    node.pack = rdb_pack_open(rdb_reading_string(reading, &reading->first), PACK_LISTPACK);
    uint64_t living = next_count(&node.pack, 0), deleted = next_count(&node.pack, 0), before = entries->count;
    node.name_count = next_count(&node.pack, 1);
    node.names = node.pack;
    for (uint64_t i = 0; i < node.name_count && !node.pack.reader.failed; i++)
        (void)rdb_pack_next(&node.pack);
    rdb_require(reader, rdb_pack_integer(&node.pack) == 0);
    for (uint64_t i = 0; i < living + deleted && !reader->failed; i++)
        read_entry(reading, &node, entries);
    rdb_require(reader, rdb_pack_whole(&node.pack) && entries->count - before == living);
}

static void read_head(struct rdb_reading *reading, const struct entries *entries)
{
    struct rdb_reader *reader = reading->reader;
    rdb_require(reader, rdb_read_length(reader) == entries->count);
    struct stream_head head = {.last = read_id(reader), .added = entries->count};
    if (reading->tag >= RDB_STREAM_2) {
        (void)read_id(reader);
        head.deleted_max = read_id(reader);
        head.added = counter_of(reader, rdb_read_length(reader));
    }
    rdb_require(reader, !stream_id_less(head.last, entries->last) && head.added >= entries->count);
    rdb_reading_visit(reading, &(struct rdb_part){PART_HEAD, .head = head});
}

/* Into the second scratch, by ascending ids; returns how many. */
static uint64_t read_pending(struct rdb_reading *reading)
{
    struct rdb_reader *reader = reading->reader;
    uint64_t count = rdb_read_length(reader);
    struct stream_pending pending = {0};
    buffer_clear(&reading->second);
    for (uint64_t i = 0; i < count && !reader->failed; i++) {
        struct stream_id id = read_raw_id(reader);
        rdb_require(reader, stream_id_less(pending.id, id));
        pending.id = id;
        pending.delivered_ms = at_least(reader, rdb_read_signed(reader, 8), 0);
        pending.deliveries = rdb_read_length(reader);
        keep(reading, &pending, sizeof pending);
    }
    return count;
}

/* Visits one of those, which has not been visited yet. */
static void claim(struct rdb_reading *reading, enum rdb_part_kind kind, struct stream_id id)
{
    struct stream_pending *all = (void *)reading->second.data;
    size_t count = reading->second.size / sizeof *all, low = 0;
    for (size_t high = count; low < high;) {
        size_t middle = (low + high) / 2;
        if (stream_id_less(all[middle].id, id))
            low = middle + 1;
        else
            high = middle;
    }
    if (rdb_require(reading->reader, low < count && stream_id_equal(all[low].id, id) && all[low].consumer++ == 0))
        rdb_reading_visit(reading, &(struct rdb_part){kind, .pending = all[low]});
}

/* Reads a list of ids, and returns its length. */
static uint64_t claim_all(struct rdb_reading *reading, enum rdb_part_kind kind)
{
    uint64_t count = rdb_read_length(reading->reader);
    for (uint64_t i = 0; i < count && !reading->reader->failed; i++)
        claim(reading, kind, read_raw_id(reading->reader));
    return count;
}

/* Returns how many entries are pending with it. */
static uint64_t read_consumer(struct rdb_reading *reading)
{
    struct rdb_reader *reader = reading->reader;
    struct stream_consumer consumer = {.name = rdb_reading_string(reading, &reading->first)};
    consumer.active_ms = consumer.seen_ms = at_least(reader, rdb_read_signed(reader, 8), 0);
    if (reading->tag >= RDB_STREAM_3)
        consumer.active_ms = at_least(reader, rdb_read_signed(reader, 8), STREAM_UNKNOWN);
    rdb_reading_visit(reading, &(struct rdb_part){PART_CONSUMER, consumer.name, .consumer = consumer});
    return claim_all(reading, PART_PENDING);
}

static void read_group(struct rdb_reading *reading)
{
    struct rdb_reader *reader = reading->reader;
    struct stream_group group = {.name = rdb_reading_string(reading, &reading->first), .read = STREAM_UNKNOWN};
    group.delivered = read_id(reader);
    uint64_t read = reading->tag >= RDB_STREAM_2 ? rdb_read_length(reader) : (uint64_t)STREAM_UNKNOWN;
    if (read != (uint64_t)STREAM_UNKNOWN)
        group.read = (int64_t)counter_of(reader, read);
    rdb_reading_visit(reading, &(struct rdb_part){PART_GROUP, group.name, .group = group});
    uint64_t unclaimed = read_pending(reading);
    for (uint64_t left = rdb_read_length(reader); left > 0 && !reader->failed; left--)
        unclaimed -= read_consumer(reading);
    if (reading->tag >= RDB_STREAM_5)
        unclaimed -= claim_all(reading, PART_RELEASED);
    rdb_require(reader, unclaimed == 0);
}

static void read_producer(struct rdb_reading *reading)
{
    struct rdb_reader *reader = reading->reader;
    struct rdb_part part = {PART_IID, .name = rdb_reading_string(reading, &reading->first)};
    for (uint64_t left = rdb_read_length(reader); left > 0 && !reader->failed; left--) {
        part.value = rdb_reading_string(reading, &reading->second);
        part.id = read_id(reader);
        rdb_require(reader, part.name.size > 0 && part.value.size > 0);
        rdb_reading_visit(reading, &part);
    }
}

static void read_idmp(struct rdb_reading *reading)
{
    struct rdb_reader *reader = reading->reader;
    struct stream_idmp idmp = {.duration_s = rdb_read_length(reader)};
    idmp.size_max = rdb_read_length(reader);
    rdb_require(reader, idmp.duration_s > 0 && idmp.duration_s <= STREAM_IDMP_DURATION_S_MAX && idmp.size_max > 0 &&
                            idmp.size_max <= STREAM_IDMP_SIZE_MAX);
    rdb_reading_visit(reading, &(struct rdb_part){PART_IDMP, .idmp = idmp});
    for (uint64_t left = rdb_read_length(reader); left > 0 && !reader->failed; left--)
        read_producer(reading);
    idmp.added = counter_of(reader, rdb_read_length(reader));
    idmp.duplicates = counter_of(reader, rdb_read_length(reader));
    rdb_reading_visit(reading, &(struct rdb_part){PART_IDMP, .idmp = idmp});
}

void rdb_read_stream(struct rdb_reading *reading)
{
    struct rdb_reader *reader = reading->reader;
    struct entries entries = {0};
    for (uint64_t left = rdb_read_length(reader); left > 0 && !reader->failed; left--)
        read_node(reading, &entries);
    read_head(reading, &entries);
    for (uint64_t left = rdb_read_length(reader); left > 0 && !reader->failed; left--)
        read_group(reading);
    if (reading->tag >= RDB_STREAM_4)
        read_idmp(reading);
}
