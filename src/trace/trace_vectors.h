/* Vector timestamps of a finished trace: before two steps one happened, or neither, and the vectors tell.
 *
 * Each step counts up its own line's component; a reception first takes the maximum with the vector of the step that
 * sent the message. A mark has the vector of its line as it stands, and does not count. Sources: Mattern, "Virtual time
 * and global states of distributed systems", 1988, section 4; Fidge, "Timestamps in message-passing systems", 1988. */
#ifndef LOCKSTEP_LAB_TRACE_VECTORS_H
#define LOCKSTEP_LAB_TRACE_VECTORS_H

#include "trace/trace.h"

struct trace_vectors {
    struct heap *heap;
    uint32_t *counts; /* item by item, `lines` components each */
    uint32_t lines;
};

/* Computes all of them: 4 bytes for each item and line. False: the heap has no room for that. */
bool trace_vectors_make(struct trace_vectors *vectors, const struct trace *trace);

/* The same with other events and messages than all: `count` says what an item is. Only a step that has an arrow may be
 * a reception. An item that is no event has the vector of its line as it stands. */
enum trace_count { TRACE_NO_EVENT, TRACE_LOCAL_EVENT, TRACE_RECEPTION };
bool trace_vectors_make_by(struct trace_vectors *vectors, const struct trace *trace,
                           enum trace_count (*count)(const void *context, uint32_t item), const void *context);
/* What trace_vectors_make takes an item of that trace for. */
enum trace_count trace_count_step(const void *trace, uint32_t item);

void trace_vectors_free(struct trace_vectors *vectors);

static inline const uint32_t *trace_vector(const struct trace_vectors *vectors, uint32_t item)
{
    return vectors->counts + (size_t)item * vectors->lines;
}

#endif
