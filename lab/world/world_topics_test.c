/* Topics in the simulated world, used through real fronts (world_sites_testing.h).
 *
 * The clients and their checks are those of sites/subscribers.h. The subscribers also watch the views.
 *
 *     HEALTHY   while only one node fails and returns, the others stay in every view and keep their subscribers
 *
 * After healing, the subscribers of every healthy node must hear messages again.
 *
 * `world_topics_test FIRST LAST` runs those seeds. */
#include "lab/world/sites/subscribers.h"
#include "lab/world/world_sites_testing.h"
#include "node/companion/companion_rules.h"
#include "protocol/cast/synchrony_view_rules.h"
#include "protocol/detect/detector.h"
#include "service/directory/kv_groups.h"

enum { TIMEOUT_MS = 200 };

static struct {
    uint32_t victim; /* the id of the one node that fails, or 0 if any may */
    enum plan_kind blow;
    int64_t next_blow_ns;
    uint32_t view_size; /* of the last view that a healthy node has pushed */
    uint32_t returns;   /* of the victim into the view */
    place_set faulty;   /* places that are faulty now; a disk may stay full when all else heals */
} run;

static uint64_t messages_heard, views_heard;

static uint32_t place_of(const struct line *line)
{
    return line->site->process->place;
}

/* ---- judging ---- */

static bool is_healthy(const struct line *line)
{
    return run.victim != 0 && run.next_blow_ns != 0 && place_of(line) + 1 != run.victim;
}

static void hear_view(struct world *world, const struct line *line, const char *text)
{
    uint32_t size = 0, id = 0;
    int used = 0;
    views_heard++;
    if (!is_healthy(line))
        return;
    text = strstr(text, "members");
    assert_int_equal(sscanf(text, "members *%u%n", &size, &used), 1);
    uint32_t missing = ((UINT32_C(1) << world->node_count) - 1) & ~(UINT32_C(1) << (run.victim - 1));
    for (text += used; sscanf(text, " :%u%n", &id, &used) == 1; text += used)
        missing &= ~(UINT32_C(1) << (id - 1));
    if (missing != 0)
        world_fail(world, "HEALTHY", "node %u has a view without the healthy node %d", place_of(line) + 1,
                   __builtin_ctz(missing) + 1);
    if (line->number == HEARS_SAFE && place_of(line) == run.victim % world->node_count) {
        run.returns += size == world->node_count && run.view_size < size;
        run.view_size = size;
    }
}

static void hear_close(struct world *world, const struct line *line)
{
    if (is_healthy(line))
        world_fail(world, "HEALTHY", "a subscriber of the healthy node %u was closed", place_of(line) + 1);
}

static void serve(struct world *world, struct line *line)
{
    run.faulty = world_faulty(world);
    subscribers_serve(world, line, line->number);
}

/* ---- runs ---- */

/* The victim is away for about as long as the others need to go on without it. Its links have different delays, so
 * that on its return it learns of them one at a time. */
static void strike_victim(struct world *world)
{
    if (world->now_ns < 2 * NS_PER_S || world->now_ns < run.next_blow_ns)
        return;
    int64_t away_ns = random_between(&sites.random, TIMEOUT_MS, 2 * TIMEOUT_MS) * NS_PER_MS;
    run.next_blow_ns = world->now_ns + away_ns + 3 * TIMEOUT_MS * NS_PER_MS;
    world_do(world, &(struct plan_item){.kind = run.blow, .node = run.victim, .duration_ns = away_ns});
    for (uint32_t other = 1; other <= world->node_count; other++)
        for (int way = 0; way < 2 && other != run.victim; way++)
            world_do(world, &(struct plan_item){.kind = PLAN_SLOW_LINK,
                                                .node = way == 0 ? other : run.victim,
                                                .other = way == 0 ? run.victim : other,
                                                .at_ns = world->now_ns + TIMEOUT_MS * NS_PER_MS,
                                                .duration_ns = away_ns,
                                                .amount = random_between(&sites.random, 0, 40 * NS_PER_MS)});
}

