/* The prefixes that the balancer keeps together by itself, at three whole nodes. */
#include "front/resp/groups/groups_nodes_test.h"
#include "node/node_prefixes.h"
#include "service/directory/directory_transfers.h"

enum { STEP_MS = 100, PATIENCE_S = 12 };

static const char MAIL[] = "LMOVE bull:mail:wait bull:mail:active LEFT LEFT",
                  VIDEO[] = "EVAL return(redis.call([[EXISTS]],KEYS[1],KEYS[2])) 2 bull:video:wait bull:video:active",
                  BOTH[] = "LMOVE bull:mail:wait bull:video:wait LEFT LEFT",
                  RQ[] = "MULTI;HSET rq:job:1234 a b;SADD rq:queue:x 1234;SADD rq:queues x;EXEC";

static struct connection *admin, *worker;

static void found_sharded(void)
{
    prepare(0);
    for (uint32_t id = 1; id <= NODES; id++) {
        bench_machine(bench, id)->options.seed = id;
        bench_machine(bench, id)->options.groups_max = 10;
    }
    start_and_join(true);
    make_shard();
    admin = connect_to(1);
    worker = connect_to(2);
    ask(admin, "SHARD.SPLIT INTO 4", "+OK");
    pass(6000);
    ask(admin, "SHARD.SET together-after-ms 3000", "+OK");
}

/* Sends each of two requests, which may be NULL, a few times a second. */
static void work(int seconds, const char *one, const char *other)
{
    for (int64_t end_ns = bench->now_ns + seconds * NS_PER_S; bench->now_ns < end_ns;) {
        for (int i = 0; i < 2 && connection_unanswered(worker) == 0 && (i == 0 ? one : other) != NULL; i++) {
            send_to(worker, i == 0 ? one : other);
            pass(STEP_MS);
            connection_output_sent(worker, connection_output(worker).size);
        }
        pass(STEP_MS);
    }
}

static bool is_together(const char *text)
{
    const struct key_prefix prefix = key_prefix_of(span_string(text));
    const struct directory_group *shard = directory_prefix_shard(node_directory(node_at(1)), &prefix);
    return shard != NULL && shard->shard.end_slot == SLOT_COUNT;
}

static void expect_prefixes(uint32_t count)
{
    assert_int_equal(node_directory(node_at(1))->claims.count, count);
}

static void expect_verdict(const char *text, enum prefix_verdict verdict, uint32_t releases)
{
    const struct key_prefix prefix = key_prefix_of(span_string(text));
    struct prefix_note note;
    assert_true(node_prefix_note(node_at(1), &prefix, &note));
    assert_int_equal(note.verdict, verdict);
    assert_int_equal(note.releases, releases);
    assert_int_equal(is_together(text), verdict == PREFIX_KEPT);
}

static void each_queue_gets_a_shard_until_a_shorter_prefix_is_used(void **)
{
    found_sharded();
    work(PATIENCE_S, MAIL, VIDEO);
    expect_verdict("bull:mail:", PREFIX_KEPT, 0);
    expect_verdict("bull:video:", PREFIX_KEPT, 0);
    work(2 * PATIENCE_S, BOTH, MAIL);
    expect_verdict("bull:", PREFIX_KEPT, 0);
    expect_prefixes(1);
}

static void a_burst_or_a_paused_balancer_moves_nothing(void **)
{
    found_sharded();
    work(1, RQ, NULL);
    pass(4000);
    ask(admin, "SHARD.PAUSE", "+OK");
    work(PATIENCE_S / 2, RQ, NULL);
    ask(admin, "SHARD.SET together-after-ms 0;SHARD.RESUME", "+OK +OK");
    work(PATIENCE_S / 2, RQ, NULL);
    expect_prefixes(0);
    ask(admin, "SHARD.SET together-after-ms 3000", "+OK");
    work(PATIENCE_S, RQ, NULL);
    expect_verdict("rq:", PREFIX_KEPT, 0);
    ask(admin, "SHARD.PAUSE;SHARD.SET merge-after-ms 1000", "+OK +OK");
    pass(4000);
    assert_true(is_together("rq:"));
}

