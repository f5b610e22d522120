/* This node's own requests: they are numbered, and laid out in the bundles of a lane. node_lane.h names the files that
 * take them from there. */
#include <string.h>

#include "base/panic.h"
#include "base/time.h"
#include "node/kernel/node_assembly.h"
#include "node/kernel/node_lane.h"
#include "node/kernel/node_parts.h"
#include "node/node_admission.h"
#include "node/node_stop.h"

enum { RING_FIRST = 4, MIB_A_SECOND = 32 /* at least */ };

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

/* Holding all updates back would hold back the raise too, since a session executes its requests in order. So each
 * bundle of an outdated voter begins with one. */
static bool raises_first(const struct member *member, const struct lane *lane)
{
    return member_is_outdated(member) && !lane->read && member->role->votes;
}

bool lane_has_room(const struct member *member, const struct lane *lane)
{
    const struct node_options *options = member->node->options;
    uint64_t taken = lane->next_number - lane->first_incomplete + lane->preface + lane->reserved;
    /* Updates that come before the member has started leave a place for its first grant of memory. */
    taken += !member->started && !lane->read && member->memory != NULL && options->memory_bytes != 0;
    return taken + raises_first(member, lane) < options->window;
}

bool node_request_room(const struct node *node, uint32_t group, bool read)
{
    const struct member *member = node_asker_of(node, group);
    if (member == NULL) {
        FOR_PARTS_WITH(is_full, if (part->is_full(node, group)) return false);
        return true; /* dropped meanwhile: who asks again learns it */
    }
    /* A new update would overtake the reads that await their order, and new reads could keep updates out for ever. */
    return !member->lanes[1].awaits_order && lane_has_room(member, &member->lanes[read]);
}

static bool awaits_answers(const struct member *member)
{
    const struct lane *updates = &member->lanes[0], *reads = &member->lanes[1];
    return updates->first_incomplete < updates->next_number || reads->first_incomplete < reads->next_number;
}

bool node_awaits_answers(const struct node *node)
{
    bool awaits = false;
    for (uint32_t i = 0; i < node->member_count; i++)
        awaits |= awaits_answers(node->members[i]);
    for (uint32_t i = 0; i < node->remote_count; i++)
        awaits |= awaits_answers(node->remotes[i]);
    return awaits;
}

int64_t node_request_timeout_ns(const struct node *node)
{
    return node->options->request_timeout_ns + node_travel_ns(node);
}

static struct buffer *begin_command(struct node *node, struct lane *lane)
{
    if (lane->building_count == 0 && lane->building.size == 0) {
        if (lane->building.capacity == 0) lane->building = node_buffer_take(node);
        invariant(bundle_begin(&lane->building), "a bundle's header has room in the node's heap");
    }
    /* An abandoned request leaves the header behind, and the lane may skip numbers after that. */
    if (lane->building_count == 0)
        lane->building_first = lane->next_number;
    lane->command_at = lane->building.size;
    return &lane->building;
}

void member_request_level(struct member *member, uint32_t level)
{
    uint8_t argument[4];
    store_u32(argument, level);
    struct buffer *out = begin_command(member->node, &node_asker_of(member->node, member->spec->group)->lanes[0]);
    size_t at = command_begin(out, OP_LEVEL, 0, 1);
    invariant(at != SIZE_MAX && command_argument(out, span_of(argument, sizeof argument)),
              "a level has room in the node's heap");
    command_end(out, at);
    node_request_commit(member->node, member->spec->group, false, NODE_COOKIE_OWN);
}

struct buffer *node_request_begin(struct node *node, uint32_t group, bool read)
{
    struct member *member = node_asker_of(node, group);
    struct lane *lane = &member->lanes[read];
    if (lane->building_count == 0 && raises_first(member, lane) && lane_has_room(member, lane))
        member_request_level(member, LEVEL_SERVED_MIN);
    if (lane->preface > 0 && node_request_room(node, group, read))
        parts_on_member(member, MEMBER_PREFACE);
    return begin_command(node, lane);
}

/* What is under way is copied many times, also at nodes whose data is full. node_request_bytes_max leaves room for one
 * request of each member, so several together must be no more than such nodes would take as one. With
 * much memory the limit is time: a turn may store or execute all of it, and must end well before an election. */
uint64_t node_under_way_bytes_max(const struct node *node)
{
    enum { MEMORY_PARTS = 32, MOST_BYTES = 32 << 20 };
    uint64_t bytes = node->options->memory_bytes / MEMORY_PARTS;
    return bytes == 0 || bytes > MOST_BYTES ? MOST_BYTES : bytes > BULK_BYTES ? bytes : BULK_BYTES;
}

/* Other nodes reject a bundle that is much larger than the largest command, and would do so again at every try. And
 * large commands that share a bundle could not take turns. */
static bool is_too_large(const struct member *member, const struct lane *lane)
{
    const struct tuning *tuning = &member->spec->tuning;
    return lane->building.size > tuning->command_bytes_max + tuning->append_bytes_max ||
           (lane->command_at > NODE_FRAME_SIZE_MAX && lane->building.size - lane->command_at > NODE_FRAME_SIZE_MAX &&
            lane->building.size > node_under_way_bytes_max(member->node));
}

/* The command that was just laid out, and has made its bundle too large, begins the next one. */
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
    if (is_too_large(member, lane) && lane->building_count > 0)
        split_bundle(member, lane);
    if (lane->next_number - lane->first_incomplete > lane->mask) {
        invariant(lane->mask + 1 < node->options->window, "a request is committed only when the window has room");
        lane->ring = ring_doubled(node->heap, lane->ring, &lane->mask, lane->first_incomplete, sizeof *lane->ring);
    }
    struct pending *pending = &lane->ring[lane->next_number & lane->mask];
    *pending = (struct pending){.cookie = cookie, .deadline_ns = INT64_MAX, .waiting = true};
    size_t size = lane->building.size - lane->command_at;
    if (!read && size > ADMISSION_EXEMPT_BYTES) {
        pending->admitted_bytes = (uint32_t)size;
        lane->admitted_bytes += pending->admitted_bytes;
        node->admitted_bytes += pending->admitted_bytes;
    }
    if (read && lane->next_number % COMMAND_SAMPLING == 0)
        PARTS_CALL(samples, member, span_of(lane->building.data + lane->command_at, size), true);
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

int64_t node_bundle_timeout_ns(const struct node *node, size_t size)
{
    return node_request_timeout_ns(node) + (int64_t)(size >> 20) * (NS_PER_S / MIB_A_SECOND);
}

/* Patience begins with the turn, whose time is known; a node that slept may have taken the requests long after its last
 * one. A read that has become an update brings its deadline. */
static void set_deadlines(struct member *member, struct lane *lane, const struct outgoing *outgoing)
{
    const struct node *node = member->node;
    int64_t patience_ns = node_bundle_timeout_ns(node, outgoing->bytes.size);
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
