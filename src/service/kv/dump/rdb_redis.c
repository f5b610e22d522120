/* Values in the layouts of Redis' newer files (rdb_redis.h). DUMP packs no string, so reading one takes no memory. */
#include "service/kv/dump/rdb_redis.h"

#include "base/compare.h"
#include "base/number.h"
#include "service/kv/dump/rdb_pack.h"

static const uint64_t FIELD_DEADLINE_MS_MAX = (UINT64_C(1) << 48) - 1;

unsigned rdb_redis_version_for(unsigned tag)
{
    return tag == RDB_STREAM_5 ? RDB_VERSION_ARRAYS : tag == RDB_HASH_TIMED ? RDB_VERSION_FIELDS : RDB_VERSION_WRITTEN;
}

unsigned rdb_redis_tag(unsigned tag)
{
    return tag == RDB_HASH_TIMED ? RDB_HASH_DELAYS : tag;
}

bool rdb_redis_differs(unsigned tag, unsigned version)
{
    return tag == RDB_HASH_TIMED || (tag == RDB_STREAM_2 && version > RDB_VERSION_WRITTEN);
}

static struct span read_plain_string(struct rdb_reader *reader)
{
    return rdb_read_bytes(reader, rdb_read_length(reader));
}

/* Redis has the earliest deadline, and before each field one more than its distance from that, or 0 for none. */
static void write_hash(struct rdb_writer *writer, struct rdb_reader *hash)
{
    uint64_t count = rdb_read_length(hash), earliest_ms = FIELD_DEADLINE_MS_MAX;
    struct rdb_reader ahead = *hash;
    for (uint64_t i = 0; i < count; i++) {
        rdb_skip_string(&ahead);
        rdb_skip_string(&ahead);
        earliest_ms = smaller(earliest_ms, rdb_read_unsigned(&ahead, 8));
    }
    rdb_write_unsigned(writer, earliest_ms, 8);
    rdb_write_length(writer, count);
    for (uint64_t i = 0; i < count; i++) {
        struct span name = read_plain_string(hash), value = read_plain_string(hash);
        uint64_t ms = rdb_read_unsigned(hash, 8);
        rdb_write_length(writer, ms == UINT64_MAX ? 0 : smaller(ms, FIELD_DEADLINE_MS_MAX) - earliest_ms + 1);
        rdb_write_string(writer, name);
        rdb_write_string(writer, value);
    }
}

/* Only the nodes differ (rdb_packer_begin). */
static void write_stream(struct rdb_writer *writer, struct rdb_reader *stream)
{
    uint64_t count = rdb_read_length(stream);
    rdb_write_length(writer, count);
    for (; count > 0; count--) {
        rdb_write_string(writer, read_plain_string(stream));
        struct rdb_pack pack = rdb_pack_open(read_plain_string(stream), PACK_LISTPACK);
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
    rdb_write_bytes(writer, stream->rest);
}

void rdb_redis_write(struct rdb_writer *writer, unsigned tag, struct span value)
{
    (tag == RDB_HASH_TIMED ? write_hash : write_stream)(writer, &(struct rdb_reader){.rest = value});
}
