/* Clients write large values as fast as they can, while checkpoints are slow (node/kernel/node_pressure.c).
 *
 *     LOG-SIZE  a slow node's log files exceed the log's size only by a few segments and by the writes under way
 *     REPLY     every write is answered with OK, and none waits for long
 *     STEADY    the first leader stays */
#include "lab/world/world_sites_testing.h"
#include "lab/world/world_disk_file.h"
#include "node/kernel/node_state.h"
#include "node/node_rules.h"
#include "service/directory/kv_groups.h"
#include "testing/copy_split_testing.h"

enum {
    VALUE_BYTES = 18000, /* those of all clients together fit into one segment */
    KEYS = 8,
    LOG_BYTES = 1 << 20, /* as the world sets it */
    SEGMENT_BYTES = 64 << 10,
    SLACK_BYTES = 6 * SEGMENT_BYTES, /* spare ones, and those at the log's ends */
    WINDOW_BYTES = 1 << 20,          /* that a leader sends to a follower without an acknowledgement */
    SLOW_MS = 40,
    WAIT_MS_MAX = 1500,
    RUN_S = 4,
    LEADER = 1 << 0, /* by their places */
    FOLLOWER = 1 << 1,
    LEARNER = 1 << 3,
    VOTERS = 7,
    PBFT_MEMBERS = 15,
    GATEWAY_PLACE = 4,
    CROWD = 32, /* groups, with one key each */
    FULL_MEMORY_BYTES = 6 << 20,
    FULL_KEYS = 165, /* nearly fill half of that */
};

struct trial {
    const char *protocol, *rule_off;
    uint32_t slow;     /* the nodes whose checkpoints are */
    int64_t slow_ms;   /* of each operation of such a checkpoint; 0: SLOW_MS */
    uint32_t writer;   /* the place of the node that has the clients */
    bool two_groups;   /* two thirds of the clients write to a second group */
    int64_t idle_ms;   /* but not before then */
    bool is_mixed;     /* that group uses Raft, whatever the first one uses */
    bool is_crowded;   /* all clients write to a crowd of groups in turn */
    bool is_patient;   /* writes may take twice as long */
    bool is_full;      /* the data fills the nodes' memory, and is overwritten */
    bool splits;       /* the first group is split while the clients write */
    int64_t copies_ms; /* at this time it is split by a copy instead; 0: never */
};

static struct {
    struct trial trial;
    int (*submit)(struct disk *door, const struct disk_request *request);
    int64_t asked_ns[SITE_LINES]; /* 0: no answer is awaited */
    bool has_group, has_learner, has_split;
    uint32_t sent, writes, crowd;
    uint64_t excess_bytes;      /* the most of a slow node */
    uint64_t backlog_bytes;     /* the same for what its backlog has held */
    uint64_t view, checkpoints; /* the latter of slow nodes */
    uint64_t given_up;          /* of their checkpoints */
    bool was_cramped;
} run;

static int submit_slowly(struct disk *door, const struct disk_request *request)
{
    struct world_disk *disk = (struct world_disk *)door;
    int64_t usual_ns = disk->manner.latency_ns;
    if (disk_token_owner(request->token) == DISK_TOKEN_CHECKPOINT)
        disk->manner.latency_ns = (run.trial.slow_ms != 0 ? run.trial.slow_ms : SLOW_MS) * NS_PER_MS;
    int status = run.submit(door, request);
    disk->manner.latency_ns = usual_ns;
    return status;
}

static void write_value(const struct world *world, struct line *line)
{
    static const char value[VALUE_BYTES];
    bool is_idle = world->now_ns < run.trial.idle_ms * NS_PER_MS;
    char group = run.trial.two_groups && line->number > 0 && !is_idle ? 'b' : 'a';
    if (run.trial.is_crowded)
        line_say(line, "*3\r\n$3\r\nSET\r\n$3\r\n%02u:\r\n$%d\r\n", run.writes % CROWD, VALUE_BYTES);
    else if (run.trial.is_full)
        line_say(line, "*3\r\n$3\r\nSET\r\n$4\r\n%04u\r\n$%d\r\n", run.sent++ * 7 % FULL_KEYS, VALUE_BYTES);
    else
        line_say(line, "*3\r\n$3\r\nSET\r\n$3\r\n%c:%u\r\n$%d\r\n", group, run.writes % KEYS, VALUE_BYTES);
    site_bytes_add(&line->sent, span_of(value, sizeof value));
    line_say(line, "\r\n");
}

