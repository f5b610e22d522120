/* Which keys a node of a sharded cluster reports in cluster mode. */
#ifndef LOCKSTEP_FRONT_RESP_SHARDS_CLUSTER_SHARE_H
#define LOCKSTEP_FRONT_RESP_SHARDS_CLUSTER_SHARE_H

#include "base/key_slot.h"
#include "front/resp/core/front_internal.h"

/* For KEYS, SCAN, DBSIZE and RANDOMKEY in cluster mode: removes the groups whose keys another master reports. Returns
 * how many are left; `default` always is. */
uint32_t cluster_keep_share(const struct connection *connection, uint32_t *groups, uint32_t count);
/* Writes 0 for each slot that the connection's present command must leave to other masters. */
void cluster_clear_others_slots(const struct connection *connection, uint8_t slots[SLOT_COUNT]);
/* INFO keyspace of that share. False: nothing was appended, because the connection sees all keys. */
bool cluster_print_share(const struct connection *connection, struct buffer *out);

#endif
