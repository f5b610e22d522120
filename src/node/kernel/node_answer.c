/* The answers to this node's own requests (node_request.c). Each request gets exactly one, and then leaves its lane. */
#include <string.h>

#include "node/kernel/node_lane.h"
#include "node/kernel/node_parts.h"

static const char no_memory[] = "OOM the node has no memory to put the read into the log; it has not been executed";
const char lane_dropped_refused[] = "TRYAGAIN the group was dropped before the command was executed";
static const char dropped_unknown[] = "INDETERMINATE the group was dropped; the command may have been executed before";
static const char reply_lost[] =
    "INDETERMINATE the command was executed once, but its answer is lost (this node was filled from a peer)";

uint64_t lane_cookie(const struct member *member, const struct lane *lane, uint64_t number)
{
    const struct pending *pending = &lane->ring[number & lane->mask];
    if (pending->tied)
        FOR_PARTS_WITH(tie_cookie, return part->tie_cookie(member, pending->cookie));
    return pending->cookie;
}

/* The last try was answered at once, but only in part: who orders is there, and has dropped what it had no room for.
 * With a whole timeout for each such part, new requests could come faster than the old ones get through. */
static bool is_taken_in_part(const struct member *member, struct lane *lane)
{
    int64_t now_ns = member->node->now_ns;
    return lane->answered_ns == now_ns && now_ns - lane->retried_ns <= member->spec->tuning.heartbeat_ns &&
           lane_bundle(lane, lane->bundles_head)->handed > 1;
}

/* Numbers that are answered leave the window, and bundles without unanswered numbers go. */
static void advance(struct member *member, struct lane *lane)
{
    while (lane->first_incomplete < lane->next_number && !lane->ring[lane->first_incomplete & lane->mask].waiting)
        lane->first_incomplete++;
    if (lane->first_incomplete == lane->next_number)
        lane->awaits_order = false;
    while (lane->bundles_head != lane->bundles_tail) {
        struct outgoing *outgoing = lane_bundle(lane, lane->bundles_head);
        if (outgoing->first + outgoing->count > lane->first_incomplete)
            break;
        node_buffer_give(member->node, &outgoing->bytes);
        lane->bundles_head++;
    }
    /* Small requests that overtook a large one were skipped, and need not wait once it is answered. */
    if (lane->transit_number != 0 && lane->transit_number < lane->first_incomplete) {
        lane->in_transit_until_ns = lane->leaving_until_ns = lane->expected_until_ns = 0;
        lane->transit_number = 0;
    }
    /* Only the group's own answers put the next try off. Behind a lost request none executes, and while clients go on
     * asking, one deadline follows the other for ever. */
    lane->retry_delay_ns = lane_patience_ns(member, lane);
    int64_t retry_at_ns = member->node->now_ns + lane->retry_delay_ns;
    if (lane->bundles_head == lane->bundles_tail)
        lane->retry_at_ns = INT64_MAX;
    else if (is_taken_in_part(member, lane))
        lane->retry_at_ns = member->node->now_ns + member->spec->tuning.heartbeat_ns;
    else if (lane->answered_ns == member->node->now_ns || retry_at_ns < lane->retry_at_ns)
        lane->retry_at_ns = retry_at_ns;
}

static void tell(struct member *member, uint64_t cookie, const struct answer *answer)
{
    if (cookie == 0) {
        member_tick_answered(member, answer);
        return;
    }
    if (member->role->answered != NULL)
        member->role->answered(member, cookie, answer);
    node_answer(member->node, cookie, answer);
}

static void tell_tie(struct member *member, uint64_t connection, const struct answer *answer)
{
    PARTS_CALL(tie_answered, member, connection, answer);
}

