/* Successions of the smallest clusters, very many of them, and with the largest commands. */
#include "node/succession/succession_testing.h"

static void found_alone_and_admit(uint32_t last)
{
    prepare(1);
    found();
    add(1, 3);
    for (uint32_t id = 2; id <= last; id++)
        join(id);
}

static void succeed(uint32_t at, const struct member_plan *plan)
{
    uint32_t instance = member_at(at)->spec->instance;
    if (!node_plan(node_at(at), plan, COOKIE_OF_PLANS, why))
        fail_msg("%s", why);
    for (uint32_t i = 0; i < 50 && member_at(at)->spec->instance == instance; i++)
        pass(100);
    assert_int_equal(member_at(at)->spec->instance, instance + 1);
}

static void instances_outlast_the_tags_of_records_and_take_no_memory(void **state)
{
    (void)state;
    size_t used = 0;
    found_alone_and_admit(2);
    for (uint32_t instance = 1; instance <= RECORD_SLOT_OWN + 2; instance++) {
        succeed(2 - instance % 2, PLAN(MEMBERS(1 + instance % 2)));
        if (instance == 100)
            used = heap_used(node_at(1)->heap);
        if (instance == 250)
            assert_in_range(heap_used(node_at(1)->heap), 0, used + (64 << 10));
        if (instance < RECORD_SLOT_OWN - 1)
            continue;
        add(1, 1);
        restart_all();
        assert_votes(1 + instance % 2, instance);
    }
}

/* Its options still say that it is alone. */
static void founder_comes_back_without(const char *files, const char *more)
{
    found_alone_and_admit(4);
    succeed(1, PLAN(MEMBERS(1, 2, 3, 4), .first = 2));
    add(2, 70);
    machine_stop(bench_machine(bench, 1));
    add(2, 1);
    lose_files(1, files);
    lose_files(1, more);
    start(1, false);
    pass(3000);
    add(1, 1);
    pass(1000);
    assert_votes(1, 1);
}

static void a_single_founder_loses_its_note(void **state)
{
    (void)state;
    founder_comes_back_without("groups", "groups");
}

static void a_single_founder_loses_its_note_and_its_log(void **state)
{
    (void)state;
    founder_comes_back_without("groups", "log");
}

static void a_single_founder_loses_its_checkpoints(void **state)
{
    (void)state;
    founder_comes_back_without("checkpoint", "checkpoint");
}

static void the_last_one_left_is_a_cluster_of_one(void **state)
{
    (void)state;
    found_alone_and_admit(2);
    succeed(1, PLAN(MEMBERS(2)));
    machine_stop(bench_machine(bench, 1));
    pass(6000);
    for (uint32_t round = 0; round < 4; round++) {
        machine_crash(bench_machine(bench, 2));
        lose_files(2, round % 2 == 1 ? "groups" : "none");
        start(2, false);
        pass(1000);
        assert_true(node_is_alone(node_at(2)));
        add(2, 20);
    }
}

static void a_learner_takes_a_large_state_and_the_largest_command(void **state)
{
    enum { COMMAND_BYTES = 2 << 20 };
    static const uint8_t value[COMMAND_BYTES - 64];
    (void)state;
    prepare(1);
    for (struct machine *machine = bench->machines; machine < bench->machines + NODES; machine++) {
        machine->spec.tuning.command_bytes_max = COMMAND_BYTES;
        machine->spec.tuning.append_bytes_max = 64 << 10;
        machine->options.peer_output_bytes_max = COMMAND_BYTES / 2;
    }
    found();
    machine_request(bench_machine(bench, 1), false, TALLY_GROW, 1 << 20, COOKIE_OF_PLANS);
    add(1, 40);
    join(2);
    struct buffer *out = node_request_begin(node_at(2), BENCH_GROUP, false);
    size_t at = command_begin(out, TALLY_ADD, 0, 2);
    assert_true(command_argument(out, span_string("1")) && command_argument(out, span_of(value, sizeof value)));
    command_end(out, at);
    node_request_commit(node_at(2), BENCH_GROUP, false, ++total);
    succeed(1, PLAN(MEMBERS(2)));
    assert_int_equal(machine_answer(bench_machine(bench, 2), total)->kind, ANSWER_VALUE);
    restart_all();
    assert_votes(2, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(instances_outlast_the_tags_of_records_and_take_no_memory, tear_down),
        cmocka_unit_test_teardown(a_single_founder_loses_its_note, tear_down),
        cmocka_unit_test_teardown(a_single_founder_loses_its_note_and_its_log, tear_down),
        cmocka_unit_test_teardown(a_single_founder_loses_its_checkpoints, tear_down),
        cmocka_unit_test_teardown(the_last_one_left_is_a_cluster_of_one, tear_down),
        cmocka_unit_test_teardown(a_learner_takes_a_large_state_and_the_largest_command, tear_down),
    };
    int failed = 0;
    for (const char *const *name = (const char *[]){"raft", "paxos", "pbft", NULL}; *name != NULL; name++)
        failed += cmocka_run_group_tests_name(protocol_name = *name, tests, NULL, NULL);
    return failed;
}
