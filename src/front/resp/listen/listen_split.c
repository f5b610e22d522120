/* Answers for a cache from a shard that has been split meanwhile (listen_split.h). */
#include "front/resp/listen/listen_split.h"

#include "front/resp/core/front_internal.h"
#include "front/resp/listen/listen_unnoticed.h"
#include "node/node_shards.h"
#include "node/shard/shard_leaders.h"
#include "service/kv/shard/kv_shard_state.h"

bool listen_heir_is_ahead(const struct front *front, uint32_t group)
{
    const struct directory *directory = node_directory(front->node);
    const struct directory_group *heir = directory_reserved_heir(directory, group);
    if (heir == NULL || directory_slot_owner(directory, heir->shard.first_slot) != group)
        return false;
    const struct kv_shard *copy = node_shard(front->node, heir->number);
    return copy != NULL && copy->group == heir->number;
}

void listen_split_answer(struct connection *asker, uint32_t sequence, uint32_t group)
{
    if (listener_tracking(asker).flags == 0)
        return;
    bool is_rerouted = asker->slot_changes != node_slot_changes(asker->front->node);
    asker->barrier |= is_rerouted; /* a pipeline that never ran empty would keep the old number */
    if (!is_rerouted && !listen_heir_is_ahead(asker->front, group))
        return;
    listener_defer(asker, sequence);
    listen_invalidate_for(asker, NULL);
}
