/* The trail: where the bundles lie that a member has executed since its checkpoint. The stream (node_stream.h) is read
 * along it, and when a core ends it is stored, since only the core knew which of its records count.
 *
 * As a record it is index, position and time of each step, less those of the step before: zigzag, seven bits a byte. */
#include "base/array.h"
#include "base/panic.h"
#include "base/sorted.h"
#include "base/time.h"
#include "node/kernel/node_pressure.h"
#include "node/succession/succession_internal.h"
#include "storage/wal_cold.h"

enum { STEP_SIZE_MAX = 30, HELD_MEMORY_SHARE = 16, HELD_BYTES_MAX = 1 << 30 /* beside as many as the data has */ };
enum { COLD_PAUSE_MS = 4, COLD_PAUSE_MS_MAX = 100, COLD_PAUSE_SYNCS = 4, FETCH_POLL_MS = 1 };
enum { SPLIT_REVIEW_MS = 10 };

void member_trail_add(struct member *member, const struct effect_deliver *deliver)
{
    struct trail *trail = &succession_of(member)->trail;
    if (trail->count == trail->capacity)
        invariant(array_reserve(member->node->heap, &trail->steps, &trail->capacity, trail->count + 1),
                  "the trail has room in the node's heap");
    trail->steps[trail->count++] = (struct trail_step){deliver->index, deliver->record, deliver->time_ns};
}

/* Of the first step behind that index. */
static uint32_t place_after(const struct trail *trail, uint64_t index)
{
    uint32_t low = 0;
    sorted_search(low, trail->count, trail->steps[middle].index <= index);
    return low;
}

/* ---- holding ---- */

/* A reader that goes on takes its hold along; one that has read nothing keeps its own. */
static bool is_same_reader(const struct trail_hold *old, const struct trail_hold *next)
{
    if (old->shard != 0 || next->shard != 0 || old->is_optional != next->is_optional)
        return old->shard != 0 && old->shard == next->shard;
    return next->read_to == 0 ? old->read_to == 0 && old->after == next->after
                              : old->after <= next->after && next->after <= old->read_to;
}

static void hold(struct member *member, struct fellow *reader, struct trail_hold next)
{
    struct trail_hold *holds = succession_of(member)->trail.holds, *chosen = holds;
    for (struct trail_hold *at = holds; at < holds + TRAIL_HOLDS_MAX; at++) {
        if (is_same_reader(at, &next)) {
            chosen = at;
            break;
        }
        if (at->until_ns < chosen->until_ns)
            chosen = at;
    }
    if (reader != NULL)
        chosen = &reader->hold;
    next.until_ns = member->node->now_ns + STREAM_HOLD_S * NS_PER_S;
    *chosen = next;
}

void member_trail_linger(struct member *member)
{
    hold(member, NULL, (struct trail_hold){.after = member->checkpoint_index, .is_optional = true});
}

static bool log_is_within(const struct member *member, uint64_t bytes)
{
    return wal_cut(member->node->wal, member->spec->group, bytes, 0) == 0;
}

/* Nobody waits for a follower, so it gets a checkpoint as soon as that is less to read than the log. */
static bool holds_for_followers(const struct member *member)
{
    uint64_t log_bytes = member->node->options->log_bytes;
    return log_bytes == 0 || log_is_within(member, log_bytes + node_data_bytes(member->node));
}

/* Each hold is judged alone. A backup leaves old holds behind as it goes on, and its newest must outlast them. */
static bool has_room_after(const struct member *member, uint64_t after)
{
    const struct node *node = member->node;
    const struct trail *trail = &succession_of(member)->trail;
    uint32_t place = place_after(trail, after);
    if ((trail->count - place) * sizeof(struct trail_step) > node->options->working_bytes / HELD_MEMORY_SHARE)
        return false;
    while (place < trail->count && trail->steps[place].position == 0)
        place++;
    return place == trail->count || wal_bytes_from(node->wal, member->spec->group, trail->steps[place].position) <=
                                        HELD_BYTES_MAX + member->service->bytes_used(member->service_self);
}

static bool split_is_over(const struct member *member, const struct trail_hold *hold)
{
    const struct member *shard = node_member_of(member->node, hold->shard);
    return shard == NULL || !member_has_ancestors_state(shard);
}

