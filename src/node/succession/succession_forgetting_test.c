/* Which members of a node start as amnesiacs after its disk went back in time or lost files. */
#include "node/succession/succession_groups_testing.h"
#include "testing/copy_split_testing.h"

/* ---- a disk that went back in time, with a member that stores nothing ---- */

/* Node 3 is left alone, and starts as it does on one side of its mirror. */
static void forgets_only_once(void)
{
    struct machine *third = bench_machine(bench, 3);
    for (uint32_t id = 1; id <= CLUSTER; id++)
        machine_stop(bench_machine(bench, id));
    third->disk.door.may_be_stale = true;
    start(3, false);
    third->disk.door.may_be_stale = false;
    pass(1000);
    const struct member *silent = node_member_of(third->node, group);
    assert_non_null(silent);
    assert_int_equal(wal_stored_position(third->node->wal, group), silent->start.position);
    assert_int_equal(node_member_of(third->node, DEFAULT)->start.kind, START_AMNESIAC);

    machine_stop(third);
    for (uint32_t id = 1; id <= CLUSTER; id++)
        start(id, false);
    assert_int_equal(node_member_of(third->node, DEFAULT)->start.kind, START_RESTARTED);
}

static bool holds_split_up(struct bench *unused, const struct header *header)
{
    (void)unused;
    return header->group == DEFAULT && node_member_of(node_at(3), group) != NULL;
}

static void a_twin_that_waits_does_not_make_its_node_forget_again(void **state)
{
    (void)state;
    group++;
    bench->lose = holds_split_up;
    assert_true(copy_split(node_at(1), DEFAULT, 0, ++cookie));
    pass(200);
    bench->lose = NULL;
    forgets_only_once();
    assert_null(node_known_roster(node_at(3), group));
}

static void nor_does_a_protocol_without_records(void **state)
{
    (void)state;
    uint8_t k[4] = {0}, only[4] = {3};
    const struct span words[] = {span_string("a"),  span_string("heartbeat"), span_string("none"),
                                 span_string("a:"), span_of(k, sizeof k),     span_of(only, sizeof only)};
    submit(1, DEFAULT, OP_GROUP_CREATE, words, 6);
    assert_int_not_equal(answer_at(1)[0], '-');
    group++;
    pass(1000);
    forgets_only_once();
}

/* Its member at node 3 has stored an update. */
static void create_lesson(const char *protocol)
{
    const uint8_t numbers[][4] = {{0}, {1}, {2}, {3}}; /* k, and the members */
    struct span words[8] = {span_string("a"), span_string(protocol), span_string("till"), span_string("a:")};
    for (int i = 0; i < 4; i++)
        words[4 + i] = span_of(numbers[i], 4);
    submit(1, DEFAULT, OP_GROUP_CREATE, words, 8);
    assert_int_not_equal(answer_at(1)[0], '-');
    group++;
    pass(1000);
    submit(3, group, OP_INCRBY, (struct span[]){span_string("a:n"), span_string("1")}, 2);
    assert_string_equal(answer_at(3), ":1\r\n");
    pass(1000);
}

static void expect_only_the_lesson_lost(void)
{
    uint64_t life = node_at(3)->identity.since;
    assert_int_not_equal(life, 0);
    for (int i = 0; i < 2; i++) {
        pass(3000);
        assert_int_equal(node_member_of(node_at(3), group)->start.kind, START_AMNESIAC);
        machine_stop(bench_machine(bench, 3));
        start(3, false);
        assert_int_equal(node_member_of(node_at(3), DEFAULT)->start.kind, START_RESTARTED);
        assert_int_equal(node_member_of(node_at(3), group)->start.kind, START_AMNESIAC);
        assert_int_equal(node_at(3)->identity.since, life);
    }
}

/* These members never take part again, so they must not go on from their old records either. */
static void nor_does_a_member_that_cannot_be_refilled(void **state)
{
    for (const char *const *name = (const char *[]){"two-phase-commit", "three-phase-commit", "anti-entropy", NULL};
         *name != NULL; name++) {
        set_up_cluster(state);
        create_lesson(*name);
        forgets_only_once();
        expect_only_the_lesson_lost();
        tear_down(state);
    }
}