static void serve(struct world *world, struct line *line)
{
    int64_t *asked_ns = &run.asked_ns[line->number];
    if (line->site->process->place != run.trial.writer || world->now_ns < NS_PER_S)
        return;
    for (char text[SITE_ANSWER_SIZE]; line_hear(line, text); *asked_ns = 0) {
        if (text[0] != '+')
            world_fail(world, "REPLY", "a write is answered with %s", text);
        run.writes++;
        run.has_group = !run.trial.is_crowded || run.crowd == CROWD;
    }
    int wait_ms_max = run.trial.is_patient ? 2 * WAIT_MS_MAX : WAIT_MS_MAX;
    if (run.trial.is_patient)
        line->site->process->options.request_timeout_ns = 2 * wait_ms_max * NS_PER_MS;
    if (*asked_ns != 0 && world->now_ns - *asked_ns > wait_ms_max * NS_PER_MS)
        world_fail(world, "REPLY", "a write has waited for %d ms", wait_ms_max);
    (void)line_connects(line);
    bool lacks_group = (run.trial.two_groups || run.trial.is_crowded) && !run.has_group;
    if (*asked_ns != 0 || !line_is_open(line) || (lacks_group && line->number > 0))
        return;
    *asked_ns = world->now_ns;
    if (lacks_group && run.trial.is_crowded) {
        line_say(line, "GROUP.CREATE g%u PROTOCOL %s PREFIX %02u:\n", run.crowd, run.trial.protocol, run.crowd);
        run.crowd++;
    } else if (lacks_group) {
        line_say(line, "GROUP.CREATE b PROTOCOL %s PREFIX b:\n", run.trial.is_mixed ? "raft" : run.trial.protocol);
    } else if (run.trial.splits && !run.has_split && world->now_ns > 2 * NS_PER_S) {
        line_say(line, "SHARD.SPLIT default\n");
        run.has_split = true;
    } else if (run.trial.copies_ms != 0 && !run.has_split && world->now_ns > run.trial.copies_ms * NS_PER_MS) {
        run.has_split = copy_split(line->site->process->node, 0, 0, NODE_COOKIE_OWN);
        write_value(world, line);
    } else {
        write_value(world, line);
    }
}

static uint64_t log_bytes(const struct world_disk *disk)
{
    uint64_t bytes = 0;
    for (const struct world_file *file = disk->files; file != NULL; file = file->next)
        bytes += strncmp(file->name, "log-", 4) == 0 ? file->seen.size : 0;
    return bytes;
}

static void watch_slow_node(struct world *world, struct process *process)
{
    if (process->disk.door.submit != submit_slowly) {
        run.submit = process->disk.door.submit;
        process->disk.door.submit = submit_slowly;
    }
    run.checkpoints = node_counters(process->node)->checkpoints;
    if (run.excess_bytes < process->node->log_excess_bytes)
        run.excess_bytes = process->node->log_excess_bytes;
    if (run.backlog_bytes < process->node->backlog.held_bytes)
        run.backlog_bytes = process->node->backlog.held_bytes;
    run.given_up = node_counters(process->node)->checkpoints_failed;
    run.was_cramped |= process->node->members[0]->checkpointing.is_cramped;
    if (run.trial.is_full)
        return; /* its log is as large as its data */
    if (run.trial.is_mixed && run.trial.slow != PBFT_MEMBERS)
        return; /* it must store what the faster nodes accept */
    /* The others go on without a slow follower or learner, so it gets a whole window in each group. */
    bool lags = (run.trial.slow & LEADER) == 0;
    uint64_t under_way = lags ? (1u + run.trial.two_groups) * WINDOW_BYTES : 2 * SITE_LINES * VALUE_BYTES;
    uint64_t bytes = log_bytes(&process->disk);
    uint64_t seconds = run.trial.slow_ms != 0 ? (uint64_t)(world->now_ns / NS_PER_S) : 0;
    uint64_t size = run.has_split ? LOG_BYTES + LOG_BYTES / 2 : LOG_BYTES;
    if (bytes > size + SLACK_BYTES + under_way + seconds * SEGMENT_BYTES)
        world_fail(world, "LOG-SIZE", "node %u has %llu bytes of log", process->id, (unsigned long long)bytes);
}