/* Has a new shard read within the last second? One that waits, as for memory, can begin again from a checkpoint. */
static bool split_advances(const struct member *member, const struct trail_hold *hold)
{
    return hold->shard != 0 && hold->until_ns - member->node->now_ns > (STREAM_HOLD_S - 1) * NS_PER_S;
}

static bool holds_optional(const struct member *member)
{
    uint64_t log_bytes = member->node->options->log_bytes;
    return log_bytes == 0 || log_is_within(member, log_bytes) || log_is_within(member, node_data_bytes(member->node));
}

/* The members of a new shard ask each other until their cores begin, and do not say when they are done. Such a hold is
 * optional, since a member can begin its core from a checkpoint too. */
static bool is_needed(const struct member *member, const struct trail_hold *hold, const struct fellow *reader)
{
    if (hold->shard != 0 && split_is_over(member, hold))
        return false;
    if (reader != NULL && reader->follows && !holds_for_followers(member))
        return false;
    bool is_of_member = reader != NULL && member->spec->is_shard && !member_learns(member) &&
                        spec_member_place(member->spec, reader->node) >= 0;
    bool is_optional = hold->is_optional || is_of_member || (hold->shard != 0 && !split_advances(member, hold));
    return (!is_optional || holds_optional(member)) && has_room_after(member, hold->after);
}

/* The one that keeps most. NULL: none keeps anything before the checkpoint. */
static const struct trail_hold *oldest_hold(const struct member *member)
{
    const struct trail_hold *oldest = NULL;
    const struct node *node = member->node;
    uint64_t after = member->checkpoint_index;
    const struct succession *state = succession_of(member);
    for (uint32_t i = 0; i < TRAIL_HOLDS_MAX + state->fellow_count; i++) {
        const struct fellow *reader = i < TRAIL_HOLDS_MAX ? NULL : &state->fellows[i - TRAIL_HOLDS_MAX];
        const struct trail_hold *at = reader != NULL ? &reader->hold : &state->trail.holds[i];
        if (at->until_ns > node->now_ns && at->after < after && is_needed(member, at, reader)) {
            oldest = at;
            after = at->after;
        }
    }
    return wal_is_short(node->wal) ? NULL : oldest;
}

void member_trail_release(struct member *member)
{
    struct trail *trail = &succession_of(member)->trail;
    const struct trail_hold *oldest = oldest_hold(member);
    uint32_t gone = place_after(trail, oldest != NULL ? oldest->after : member->checkpoint_index);
    trail->count -= gone;
    if (gone > 0)
        memmove(trail->steps, trail->steps + gone, trail->count * sizeof *trail->steps);
    uint32_t held = place_after(trail, member->checkpoint_index);
    uint64_t keep_from = member->checkpoint_head.keep_from;
    for (uint32_t i = 0; i < held; i++)
        if (trail->steps[i].position != 0 && trail->steps[i].position < keep_from)
            keep_from = trail->steps[i].position;
    member->log_is_held = held > 0;
    member->log_awaits_split = held > 0 && oldest != NULL && split_advances(member, oldest);
    int64_t review_ns = member->log_awaits_split ? SPLIT_REVIEW_MS * NS_PER_MS : NS_PER_S;
    node_wake_parts(member->node);
    trail->release_ns = held > 0 ? member->node->now_ns + review_ns : 0;
    wal_release(member->node->wal, member->spec->group, keep_from);
    trail->log_bytes = wal_counters(member->node->wal)->segment_bytes;
}

/* Large writes can add several times the log's size in a second. */
void member_trail_review(struct member *member)
{
    const struct node *node = member->node;
    const struct trail *trail = &succession_of(member)->trail;
    uint64_t log = wal_counters(node->wal)->segment_bytes;
    if (trail->release_ns <= node->now_ns || (log != trail->log_bytes && log > node->options->log_bytes))
        member_trail_release(member);
}

/* ---- the stream ---- */

