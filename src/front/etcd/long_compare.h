/* Txns that compare ranges of keys.
 *
 * Before such a Txn goes to the group, its ranges are compared in advance, one step in each turn, and it takes notes of
 * that along (service/names/names_compare.c). This reads the node's copy, or asks the group. If a read fails, as it
 * does below LEVEL_REVOCATION, the Txn goes without notes. */
#ifndef LOCKSTEP_ETCD_LONG_COMPARE_H
#define LOCKSTEP_ETCD_LONG_COMPARE_H

#include "front/etcd/etcd_front.h"
#include "service/names/names_request.h"

/* In the place of etcd_call_ask, for a whole command. `compares` has those of its compares that have an end, as
 * names_write_compare writes them, and is taken. */
void long_compare_begin(struct etcd_call *call, struct span command, struct buffer *compares, enum etcd_asking asking,
                        etcd_answered *answered);
/* For the method's table. */
void long_compare_resume(struct etcd_call *call);
void long_compare_end(struct etcd_call *call);

#endif
