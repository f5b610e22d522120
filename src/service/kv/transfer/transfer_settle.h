/* Gives a state other slots than its transfers have, while its group does not run: in a recovery, or a repair. */
#ifndef LOCKSTEP_SERVICE_KV_TRANSFER_TRANSFER_SETTLE_H
#define LOCKSTEP_SERVICE_KV_TRANSFER_TRANSFER_SETTLE_H

#include "service/kv/shard/kv_shard_state.h"

/* Takes the group, the slots, the prefix, the claims, the generation and transfer.number from `wanted`, and ends any
 * split or transfer. What the shard was dropping is dropped at once, but a sealed slice stays. Keys that the shard no
 * longer owns are hidden, and are dropped once it runs. So one state can be given to several shards in turn, all with
 * the same generation. That must be higher than the state's own. No checkpoint may be running. */
void kv_shard_settle(struct kv *kv, const struct kv_shard *wanted);
/* Follows kv_shard_settle if the directory still lists that transfer: the shard has ended it at that edge. Unless
 * `handed_attempt` is 0, it has still to tell the receiver that the slice of that attempt is decided. */
void kv_shard_stop_at(struct kv *kv, uint32_t edge, uint32_t receiver, uint64_t handed_attempt, int64_t time_ns);

#endif
