/* Greedy clients beside modest ones, on small and slow machines (world_greed.h, world_sites_testing.h).
 *
 * At each node one client asks for too much in any of three groups. Another adds one to a counter, alone or by a small
 * script. Besides what every run checks (equal digests, progress) and MEMORY:
 *
 *     WHOLE   a transaction or script that was stopped has left nothing
 *     WAIT    without other faults, no modest request waits for a second
 *     EARLY   writes that came before their node had found its cluster are bounded, and keep their order
 *     REPLAY  a node that starts again executes for less than a second
 *
 * `world_greed_test FIRST LAST` runs those seeds. */
#include "lab/world/world_greed.h"

#include "lab/world/world_sites_testing.h"
#include "node/memory/memory_rules.h"
#include "node/node_rules.h"
#include "service/directory/kv_groups.h"
#include "service/kv/kv_rules.h"

enum greed { GREED_MEMORY = 1, GREED_TIME = 2 };
enum { GREEDY_LINE, MODEST_LINE, CHECKING_LINE };

static struct {
    unsigned greed;
    bool has_groups;
    uint32_t awaited[SITES_MAX][SITE_LINES];
    int64_t asked_ns[SITES_MAX];
    bool restarted;
    unsigned refused, granted, ended, served;
} run;

static void ask_for_memory(struct line *line, uint32_t *awaited)
{
    static const char *const prefixes[] = {"", "a:", "b:"};
    const char *prefix = prefixes[random_below(&sites.random, 3)];
    uint64_t drawn = random_below(&sites.random, 8);
    *awaited = drawn == 0 ? 5 : 1;
    if (drawn == 0)
        line_say(line, "MULTI\nSET half 1\nSETBIT big 12000000 1\nSETBIT other 12000000 1\nEXEC\n");
    else if (drawn == 1)
        line_say(line, "EVAL \"redis.call('set', 'half', 1) redis.call('setbit', 'huge', 40000000, 1)\" 0\n");
    else if (drawn < 5)
        line_say(line, "SETBIT %sbig 13000000 1\n", prefix);
    else
        line_say(line, "DEL %sbig\n", prefix);
}

/* BITCOUNT has no estimate in the price list, so only counting its work ends these in time. */
static void ask_for_time(struct line *line, uint32_t *awaited)
{
    enum { SCRIPTS = 6 };
    bool together = random_chance(&sites.random, 1, 4);
    *awaited = together ? SCRIPTS + 2 : SCRIPTS;
    if (together)
        line_say(line, "MULTI\n");
    for (int i = 0; i < SCRIPTS; i++)
        line_say(line, "EVAL \"redis.call('set', 'half', 1) redis.call('setrange', 'bits', 100000, 'x') "
                       "while true do redis.call('bitcount', 'bits') end\" 0\n");
    if (together)
        line_say(line, "EXEC\n");
}

static void hear(struct world *world, struct line *line, const char *text)
{
    int64_t waited_ms = (world->now_ns - run.asked_ns[line->site->process->place]) / NS_PER_MS;
    if (line->number == GREEDY_LINE) {
        run.refused += strncmp(text, "-OOM", 4) == 0;
        run.granted += strncmp(text, ":0", 2) == 0;
        run.ended += strstr(text, "over its budget") != NULL;
    } else if (line->number == CHECKING_LINE && strncmp(text, ":1", 2) == 0 && world->options.rules_off[0] == NULL) {
        world_fail(world, "WHOLE", "a command that was stopped has left a key");
    } else if (line->number == MODEST_LINE && run.has_groups) {
        run.served += text[0] == ':';
        if (run.greed == GREED_TIME && !run.restarted && (waited_ms > 1000 || text[0] != ':'))
            world_fail(world, "WAIT", "a modest request got %.20s after %lld ms", text, (long long)waited_ms);
    }
}

