/* The handles of the cpg calls, and the events that wait in each for cpg_dispatch.
 *
 * A program for libcpg may stay away from cpg_dispatch as long as it likes, so the station's thread copies what happens
 * into an inbox, and the program's threads take it from there. Inboxes have a lock of their own, which is never held
 * while anything else is called: a callback of the program does not hold the station up, nor the other way round. */
#ifndef LOCKSTEP_HOST_REAL_CPG_INBOX_H
#define LOCKSTEP_HOST_REAL_CPG_INBOX_H

#include <pthread.h>
#include <stdbool.h>

#include "lockstep-cpg/corosync/cpg.h"

enum { CPG_INBOX_BYTES_MANY = 2 << 20, CPG_INBOX_BYTES_MAX = 256 << 20 };

enum cpg_event_kind { CPG_EVENT_MESSAGE, CPG_EVENT_VIEW, CPG_EVENT_RING };

struct cpg_event {
    struct cpg_event *next;
    enum cpg_event_kind kind;
    struct cpg_name group;
    struct cpg_address sender;                       /* MESSAGE */
    uint32_t member_count, left_count, joined_count; /* VIEW: addresses in `bytes`; RING: ids, the first alone */
    struct cpg_ring_id ring;
    size_t size;
    _Alignas(max_align_t) unsigned char bytes[];
};

/* A row of events. All zeros is an empty one. */
struct cpg_events {
    struct cpg_event *first, *last;
    size_t bytes;
};

/* Appends one with room for `size` bytes, for the caller to fill; NULL without memory. This function and
 * cpg_inbox_put are called by one thread at a time. */
struct cpg_event *cpg_events_add(struct cpg_events *events, enum cpg_event_kind kind, size_t size);

/* A new handle, which is never that of an earlier one; 0 without memory. `owner` is whatever the caller keeps for it.
 */
cpg_handle_t cpg_inbox_open(const cpg_model_v1_data_t *callbacks, void *context, void *owner);
/* NULL: there is no such handle. */
void *cpg_inbox_owner(cpg_handle_t handle);
/* Takes the events over and wakes who waits. Returns the bytes that wait now. */
size_t cpg_inbox_put(cpg_handle_t handle, struct cpg_events *events);
/* Lets a program that is dispatching catch up, if more than CPG_INBOX_BYTES_MANY wait: for ten milliseconds at most. */
void cpg_inbox_await(cpg_handle_t handle);
/* Behind the events that wait, cpg_dispatch says CS_ERR_LIBRARY. */
void cpg_inbox_break(cpg_handle_t handle);
void cpg_inbox_close(cpg_handle_t handle);

/* Handlers for fork, which takes the lock before and releases it after. In the child each handle gets a descriptor of
 * its own under the old number. That is readable, so that a program which only waits for it calls cpg_dispatch, and the
 * first cpg_dispatch calls `resume`. */
void cpg_inbox_before_fork(void);
void cpg_inbox_in_parent(void);
void cpg_inbox_in_child(void (*resume)(void));
/* The child has a station again, or has broken its handles. */
void cpg_inbox_resumed(void);

#endif
