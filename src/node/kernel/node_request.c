/* This node's own requests: laid out in bundles, numbered, handed to the member when somebody orders, handed in again
 * when that changes or nothing comes back, and answered exactly once.
 *
 * Updates may be handed in as often as we like: sessions see to it that they execute once. The order sent is kept
 * because the session skips a number whose predecessor is missing, and what was skipped is handed in again in order.
 * node_overdue.c deals with the requests that the group does not answer in time. */
#include <string.h>

#include "base/array.h"
#include "base/panic.h"
#include "base/time.h"
#include "node/kernel/node_assembly.h"
#include "node/kernel/node_parts.h"
#include "node/kernel/node_peer.h"
#include "node/node_shards.h"

enum { COUNT_DEADLINE_S = 2, RETRY_DELAYS_MAX = 8, AGAIN_DELAY_MS = 10, MIB_A_SECOND = 32 /* at least */ };
enum { RING_FIRST = 4 };
enum { TRANSIT_NS_A_MIB = 20 * NS_PER_MS }; /* to be sent, stored, sent on and stored again */
enum { LEAVING_TRANSITS_MAX = 8 };          /* after that a slow receiver no longer puts off the next try */
enum { TICK_DOUBLINGS_MAX = 4 };            /* member.tick_doublings is one more once a full bundle was proposed */

static const char too_many_reads[] =
    "BUSY the read needs a place in the order, and too many commands wait for one; it has not been executed";
static const char dropped_refused[] = "ERR the group was dropped before the command was executed";
static const char dropped_unknown[] = "INDETERMINATE the group was dropped; the command may have been executed before";
static const char reply_lost[] =
    "INDETERMINATE the command was executed once, but its answer is lost (this node was filled from a peer)";

struct buffer node_buffer_take(struct node *node)
{
    if (node->pool_count > 0) return node->pool[--node->pool_count];
    struct buffer buffer;
    buffer_init(&buffer, node->heap);
    return buffer;
}

void node_buffer_give(struct node *node, struct buffer *buffer)
{
    if (node->pool_count < POOL_BUFFERS && buffer->capacity <= POOL_BUFFER_BYTES_MAX) {
        buffer_clear(buffer);
        node->pool[node->pool_count++] = *buffer;
    } else {
        buffer_free(buffer);
    }
    buffer_init(buffer, node->heap);
}

bool lane_init(struct member *member, bool read)
{
    struct node *node = member->node;
    struct lane *lane = &member->lanes[read];
    *lane = (struct lane){.read = read, .next_number = 1, .first_incomplete = 1};
    lane->mask = lane->bundles_mask = RING_FIRST - 1;
    lane->ring = heap_alloc_zero(node->heap, RING_FIRST * sizeof(struct pending));
    lane->bundles = heap_alloc_zero(node->heap, RING_FIRST * sizeof(struct outgoing));
    buffer_init(&lane->building, node->heap);
    lane->retry_at_ns = lane->again_at_ns = lane->review_ns = INT64_MAX;
    return lane->ring != NULL && lane->bundles != NULL;
}

void lane_free(struct member *member, struct lane *lane)
{
    if (member->node->answering.looked_lane == lane)
        member->node->answering.looked_lane = NULL;
    for (uint64_t place = lane->bundles_head; place != lane->bundles_tail; place++)
        buffer_free(&lane->bundles[place & lane->bundles_mask].bytes);
    buffer_free(&lane->building);
    heap_free(member->node->heap, lane->ring);
    heap_free(member->node->heap, lane->bundles);
}

/* Twice a ring that is full from `first` on, each entry at its new place. */
static void *ring_doubled(struct heap *heap, void *ring, uint64_t *mask, uint64_t first, size_t size)
{
    uint64_t wider = 2 * *mask + 1;
    uint8_t *doubled = heap_alloc_zero(heap, (wider + 1) * size);
    invariant(doubled != NULL, "a window of requests has room in the node's heap");
    for (uint64_t at = first; at <= first + *mask; at++)
        memcpy(doubled + (at & wider) * size, (uint8_t *)ring + (at & *mask) * size, size);
    heap_free(heap, ring);
    *mask = wider;
    return doubled;
}

