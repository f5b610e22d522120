/* The replicated settings that a node's options name, on their way to all shards (all_shards.h).
 *
 * A node that has just started may know no shard. So it tells `default`, and then one shard after the other, each of
 * which says where the slots of the next one begin. The groups that it hosts are also told at once (front_upkeep.c). */
#include "base/time.h"
#include "front/front_config.h"
#include "front/shards/all_shards.h"

static const int64_t AGAIN_NS = 100 * NS_PER_MS;

static void told(const struct ask *ask, const struct answer *answer)
{
    struct front *front = ask->context;
    struct wish_round *round = &front->wish_round;
    bool executed = answer->kind == ANSWER_VALUE && answer->bytes.size > 0 && answer->bytes.data[0] == '*';
    struct covered covered = executed ? all_shards_covered(answer->bytes) : (struct covered){0};
    bool goes_on = executed &&
                   (round->at_default || (covered.first_slot <= round->slot && round->slot < covered.end_slot));
    if (goes_on)
        *round = (struct wish_round){.due = covered.end_slot < SLOT_COUNT, .slot = covered.end_slot};
    else
        front->upkeep_ns = front->now_ns + AGAIN_NS;
    node_follow_heir(front->node, covered.heir);
    round->asks = false;
    front->upkeep_done &= !round->due;
}

bool shard_wishes_tell(struct front *front)
{
    struct wish_round *round = &front->wish_round;
    if ((known_group_of(&front->access, 0)->marks & (MARK_WISH_DUE | MARK_TELLING)) == MARK_WISH_DUE && !round->asks &&
        known_group_has_level(&front->access, 0, LEVEL_SHARDS)) {
        known_group_of(&front->access, 0)->marks &= (uint16_t) ~(MARK_WISH_DUE | MARK_NEWER_WISH_DUE);
        *round = (struct wish_round){.due = true, .at_default = true};
    }
    if (!round->due || round->asks)
        return false;
    uint32_t group = round->at_default ? 0 : directory_slot_owner(node_directory(front->node), round->slot);
    buffer_clear(&front->text);
    if (!node_reach_group(front->node, group) || !node_request_room(front->node, group, false) ||
        !front_settings_encode(&front->wished, &front->text) ||
        !all_shards_wrap(buffer_span(&front->text), false, &front->other))
        return true;
    const struct ask ask = {.group = group, .command = buffer_span(&front->other), .done = told, .context = front};
    round->asks = ask_begin(&front->access, &ask);
    return !round->asks;
}
