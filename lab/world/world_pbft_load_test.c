/* PBFT where a node's resources run out (world_sites_testing.h): many groups lose their primary at once, and large
 * values fill small disks.
 *
 *     CARRIED   a node's VIEW-CHANGEs for one view together hold a bounded count of numbers, however many groups it has
 *     REPEATED  what it sends a second time to one peer stays within the node's pace
 *     LATECOMER a primary that comes back enters the view of the others in every group
 *     WAVE      one view change is enough, although all of them together take longer than a group alone would wait
 *     PROGRESS  every group takes a write at the end
 *
 * `world_pbft_load_test FIRST LAST` runs the large values under all faults with those seeds. */
#include "lab/world/world_sites_testing.h"
#include "node/node_rules.h"
#include "lessons/pbft/pbft_choose.h"
#include "protocol/consensus/shared/pbft_rules.h"
#include "service/directory/kv_groups.h"

enum {
    GROUPS = 48,
    INTERVAL = 16, /* of checkpoints in the world */
    CARRIED_NUMBERS_MAX = 2 * 8 * INTERVAL,
    REPEATED_BYTES_A_SECOND = INTERVAL * 1024,
    VIEWS_MAX = 16,
    BUSY_S = 4,
    BUSY_LATENCY_MS = 500,
    SLOW_GROUPS = 12,
    SLOW_S = 7,
    SLOW_LATENCY_MS = 100,
    VALUE_BYTES = 50000,
    SMALL_DISK_BYTES = 3 << 18, /* less than the size that the log is allowed */
    WATCHED = 1,                /* the place of the node whose messages are counted; its clients write */
};

static struct {
    struct world *world;
    bool waits[SITES_MAX];
    uint32_t done;          /* commands that were answered without an error */
    uint32_t answers;       /* to the latest writes to all groups */
    uint32_t group, writes; /* that is written to, and how often it was */
    uint32_t entered;       /* groups in which the former primary is a backup of the new view */
    uint32_t keys;          /* with large values; the disks have room for three checkpoints of them */
    int64_t killed_ns;      /* 0: the primary lives */
    int64_t written_ns;     /* when the last write was answered */
    int64_t slowed_ns;      /* 0: the network is fast */
    uint64_t idle_from;     /* the number that a group without writes had executed by then */
    uint64_t idle_numbers;  /* and how many it has executed since */
    uint64_t carried, repeated_bytes;
    bool said[GROUPS + 1][VIEWS_MAX][2];
} run;

/* False: an answer is still to come, or the line is closed. */
static bool may_ask(struct world *world, struct line *line)
{
    bool *waits = &run.waits[line->site->process->place];
    for (char text[SITE_ANSWER_SIZE]; line_hear(line, text); *waits = false) {
        run.done += text[0] != '-' || strstr(text, "exists") != NULL;
        run.written_ns = text[0] != '-' ? world->now_ns : run.written_ns;
    }
    *waits &= !line_connects(line);
    if (*waits || !line_is_open(line))
        return false;
    return *waits = true;
}

/* ---- many groups ---- */

static void count_sent(void *context, uint32_t place, uint32_t to, struct span message)
{
    struct header header;
    (void)context;
    header_decode(message.data, &header);
    bool change = header.type == PBFT_VIEW_CHANGE;
    if (run.killed_ns == 0 || place != WATCHED || to != 3 || header.kind != HEADER_MESSAGE ||
        (!change && header.type != PBFT_NEW_VIEW))
        return;
    uint64_t view = load_u64(message.data + HEADER_SIZE);
    assert_true(header.group <= GROUPS && view < VIEWS_MAX);
    bool *said = &run.said[header.group][view][change];
    run.repeated_bytes += *said ? message.size : 0;
    if (!*said && change && view == 2)
        run.carried += load_u32(message.data + HEADER_SIZE + 12 + 12); /* the count of P, behind view and length */
    *said = true;
    int64_t allowed_ns = run.world->now_ns - run.killed_ns + NS_PER_S;
    if (run.carried > CARRIED_NUMBERS_MAX)
        world_fail(run.world, "CARRIED", "node 2 carries %llu numbers into view 2", (unsigned long long)run.carried);
    if ((int64_t)run.repeated_bytes > REPEATED_BYTES_A_SECOND * allowed_ns / NS_PER_S)
        world_fail(run.world, "REPEATED", "node 2 has sent %llu bytes again", (unsigned long long)run.repeated_bytes);
}