static void attend(struct world *world)
{
    if (run.trial.slow == LEARNER && !run.has_learner && world->now_ns > NS_PER_S / 2) {
        world_do(world, &(struct plan_item){.kind = PLAN_ADMIT, .node = 4, .at_ns = world->now_ns});
        run.has_learner = true;
    }
    for (uint32_t place = 0; place < world->node_count && run.trial.is_full; place++)
        world->processes[place].options.memory_bytes = FULL_MEMORY_BYTES;
    if (run.writes == 0)
        return;
    for (uint32_t place = 0; place < world->node_count; place++)
        if (world->processes[place].up && (run.trial.slow >> place & 1) != 0)
            watch_slow_node(world, &world->processes[place]);
    struct member_status status;
    protocol_find(run.trial.protocol)->status(node_member(world->processes[0].node, 0), &status);
    if (status.orderer != 1 || (run.view != 0 && status.term != run.view))
        world_fail(world, "STEADY", "node 1 has lost its lead");
    run.view = status.term;
}

static struct world_result try(struct trial trial)
{
    struct world_options options = sites_calm();
    options.protocol = protocol_find(trial.protocol);
    options.time_ns = (trial.is_crowded ? 3 * RUN_S : RUN_S) * NS_PER_S;
    options.rules_off[0] = trial.rule_off;
    if (trial.two_groups || trial.is_crowded || trial.splits || trial.copies_ms != 0) {
        options.service = &kv_groups_service;
        options.groups_max = trial.is_crowded ? 1 + CROWD : 2;
    }
    options.checkpoint_interval = 1024; /* as in production, the log is full long before a regular checkpoint */
    options.gateways = trial.writer == GATEWAY_PLACE;
    if (trial.slow == LEARNER) {
        options.node_count = 4;
        options.founders = 3;
        options.followers = true;
    }
    if (trial.is_full)
        options.time_ns = 3 * RUN_S * NS_PER_S;
    memset(&run, 0, sizeof run);
    run.trial = trial;
    struct sites_plot plot = {.serve = serve, .attend = attend, .whole = true, .brisk = true, .is_alone = true};
    return sites_run(options, plot);
}

static void expect_bounded_under(const char *protocol, struct trial trial)
{
    trial.protocol = protocol;
    assert_string_equal(try(trial).sentence, "");
    assert_true(run.writes * VALUE_BYTES > 3 * LOG_BYTES && run.checkpoints >= 2);
    trial.rule_off = SAFEGUARD_BACK_PRESSURE;
    assert_string_equal(try(trial).property, "LOG-SIZE");
}

static void expect_bounded(struct trial trial)
{
    expect_bounded_under("raft", trial);
    expect_bounded_under("paxos", trial);
}

static void all_checkpoints_are_slow(void **state)
{
    (void)state;
    expect_bounded((struct trial){.slow = VOTERS});
}

static void only_the_leader_is_slow_and_a_follower_has_the_clients(void **state)
{
    (void)state;
    expect_bounded((struct trial){.slow = LEADER, .writer = 1});
}

static void only_a_follower_is_slow(void **state)
{
    (void)state;
    expect_bounded((struct trial){.slow = FOLLOWER});
}

static void only_a_learner_is_slow(void **state)
{
    (void)state;
    expect_bounded((struct trial){.slow = LEARNER});
}

static void two_groups_share_the_log(void **state)
{
    (void)state;
    expect_bounded((struct trial){.slow = VOTERS, .two_groups = true});
}

static void many_groups_take_turns(void **state)
{
    (void)state;
    expect_bounded((struct trial){.slow = LEADER, .is_crowded = true});
}

static void writes_wait_for_a_split_that_copies_slowly(void **state)
{
    (void)state;
    assert_string_equal(try((struct trial){.protocol = "raft", .slow = VOTERS, .copies_ms = 2200}).sentence, "");
    assert_true(run.backlog_bytes >= SEGMENT_BYTES);
    assert_string_equal(try((struct trial){.protocol = "raft", .slow = VOTERS, .splits = true}).sentence, "");
    assert_true(run.has_split);
}

