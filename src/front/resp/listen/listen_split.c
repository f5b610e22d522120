/* Answers for a cache from a shard that has been split meanwhile (listen_split.h). */
#include "front/resp/listen/listen_split.h"

#include "front/resp/listen/listen_state.h"
#include "front/resp/listen/listen_unnoticed.h"
#include "node/node_shards.h"
#include "node/shard/shard_leaders.h"
#include "service/directory/directory_transfers.h"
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

/* ---- transfers ---- */

/* Is it certain that no notice of the receiver for that slice has been heard yet? */
static bool receiver_is_behind(const struct front *front, const struct slots_notice *notice)
{
    const struct kv_shard *copy = node_shard_as_told(front->node, notice->partner);
    if (copy == NULL || copy->transfer.number != notice->transfer)
        return copy != NULL && copy->transfer.number < notice->transfer;
    return copy->transfer.role == TRANSFER_TAKES && copy->transfer.first_slot <= notice->first_slot &&
           notice->end_slot <= copy->transfer.end_slot;
}

/* A giver tells its slices in order, so those of one transfer make one range. */
static void add_slice(struct slots_notice *given, const struct slots_notice *slice)
{
    if (given->transfer != slice->transfer)
        *given = *slice;
    if (slice->first_slot < given->first_slot)
        given->first_slot = slice->first_slot;
    if (slice->end_slot > given->end_slot)
        given->end_slot = slice->end_slot;
}

void listen_slots_moved(struct front *front, struct slots_notice notice)
{
    struct slots_notice *given = &listen_of(front)->given[notice.transfer % DIRECTORY_TRANSFERS_MAX];
    const struct directory_transfer *listed = directory_find_transfer(node_directory(front->node), notice.transfer);
    if (notice.news == SLOTS_GIVEN)
        add_slice(given, &notice);
    bool is_in_order = notice.news == SLOTS_GIVEN
                           ? receiver_is_behind(front, &notice)
                           : given->transfer == notice.transfer && given->first_slot <= notice.first_slot &&
                                 notice.end_slot <= given->end_slot;
    if (is_in_order || (front->door.notices_wanted & WANTS_KEYS) == 0)
        return;
    if (notice.news == SLOTS_TAKEN && listed != NULL) /* the node then tells of the new route, and only once */
        node_follow_transfer(front->node, notice.transfer, listed->downward ? notice.first_slot : notice.end_slot);
    else
        listen_invalidate_slots(front, notice.first_slot, notice.end_slot);
}
