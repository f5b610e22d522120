/* Eviction. Victims are a function of the replicated state, so all members evict alike; nodes only say when.
 *
 *     OP_UPKEEP   arguments: u64 bytes to evict down to; then keys that the node has read, each behind its u8 database */
#ifndef LOCKSTEP_SERVICE_KV_EVICT_H
#define LOCKSTEP_SERVICE_KV_EVICT_H

#include "service/kv/call/kv_call.h"

/* Executes a delivered update under a policy that evicts, which makes room for what the update adds. */
void kv_execute_evicting(struct kv_call *call, const struct command *command);

/* An existing key was read. */
void kv_evict_note_use(struct kv_call *call, const struct spot *spot);

/* For struct service. */
bool kv_evicts(const void *self);
bool kv_upkeep_propose(void *self, uint64_t bytes_max, struct buffer *out);

#endif