static struct world_result run_with(struct world_options options, uint32_t victim, enum plan_kind blow)
{
    options.service = &kv_groups_service;
    options.groups_max = 1;
    memset(&run, 0, sizeof run);
    run.victim = victim;
    run.blow = blow;
    subscribers_begin((struct subscribers_plot){.one_in = 2, .hear_view = hear_view, .hear_close = hear_close});
    return sites_run(options, (struct sites_plot){.serve = serve, .attend = victim != 0 ? strike_victim : NULL});
}

static struct world_result run_returns(uint64_t seed, uint32_t victim, enum plan_kind blow, const char *rule_off)
{
    int64_t timeouts_ns[SITES_MAX];
    for (uint32_t place = 0; place < SITES_MAX; place++)
        timeouts_ns[place] = TIMEOUT_MS * NS_PER_MS;
    struct world_options options = sites_calm();
    options.seed = seed;
    options.node_count = seed % 4 == 0 ? 5 : 3;
    options.time_ns = 20 * NS_PER_S;
    options.election_timeouts_ns = timeouts_ns;
    options.rules_off[0] = rule_off;
    return run_with(options, victim, blow);
}

static void topics_keep_their_promises_under_all_faults(void **state)
{
    (void)state;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++) {
        struct world_options options = sites_stormy(seed);
        if (options.protocol->masks == MASKS_ARBITRARY) /* such a cluster refuses topics */
            options = sites_stormy(seed + 1);
        options.seed = seed;
        options.node_count = 3 + (uint32_t)(seed % 3);
        options.detector = seed % 2 == 0 ? detector_find("heartbeat") : NULL;
        sites_expect_sound("world_topics_test", seed, run_with(options, 0, PLAN_PAUSE));
        messages_heard += subscribers.heard[HEARS_SAFE] + subscribers.heard[HEARS_FIFO];
        if ((subscribers.served[HEARS_SAFE] | run.faulty) != (UINT32_C(1) << options.node_count) - 1)
            fail_msg("seed %llu: a healthy node heard no message after healing", (unsigned long long)seed);
    }
    print_message("%llu messages and %llu views were heard\n", (unsigned long long)messages_heard,
                  (unsigned long long)views_heard);
}

static void a_node_that_returns_pushes_no_healthy_one_out(void **state)
{
    (void)state;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++) {
        enum plan_kind blow = seed % 3 == 0 ? PLAN_CRASH : PLAN_PAUSE;
        sites_expect_sound("world_topics_test", seed, run_returns(seed, seed % 5 == 2 ? 2 : 1, blow, 0));
        assert_true(run.returns > 0);
    }
}

static void expect_found(const char *safeguard, const char *property)
{
    for (uint64_t seed = 1; seed <= 40; seed++)
        if (strcmp(run_returns(seed, 1, PLAN_PAUSE, safeguard).property, property) == 0) {
            print_message("%s is found by seed %llu\n", property, (unsigned long long)seed);
            return;
        }
    fail_msg("no run has broken %s", property);
}

static void an_attempt_that_leaves_a_healthy_node_behind_is_found(void **state)
{
    (void)state;
    expect_found(SAFEGUARD_WHOLE_COMPANY, "HEALTHY");
}

static void a_paused_node_that_blames_another_is_found(void **state)
{
    (void)state;
    expect_found(SAFEGUARD_SLEEPER_WAITS, "HEALTHY");
}

static void a_node_that_hides_a_gap_from_its_subscribers_is_found(void **state)
{
    (void)state;
    expect_found(SAFEGUARD_TOPIC_GAP_TOLD, "MESSAGE");
}

int main(int argc, char **argv)
{
    last_seed = 12;
    sites_take_seeds(argc, argv);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(topics_keep_their_promises_under_all_faults),
        cmocka_unit_test(a_node_that_returns_pushes_no_healthy_one_out),
        cmocka_unit_test(an_attempt_that_leaves_a_healthy_node_behind_is_found),
        cmocka_unit_test(a_paused_node_that_blames_another_is_found),
        cmocka_unit_test(a_node_that_hides_a_gap_from_its_subscribers_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
