/* For the host, after the node's memory limit has changed (node/node_memory_limit.h). */
#ifndef LOCKSTEP_FRONT_RESP_CORE_FRONT_RESIZE_H
#define LOCKSTEP_FRONT_RESP_CORE_FRONT_RESIZE_H

struct front;

/* Fits the memory for clients to that limit. */
void front_follow_memory_limit(struct front *front);

#endif
