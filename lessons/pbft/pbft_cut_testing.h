/* The fixture for tests of PBFT in which members cut their logs, restart, or fall behind while they fetch a state. */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_PBFT_CUT_TESTING_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_PBFT_CUT_TESTING_H

#include "lessons/pbft/pbft_testing.h"

static uint64_t numbers[MEMBERS + 1]; /* of the last request of each node */

static inline void begin(void)
{
    memset(numbers, 0, sizeof numbers);
    begin_ablated(1, 0);
}

static inline void write_at(uint32_t node, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        driver_request(driver, node, ++numbers[node], OP_ADD, span_string("a"));
        assert_true(driver_settle(driver));
    }
}

/* Its node wants all of the log gone. */
static inline void cut(uint32_t node)
{
    const struct driver_member *member = driver_member(driver, node);
    const struct event_stored stored = {.position = member->stored, .room_bytes = 1 << 20, .cut = member->stored + 1};
    driver_step(driver, node, (struct event){.kind = EVENT_STORED, .stored = stored});
    driver_advance(driver, 100 * NS_PER_MS);
}

static inline void restart(uint32_t node)
{
    driver_crash(driver, node);
    driver_restart(driver, node, START_RESTARTED);
    numbers[node] = 0;
}

static inline bool lose_commits_to_3(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->to == 3 && (message->type == PBFT_COMMIT || message->type == PBFT_COMMITTED);
}

static struct event fetched; /* that member 4 has not been told of yet */

static inline void hold_adoption(struct driver *of, struct driver_member *member, const struct event *event)
{
    (void)event;
    const struct event *last = member->input_count > 0 ? &member->inputs[member->input_count - 1].event : NULL;
    if (last == NULL || last->kind != EVENT_STATE || last->state.kind != STATE_ADOPTED)
        return;
    fetched = *last;
    fetched.state.part = member->part;
    member->input_count--;
    of->stepped = NULL;
}

static inline void begin_with_interval(uint32_t interval)
{
    struct tuning tuning;
    spec_defaults(&tuning);
    tuning.checkpoint_interval = interval;
    memset(numbers, 0, sizeof numbers);
    driver_init_tuned(driver, heap_init(region, REGION_SIZE), &pbft_protocol, &service, MEMBERS, 0, 1, &tuning);
}

/* Member 4 fetches the checkpoint at 2K until the test hands it `fetched`. */
static inline void let_4_fetch(uint32_t interval)
{
    begin_with_interval(interval);
    driver_crash(driver, 4);
    write_at(2, 2 * interval);
    driver_drop_all(driver);
    driver->stepped = hold_adoption;
    driver_restart(driver, 4, START_RESTARTED);
    driver_advance(driver, 300 * NS_PER_MS);
    assert_true(pbft_of(4)->adopt_pending);
    assert_int_equal(pbft_stable(pbft_of(4)), 2 * interval);
}

static inline void write_slowly(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        write_at(2, 1);
        driver_advance(driver, 20 * NS_PER_MS);
    }
    driver_advance(driver, 100 * NS_PER_MS);
}

static inline void end_fetch(void)
{
    driver_step(driver, 4, fetched);
    assert_true(driver_settle(driver));
}

static inline bool lose_requests_to_4(struct driver *of, const struct driver_message *message)
{
    (void)of;
    return message->to == 4 && (message->type == PBFT_REQUEST || message->type == PBFT_BODY);
}

/* Member 4 executes up to there, and stops in the middle of its backlog. */
static inline void let_4_hold_requests_to(uint32_t number)
{
    let_4_fetch(8);
    write_slowly(number - 16);
    driver->lose = lose_requests_to_4;
    write_slowly(8 - number % 8);
}

#endif