bool node_request_room(const struct node *node, uint32_t group, bool read)
{
    const struct member *member = node_asker_of(node, group);
    if (member == NULL) {
        FOR_PARTS_WITH(is_full, if (part->is_full(node, group)) return false);
        return true; /* dropped meanwhile: who asks again learns it */
    }
    const struct lane *lane = &member->lanes[read];
    return lane->next_number - lane->first_incomplete + lane->preface + lane->reserved < node->options->window;
}

int64_t node_request_timeout_ns(const struct node *node)
{
    return node->options->request_timeout_ns + node_travel_ns(node);
}

struct buffer *node_request_begin(struct node *node, uint32_t group, bool read)
{
    struct member *member = node_asker_of(node, group);
    struct lane *lane = &member->lanes[read];
    if (lane->preface > 0 && node_request_room(node, group, read))
        parts_on_member(member, MEMBER_PREFACE);
    if (lane->building_count == 0 && lane->building.size == 0) {
        if (lane->building.capacity == 0) lane->building = node_buffer_take(node);
        invariant(bundle_begin(&lane->building), "a bundle's header has room in the node's heap");
        lane->building_first = lane->next_number;
    }
    lane->command_at = lane->building.size;
    return &lane->building;
}

/* Other nodes reject a bundle that is much larger than the largest command, and would do so again at every try. So the
 * command that was just laid out, and has made its bundle too large, begins the next one. */
static void split_bundle(struct member *member, struct lane *lane)
{
    struct buffer next = node_buffer_take(member->node), *full = &lane->building;
    bool room = buffer_reserve(&next, BUNDLE_HEADER_SIZE + full->size - lane->command_at);
    invariant(room, "a command has room in the node's heap a second time");
    (void)bundle_begin(&next);
    (void)buffer_append(&next, full->data + lane->command_at, full->size - lane->command_at);
    full->size = lane->command_at;
    full->data = heap_resize(full->heap, full->data, full->size);
    full->capacity = heap_size_of(full->data);
    lane_close_bundle(member, lane);
    lane->building = next;
    lane->building_first = lane->next_number;
    lane->command_at = BUNDLE_HEADER_SIZE;
}

void node_request_commit(struct node *node, uint32_t group, bool read, uint64_t cookie)
{
    struct member *member = node_asker_of(node, group);
    struct lane *lane = &member->lanes[read];
    const struct tuning *tuning = &member->spec->tuning;
    if (lane->building.size > tuning->command_bytes_max + tuning->append_bytes_max && lane->building_count > 0)
        split_bundle(member, lane);
    if (lane->next_number - lane->first_incomplete > lane->mask) {
        invariant(lane->mask + 1 < node->options->window, "a request is committed only when the window has room");
        lane->ring = ring_doubled(node->heap, lane->ring, &lane->mask, lane->first_incomplete, sizeof *lane->ring);
    }
    struct pending *pending = &lane->ring[lane->next_number & lane->mask];
    *pending = (struct pending){.cookie = cookie, .deadline_ns = INT64_MAX, .waiting = true};
    lane->next_number++;
    lane->building_count++;
    member->touched = true;
    member_wake(member);
}

void node_request_abandon(struct node *node, uint32_t group, bool read)
{
    struct lane *lane = &node_asker_of(node, group)->lanes[read];
    lane->building.size = lane->command_at;
}

static int64_t bundle_timeout_ns(const struct node *node, size_t size)
{
    return node_request_timeout_ns(node) + (int64_t)(size >> 20) * (NS_PER_S / MIB_A_SECOND);
}

/* Patience begins with the turn, whose time is known; a node that slept may have taken the requests long after its last
 * one. A read that has become an update brings its deadline. */
static void set_deadlines(struct member *member, struct lane *lane, const struct outgoing *outgoing)
{
    const struct node *node = member->node;
    int64_t patience_ns = bundle_timeout_ns(node, outgoing->bytes.size);
    for (uint64_t number = outgoing->first; number < outgoing->first + outgoing->count; number++) {
        struct pending *pending = &lane->ring[number & lane->mask];
        if (pending->deadline_ns != INT64_MAX)
            continue;
        pending->deadline_ns = node->now_ns + patience_ns;
        pending->taken_ns = node->now_ns;
    }
}

