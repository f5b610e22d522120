/* The values of an export (export_value.h). */
#include "tools/moving/export_value.h"

#include "base/compare.h"
#include "service/kv/dump/rdb_stream.h"
#include "service/kv/store/kv_section.h"
#include "tools/common/moving.h"
#include "tools/copy/difference.h"

enum { DRAIN_BYTES = 64 << 10 };
static const int64_t REDIS_FIELD_DEADLINE_MS_MAX = (INT64_C(1) << 48) - 1;

static int64_t first_field_deadline_ms(struct value value)
{
    const struct items row = entry_items_view(value.kv, value.entry);
    return kv_value_first_deadline_ms(&row, (enum kv_type)value.entry->type, (enum kv_encoding)value.entry->encoding);
}

bool export_holds(enum export_target target, const struct key_change *change, struct omissions *omissions)
{
    const struct value value = change->new;
    const struct items row = entry_items_view(value.kv, value.entry);
    if (value.entry->type == TYPE_QUEUE)
        omit(omissions, change->key, "is a queue, which no RDB file can hold",
             "take its messages and DEL it, or keep it with `lockstep backup save`");
    else if (target == FOR_REDIS && first_field_deadline_ms(value) != KV_NEVER)
        omit(omissions, change->key, "has fields that expire, which Redis 7.0 cannot load",
             "HPERSIST them, or say --for valkey or --for redis8");
    else if (target != FOR_REDIS_8 && value.entry->type == TYPE_STREAM && rdb_stream_tag(&row) == RDB_STREAM_5)
        omit(omissions, change->key,
             "is a stream that has used XNACK, XCFGSET or IDMP, whose state only Redis 8.8 can load",
             "say --for redis8");
    else
        return true;
    return false;
}

static void drain_if_full(struct export_writer *writer)
{
    if (writer->rdb.out->size >= DRAIN_BYTES)
        writer->drain(writer);
}

/* ---- streams ---- */

/* Returns the number of its nodes. */
static uint64_t write_nodes(struct export_writer *writer, struct rdb_writer *to, struct value stream)
{
    const struct items row = entry_items_view(stream.kv, stream.entry);
    struct stream_walk walk = kv_stream_entries(&row, STREAM_ID_MIN, STREAM_ID_MAX);
    uint64_t count = 0;
    for (; rdb_write_stream_node(to, writer->target == FOR_REDIS, &walk); count++) {
        drain_if_full(writer);
        if (value_relieve(stream))
            walk.cursor = items_from(&row, walk.cursor.rank);
    }
    return count;
}

static void write_stream(struct export_writer *writer, struct value stream, unsigned tag)
{
    const struct items row = entry_items_view(stream.kv, stream.entry);
    rdb_write_length(&writer->rdb, write_nodes(writer, &(struct rdb_writer){}, stream));
    (void)write_nodes(writer, &writer->rdb, stream);
    rdb_write_stream_head(&writer->rdb, &row, tag);
    rdb_write_stream_groups(&writer->rdb, &row, tag, stream.kv->now_ms);
}

/* ---- the other types ---- */

struct writing {
    struct export_writer *writer;
    unsigned tag;
    int64_t earliest_ms; /* of the fields' deadlines */
    uint64_t lowered;
};

static void write_field(struct writing *writing, const struct rdb_part *field)
{
    struct rdb_writer *out = &writing->writer->rdb;
    bool expires = field->deadline_ms != KV_NEVER;
    if (writing->tag == RDB_HASH_DELAYS) {
        int64_t deadline_ms = earlier(field->deadline_ms, REDIS_FIELD_DEADLINE_MS_MAX);
        rdb_write_length(out, expires ? (uint64_t)(deadline_ms - writing->earliest_ms + 1) : 0);
        writing->lowered += expires && deadline_ms != field->deadline_ms;
    }
    rdb_write_string(out, field->name);
    rdb_write_string(out, field->value);
    if (writing->tag == RDB_HASH_TIMED)
        rdb_write_unsigned(out, expires ? (uint64_t)field->deadline_ms : UINT64_MAX, 8);
}

static bool write_part(void *context, const struct edit *edit)
{
    struct writing *writing = context;
    struct rdb_writer *out = &writing->writer->rdb;
    const struct rdb_part *part = &edit->part;
    if (part->kind == PART_STRING)
        rdb_write_bytes(out, part->name);
    else if (part->kind == PART_FIELD)
        write_field(writing, part);
    else
        rdb_write_string(out, part->name);
    if (part->kind == PART_SCORED)
        rdb_write_bytes(out, span_of(&part->score, sizeof part->score));
    drain_if_full(writing->writer);
    return true;
}

void export_value(struct export_writer *writer, struct span key, struct value value)
{
    static const uint8_t tags[TYPE_COUNT] = {[TYPE_STRING] = RDB_STRING,
                                             [TYPE_LIST] = RDB_LIST,
                                             [TYPE_SET] = RDB_SET,
                                             [TYPE_ZSET] = RDB_ZSET,
                                             [TYPE_HASH] = RDB_HASH};
    const struct items row = entry_items_view(value.kv, value.entry);
    int64_t earliest_ms = first_field_deadline_ms(value);
    struct writing writing = {writer, tags[value.entry->type],
                              .earliest_ms = earlier(earliest_ms, REDIS_FIELD_DEADLINE_MS_MAX)};
    if (value.entry->type == TYPE_STREAM)
        writing.tag = rdb_stream_tag(&row);
    if (earliest_ms != KV_NEVER)
        writing.tag = writer->target == FOR_VALKEY ? RDB_HASH_TIMED : RDB_HASH_DELAYS;
    rdb_write_unsigned(&writer->rdb, writing.tag, 1);
    rdb_write_string(&writer->rdb, key);
    if (value.entry->type == TYPE_STREAM) {
        write_stream(writer, value, writing.tag);
        return;
    }
    if (writing.tag == RDB_HASH_DELAYS)
        rdb_write_unsigned(&writer->rdb, (uint64_t)writing.earliest_ms, 8);
    rdb_write_length(&writer->rdb,
                     value.entry->type == TYPE_STRING ? entry_value_size(value.entry) : value_length(value));
    (void)value_edits((struct value){}, value, write_part, &writing);
    if (writing.lowered > 0)
        moving_warn("fields of %s expire later than Redis can hold, and get its latest deadline, in the year 10889 "
                    "(fields: %" PRIu64 ")",
                    moving_quoted(key), writing.lowered);
}
