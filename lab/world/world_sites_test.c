/* A site's front (sites/sites.h) runs on the clock of its node, and its clients' judges allow for that clock. */
#include "lab/world/sites/key_acts.h"
#include "lab/world/world_sites_testing.h"

/* ---- the front ---- */

static const struct plan_item CUT = {
    .kind = PLAN_CUT, .at_ns = 2 * NS_PER_S, .duration_ns = 10 * NS_PER_S, .set = 1 << 2, .amount = 3};

static struct {
    bool asks;
    char before[SITE_ANSWER_SIZE], last[SITE_ANSWER_SIZE]; /* the latest replies before the cut, and of all */
} run;

static void serve(struct world *world, struct line *line)
{
    if (line->number != 0 || line->site->process->id != 1)
        return;
    (void)line_connects(line);
    for (char text[SITE_ANSWER_SIZE]; line_hear(line, text); run.asks = false)
        strcpy(world->now_ns < CUT.at_ns ? run.before : run.last, text);
    if (!run.asks)
        line_say(line, "SENTINEL CKQUORUM mymaster\n");
    run.asks = true;
}

/* The cut closes no connection. So the front can tell only by comparing its time with the node's time of the last
 * message. */
static void a_sentinel_tells_silent_nodes_from_those_that_it_hears(void **state)
{
    (void)state;
    struct world_result result = sites_run(sites_calm(), (struct sites_plot){.serve = serve, .item = &CUT});
    assert_string_equal(result.sentence, "");
    assert_memory_equal(run.before, "+OK 3 usable", 12);
    assert_memory_equal(run.last, "+OK 2 usable", 12);
}

/* ---- bounded reads ---- */

enum { BOUND_MS = 100, READ_MS = 2000, FAULTS_MAX = 3 };

#define FAULT(what, at_ms, duration_ms, how_much)                                                                      \
    {.kind = PLAN_##what,                                                                                              \
     .node = 1,                                                                                                        \
     .at_ns = (at_ms)*NS_PER_MS,                                                                                       \
     .duration_ns = (duration_ms)*NS_PER_MS,                                                                           \
     .amount = (how_much)}

static struct {
    const struct plan_item *faults; /* NULL once they are planned */
    struct clock_reading reading;   /* of the first node, at READ_MS */
} timing;

static void stay_idle(struct world *world, struct line *line)
{
    (void)world, (void)line;
}

static void read_the_clock(struct world *world)
{
    if (timing.faults != NULL) {
        for (uint32_t i = 0; i < FAULTS_MAX && timing.faults[i].node != 0; i++)
            world_do(world, &timing.faults[i]);
        timing.faults = NULL;
        world_alarm(world, READ_MS * NS_PER_MS, 1);
    } else if (world->now_ns == READ_MS * NS_PER_MS) {
        timing.reading = clock_log_read(&world->processes[0]);
        world_stop(world);
    }
}

/* A bounded read begins at that reading, and misses a write that has been acknowledged for so long. */
static bool is_too_stale(int64_t missed_ms)
{
    const int64_t read_ns = READ_MS * NS_PER_MS, written_ns = read_ns - missed_ms * NS_PER_MS;
    struct world_result result = {0};
    key_acts.count = 2;
    key_acts.list[0] = (struct key_act){.value = 1,
                                        .writes = true,
                                        .answered = true,
                                        .session = NOBODY,
                                        .begun_ns = written_ns - NS_PER_MS,
                                        .ended_ns = written_ns};
    key_acts.list[1] = (struct key_act){.answered = true,
                                        .level = {CONSISTENCY_BOUNDED, BOUND_MS},
                                        .session = NOBODY,
                                        .begun_ns = read_ns,
                                        .ended_ns = read_ns,
                                        .clock = timing.reading};
    key_acts_judge(&result, (struct pretence){0}, false);
    assert_string_equal(result.property, result.violated ? "BOUNDED" : "");
    return result.violated;
}

static void a_bound_grows_by_just_the_time_that_the_clock_loses(void **state)
{
    static const struct {
        int64_t allowed_ms;
        struct plan_item faults[FAULTS_MAX];
    } cases[] = {
        {.allowed_ms = 100},
        {102, {FAULT(CLOCK_DRIFT, 500, 0, -20000000)}},
        {98, {FAULT(CLOCK_DRIFT, 500, 0, 20000000)}},
        {101, {FAULT(CLOCK_DRIFT, 500, 0, -20000000), FAULT(CLOCK_DRIFT, 1950, 0, 0)}},
        {100, {FAULT(CLOCK_STEP, 1950, 0, -NS_PER_S)}},
        {100, {FAULT(CLOCK_FREEZE, 1000, 850, 0)}},
        {1100, {FAULT(CLOCK_FREEZE, 1000, 5000, 0)}},
        {1050, {FAULT(CLOCK_FREEZE, 1000, 950, 0), FAULT(DISK_SLOW, 950, 100, 2), FAULT(DISK_SLOW, 1980, 10, 2)}},
        {1020, {FAULT(CLOCK_FREEZE, 1000, 400, 0), FAULT(CLOCK_FREEZE, 1430, 520, 0)}},
        {400, {FAULT(CLOCK_FREEZE, 1000, 5000, 0), FAULT(CRASH, 1500, 100, 0)}},
        {100, {FAULT(CRASH, 1500, 480, 0)}},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        timing.faults = cases[i].faults;
        timing.reading.at_ns = 0;
        (void)sites_run(sites_calm(),
                        (struct sites_plot){.serve = stay_idle, .attend = read_the_clock, .is_alone = true});
        assert_int_equal(timing.reading.at_ns, READ_MS * NS_PER_MS);
        if (is_too_stale(cases[i].allowed_ms - 1) || !is_too_stale(cases[i].allowed_ms + 1))
            fail_msg("in case %zu, the judge's limit is not at %lld ms", i, (long long)cases[i].allowed_ms);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sentinel_tells_silent_nodes_from_those_that_it_hears),
        cmocka_unit_test(a_bound_grows_by_just_the_time_that_the_clock_loses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
