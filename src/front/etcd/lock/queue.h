/* The queue that stands behind a lock and an election. It is the one that etcd's clients build for themselves, so both
 * kinds of contenders may wait in one queue.
 *
 * A contender puts the key NAME/LEASE under its lease, with the lease's ID in hexadecimal. The key that was created
 * first under NAME/ has the lock, or leads. Each contender waits until no older key is left. */
#ifndef LOCKSTEP_ETCD_LOCK_QUEUE_H
#define LOCKSTEP_ETCD_LOCK_QUEUE_H

#include "front/etcd/etcd_call.h"

/* Sends the response that tells of the first key in a queue, as it is at that revision. The key may lack its value
 * unless the call only looks. */
typedef void queue_told(struct etcd_call *call, struct span name, const struct names_kv *first, int64_t revision);

/* Enters the queue, and tells when the call's own key is the first. A lease of 0 stands for a new one of 60 seconds. If
 * the call ends before then, its key is deleted. `expired` is the error for a key that goes while it waits. */
void queue_enter(struct etcd_call *call, struct span name, int64_t lease, struct span value, queue_told *told,
                 const char *expired);
/* Tells of the first key now. If the method streams, it does so again after each change, as fast as the client reads;
 * if not, an empty queue is an error. */
void queue_look(struct etcd_call *call, struct span name, queue_told *told);

/* For the table of a method that uses one of these. */
void queue_resume(struct etcd_call *call);
void queue_end(struct etcd_call *call);

#endif
