/* Lines and their records (node_line.h).
 *
 * A line is cut into pieces that fit a frame, because a larger message would be overtaken by the smaller ones behind
 * it. Pieces are laid out only while little waits for the peer, so that heartbeats do not wait for a large value. */
#include "node/kernel/node_line.h"

#include <string.h>

#include "base/panic.h"
#include "node/kernel/node_internal.h"

enum { PIECE_BYTES = 60 << 10, UNSENT_BYTES_MAX = 1 << 20, KEPT_BYTES_MAX = 64 << 10 };
enum { UNIT_HEAD_SIZE = 8, RECORD_HEAD_SIZE = 40 };

/* ---- records ---- */

void line_record_append(struct buffer *out, const struct line_record *record)
{
    uint8_t *at = buffer_grow(out, RECORD_HEAD_SIZE + record->bytes.size);
    invariant(at != NULL, "a record of a line has room in the node's heap");
    store_u32(at, record->kind);
    store_u32(at + 4, record->flags);
    store_u32(at + 8, record->who);
    store_u32(at + 12, (uint32_t)record->bytes.size);
    store_u64(at + 16, record->index);
    store_u64(at + 24, record->number);
    store_u64(at + 32, record->value);
    if (record->bytes.size > 0)
        memcpy(at + RECORD_HEAD_SIZE, record->bytes.data, record->bytes.size);
}

bool line_record_next(struct span *rest, struct line_record *out)
{
    const uint8_t *at = span_take(rest, RECORD_HEAD_SIZE);
    if (at == NULL || load_u32(at + 12) > rest->size)
        return false;
    *out = (struct line_record){.kind = load_u32(at),
                                .flags = load_u32(at + 4),
                                .who = load_u32(at + 8),
                                .index = load_u64(at + 16),
                                .number = load_u64(at + 24),
                                .value = load_u64(at + 32),
                                .bytes = span_of(rest->data, load_u32(at + 12))};
    (void)span_take(rest, out->bytes.size);
    return true;
}

/* ---- lines ---- */

void line_reset(struct line *line, struct heap *heap, uint64_t number)
{
    if (line->out.heap != NULL) {
        buffer_free(&line->out);
        buffer_free(&line->in);
    }
    *line = (struct line){.number = number, .out.heap = heap, .in.heap = heap};
}

void line_add(struct line *line, const struct line_record *record)
{
    if (line->unit_at == 0) {
        invariant(buffer_grow(&line->out, UNIT_HEAD_SIZE) != NULL, "a unit has room in the node's heap");
        line->unit_at = line->out.size;
    }
    line_record_append(&line->out, record);
}

void line_end_unit(struct line *line)
{
    if (line->unit_at != 0)
        store_u64(line->out.data + line->unit_at - UNIT_HEAD_SIZE, line->out.size - line->unit_at);
    line->unit_at = 0;
}

bool line_can_send(const struct line *line, const struct node *node, uint32_t to)
{
    if (line->out_at == line->out.size)
        return false;
    const struct peer *peer = node_peer_of(node, to);
    return peer == NULL || peer->out.size - peer->out_sent < UNSENT_BYTES_MAX;
}

struct span line_piece(const struct line *line)
{
    size_t left = line->out.size - line->out_at;
    return left == 0 ? (struct span){0}
                     : span_of(line->out.data + line->out_at, left < PIECE_BYTES ? left : PIECE_BYTES);
}

static void consume(struct buffer *buffer, size_t *at, size_t size)
{
    *at += size;
    if (*at == 0 || *at < buffer->size / 2)
        return;
    buffer_consume(buffer, *at);
    *at = 0;
    if (buffer->size == 0 && buffer->capacity > KEPT_BYTES_MAX)
        buffer_free(buffer);
}

void line_sent(struct line *line, size_t size)
{
    line->sent++;
    consume(&line->out, &line->out_at, size);
}

bool line_receive(struct line *line, uint64_t sequence, struct span piece)
{
    if (sequence != line->received)
        return sequence < line->received;
    line->received++;
    return piece.size == 0 || buffer_append(&line->in, piece.data, piece.size);
}

bool line_unit(const struct line *line, struct span *out)
{
    size_t left = line->in.size - line->in_at;
    if (left < UNIT_HEAD_SIZE || load_u64(line->in.data + line->in_at) > left - UNIT_HEAD_SIZE)
        return false;
    *out = span_of(line->in.data + line->in_at + UNIT_HEAD_SIZE, load_u64(line->in.data + line->in_at));
    return true;
}

void line_take(struct line *line, struct span unit)
{
    consume(&line->in, &line->in_at, UNIT_HEAD_SIZE + unit.size);
}