bool stream_next(struct span *rest, struct stream_delivery *out)
{
    struct span behind = *rest;
    struct bundle bundle;
    const uint8_t *head = span_take(&behind, STREAM_HEAD_SIZE);
    if (head == NULL || span_take(&behind, load_u32(head + 16)) == NULL)
        return false;
    *out = (struct stream_delivery){.index = load_u64(head),
                                    .time_ns = (int64_t)load_u64(head + 8),
                                    .bundle = span_of(head + STREAM_HEAD_SIZE, load_u32(head + 16)),
                                    .whole = span_of(head, rest->size - behind.size)};
    if (!bundle_open(out->bundle, &bundle))
        return false;
    out->last = out->index + (bundle.count > 0 ? bundle.count - 1 : 0);
    *rest = behind;
    return true;
}

static int append_delivery(struct member *member, const struct trail_step *step, struct buffer *out)
{
    struct span bundle = {0};
    if (step->position != 0 && member_bundle_at(member, step->position, &bundle) < 0)
        return ERROR_NOT_FOUND;
    uint8_t *at = buffer_grow(out, STREAM_HEAD_SIZE + bundle.size);
    if (at == NULL)
        return ERROR_NO_MEMORY;
    store_u64(at, step->index);
    store_u64(at + 8, (uint64_t)step->time_ns);
    store_u32(at + 16, (uint32_t)bundle.size);
    if (bundle.size > 0)
        memcpy(at + STREAM_HEAD_SIZE, bundle.data, bundle.size);
    return OK;
}

/* A read from the disk delays the disk's writes, even in the background. So the followers of all groups queue for
 * such reads. There is at most one in a turn, and the slower the disk, the longer is the pause between two. */
static bool takes_cold_read(struct node *node, struct fellow *follower)
{
    struct rosters *rosters = rosters_of(node);
    if (follower->cold_ns == 0) {
        int64_t pause_ns = COLD_PAUSE_MS * NS_PER_MS + COLD_PAUSE_SYNCS * node->counters.last_sync_ns;
        follower->cold_ns = rosters->cold_ns > node->now_ns ? rosters->cold_ns : node->now_ns;
        rosters->cold_ns = follower->cold_ns +
                           (pause_ns < COLD_PAUSE_MS_MAX * NS_PER_MS ? pause_ns : COLD_PAUSE_MS_MAX * NS_PER_MS);
    }
    if (follower->cold_ns <= node->now_ns && rosters->cold_turn == node->counters.turns)
        follower->cold_ns = node->now_ns + COLD_PAUSE_MS * NS_PER_MS;
    if (follower->cold_ns > node->now_ns)
        return false;
    rosters->cold_turn = node->counters.turns;
    follower->cold_ns = 0;
    return true;
}

/* Would its next read from the disk come while its batch is still being gathered? */
static bool is_read_in_time(const struct node *node, const struct fellow *follower)
{
    int64_t read_ns = follower->cold_ns != 0 ? follower->cold_ns : rosters_of(node)->cold_ns;
    return node->now_ns < follower->gathering.until_ns && read_ns < follower->gathering.until_ns;
}

static bool may_read(struct member *member, struct fellow *reader, const struct trail_step *step, bool is_first)
{
    struct node *node = member->node;
    uint32_t group = member->spec->group;
    if (reader != NULL && reader->follows && !reader->awaits_fetch) {
        if (!wal_is_cold(node->wal, group, step->position) || rule_is_off(member->spec, REPLICA_READS_UNPACED))
            return true;
        if (!(is_first || is_read_in_time(node, reader)) || !takes_cold_read(node, reader))
            return false;
    }
    bool is_there = wal_fetch(node->wal, group, step->position);
    if (reader == NULL)
        return is_there;
    if (!is_there || reader->follows)
        reader->cold_ns = is_there ? 0 : node->now_ns + FETCH_POLL_MS * NS_PER_MS;
    reader->awaits_fetch = !is_there;
    return is_there;
}

