/* What the files that work on a node's own requests call of each other. Private to them.
 *     node_request.c  numbering requests, and laying them out in bundles
 *     node_hand_in.c  handing the bundles to the member, and again
 *     node_answer.c   their answers
 *     node_count.c    the requests behind WAIT
 *     node_tick.c     a service's ticks */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_LANE_H
#define LOCKSTEP_NODE_KERNEL_NODE_LANE_H

#include "node/kernel/node_internal.h"

enum { AGAIN_DELAY_MS = 10 }; /* before something that was given back or refused is handed in again */

extern const char lane_dropped_refused[];

/* How long the requests in a bundle of that size wait for their answers. */
int64_t node_bundle_timeout_ns(const struct node *node, size_t size);

/* How many bytes of a lane's large bundles may be under way at a time, unless they are a single request. */
uint64_t node_under_way_bytes_max(const struct node *node);

/* The admitted bytes from which on clients' updates have to wait (node_admission.c). */
uint64_t member_admission_bytes(const struct member *member);
/* Sets node.admitted_bytes anew, at the end of a turn. */
void node_count_admitted(struct node *node);
/* How long the lane waits for an answer before it hands its bundles in again. */
int64_t lane_patience_ns(const struct member *member, const struct lane *lane);

/* A record that ends in these bytes has got that position in the log. They may be a bundle of this node. */
void member_note_stored(struct member *member, struct span tail, uint64_t position);

/* Its window has a free place. Reads that await their order have the first claim to it (node_request_room). */
bool lane_has_room(const struct member *member, const struct lane *lane);
/* Turns the unanswered reads into updates, oldest first. Those that find no room set `awaits_order`. */
void member_order_reads(struct member *member);

/* Its bundles are kept from the member: updates by back-pressure (node_pressure.c), reads while they await order, and
 * both if the member is outdated and cannot raise the level with them. */
bool lane_is_held(const struct member *member, const struct lane *lane);

void member_counts_hand_in(struct member *member);
void member_counts_expire(struct member *member);
int64_t member_counts_next_ns(const struct member *member);
/* Refuses them all, because their group has been dropped. */
void member_counts_drop(struct member *member);

void member_tick_answered(struct member *member, const struct answer *answer);

#endif
