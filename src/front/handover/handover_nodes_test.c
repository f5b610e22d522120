/* A node hands over while its clients hold locks or wait in a shard, at three whole nodes. */
#include "front/handover/handover.h"
#include "front/listen/listen_nodes_test.h"

enum { SHARD = 1 };

static void lock_at_third(uint32_t copies)
{
    struct connection *holder = connect_to(3);
    split_first();
    pass(3000);
    plan(SHARD, copies);
    pass(3000);
    assert_int_equal(node_hosts(node_at(3), SHARD), copies == NODES);
    ask(holder, "LOCK.ACQUIRE job TTL 600000", ":*");
    ask(writer, "LOCK.INFO job", "* node :3 *");
}

static void restart_third(void)
{
    stop(3);
    pass(5000);
    start(3, false);
    join_third();
}

static void expect_lock_to_outlast_handover(uint32_t copies)
{
    lock_at_third(copies);
    handover_leave(fronts[3]);
    pass(100);
    assert_true(handover_rests(fronts[3]));
    restart_third();
    ask(writer, "LOCK.ACQUIRE job TTL 1000", "\\*-1");
}

static void a_lock_outlasts_the_handover_of_a_member(void **state)
{
    (void)state;
    expect_lock_to_outlast_handover(3);
}

static void and_that_of_a_node_without_a_copy(void **state)
{
    (void)state;
    expect_lock_to_outlast_handover(2);
}

static void but_not_its_crash(void **state)
{
    (void)state;
    lock_at_third(2);
    restart_third();
    ask(writer, "LOCK.ACQUIRE job TTL 1000", ":*");
}

static bool is_of_shard(struct bench *network, const struct header *header)
{
    return header->group == SHARD && network->receiver == 3;
}

static void a_shard_that_does_not_answer_is_given_up(void **state)
{
    (void)state;
    lock_at_third(2);
    bench->lose = is_of_shard;
    handover_leave(fronts[3]);
    pass(100);
    assert_false(handover_rests(fronts[3]));
    pass(node_request_timeout_ns(node_at(3)) / NS_PER_MS);
    assert_true(handover_rests(fronts[3]));
}

static void a_reader_keeps_its_positions_at_a_node_without_a_copy(void **state)
{
    (void)state;
    struct connection *reader = connect_to(3);
    split_first();
    pass(3000);
    plan(SHARD, 2);
    pass(3000);
    ask(writer, "XADD {s}1 5-5 f v", "$3 5-5");
    ask(reader, "XREAD BLOCK 0 STREAMS {s}1 {s}2 {s}3 $ 7-7 +", "");
    handover_leave(fronts[3]);
    pass(100);
    assert_true(handover_rests(fronts[3]));
    assert_false(reader->broken);
    struct span again = span_from(buffer_span(&reader->parser.rest), reader->parser.rest_at);
    assert_true(front_glob(span_string("*{s}3\r\n$3\r\n5-5\r\n$3\r\n7-7\r\n$3\r\n0-0\r\n"), again));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_lock_outlasts_the_handover_of_a_member),
        TEST(and_that_of_a_node_without_a_copy),
        TEST(but_not_its_crash),
        TEST(a_shard_that_does_not_answer_is_given_up),
        TEST(a_reader_keeps_its_positions_at_a_node_without_a_copy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