static void write_to_all(struct line *line)
{
    run.done = run.answers = 0;
    for (uint32_t group = 0; group < GROUPS; group++)
        line_say(line, "INCR g%u:n\n", group);
}

/* Creates the groups and writes to each. Then the primary dies, the network gets slow, and all groups get a write. */
static void serve_groups(struct world *world, struct line *line)
{
    run.world = world;
    if (line->site->process->place != WATCHED || line->number != 0)
        return;
    if (run.killed_ns != 0) {
        for (char text[SITE_ANSWER_SIZE]; line_hear(line, text); run.answers++)
            run.done += text[0] == ':';
        if (run.answers == GROUPS && run.done < GROUPS)
            write_to_all(line);
        return;
    }
    if (!may_ask(world, line))
        return;
    if (run.done < GROUPS) {
        line_say(line, "GROUP.CREATE g%u PROTOCOL pbft PREFIX g%u:\n", run.done, run.done);
    } else if (run.group < GROUPS) {
        line_say(line, "INCR g%u:n\n", run.group);
        if (run.writes++ == run.group % INTERVAL) { /* so that the groups stand at all distances from a checkpoint */
            run.group++;
            run.writes = 0;
        }
    } else {
        run.killed_ns = world->now_ns;
        world->network.manner.latency_ns = 60 * NS_PER_MS;
        process_crash(&world->processes[0], 3600 * NS_PER_S, 0);
        write_to_all(line);
    }
}

static void attend_groups(struct world *world)
{
    for (uint32_t place = 0; place < world->node_count; place++)
        world->processes[place].options.log_bytes = 64 << 20; /* no group takes a checkpoint for the log's sake */
    if (run.killed_ns != 0 && run.done == GROUPS)
        world_stop(world);
}

static struct world_options calm_options(const char *rule_off, int64_t seconds)
{
    static const int64_t timeouts_ns[] = {200 * NS_PER_MS, 200 * NS_PER_MS, 200 * NS_PER_MS, 200 * NS_PER_MS};
    struct world_options options = sites_calm();
    options.protocol = protocol_find("pbft");
    options.time_ns = seconds * NS_PER_S;
    options.election_timeouts_ns = timeouts_ns;
    options.rules_off[0] = rule_off;
    return options;
}

static struct world_result run_groups(const char *rule_off, void (*attend)(struct world *world))
{
    struct world_options options = calm_options(rule_off, 30);
    options.service = &kv_groups_service;
    options.groups_max = GROUPS;
    options.watch.sent = count_sent;
    memset(&run, 0, sizeof run);
    return sites_run(options, (struct sites_plot){.serve = serve_groups, .attend = attend, .whole = true});
}

static void many_groups_change_their_view_together(void **state)
{
    (void)state;
    assert_string_equal(run_groups(0, attend_groups).sentence, "");
    assert_true(run.killed_ns != 0 && run.carried > 0 && run.repeated_bytes > 0);
    assert_int_equal(run.done, GROUPS);
}

static void both_limits_of_the_node_are_needed(void **state)
{
    (void)state;
    assert_string_equal(run_groups(SAFEGUARD_WINDOWS_BOUNDED, attend_groups).property, "CARRIED");
    assert_string_equal(run_groups(SAFEGUARD_REPEATS_PACED, attend_groups).property, "REPEATED");
}

