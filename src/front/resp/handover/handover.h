/* Connections that outlive their process: one front comes to rest and packs them, the next one unpacks them.
 *
 *     handover_leave.c     coming to rest; handover_again.c takes back the commands that wait
 *     handover_pack.c      the format, and what is packed of the front; handover_record.c of each connection
 *     handover_arrive.c    going on
 *
 * No request crosses over: each is answered before packing, or is still unexecuted input, so it executes once.
 * Listeners miss nothing: the next node delivers what lies behind the packed index of each group, or they are closed.
 */
#ifndef LOCKSTEP_FRONT_HANDOVER_H
#define LOCKSTEP_FRONT_HANDOVER_H

#include "front/resp/core/front.h"

enum { HANDOVER_FORMAT = 1 };

/* From now on no command begins. */
void handover_leave(struct front *front);
/* All that had begun is answered, or taken back. */
bool handover_rests(const struct front *front);
/* Has a change for all shards yet to reach some of them? Any stop should wait for that, even if its client is gone. */
bool handover_has_partial_change(const struct front *front);

/* How a host names its connections, by numbers that are not 0. */
struct handover_host {
    void *context;
    uint64_t (*name)(void *context, struct connection *connection); /* 0: it stays behind */
    struct connection *(*accept)(void *context, uint64_t name);     /* by front_accept; NULL: it is gone */
};

/* After the last turn. Connections that are not at rest stay behind. False when the heap is full. */
bool handover_pack(struct front *front, const struct handover_host *host, struct buffer *out);
/* Before the first turn. NULL, or why no connection was taken. */
const char *handover_unpack(struct front *front, const struct handover_host *host, struct span bytes);
/* Unpacked connections wait for the node to be as far as the one before it was. */
bool handover_arrives(const struct front *front);

#endif
