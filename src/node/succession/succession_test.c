/* Successions of real cores on a bench where no time passes unless a test says so, and nothing is lost by chance. */
#include "node/succession/succession_testing.h"

static void the_lead_is_handed_on_without_waiting_for_a_timer(void **state)
{
    (void)state;
    for (uint32_t instance = 1; instance <= 2; instance++) {
        uint32_t next = member_at(1)->orderer % FOUNDERS + 1;
        ask(1, 2, PLAN(MEMBERS(1, 2, 3, 4), .first = next));
        for (uint32_t i = 0; i < 200 && member_at(1)->spec->instance < instance; i++)
            add(i % FOUNDERS + 1, 1);
        add(3, 1);
        assert_int_equal(member_at(3)->orderer, next);
    }
    restart_all();
    for (uint32_t id = 1; id <= FOUNDERS; id++)
        assert_votes(id, 2);
}

static void all_are_exchanged_at_once_and_serve_until_they_are_let_go(void **state)
{
    (void)state;
    add(1, 40);
    for (uint32_t id = 5; id <= 8; id++)
        join(id);
    add(5, 1);
    ask(1, 2, PLAN(MEMBERS(5, 6, 7, 8)));
    for (uint32_t i = 0; i < 80; i++)
        add(i % NODES + 1, 1);
    assert_true(member_learns(member_at(1)));
    restart_all();
    add(1, 1);
    for (uint32_t id = 2; id <= FOUNDERS; id++)
        machine_stop(bench_machine(bench, id));
    node_let_go(node_at(1), BENCH_GROUP);
    for (uint32_t i = 0; i < 500 && !node_is_removed(node_at(1)); i++)
        bench_advance(bench, NS_PER_MS);
    assert_true(node_is_removed(node_at(1)));
    machine_stop(bench_machine(bench, 1));
    pass(4000);
    assert_int_equal(node_known_roster(node_at(5), BENCH_GROUP)->seat_count, 4);
    assert_votes(8, 1);
}

/* Without node 7 there is no quorum unless node 4 counts at once; it knows none of the others. */
static void who_was_away_finds_the_successor_and_has_forgotten_nothing(void **state)
{
    (void)state;
    machine_stop(bench_machine(bench, 4));
    pass(1000);
    for (uint32_t id = 5; id <= 7; id++)
        join(id);
    ask(1, 2, PLAN(MEMBERS(3, 4, 5, 6)));
    pass(500);
    ask(5, 6, PLAN(MEMBERS(4, 5, 6, 7)));
    pass(500);
    add(5, 70);
    for (const uint32_t *id = (uint32_t[]){1, 2, 3, 7, 0}; *id != 0; id++)
        machine_stop(bench_machine(bench, *id));
    start(4, false);
    pass(2000);
    add(4, 1);
    restart_all();
    assert_votes(4, 2);
}

static bool loses_checkpoints_of_first_instance(struct bench *unused, const struct header *header)
{
    enum { CHUNK = 3, CHUNK_NONE = 4 };
    (void)unused;
    return header->kind == HEADER_NODE && (header->type == CHUNK || header->type == CHUNK_NONE) &&
           !member_learns(member_at(4));
}

static void who_fetches_a_checkpoint_when_its_instance_ends_goes_on_to_the_successor(void **state)
{
    (void)state;
    machine_stop(bench_machine(bench, 4));
    add(1, 200);
    bench->lose = loses_checkpoints_of_first_instance;
    start(4, false);
    pass(1000);
    assert_int_equal(member_at(4)->adopting.phase, ADOPT_FETCH);
    ask(1, 2, PLAN(MEMBERS(1, 2, 3, 4), .first = member_at(1)->orderer % 3 + 1));
    for (uint32_t i = 0; i < 50 && member_at(1)->spec->instance == 0; i++)
        pass(100);
    pass(500);
    assert_votes(4, 1);
}

static bool loses_all_of_the_last(struct bench *unused, const struct header *header)
{
    (void)unused;
    return header->sender == FOUNDERS;
}

static void who_hangs_with_its_connections_open_loses_its_seat(void **state)
{
    (void)state;
    bench->lose = loses_all_of_the_last;
    pass(1000);
    ask(1, 2, &(struct member_plan){.group = BENCH_GROUP, MEMBERS(1, 2, 3)});
    pass(6000);
    assert_int_equal(node_known_roster(node_at(1), BENCH_GROUP)->seat_count, 3);
}

static void remove_the_last_while_it_is_down(void)
{
    add(1, 3);
    machine_stop(bench_machine(bench, FOUNDERS));
    ask(1, 2, &(struct member_plan){.group = BENCH_GROUP, MEMBERS(1, 2, 3)});
    pass(6000);
    assert_int_equal(node_known_roster(node_at(1), BENCH_GROUP)->seat_count, 3);
}

