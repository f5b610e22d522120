/* What the tests of cohorts share: a group on the driver, whose disks stall and whose messages are lost or kept back as
 * a test says. */
#ifndef LOCKSTEP_PROTOCOL_COMMIT_COHORT_TESTING_H
#define LOCKSTEP_PROTOCOL_COMMIT_COHORT_TESTING_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/time.h"
#include "lessons/commit/cohort.h"
#include "testing/protocol_driver.h"

enum { ANY = 0, LONG_MS = 4000, EVERY_TYPE = 31, OP_ANY = 30 };

static struct driver group;
static struct {
    uint32_t lost[DRIVER_MEMBERS_MAX + 1][DRIVER_MEMBERS_MAX + 1]; /* by nodes: bits by type */
    enum cohort_state stalls[DRIVER_MEMBERS_MAX + 1];              /* a disk, from this state on; INIT: never */
    struct driver_message last_lost[EVERY_TYPE];                   /* by type */
    uint32_t arrived[EVERY_TYPE];                                  /* between two members */
    bool executed, told_abort;                                     /* by anybody, ever */
} stage;

/* The service: its state is a hash of what it has executed, and node n refuses the argument "!n". */
static inline void serve(struct driver *driver, uint32_t node, void *state, bool read, const struct command *command,
                         struct buffer *answer)
{
    (void)driver;
    struct span rest = command->arguments, argument = {0};
    argument_next(&rest, &argument);
    bool refuses = argument.data[0] == '!' && argument.data[1] == '0' + node;
    buffer_append(answer, refuses ? "-ERR no\n\r\n" : "+OK\r\n", refuses ? 10 : 5);
    if (!read)
        *(uint64_t *)state = *(uint64_t *)state * 31 + argument.data[0];
    stage.executed |= !read;
}

static inline bool is_lost(struct driver *driver, const struct driver_message *message)
{
    if ((stage.lost[message->from][message->to] >> message->type & 1) != 0) {
        stage.last_lost[message->type] = driver_copy(driver, *message);
        return true;
    }
    stage.arrived[message->type] += message->from != message->to;
    stage.told_abort |= message->type == COHORT_GLOBAL_ABORT;
    return false;
}

static inline void begin(const struct protocol *protocol, uint32_t members, uint32_t ablations)
{
    static _Alignas(HEAP_ALIGNMENT) uint8_t region[32 << 20];
    static const struct driver_service service = {.state_size = sizeof(uint64_t), .deliver = serve};
    memset(&stage, 0, sizeof stage);
    driver_init(&group, heap_init(region, sizeof region), protocol, &service, members, ablations, 1);
    group.manual_sync = true;
    group.lose = is_lost;
}

static inline uint32_t without(unsigned rule)
{
    return (uint32_t)ABLATION_PROTOCOL_FIRST << rule;
}

static inline const struct cohort *member(uint32_t node)
{
    return driver_member(&group, node)->self;
}

static inline enum cohort_state state_of(uint32_t node)
{
    return member(node)->standing.state;
}

/* Between two members, either of which may be ANY. */
static inline void lose(unsigned type, uint32_t from, uint32_t to)
{
    for (uint32_t a = 1; a <= group.member_count; a++)
        for (uint32_t b = 1; b <= group.member_count; b++)
            if (a != b && (from == ANY || from == a) && (to == ANY || to == b))
                stage.lost[a][b] |= type == EVERY_TYPE ? UINT32_MAX : 1u << type;
}

static inline void isolate(uint32_t node)
{
    lose(EVERY_TYPE, node, ANY);
    lose(EVERY_TYPE, ANY, node);
}

static inline void heal(void)
{
    memset(stage.lost, 0, sizeof stage.lost);
}

static inline void settle(void)
{
    for (bool moved = true; moved;) {
        assert_true(driver_settle(&group));
        moved = false;
        for (uint32_t node = 1; node <= group.member_count; node++) {
            const struct driver_member *each = driver_member(&group, node);
            if (!each->up || each->stored == each->last_position ||
                (stage.stalls[node] != COHORT_INIT && state_of(node) >= stage.stalls[node]))
                continue;
            driver_sync(&group, node);
            moved = true;
        }
    }
}

/* The election timeout is 200 ms. */
static inline void pass(int64_t ms)
{
    for (; ms > 0; ms -= 50) {
        settle();
        group.now_ns += 50 * NS_PER_MS;
        for (uint32_t node = 1; node <= group.member_count; node++)
            driver_turn(&group, node, 0);
    }
    settle();
}

static inline void ask(uint32_t node, uint64_t number, const char *argument)
{
    driver_request(&group, node, number, OP_ANY, span_string(argument));
    settle();
}

/* With a crash first, if it is up. What was sent to it is gone. */
static inline void restart(uint32_t node)
{
    if (driver_member(&group, node)->up)
        driver_crash(&group, node);
    for (uint32_t place = group.message_count; place-- > 0;)
        if (group.messages[place].to == node)
            driver_drop(&group, driver_take(&group, place));
    stage.stalls[node] = COHORT_INIT;
    driver_restart(&group, node, START_RESTARTED);
}

/* All that are up are in that state, and nobody's check() has complained. */
static inline void assert_all(enum cohort_state state)
{
    assert_null(group.failed);
    for (uint32_t node = 1; node <= group.member_count; node++)
        if (driver_member(&group, node)->up)
            assert_int_equal(state_of(node), state);
}

/* Of a run with one transaction. */
static inline bool is_split(void)
{
    bool aborted = stage.told_abort;
    for (uint32_t node = 1; node <= group.member_count; node++)
        aborted |= state_of(node) == COHORT_ABORT;
    return aborted && stage.executed;
}

/* The story ends alike for all with the rule, and both ways without it. */
static inline void assert_needs(unsigned rule, const struct protocol *protocol, void (*story)(void))
{
    begin(protocol, 3, 0);
    story();
    assert_true(cohort_is_decided(member(3)));
    assert_all(state_of(3));
    assert_false(is_split());
    begin(protocol, 3, without(rule));
    story();
    assert_true(is_split());
}

#endif