static void serve(struct world *world, struct line *line)
{
    uint32_t place = line->site->process->place, *awaited = &run.awaited[place][line->number];
    uint32_t groups = node_directory(line->site->process->node)->count;
    for (char text[SITE_ANSWER_SIZE]; line_hear(line, text); --*awaited)
        hear(world, line, text);
    if (line_connects(line))
        *awaited = 0;
    if (!line_is_open(line) || *awaited > 0 || (line->number != GREEDY_LINE && !random_chance(&sites.random, 1, 8)))
        return;
    *awaited = 1;
    if (line->number == MODEST_LINE) {
        run.asked_ns[place] = world->now_ns;
        line_say(line, random_chance(&sites.random, 1, 2) ? "INCR n\n" : "EVAL \"return redis.call('incr', 'n')\" 0\n");
    } else if (line->number == CHECKING_LINE) {
        line_say(line, "EXISTS half\n");
    } else if (groups < 2) {
        line_say(line, "GROUP.CREATE %c PROTOCOL %s PREFIX %c:\n", 'a' + groups, world->options.protocol->name,
                 'a' + groups);
    } else if (world->healed || run.restarted) {
        *awaited = 0;
    } else if (run.greed == GREED_TIME || ((run.greed & GREED_TIME) != 0 && random_chance(&sites.random, 1, 20))) {
        ask_for_time(line, awaited);
    } else {
        ask_for_memory(line, awaited);
    }
    run.has_groups |= groups == 2 && world->now_ns > 2 * NS_PER_S;
}

/* The world knows for its first group alone how small a disk may be, and which one may stay full. */
static void make_room(struct world *world)
{
    for (uint32_t place = 0; place < world->node_count; place++)
        world->processes[place].disk.capacity_bytes = 64 << 20;
    if (world->healed)
        world_undo(world, PLAN_DISK_FULL, 0);
}

static void restart_late(struct world *world)
{
    struct process *last = &world->processes[world->member_count - 1];
    for (uint32_t place = 0; place < world->node_count; place++)
        world->processes[place].options.log_bytes = 0; /* a small log would be cut often for its size alone */
    if (run.restarted && last->up && node_load(last->node).steps > NS_PER_S / GREED_STEP_NS)
        world_fail(world, "REPLAY", "a node that was started again has executed for over a second");
    if (run.restarted || world->now_ns < world->options.time_ns - 10 * NS_PER_S)
        return;
    run.restarted = true;
    for (struct site *site = sites.list; site < sites.list + world->node_count; site++)
        line_close(&site->lines[GREEDY_LINE]);
    process_crash(last, NS_PER_S, 1);
}

static struct world_result run_with(struct world_options options, unsigned greed, void (*attend)(struct world *world))
{
    options.service = &kv_groups_service;
    options.groups_max = 2;
    options.greedy = true;
    memset(&run, 0, sizeof run);
    run.greed = greed;
    return sites_run(options, (struct sites_plot){.serve = serve, .attend = attend, .whole = true});
}

static struct world_result run_calm(const char *protocol, unsigned greed, const char *rule_off, uint64_t seed)
{
    struct world_options options = sites_calm();
    options.seed = seed;
    options.protocol = protocol_find(protocol);
    options.rules_off[0] = rule_off;
    options.time_ns = (greed == GREED_TIME ? 30 : 10) * NS_PER_S;
    return run_with(options, greed, greed == GREED_TIME ? restart_late : NULL);
}

static void expect_found(unsigned greed, const char *safeguard, const char *property)
{
    struct world_result result = {0};
    for (uint64_t seed = 1; seed <= 10 && !result.violated; seed++)
        result = run_calm("raft", greed, safeguard, seed);
    print_message("%s %s\n", result.property, result.sentence);
    assert_string_equal(result.property, property);
}

static void modest_clients_go_on_beside_greedy_ones(void **state)
{
    static const char *const protocols[] = {"raft", "paxos", "pbft"};
    (void)state;
    for (size_t i = 0; i < sizeof protocols / sizeof protocols[0]; i++) {
        sites_expect_sound(protocols[i], 1, run_calm(protocols[i], GREED_MEMORY, 0, 1));
        assert_true(run.refused > 0 && run.granted > 0 && run.served > 0);
        sites_expect_sound(protocols[i], 1, run_calm(protocols[i], GREED_TIME, 0, 1));
        assert_true(run.ended > 10 && run.served > 0 && run.restarted);
    }
}

/* A client writes to each node as soon as that is up, and sends more than the window takes. */
enum { EARLY_WINDOW = 8, EARLY_INCREMENTS = 2 * EARLY_WINDOW };

