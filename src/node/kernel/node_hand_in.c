/* Handing this node's bundles (node_request.c) to the member when somebody orders, and handing them in again when that
 * changes or nothing comes back.
 *
 * Updates may be handed in as often as we like: sessions see to it that they execute once. The order sent is kept
 * because the session skips a number whose predecessor is missing, and what was skipped is handed in again in order.
 * node_overdue.c deals with the requests that the group does not answer in time. */
#include "base/time.h"
#include "node/kernel/node_assembly.h"
#include "node/kernel/node_lane.h"
#include "node/kernel/node_parts.h"
#include "node/kernel/node_peer.h"
#include "node/kernel/node_pressure.h"
#include "node/node_shards.h"

enum { RETRY_DELAYS_MAX = 8 };
enum { TRANSIT_NS_A_MIB = 20 * NS_PER_MS }; /* to be sent, stored, sent on and stored again */
enum { LEAVING_TRANSITS_MAX = 8 };          /* after that a slow receiver no longer puts off the next try */

static int64_t gathers_until_ns(const struct member *member, const struct lane *lane)
{
    return member->role->gathers_until_ns != NULL ? member->role->gathers_until_ns(member, lane) : 0;
}

static bool bundle_complete(const struct member *member, const struct lane *lane)
{
    return lane->building_count > 0 && gathers_until_ns(member, lane) <= member->node->now_ns;
}

static void write_bundle_header(struct member *member, struct lane *lane, struct outgoing *outgoing)
{
    struct bundle header = {.node = member->node->options->id,
                            .count = outgoing->count,
                            .incarnation = member->node->incarnation,
                            .first_number = outgoing->first,
                            .first_incomplete = lane->first_incomplete,
                            .level = member_level(member),
                            .flags = member->bundle_flags};
    bundle_header_write(outgoing->bytes.data, &header);
}

/* A retry puts copies of all bundles in front of the next ones. Without the time for those, they would be late too,
 * and so on for as long as the load lasts. */
int64_t lane_patience_ns(const struct member *member, const struct lane *lane)
{
    if (lane->admitted_bytes >> 20 == 0 || lane->bundles_tail - lane->bundles_head < 2)
        return member_patience_ns(member);
    uint64_t most = member_admission_bytes(member), bytes = lane->admitted_bytes < most ? lane->admitted_bytes : most;
    return member_patience_ns(member) + 2 * (int64_t)(bytes >> 20) * TRANSIT_NS_A_MIB;
}

/* Where members may lie, digests and proofs of a large bundle take about as long again as moving it. */
static void begin_transit(const struct member *member, struct lane *lane, const struct outgoing *outgoing)
{
    size_t size = outgoing->bytes.size;
    lane->transit_number = outgoing->first;
    lane->transit_ns = (int64_t)(size >> 20) * TRANSIT_NS_A_MIB * (spec_proven(member->spec) ? 2 : 1);
    lane->in_transit_until_ns = member->node->now_ns + lane->transit_ns;
    lane->leaving_until_ns = member->node->now_ns + LEAVING_TRANSITS_MAX * lane->transit_ns;
    if (size < BULK_BYTES)
        return;
    /* If it was lost after all, there must be time left for two more tries. */
    lane->expected_until_ns = earlier_ns(lane->leaving_until_ns,
                                         member->node->now_ns + node_bundle_timeout_ns(member->node, size) / 3);
    /* A gateway cannot see how far the members have got with it. */
    if (member->role->compares_answers && lane->in_transit_until_ns < lane->expected_until_ns)
        lane->in_transit_until_ns = lane->expected_until_ns;
}

/* A large bundle is not repeated while there are signs that it is on its way: it is leaving, it is coming back from
 * the leader, or it is in the log. A second copy would only wait in memory behind the first, at every node. */
static void extend_transit(const struct member *member, struct lane *lane)
{
    const struct node *node = member->node;
    bool leaves = node->now_ns < lane->leaving_until_ns && node_sends_large(node);
    bool seen = node->now_ns < lane->expected_until_ns &&
                (leaves || member->bulk_position != 0 || node_awaits_bulk(node, member->spec->group));
    if (leaves && lane->in_transit_until_ns < node->now_ns + lane->transit_ns)
        lane->in_transit_until_ns = node->now_ns + lane->transit_ns;
    if (seen && lane->in_transit_until_ns < node->now_ns + member_patience_ns(member))
        lane->in_transit_until_ns = node->now_ns + member_patience_ns(member);
}

