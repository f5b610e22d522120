/* Answers for a cache from a shard that has been split meanwhile.
 *
 * A node hears a shard and its heir independently. So the heir may report a write, and the shard may then answer an
 * earlier read with the value from before the split. No invalidation would follow that answer, so the front invalidates
 * the whole cache behind it. In a transfer, the giver itself tells when it has given slots away, behind its last
 * answer. */
#ifndef LOCKSTEP_FRONT_LISTEN_SPLIT_H
#define LOCKSTEP_FRONT_LISTEN_SPLIT_H

#include "front/resp/core/connection.h"

/* Does this node run an heir of that group, although it still routes the heir's keys to the group? That is so after a
 * state transfer to the heir, until the node learns of the split. */
bool listen_heir_is_ahead(const struct front *front, uint32_t group);
/* For a connection with a listener: that group is about to give the slot its value. */
void listen_split_answer(struct connection *asker, uint32_t sequence, uint32_t group);
/* A transfer has taken those slots from a shard. */
void listen_invalidate_slots(struct front *front, uint32_t first_slot, uint32_t end_slot);

#endif