void lane_answer(struct member *member, struct lane *lane, uint64_t number, const struct answer *answer)
{
    if (!lane_waiting(lane, number))
        return;
    struct node *node = member->node;
    struct pending *pending = &lane->ring[number & lane->mask];
    pending->waiting = false;
    lane->admitted_bytes -= pending->admitted_bytes;
    if (answer->kind == ANSWER_VALUE && lane->answered_ns != node->now_ns) {
        lane->answered_ns = node->now_ns;
        lane->crowd = lane->next_number - lane->first_incomplete;
        lane->took_ns = node->now_ns - pending->taken_ns;
    }
    if (answer->kind == ANSWER_REFUSED)
        node->counters.refused++;
    if (answer->kind == ANSWER_REFUSED && answer->bytes.size > 7 && memcmp(answer->bytes.data, "MISCONF", 7) == 0)
        node->counters.refused_full++;
    if (answer->kind == ANSWER_INDETERMINATE)
        node->counters.indeterminate++;
    if (!lane->read && answer->bytes.size > 0 && answer->bytes.data[0] == SERVICE_DEFERRED[0])
        member_deferred(member);
    struct answer timed = *answer;
    timed.group = member->spec->group;
    timed.source = answer->kind == ANSWER_VALUE ? SOURCE_INDEXED : SOURCE_NONE;
    timed.taken_ns = pending->taken_ns;
    timed.now_ns = node->now_ns;
    node->answering.lane = pending->tied ? NULL : lane;
    node->answering.number = number;
    if (pending->tied)
        tell_tie(member, pending->cookie, &timed);
    else
        tell(member, pending->cookie, &timed);
    node->answering.lane = NULL;
    if (number == lane->first_incomplete)
        advance(member, lane); /* last, since it frees the command */
}

void lane_forget_bytes(struct member *member, const struct bundle *bundle)
{
    struct outgoing *outgoing = lane_find(&member->lanes[0], bundle->first_number);
    if (outgoing != NULL && outgoing->first == bundle->first_number && outgoing->count == bundle->count &&
        outgoing->bytes.capacity > POOL_BUFFER_BYTES_MAX)
        buffer_free(&outgoing->bytes);
}

bool node_answered_command(struct node *node, struct command *out)
{
    struct answering *state = &node->answering;
    const struct outgoing *outgoing = state->lane == NULL ? NULL : lane_find(state->lane, state->number);
    if (outgoing == NULL)
        return false;
    if (outgoing->bytes.size == 0) { /* lane_forget_bytes */
        if (state->executed != NULL)
            *out = *state->executed;
        return state->executed != NULL;
    }
    /* Answers come mostly in the order of the numbers, so the next one is looked for from the last one on. */
    bool same = state->looked_lane == state->lane && state->looked_first == outgoing->first;
    if (!same || state->looked_number > state->number) {
        state->looked_lane = state->lane;
        state->looked_first = state->looked_number = outgoing->first;
        state->looked_at = BUNDLE_HEADER_SIZE;
    }
    struct span rest = {outgoing->bytes.data + state->looked_at, outgoing->bytes.size - state->looked_at};
    for (; command_next(&rest, out); state->looked_number++) {
        if (state->looked_number == state->number)
            return true;
        state->looked_at += out->whole.size;
    }
    return false;
}

/* After adopting a checkpoint: requests of ours that it contains were executed; their answers are in its table. */
void member_answers_from_sessions(struct member *member)
{
    struct node *node = member->node;
    const struct session *session = session_find(&member->sessions, node->options->id, node->incarnation);
    if (session == NULL)
        return;
    struct lane *lane = &member->lanes[0];
    for (uint64_t number = lane->first_incomplete; number <= session->last_executed; number++) {
        if (!lane_waiting(lane, number))
            continue;
        struct answer answer = {.kind = ANSWER_VALUE, .index = member->state_index, .unnoticed = true};
        if (!session_reply(session, number, &answer.bytes)) {
            answer.kind = ANSWER_INDETERMINATE;
            answer.bytes = span_string(reply_lost);
        }
        lane_answer(member, lane, number, &answer);
    }
}

