/* An RDB file, record by record: "REDIS" and four digits or "VALKEY" and three, records that begin with a tag (rdb.h),
 * RDB_END, and from version 5 on a checksum, or 0. In an append-only file, commands may follow. */
#ifndef LOCKSTEP_CLI_MOVING_RDB_FILE_H
#define LOCKSTEP_CLI_MOVING_RDB_FILE_H

#include "base/map.h"
#include "tools/common/moving.h"
#include "service/kv/dump/rdb_value.h"
#include "service/kv/kv.h"

/* A key, or a library of functions, whose code is then the name. */
struct rdb_record {
    unsigned tag, version;
    struct span name, value;
    int64_t db, deadline_ms;
    int64_t idle_s, frequency; /* -1: not known */
    /* A part is what one command must carry whole, such as a field with its value, or an entry. A string has none. */
    size_t word_size_max, part_size_max, entry_words_max;
    size_t string_size;   /* of a string, unpacked */
    struct span groups;   /* the end of a stream's value, with its consumer groups and iids */
    char unsupported[64]; /* why lockstep cannot take it (unsupported.h); empty: it can */
};

static inline bool rdb_record_is_library(const struct rdb_record *record)
{
    return record->tag == RDB_FUNCTION || record->tag == RDB_FUNCTION_DRAFT;
}

struct rdb_file {
    int64_t stream_db;     /* that a replica's writes go to until they say another */
    int64_t saved_s;       /* since 1970; 0: it does not say */
    bool begins_aof;       /* it says that it is the beginning of an append-only file */
    int64_t metadata_keys; /* to which modules have attached data */

    const char *name;
    struct span bytes;
    struct rdb_reader reader;
    struct buffer scratch;
    struct map templates;         /* from their ids to their places in `template_names` */
    struct buffer template_names; /* struct span: a count and so many strings, in the file */
    struct buffer included;       /* the last value that has referred to a template, with that included */
    int64_t db;
    bool again; /* this is the second reading, which tells of what it passes over */
    size_t summed, released;
    uint64_t checksum;
};

/* When the dump was begun, in seconds since 1970. 0 if the bytes do not say that. */
int64_t rdb_file_saved_s(struct span bytes);

/* The bytes are from moving_map. */
void rdb_file_open(struct rdb_file *file, const char *name, struct span bytes);
/* Valid until the next; false at the end. */
bool rdb_file_next(struct rdb_file *file, struct rdb_record *out);
/* How many bytes have been read. After the last record, this is the size of the snapshot. */
size_t rdb_file_position(const struct rdb_file *file);
void rdb_file_rewind(struct rdb_file *file);
void rdb_file_close(struct rdb_file *file);

/* Fills in the tag, the value and what follows from them, from a payload of DUMP. False if it is damaged or too new. */
bool rdb_record_of_payload(struct span payload, struct rdb_record *record);

#endif