static void hand_in_one(struct member *member, struct lane *lane, struct outgoing *outgoing)
{
    write_bundle_header(member, lane, outgoing);
    if (outgoing->handed > 0)
        member->node->counters.resubmitted++;
    outgoing->handed++;
    if (outgoing->bytes.size >> 20 > 0)
        begin_transit(member, lane, outgoing);
    outgoing->with_member = true;
    outgoing->record = 0;
    uint64_t position = outgoing->position = wal_next_position(member->node->wal, member->spec->group);
    struct event event = {.kind = EVENT_REQUEST};
    event.request = (struct event_request){
        .kind = lane->read ? REQUEST_READ : REQUEST_UPDATE,
        .incarnation = member->node->incarnation,
        .first_number = outgoing->first,
        .count = outgoing->count,
        .first_incomplete = lane->first_incomplete,
        .bytes = {outgoing->bytes.data, outgoing->bytes.size},
    };
    member_step(member, &event);
    uint64_t next = wal_next_position(member->node->wal, member->spec->group);
    if (next > position)
        member->cutting.admitted = next - 1;
}

/* Protocols that name no orderer (plain members) take requests at any time; a client of a group names itself as long as
 * it reaches enough members. */
static bool may_hand_in(const struct member *member)
{
    bool needs_orderer = member->protocol->traits.needs_leader || member->role->compares_answers;
    return member->adopting.phase == ADOPT_NONE && (member->orderer != 0 || !needs_orderer);
}

bool node_knows_orderer(const struct node *node, uint32_t group)
{
    const struct member *member = node_asker_of(node, group);
    return member != NULL && may_hand_in(member);
}

/* The oldest bundle may have been made for a remote member or a twin, or have lost its raise by a deadline. */
static bool begins_with_raise(const struct lane *lane)
{
    if (lane->bundles_head == lane->bundles_tail)
        return true;
    struct span rest = buffer_span(&lane->bundles[lane->bundles_head & lane->bundles_mask].bytes);
    struct command first;
    return span_take(&rest, BUNDLE_HEADER_SIZE) != NULL && command_next(&rest, &first) && first.op == OP_LEVEL;
}

bool lane_is_held(const struct member *member, const struct lane *lane)
{
    if (member_is_outdated(member) && (lane->read || !member->role->votes || !begins_with_raise(lane)))
        return true;
    if (lane->read)
        return lane->awaits_order;
    /* An update that was handed in behind a long replay would end as INDETERMINATE. */
    return member_holds_client(member, member->cutting.admitted) || member_is_loading(member);
}

/* Must the next bundle wait for the answers to large ones before it? Here it takes memory only once. */
static bool awaits_turn(const struct member *member, const struct lane *lane)
{
    if (lane->read || lane->bundles_looked <= lane->bundles_head || lane->bundles_looked == lane->bundles_tail)
        return false;
    const struct outgoing *next = &lane->bundles[lane->bundles_looked & lane->bundles_mask];
    if (next->with_member || next->bytes.size <= NODE_FRAME_SIZE_MAX)
        return false;
    uint64_t before = 0;
    for (uint64_t place = lane->bundles_head; place != lane->bundles_looked; place++) {
        size_t size = lane->bundles[place & lane->bundles_mask].bytes.size;
        before += size > NODE_FRAME_SIZE_MAX ? size : 0;
    }
    return before > 0 && before + next->bytes.size > node_under_way_bytes_max(member->node);
}

static bool hands_in(const struct member *member, const struct lane *lane)
{
    return lane->hand_in && may_hand_in(member) && !lane_is_held(member, lane) && !awaits_turn(member, lane);
}

static bool may_order_reads(const struct member *member)
{
    return member->lanes[1].awaits_order && lane_has_room(member, &member->lanes[0]);
}

/* Reads can execute or become updates; a bundle is to be closed; or one waits to be handed in, and can be. */
bool member_hand_in_due(const struct member *member)
{
    if (may_order_reads(member) || member_may_resume_reads(member))
        return true;
    if (bundle_complete(member, &member->lanes[0]) || bundle_complete(member, &member->lanes[1]))
        return true;
    return hands_in(member, &member->lanes[0]) || hands_in(member, &member->lanes[1]);
}

