/* Protobuf's encoding, where protobuf-c alone does not serve.
 *
 * Responses with keys are written straight from the service's answers, with no structs in between. Requests are
 * unpacked by protobuf-c, which recurses and allocates without any limit, so they are measured first. */
#ifndef LOCKSTEP_ETCD_PB_H
#define LOCKSTEP_ETCD_PB_H

#include "base/buffer.h"
#include "front/etcd/chain.h"
#include "proto/rpc.pb-c.h"
#include "service/names/names.h"

/* ---- pb_write.c ---- */

/* Fields that belong at that place of the buffer, but are too long to be copied there. */
struct pb_insert {
    size_t at;
    struct chain *fields;
};

/* Appends to a buffer, and remembers if the heap was full. */
struct pb_writer {
    struct buffer *out;
    bool failed;
    struct pb_insert *inserts;
    uint32_t insert_count, insert_capacity;
};

/* These two leave out a field that is zero or empty. */
void pb_number(struct pb_writer *writer, uint32_t field, int64_t value);
void pb_bytes(struct pb_writer *writer, uint32_t field, struct span bytes);
/* The fields of a nested message stand between these two. */
size_t pb_begin(struct pb_writer *writer, uint32_t field);
void pb_end(struct pb_writer *writer, size_t begun);
/* As field 1, where every response has it. */
void pb_header(struct pb_writer *writer, Etcdserverpb__ResponseHeader header);
void pb_kv(struct pb_writer *writer, uint32_t field, const struct names_kv *kv);

/* A long message is a chain whose blocks never end inside a field, unless that field is a message. */

/* These fields come next. They stay where they are until pb_flush, which is then due. */
void pb_insert(struct pb_writer *writer, struct chain *fields);
/* Outside all nested messages: moves what has been written to the end of the chain. */
void pb_flush(struct pb_writer *writer, struct chain *chain);
/* The same, but only if so many more bytes would make too large a block. */
void pb_flush_before(struct pb_writer *writer, struct chain *chain, size_t size);

/* ---- pb_read.c ---- */

/* The depth admits every Txn that the service would, since each level of it takes two. */
enum { PB_DEPTH_MAX = 2 * NAMES_TXN_OPS_MAX + 8, PB_FIELDS_MAX = 500000 };

enum pb_outcome { PB_READ, PB_MALFORMED, PB_TOO_DEEP, PB_TOO_MANY_FIELDS, PB_NO_MEMORY };

/* An unpacked message and its memory. It must stay in place. */
struct pb_message {
    ProtobufCMessage *message;
    struct heap *heap;
    struct pb_chunk *chunks;
    uint8_t *free, *end;
    _Alignas(16) uint8_t first[2048];
};

/* Takes any bytes. pb_free is due whatever the outcome. */
enum pb_outcome pb_read(struct pb_message *out, struct heap *heap, const ProtobufCMessageDescriptor *descriptor,
                        struct span bytes);
void pb_free(struct pb_message *message);

#endif
