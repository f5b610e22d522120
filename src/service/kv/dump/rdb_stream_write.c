/* Writes a stream as Redis 7.0 does, or as Redis 8.8 does (rdb_stream.h). */
#include "service/kv/dump/rdb_pack.h"
#include "service/kv/dump/rdb_stream.h"

enum { NODE_ENTRIES = 100, NODE_BYTES = 4096 }; /* Redis' defaults */

static void write_id(struct rdb_writer *writer, struct stream_id id)
{
    rdb_write_length(writer, id.ms);
    rdb_write_length(writer, id.sequence);
}

static void write_raw_id(struct rdb_writer *writer, struct stream_id id)
{
    rdb_write_big_endian(writer, id.ms, 8);
    rdb_write_big_endian(writer, id.sequence, 8);
}

static bool same_names(struct stream_entry one, struct stream_entry other)
{
    struct span name, other_name, value;
    while (kv_stream_next_field(&one, &name, &value))
        if (!kv_stream_next_field(&other, &other_name, &value) || !span_equal(name, other_name))
            return false;
    return !kv_stream_next_field(&other, &other_name, &value);
}

static void write_entry(struct rdb_packer *packer, struct stream_entry entry, const struct stream_entry *first)
{
    uint64_t before = packer->count;
    bool same = same_names(entry, *first);
    rdb_packer_integer(packer, same ? RDB_ENTRY_SAME_NAMES : 0);
    rdb_packer_integer(packer, entry.id.ms - first->id.ms);
    rdb_packer_integer(packer, entry.id.sequence - first->id.sequence);
    if (!same)
        rdb_packer_integer(packer, kv_stream_field_count(entry));
    for (struct span name, value; kv_stream_next_field(&entry, &name, &value);) {
        if (!same)
            rdb_packer_string(packer, name);
        rdb_packer_string(packer, value);
    }
    rdb_packer_integer(packer, packer->count - before);
}

/* How many more entries go into the node that an entry begins. */
static uint64_t followers(struct stream_entry entry, struct stream_walk walk)
{
    uint64_t count = 0, bytes = entry.names.size + entry.words.size;
    for (; count + 1 < NODE_ENTRIES && bytes < NODE_BYTES && kv_stream_next_entry(&walk, &entry); count++)
        bytes += entry.names.size + entry.words.size;
    return count;
}

static void write_node(struct rdb_writer *writer, bool for_7, const struct stream_entry *first,
                       struct stream_walk *walk)
{
    uint64_t more = followers(*first, *walk);
    struct stream_entry entry = *first;
    rdb_write_length(writer, RDB_RAW_ID_SIZE);
    write_raw_id(writer, first->id);
    struct rdb_packer packer = rdb_packer_begin(writer, for_7);
    rdb_packer_integer(&packer, 1 + more);
    rdb_packer_integer(&packer, 0);
    rdb_packer_integer(&packer, kv_stream_field_count(entry));
    for (struct span name, value; kv_stream_next_field(&entry, &name, &value);)
        rdb_packer_string(&packer, name);
    rdb_packer_integer(&packer, 0);
    write_entry(&packer, *first, first);
    for (; more > 0 && kv_stream_next_entry(walk, &entry); more--)
        write_entry(&packer, entry, first);
    rdb_packer_end(&packer);
}

static void write_ids(struct rdb_writer *writer, struct stream_walk walk)
{
    rdb_write_length(writer, walk.count);
    for (struct stream_pending pending; kv_stream_next_pending(&walk, &pending);)
        write_raw_id(writer, pending.id);
}

static void write_pending(struct rdb_writer *writer, struct stream_walk walk)
{
    rdb_write_length(writer, walk.count);
    for (struct stream_pending pending; kv_stream_next_pending(&walk, &pending);) {
        write_raw_id(writer, pending.id);
        rdb_write_unsigned(writer, (uint64_t)pending.delivered_ms, 8);
        rdb_write_length(writer, pending.deliveries);
    }
}

static void write_group(struct rdb_writer *writer, const struct items *row, unsigned tag,
                        const struct stream_group *group)
{
    rdb_write_string(writer, group->name);
    write_id(writer, group->delivered);
    rdb_write_length(writer, (uint64_t)group->read);
    write_pending(writer, kv_stream_pending(row, group->number, 0, STREAM_ID_MIN, STREAM_ID_MAX));
    struct stream_walk walk = kv_stream_consumers(row, group->number);
    rdb_write_length(writer, walk.count);
    for (struct stream_consumer consumer; kv_stream_next_consumer(&walk, &consumer);) {
        rdb_write_string(writer, consumer.name);
        rdb_write_unsigned(writer, (uint64_t)consumer.seen_ms, 8);
        if (tag == RDB_STREAM_5)
            rdb_write_unsigned(writer, (uint64_t)consumer.active_ms, 8);
        write_ids(writer, kv_stream_pending(row, group->number, consumer.number, STREAM_ID_MIN, STREAM_ID_MAX));
    }
    if (tag == RDB_STREAM_5)
        write_ids(writer, kv_stream_released(row, group->number));
}

