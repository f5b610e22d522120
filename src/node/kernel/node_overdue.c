/* What becomes of this node's own requests when the group does not answer them.
 *
 * The error at a deadline follows from one bit: was the request's bundle ever with the member, and not given back? If
 * not, the request has certainly not been executed, and it is refused as soon as it is known that nobody can order it.
 * Most clients wait for three to five seconds and then send a command again, so the error must come before that. A
 * request whose predecessors are being answered is not overdue: it only has to wait for its turn.
 *
 * A front can say that a request is *patient* (node_door.waits). It then stays in its lane until the group is back,
 * while the requests around it fail. Those must not be executed along with it, and their numbers must not leave gaps,
 * because a session executes numbers only in sequence. So the lane is tidied. In bundles that no member has ever had,
 * the failed commands are removed and the rest are renumbered, which also keeps a long outage from filling the window.
 * In the other bundles the numbers are fixed, and each failed command is replaced with a tick. */
#include <string.h>

#include "base/time.h"
#include "node/kernel/node_lane.h"
#include "node/kernel/node_parts.h"
#include "node/kernel/node_peer.h"
#include "node/node_loading.h"
#include "node/node_rules.h"

enum { REVIEW_MS = 100 }; /* how often the fronts are asked whether their clients still wait */

/* A node cannot tell whether the others are as badly off, so the errors speak only of itself. */
#define ELSEWHERE "; try again, or at another node"
static const char no_leader[] = "CLUSTERDOWN no leader: this node reaches none; it has not been executed" ELSEWHERE;
static const char no_quorum[] =
    "CLUSTERDOWN too few nodes can be reached from this one; it has not been executed" ELSEWHERE;
static const char too_few[] =
    "CLUSTERDOWN too few nodes of the cluster can be reached for an answer; it has not been executed";
static const char held_back[] =
    "CLUSTERDOWN this node holds writes back until its checkpoint catches up; it has not been executed";
static const char being_filled[] =
    "CLUSTERDOWN this node is copying the group's data from another member; it has not been executed" ELSEWHERE;
static const char no_turn[] = "CLUSTERDOWN the request has waited too long for its turn; it has not been executed";
static const char no_leader_read[] = "CLUSTERDOWN no leader: the read could not be confirmed in time" ELSEWHERE;
static const char late_read[] = "CLUSTERDOWN the read could not be confirmed in time" ELSEWHERE;
static const char not_raised[] =
    "CLUSTERDOWN the group's data is from a release before 1.0, and is served once a "
    "quorum has stored its upgrade; it has not been executed; see that the disks have room";
static const char unknown_fate[] =
    "INDETERMINATE no answer in time: the command may have been executed, or may yet be; only a command that was "
    "sent with ONCE is safe to send again";

static struct pending *pending_of(const struct lane *lane, uint64_t number)
{
    return &lane->ring[number & lane->mask];
}

/* ---- tidying ---- */

/* Keeps the commands that are still waiting. With `next` they are numbered from there on, and it is advanced. Without
 * it the others become ticks. */
static void tidy_bundle(struct member *member, struct lane *lane, struct outgoing *outgoing, uint64_t *next)
{
    uint8_t *data = outgoing->bytes.data;
    struct span rest = {data + BUNDLE_HEADER_SIZE, outgoing->bytes.size - BUNDLE_HEADER_SIZE};
    uint64_t number = outgoing->first;
    if (next != NULL)
        outgoing->first = *next;
    outgoing->bytes.size = BUNDLE_HEADER_SIZE;
    for (struct command command; command_next(&rest, &command); number++) {
        bool waiting = lane_waiting(lane, number);
        if (waiting) {
            memmove(data + outgoing->bytes.size, command.whole.data, command.whole.size);
            outgoing->bytes.size += command.whole.size;
        } else if (next == NULL) { /* no command is shorter than a tick, so there is room */
            command_end(&outgoing->bytes, command_begin(&outgoing->bytes, OP_TICK, 0, 0));
        }
        if (next != NULL && !lane->read && member->resume_number == number)
            member->resume_number = waiting ? *next : 0;
        if (next != NULL && waiting)
            *pending_of(lane, (*next)++) = *pending_of(lane, number);
    }
    if (next != NULL) {
        outgoing->count = (uint32_t)(*next - outgoing->first);
        outgoing->ticks = 0;
    }
}

static uint32_t answered_in(const struct lane *lane, const struct outgoing *outgoing)
{
    uint32_t count = 0;
    for (uint64_t number = outgoing->first; number < outgoing->first + outgoing->count; number++)
        count += !lane_waiting(lane, number);
    return count;
}