static void who_has_lost_its_identity_learns_that_it_was_removed(void **state)
{
    (void)state;
    remove_the_last_while_it_is_down();
    for (const char *const *lost = (const char *[]){"identity", "", NULL}; *lost != NULL; lost++) {
        lose_files(FOUNDERS, *lost);
        start(FOUNDERS, false);
        assert_true(node_at(FOUNDERS)->arriving);
        pass(500);
        assert_true(node_is_removed(node_at(FOUNDERS)));
        machine_stop(bench_machine(bench, FOUNDERS));
        pass(500);
    }
    add(1, 1);
}

static void no_other_stranger_without_an_identity_is_taken(void **state)
{
    (void)state;
    remove_the_last_while_it_is_down();
    lose_files(FOUNDERS, "identity");
    start(FOUNDERS, false);
    struct greeting removed;
    node_greeting_of(node_at(FOUNDERS), &removed);
    struct greeting never_admitted = removed, of_another_cluster = removed, gateway = removed;
    never_admitted.node++;
    of_another_cluster.card.tag++;
    gateway.card.birth_level = BIRTH_LEVEL_OF_GATEWAY;
    assert_true(node_takes_stranger(node_at(1), &removed));
    assert_false(node_takes_stranger(node_at(1), &never_admitted));
    assert_false(node_takes_stranger(node_at(1), &of_another_cluster));
    assert_false(node_takes_stranger(node_at(1), &gateway));
}

static void found_and_hold_at(uint32_t level)
{
    prepare(FOUNDERS);
    for (uint32_t id = 1; id <= FOUNDERS; id++) {
        bench_machine(bench, id)->options.holds_level = true;
        start(id, true);
        member_at(id)->sessions.level = level;
        node_at(id)->identity.birth_level = node_at(id)->identity.level = level;
    }
    pass(1000);
}

/* It executes the log of the ended instance at its start, before the others can tell it the cluster's first level. */
static void who_has_lost_its_identity_executes_its_log_at_the_level_of_the_group(void **state)
{
    (void)state;
    found_and_hold_at(LEVEL_NEWEST - 1);
    add(1, 3);
    ask(1, 2, PLAN(MEMBERS(1, 2, 3, 4), .first = member_at(1)->orderer % 3 + 1));
    pass(1000);
    assert_votes(FOUNDERS, 1);
    machine_stop(bench_machine(bench, FOUNDERS));
    lose_files(FOUNDERS, "identity");
    start(FOUNDERS, false);
    assert_true(member_at(FOUNDERS)->checkpoint_index == 0 && member_at(FOUNDERS)->state_index > 0);
    pass(500);
    if (node_begins_anew(node_at(FOUNDERS))) { /* as its host does */
        machine_stop(bench_machine(bench, FOUNDERS));
        start(FOUNDERS, false);
    }
    assert_int_equal(member_at(FOUNDERS)->start.kind, START_AMNESIAC);
    pass(3000);
    add(FOUNDERS, 1);
    pass(500);
    assert_int_equal(member_level(member_at(FOUNDERS)), LEVEL_NEWEST - 1);
    assert_int_equal(node_digest(node_at(FOUNDERS), BENCH_GROUP), node_digest(node_at(1), BENCH_GROUP));
}

static void who_has_lost_its_disk_supposes_no_level(void **state)
{
    (void)state;
    found_and_hold_at(LEVEL_NEWEST - 1);
    machine_stop(bench_machine(bench, FOUNDERS));
    lose_files(FOUNDERS, "");
    start(FOUNDERS, false);
    struct node *node = node_at(FOUNDERS);
    const struct seat seat = {.node = FOUNDERS + 1};
    const struct replica replica = {.node = seat.node};
    struct node_group_status status;
    assert_true(node->arriving);
    assert_false(node_admit_replica(node, &seat, &replica, COOKIE_OF_PLANS, why));
    assert_non_null(strstr(why, "TRYAGAIN"));
    assert_true(node_group_status(node, BENCH_GROUP, &status));
    assert_int_equal(status.level, LEVEL_SERVED_MIN);
    pass(2000);
    assert_true(node_group_status(node, BENCH_GROUP, &status));
    assert_int_equal(status.level, LEVEL_NEWEST - 1);
    assert_true(node_admit(node, &seat, COOKIE_OF_PLANS, why));
}

static void what_would_weaken_the_group_is_refused(void **state)
{
    (void)state;
    assert_false(node_plan_check(node_at(1), PLAN(MEMBERS(1, 2)), why));
    assert_non_null(strstr(why, "--k 0"));
    assert_false(node_plan_check(node_at(1), PLAN(MEMBERS(1, 2, 3, 9)), why));
    assert_non_null(strstr(why, "no node 9"));
    machine_stop(bench_machine(bench, 2));
    assert_false(node_plan_check(node_at(1), &(struct member_plan){.group = BENCH_GROUP, MEMBERS(1, 2)}, why));
    assert_non_null(strstr(why, "a quorum is 2"));
}

#define expect_refusal(done, words) (assert_false(done), assert_non_null(strstr(why, words)))