static void write_idmp(struct rdb_writer *writer, const struct items *row, int64_t now_ms)
{
    struct stream_idmp idmp = kv_stream_head(row).idmp;
    struct stream_walk producers = kv_stream_producers(row);
    rdb_write_length(writer, idmp.duration_s);
    rdb_write_length(writer, idmp.size_max);
    size_t counted = rdb_write_length_later(writer);
    uint64_t count = 0;
    for (struct stream_producer producer; kv_stream_next_producer(&producers, &producer);) {
        struct stream_walk iids = kv_stream_iids(row, &idmp, producer.number, now_ms);
        if (iids.count == 0)
            continue;
        count++;
        rdb_write_string(writer, producer.name);
        rdb_write_length(writer, iids.count);
        for (struct stream_iid iid; kv_stream_next_iid(&iids, &iid);) {
            rdb_write_string(writer, iid.name);
            write_id(writer, iid.id);
        }
    }
    rdb_write_length_at(writer, counted, count);
    rdb_write_length(writer, idmp.added);
    rdb_write_length(writer, idmp.duplicates);
}

static void write_head(struct rdb_writer *writer, unsigned tag, uint64_t length, struct stream_id first,
                       struct stream_head head)
{
    rdb_write_length(writer, length);
    write_id(writer, head.last);
    if (tag == RDB_STREAM_1)
        return;
    write_id(writer, first);
    write_id(writer, head.deleted_max);
    rdb_write_length(writer, head.added);
}

unsigned rdb_stream_tag(const struct items *row)
{
    struct stream_idmp idmp = kv_stream_head(row).idmp;
    struct stream_walk walk = kv_stream_groups(row);
    if (idmp.duration_s != STREAM_IDMP_USUAL || idmp.size_max != STREAM_IDMP_USUAL ||
        (idmp.added | idmp.duplicates | idmp.newest_ms) != 0)
        return RDB_STREAM_5;
    for (struct stream_group group; kv_stream_next_group(&walk, &group);)
        if (kv_stream_released(row, group.number).count > 0)
            return RDB_STREAM_5;
    return RDB_STREAM_2;
}

bool rdb_write_stream_node(struct rdb_writer *writer, bool for_7, struct stream_walk *walk)
{
    struct stream_entry first;
    if (!kv_stream_next_entry(walk, &first))
        return false;
    write_node(writer, for_7, &first, walk);
    return true;
}

void rdb_write_stream_head(struct rdb_writer *writer, const struct items *row, unsigned tag)
{
    write_head(writer, tag, kv_stream_length(row), kv_stream_first_id(row), kv_stream_head(row));
}

void rdb_write_stream_groups(struct rdb_writer *writer, const struct items *row, unsigned tag, int64_t now_ms)
{
    struct stream_walk walk = kv_stream_groups(row);
    rdb_write_length(writer, walk.count);
    for (struct stream_group group; kv_stream_next_group(&walk, &group);)
        write_group(writer, row, tag, &group);
    if (tag == RDB_STREAM_5)
        write_idmp(writer, row, now_ms);
}

void rdb_write_stream(struct rdb_writer *writer, const struct items *row, unsigned tag, int64_t now_ms, size_t size_max)
{
    struct stream_walk walk = kv_stream_entries(row, STREAM_ID_MIN, STREAM_ID_MAX);
    size_t counted = rdb_write_length_later(writer);
    uint64_t nodes = 0;
    for (struct stream_entry first; kv_stream_next_entry(&walk, &first); nodes++) {
        if (writer->failed || rdb_write_position(writer) > size_max)
            return;
        write_node(writer, tag == RDB_STREAM_2, &first, &walk);
    }
    rdb_write_length_at(writer, counted, nodes);
    rdb_write_stream_head(writer, row, tag);
    rdb_write_stream_groups(writer, row, tag, now_ms);
}

void rdb_write_stream_unused(struct rdb_writer *writer, unsigned tag)
{
    rdb_write_length(writer, 0);
    write_head(writer, tag, 0, STREAM_ID_MIN, (struct stream_head){0});
}
