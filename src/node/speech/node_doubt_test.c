/* Waiters that are gone swallow nothing, though the push is handed in before anything else could be said of them. */
#include "node/speech/speech_internal.h"
#include "testing/node_testing.h"
#include "protocol/consensus/raft/raft.h"
#include "protocol/registry.h"
#include "service/kv/kv_test.h"

enum { WAITER = 1, PUSHER }; /* cookies, and the waiter's connection */

static struct bench *bench;
static uint32_t leader, follower, third;

static struct node *node_of(uint32_t id)
{
    return bench_machine(bench, id)->node;
}

static int set_up(void **state)
{
    (void)state;
    bench = bench_create(3, protocol_find("raft"), &kv_service);
    for (uint32_t id = 1; id <= 3; id++)
        bench_machine(bench, id)->options.seed = id; /* else two that start together split their votes for ever */
    for (uint32_t id = 1; id <= 3; id++)
        assert_int_equal(machine_start(bench_machine(bench, id), true), 0);
    for (uint32_t id = 1; id <= 3; id++)
        bench_connect(bench, id, id % 3 + 1);
    bench_advance(bench, 3 * NS_PER_S);
    leader = node_member_of(node_of(1), BENCH_GROUP)->orderer;
    follower = leader % 3 + 1;
    third = follower % 3 + 1;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    bench_free(bench);
    return 0;
}

static void wait_at(uint32_t id)
{
    struct buffer command = {.heap = node_of(id)->heap};
    kv_test_encode(&command, "BLPOP k 0");
    assert_true(node_request_tied(node_of(id), BENCH_GROUP, WAITER, buffer_span(&command), WAITER));
    buffer_free(&command);
    bench_settle(bench);
    bench_advance(bench, NS_PER_S);
}

/* Answers whether the element is in the list when all is over. */
static bool pushed_stays(uint32_t id)
{
    kv_test_encode(node_request_begin(node_of(id), BENCH_GROUP, false), "RPUSH k x");
    node_request_commit(node_of(id), BENCH_GROUP, false, PUSHER);
    bench_settle(bench);
    bench_advance(bench, 6 * NS_PER_S);
    assert_string_equal(machine_answer(bench_machine(bench, id), PUSHER)->text, ":1\r\n");
    return kv_service.item_count(node_service(node_of(id), BENCH_GROUP)) == 1;
}

static void assert_served(uint32_t id)
{
    const struct bench_answer *answer = machine_answer(bench_machine(bench, id), WAITER);
    assert_string_equal(answer != NULL ? answer->text : "", "*2\r\n$1\r\nk\r\n$1\r\nx\r\n");
}

static void without_waiters_there_is_no_ledger(void **state)
{
    (void)state;
    assert_true(pushed_stays(follower));
    assert_int_equal(speech_of(node_member_of(node_of(leader), BENCH_GROUP))->ledger.count, 0);
}

static void a_connection_that_has_ended(void **state)
{
    (void)state;
    wait_at(follower);
    node_untie(node_of(follower), WAITER);
    assert_true(pushed_stays(follower));
}

static void a_follower_that_has_died(void **state)
{
    (void)state;
    wait_at(follower);
    machine_stop(bench_machine(bench, follower));
    assert_true(pushed_stays(third));
}

static void a_leader_that_has_died_before_another_waiter(void **state)
{
    (void)state;
    wait_at(leader);
    wait_at(follower);
    machine_stop(bench_machine(bench, leader));
    assert_false(pushed_stays(third));
    assert_served(follower);
}

static void a_node_that_stays_down_when_the_others_start_again(void **state)
{
    (void)state;
    wait_at(3);
    for (uint32_t id = 1; id <= 3; id++)
        machine_stop(bench_machine(bench, id));
    for (uint32_t id = 1; id <= 2; id++)
        assert_int_equal(machine_start(bench_machine(bench, id), false), 0);
    bench_connect(bench, 1, 2);
    assert_true(pushed_stays(1));
}

static void a_node_that_is_doubted_wrongly_loses_nothing(void **state)
{
    (void)state;
    wait_at(follower);
    wait_at(leader);
    node_peer_lost(node_of(third), follower);
    node_peer_lost(node_of(follower), third);
    assert_false(pushed_stays(third));
    assert_served(follower);
    uint64_t updates = node_of(leader)->counters.updates;
    bench_advance(bench, 3 * NS_PER_S);
    assert_int_equal(node_of(leader)->counters.updates, updates);
}

static bool is_request_of_follower(struct bench *lossy, const struct header *header)
{
    (void)lossy;
    return header->sender == follower && header->group == BENCH_GROUP && header->slot == 0 &&
           header->type == RAFT_FORWARD;
}

/* As one does that takes long to catch up, or whose log is full. */
static void a_node_that_is_back_and_says_nothing_holds_up_no_line(void **state)
{
    (void)state;
    wait_at(follower);
    wait_at(third);
    machine_stop(bench_machine(bench, follower));
    bench->lose = is_request_of_follower;
    assert_int_equal(machine_start(bench_machine(bench, follower), false), 0);
    bench_connect(bench, follower, leader);
    bench_connect(bench, follower, third);
    assert_false(pushed_stays(leader));
    assert_served(third);
}

static unsigned notices_before_answer;

static void noticed(void *context, const struct notices *notices, uint32_t origin, uint64_t cookie)
{
    (void)origin, (void)cookie;
    notices_before_answer += notices->list.size > 0 && machine_answer(context, WAITER) == NULL;
}

static void a_later_reply_comes_behind_the_notices(void **state)
{
    (void)state;
    wait_at(follower);
    struct node_door door = machine_door(bench_machine(bench, follower));
    door.noticed = noticed;
    door.notices_wanted = WANTS_KEYS;
    node_set_door(node_of(follower), &door);
    assert_false(pushed_stays(third));
    assert_served(follower);
    assert_int_equal(notices_before_answer, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(without_waiters_there_is_no_ledger, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_connection_that_has_ended, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_follower_that_has_died, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_leader_that_has_died_before_another_waiter, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_node_that_stays_down_when_the_others_start_again, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_node_that_is_doubted_wrongly_loses_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_node_that_is_back_and_says_nothing_holds_up_no_line, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_later_reply_comes_behind_the_notices, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
