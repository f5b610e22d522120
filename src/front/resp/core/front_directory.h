/* What the commands of groups, members, shards and topics share: their words, and submitting to the directory. */
#ifndef LOCKSTEP_FRONT_RESP_CORE_FRONT_DIRECTORY_H
#define LOCKSTEP_FRONT_RESP_CORE_FRONT_DIRECTORY_H

#include "contract/protocol.h"
#include "front/resp/core/front_internal.h"
#include "service/directory/directory.h"

/* True when the node's group `default` has a directory of groups. */
bool front_group_has_directory(const struct front_call *call);
/* Hands an update of the directory in, which `encode` appends to the bundle (false: no memory). The connection waits
 * when there is no room for it. */
enum front_outcome front_group_update(struct front_call *call, bool (*encode)(struct buffer *out, const void *context),
                                      const void *context);
/* Copies a word that may be a name in the directory: 1 to 31 bytes, none of them zero. */
bool front_group_name(struct span text, char out[DIRECTORY_TEXT_SIZE_MAX + 1]);
/* The number of a node or gateway. */
bool front_group_node(struct span word, uint32_t *node);
/* Public keys in hexadecimal digits. */
bool front_group_key(struct span word, uint8_t key[DIRECTORY_KEY_SIZE]);
/* "3,1,2" in ascending order. NULL, or the error. */
const char *front_group_members(struct span text, uint32_t members[DIRECTORY_MEMBERS_MAX], uint32_t *count);
/* The name of the service that a group's members run. A gateway's own specification of the group has none. */
const char *front_group_service(const struct front *front, const struct group_spec *spec);

#endif
