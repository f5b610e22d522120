/* What runs of a desk do not judge: that nobody is given up without need, and whose words count. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "node/speech/speech_internal.h"
#include "testing/node_testing.h"
#include "protocol/registry.h"
#include "lessons/desk/desk.h"

static struct member *member_of(struct bench *bench, uint32_t id)
{
    return node_member_of(bench_machine(bench, id)->node, BENCH_GROUP);
}

static int set_up(void **state)
{
    struct bench *bench = *state = bench_create(3, protocol_find("raft"), &desk_service);
    for (uint32_t id = 1; id <= 3; id++)
        assert_int_equal(machine_start(bench_machine(bench, id), true), 0);
    for (uint32_t id = 1; id <= 3; id++)
        bench_connect(bench, id, id % 3 + 1);
    bench_advance(bench, 3 * NS_PER_S);
    return 0;
}

static int tear_down(void **state)
{
    bench_free(*state);
    return 0;
}

/* Changes whenever a node leaves the view or enters it. */
static uint64_t view_of(struct bench *bench)
{
    const struct ledger *ledger = &speech_of(member_of(bench, 1))->ledger;
    assert_int_equal(ledger->count, 3);
    return ledger_digest(ledger, 0);
}

static void a_leader_that_stood_still_gives_nobody_up(void **state)
{
    struct bench *bench = *state;
    uint64_t view = view_of(bench);
    bench->now_ns += 5 * NS_PER_S;
    machine_settle(bench_machine(bench, member_of(bench, 1)->orderer));
    bench_advance(bench, 3 * NS_PER_S);
    assert_int_equal(view_of(bench), view);
}

static void only_members_of_a_group_carry_its_calls(void **state)
{
    struct bench *bench = *state;
    struct member *member = member_of(bench, 1);
    const struct node_word call = {.group = BENCH_GROUP, .op = OP_CALL, .who = BENCH_GROUP, .number = 1};
    node_word_carried(member->node, 9, &call);
    bench_advance(bench, NS_PER_S);
    assert_null(ledger_find(&speech_of(member)->ledger, ROW_CALLER, BENCH_GROUP, 0));
    node_word_carried(member->node, 2, &call);
    bench_advance(bench, NS_PER_S);
    assert_non_null(ledger_find(&speech_of(member)->ledger, ROW_CALLER, BENCH_GROUP, 0));
}

/* Node 1's member, which from now on takes its group for one with a liar. It is not stepped any more. */
static struct member *doubting(struct bench *bench)
{
    bench_machine(bench, 1)->spec.protocol = protocol_find("pbft");
    bench_machine(bench, 1)->spec.k = 1;
    return member_of(bench, 1);
}

static bool believed(struct member *member, uint32_t from, int64_t second, const char *text)
{
    const struct delivery delivery = {.origin = from, .index = (uint64_t)second, .time_ns = second * NS_PER_S};
    speech_of(member)->delivery = &delivery;
    bool believes = member_believes(member, &(struct word){.op = OP_ANSWER, .bytes = span_string(text)});
    speech_of(member)->delivery = NULL;
    return believes;
}

static void two_must_say_the_same_at_about_one_time(void **state)
{
    struct member *member = doubting(*state);
    assert_false(believed(member, 1, 1, "a"));
    assert_false(believed(member, 1, 2, "a"));
    assert_false(believed(member, 2, 3, "b"));
    assert_false(believed(member, 2, 60, "a"));
    assert_true(believed(member, 3, 61, "a"));
}

static void a_level_that_a_liar_makes_up_stops_nobody(void **state)
{
    static const uint8_t argument[] = {4, 0, 0, 0, 99, 0, 0, 0};
    struct member *member = doubting(*state);
    const struct command command = {.op = OP_LEVEL, .argc = 1, .arguments = {argument, sizeof argument}};
    member_execute(member, &(struct delivery){.origin = 1, .command = command});
    assert_null(node_failure(member->node));
    assert_int_equal(member_level(member), LEVEL_NEWEST);
}

static bool odd_clients_wait(void *context, uint64_t cookie)
{
    (void)context;
    return cookie % 2 == 1;
}

/* The second of three requests fails in an outage, and the third takes its number. */
static void a_node_speaks_again_after_its_requests_were_renumbered(void **state)
{
    struct bench *bench = *state = bench_create(3, protocol_find("paxos"), &tally_service);
    struct machine *machine = bench_machine(bench, 1);
    const struct word word = {.op = OP_READY};
    for (uint32_t id = 1; id <= 3; id++)
        assert_int_equal(machine_start(bench_machine(bench, id), true), 0);
    struct node_door door = machine_door(machine);
    door.waits = odd_clients_wait;
    node_set_door(machine->node, &door);
    struct member *member = member_of(bench, 1);
    uint64_t first = member->lanes[0].next_number;
    for (uint64_t cookie = 1; cookie <= 3; cookie++)
        machine_request(machine, false, TALLY_ADD, 1, cookie);
    bench_advance(bench, 6 * NS_PER_S);
    assert_int_equal(member->lanes[0].next_number, first + 2);
    assert_false(member_say(member, &word, NODE_COOKIE_OWN));

    for (uint32_t id = 1; id <= 3; id++)
        bench_connect(bench, id, id % 3 + 1);
    bench_advance(bench, 3 * NS_PER_S);
    assert_int_equal(machine_tally(machine)->total, 2);
    assert_int_equal(member->lanes[0].first_incomplete, first + 2);
    assert_true(member_say(member, &word, NODE_COOKIE_OWN));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_leader_that_stood_still_gives_nobody_up, set_up, tear_down),
        cmocka_unit_test_setup_teardown(only_members_of_a_group_carry_its_calls, set_up, tear_down),
        cmocka_unit_test_setup_teardown(two_must_say_the_same_at_about_one_time, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_level_that_a_liar_makes_up_stops_nobody, set_up, tear_down),
        cmocka_unit_test_teardown(a_node_speaks_again_after_its_requests_were_renumbered, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
