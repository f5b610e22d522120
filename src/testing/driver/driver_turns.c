/* A test by turns: what waits for a member, and in which order it is handed in. */
#include "base/array.h"
#include "base/time.h"
#include "testing/driver/driver_internal.h"

void driver_input(struct driver *driver, uint32_t node, const struct event *event, struct span bytes)
{
    struct driver_member *member = driver_member(driver, node);
    bool room = array_reserve(driver->heap, &member->inputs, &member->input_capacity, member->input_count + 1);
    invariant(room, "the test's heap is large enough");
    member->inputs[member->input_count++] =
        (struct driver_input){.event = *event, .bytes = driver_keep(driver, bytes, (struct span){0})};
}

static void step_input(struct driver *driver, struct driver_member *member, struct driver_input *input)
{
    if (input->event.kind == EVENT_RESULT)
        input->event.result.bytes = input->bytes;
    else if (input->event.kind == EVENT_REQUEST)
        input->event.request.bytes = input->bytes;
    else if (input->event.kind == EVENT_STATE)
        input->event.state.part = input->bytes;
    driver_event(driver, member->spec.self, input->event);
    driver_release(driver, input->bytes);
}

/* Hands in those of the first `count` inputs that are requests, or those that are not, and takes them out. */
static void step_inputs(struct driver *driver, struct driver_member *member, uint32_t *count, bool requests)
{
    uint32_t i = 0;
    while (i < *count) {
        struct driver_input input = member->inputs[i];
        if ((input.event.kind == EVENT_REQUEST) != requests) {
            i++;
            continue;
        }
        member->input_count--;
        memmove(&member->inputs[i], &member->inputs[i + 1], (member->input_count - i) * sizeof input);
        (*count)--;
        step_input(driver, member, &input);
    }
}

/* The first message, at or after the place, that may arrive at the node; message_count if there is none. */
static uint32_t message_for(struct driver *driver, uint32_t node, uint32_t place)
{
    while (place < driver->message_count &&
           (driver->messages[place].to != node || !driver_may_leave(driver, &driver->messages[place])))
        place++;
    return place;
}

static void step_timers(struct driver *driver, struct driver_member *member)
{
    for (uint32_t i = 0; i < member->runner.timers.count;) {
        if (member->runner.timers.list[i].at_ns > driver->now_ns) {
            i++;
            continue;
        }
        driver_step(driver, member->spec.self, runner_take_timer(&member->runner, i));
        i = 0; /* the step may have changed the list */
    }
}

void driver_tell_stored(struct driver *driver, struct driver_member *member)
{
    if (member->stored == member->stored_told && member->full == member->full_told)
        return;
    member->stored_told = member->stored;
    member->full_told = member->full;
    struct event event = {.kind = EVENT_STORED,
                          .stored = {.position = member->stored, .room_bytes = member->full ? 0 : 1 << 30}};
    event.stored.held_from = member->held_from;
    driver_step(driver, member->spec.self, event);
}

static void turn(struct driver *driver, struct driver_member *member, uint32_t messages_max, bool shuffle)
{
    if (!member->up)
        return;
    if (!driver->manual_sync)
        driver_sync(driver, member->spec.self);
    uint32_t inputs = member->input_count;
    member->runner.again = false;
    driver_tell_stored(driver, member);
    step_inputs(driver, member, &inputs, false);
    for (uint32_t i = 0; i < messages_max; i++) {
        uint32_t place = message_for(driver, member->spec.self, 0);
        if (shuffle && !driver->in_order && driver->message_count > 0) {
            uint32_t other = message_for(driver, member->spec.self,
                                         (uint32_t)random_below(&driver->random, driver->message_count));
            place = other < driver->message_count ? other : place;
        }
        if (place == driver->message_count)
            break;
        bool doubled = shuffle && random_chance(&driver->random, driver->duplication, 100);
        struct driver_message message = doubled ? driver_copy(driver, driver->messages[place])
                                                : driver_take(driver, place);
        if (shuffle && random_chance(&driver->random, driver->loss, 100))
            driver_drop(driver, message);
        else
            driver_receive(driver, message);
    }
    step_inputs(driver, member, &inputs, true);
    step_timers(driver, member);
    driver_event(driver, member->spec.self, (struct event){.kind = EVENT_TURN});
}

