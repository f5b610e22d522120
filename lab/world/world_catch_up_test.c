/* A distant member comes back after the others have cut their logs, while a client writes without rest. The others
 * take several checkpoints in the time that it needs to fetch one. It must get back to executing the log. */
#include "lab/world/world_sites_testing.h"
#include "node/kernel/node_internal.h"

enum { ROUND_TRIP_MS = 200, KEY_BYTES = 20000, VALUE_BYTES = 1000, LEAVES_S = 2, RETURNS_S = 4, SETTLED_S = 10 };

struct trial {
    const char *protocol;
    uint32_t keys;      /* of KEY_BYTES each */
    int64_t write_ms;   /* between two writes */
    uint64_t log_bytes; /* between two checkpoints of Raft and Paxos */
};

static struct {
    struct trial trial;
    bool waits, has_left;
    uint32_t writes;
    int64_t write_ns, fetched_ns;           /* when the next write is due; when the distant member last fetched */
    uint64_t checkpoints_before, overtaken; /* node 1's before the present fetch; the most during one */
    uint64_t lag;
} run;

static void serve(struct world *world, struct line *line)
{
    static const char value[KEY_BYTES];
    if (line->site->process->place != 0 || line->number != 0)
        return;
    for (char text[SITE_ANSWER_SIZE]; line_hear(line, text); run.waits = false)
        run.writes += text[0] == '+';
    (void)line_connects(line);
    if (run.waits || !line_is_open(line) || world->now_ns < run.write_ns)
        return;
    bool fills = run.writes < run.trial.keys;
    uint32_t size = fills ? KEY_BYTES : VALUE_BYTES;
    line_say(line, "*3\r\n$3\r\nSET\r\n$3\r\n%03u\r\n$%u\r\n", fills ? run.writes : run.trial.keys, size);
    site_bytes_add(&line->sent, span_of(value, size));
    line_say(line, "\r\n");
    run.waits = true;
    run.write_ns = world->now_ns + run.trial.write_ms * NS_PER_MS;
}

static void watch(const struct world *world, struct node *near, struct node *far)
{
    uint64_t checkpoints = node_counters(near)->checkpoints;
    run.lag = node_member_of(near, 0)->state_index - node_member_of(far, 0)->state_index;
    if (node_member_of(far, 0)->adopting.phase == ADOPT_NONE) {
        run.checkpoints_before = checkpoints;
        return;
    }
    run.fetched_ns = world->now_ns;
    if (run.overtaken < checkpoints - run.checkpoints_before)
        run.overtaken = checkpoints - run.checkpoints_before;
}

static void attend(struct world *world)
{
    struct process *far = &world->processes[world->node_count - 1];
    for (uint32_t place = 0; place < world->node_count && world->now_ns == 0; place++)
        world->processes[place].options.log_bytes = 4 << 20;
    if (!run.has_left && world->now_ns >= LEAVES_S * NS_PER_S) {
        run.has_left = true;
        world_do(world, &(struct plan_item){.kind = PLAN_CRASH,
                                            .node = far->id,
                                            .at_ns = world->now_ns,
                                            .duration_ns = (RETURNS_S - LEAVES_S) * NS_PER_S});
        world->network.distance_ns = ROUND_TRIP_MS * NS_PER_MS / 2;
        world->network.sites[far->place] = 1;
    }
    if (run.has_left && far->up)
        watch(world, world->processes[0].node, far->node);
}

static void expect_caught_up(struct trial trial)
{
    struct world_options options = sites_calm();
    options.protocol = protocol_find(trial.protocol);
    options.time_ns = (SETTLED_S + 2) * NS_PER_S;
    options.checkpoint_log_bytes = trial.log_bytes;
    memset(&run, 0, sizeof run);
    run.trial = trial;
    struct sites_plot plot = {.serve = serve, .attend = attend, .whole = true, .brisk = true, .is_alone = true};
    assert_string_equal(sites_run(options, plot).sentence, "");
    print_message("%u writes, up to %llu checkpoints during a fetch, the last fetch at %lld ms, %llu behind\n",
                  run.writes, (unsigned long long)run.overtaken, (long long)(run.fetched_ns / NS_PER_MS),
                  (unsigned long long)run.lag);
    assert_true(run.overtaken >= 2);
    assert_in_range(run.fetched_ns, RETURNS_S * NS_PER_S, SETTLED_S * NS_PER_S);
    assert_in_range(run.lag, 0, (uint64_t)(2 * ROUND_TRIP_MS / trial.write_ms));
}

static void raft_keeps_the_log_behind_a_checkpoint_that_is_fetched(void **state)
{
    (void)state;
    expect_caught_up((struct trial){.protocol = "raft", .keys = 30, .write_ms = 10, .log_bytes = 24 << 10});
}

static void paxos_keeps_the_log_behind_a_checkpoint_that_is_fetched(void **state)
{
    (void)state;
    expect_caught_up((struct trial){.protocol = "paxos", .keys = 30, .write_ms = 10, .log_bytes = 24 << 10});
}

static void pbft_follows_the_order_while_it_fetches(void **state)
{
    (void)state;
    expect_caught_up((struct trial){.protocol = "pbft", .keys = 30, .write_ms = 15});
}

static void checkpoints_are_replaced_within_a_round_trip(void **state)
{
    (void)state;
    expect_caught_up((struct trial){.protocol = "pbft", .write_ms = 5});
    expect_caught_up((struct trial){.protocol = "raft", .write_ms = 10, .log_bytes = 8 << 10});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(raft_keeps_the_log_behind_a_checkpoint_that_is_fetched),
        cmocka_unit_test(paxos_keeps_the_log_behind_a_checkpoint_that_is_fetched),
        cmocka_unit_test(pbft_follows_the_order_while_it_fetches),
        cmocka_unit_test(checkpoints_are_replaced_within_a_round_trip),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
