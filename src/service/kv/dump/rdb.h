/* The words of RDB, Redis' format for snapshots and for the payloads of DUMP and FUNCTION DUMP.
 *
 *   length  = 00 and 6 bits | 01 and 14 bits | 0x80 and 32 bits | 0x81 and 64 bits; the highest first
 *   string  = length, bytes | 0xc0, 0xc1 or 0xc2 and an integer of 1, 2 or 4 bytes | 0xc3, length packed, length, LZF
 *   payload = body, u16 version, u64 checksum of both
 *
 * The body of DUMP is a type and its value; that of FUNCTION DUMP is RDB_FUNCTION and a string for each library.
 * Reader and writer remember a failure, so their users ask once. */
#ifndef LOCKSTEP_SERVICE_KV_DUMP_RDB_H
#define LOCKSTEP_SERVICE_KV_DUMP_RDB_H

#include "base/buffer.h"

enum {
    RDB_VERSION_WRITTEN = 10,   /* Redis 7.0 */
    RDB_VERSION_FIELDS = 12,    /* Redis 7.4, whose hash fields can expire */
    RDB_VERSION_IDMP = 13,      /* Redis 8.6 */
    RDB_VERSION_ARRAYS = 14,    /* Redis 8.8 */
    RDB_VERSION_TEMPLATES = 15, /* Redis 8.10, the last that is known of Redis */
    RDB_VERSION_VALKEY = 80,    /* Valkey 9.0 */
    RDB_VERSION_PATHS = 81,     /* Valkey 9.2, the last that is known of Valkey */
    RDB_TRAILER_SIZE = 10,
    RDB_STRING_SIZE_MAX = 512 << 20,
};

#define RDB_ERROR_PAYLOAD "ERR DUMP payload version or checksum are wrong"

/* What a record begins with. */
enum rdb_tag {
    RDB_STRING,
    RDB_LIST,
    RDB_SET,
    RDB_ZSET_TEXT,
    RDB_HASH,
    RDB_ZSET,
    RDB_MODULE_DRAFT,
    RDB_MODULE,
    RDB_HASH_ZIPMAP = 9,
    RDB_LIST_ZIPLIST,
    RDB_SET_INTSET,
    RDB_ZSET_ZIPLIST,
    RDB_HASH_ZIPLIST,
    RDB_LIST_ZIPLISTS,
    RDB_STREAM_1,
    RDB_HASH_LISTPACK,
    RDB_ZSET_LISTPACK,
    RDB_LIST_LISTPACKS,
    RDB_STREAM_2,
    RDB_SET_LISTPACK,
    RDB_STREAM_3,
    /* Hashes whose fields expire. Valkey has only the first, and lays it out differently. Redis wrote the first two in
     * its release candidates of 7.4; the next two are the same with the earliest deadline in front. */
    RDB_HASH_TIMED,
    RDB_HASH_TIMED_LISTPACK_DRAFT,
    RDB_HASH_DELAYS,
    RDB_HASH_TIMED_LISTPACK,
    RDB_STREAM_4,
    RDB_STREAM_5,
    RDB_ARRAY,
    /* Hashes whose names of fields are a *template*. A payload includes it, and a file refers to it.
     *   TEMPLATE = (0, a listpack of names | 1, count, name...), value...       REFERRING = length: id, value...
     * In the forms with LISTPACK, the values are one listpack, which begins with the id. */
    RDB_HASH_TEMPLATE_LISTPACK,
    RDB_HASH_REFERRING_LISTPACK,
    RDB_HASH_TEMPLATE,
    RDB_HASH_REFERRING,
    RDB_PATH_HASH = 23,     /* in Valkey */
    RDB_TEMPLATE = 242,     /* in Redis: id, count, name... */
    RDB_KEY_METADATA = 243, /* in Redis */
    RDB_SLOT_IMPORT = 243,  /* in Valkey */
    RDB_SLOT_SIZES,
    RDB_FUNCTION,
    RDB_FUNCTION_DRAFT,
    RDB_MODULE_DATA,
    RDB_IDLE,
    RDB_FREQUENCY,
    RDB_REMARK,
    RDB_DATABASE_SIZES,
    RDB_DEADLINE_MS,
    RDB_DEADLINE_S,
    RDB_DATABASE,
    RDB_END,
};