/* The bundles from `place` on were never with the member. */
static void renumber_from(struct member *member, struct lane *lane, uint64_t place)
{
    while (place != lane->bundles_tail && answered_in(lane, lane_bundle(lane, place)) == 0)
        place++;
    if (place == lane->bundles_tail)
        return;
    uint64_t next = lane_bundle(lane, place)->first, kept = place;
    next = next > lane->first_incomplete ? next : lane->first_incomplete;
    if (lane->bundles_looked > place)
        lane->bundles_looked = place;
    for (; place != lane->bundles_tail; place++) {
        struct outgoing *outgoing = lane_bundle(lane, place);
        tidy_bundle(member, lane, outgoing, &next);
        if (outgoing->count > 0)
            *lane_bundle(lane, kept++) = *outgoing;
        else
            node_buffer_give(member->node, &outgoing->bytes);
    }
    lane->bundles_tail = kept;
    lane->next_number = lane->building_first = next;
}

static void tidy(struct member *member, struct lane *lane)
{
    lane_close_bundle(member, lane);
    uint64_t fixed_end = lane->bundles_tail;
    while (fixed_end != lane->bundles_head && lane_bundle(lane, fixed_end - 1)->handed == 0)
        fixed_end--;
    lane->failed_count = 0;
    for (uint64_t place = lane->bundles_head; place != fixed_end; place++) {
        struct outgoing *outgoing = lane_bundle(lane, place);
        uint32_t answered = answered_in(lane, outgoing);
        lane->failed_count += answered;
        if (answered > outgoing->ticks && !lane->read && outgoing->bytes.size > 0) {
            tidy_bundle(member, lane, outgoing, NULL);
            outgoing->ticks = answered;
        }
    }
    renumber_from(member, lane, fixed_end);
    if (member->node->answering.looked_lane == lane)
        member->node->answering.looked_lane = NULL;
}

/* ---- patience ---- */

bool node_client_waits(const struct node *node, uint64_t cookie)
{
    const struct node_door *door = node_door_of(node, cookie);
    return cookie != 0 && cookie != NODE_COOKIE_OWN && door->waits != NULL && door->waits(door->context, cookie);
}

static bool client_waits(const struct member *member, const struct lane *lane, uint64_t number)
{
    return lane_waiting(lane, number) && node_client_waits(member->node, lane_cookie(member, lane, number));
}

/* A part may put commands of its own at the front of a bundle (MEMBER_PREFACE). They protect all commands behind them,
 * so they stay as long as any of those does. */
static bool is_patient(const struct member *member, struct lane *lane, uint64_t number)
{
    const struct outgoing *outgoing = lane_find(lane, number);
    /* Failed requests whose numbers are fixed must leave room in the window, or nobody would get an error in time. */
    if (outgoing == NULL || lane->failed_count > member->node->options->window / 2)
        return false;
    if (pending_of(lane, number)->lasts)
        return true;
    if (pending_of(lane, number)->cookie != NODE_COOKIE_OWN)
        return client_waits(member, lane, number);
    while (++number < outgoing->first + outgoing->count)
        if (client_waits(member, lane, number) || (lane_waiting(lane, number) && pending_of(lane, number)->lasts))
            return true;
    return false;
}

static bool is_judged(const struct lane *lane, uint64_t number)
{
    return !pending_of(lane, number)->waiting || pending_of(lane, number)->patient;
}

static void fail_or_wait(struct member *member, struct lane *lane, uint64_t number, enum answer_kind kind,
                         const char *error)
{
    if (!is_patient(member, lane, number)) {
        lane_answer(member, lane, number, &(struct answer){.kind = kind, .bytes = span_string(error)});
        return;
    }
    pending_of(lane, number)->patient = true;
    if (lane->review_ns == INT64_MAX)
        lane->review_ns = member->node->now_ns + REVIEW_MS * NS_PER_MS;
}

static void forget_patience(struct lane *lane)
{
    for (uint64_t number = lane->first_incomplete; number < lane->next_number; number++)
        pending_of(lane, number)->patient = false;
    lane->review_ns = INT64_MAX;
}

/* ---- deadlines ---- */

/* With fewer members in reach, this one included, no request gets an answer here. 0: there is no such number. Where
 * members may lie, one keeps its leader without a quorum. It can still learn from k+1 others what was committed. */
static uint32_t members_needed(const struct member *member)
{
    const struct group_spec *spec = member->spec;
    if (member->orderer == 0)
        return member_quorum(member);
    if (group_can(spec)->rely_on_leader || !member->role->holds_copy ||
        spec_member_place(spec, member->node->options->id) < 0)
        return 0;
    uint32_t quorum = member_quorum(member);
    return quorum < spec->k + 2 ? quorum : spec->k + 2;
}

