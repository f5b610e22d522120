/* A *line* is an ordered stream in each direction between two nodes, for parts. It carries *units*, which are lists of
 * records. Its owner sends it in numbered pieces. Any loss breaks the line, and its owner then opens another. */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_LINE_H
#define LOCKSTEP_NODE_KERNEL_NODE_LINE_H

#include "base/buffer.h"

struct node;

/* The owner of a line gives the fields their meaning. */
struct line_record {
    uint32_t kind, flags, who;
    uint64_t index;
    uint64_t number, value;
    struct span bytes;
};

struct line {
    uint64_t number; /* 0: there is none */
    uint64_t sent, received;
    struct buffer out, in; /* units: u32 size, records */
    size_t out_at, in_at;
    size_t unit_at; /* where the records of the open unit begin in `out`; 0: none is open */
};

void line_record_append(struct buffer *out, const struct line_record *record);
bool line_record_next(struct span *rest, struct line_record *out);
void line_reset(struct line *line, struct heap *heap, uint64_t number);
/* Adds a record to the open unit, or opens one. */
void line_add(struct line *line, const struct line_record *record);
void line_end_unit(struct line *line);
/* Are there bytes to send, for which that node's connection has room? */
bool line_can_send(const struct line *line, const struct node *node, uint32_t to);
/* The next piece, which counts as sent when line_sent is called. */
struct span line_piece(const struct line *line);
void line_sent(struct line *line, size_t size);
/* False: an earlier piece is missing. */
bool line_receive(struct line *line, uint64_t sequence, struct span piece);
/* The first unit that has not been taken, if it is whole. */
bool line_unit(const struct line *line, struct span *out);
void line_take(struct line *line, struct span unit);

#endif