static void an_unused_prefix_is_spread_and_stays_longer_the_next_time(void **)
{
    found_sharded();
    ask(admin, "SHARD.SET merge-after-ms 12000", "+OK");
    work(3 * PATIENCE_S, RQ, NULL);
    expect_verdict("rq:", PREFIX_KEPT, 0);
    work(20, "HGET rq:job:1234 a", "SADD rq:queues y");
    expect_verdict("rq:", PREFIX_UNUSED, 1);
    work(PATIENCE_S, RQ, NULL);
    pass(16000);
    expect_verdict("rq:", PREFIX_KEPT, 1);
    ask(admin, "SCARD rq:queues", ":2");
}

static void a_large_prefix_is_spread_or_left_so(void **)
{
    found_sharded();
    ask(admin, "SHARD.SET split-bytes 1mb;SETRANGE bull:mail:log 600000 x", "+OK :600001");
    work(PATIENCE_S, MAIL, RQ);
    expect_verdict("bull:mail:", PREFIX_LARGE, 0);
    expect_verdict("rq:", PREFIX_KEPT, 0);
    ask(admin, "DEL bull:mail:log;SETRANGE rq:a 600000 x;SETRANGE rq:b 600000 x", ":1 :600001 :600001");
    work(2 * PATIENCE_S, MAIL, RQ);
    expect_verdict("bull:mail:", PREFIX_KEPT, 0);
    ask(admin, "DEL rq:a rq:b", ":2");
    work(PATIENCE_S, RQ, NULL);
    expect_verdict("rq:", PREFIX_LARGE, 1); /* it rests */
    work(3 * PATIENCE_S, RQ, NULL);
    expect_verdict("rq:", PREFIX_KEPT, 1);
}

static void the_operator_has_the_last_word(void **)
{
    found_sharded();
    work(PATIENCE_S, MAIL, RQ);
    ask(admin, "SHARD.APART rq:;SHARD.TOGETHER bull:;SHARD.SET merge-after-ms 1000", "+OK +OK +OK");
    work(2 * PATIENCE_S, RQ, NULL);
    expect_verdict("rq:", PREFIX_APART, 0);
    assert_true(is_together("bull:"));
    expect_prefixes(1);
    ask(admin, "SHARD.APART bull:", "+OK");
    work(PATIENCE_S, MAIL, VIDEO);
    expect_prefixes(0);
}

static void a_new_balancer_goes_on_from_the_notes(void **)
{
    found_sharded();
    work(PATIENCE_S, RQ, NULL);
    uint32_t next = node_group_leader(node_at(1), 0) % NODES + 1;
    char why[NODE_WHY_SIZE];
    assert_true(node_plan(
        node_at(1),
        &(struct member_plan){.k = PLAN_K_KEPT, .first = next, .stay = true, .member_count = 3, .members = {1, 2, 3}},
        UNHEARD, why));
    ask(admin, "SHARD.SET merge-after-ms 15000", "+OK");
    work(PATIENCE_S, MAIL, NULL);
    assert_int_equal(node_group_leader(node_at(1), 0), next);
    expect_verdict("bull:mail:", PREFIX_KEPT, 0);
    expect_verdict("rq:", PREFIX_KEPT, 0);
    work(PATIENCE_S, MAIL, NULL);
    expect_verdict("rq:", PREFIX_UNUSED, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(each_queue_gets_a_shard_until_a_shorter_prefix_is_used, tear_down),
        cmocka_unit_test_teardown(a_burst_or_a_paused_balancer_moves_nothing, tear_down),
        cmocka_unit_test_teardown(an_unused_prefix_is_spread_and_stays_longer_the_next_time, tear_down),
        cmocka_unit_test_teardown(a_large_prefix_is_spread_or_left_so, tear_down),
        cmocka_unit_test_teardown(the_operator_has_the_last_word, tear_down),
        cmocka_unit_test_teardown(a_new_balancer_goes_on_from_the_notes, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
