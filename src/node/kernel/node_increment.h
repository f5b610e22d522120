/* Incremental checkpoints, for the rest of the kernel. node_increment.c says when a checkpoint is one. */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_INCREMENT_H
#define LOCKSTEP_NODE_KERNEL_NODE_INCREMENT_H

#include <stdbool.h>

struct member;

/* The steps of writing any checkpoint, in their order: before its file is begun; to freeze the service's state; after
 * the service's last piece (false: no memory now); and when the file is durable. */
void member_increment_choose(struct member *member);
void member_increment_begin(struct member *member);
bool member_increment_close(struct member *member);
void member_increment_saved(struct member *member);

/* The service's state is replaced, or the member goes. No increment may be under way. */
void member_increments_end(struct member *member);

#endif
