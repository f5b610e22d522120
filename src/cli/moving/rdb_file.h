/* An RDB file, record by record: "REDIS" and four digits or "VALKEY" and three, records that begin with a tag (rdb.h),
 * RDB_END, and from version 5 on a checksum, or 0. It is mapped, and what has been read is given back. */
#ifndef LOCKSTEP_CLI_MOVING_RDB_FILE_H
#define LOCKSTEP_CLI_MOVING_RDB_FILE_H

#include "cli/moving/moving.h"
#include "service/kv/dump/rdb_value.h"
#include "service/kv/kv.h"

/* A key, or with RDB_FUNCTION a library, whose code is the name. */
struct rdb_record {
    unsigned tag, version;
    struct span name, value;
    int64_t db, deadline_ms;
    int64_t idle_s, frequency; /* -1: not known */
};

struct rdb_file {
    int64_t keys[KV_DATABASES], key_count, libraries;
    int64_t stream_db; /* that a replica's writes go to until they say another */

    const char *name;
    struct span bytes;
    struct rdb_reader reader;
    struct buffer scratch;
    int64_t db;
    bool checked;
    size_t passed; /* bytes that are summed and given back */
    uint64_t checksum;
};

/* Reads all of it once, to check and to count. Takes over the descriptor, which may be a pipe's. */
void rdb_file_open(struct rdb_file *file, const char *name, int descriptor);
/* Valid until the next; false at the end. */
bool rdb_file_next(struct rdb_file *file, struct rdb_record *out);
void rdb_file_close(struct rdb_file *file);

#endif