/* What was refused must never be handed in again, even while an earlier bundle still waits. */
static bool has_unanswered(const struct lane *lane, const struct outgoing *outgoing)
{
    for (uint64_t number = outgoing->first; number < outgoing->first + outgoing->count; number++)
        if (lane_waiting(lane, number))
            return true;
    return false;
}

void lane_hand_in(struct member *member, struct lane *lane)
{
    if (!hands_in(member, lane))
        return;
    lane->hand_in = false;
    /* Updates that were given back go first, or the session would skip the new ones, which then wait for a retry. */
    uint64_t first_new = lane->bundles_looked;
    if (!lane->read && lane->again_at_ns != INT64_MAX)
        lane->bundles_looked = lane->bundles_head;
    while (!lane->hand_in) {
        /* A step may answer, and so free, bundles that were not looked at yet. */
        if (lane->bundles_looked < lane->bundles_head)
            lane->bundles_looked = lane->bundles_head;
        if (lane->bundles_looked == lane->bundles_tail)
            break;
        if (!may_hand_in(member) || lane->awaits_order || awaits_turn(member, lane)) {
            lane->hand_in = true;
            break;
        }
        uint64_t place = lane->bundles_looked++;
        struct outgoing *outgoing = lane_bundle(lane, place);
        if (outgoing->with_member || (outgoing->ticks != outgoing->count && !has_unanswered(lane, outgoing)))
            continue;
        hand_in_one(member, lane, outgoing);
        /* There is still no room. The new ones are offered all the same, since a full disk refuses them at once. */
        if (place < first_new && place >= lane->bundles_head && !lane->hand_in &&
            !lane_bundle(lane, place)->with_member)
            lane->bundles_looked = first_new;
    }
    if (lane->retry_at_ns == INT64_MAX && lane->bundles_head != lane->bundles_tail) {
        lane->retry_delay_ns = lane_patience_ns(member, lane);
        lane->retry_at_ns = member->node->now_ns + lane->retry_delay_ns;
    }
}

/* Who orders has changed: what is unanswered must reach the new one. Reads are the protocol's until it gives them back.
 */
void lane_orderer_changed(struct lane *lane)
{
    if (lane->bundles_head == lane->bundles_tail)
        return;
    lane->hand_in = true;
    lane->bundles_looked = lane->bundles_head;
    if (lane->read)
        return;
    for (uint64_t place = lane->bundles_head; place != lane->bundles_tail; place++)
        lane_bundle(lane, place)->with_member = false;
}

bool member_postpones_updates(struct member *member)
{
    struct lane *lane = &member->lanes[0];
    for (uint64_t place = lane->bundles_head; place != lane->bundles_tail; place++) {
        struct outgoing *outgoing = lane_bundle(lane, place);
        if (outgoing->handed == 0 || outgoing->bytes.size < BULK_BYTES || member->role->compares_answers)
            continue;
        outgoing->with_member = true; /* also if a try became due while there was no leader */
        begin_transit(member, lane, outgoing);
        lane->in_transit_until_ns = lane->retry_at_ns = member->node->now_ns + member_patience_ns(member);
        return true;
    }
    return false;
}

void member_requests_take_back(struct member *member)
{
    for (struct lane *lane = member->lanes; lane < member->lanes + 2; lane++) {
        lane_orderer_changed(lane);
        lane->postponed = (struct postponed_reads){0};
        for (uint64_t place = lane->bundles_head; place != lane->bundles_tail; place++)
            lane_bundle(lane, place)->with_member = false;
    }
}

/* The member did not take them; if it never had them before, they certainly have not happened. */
void lane_given_back(struct member *member, struct lane *lane, uint64_t first, uint32_t count)
{
    lane->again_at_ns = member->node->now_ns + AGAIN_DELAY_MS * NS_PER_MS;
    for (uint64_t place = lane->bundles_head; place != lane->bundles_tail; place++) {
        struct outgoing *outgoing = lane_bundle(lane, place);
        if (outgoing->first + outgoing->count <= first || outgoing->first >= first + count)
            continue;
        if (!outgoing->with_member)
            continue;
        outgoing->with_member = false;
        outgoing->handed--;
    }
}

void member_note_stored(struct member *member, struct span tail, uint64_t position)
{
    struct lane *lane = &member->lanes[0];
    struct bundle bundle;
    bundle_header_read(tail.data, &bundle);
    if (bundle.node != member->node->options->id || bundle.incarnation != member->node->incarnation ||
        !member->protocol->traits.needs_leader || !group_can(member->spec)->rely_on_leader)
        return;
    for (uint64_t place = lane->bundles_head; place != lane->bundles_tail; place++)
        if (lane_bundle(lane, place)->first == bundle.first_number)
            lane_bundle(lane, place)->record = position;
}