/* A write may lie behind two held segments, of which one is released in each second. */
static void writes_go_on_while_the_checkpoints_of_many_groups_hang(void **state)
{
    (void)state;
    const struct trial trial = {
        .protocol = "raft", .slow = LEADER, .slow_ms = 60000, .is_crowded = true, .is_patient = true};
    assert_string_equal(try(trial).sentence, "");
    assert_true(run.backlog_bytes >= SEGMENT_BYTES && run.checkpoints == 0);
}

/* The log outgrows its size then, but slowly. */
static void writes_go_on_while_a_checkpoint_hangs(void **state)
{
    (void)state;
    assert_string_equal(try((struct trial){.protocol = "raft", .slow = VOTERS, .slow_ms = 60000}).sentence, "");
    assert_true(run.writes * VALUE_BYTES > LOG_BYTES / 2 && run.checkpoints == 0);
}

/* The first group has used up the follower's allowance before the second stores its first record. */
static void a_group_whose_whole_log_is_beyond_the_allowance_is_held_too(void **state)
{
    (void)state;
    const struct trial trial = {
        .protocol = "raft", .slow = FOLLOWER, .slow_ms = 60000, .two_groups = true, .idle_ms = 2000};
    assert_string_equal(try(trial).sentence, "");
    assert_true(run.writes * VALUE_BYTES > 10 * LOG_BYTES);
}

static void pbft_holds_the_clients_of_a_member(void **state)
{
    (void)state;
    expect_bounded_under("pbft", (struct trial){.slow = PBFT_MEMBERS, .writer = 1});
}

static void pbft_holds_the_clients_of_a_gateway(void **state)
{
    (void)state;
    expect_bounded_under("pbft", (struct trial){.slow = PBFT_MEMBERS, .writer = GATEWAY_PLACE});
}

static void pbft_and_raft_share_the_log(void **state)
{
    (void)state;
    expect_bounded_under("pbft", (struct trial){.slow = PBFT_MEMBERS, .two_groups = true, .is_mixed = true});
}

/* A fast node accepts writes for PBFT, while the checkpoint of Raft's leader hangs. */
static void raft_does_not_wait_for_what_pbft_has_written(void **state)
{
    (void)state;
    const struct trial trial = {
        .protocol = "pbft", .slow = LEADER, .slow_ms = 60000, .writer = 1, .two_groups = true, .is_mixed = true};
    assert_string_equal(try(trial).sentence, "");
    assert_true(run.excess_bytes > LOG_BYTES);
}

static void a_full_node_holds_writes_rather_than_give_up_its_checkpoints(void **state)
{
    (void)state;
    struct trial trial = {
        .protocol = "raft", .slow = VOTERS, .slow_ms = 3 * SLOW_MS, .is_full = true, .is_patient = true};
    assert_string_equal(try(trial).sentence, "");
    assert_true(run.writes > 3 * FULL_KEYS && run.was_cramped);
    assert_int_equal(run.given_up, 0);
    trial.rule_off = SAFEGUARD_BACK_PRESSURE;
    (void)try(trial);
    assert_true(run.given_up > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_checkpoints_are_slow),
        cmocka_unit_test(only_the_leader_is_slow_and_a_follower_has_the_clients),
        cmocka_unit_test(only_a_follower_is_slow),
        cmocka_unit_test(only_a_learner_is_slow),
        cmocka_unit_test(two_groups_share_the_log),
        cmocka_unit_test(many_groups_take_turns),
        cmocka_unit_test(writes_wait_for_a_split_that_copies_slowly),
        cmocka_unit_test(writes_go_on_while_the_checkpoints_of_many_groups_hang),
        cmocka_unit_test(writes_go_on_while_a_checkpoint_hangs),
        cmocka_unit_test(a_group_whose_whole_log_is_beyond_the_allowance_is_held_too),
        cmocka_unit_test(a_full_node_holds_writes_rather_than_give_up_its_checkpoints),
        cmocka_unit_test(pbft_holds_the_clients_of_a_member),
        cmocka_unit_test(pbft_holds_the_clients_of_a_gateway),
        cmocka_unit_test(pbft_and_raft_share_the_log),
        cmocka_unit_test(raft_does_not_wait_for_what_pbft_has_written),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
