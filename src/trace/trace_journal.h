/* The journal of a running node: what its members did in the last minutes, in bounded memory and at a bounded cost.
 *
 * A recording must be replayed from the node's start, so its beginning cannot be dropped. A journal holds the words of
 * a trace instead, in pages that stand alone: u32 size, u32 packed size, and a stored trace (trace_store.h) packed by
 * LZF. Its times are the node's monotone ones. It has sizes of commands, never their bytes.
 *
 * Of a busy member it takes the first steps of each second of the group's time, which all members share, and more from
 * where something unusual happens. When many groups are busy, all but `default` stop earlier. A note JOURNAL_GAP says
 * where it stops. */
#ifndef LOCKSTEP_LAB_TRACE_JOURNAL_H
#define LOCKSTEP_LAB_TRACE_JOURNAL_H

#include "base/buffer.h"
#include "trace/trace.h"

#define JOURNAL_GAP "busy: only the start of each second, and what is unusual, is kept"

enum {
    JOURNAL_SECONDS_MAX = 600,
    JOURNAL_BYTES_MAX = 4 << 20,   /* of all pages */
    JOURNAL_HEAP_BYTES = 12 << 20, /* that it needs */
    JOURNAL_STEPS_A_SECOND = 160,  /* of one of three members */
    JOURNAL_STEPS_FURTHER = 40,    /* for each further member, which answers heartbeats too */
    JOURNAL_EXTENSIONS_MAX = 4,    /* by as many again, in a second */
    JOURNAL_STEPS_OF_ALL = 640,    /* in a second; after those, only `default` and groups in trouble go on */
};

struct journal;

/* Finds a member and its specification, which are used during the present step only. NULL: there is none. */
typedef const void *journal_member_of(void *context, uint32_t group, const struct group_spec **spec);

/* It ends with its heap. NULL: there is no room. */
struct journal *journal_create(struct heap *heap, uint32_t node, journal_member_of *member_of, void *context);

/* Each step, as a node's observer hears it. The event is borrowed until journal_stepped. */
void journal_event(struct journal *journal, uint32_t group, const struct event *event);
void journal_effect(struct journal *journal, const struct effect *effect);
void journal_stepped(struct journal *journal);

/* Appends the group's pages that end after `since_ns`. Not within a step. False: `out` has no room. */
bool journal_pages(struct journal *journal, uint32_t group, int64_t since_ns, struct buffer *out);
/* Adds pages from anywhere to a trace. 0, ERROR_INVALID, or ERROR_NO_MEMORY. */
int journal_read(struct trace *trace, struct span pages);

#endif
