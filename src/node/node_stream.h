/* The stream of a group: its last checkpoint, then what was delivered since, whatever the protocol and through all
 * successions. It fills learners, and it is the archive of backups.
 *
 *   deliveries = (u64 index, i64 agreed time, u32 size, bundle)...
 *
 * They follow each other without a gap; a bundle without commands takes one index. Only groups that order by quorums
 * have a stream. */
#ifndef LOCKSTEP_NODE_NODE_STREAM_H
#define LOCKSTEP_NODE_NODE_STREAM_H

#include "node/node.h"

enum { STREAM_HEAD_SIZE = 20, STREAM_HOLD_S = 10 };

struct stream_delivery {
    uint64_t index, last; /* of its first and last command */
    int64_t time_ns;
    struct span bundle, whole;
};
/* Takes one from the front of any bytes. False: at the end, or malformed. */
bool stream_next(struct span *rest, struct stream_delivery *out);

/* Appends the deliveries behind the state at index `after`, until `out` has `bytes` or all are there; with 0 bytes
 * none. They are kept for STREAM_HOLD_S from now, beyond checkpoints, unless disk or memory are short. 0;
 * ERROR_NOT_FOUND: they are gone, begin with the last checkpoint; ERROR_NO_MEMORY. */
int node_stream_read(struct node *node, uint32_t group, uint64_t after, size_t bytes, struct buffer *out);

#endif