static struct {
    bool asked, filled_window;
    unsigned heard;
} early[SITES_MAX];

static void serve_early(struct world *world, struct line *line)
{
    struct process *process = line->site->process;
    uint32_t place = process->place;
    struct node_group_status status;
    if (line->number != GREEDY_LINE)
        return;
    for (char text[SITE_ANSWER_SIZE]; line_hear(line, text); early[place].heard++)
        if (early[place].heard == 0 ? strncmp(text, "-OOM", 4) != 0 : strtoul(text + 1, NULL, 10) != early[place].heard)
            world_fail(world, "EARLY", "reply %u of node %u is %.60s", early[place].heard + 1, process->id, text);
    if (!early[place].asked) {
        early[place].asked = true;
        process->options.window = EARLY_WINDOW;
        (void)line_connects(line);
        line_say(line, "SETRANGE huge 5000000 x\n");
        for (int i = 0; i < EARLY_INCREMENTS; i++)
            line_say(line, "INCR n%u\n", place);
        line_carry(line);
    }
    early[place].filled_window |= node_group_status(process->node, WORLD_GROUP, &status) &&
                                  strcmp(status.member.role, "waiting") == 0 &&
                                  !node_request_room(process->node, WORLD_GROUP, false);
}

static void writes_that_come_before_the_cluster_are_bounded(void **state)
{
    static const char *const protocols[] = {"raft", "paxos", "pbft"};
    struct plan_item birth = {.kind = PLAN_BIRTH, .duration_ns = 400 * NS_PER_MS, .draw = 7};
    struct plan plan = {.items = &birth, .count = 1, .capacity = 1};
    /* A front that asks the cluster for its users first would hold the writes back. */
    const struct sites_plot plot = {
        .serve = serve_early, .brisk = true, .flaw = SITE_TRUSTS_ITS_USERS, .whole = true, .is_alone = true};
    (void)state;
    for (size_t i = 0; i < sizeof protocols / sizeof protocols[0]; i++) {
        struct world_options options = sites_calm();
        options.protocol = protocol_find(protocols[i]);
        options.time_ns = 3 * NS_PER_S;
        options.plan = &plan;
        options.greedy = true;
        memset(early, 0, sizeof early);
        sites_expect_sound(protocols[i], 1, sites_run(options, plot));
        for (uint32_t place = 0; place < sites_fewest(options.protocol); place++) {
            assert_true(early[place].filled_window);
            assert_int_equal(early[place].heard, 1 + EARLY_INCREMENTS);
        }
    }
}

static void members_agree_on_what_fails_under_all_faults(void **state)
{
    unsigned refused = 0, ended = 0;
    (void)state;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++) {
        struct world_options options = sites_stormy(seed);
        options.faults &= ~(uint32_t)WORLD_AMNESIA;
        options.gateways = seed % 3 == 0;
        sites_expect_sound("world_greed_test", seed, run_with(options, GREED_MEMORY | GREED_TIME, make_room));
        refused += run.refused;
        ended += run.ended;
    }
    print_message("%u refused for memory, %u ended for work\n", refused, ended);
    assert_true(refused > 0 && ended > 0);
}

static void each_safeguard_is_needed(void **state)
{
    (void)state;
    expect_found(GREED_MEMORY, SAFEGUARD_MEMORY_BOUND, "MEMORY");
    expect_found(GREED_MEMORY, SAFEGUARD_MEMORY_SHARED, "MEMORY");
    expect_found(GREED_TIME, SAFEGUARD_WORK_COUNTED, "WAIT");
    expect_found(GREED_TIME, SAFEGUARD_WORK_PACED, "WAIT");
    expect_found(GREED_TIME, SAFEGUARD_WORK_CHECKPOINT, "REPLAY");
}

int main(int argc, char **argv)
{
    sites_take_seeds(argc, argv);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(modest_clients_go_on_beside_greedy_ones),
        cmocka_unit_test(writes_that_come_before_the_cluster_are_bounded),
        cmocka_unit_test(members_agree_on_what_fails_under_all_faults),
        cmocka_unit_test(each_safeguard_is_needed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