/* The reader is a fellow, or a new shard, or neither. Only those two can wait for the disk. */
static int read_steps(struct member *member, struct fellow *reader, uint32_t shard, uint64_t after, size_t bytes,
                      struct buffer *out)
{
    const struct trail *trail = &succession_of(member)->trail;
    uint32_t first = place_after(trail, after), place = first;
    if (after < member->state_index && (place == trail->count || trail->steps[place].index != after + 1))
        return ERROR_NOT_FOUND;
    for (; place < trail->count && out->size < bytes; place++) {
        bool is_first = reader != NULL ? out->size == 0 : place == first;
        if (!is_first && wal_record_size(member->node->wal, member->spec->group, trail->steps[place].position) > bytes)
            break; /* a large one goes alone */
        if ((reader != NULL || shard != 0) && !may_read(member, reader, &trail->steps[place], is_first))
            break;
        int error = append_delivery(member, &trail->steps[place], out);
        if (error < 0)
            return error;
    }
    uint64_t read_to = place < trail->count ? trail->steps[place].index - 1 : member->state_index;
    read_to = bytes == 0 ? 0 : read_to > after ? read_to : after;
    hold(member, reader, (struct trail_hold){.after = after, .read_to = read_to, .shard = shard});
    return OK;
}

int node_stream_read(struct node *node, uint32_t group, uint64_t after, size_t bytes, struct buffer *out)
{
    struct member *member = node_member_of(node, group);
    return member != NULL && member->has_stream ? read_steps(member, NULL, 0, after, bytes, out) : ERROR_NOT_FOUND;
}

int member_stream_take(struct member *member, const struct member *shard, uint64_t after, size_t bytes,
                       struct buffer *out)
{
    return member->has_stream ? read_steps(member, NULL, shard->spec->group, after, bytes, out) : ERROR_NOT_FOUND;
}

int member_trail_read(struct member *member, struct fellow *reader, uint64_t after, size_t bytes, struct buffer *out)
{
    return read_steps(member, reader, 0, after, bytes, out);
}

/* ---- as a record ---- */

static void put_change(struct buffer *out, uint64_t from, uint64_t to)
{
    uint64_t change = to - from, bits = (change << 1) ^ (0 - (change >> 63));
    for (; bits > 0x7f; bits >>= 7)
        out->data[out->size++] = (uint8_t)(bits | 0x80);
    out->data[out->size++] = (uint8_t)bits;
}

static uint64_t take_change(struct span *rest)
{
    uint64_t bits = 0;
    const uint8_t *byte;
    for (unsigned shift = 0; shift < 64 && (byte = span_take(rest, 1)) != NULL; shift += 7) {
        bits |= (uint64_t)(*byte & 0x7f) << shift;
        if (*byte < 0x80)
            break;
    }
    return (bits >> 1) ^ (0 - (bits & 1));
}

uint64_t member_trail_store(struct member *member, enum own_record type)
{
    struct trail *trail = &succession_of(member)->trail;
    struct buffer record = {.heap = member->node->heap};
    struct trail_step last = {0};
    uint64_t told = trail->stored_index > member->checkpoint_index ? trail->stored_index : member->checkpoint_index;
    for (uint32_t i = place_after(trail, told); i < trail->count; last = trail->steps[i++]) {
        invariant(buffer_reserve(&record, STEP_SIZE_MAX), "the trail's record has room in the node's heap");
        put_change(&record, last.index, trail->steps[i].index);
        put_change(&record, last.position, trail->steps[i].position);
        put_change(&record, (uint64_t)last.time_ns, (uint64_t)trail->steps[i].time_ns);
    }
    uint64_t position = member_store_own(member, type, buffer_span(&record));
    trail->stored_index = member->state_index;
    buffer_free(&record);
    return position;
}

/* The next one that the state lacks. */
static bool next_step(const struct member *member, struct span *rest, struct trail_step *step)
{
    while (rest->size > 0) {
        step->index += take_change(rest);
        step->position += take_change(rest);
        step->time_ns = (int64_t)((uint64_t)step->time_ns + take_change(rest));
        if (step->index > member->state_index)
            return true;
    }
    return false;
}

static bool is_whole(struct member *member, struct span record)
{
    struct trail_step step = {0};
    struct span bundle;
    while (next_step(member, &record, &step))
        if (step.position != 0 && member_bundle_at(member, step.position, &bundle) < 0)
            return false;
    return true;
}

void member_trail_replay(struct member *member, struct span record)
{
    struct trail_step step = {0};
    if (!is_whole(member, record))
        return;
    while (next_step(member, &record, &step) && step.index == member->state_index + 1)
        member_deliver(member,
                       &(struct effect_deliver){.index = step.index, .time_ns = step.time_ns, .record = step.position});
    succession_of(member)->trail.stored_index = member->state_index;
}