/* The turn's bundle is complete: it gets its header and a place among those that wait for answers. */
void lane_close_bundle(struct member *member, struct lane *lane)
{
    if (lane->building_count == 0) return;
    if (lane->bundles_tail - lane->bundles_head > lane->bundles_mask)
        lane->bundles = ring_doubled(member->node->heap, lane->bundles, &lane->bundles_mask, lane->bundles_head,
                                     sizeof *lane->bundles);
    struct outgoing *outgoing = lane_bundle(lane, lane->bundles_tail++);
    *outgoing = (struct outgoing){
        .bytes = lane->building, .first = lane->building_first, .count = lane->building_count};
    buffer_init(&lane->building, member->node->heap);
    lane->building_count = 0;
    lane->hand_in = true;
    set_deadlines(member, lane, outgoing);
    parts_on_member(member, MEMBER_BATCH_CLOSED);
}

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
                                         member->node->now_ns + bundle_timeout_ns(member->node, size) / 3);
    /* A gateway cannot see how far the members have got with it. */
    if (member->spec->served_by != NULL && lane->in_transit_until_ns < lane->expected_until_ns)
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
    if (outgoing->handed > 0) member->node->counters.resubmitted++;
    outgoing->handed++;
    if (outgoing->bytes.size >> 20 > 0)
        begin_transit(member, lane, outgoing);
    outgoing->with_member = true;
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
}

/* Protocols that name no orderer (plain members) take requests at any time; a client of a group names itself as long as
 * it reaches enough members. */
static bool may_hand_in(const struct member *member)
{
    bool needs_orderer = member->protocol->traits.needs_leader || member->spec->served_by != NULL;
    return member->adopting.phase == ADOPT_NONE && (member->orderer != 0 || !needs_orderer);
}

bool node_knows_orderer(const struct node *node, uint32_t group)
{
    const struct member *member = node_asker_of(node, group);
    return member != NULL && may_hand_in(member);
}

/* A bundle is to be closed; or one waits to be handed in, and can be. */
bool member_hand_in_due(const struct member *member)
{
    if (bundle_complete(member, &member->lanes[0]) || bundle_complete(member, &member->lanes[1]))
        return true;
    return (member->lanes[0].hand_in || member->lanes[1].hand_in) && may_hand_in(member);
}

/* What was refused must never be handed in again, even while an earlier bundle still waits. */
static bool has_unanswered(const struct lane *lane, const struct outgoing *outgoing)
{
    for (uint64_t number = outgoing->first; number < outgoing->first + outgoing->count; number++)
        if (lane_waiting(lane, number)) return true;
    return false;
}

void lane_hand_in(struct member *member, struct lane *lane)
{
    if (!lane->hand_in || !may_hand_in(member)) return;
    lane->hand_in = false;
    while (!lane->hand_in) {
        /* A step may answer, and so free, bundles that were not looked at yet. */
        if (lane->bundles_looked < lane->bundles_head) lane->bundles_looked = lane->bundles_head;
        if (lane->bundles_looked == lane->bundles_tail) break;
        if (!may_hand_in(member)) {
            lane->hand_in = true;
            break;
        }
        struct outgoing *outgoing = lane_bundle(lane, lane->bundles_looked++);
        if (!outgoing->with_member && (outgoing->ticks == outgoing->count || has_unanswered(lane, outgoing)))
            hand_in_one(member, lane, outgoing);
    }
    if (lane->retry_at_ns == INT64_MAX && lane->bundles_head != lane->bundles_tail) {
        lane->retry_delay_ns = member_patience_ns(member);
        lane->retry_at_ns = member->node->now_ns + lane->retry_delay_ns;
    }
}

/* Who orders has changed: what is unanswered must reach the new one. Reads are the protocol's until it gives them back. */
void lane_orderer_changed(struct lane *lane)
{
    if (lane->bundles_head == lane->bundles_tail) return;
    lane->hand_in = true;
    lane->bundles_looked = lane->bundles_head;
    if (lane->read) return;
    for (uint64_t place = lane->bundles_head; place != lane->bundles_tail; place++)
        lane_bundle(lane, place)->with_member = false;
}

