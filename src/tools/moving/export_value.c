/* The values of an export (export_value.h). */
#include "tools/moving/export_value.h"

#include "tools/common/moving.h"
#include "service/kv/dump/rdb_pack.h"
#include "service/kv/dump/rdb_queue.h"

static const uint64_t REDIS_FIELD_DEADLINE_MS_MAX = (UINT64_C(1) << 48) - 1;

struct rdb_reader export_body(struct span payload)
{
    struct rdb_reader reader;
    if (!rdb_open_payload(payload, &reader))
        moving_fail("the cluster has sent a payload that is damaged, or newer than this program");
    return reader;
}

/* Valkey's hash with deadlines, as RDB_HASH_DELAYS. */
static void write_timed_hash(struct rdb_writer *writer, struct span key, struct rdb_reader *body)
{
    struct buffer name = {.heap = moving_heap()}, value = {.heap = moving_heap()};
    uint64_t count = rdb_read_length(body), earliest_ms = REDIS_FIELD_DEADLINE_MS_MAX, lowered = 0;
    struct rdb_reader ahead = *body;
    for (uint64_t i = 0; i < count; i++) {
        rdb_skip_string(&ahead);
        rdb_skip_string(&ahead);
        uint64_t deadline_ms = rdb_read_unsigned(&ahead, 8);
        earliest_ms = deadline_ms < earliest_ms ? deadline_ms : earliest_ms;
        lowered += deadline_ms > REDIS_FIELD_DEADLINE_MS_MAX && deadline_ms != UINT64_MAX;
    }
    if (lowered > 0)
        moving_warn("fields of %s expire later than Redis can hold, and get its latest deadline, in the year 10889 "
                    "(fields: %" PRIu64 ")",
                    moving_quoted(key), lowered);
    rdb_write_unsigned(writer, earliest_ms, 8);
    rdb_write_length(writer, count);
    for (uint64_t i = 0; i < count; i++) {
        struct span field = rdb_read_string(body, &name), content = rdb_read_string(body, &value);
        uint64_t deadline_ms = rdb_read_unsigned(body, 8);
        uint64_t taken_ms = deadline_ms < REDIS_FIELD_DEADLINE_MS_MAX ? deadline_ms : REDIS_FIELD_DEADLINE_MS_MAX;
        rdb_write_length(writer, deadline_ms == UINT64_MAX ? 0 : taken_ms - earliest_ms + 1);
        rdb_write_string(writer, field);
        rdb_write_string(writer, content);
    }
    buffer_free(&name);
    buffer_free(&value);
}

/* Writes the nodes of a stream with the listpacks of today's servers (rdb_packer_begin). */
static void write_stream_nodes(struct rdb_writer *writer, struct rdb_reader *body)
{
    struct buffer scratch = {.heap = moving_heap()};
    uint64_t count = rdb_read_length(body);
    rdb_write_length(writer, count);
    for (; count > 0; count--) {
        rdb_write_string(writer, rdb_read_string(body, &scratch));
        struct rdb_pack pack = rdb_pack_open(rdb_read_string(body, &scratch), PACK_LISTPACK);
        struct rdb_packer packer = rdb_packer_begin(writer, false);
        for (int64_t number; rdb_pack_more(&pack);) {
            struct span element = rdb_pack_next(&pack);
            if (number_parse_i64(element, &number))
                rdb_packer_integer(&packer, (uint64_t)number);
            else
                rdb_packer_string(&packer, element);
        }
        rdb_packer_end(&packer);
    }
    buffer_free(&scratch);
}

void export_value(struct rdb_writer *writer, enum export_target target, struct span key, struct span payload)
{
    struct rdb_reader body = export_body(payload);
    unsigned tag = (unsigned)rdb_read_unsigned(&body, 1);
    if (tag == RDB_QUEUE)
        moving_fail("%s is a queue, which no RDB file can hold; take its messages and DEL it, or keep it with "
                    "`lockstep backup save`",
                    moving_quoted(key));
    if (tag == RDB_HASH_TIMED && target == FOR_REDIS)
        moving_fail("fields of %s expire, which Redis 7.0 cannot load; HPERSIST them, or say --for valkey or --for "
                    "redis8",
                    moving_quoted(key));
    if (tag == RDB_STREAM_5 && target != FOR_REDIS_8)
        moving_fail("the stream %s has used XNACK, XCFGSET or IDMP, whose state only Redis 8.8 can load; say --for "
                    "redis8",
                    moving_quoted(key));
    bool converts_hash = tag == RDB_HASH_TIMED && target == FOR_REDIS_8;
    rdb_write_unsigned(writer, converts_hash ? RDB_HASH_DELAYS : tag, 1);
    rdb_write_string(writer, key);
    if (converts_hash)
        write_timed_hash(writer, key, &body);
    else if (tag == RDB_STREAM_2 && target != FOR_REDIS)
        write_stream_nodes(writer, &body);
    rdb_write_bytes(writer, body.rest);
}
