/* The state with which a repaired shard goes on (node/node_repair.h). It is made outside the cluster, from a revival
 * (backup/revival.h) of a surviving copy or of a backup. */
#ifndef LOCKSTEP_NODE_REPAIR_REPAIR_STATE_H
#define LOCKSTEP_NODE_REPAIR_REPAIR_STATE_H

#include "node/repair/repair_slots.h"

/* ---- surviving copies ---- */

/* Describes a copy and its tail for log_tail_is_ahead. The caller frees out->entries. False: no memory. */
bool repair_describe_tail(const struct repair_copy *copy, struct span tail, struct heap *heap, struct log_tail *out);
/* Executes a tail on the state of its copy. Returns NULL, or why not. */
const char *repair_apply_tail(struct revival *revival, struct span tail);

/* ---- the new state ---- */

/* Executes what a round of markers still holds back. Returns the agreed time at which the state ends, or 0. */
int64_t repair_end_state(struct revival *revival);

/* The memory that its data takes. */
uint64_t repair_state_bytes(const struct revival *revival);

/* Makes it the first state of the record's instance, with those slots. It forgets the nodes' connections and its own
 * open calls, and aborts the transactions that are not prepared. The prepared ones are left to their homes. A shard
 * that is to be empty is made from the state of `default`, which has the cluster's functions and settings. `rules_off`
 * is for the laboratory. False: no memory. */
bool repair_renew_state(struct revival *revival, const struct repair_record *record, const struct repair_slots *slots,
                        const char *const *rules_off);

/* Calls `put` with each piece of the state, and then with the end. False: that has returned false, or memory is
 * lacking. */
bool repair_put_state(struct revival *revival, const struct repair_record *record,
                      bool (*put)(void *context, const struct repair_piece *piece), void *context);

#endif