/* CRC-64/Jones, continued from `seed`, which is 0 to begin. */
uint64_t rdb_checksum(uint64_t seed, struct span bytes);

static inline bool rdb_version_is_of_valkey(unsigned version)
{
    return version >= RDB_VERSION_VALKEY;
}

static inline bool rdb_version_is_known(unsigned version)
{
    return version <= (rdb_version_is_of_valkey(version) ? RDB_VERSION_PATHS : RDB_VERSION_TEMPLATES);
}

/* True for the versions that RESTORE and FUNCTION RESTORE take only from LEVEL_REDIS_8 on. */
static inline bool rdb_version_is_of_redis_8(unsigned version)
{
    return version > RDB_VERSION_FIELDS && !rdb_version_is_of_valkey(version);
}

static inline bool rdb_includes_template(unsigned tag)
{
    return tag == RDB_HASH_TEMPLATE_LISTPACK || tag == RDB_HASH_TEMPLATE;
}

static inline bool rdb_fields_expire(unsigned tag)
{
    return tag >= RDB_HASH_TIMED && tag <= RDB_HASH_TIMED_LISTPACK;
}

/* After a failure all that is read is zero or empty, and nothing is left. */
struct rdb_reader {
    struct span rest;
    unsigned version;
    bool failed;
    bool cut;              /* it failed for want of bytes */
    bool refuses_overflow; /* of a stream's counters, as RESTORE does below LEVEL_SHARDS */
};

/* Stands before the body of a payload. False when its version or its checksum is wrong. */
bool rdb_open_payload(struct span payload, struct rdb_reader *out);

/* Fails unless that holds. True when nothing has failed. */
bool rdb_require(struct rdb_reader *reader, bool holds);

struct span rdb_read_bytes(struct rdb_reader *reader, uint64_t size);
/* Of 1 to 8 bytes, the lowest first. */
uint64_t rdb_read_unsigned(struct rdb_reader *reader, unsigned size);
int64_t rdb_read_signed(struct rdb_reader *reader, unsigned size);
/* The highest first. */
uint64_t rdb_read_big_endian(struct rdb_reader *reader, unsigned size);
uint64_t rdb_read_length(struct rdb_reader *reader);
/* It lies in what is read or else in `scratch`, which is overwritten; it is at most 88 times as long as it was there.
 */
struct span rdb_read_string(struct rdb_reader *reader, struct buffer *scratch);
/* Passes over a string without unpacking it. */
void rdb_skip_string(struct rdb_reader *reader);
/* The bytes that the next string takes in the scratch if it is packed; else 0. */
uint64_t rdb_unpacked_size(struct rdb_reader reader);

struct rdb_writer {
    struct buffer *out; /* appended to; NULL: bytes are only counted */
    size_t counted;     /* so many */
    size_t size_max;    /* of `out`, unless 0; from there on all is only counted */
    bool failed;        /* its heap was full */
};

/* Where the next byte goes. */
static inline size_t rdb_write_position(const struct rdb_writer *writer)
{
    return writer->out != NULL ? writer->out->size : writer->counted;
}

void rdb_write_bytes(struct rdb_writer *writer, struct span bytes);
void rdb_write_unsigned(struct rdb_writer *writer, uint64_t number, unsigned size);
void rdb_write_big_endian(struct rdb_writer *writer, uint64_t number, unsigned size);
void rdb_write_length(struct rdb_writer *writer, uint64_t length);
/* For a length below 2^32 that is known later: the first returns the place behind it, which the second takes. */
size_t rdb_write_length_later(struct rdb_writer *writer);
void rdb_write_length_at(struct rdb_writer *writer, size_t behind, uint64_t length);
/* Never packed: what LZF makes of it differs between builds, and members must agree on answers. */
void rdb_write_string(struct rdb_writer *writer, struct span string);
/* Makes a payload of what the buffer holds from `begin` on. */
void rdb_write_trailer(struct rdb_writer *writer, size_t begin, unsigned version);

#endif