bool member_postpones_updates(struct member *member)
{
    struct lane *lane = &member->lanes[0];
    for (uint64_t place = lane->bundles_head; place != lane->bundles_tail; place++) {
        struct outgoing *outgoing = lane_bundle(lane, place);
        if (outgoing->handed == 0 || outgoing->bytes.size < BULK_BYTES || member->spec->served_by != NULL)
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
        if (outgoing->first + outgoing->count <= first || outgoing->first >= first + count) continue;
        if (!outgoing->with_member) continue;
        outgoing->with_member = false;
        outgoing->handed--;
    }
}

struct outgoing *lane_find(struct lane *lane, uint64_t number)
{
    uint64_t low = lane->bundles_head, high = lane->bundles_tail;
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        struct outgoing *outgoing = lane_bundle(lane, middle);
        if (number < outgoing->first) high = middle;
        else if (number >= outgoing->first + outgoing->count) low = middle + 1;
        else return outgoing;
    }
    return NULL;
}

bool lane_waiting(const struct lane *lane, uint64_t number)
{
    return number >= lane->first_incomplete && number < lane->next_number && lane->ring[number & lane->mask].waiting;
}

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
    while (lane->bundles_head != lane->bundles_tail) {
        struct outgoing *outgoing = lane_bundle(lane, lane->bundles_head);
        if (outgoing->first + outgoing->count > lane->first_incomplete) break;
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
    lane->retry_delay_ns = member_patience_ns(member);
    int64_t retry_at_ns = member->node->now_ns + lane->retry_delay_ns;
    if (lane->bundles_head == lane->bundles_tail)
        lane->retry_at_ns = INT64_MAX;
    else if (is_taken_in_part(member, lane))
        lane->retry_at_ns = member->node->now_ns + member->spec->tuning.heartbeat_ns;
    else if (lane->answered_ns == member->node->now_ns || retry_at_ns < lane->retry_at_ns)
        lane->retry_at_ns = retry_at_ns;
}

/* One that was refused (the disk is full, say) is proposed again, but not at once and for ever. Between full bundles
 * the disks and processors are left to clients for most of the time, and the longer the slower they are. */
static void tick_answered(struct member *member, const struct answer *answer)
{
    enum { REST_FACTOR = 3, REST_MS_MIN = 2, REST_MS_MAX = 10 };
    int64_t rest_ns = 0;
    member->tick_pending = false;
    if (answer->kind != ANSWER_VALUE || member->tick_at_ns > member_time_ns(member))
        member->tick_doublings = 0;
    if (answer->kind != ANSWER_VALUE) {
        rest_ns = AGAIN_DELAY_MS * NS_PER_MS;
    } else if (member->tick_doublings > TICK_DOUBLINGS_MAX) {
        rest_ns = REST_FACTOR * (answer->now_ns - answer->taken_ns);
        rest_ns = rest_ns < REST_MS_MIN * NS_PER_MS ? REST_MS_MIN * NS_PER_MS : rest_ns;
        rest_ns = rest_ns > REST_MS_MAX * NS_PER_MS ? REST_MS_MAX * NS_PER_MS : rest_ns;
    }
    member->tick_again_at_ns = member->node->now_ns + rest_ns;
}

static bool submit_as_update(struct member *member, struct span command, const struct pending *read)
{
    struct node *node = member->node;
    uint32_t group = member->spec->group;
    if (!node_request_room(node, group, false)) return false;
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
        struct answer answer = {.kind = ANSWER_REFUSED, .bytes = span_string(too_many_reads)};
        lane_answer(member, lane, number, &answer);
        return;
    }
    pending->waiting = false; /* its cookie has moved */
    if (number == lane->first_incomplete) advance(member, lane);
    const struct node_door *door = node_door_of(node, cookie);
    if (door->ordered != NULL && cookie != NODE_COOKIE_OWN)
        door->ordered(door->context, cookie);
}

static bool some_waiting(const struct lane *lane, uint64_t first, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (lane_waiting(lane, first + i)) return true;
    return false;
}

void lane_order_reads(struct member *member, uint64_t first, uint32_t count)
{
    struct lane *lane = &member->lanes[1];
    if (!some_waiting(lane, first, count)) return;
    lane_close_bundle(member, lane);
    for (uint64_t place = lane->bundles_head; place != lane->bundles_tail; place++) {
        const struct outgoing *outgoing = lane_bundle(lane, place);
        struct span rest = {outgoing->bytes.data + BUNDLE_HEADER_SIZE, outgoing->bytes.size - BUNDLE_HEADER_SIZE};
        struct command command;
        /* The last one that is unanswered frees the bundle, though answered ones may lie behind it. */
        uint64_t number = outgoing->first, complete = outgoing->first + outgoing->count;
        for (; lane->first_incomplete < complete && command_next(&rest, &command); number++)
            if (lane_waiting(lane, number)) order_read(member, lane, number, command.whole);
    }
}

