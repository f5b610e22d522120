/* Overtaking the updates that wait in a lane (node_overtake.h). */
#include "node/kernel/node_overtake.h"

#include "base/panic.h"

bool lane_can_be_overtaken(struct lane *lane)
{
    for (uint64_t place = lane->bundles_head; place != lane->bundles_tail; place++) {
        const struct outgoing *outgoing = lane_bundle(lane, place);
        if (outgoing->handed > 0 || outgoing->first < lane->first_incomplete)
            return false;
    }
    return lane->first_incomplete < lane->next_number;
}

void lane_overtake(struct member *member, struct lane *lane)
{
    invariant(lane->building_count > 0 && lane_can_be_overtaken(lane), "updates overtake those that are unsent");
    uint32_t count = lane->building_count;
    lane_close_bundle(member, lane);
    uint64_t first = lane->first_incomplete, last = lane->next_number - 1;
    if (lane_waiting(lane, member->resume_number))
        member->resume_number += count;

    for (uint32_t moved = 0; moved < count; moved++) {
        struct pending pending = lane->ring[last & lane->mask];
        pending.deadline_ns = lane->ring[first & lane->mask].deadline_ns; /* deadlines must not fall along the lane */
        for (uint64_t number = last; number > first; number--)
            lane->ring[number & lane->mask] = lane->ring[(number - 1) & lane->mask];
        lane->ring[first & lane->mask] = pending;
    }

    struct outgoing outgoing = *lane_bundle(lane, lane->bundles_tail - 1);
    outgoing.first = first;
    for (uint64_t place = lane->bundles_tail - 1; place != lane->bundles_head; place--) {
        *lane_bundle(lane, place) = *lane_bundle(lane, place - 1);
        lane_bundle(lane, place)->first += count;
    }
    *lane_bundle(lane, lane->bundles_head) = outgoing;

    lane->bundles_looked = lane->bundles_head;
    if (member->node->answering.looked_lane == lane)
        member->node->answering.looked_lane = NULL;
}
