/* How the front keeps memory for the clients that read their responses and finish their requests.
 *
 * Any connection may be given one response of any size, since nothing tells beforehand whether its client will read. So
 * limits for each connection cannot bound what thousands hold together. Instead the last eighth of the heap is kept for
 * requests and tiny responses, and memory is won back by closing the connections that have stopped reading.
 * Requests are treated alike: the last sixteenth is kept from large ones that are not whole yet, and connections that
 * have stopped in the middle of them are closed. A stream that has sent only headers counts as such a request.
 *
 * A stream that lasts, such as a watch, may rightly be silent for days, so it is never closed for that. Instead all
 * such streams together get a quarter of the heap, and beyond that each connection still gets a few. */
#ifndef LOCKSTEP_ETCD_ETCD_MEMORY_H
#define LOCKSTEP_ETCD_ETCD_MEMORY_H

#include "front/etcd/etcd_front.h"

enum { ETCD_TINY_RESPONSE_BYTES = 1 << 10 }; /* never refused, since its call takes about as much anyway */

/* Memory is short while more of the heap than this is in use. */
static inline size_t etcd_memory_short_bytes(const struct etcd_front *front)
{
    return heap_size(front->access.heap) / 4 * 3;
}

/* Before each response of that size. False: it must be dropped. */
bool etcd_memory_admits(struct etcd_call *call, size_t size);
/* While a long response is put together, and has reached that size. False: the call has been finished. */
bool etcd_memory_admits_long(struct etcd_call *call, size_t size);
/* Whenever what the connection holds for its client has changed; `sent` bytes of it have left. */
void etcd_memory_note(struct etcd_connection *connection, size_t sent);
/* When a request that is not whole needs more memory. False: it must be refused. */
bool etcd_memory_admits_more(struct etcd_connection *connection);
/* Whenever the connection's `unfinished` has changed, or `received` bytes of requests have come. */
void etcd_memory_note_requests(struct etcd_connection *connection, size_t received);
/* Counts the memory of a new stream that lasts, until it is given back. False: the stream must be refused. */
bool etcd_memory_take_lasting(struct etcd_connection *connection, size_t size);
void etcd_memory_give_lasting(struct etcd_connection *connection, size_t size);
/* While memory is short, closes the connections that have stopped reading or sending. Their output is dropped. */
void etcd_memory_turn(struct etcd_front *front);
int64_t etcd_memory_next_ns(const struct etcd_front *front);

#endif
