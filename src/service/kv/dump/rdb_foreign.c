/* Names and passes over what lockstep cannot hold (rdb_foreign.h). */
#include "service/kv/dump/rdb_foreign.h"

/* An id is nine letters of six bits each, before ten bits of a version. */
const char *rdb_module_name(struct rdb_reader reader, char out[RDB_MODULE_NAME_SIZE])
{
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    uint64_t id = rdb_read_length(&reader);
    for (unsigned i = 0; i < RDB_MODULE_NAME_SIZE - 1; i++)
        out[i] = letters[id >> (58 - 6 * i) & 63];
    out[RDB_MODULE_NAME_SIZE - 1] = '\0';
    return out;
}

enum rdb_foreign rdb_foreign_of(unsigned tag, struct rdb_reader reader)
{
    char name[RDB_MODULE_NAME_SIZE];
    if (tag == RDB_ARRAY && reader.version >= RDB_VERSION_ARRAYS && !rdb_version_is_of_valkey(reader.version))
        return FOREIGN_ARRAY;
    if (tag == RDB_PATH_HASH && reader.version >= RDB_VERSION_PATHS)
        return FOREIGN_PATH_HASH;
    if (tag != RDB_MODULE && tag != RDB_MODULE_DRAFT)
        return FOREIGN_NOT;
    return memcmp(rdb_module_name(reader, name), "vectorset", sizeof name) == 0 ? FOREIGN_VECTOR_SET : FOREIGN_MODULE;
}

static void skip_items(struct rdb_reader *reader)
{
    enum { END, SIGNED, UNSIGNED, FLOAT, DOUBLE, STRING };
    for (uint64_t kind; (kind = rdb_read_length(reader)) != END && rdb_require(reader, kind <= STRING);) {
        if (kind == STRING)
            rdb_skip_string(reader);
        else if (kind >= FLOAT)
            (void)rdb_read_bytes(reader, kind == FLOAT ? 4 : 8);
        else
            (void)rdb_read_length(reader);
    }
}

static void skip_array(struct rdb_reader *reader)
{
    enum { STRING, INTEGER, DOUBLE, SHORT_STRING };
    uint64_t count = rdb_read_length(reader);
    if (rdb_read_length(reader) != 0)
        (void)rdb_read_length(reader);
    for (; count > 0 && !reader->failed; count--) {
        (void)rdb_read_length(reader);
        uint64_t kind = rdb_read_length(reader);
        if (kind == INTEGER || kind == DOUBLE)
            (void)rdb_read_bytes(reader, 8);
        else if (rdb_require(reader, kind == STRING || kind == SHORT_STRING))
            rdb_skip_string(reader);
    }
}

static void skip_path_hash(struct rdb_reader *reader)
{
    for (uint64_t paths = rdb_read_length(reader); paths > 0 && !reader->failed; paths--) {
        rdb_skip_string(reader);
        for (uint64_t fields = rdb_read_length(reader); fields > 0 && !reader->failed; fields--) {
            rdb_skip_string(reader);
            rdb_skip_string(reader);
        }
    }
}

void rdb_skip_foreign(struct rdb_reader *reader, unsigned tag)
{
    if (tag == RDB_ARRAY) {
        skip_array(reader);
    } else if (tag == RDB_PATH_HASH) {
        skip_path_hash(reader);
    } else if (rdb_require(reader, tag != RDB_MODULE_DRAFT)) {
        (void)rdb_read_length(reader);
        skip_items(reader);
    }
}

bool rdb_skip_key_metadata(struct rdb_reader *reader)
{
    enum { MAY_BE_IGNORED = 1 };
    bool needed = false;
    for (uint64_t left = rdb_read_length(reader); left > 0 && !reader->failed; left--) {
        needed |= (rdb_read_unsigned(reader, 4) & MAY_BE_IGNORED) == 0;
        skip_items(reader);
    }
    return needed && !reader->failed;
}
