/* Steps of blind writes, in two shards that both own all slots. */
#include "base/key_slot.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/tx/tx_test.h"

enum { PREPARE = TX_FIRST | TX_PREPARE, DECIDE = TX_FIRST | TX_DECIDE };

static struct group home, away;

static void join_as_shard(struct group *group, uint32_t number, struct kv_test *test)
{
    group_join(group, number, test);
    test->kv->shard.has_range = true;
    test->kv->shard.end_slot = SLOT_COUNT;
    kv_shard_store(test->kv);
}

static int set_up(void **state)
{
    (void)state;
    join_as_shard(&home, HOME, kv_test_start());
    join_as_shard(&away, AWAY, kv_test_start());
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    kv_test_free(home.test);
    kv_test_free(away.test);
    return 0;
}

static void test_a_group_that_is_no_shard_has_them_from_level_10_on(void **state)
{
    (void)state;
    away.test->kv->shard.has_range = false;
    kv_shard_store(away.test->kv);
    away.test->level = LEVEL_SHARDS - 1;
    expect_step(&away, "SET a 1", "+OK|", .id = 1, .flags = PREPARE);
    assert_int_equal(away.test->kv->tx.blind.count, 0);
    away.test->level = LEVEL_SHARDS;
    expect_step(&away, "SET b 1", "+OK|", .id = 2, .flags = PREPARE);
    assert_int_equal(away.test->kv->tx.blind.count, 1);
}

static void test_they_take_effect_at_the_commit_also_after_a_restart(void **state)
{
    (void)state;
    expect(away.test, "RPUSH list x", ":1|");
    expect(away.test, "SET lasting old EX 100", "+OK|");
    expect_step(&away,
                "SET a 1;MSET list 2;SET a 3;SET lasting 4;SET ex 5 ex 9;SET px 6 PX 900;SETEX s 9 7;PSETEX p 9 8",
                "+OK|+OK|+OK|+OK|+OK|+OK|+OK|+OK|", .id = 1, .flags = PREPARE);
    assert_int_equal(away.test->kv->tx.blind.count, 7);
    group_restart(&away);
    kv_test_pass(away.test, 100);
    expect(away.test, "GET a", SERVICE_DEFERRED);
    expect(away.test, "DEL p", SERVICE_DEFERRED);
    expect(away.test, "GET other", "_|");
    assert_true(tx_holds_prefix(away.test->kv, span_string("las")));
    assert_false(tx_holds_prefix(away.test->kv, span_string("lass")));
    tell(&away, 1, TX_COMMIT);
    expect(away.test, "MGET a list lasting ex px s p", "*7|$1|3|$1|2|$1|4|$1|5|$1|6|$1|7|_|");
    expect(away.test, "PTTL lasting", ":-1|");
    expect(away.test, "PTTL ex", ":8900|");
    expect(away.test, "PTTL px", ":800|");
    expect(away.test, "PTTL s", ":8900|");
    assert_false(away.test->kv->tx.busy);
}

static void test_an_abort_leaves_nothing(void **state)
{
    (void)state;
    expect(away.test, "SET a old", "+OK|");
    const uint64_t bytes = away.test->kv->bytes;
    expect_step(&away, "SET a new;SET b new", "+OK|+OK|", .id = 1, .flags = PREPARE);
    tell(&away, 1, TX_ABORT);
    expect(away.test, "MGET a b", "*2|$3|old|_|");
    assert_int_equal(away.test->kv->bytes, bytes);
    assert_null(away.test->kv->tx.blind.places);
}

static void test_the_home_executes_them_at_once_and_keeps_the_decision(void **state)
{
    (void)state;
    home.test->flags = 3;
    expect_step(&home, "SET a new", "+OK|", .id = 1, .flags = DECIDE, .with_away = true);
    expect(home.test, "GET a", "$3|new|");
    home.test->flags = 0;
    expect(home.test, "GET a", "_|");
    group_pass(&home, TX_SWEEP_MS);
    assert_true(home.call.size > 0);
}

