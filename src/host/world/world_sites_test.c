/* A site's front (sites/sites.h) runs on the clock of its node, and its clients' judges allow for that clock. */
#include "host/world/sites/key_acts.h"
#include "host/world/world_sites_testing.h"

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

/* A read with a bound of 100 ms begins at 2 s, and misses a write that has been acknowledged for so long. */
static bool is_too_stale(int64_t missed_ms, struct clock clock, int64_t started_ms)
{
    const int64_t read_ns = 2 * NS_PER_S, written_ns = read_ns - missed_ms * NS_PER_MS;
    struct world_result result = {0};
    key_acts.count = 2;
    key_acts.list[0] = (struct key_act){.value = 1,
                                        .writes = true,
                                        .answered = true,
                                        .session = NOBODY,
                                        .begun_ns = written_ns - NS_PER_MS,
                                        .ended_ns = written_ns};
    key_acts.list[1] = (struct key_act){.answered = true,
                                        .level = {CONSISTENCY_BOUNDED, 100},
                                        .session = NOBODY,
                                        .begun_ns = read_ns,
                                        .ended_ns = read_ns,
                                        .clock = clock,
                                        .started_ns = started_ms * NS_PER_MS};
    key_acts_judge(&result, (struct pretence){0}, false);
    assert_string_equal(result.property, result.violated ? "BOUNDED" : "");
    return result.violated;
}

static void a_bound_grows_only_if_the_clock_may_have_lost_time(void **state)
{
    (void)state;
    const struct clock exact = {0}, slow = {.drift_ppb = -20000000}, stopped = {.since_ns = NS_PER_S, .frozen = true},
                       resumed = {.since_ns = 1950 * NS_PER_MS};
    assert_false(is_too_stale(99, exact, 0));
    assert_true(is_too_stale(101, exact, 0));
    assert_false(is_too_stale(101, slow, 0));
    assert_true(is_too_stale(103, slow, 0));
    assert_false(is_too_stale(1050, stopped, 0));
    assert_false(is_too_stale(500, resumed, 0));
    assert_true(is_too_stale(500, resumed, 1600));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sentinel_tells_silent_nodes_from_those_that_it_hears),
        cmocka_unit_test(a_bound_grows_only_if_the_clock_may_have_lost_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