/* From when on it is known that too few members can be reached to order anything: those that are gone have had the time
 * in which a node comes back that was only started again. INT64_MAX: they can, as far as is known. */
static int64_t cut_off_ns(const struct member *member)
{
    uint32_t needed = members_needed(member), there = 1;
    int64_t latest_ns = 0;
    if (!member->started || needed == 0)
        return INT64_MAX;
    for (uint32_t i = 0; i < member->spec->member_count; i++) {
        const struct peer *peer = node_peer_of(member->node, member->spec->members[i]);
        if (peer == NULL)
            continue;
        there += peer->connected || peer_is_dormant(peer);
        if (!peer->connected && peer->lost_ns > latest_ns)
            latest_ns = peer->lost_ns;
    }
    return there < needed ? latest_ns + member_patience_ns(member) : INT64_MAX;
}

static int64_t deadline_of(const struct member *member, const struct lane *lane, uint64_t number)
{
    int64_t deadline_ns = pending_of(lane, number)->deadline_ns;
    const struct lane *ahead = lane->awaits_order ? &member->lanes[0] : lane;
    int64_t turn_ns = ahead->answered_ns + node_request_timeout_ns(member->node);
    return deadline_ns > turn_ns ? deadline_ns : turn_ns;
}

/* Judges all requests that were never with the member. Returns whether there were any. */
static bool refuse_unsent(struct member *member, struct lane *lane)
{
    bool any = false;
    for (uint64_t number = lane->first_incomplete; number < lane->next_number; number++) {
        const struct outgoing *outgoing = is_judged(lane, number) ? NULL : lane_find(lane, number);
        if (outgoing == NULL || outgoing->handed > 0)
            continue;
        fail_or_wait(member, lane, number, ANSWER_REFUSED, no_quorum);
        any = true;
    }
    return any;
}

/* NULL unless the member itself lacks the group's state. */
static const char *why_behind(const struct member *member)
{
    if (member_is_loading(member))
        return NODE_LOADING;
    if (member->adopting.phase != ADOPT_NONE)
        return being_filled;
    return member_is_outdated(member) && member->orderer != 0 ? not_raised : NULL;
}

const char *member_why_unread(const struct member *member)
{
    if (why_behind(member) != NULL)
        return why_behind(member);
    return member->orderer != 0 ? late_read : no_leader_read;
}

/* With a known leader, an update was behind large ones (node_hand_in.c), or the leader had no room for it. */
static const char *why_refused(const struct member *member, const struct lane *lane)
{
    if (member->role->compares_answers)
        return too_few;
    if (lane->read || why_behind(member) != NULL)
        return member_why_unread(member);
    if (lane_is_held(member, lane) && !member_is_outdated(member))
        return held_back;
    return member->orderer != 0 ? no_turn : no_leader;
}

/* Judges all requests whose deadline has passed. Returns whether there were any. */
static bool end_overdue(struct member *member, struct lane *lane)
{
    bool any = false;
    for (uint64_t number = lane->first_incomplete; number < lane->next_number; number++) {
        if (is_judged(lane, number))
            continue;
        if (deadline_of(member, lane, number) > member->node->now_ns)
            break;
        const struct outgoing *outgoing = lane_find(lane, number);
        if (!lane->read && outgoing != NULL && outgoing->handed > 0)
            fail_or_wait(member, lane, number, ANSWER_INDETERMINATE, unknown_fate);
        else
            fail_or_wait(member, lane, number, ANSWER_REFUSED, why_refused(member, lane));
        any = true;
    }
    return any;
}

void lane_expire(struct member *member, struct lane *lane)
{
    if (lane->first_incomplete == lane->next_number)
        return;
    if (lane->review_ns <= member->node->now_ns)
        forget_patience(lane);
    bool judged = cut_off_ns(member) <= member->node->now_ns && refuse_unsent(member, lane);
    judged |= end_overdue(member, lane);
    if (lane->review_ns == INT64_MAX)
        lane->failed_count = 0;
    else if (judged && !rule_is_off(member->spec, ABLATION_FAILED_KEPT))
        tidy(member, lane);
}

int64_t lane_expiry_ns(const struct member *member, const struct lane *lane)
{
    uint64_t number = lane->first_incomplete;
    while (number < lane->next_number && is_judged(lane, number))
        number++;
    int64_t next_ns = lane->review_ns, cut_ns = cut_off_ns(member);
    if (number < lane->next_number)
        next_ns = earlier_ns(next_ns, deadline_of(member, lane, number));
    return cut_ns > member->node->now_ns ? earlier_ns(next_ns, cut_ns) : next_ns;
}
