/* Holding the messages of a receiver until its giver has been heard (listen_events.h). */
#include "base/array.h"
#include "base/time.h"
#include "contract/level.h"
#include "front/resp/listen/listen_state.h"
#include "node/node_notices.h"
#include "node/node_shards.h"

enum { HELD_BYTES_MAX = 32 << 20, GIVEN_MAX = 1024, ASK_AFTER_MS = 50, LOOK_MS = 100 };

static struct listen_events *events_of(const struct front *front)
{
    return &listen_of(front)->events;
}

static uint64_t slice_of(const struct slots_notice *slots)
{
    return (uint64_t)slots->transfer << 32 | slots->first_slot;
}

static struct held_group *find_held(const struct listen_events *events, uint32_t group)
{
    for (uint32_t i = 0; i < events->held_count; i++)
        if (events->held[i].group == group)
            return &events->held[i];
    return NULL;
}

/* ---- slices ---- */

static void forget_given(struct listen_events *events, uint32_t place)
{
    memmove(events->given + place, events->given + place + 1, (--events->given_count - place) * sizeof *events->given);
}

/* A slice that is forgotten here only costs a read from its giver. */
static void note_given(struct front *front, uint64_t slice)
{
    struct listen_events *events = events_of(front);
    if (events->given_count == GIVEN_MAX)
        forget_given(events, 0);
    (void)array_append(front->heap, &events->given, &events->given_count, &events->given_capacity, slice);
}

static bool take_given(struct listen_events *events, uint64_t slice)
{
    for (uint32_t place = 0; place < events->given_count; place++) {
        if (events->given[place] == slice) {
            forget_given(events, place);
            return true;
        }
    }
    return false;
}

/* A subscriber whose command is on its way must not hear the giver's earlier events either. */
static void give_up_order(struct front *front, uint32_t giver)
{
    events_close_subscribers(front, false);
    events_note_late(front, giver);
}

/* Below that level, givers tell of slices only for caches. */
static bool givers_tell_subscribers(const struct front *front)
{
    struct node_group_status first;
    return node_group_status(front->node, 0, &first) && first.level >= LEVEL_EVENT_ORDER;
}

static void hold(struct front *front, uint32_t group, const struct slots_notice *taken)
{
    struct listen_events *events = events_of(front);
    const struct held_group held = {.group = group,
                                    .giver = taken->partner,
                                    .slice = slice_of(taken),
                                    .ask_ns = front->now_ns + ASK_AFTER_MS * NS_PER_MS,
                                    .until_ns = front->now_ns + node_request_timeout_ns(front->node),
                                    .notices.heap = front->heap};
    if (!array_append(front->heap, &events->held, &events->held_count, &events->held_capacity, held))
        give_up_order(front, held.giver);
    front_wake(front, FRONT_PART_listen);
}

/* ---- notices ---- */

static void pass_on(struct front *front, uint32_t group, const struct command *notice)
{
    if (notice->op == NOTICE_MESSAGE) {
        events_check_age(front, group, notice);
        listen_message(front, notice);
        return;
    }
    const struct slots_notice slots = slots_notice_load(notice_argument(notice, 0).data);
    if (slots.news == SLOTS_GIVEN)
        note_given(front, slice_of(&slots));
    else if (!take_given(events_of(front), slice_of(&slots)) && givers_tell_subscribers(front))
        hold(front, group, &slots);
}

/* Passes on the group's notices, up to the next slice that it must wait for. */
static void release(struct front *front, struct held_group *held)
{
    struct listen_events *events = events_of(front);
    struct held_group old = *held;
    *held = events->held[--events->held_count];
    struct span rest = buffer_span(&old.notices);
    for (struct command notice; (held = find_held(events, old.group)) == NULL && command_next(&rest, &notice);)
        pass_on(front, old.group, &notice);
    events->held_bytes -= old.notices.size - rest.size;
    if (held != NULL && rest.size > 0) {
        buffer_consume(&old.notices, old.notices.size - rest.size);
        held->notices = old.notices;
    } else {
        buffer_free(&old.notices);
    }
    front_wake(front, FRONT_PART_listen);
}

