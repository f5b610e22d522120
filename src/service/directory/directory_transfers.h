/* Transfers in the directory of groups (service/kv/transfer/transfer.h has their steps).
 *
 * A transfer is listed before it begins, and the listed ranges change only when it has ended. A shard is in one
 * transfer at a time. A new shard is listed with its first transfer, and has no slots until that ends. A shard that is
 * left without slots stays listed for a moment, and is then dropped.
 *
 * The keys of a prefix are gathered by one transfer from each ordinary shard, in the order of their slots, and are
 * scattered in the opposite order. No other transfer may begin until all of them have moved. */
#ifndef LOCKSTEP_SERVICE_DIRECTORY_DIRECTORY_TRANSFERS_H
#define LOCKSTEP_SERVICE_DIRECTORY_DIRECTORY_TRANSFERS_H

#include "service/directory/directory_shards.h"

/* NULL: there is none. */
const struct directory_transfer *directory_find_transfer(const struct directory *directory, uint32_t number);
/* The one that this group gives or receives in, or NULL. */
const struct directory_transfer *directory_transfer_of(const struct directory *directory, uint32_t group);
/* The listed slots, prefix and latest transfer of a shard, or of `default` (0). NULL for any other group. */
const struct directory_shard *directory_shard_of(const struct directory *directory, uint32_t group);
/* The shard that has keys of that prefix, or is getting some. NULL: there is none. */
const struct directory_group *directory_prefix_shard(const struct directory *directory,
                                                     const struct key_prefix *prefix);

/* The shard, or `default`, for which that slot of the ordinary keys is listed. Unlike directory_slot_owner, this is the
 * same at all nodes that have the same version, however far they know a transfer to have come. */
uint32_t directory_listed_owner(const struct directory *directory, uint32_t slot);

/* May it own keys now? That is so if slots are listed for it, or if it is in a transfer. */
bool directory_may_own_slots(const struct directory *directory, uint32_t group);

/* Checks a transfer, of which the caller has set the giver, the receiver, the slots and the prefix, and gives it its
 * direction. The receiver 0 stands for a new shard. Returns NULL, or an error's text. */
const char *directory_check_transfer(const struct directory *directory, struct directory_transfer *transfer);
/* Lists one that has passed that check. `shard` is the new one, if the receiver is 0; it gets its name and number here.
 * Returns 0, ERROR_NO_MEMORY, or ERROR_INVALID with an error's text in `why`. */
int directory_begin_transfer(struct directory *directory, struct directory_transfer *transfer,
                             struct directory_group *shard, char *why, size_t why_size);
/* Asks the transfer to end at the edge that it has reached. */
void directory_stop_transfer(struct directory *directory, uint32_t number);
/* Takes it off the list, and gives the receiver the slots up to that edge. */
void directory_end_transfer(struct directory *directory, uint32_t number, uint32_t edge);
/* Does nothing unless that is a shard without slots and without a transfer. */
void directory_drop_shard(struct directory *directory, uint32_t group);

/* Routes the slots up to that edge to the receiver, because one of the two shards has said that they have moved. This
 * is for a node's own copy: it changes neither the version nor the bytes. Returns whether any route has changed. */
bool directory_follow_transfer(struct directory *directory, uint32_t number, uint32_t edge);

#endif