static void a_number_that_is_taken_or_a_list_too_long_is_refused(void **state)
{
    (void)state;
    struct node *node = node_at(1);
    join(6);
    expect_refusal(node_admit(node, &(struct seat){.node = 5}, COOKIE_OF_PLANS, why), "take one above 6");
    expect_refusal(node_dismiss(node, 2, COOKIE_OF_PLANS, why), "plan the members without it");
    expect_refusal(node_plan_check(node, PLAN(.member_count = ROSTER_MEMBERS_MAX + 1), why), "clusters of at most");
    expect_refusal(node_plan_voters(node, NULL, 0, COOKIE_OF_PLANS, why), "a group has 1 to");
}

static void a_gateway_keeps_its_number_and_the_answers_that_it_compares(void **state)
{
    (void)state;
    struct node *node = node_at(1);
    join(5);
    struct peer *gateway = node_peer_of(node, 5);
    gateway->kind = PEER_KIND_GATEWAY;
    gateway->card.vote = FOUNDERS;
    expect_refusal(node_admit(node, &(struct seat){.node = 5}, COOKIE_OF_PLANS, why), "the number of a gateway");
    expect_refusal(node_plan_check(node, &(struct member_plan){.group = BENCH_GROUP, MEMBERS(1, 2, 3)}, why),
                   "lower its --vote");
}

static void a_learner_beyond_the_last_seat_is_refused(void **state)
{
    (void)state;
    uint32_t id = BENCH_NODES_MAX + 1;
    for (; node_admit(node_at(1), &(struct seat){.node = id}, id, why); id++) {
        assert_true(id < BENCH_NODES_MAX + 2 * ROSTER_SEATS_MAX);
        assert_true(node_admit(node_at(2), &(struct seat){.node = id}, id, why)); /* one member may lie */
        pass(100);
    }
    assert_non_null(strstr(why, "members and learners together"));
    assert_int_equal(node_known_roster(node_at(1), BENCH_GROUP)->seat_count, ROSTER_SEATS_MAX);
}

static void one_member_makes_a_plan_only_where_none_lies(void **state)
{
    (void)state;
    assert_true(node_plan(node_at(1), &(struct member_plan){.group = BENCH_GROUP, MEMBERS(1)}, COOKIE_OF_PLANS, why));
    pass(500);
    add(2, 1);
    assert_int_equal(member_at(1)->spec->member_count, spec_proven(member_at(1)->spec) ? FOUNDERS : 1);
}

/* Returns the position before which the learner was asked to cut its log. */
static uint64_t cut_log_of(uint32_t id)
{
    uint64_t cut = wal_stored_position(node_at(id)->wal, BENCH_GROUP) + 1;
    member_wake(member_at(id));
    member_learner_event(member_at(id), &(struct event){.kind = EVENT_STORED, .stored.cut = cut});
    pass(500);
    return cut;
}

/* With a full disk it could execute nothing more, so its old records would stay for ever. */
static void a_learner_cuts_its_log_without_executing_anything(void **state)
{
    (void)state;
    join(5);
    add(5, 3);
    (void)cut_log_of(5);
    uint64_t index = member_at(5)->checkpoint_index;
    member_store_role(member_at(5), RECORD_LEARN);
    pass(100);
    uint64_t cut = cut_log_of(5);
    assert_int_equal(member_at(5)->checkpoint_index, index);
    assert_int_equal(member_at(5)->checkpoint_head.keep_from, cut);
    restart_all();
    add(5, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_lead_is_handed_on_without_waiting_for_a_timer, set_up, tear_down),
        cmocka_unit_test_setup_teardown(all_are_exchanged_at_once_and_serve_until_they_are_let_go, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_learner_cuts_its_log_without_executing_anything, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_was_away_finds_the_successor_and_has_forgotten_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_fetches_a_checkpoint_when_its_instance_ends_goes_on_to_the_successor,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_hangs_with_its_connections_open_loses_its_seat, set_up, tear_down),
        cmocka_unit_test_setup_teardown(who_has_lost_its_identity_learns_that_it_was_removed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(no_other_stranger_without_an_identity_is_taken, set_up, tear_down),
        cmocka_unit_test_teardown(who_has_lost_its_identity_executes_its_log_at_the_level_of_the_group, tear_down),
        cmocka_unit_test_teardown(who_has_lost_its_disk_supposes_no_level, tear_down),
        cmocka_unit_test_setup_teardown(what_would_weaken_the_group_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_number_that_is_taken_or_a_list_too_long_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_gateway_keeps_its_number_and_the_answers_that_it_compares, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_learner_beyond_the_last_seat_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(one_member_makes_a_plan_only_where_none_lies, set_up, tear_down),
    };
    int failed = 0;
    for (const char *const *name = (const char *[]){"raft", "paxos", "pbft", NULL}; *name != NULL; name++)
        failed += cmocka_run_group_tests_name(protocol_name = *name, tests, NULL, NULL);
    return failed;
}