/* The oldest bundle cannot have been answered yet: it is in the log and awaits its commit, or it is held
 * (node_pressure.c). Repeating it would only make the log longer. */
static bool is_under_way(const struct member *member, struct lane *lane)
{
    if (lane->read || lane->bundles_head == lane->bundles_tail)
        return false;
    const struct outgoing *oldest = lane_bundle(lane, lane->bundles_head);
    bool awaits_commit = oldest->record > lane->passed_record && oldest->record >= member->checkpoint_head.keep_from;
    bool is_behind_hold = member->cutting.held_from != 0 && oldest->position >= member->cutting.held_from;
    return oldest->with_member && (awaits_commit || is_behind_hold);
}

static void retry_lane(struct member *member, struct lane *lane)
{
    if (lane->again_at_ns <= member->node->now_ns) {
        lane->again_at_ns = INT64_MAX;
        lane->hand_in = true;
        lane->bundles_looked = lane->bundles_head;
    }
    extend_transit(member, lane);
    if (is_under_way(member, lane))
        lane->retry_at_ns = member->node->now_ns + member_patience_ns(member);
    if (lane->retry_at_ns < lane->in_transit_until_ns)
        lane->retry_at_ns = lane->in_transit_until_ns;
    if (lane->retry_at_ns > member->node->now_ns)
        return;
    if (!lane->read)
        for (uint64_t place = lane->bundles_head; place != lane->bundles_tail; place++)
            lane_bundle(lane, place)->with_member = false;
    lane->hand_in = true;
    lane->bundles_looked = lane->bundles_head;
    lane->retried_ns = member->node->now_ns;
    int64_t longest = RETRY_DELAYS_MAX * member_patience_ns(member);
    lane->retry_delay_ns = lane->retry_delay_ns * 2 < longest ? lane->retry_delay_ns * 2 : longest;
    lane->retry_at_ns = member->node->now_ns + lane->retry_delay_ns;
}

void member_requests_expire(struct member *member)
{
    for (int read = 0; read < 2; read++) {
        struct lane *lane = &member->lanes[read];
        if (bundle_complete(member, lane))
            lane_close_bundle(member, lane);
        lane_expire(member, lane);
        retry_lane(member, lane);
    }
    member_counts_expire(member);
}

int64_t member_requests_next_ns(const struct member *member)
{
    int64_t next = member_counts_next_ns(member);
    for (int read = 0; read < 2; read++) {
        const struct lane *lane = &member->lanes[read];
        if (lane->first_incomplete == lane->next_number)
            continue;
        next = earlier_ns(next, lane_expiry_ns(member, lane));
        if (lane->retry_at_ns < next)
            next = lane->retry_at_ns;
        if (lane->again_at_ns < next)
            next = lane->again_at_ns;
        int64_t gathered_ns = gathers_until_ns(member, lane);
        if (gathered_ns > member->node->now_ns && gathered_ns < next)
            next = gathered_ns;
    }
    return next;
}

/* Messages of the service to other members of its group come to its own protocol. */
static void hand_in_calls(struct member *member)
{
    size_t at = 0;
    while (at < member->queued.calls.size) {
        const uint8_t *entry = member->queued.calls.data + at;
        uint32_t size = load_u32(entry + 8);
        struct event event = {.kind = EVENT_REQUEST};
        event.request = (struct event_request){.kind = REQUEST_CALL,
                                               .incarnation = member->node->incarnation,
                                               .count = 1,
                                               .to = {load_u32(entry), load_u32(entry + 4)},
                                               .bytes = {entry + 12, size}};
        at += 12 + size;
        member_step(member, &event);
    }
    buffer_clear(&member->queued.calls);
}

void member_requests_turn(struct member *member)
{
    hand_in_calls(member);
    if (member_may_resume_reads(member))
        member_resume_reads(member);
    if (may_order_reads(member))
        member_order_reads(member);
    member_resume_turn(member);
    for (int read = 0; read < 2; read++) {
        if (bundle_complete(member, &member->lanes[read]))
            lane_close_bundle(member, &member->lanes[read]);
        lane_hand_in(member, &member->lanes[read]);
    }
    member_counts_hand_in(member);
}
