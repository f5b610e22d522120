/* A transaction whose node has no vote ends with that node, long before its lease is over.
 *
 * The node has either just joined or been removed. A client there opens a transaction and writes a key; then the node
 * dies or restarts, and a client of the first node tries to write that key until the run ends. */
#include "lab/world/world_sites_testing.h"
#include "node/speech/speech_rules.h"

struct story {
    const char *protocol;
    bool removed; /* the node has been a member; otherwise it has never been one */
    bool restarts;
    const char *rule_off;
};

static struct {
    struct story story;
    uint32_t victim;
    int64_t operate_ns;
    enum { WAITS, OPENS, HOLDS, ORPHANED, FREED } phase;
    uint32_t oks;
    bool writes, lingers;
} run;

static bool has_no_vote(const struct process *process)
{
    struct roster roster;
    return node_roster(process->node, WORLD_GROUP, &roster) && roster_place(&roster, process->id) >= 0 &&
           !roster_has(&roster, process->id, SEAT_MEMBER) && node_member(process->node, WORLD_GROUP) == NULL;
}

static void serve_victim(struct line *line)
{
    for (char text[SITE_ANSWER_SIZE]; line_hear(line, text);) {
        bool last = strcmp(text, "+PONG\r\n") == 0;
        run.oks += strcmp(text, "+OK\r\n") == 0;
        if (last && run.oks < 2)
            line_close(line);
        if (last)
            run.phase = run.oks == 2 ? HOLDS : WAITS;
    }
    if (run.phase == WAITS && line_is_open(line) && has_no_vote(line->site->process)) {
        run.phase = OPENS;
        run.oks = 0;
        line_say(line, "TX.BEGIN LEASE 600000\nSET stock 1\nPING\n");
    }
}

static void serve_other(struct world *world, struct line *line)
{
    for (char text[SITE_ANSWER_SIZE]; line_hear(line, text); run.writes = false)
        if (strcmp(text, "+OK\r\n") == 0)
            run.phase = FREED;
    if (run.phase == FREED)
        world_stop(world);
    if (run.phase == ORPHANED && !run.writes)
        line_say(line, "SET stock 2\n");
    run.writes |= run.phase == ORPHANED;
}

static void serve(struct world *world, struct line *line)
{
    if (line->number != 0)
        return;
    (void)line_connects(line);
    if (line->site->process->id == run.victim)
        serve_victim(line);
    else if (line->site->process->id == 1)
        serve_other(world, line);
}

static void attend(struct world *world)
{
    uint32_t spare = world->member_count;
    if (run.phase == HOLDS) {
        run.phase = ORPHANED;
        world_do(world, &(struct plan_item){.kind = PLAN_CRASH,
                                            .node = run.victim,
                                            .duration_ns = run.story.restarts ? NS_PER_MS : PLAN_FOREVER});
    }
    if (run.phase != WAITS || world->now_ns < run.operate_ns)
        return;
    run.operate_ns = world->now_ns + NS_PER_S;
    if (run.story.removed && !run.lingers) /* a node stays only while each of its fronts has a client */
        run.lingers = front_accept(world->processes[run.victim - 1].fronts[0].state, "10.2.0.1:2", "10.0.0.1:6379",
                                   NULL);
    uint64_t others = ((UINT64_C(1) << spare) - 1) & ~(UINT64_C(1) << (run.victim - 1));
    if (!operator_seats(world, spare - 1) || !world->processes[spare - 1].up ||
        (run.story.removed && !has_no_vote(&world->processes[spare - 1])))
        world_do(world, &(struct plan_item){.kind = PLAN_ADMIT, .node = spare});
    else if (run.story.removed)
        world_do(world, &(struct plan_item){.kind = PLAN_MEMBERS, .set = others});
}

static bool key_comes_free(struct story story)
{
    struct world_options options = sites_calm();
    options.protocol = protocol_find(story.protocol);
    options.time_ns = 15 * NS_PER_S;
    options.plan = &(struct plan){0}; /* so that the world draws no changes of members by itself */
    options.rules_off[0] = story.rule_off;
    memset(&run, 0, sizeof run);
    run.story = story;
    run.victim = sites_fewest(options.protocol) + !story.removed;
    run.operate_ns = NS_PER_S;
    sites_expect_sound("world_orphan_test", options.seed,
                       sites_run(options, (struct sites_plot){.serve = serve, .attend = attend, .successions = true}));
    if (run.phase < ORPHANED)
        fail_msg("under %s, removed %d: no transaction was opened (phase %d)", story.protocol, story.removed,
                 run.phase);
    return run.phase == FREED;
}

static void a_transaction_ends_with_a_node_that_has_no_vote(void **state)
{
    static const char *const protocols[] = {"raft", "paxos", "pbft"};
    (void)state;
    for (uint32_t i = 0; i < 3 * 4; i++)
        if (!key_comes_free((struct story){protocols[i / 4], .removed = i & 1, .restarts = i & 2}))
            fail_msg("story %u under %s: the key stays locked", i % 4, protocols[i / 4]);
}

static void such_nodes_must_be_watched(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < 2; i++)
        assert_false(key_comes_free((struct story){"raft", .removed = i, .rule_off = SAFEGUARD_LEARNERS_WATCHED}));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_transaction_ends_with_a_node_that_has_no_vote),
        cmocka_unit_test(such_nodes_must_be_watched),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