static void tell(struct member *member, uint64_t cookie, const struct answer *answer)
{
    if (cookie == 0) {
        tick_answered(member, answer);
        return;
    }
    if (member->role->answered != NULL)
        member->role->answered(member, cookie, answer);
    if (cookie != NODE_COOKIE_OWN)
        node_answer(member->node, cookie, answer);
}

static void tell_tie(struct member *member, uint64_t connection, const struct answer *answer)
{
    PARTS_CALL(tie_answered, member, connection, answer);
}

void lane_answer(struct member *member, struct lane *lane, uint64_t number, const struct answer *answer)
{
    if (!lane_waiting(lane, number)) return;
    struct node *node = member->node;
    struct pending *pending = &lane->ring[number & lane->mask];
    pending->waiting = false;
    if (answer->kind == ANSWER_VALUE && lane->answered_ns != node->now_ns) {
        lane->answered_ns = node->now_ns;
        lane->crowd = lane->next_number - lane->first_incomplete;
        lane->took_ns = node->now_ns - pending->taken_ns;
    }
    if (answer->kind == ANSWER_REFUSED) node->counters.refused++;
    if (answer->kind == ANSWER_REFUSED && answer->bytes.size > 7 && memcmp(answer->bytes.data, "MISCONF", 7) == 0)
        node->counters.refused_full++;
    if (answer->kind == ANSWER_INDETERMINATE) node->counters.indeterminate++;
    if (!lane->read && answer->bytes.size > 0 && answer->bytes.data[0] == SERVICE_DEFERRED[0])
        member_deferred(member);
    struct answer timed = *answer;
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

static void retry_lane(struct member *member, struct lane *lane)
{
    if (lane->again_at_ns <= member->node->now_ns) {
        lane->again_at_ns = INT64_MAX;
        lane->hand_in = true;
        lane->bundles_looked = lane->bundles_head;
    }
    extend_transit(member, lane);
    if (lane->retry_at_ns < lane->in_transit_until_ns)
        lane->retry_at_ns = lane->in_transit_until_ns;
    if (lane->retry_at_ns > member->node->now_ns) return;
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
    uint32_t kept = 0;
    for (uint32_t i = 0; i < member->count_requests; i++) {
        struct count_request *count = &member->counts[i];
        if (count->deadline_ns <= member->node->now_ns) {
            struct answer answer = {.kind = ANSWER_REFUSED, .bytes = span_string(lane_no_leader_read)};
            node_answer(member->node, count->cookie, &answer);
        } else {
            member->counts[kept++] = *count;
        }
    }
    member->count_requests = kept;
}

int64_t member_requests_next_ns(const struct member *member)
{
    int64_t next = INT64_MAX;
    for (int read = 0; read < 2; read++) {
        const struct lane *lane = &member->lanes[read];
        if (lane->first_incomplete == lane->next_number) continue;
        next = earlier_ns(next, lane_expiry_ns(member, lane));
        if (lane->retry_at_ns < next) next = lane->retry_at_ns;
        if (lane->again_at_ns < next) next = lane->again_at_ns;
        int64_t gathered_ns = gathers_until_ns(member, lane);
        if (gathered_ns > member->node->now_ns && gathered_ns < next)
            next = gathered_ns;
    }
    for (uint32_t i = 0; i < member->count_requests; i++)
        if (member->counts[i].deadline_ns < next) next = member->counts[i].deadline_ns;
    return next;
}

void node_request_count(struct node *node, uint32_t group, uint64_t index, uint64_t cookie)
{
    struct member *member = node_asker_of(node, group);
    if (member == NULL || member->count_requests == COUNTS_MAX) {
        const char *text = member == NULL ? "ERR the group of the last write is no longer on this node"
                                          : "BUSY 1024 WAITs are under way on this node";
        struct answer answer = {.kind = ANSWER_REFUSED, .bytes = span_string(text)};
        node_answer(node, cookie, &answer);
        return;
    }
    invariant(array_reserve(node->heap, &member->counts, &member->count_capacity, member->count_requests + 1),
              "a WAIT has room in the node's heap");
    member->counts[member->count_requests++] =
        (struct count_request){.id = ++member->next_count_id,
                               .cookie = cookie,
                               .index = index,
                               .deadline_ns = INT64_MAX};
    member->counts_due = true;
    member_wake(member);
}

static void hand_in_counts(struct member *member)
{
    if (!member->counts_due) return;
    member->counts_due = false;
    /* From the back: an answer that comes at once puts the last one, which was handed in, into its place. */
    for (uint32_t i = member->count_requests; i > 0; i--) {
        struct count_request *count = &member->counts[i - 1];
        if (count->sent) continue;
        count->sent = true;
        count->deadline_ns = member->node->now_ns + COUNT_DEADLINE_S * NS_PER_S;
        /* Who has stored the first entry of an instance has all before it. */
        uint64_t before = member->spec->before, index = count->index > before ? count->index - before : before > 0;
        struct event event = {.kind = EVENT_REQUEST};
        event.request =
            (struct event_request){.kind = REQUEST_COUNT, .first_number = count->id, .count = 1, .index = index};
        member_step(member, &event);
    }
}

void member_count_answer(struct member *member, const struct effect_reply *reply)
{
    for (uint32_t i = 0; i < member->count_requests; i++) {
        struct count_request *count = &member->counts[i];
        if (count->id != reply->first_number) continue;
        struct answer answer = {.kind = ANSWER_COUNT, .count = reply->count_stored};
        uint64_t cookie = count->cookie;
        member->counts[i] = member->counts[--member->count_requests];
        node_answer(member->node, cookie, &answer);
        return;
    }
}

/* Messages of the service to other members of its group come to its own protocol. */
static void hand_in_calls(struct member *member)
{
    size_t at = 0;
    while (at < member->calls.size) {
        const uint8_t *entry = member->calls.data + at;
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
    buffer_clear(&member->calls);
}

void member_requests_turn(struct member *member)
{
    hand_in_calls(member);
    member_resume_turn(member);
    for (int read = 0; read < 2; read++) {
        if (bundle_complete(member, &member->lanes[read]))
            lane_close_bundle(member, &member->lanes[read]);
        lane_hand_in(member, &member->lanes[read]);
    }
    hand_in_counts(member);
}

/* After adopting a checkpoint: requests of ours that it contains were executed; their answers are in its table. */
void member_answers_from_sessions(struct member *member)
{
    struct node *node = member->node;
    const struct session *session = session_find(&member->sessions, node->options->id, node->incarnation);
    if (session == NULL) return;
    struct lane *lane = &member->lanes[0];
    for (uint64_t number = lane->first_incomplete; number <= session->last_executed; number++) {
        if (!lane_waiting(lane, number)) continue;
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
                                .bytes = span_string(unknown ? dropped_unknown : dropped_refused)};
        lane_answer(member, lane, number, &answer);
    }
}

static void answer_counts(struct member *member)
{
    struct node *node = member->node;
    for (uint32_t i = 0; i < member->count_requests; i++) {
        struct answer answer = {.kind = ANSWER_REFUSED, .bytes = span_string(dropped_refused)};
        node_answer(node, member->counts[i].cookie, &answer);
    }
    member->count_requests = 0;
}

void member_requests_drop(struct member *member)
{
    parts_on_member(member, MEMBER_DEPARTS);
    answer_all(member, &member->lanes[0]);
    answer_all(member, &member->lanes[1]);
    answer_counts(member);
}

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
    if (member->tick_at_ns > member->state_time_ns)
        member->tick_doublings = 0;
    uint32_t doublings = member->tick_doublings < TICK_DOUBLINGS_MAX ? member->tick_doublings : TICK_DOUBLINGS_MAX;
    for (uint32_t i = 0; i < 1u << doublings && submit_tick(node, member->spec->group); i++)
        member->tick_pending = true;
    if (!member->tick_pending)
        member->tick_again_at_ns = node->now_ns + AGAIN_DELAY_MS * NS_PER_MS;
    member->tick_doublings = (uint8_t)(doublings + 1);
}