/* The former primary comes back when all groups are in their new view. */
static void attend_return(struct world *world)
{
    struct process *former = &world->processes[0];
    if (run.killed_ns == 0 || run.done < GROUPS) {
        attend_groups(world);
        return;
    }
    if (!former->up) {
        process_boot(former);
        return;
    }
    run.entered = 0;
    for (uint32_t group = 1; group <= GROUPS; group++) {
        const void *late = node_member(former->node, group),
                   *other = node_member(world->processes[WATCHED].node, group);
        struct member_status status;
        pbft_protocol.status(late, &status);
        run.entered += pbft_view(late) == pbft_view(other) && strcmp(status.role, "backup") == 0;
        if (pbft_view(late) > pbft_view(other))
            world_fail(world, "LATECOMER", "node 1 goes on alone to view %llu of group %u",
                       (unsigned long long)pbft_view(late), group);
    }
    if (run.entered == GROUPS)
        world_stop(world);
}

static void a_primary_that_comes_back_enters_the_new_views(void **state)
{
    (void)state;
    assert_string_equal(run_groups(0, attend_return).sentence, "");
    assert_int_equal(run.entered, GROUPS);
    assert_string_equal(run_groups(SAFEGUARD_LATECOMER_WAITS, attend_return).property, "LATECOMER");
}