void driver_turn(struct driver *driver, uint32_t node, uint32_t messages_max)
{
    turn(driver, driver_member(driver, node), messages_max, false);
}

void driver_sync(struct driver *driver, uint32_t node)
{
    driver_member(driver, node)->stored = driver_member(driver, node)->last_position;
}

/* ---- running ---- */

static bool quiet(struct driver *driver)
{
    for (uint32_t node = 1; node <= driver->member_count; node++) {
        const struct driver_member *member = driver_member(driver, node);
        if (member->up &&
            (member->input_count > 0 || member->runner.again || member->stored != member->stored_told ||
             member->full != member->full_told || (!driver->manual_sync && member->stored != member->last_position) ||
             message_for(driver, node, 0) < driver->message_count))
            return false;
    }
    return true;
}

bool driver_settle(struct driver *driver)
{
    for (uint32_t round = 0; round < 1000; round++) {
        if (quiet(driver))
            return true;
        for (uint32_t node = 1; node <= driver->member_count; node++)
            driver_turn(driver, node, 8);
    }
    return false;
}

void driver_advance(struct driver *driver, int64_t duration_ns)
{
    int64_t end_ns = driver->now_ns + duration_ns;
    for (;;) {
        driver_settle(driver);
        int64_t next_ns = end_ns;
        for (uint32_t node = 1; node <= driver->member_count; node++) {
            const struct driver_member *member = driver_member(driver, node);
            if (member->up && runner_next_ns(&member->runner) < next_ns)
                next_ns = runner_next_ns(&member->runner);
        }
        if (next_ns >= end_ns)
            break;
        driver->now_ns = next_ns > driver->now_ns ? next_ns : driver->now_ns;
        for (uint32_t node = 1; node <= driver->member_count; node++)
            driver_turn(driver, node, 8);
    }
    driver->now_ns = end_ns;
}

void driver_run_random(struct driver *driver, uint32_t turns)
{
    for (uint32_t i = 0; i < turns; i++) {
        driver->now_ns += random_between(&driver->random, 0, 4 * NS_PER_MS);
        uint32_t node = 1 + (uint32_t)random_below(&driver->random, driver->member_count);
        if (random_chance(&driver->random, 1, 2))
            driver_sync(driver, node);
        turn(driver, driver_member(driver, node), (uint32_t)random_below(&driver->random, 4), true);
    }
}

/* ---- requests ---- */

/* Returns the input that waits. */
static struct event_request *request(struct driver *driver, uint32_t node, uint32_t origin, uint64_t incarnation,
                                     uint64_t number, uint16_t op, struct span argument)
{
    size_t size = BUNDLE_HEADER_SIZE + COMMAND_HEADER_SIZE + ARGUMENT_HEADER_SIZE + argument.size;
    struct event event = driver_update(driver_allocate(&driver->memory, size), size, origin == 0 ? node : origin,
                                       incarnation, number, op, &argument, 1);
    event.request.origin = origin;
    driver_input(driver, node, &event, event.request.bytes);
    driver_release(driver, event.request.bytes);
    struct driver_member *member = driver_member(driver, node);
    return &member->inputs[member->input_count - 1].event.request;
}

void driver_request(struct driver *driver, uint32_t node, uint64_t number, uint16_t op, struct span argument)
{
    request(driver, node, 0, driver_member(driver, node)->incarnation, number, op, argument);
}

void driver_client_request(struct driver *driver, uint32_t node, uint32_t client, uint64_t incarnation, uint64_t number,
                           uint16_t op, struct span argument)
{
    request(driver, node, client, incarnation, number, op, argument);
}

void driver_look(struct driver *driver, uint32_t node, uint32_t client, uint64_t first_number, uint32_t count)
{
    const struct event event = {
        .kind = EVENT_REQUEST,
        .request = {.kind = REQUEST_READ, .origin = client, .first_number = first_number, .count = count}};
    driver_input(driver, node, &event, (struct span){0});
}

void driver_call(struct driver *driver, uint32_t node, uint32_t to, uint16_t op, struct span argument)
{
    const struct driver_member *member = driver_member(driver, node);
    struct event_request *call = request(driver, node, 0, member->incarnation, 0, op, argument);
    *call = (struct event_request){.kind = REQUEST_CALL, .to = {.node = to, .group = member->spec.group}};
}