static void answer_all(struct member *member, struct lane *lane)
{
    lane_close_bundle(member, lane);
    for (uint64_t number = lane->first_incomplete; number < lane->next_number; number++) {
        const struct outgoing *outgoing = lane_find(lane, number);
        bool unknown = !lane->read && outgoing != NULL && outgoing->handed > 0;
        struct answer answer = {.kind = unknown ? ANSWER_INDETERMINATE : ANSWER_REFUSED,
                                .bytes = span_string(unknown ? dropped_unknown : lane_dropped_refused)};
        lane_answer(member, lane, number, &answer);
    }
}

void member_updates_end_at(struct member *member, uint64_t last_executed)
{
    struct lane *lane = &member->lanes[0];
    for (uint64_t place = lane->bundles_head; place != lane->bundles_tail; place++)
        if (lane_bundle(lane, place)->first > last_executed)
            lane_bundle(lane, place)->handed = 0;
}

void member_requests_drop(struct member *member)
{
    parts_on_member(member, MEMBER_DEPARTS);
    answer_all(member, &member->lanes[0]);
    answer_all(member, &member->lanes[1]);
    member_counts_drop(member);
}

/* ---- reads that become updates ---- */

static bool submit_as_update(struct member *member, struct span command, const struct pending *read)
{
    struct node *node = member->node;
    uint32_t group = member->spec->group;
    if (!buffer_append(node_request_begin(node, group, false), command.data, command.size)) {
        node_request_abandon(node, group, false);
        return false;
    }
    node_request_commit(node, group, false, read->cookie);
    struct lane *lane = &member->lanes[0];
    struct pending *update = &lane->ring[(lane->next_number - 1) & lane->mask];
    update->deadline_ns = read->deadline_ns;
    update->taken_ns = read->taken_ns;
    return true;
}

static void order_read(struct member *member, struct lane *lane, uint64_t number, struct span command)
{
    struct node *node = member->node;
    struct pending *pending = &lane->ring[number & lane->mask];
    uint64_t cookie = pending->cookie;
    if (!submit_as_update(member, command, pending)) {
        struct answer answer = {.kind = ANSWER_REFUSED, .bytes = span_string(no_memory)};
        lane_answer(member, lane, number, &answer);
        return;
    }
    pending->waiting = false; /* its cookie has moved */
    if (number == lane->first_incomplete)
        advance(member, lane);
    const struct node_door *door = node_door_of(node, cookie);
    if (door->ordered != NULL && cookie != NODE_COOKIE_OWN)
        door->ordered(door->context, cookie);
}

static bool some_waiting(const struct lane *lane, uint64_t first, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (lane_waiting(lane, first + i))
            return true;
    return false;
}

void member_order_reads(struct member *member)
{
    struct lane *lane = &member->lanes[1];
    lane->awaits_order = false; /* so that a preface finds its room */
    lane_close_bundle(member, lane);
    for (uint64_t place = lane->bundles_head; place != lane->bundles_tail; place++) {
        const struct outgoing *outgoing = lane_bundle(lane, place);
        struct span rest = {outgoing->bytes.data + BUNDLE_HEADER_SIZE, outgoing->bytes.size - BUNDLE_HEADER_SIZE};
        struct command command;
        /* The last one that is unanswered frees the bundle, though answered ones may lie behind it. */
        uint64_t number = outgoing->first, complete = outgoing->first + outgoing->count;
        for (; lane->first_incomplete < complete && command_next(&rest, &command); number++) {
            if (!lane_waiting(lane, number))
                continue;
            if (!lane_has_room(member, &member->lanes[0])) {
                lane->awaits_order = true;
                return;
            }
            order_read(member, lane, number, command.whole);
        }
    }
}

void lane_order_reads(struct member *member, uint64_t first, uint32_t count)
{
    if (some_waiting(&member->lanes[1], first, count))
        member_order_reads(member);
}