static void test_their_locks_and_those_of_other_steps_exclude_each_other(void **state)
{
    (void)state;
    expect_step(&away, "SET a 1", "+OK|", .id = 1, .flags = PREPARE);
    expect_step(&away, "INCR b", ":1|", .id = 2, .flags = PREPARE);
    static const char *const steps[] = {"SET c 1;SET a 2", "SET c 1;SET b 2", "INCR a", "GET a"};
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++)
        assert_string_equal(run_step(&away, (struct step){.id = 3, .flags = PREPARE}, steps[i]), SERVICE_DEFERRED);
    expect(away.test, "GET c", "_|");
}

static void test_steps_that_queue_wait_for_each_other_whatever_their_keys(void **state)
{
    (void)state;
    expect_step(&away, "SET a 1", "+OK|", .id = 1, .flags = PREPARE | TX_QUEUES);
    assert_string_equal(run_step(&away, (struct step){.id = 2, .flags = PREPARE | TX_QUEUES}, "INCR b"),
                        SERVICE_DEFERRED);
    expect_step(&away, "SET c 1", "+OK|", .id = 3, .flags = PREPARE);
    tell(&away, 1, TX_COMMIT);
    expect_step(&away, "INCR b", ":1|", .id = 2, .flags = PREPARE | TX_QUEUES);
}

static void test_other_commands_and_wrong_ones_get_their_own_answers(void **state)
{
    (void)state;
    expect_step(&home, "SET a 1;SET a 2 NX", "+OK|_|", .id = 1, .flags = DECIDE);
    expect_step(&home, "SET a 2 IFEQ 7", "_|", .id = 2, .flags = DECIDE);
    expect_step(&home, "SET a 2 EX 0", "-ERR invalid expire time in 'set' command|", .id = 3, .flags = DECIDE);
    expect(home.test, "GET a", "$1|1|");
}

static void test_they_keep_the_limit_of_the_data(void **state)
{
    (void)state;
    char line[128];
    kv_test_free(home.test);
    join_as_shard(&home, HOME, kv_test_new(16 << 20, 64 << 10));
    const char *answer = "";
    for (uint32_t id = 1; id < 1000 && strstr(answer, "OOM") == NULL; id++) {
        snprintf(line, sizeof line, "SET %u %0100d", id, 0);
        answer = run_step(&home, (struct step){.id = id, .flags = DECIDE}, line);
    }
    assert_non_null(strstr(answer, "OOM"));
    assert_in_range(home.test->kv->bytes, 60 << 10, 64 << 10);
}

static void test_a_part_releases_its_own_keys_only(void **state)
{
    (void)state;
    enum { PARTS = 61, KEYS = 8 };
    char line[256];
    bool ended[PARTS] = {0};
    for (uint32_t part = 0; part < PARTS; part++) {
        for (int key = 0, size = 0; key < KEYS; key++)
            size += snprintf(line + size, sizeof line - (size_t)size, "SET %u:%d v;", part, key);
        assert_int_equal(run_step(&away, (struct step){.id = 1 + part, .flags = PREPARE}, line)[0], '*');
    }
    for (uint32_t turn = 0; turn < PARTS; turn++) {
        ended[turn * 7 % PARTS] = true;
        tell(&away, 1 + turn * 7 % PARTS, TX_COMMIT);
        for (uint32_t key = 0; key < PARTS * KEYS; key++) {
            snprintf(line, sizeof line, "%u:%u", key / KEYS, key % KEYS);
            assert_int_equal(tx_holds_key(away.test->kv, span_string(line)), !ended[key / KEYS]);
        }
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_group_that_is_no_shard_has_them_from_level_10_on),
        TEST(test_they_take_effect_at_the_commit_also_after_a_restart),
        TEST(test_an_abort_leaves_nothing),
        TEST(test_the_home_executes_them_at_once_and_keeps_the_decision),
        TEST(test_their_locks_and_those_of_other_steps_exclude_each_other),
        TEST(test_steps_that_queue_wait_for_each_other_whatever_their_keys),
        TEST(test_other_commands_and_wrong_ones_get_their_own_answers),
        TEST(test_they_keep_the_limit_of_the_data),
        TEST(test_a_part_releases_its_own_keys_only),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