static void nor_after_an_empty_disk(void **state)
{
    (void)state;
    struct machine *machine = bench_machine(bench, 3);
    create_lesson("two-phase-commit");
    machine_stop(machine);
    disk_testing_free(&machine->disk);
    disk_testing_init(&machine->disk, machine->disk_heap, 5);
    start(3, false);
    pass(3000);
    expect_only_the_lesson_lost();
}

/* ---- a learner that has stored nothing yet ---- */

/* Node 3 stops as soon as it has noted its seat, before it has written to its log. */
static void seat_and_stop_third(void)
{
    struct member_plan next = {.group = group, .members = {1, 2, 3}, .member_count = CLUSTER};
    if (!node_plan(node_at(1), &next, ++cookie, why))
        fail_msg("%s", why);
    for (int i = 0; i < 1000 && !node_hosts(node_at(3), group); i++) {
        bench->now_ns += NS_PER_MS;
        machine_settle(bench_machine(bench, 1));
        machine_settle(bench_machine(bench, 2));
        machine_turn(bench_machine(bench, 3));
        for (uint32_t from = 1; from <= CLUSTER; from++)
            for (uint32_t to = 1; to <= CLUSTER; to++)
                if (from != to)
                    (void)bench_carry(bench, from, to);
    }
    assert_true(node_hosts(node_at(3), group));
    machine_stop(bench_machine(bench, 3));
}

/* The group is older than the disk of node 3, so the learner starts amnesiac. While node 3 is down, `default` gets a
 * new instance, and then needs the vote of node 3. */
static void an_empty_learner_does_not_cost_its_node_the_vote_in_other_groups(void **state)
{
    (void)state;
    create(2);
    restart_without(3, "");
    pass(5000);
    uint64_t life = node_at(3)->identity.since;
    seat_and_stop_third();
    pass(5000);

    struct member_plan next = {.group = DEFAULT, .k = PLAN_K_KEPT, .members = {1, 2, 3}, .member_count = CLUSTER};
    next.first = node_member_of(node_at(1), DEFAULT)->orderer == 1 ? 2 : 1;
    ask(1, 2, &next);
    pass(10000);
    assert_int_equal(node_spec(node_at(2), DEFAULT)->instance, 1);
    machine_stop(bench_machine(bench, 1));
    start(3, false);
    assert_int_equal(node_member_of(node_at(3), group)->start.kind, START_AMNESIAC);
    pass(10000);
    submit(2, DEFAULT, OP_INCR, (struct span[]){span_string("n")}, 1);
    assert_string_equal(answer_at(2), ":1\r\n");
    assert_int_equal(node_at(3)->identity.since, life);
}

/* A shard may have learners of `default` as members, and a split gives the new shard the same ones. */
static void learners_of_default_vote_in_a_new_shard(void **state)
{
    (void)state;
    join(4);
    join(5);
    assert_false(node_follows(node_at(4), 4) || node_follows(node_at(5), 5));
    transfer((struct transfer_request){.end_slot = SLOT_COUNT, .member_count = 3, .members = {1, 4, 5}});
    assert_int_equal(node_member_of(node_at(4), 1)->start.kind, START_FIRST);
}

static bool loses_commands_of_newcomers(struct bench *unused, const struct header *header)
{
    (void)unused;
    bool asks = header->kind == HEADER_CLIENT || (header->kind == HEADER_NODE && header->type == READ_ASK);
    return header->group == DEFAULT && asks && header->sender > CLUSTER;
}

/* A node finds the bound of its promises by a question or a command of its own in `default`. */
static void a_shard_is_split_while_its_next_members_lack_the_bound(void **state)
{
    (void)state;
    transfer((struct transfer_request){.end_slot = SLOT_COUNT});
    group++;
    bench->lose = loses_commands_of_newcomers;
    join(4);
    join(5);
    plan(1, "145");
    pass(3000);
    assert_int_equal(node_at(4)->first_from, FIRST_FROM_UNKNOWN);
    transfer((struct transfer_request){.giver = group, .first_slot = SLOT_COUNT / 2, .end_slot = SLOT_COUNT});

    bench->lose = NULL;
    pass(3000);
    assert_true(roster_has(node_known_roster(node_at(1), group), 4, SEAT_MEMBER));
}

