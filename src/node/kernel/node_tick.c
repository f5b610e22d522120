/* The ticks that a node proposes for a service whose deadline has come. */
#include "base/time.h"
#include "node/kernel/node_lane.h"
#include "node/node_stop.h"

enum { TICK_DOUBLINGS_MAX = 4 }; /* member.tick.doublings is one more once a full bundle was proposed */

static bool submit_tick(struct node *node, uint32_t group)
{
    if (!node_request_room(node, group, false))
        return false;
    struct buffer *out = node_request_begin(node, group, false);
    size_t at = command_begin(out, OP_TICK, 0, 0);
    if (at == SIZE_MAX) {
        node_request_abandon(node, group, false);
        return false;
    }
    command_end(out, at);
    node_request_commit(node, group, false, 0);
    return true;
}

/* A service that stays behind, as when many keys expire, gets more and more ticks in one bundle, and then rests
 * between them. One after the other they would keep the disk busy, with a block of the log for each. */
void member_submit_tick(struct member *member)
{
    struct node *node = member->node;
    if (member->tick.at_ns > member->state_time_ns)
        member->tick.doublings = 0;
    uint32_t doublings = member->tick.doublings < TICK_DOUBLINGS_MAX ? member->tick.doublings : TICK_DOUBLINGS_MAX;
    for (uint32_t i = 0; i < 1u << doublings && submit_tick(node, member->spec->group); i++)
        member->tick.pending = true;
    if (!member->tick.pending)
        member->tick.again_at_ns = node->now_ns + AGAIN_DELAY_MS * NS_PER_MS;
    member->tick.doublings = (uint8_t)(doublings + 1);
}

/* One that was refused (the disk is full, say) is proposed again, but not at once and for ever. Between full bundles
 * the disks and processors are left to clients for most of the time, and the longer the slower they are. */
void member_tick_answered(struct member *member, const struct answer *answer)
{
    enum { REST_FACTOR = 3, REST_MS_MIN = 2, REST_MS_MAX = 10 };
    int64_t rest_ns = 0;
    member->tick.pending = false;
    if (answer->kind != ANSWER_VALUE || member->tick.at_ns > member_time_ns(member))
        member->tick.doublings = 0;
    if (answer->kind != ANSWER_VALUE) {
        rest_ns = AGAIN_DELAY_MS * NS_PER_MS;
    } else if (member->tick.doublings > TICK_DOUBLINGS_MAX) {
        rest_ns = REST_FACTOR * (answer->now_ns - answer->taken_ns);
        rest_ns = rest_ns < REST_MS_MIN * NS_PER_MS ? REST_MS_MIN * NS_PER_MS : rest_ns;
        rest_ns = rest_ns > REST_MS_MAX * NS_PER_MS ? REST_MS_MAX * NS_PER_MS : rest_ns;
    }
    member->tick.again_at_ns = member->node->now_ns + rest_ns;
}

/* A tick that was under way during a pause may have timed out, so the next try is awaited too, but no further ones.
 * A member that rests is woken for its tick by the patrol (node_rest.c). */
bool node_owes_tick(const struct node *node, int64_t since_ns)
{
    int64_t passed_ns = node->now_ns - since_ns;
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct member *member = node->members[i];
        if (member->spec->member_count > 1 || member->orderer != node->options->id ||
            member->tick.at_ns == SERVICE_NO_TICK)
            continue;
        /* Not member_time_ns, since a recording would not show what that changes. */
        int64_t then_ns = member->agreed.time_ns + since_ns - member->agreed.at_ns;
        if (member->tick.at_ns <= then_ns && member->state_time_ns < then_ns &&
            (member->tick.pending || member->rest.state == REST_RESTS || passed_ns < 2 * AGAIN_DELAY_MS * NS_PER_MS))
            return true;
    }
    return false;
}
