/* Answers for a cache from a shard that has been split meanwhile.
 *
 * A node hears a shard and its heir independently. So the heir may report a write, and the shard may then answer an
 * earlier read with the value from before the split. No invalidation would follow that answer, so the front invalidates
 * the whole cache behind it.
 *
 * In a transfer, both shards and the node tell when a slice moves (service/kv/transfer/slots_notice.h). If the giver is
 * heard first, the notices of those keys are in order, and nothing need be invalidated. Otherwise the slice's keys are
 * invalidated twice: before the receiver's first answer, which may show a write that the giver has yet to tell, and
 * behind the giver's last answer, which the receiver's notices may have overtaken. */
#ifndef LOCKSTEP_FRONT_LISTEN_SPLIT_H
#define LOCKSTEP_FRONT_LISTEN_SPLIT_H

#include "front/resp/core/connection.h"
#include "service/kv/transfer/slots_notice.h"

/* Does this node run an heir of that group, although it still routes the heir's keys to the group? That is so after a
 * state transfer to the heir, until the node learns of the split. */
bool listen_heir_is_ahead(const struct front *front, uint32_t group);
/* For a connection with a listener: that group is about to give the slot its value. */
void listen_split_answer(struct connection *asker, uint32_t sequence, uint32_t group);
void listen_slots_moved(struct front *front, struct slots_notice notice);

/* From listen_invalidate.c: invalidates the keys of those slots, or all if that is too much work. */
void listen_invalidate_slots(struct front *front, uint32_t first_slot, uint32_t end_slot);

#endif