/* A connection's pipeline goes to one group after the other. These writes reach all groups at the same moment. */
static void write_to_all_at_once(struct process *process)
{
    for (uint32_t group = 1; group <= GROUPS; group++) {
        struct buffer *out = node_request_begin(process->node, group, false);
        size_t at = command_begin(out, OP_INCR, 0, 1);
        assert_true(command_argument(out, span_string("m")));
        command_end(out, at);
        node_request_commit(process->node, group, false, (uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT);
    }
    process_wake(process, process->world->now_ns);
}

/* The world's processors are never busy, so a slow network stands for the queues of busy nodes. */
static void attend_busy(struct world *world)
{
    attend_groups(world);
    if (run.killed_ns != 0 && run.killed_ns == world->now_ns)
        write_to_all_at_once(&world->processes[WATCHED]);
    if (run.killed_ns != 0 && world->now_ns < run.killed_ns + BUSY_S * NS_PER_S)
        world->network.manner.latency_ns = BUSY_LATENCY_MS * NS_PER_MS;
    else if (run.killed_ns != 0)
        world->network.manner.latency_ns = NS_PER_MS;
    for (uint32_t group = 1; group <= GROUPS && run.killed_ns != 0; group++)
        if (pbft_view(node_member(world->processes[WATCHED].node, group)) > 2)
            world_fail(world, "WAVE", "group %u gives up view 2, whose primary is correct", group);
}

static void groups_that_change_their_view_together_get_more_time(void **state)
{
    (void)state;
    assert_string_equal(run_groups(0, attend_busy).sentence, "");
    assert_int_equal(run.done, GROUPS);
    assert_string_equal(run_groups(SAFEGUARD_WAVE_PATIENCE, attend_busy).property, "WAVE");
}

/* ---- rounds of markers, which cost every group an agreement for each word of each member ---- */

static void serve_one_of_many(struct world *world, struct line *line)
{
    if (line->site->process->place != WATCHED || line->number != 0 || !may_ask(world, line))
        return;
    if (run.done < SLOW_GROUPS)
        line_say(line, "GROUP.CREATE g%u PROTOCOL pbft PREFIX g%u:\n", run.done, run.done);
    else
        line_say(line, "INCR g0:n\n");
}

static void attend_slow(struct world *world)
{
    if (run.done <= SLOW_GROUPS)
        return;
    uint64_t executed = pbft_executed(node_member(world->processes[WATCHED].node, SLOW_GROUPS));
    if (run.slowed_ns == 0) {
        run.slowed_ns = world->now_ns;
        run.idle_from = executed;
        world->network.manner.latency_ns = SLOW_LATENCY_MS * NS_PER_MS;
    }
    run.idle_numbers = executed - run.idle_from;
    if (world->now_ns > run.slowed_ns + SLOW_S * NS_PER_S)
        world_stop(world);
}

static void rounds_that_fail_leave_slow_nodes_time_for_clients(void **state)
{
    (void)state;
    struct world_options options = calm_options(0, 30);
    options.service = &kv_groups_service;
    options.groups_max = SLOW_GROUPS;
    memset(&run, 0, sizeof run);
    const struct sites_plot plot = {.serve = serve_one_of_many, .attend = attend_slow, .whole = true};
    assert_string_equal(sites_run(options, plot).sentence, "");
    assert_true(run.done > SLOW_GROUPS + SLOW_S);
    assert_in_range(run.idle_numbers, 2 * 8, 4 * 8); /* in a round each of four members says a marker and a nudge */
}

/* ---- large values on small disks: the requests of two checkpoint intervals do not fit ---- */

static void serve_values(struct world *world, struct line *line)
{
    static char value[VALUE_BYTES];
    /* A far member cannot follow a log that is cut every few numbers, so it gets some time at the end. */
    bool ended = world->healed && world->now_ns > world->quiet_at_ns - 3 * NS_PER_S;
    if (ended || line->number != 0 || line->site->process->place > WATCHED || !may_ask(world, line))
        return;
    memset(value, 'v', sizeof value);
    line_say(line, "*3\r\n$3\r\nSET\r\n$2\r\nk%u\r\n$%d\r\n", run.done % run.keys, VALUE_BYTES);
    site_bytes_add(&line->sent, span_of(value, sizeof value));
    line_say(line, "\r\n");
}

static void shrink_disks(struct world *world)
{
    run.world = world;
    for (uint32_t place = 0; place < world->node_count; place++)
        world->processes[place].disk.capacity_bytes = SMALL_DISK_BYTES + 3 * (run.keys - 1) * VALUE_BYTES;
}

static struct world_result run_values(struct world_options options)
{
    memset(&run, 0, sizeof run);
    run.keys = options.seed % 2 == 1 ? 1 : 4;
    return sites_run(options, (struct sites_plot){.serve = serve_values, .attend = shrink_disks, .whole = true});
}

static void small_disks_take_large_values_for_ever(void **state)
{
    (void)state;
    assert_string_equal(run_values(calm_options(0, 6)).sentence, "");
    assert_true(run.done * VALUE_BYTES > 4 * SMALL_DISK_BYTES && run.written_ns > 5 * NS_PER_S);
}

static void a_group_that_cuts_its_log_only_by_a_quorum_stalls(void **state)
{
    (void)state;
    (void)run_values(calm_options(SAFEGUARD_CUTS_ALONE, 6));
    assert_true(run.done > 0 && run.written_ns < 3 * NS_PER_S);
}

static void it_comes_back_after_all_faults(void **state)
{
    (void)state;
    uint32_t violations = 0;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++) {
        const struct protocol *protocol = protocol_find("pbft");
        const struct world_options options = {.seed = seed,
                                              .protocol = protocol,
                                              .time_ns = 10 * NS_PER_S,
                                              .faults = WORLD_ALL_FAULTS & world_faults_claimed(protocol)};
        violations += sites_report("world_pbft_load_test", seed, run_values(options));
    }
    assert_int_equal(violations, 0);
}

int main(int argc, char **argv)
{
    last_seed = 2;
    sites_take_seeds(argc, argv);
    if (argc == 3)
        cmocka_set_test_filter("it_comes_back_after_all_faults");
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(many_groups_change_their_view_together),
        cmocka_unit_test(both_limits_of_the_node_are_needed),
        cmocka_unit_test(a_primary_that_comes_back_enters_the_new_views),
        cmocka_unit_test(groups_that_change_their_view_together_get_more_time),
        cmocka_unit_test(rounds_that_fail_leave_slow_nodes_time_for_clients),
        cmocka_unit_test(small_disks_take_large_values_for_ever),
        cmocka_unit_test(a_group_that_cuts_its_log_only_by_a_quorum_stalls),
        cmocka_unit_test(it_comes_back_after_all_faults),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
