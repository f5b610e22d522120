/* How the service of `default` (kv_groups.h) learns of the nodes that were admitted and have no vote. */
#ifndef LOCKSTEP_SERVICE_DIRECTORY_KV_GROUPS_SEATS_H
#define LOCKSTEP_SERVICE_DIRECTORY_KV_GROUPS_SEATS_H

#include "contract/service.h"

/* `has` is asked while a command is executed, so it must answer from the group's replicated state alone. */
struct kv_groups_seats {
    const void *context; /* borrowed */
    bool (*has)(const void *context, uint32_t node);
};

/* From LEVEL_SHARDS on, no client is enrolled under the number of a seat. Any other service ignores this. */
void kv_groups_set_seats(const struct service *service, void *self, struct kv_groups_seats seats);

#endif
