/* A value of RDB, in whichever encoding, as a sequence of parts: RESTORE builds a value of them, an import commands.
 *
 * All is checked here but what takes a memory of the parts: that no name comes twice, and that there is any. */
#ifndef LOCKSTEP_SERVICE_KV_DUMP_RDB_VALUE_H
#define LOCKSTEP_SERVICE_KV_DUMP_RDB_VALUE_H

#include "service/kv/dump/rdb.h"
#include "service/kv/store/kv_entry.h"
#include "service/kv/types/stream/kv_stream.h"

enum rdb_part_kind {
    PART_STRING,  /* name: all of it */
    PART_ELEMENT, /* name */
    PART_MEMBER,  /* name */
    PART_SCORED,  /* name, score */
    PART_FIELD,   /* name, value, deadline_ms */
    /* A stream is its entries, its head, then each group with each consumer with what is pending there, and with its
     * released entries. If it knows idempotent producers, PART_IDMP stands before and behind their iids. */
    PART_ENTRY, /* id; value: the fields, as arguments of a command */
    PART_HEAD,
    PART_GROUP,    /* name, group */
    PART_CONSUMER, /* name, consumer */
    PART_PENDING,
    PART_RELEASED, /* pending */
    PART_IDMP,
    PART_IID, /* name: the producer; value: the iid; id */
};

/* Valid during the visit. */
struct rdb_part {
    enum rdb_part_kind kind;
    struct span name, value;
    union {
        double score;
        int64_t deadline_ms;
        struct stream_id id;
        struct stream_head head;
        struct stream_group group;
        struct stream_consumer consumer;
        struct stream_pending pending;
        struct stream_idmp idmp;
    };
};

/* A function that returns false makes the reading fail. */
struct rdb_visitor {
    bool (*visit)(void *context, const struct rdb_part *part);
    bool (*afford)(void *context, uint64_t bytes); /* is asked before they are taken from the heap; may be NULL */
    void *context;
    struct heap *heap;
};

/* TYPE_COUNT for a tag that begins no value that is known in that version. */
enum kv_type rdb_type_of(unsigned tag, unsigned version);

/* Reads the value of that tag. False when the reader has failed. */
bool rdb_read_value(struct rdb_reader *reader, unsigned tag, const struct rdb_visitor *visitor);

/* --- between rdb_value.c and rdb_stream_read.c --- */

struct rdb_reading {
    struct rdb_reader *reader;
    const struct rdb_visitor *visitor;
    unsigned tag;
    struct buffer first, second; /* scratch */
};

bool rdb_reading_afford(struct rdb_reading *reading, uint64_t bytes);
struct span rdb_reading_string(struct rdb_reading *reading, struct buffer *scratch);
/* Unless something has failed. */
void rdb_reading_visit(struct rdb_reading *reading, const struct rdb_part *part);

#endif
