/* See node_speech_testing.h. */
#include "testing/node_speech_testing.h"

#include "node/speech/speech_internal.h"

uint32_t node_speech_troubles(const struct node *node, uint32_t group)
{
    struct member *member = node_member_of(node, group);
    uint32_t count, troubles = 0;
    const struct row *calls = ledger_kind(&speech_of(member)->ledger, ROW_CALL, &count);
    if (count > 1 && calls[0].rounds > 1 && calls[1].who == calls[0].who)
        troubles |= TROUBLE_CALLS_BEHIND_OVERDUE;
    if (node_log_room(node) == 0 && !member_view_is_here(member, member->spec->self))
        troubles |= TROUBLE_NO_ROOM_TO_ENTER;
    const struct lane *lane = &member->lanes[0];
    const struct pending *oldest = &lane->ring[lane->first_incomplete & lane->mask];
    if (member->orderer != 0 && lane->first_incomplete < lane->next_number && oldest->waiting &&
        node->now_ns - oldest->taken_ns > member->spec->tuning.election_timeout_ns)
        troubles |= TROUBLE_SLOW_LEADER;
    return troubles;
}
