/* Writing protobuf (pb.h). */
#include "base/array.h"
#include "front/etcd/pb.h"

enum { BLOCK_BYTES = 64 << 10 };
enum { VARINT_SIZE_MAX = 10, HEAD_SIZE_MAX = 2 * VARINT_SIZE_MAX, WIRE_VARINT = 0, WIRE_SIZED = 2 };

static size_t varint_size(uint64_t value)
{
    return (size_t)(70 - __builtin_clzll(value | 1)) / 7;
}

static uint8_t *put_varint(uint8_t *at, uint64_t value)
{
    for (; value >= 0x80; value >>= 7)
        *at++ = (uint8_t)(value | 0x80);
    *at++ = (uint8_t)value;
    return at;
}

/* Appends a tag and a varint, and reserves `extra` bytes behind them. */
static bool put_head(struct pb_writer *writer, uint32_t tag, uint64_t value, size_t extra)
{
    uint8_t *at = writer->failed ? NULL : buffer_grow(writer->out, HEAD_SIZE_MAX + extra);
    writer->failed = at == NULL;
    if (at != NULL)
        writer->out->size = (size_t)(put_varint(put_varint(at, tag), value) - writer->out->data);
    return at != NULL;
}

void pb_number(struct pb_writer *writer, uint32_t field, int64_t value)
{
    if (value != 0)
        (void)put_head(writer, field << 3 | WIRE_VARINT, (uint64_t)value, 0);
}

void pb_bytes(struct pb_writer *writer, uint32_t field, struct span bytes)
{
    if (bytes.size == 0 || !put_head(writer, field << 3 | WIRE_SIZED, bytes.size, bytes.size))
        return;
    memcpy(writer->out->data + writer->out->size, bytes.data, bytes.size);
    writer->out->size += bytes.size;
}

size_t pb_begin(struct pb_writer *writer, uint32_t field)
{
    (void)put_head(writer, field << 3 | WIRE_SIZED, 0, 0);
    return writer->out->size;
}

/* One byte was left for the size. A larger message moves up. */
void pb_end(struct pb_writer *writer, size_t begun)
{
    struct buffer *out = writer->out;
    size_t written = out->size - begun, size = written;
    uint32_t first = writer->insert_count;
    for (; first > 0 && writer->inserts[first - 1].at >= begun; first--)
        size += writer->inserts[first - 1].fields->size;
    size_t more = varint_size(size) - 1;
    writer->failed = writer->failed || buffer_grow(out, more) == NULL;
    if (writer->failed)
        return;
    if (more > 0)
        memmove(out->data + begun + more, out->data + begun, written);
    for (; first < writer->insert_count; first++)
        writer->inserts[first].at += more;
    (void)put_varint(out->data + begun - 1, size);
}

void pb_insert(struct pb_writer *writer, struct chain *fields)
{
    const struct pb_insert insert = {writer->out->size, fields};
    writer->failed = writer->failed || !array_append(writer->out->heap, &writer->inserts, &writer->insert_count,
                                                     &writer->insert_capacity, insert);
}

void pb_flush(struct pb_writer *writer, struct chain *chain)
{
    size_t at = 0;
    for (uint32_t i = 0; i <= writer->insert_count && !writer->failed; i++) {
        size_t end = i < writer->insert_count ? writer->inserts[i].at : writer->out->size;
        writer->failed = end > at && !chain_append(chain, span_of(writer->out->data + at, end - at));
        if (i < writer->insert_count)
            chain_join(chain, writer->inserts[i].fields);
        at = end;
    }
    heap_free(writer->out->heap, writer->inserts);
    buffer_clear(writer->out);
    *writer = (struct pb_writer){.out = writer->out, .failed = writer->failed};
}

void pb_flush_before(struct pb_writer *writer, struct chain *chain, size_t size)
{
    if (writer->out->size + size > BLOCK_BYTES)
        pb_flush(writer, chain);
}

void pb_header(struct pb_writer *writer, Etcdserverpb__ResponseHeader header)
{
    size_t begun = pb_begin(writer, 1);
    pb_number(writer, 1, (int64_t)header.cluster_id);
    pb_number(writer, 2, (int64_t)header.member_id);
    pb_number(writer, 3, header.revision);
    pb_number(writer, 4, (int64_t)header.raft_term);
    pb_end(writer, begun);
}

static size_t number_size(int64_t value)
{
    return value != 0 ? 1 + varint_size((uint64_t)value) : 0;
}

static size_t bytes_size(struct span bytes)
{
    return number_size((int64_t)bytes.size) + bytes.size;
}

void pb_kv(struct pb_writer *writer, uint32_t field, const struct names_kv *kv)
{
    size_t size = bytes_size(kv->key) + number_size(kv->create_revision) + number_size(kv->mod_revision) +
                  number_size(kv->version) + bytes_size(kv->value) + number_size(kv->lease);
    (void)put_head(writer, field << 3 | WIRE_SIZED, size, size);
    pb_bytes(writer, 1, kv->key);
    pb_number(writer, 2, kv->create_revision);
    pb_number(writer, 3, kv->mod_revision);
    pb_number(writer, 4, kv->version);
    pb_bytes(writer, 5, kv->value);
    pb_number(writer, 6, kv->lease);
}
