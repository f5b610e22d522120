/* The service of the group `default`: the key-value service with the directory of groups beside it.
 *
 * One log orders both, so that it is agreed for each write whether it came before or after a group took over its keys:
 * a command for keys that belong to another group is refused and changes nothing (kv/shard/kv_claims.h). A node whose
 * own view of the directory is old therefore never strays a write into the wrong group.
 *
 * Its own commands reach it from the front, checked there as far as the programs that are present decide (registry of
 * protocols and services); here, what the replicated state decides:
 *
 *   GROUP.CREATE     name, protocol, service, prefix, k (u32), each member (u32), and from LEVEL_SETTINGS on maybe
 *                    KV_GROUPS_WITH followed by the settings, as one argument: OK or an error
 *   GROUP.DROP       name, of a topic too (service/topic/kv_topics.h): OK or an error. From LEVEL_ONE_KEYSPACE on
 *                    the number (u32) of a closed group may follow, and then no other group of that name is dropped
 *   GROUP.ENROL      client (u32), key (64 bytes, all zeros for none): OK or an error
 *   GROUP.EXPEL      client (u32): OK or an error
 *   GROUP.DIRECTORY  (read) a bulk string: the directory's bytes (directory.h)
 *   GROUP.LIST       (read) the same
 *   SPLIT_RESERVE    parent, first slot, k and the members, as u32 in one argument: the name of the new shard, or an error
 *   SPLIT_END        the same of a reserved shard, and 1 if it was born or 0 if not: OK
 *   TRANSFER_LIST    begins, stops or ends a transfer, or drops an emptied shard (directory_transfers.h)
 *
 * GROUP.LIST, GROUP.INFO and GROUP.CLIENTS are made of those bytes where the client is connected.
 *
 * All other commands go to kv, unchanged.
 *
 * Shards run this service too, because they begin as copies of `default`. They keep only the groups with a prefix,
 * and refuse their keys. So a new prefix must enter every shard before the directory lists it, and every group
 * whose prefix it begins with (PREFIX_YIELD). The group's number ties
 * the steps together, as the first argument (u32) of these commands. The second is the GROUP.CREATE.
 *
 *   PREFIX_CLAIM     in `default`: checks the group, and uses up that number if it is the next one. The number after it
 *                    is then this creation's alone, and the shards are the same as when the number became the next one
 *   PREFIX_ENTER     in a shard: enters the prefix under that number, unless the shard has keys with it. Afterwards in
 *                    `default`: creates the group, if that number is still the next one
 *   PREFIX_FORGET    without a second argument. In `default`: uses up that number if it is the next one. In a shard:
 *                    removes the prefix that has it (node/prefix/)
 *
 * No prefix is created during a transfer. A shard that begins empty gets the prefixes by TRANSFER_PREFIXES. */
#ifndef LOCKSTEP_SERVICE_DIRECTORY_KV_GROUPS_H
#define LOCKSTEP_SERVICE_DIRECTORY_KV_GROUPS_H

#include "contract/service.h"
#include "service/directory/directory.h"

#define KV_GROUPS_WITH "WITH "
#define KV_GROUPS_CHANGED                                                                                              \
    "TRYAGAIN a shard or another group was made at the same time, so this group has not been created; send it again"

extern const struct service kv_groups_service; /* "kv+groups" */

/* The directory in the state of that service, valid until its next step; NULL when the service has none, or when it is
 * just being restored. */
const struct directory *kv_groups_directory(const struct service *service, const void *self);
/* The state of its key-value service, on the same terms. */
struct kv *kv_groups_keyspace(const struct service *service, const void *self);
/* Tells it which nodes the cluster has beside the group's members. The list is replicated state of the group, and is
 * borrowed until the next call. */
void kv_groups_set_followers(const struct service *service, void *self, const uint32_t *nodes, uint32_t count);
/* Puts a later directory in its place, outside the order of commands: only a node that has no peers may, after it lost
 * data, for its groups have not gone with that. False: the heap is full. */
bool kv_groups_put_directory(const struct service *service, void *self, const struct directory *directory);

#endif
