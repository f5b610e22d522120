/* One trace from the journals of several nodes (trace_journal.h), in an order that keeps causality.
 *
 * Journals have gaps, and that of a node that died is gone. So a reception whose sending is in none gets one right
 * before it, which says that it was inferred; and a message counts as lost only where its receiver's journal would
 * have shown it. Else it stays "under way". */
#ifndef LOCKSTEP_LAB_TRACE_MERGE_H
#define LOCKSTEP_LAB_TRACE_MERGE_H

#include "trace/trace.h"

#define TRACE_INFERRED "inferred from its reception"

struct trace_part {
    uint32_t node;
    struct trace trace; /* as journal_read left it */
    int64_t zero_ns;    /* its time at which the whole begins; what is earlier is left out */
};

/* Adds the parts to a trace and finishes it. False: its heap is full. */
bool trace_merge(struct trace *whole, const struct trace_part *parts, uint32_t count);

#endif