/* A group that is released may be the giver of another. */
static void release_those_heard(struct front *front)
{
    struct listen_events *events = events_of(front);
    for (uint32_t i = 0; i < events->held_count;) {
        bool is_heard = take_given(events, events->held[i].slice);
        if (is_heard)
            release(front, &events->held[i]);
        i = is_heard ? 0 : i + 1;
    }
}

static void hear(struct front *front, uint32_t group, const struct command *notice)
{
    struct listen_events *events = events_of(front);
    for (struct held_group *held; (held = find_held(events, group)) != NULL;) {
        if (events->held_bytes < HELD_BYTES_MAX &&
            buffer_append(&held->notices, notice->whole.data, notice->whole.size)) {
            events->held_bytes += notice->whole.size;
            return;
        }
        give_up_order(front, held->giver);
        release(front, held);
        release_those_heard(front);
    }
    pass_on(front, group, notice);
    if (notice->op != NOTICE_MESSAGE)
        release_those_heard(front);
}

void events_hear(struct front *front, const struct command *notice)
{
    if ((front->door.notices_wanted & WANTS_MESSAGES) != 0 &&
        (notice->op == NOTICE_MESSAGE || slots_notice_load(notice_argument(notice, 0).data).news != SLOTS_REROUTED))
        hear(front, node_noticing_group(front->node), notice);
}

/* ---- a giver that does not tell ---- */

/* The answer takes the place of the notice that the giver made before this node listened. */
static void hear_giver(const struct ask *ask, const struct answer *answer)
{
    const struct slots_notice given = {
        .news = SLOTS_GIVEN, .first_slot = (uint32_t)ask->note, .transfer = (uint32_t)(ask->note >> 32)};
    uint8_t bytes[SLOTS_NOTICE_COMMAND_SIZE];
    struct command notice;
    slots_notice_compose(bytes, &given);
    if (answer->kind == ANSWER_VALUE && command_open(span_of(bytes, sizeof bytes), &notice))
        hear(ask->context, ask->group, &notice);
}

static bool is_dropped(const struct directory *directory, uint32_t group)
{
    return group != 0 && group < directory->next_number && directory_find_number(directory, group) == NULL;
}

/* A dropped giver may have told of the slice while it was held itself. */
static bool is_hopeless(const struct front *front, const struct held_group *held)
{
    return held->until_ns <= front->now_ns ||
           (is_dropped(node_directory(front->node), held->giver) && find_held(events_of(front), held->giver) == NULL);
}

void events_hold_turn(struct front *front)
{
    struct listen_events *events = events_of(front);
    for (uint32_t i = 0; i < events->held_count; i++) {
        struct held_group *held = &events->held[i];
        if (held->ask_ns > front->now_ns)
            continue;
        const struct ask ask = {.group = held->giver, .done = hear_giver, .note = held->slice};
        bool has_asked = node_reach_group(front->node, held->giver) && events_ask(front, ask);
        held->ask_ns = has_asked ? INT64_MAX : front->now_ns + LOOK_MS * NS_PER_MS;
    }
    for (uint32_t i = 0; i < events->held_count;) {
        bool gives_up = is_hopeless(front, &events->held[i]);
        if (gives_up) {
            give_up_order(front, events->held[i].giver);
            release(front, &events->held[i]);
            release_those_heard(front);
        }
        i = gives_up ? 0 : i + 1;
    }
}

int64_t events_hold_next_ns(const struct front *front)
{
    const struct listen_events *events = events_of(front);
    int64_t next_ns = INT64_MAX;
    for (uint32_t i = 0; i < events->held_count; i++)
        next_ns = front_earlier_ns(next_ns, front_earlier_ns(events->held[i].ask_ns, events->held[i].until_ns));
    return next_ns;
}

/* ---- the end ---- */

void events_leave_process(struct front *front)
{
    const struct listen_events *events = events_of(front);
    if (events->held_count > 0 || events->late_count > 0)
        events_close_subscribers(front, events->held_count == 0);
}

void events_free(struct front *front)
{
    struct listen_events *events = events_of(front);
    for (uint32_t i = 0; i < events->held_count; i++)
        buffer_free(&events->held[i].notices);
    heap_free(front->heap, events->held);
    heap_free(front->heap, events->given);
}