/* ---- the file groups is lost ---- */

static bool loses_default(struct bench *unused, const struct header *header)
{
    (void)unused;
    return header->group == DEFAULT && header->kind != HEADER_NODE;
}

static void restart_until_noted(const char *files)
{
    restart_without(3, files);
    for (int i = 0; i < 100 && !node_hosts(node_at(3), group); i++)
        pass(100);
    assert_true(node_hosts(node_at(3), group));
}

static bool loses_default_once_split(struct bench *lossy, const struct header *header)
{
    return node_hosts(node_at(3), group + 1) && loses_default(lossy, header);
}

/* The twin of a split that is held up has no vote, so node 3 does not vote in all its groups before it restarts. */
static void a_lost_note_takes_nothing_from_a_member_that_cannot_be_refilled(void **state)
{
    (void)state;
    create_lesson("two-phase-commit");
    bench->lose = loses_default_once_split;
    assert_true(copy_split(node_at(1), DEFAULT, 0, ++cookie));
    pass(200);
    node_checkpoint_ask(node_at(3), DEFAULT);
    pass(200);
    restart_until_noted("groups");
    assert_true(node_hosts(node_at(3), group + 1));
    assert_int_equal(node_member_of(node_at(3), group)->start.kind, START_RESTARTED);
    machine_stop(bench_machine(bench, 3));
    start(3, false);
    assert_int_equal(node_member_of(node_at(3), group)->start.kind, START_RESTARTED);
    bench->lose = NULL;
    pass(3000);
    submit(3, group, OP_INCRBY, (struct span[]){span_string("a:n"), span_string("1")}, 2);
    assert_string_equal(answer_at(3), ":2\r\n");
}

static void nor_does_it_revive_one_that_forgot(void **state)
{
    (void)state;
    create_lesson("two-phase-commit");
    forgets_only_once();
    pass(3000);
    restart_until_noted("groups");
    expect_only_the_lesson_lost();
}

/* Node 3 starts on one side of its mirror, which lacks the note. It restarts before it knows its groups again. */
static void nor_does_it_hide_that_the_disk_may_be_old(void **state)
{
    (void)state;
    struct machine *third = bench_machine(bench, 3);
    create(CLUSTER);
    count_at(3);
    bench->lose = loses_default;
    third->disk.door.may_be_stale = true;
    restart_without(3, "groups");
    third->disk.door.may_be_stale = false;
    pass(1000);
    assert_false(node_hosts(node_at(3), group));
    bench->lose = NULL;
    restart_until_noted("groups");
    assert_int_equal(node_member_of(node_at(3), group)->start.kind, START_AMNESIAC);
    comes_to("123");
    assert_false(node_at(3)->identity.forgot);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_twin_that_waits_does_not_make_its_node_forget_again, set_up_cluster,
                                        tear_down),
        cmocka_unit_test_setup_teardown(nor_does_a_protocol_without_records, set_up_cluster, tear_down),
        cmocka_unit_test(nor_does_a_member_that_cannot_be_refilled),
        cmocka_unit_test_setup_teardown(nor_after_an_empty_disk, set_up_cluster, tear_down),
        cmocka_unit_test_setup_teardown(an_empty_learner_does_not_cost_its_node_the_vote_in_other_groups,
                                        set_up_cluster, tear_down),
        cmocka_unit_test_setup_teardown(learners_of_default_vote_in_a_new_shard, set_up_cluster, tear_down),
        cmocka_unit_test_setup_teardown(a_shard_is_split_while_its_next_members_lack_the_bound, set_up_cluster,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_lost_note_takes_nothing_from_a_member_that_cannot_be_refilled, set_up_cluster,
                                        tear_down),
        cmocka_unit_test_setup_teardown(nor_does_it_revive_one_that_forgot, set_up_cluster, tear_down),
        cmocka_unit_test_setup_teardown(nor_does_it_hide_that_the_disk_may_be_old, set_up_cluster, tear_down),
    };
    int failed = 0;
    for (const char *const *name = (const char *[]){"raft", "paxos", NULL}; *name != NULL; name++)
        failed += cmocka_run_group_tests_name(protocol_name = *name, tests, NULL, NULL);
    return failed;
}
