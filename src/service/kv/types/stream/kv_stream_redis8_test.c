/* What comparing with Redis 8.8 cannot show of its stream commands: time, blocked clients, memory and work. */
#include "base/test_seed.h"
#include "service/kv/types/stream/kv_stream_call.h"
#include "service/kv/wait/kv_wait_test.h"

#define CLAIMED(ms, idle, deliveries) "*4|$3|" #ms "-0|*2|$1|f|$1|v|:" #idle "|:" #deliveries "|"
#define OF_S(count, entries) "*1|*2|$1|s|*" #count "|" entries
#define expect_part(test, line, part) assert_non_null(strstr(kv_test_run(test, line), part))

static const char *run_with(struct kv_test *t, const char *format, unsigned number)
{
    char line[128];
    const char *mark = strchr(format, '#');
    snprintf(line, sizeof line, "%.*s%u%s", (int)(mark - format), format, number, mark + 1);
    return kv_test_run(t, line);
}

/* With a stream s of the entries 1-0 to `count`-0, all of them pending with the consumer a of the group g. */
static struct kv_test *start_with(unsigned count)
{
    struct kv_test *t = kv_test_start();
    expect(t, "XGROUP CREATE s g 0 MKSTREAM", "+OK|");
    for (unsigned ms = 1; ms <= count; ms++)
        assert_int_equal(run_with(t, "XADD s # f v", ms)[0], '$');
    (void)kv_test_run(t, "XREADGROUP GROUP g a STREAMS s >");
    return t;
}

static void pass_until_tick(struct kv_test *t, int64_t expected_ms)
{
    assert_int_equal(t->tick_at_ns, t->now_ns + expected_ms * NS_PER_MS);
    kv_test_pass(t, expected_ms);
    kv_test_tick(t);
}

static void test_claims_take_released_entries_and_then_the_oldest(void **state)
{
    (void)state;
    struct kv_test *t = start_with(4);
    kv_test_pass(t, 10);
    expect(t, "XCLAIM s g a 0 1 JUSTID", "*1|$3|1-0|");
    expect(t, "XNACK s g SILENT IDS 3 4 9 3", ":2|");
    kv_test_pass(t, 10);
    expect(t, "XREADGROUP GROUP g b CLAIM 15 STREAMS s >",
           OF_S(3, CLAIMED(4, 1700000000020, 0) CLAIMED(3, 1700000000020, 0) CLAIMED(2, 20, 1)));
    expect(t, "XREADGROUP GROUP g b CLAIM 11 STREAMS s >", "*-1|");
    expect(t, "XADD s 5 f v", "$3|5-0|");
    expect(t, "XREADGROUP GROUP g c CLAIM 10 STREAMS s >", OF_S(2, CLAIMED(1, 10, 1) CLAIMED(5, 0, 0)));
    kv_test_free(t);
}

static void test_a_blocked_claim_wakes_when_an_entry_is_idle(void **state)
{
    (void)state;
    struct kv_test *t = start_with(2);
    struct kv_waiters clients;
    struct buffer checkpoint = {.heap = t->other};
    kv_waiters_join(&clients, t);
    kv_waiters_ask(&clients, 1, "XREADGROUP GROUP g b BLOCK 0 CLAIM 100 COUNT 1 STREAMS s >");
    kv_waiters_ask(&clients, 2, "XREADGROUP GROUP g c BLOCK 150 CLAIM 100 STREAMS s >");
    kv_waiters_ask(&clients, 3, "XREADGROUP GROUP g d BLOCK 0 CLAIM 100 STREAMS s >");
    expect(t, "XACK s g 2", ":1|");
    kv_test_checkpoint(t, &checkpoint, 100);
    assert_true(kv_test_restore(t, buffer_span(&checkpoint), 7));
    pass_until_tick(t, 100);
    expect_later(&clients, 1, OF_S(1, CLAIMED(1, 100, 1)));
    expect_later(&clients, 2, "");
    pass_until_tick(t, 50);
    expect_later(&clients, 2, "*-1|");
    expect_later(&clients, 3, "");
    pass_until_tick(t, 50);
    expect_later(&clients, 3, OF_S(1, CLAIMED(1, 100, 2)));
    assert_int_equal(t->tick_at_ns, SERVICE_NO_TICK);
    kv_test_free(t);
}

static void test_a_blocked_claim_learns_of_new_pending_entries_without_polling(void **state)
{
    (void)state;
    struct kv_test *t = start_with(0);
    struct kv_waiters clients;
    kv_waiters_join(&clients, t);
    kv_waiters_ask(&clients, 1, "XREADGROUP GROUP g a BLOCK 0 STREAMS s >");
    kv_waiters_ask(&clients, 2, "XREADGROUP GROUP g b BLOCK 0 CLAIM 100 STREAMS s >");
    assert_int_equal(t->tick_at_ns, SERVICE_NO_TICK);
    expect(t, "XADD s 1 f v", "$3|1-0|");
    expect(t, "XCLAIM s g a 0 1 IDLE 70 JUSTID", "*1|$3|1-0|");
    pass_until_tick(t, 30);
    expect_later(&clients, 2, OF_S(1, CLAIMED(1, 100, 1)));

    kv_waiters_ask(&clients, 3, "XREADGROUP GROUP g c BLOCK 0 CLAIM 100 STREAMS s >");
    expect(t, "XNACK s g FAIL IDS 1 1", ":1|");
    expect_later(&clients, 3, OF_S(1, CLAIMED(1, 1700000000030, 2)));

    kv_waiters_ask(&clients, 4, "XREADGROUP GROUP g d BLOCK 0 CLAIM 100 STREAMS s >");
    expect(t, "XDEL s 1", ":1|");
    pass_until_tick(t, 100);
    expect_later(&clients, 4, "");
    assert_int_equal(t->tick_at_ns, SERVICE_NO_TICK);
    kv_test_free(t);
}

static void test_claims_do_not_look_again_at_entries_that_were_trimmed(void **state)
{
    (void)state;
    struct kv_test *t = start_with(5000);
    expect(t, "XTRIM s MAXLEN 0", ":5000|");
    for (int i = 0; i < 2; i++)
        expect(t, "XREADGROUP GROUP g b CLAIM 0 STREAMS s >", "*-1|");
    assert_in_range(t->usage.work, 1, 5000);
    expect_part(t, "XPENDING s g", "*4|:5000|");
    expect(t, "XSETID s 0", "+OK|");
    expect(t, "XADD s 7 f v", "$3|7-0|");
    expect(t, "XREADGROUP GROUP g b CLAIM 0 STREAMS s >", OF_S(1, CLAIMED(7, 0, 1)));
    kv_test_free(t);
}

static void test_a_blocked_claim_gets_a_pending_entry_that_comes_back(void **state)
{
    (void)state;
    struct kv_test *t = start_with(1);
    struct kv_waiters clients;
    kv_waiters_join(&clients, t);
    expect(t, "XTRIM s MAXLEN 0", ":1|");
    kv_waiters_ask(&clients, 1, "XREADGROUP GROUP g b BLOCK 0 CLAIM 0 STREAMS s >");
    expect(t, "XSETID s 0", "+OK|");
    expect(t, "XADD s 1 f v", "$3|1-0|");
    expect_later(&clients, 1, OF_S(1, CLAIMED(1, 0, 1)));
    kv_test_free(t);
}

static void test_pending_entries_by_time_are_counted_and_freed(void **state)
{
    (void)state;
    struct kv_test *t = start_with(1000);
    uint64_t bytes = t->kv->bytes, bytes_max = t->kv->bytes_max;
    t->kv->bytes_max = bytes;
    expect_part(t, "XREADGROUP GROUP g a CLAIM 0 COUNT 1 STREAMS s >", "-OOM");
    t->kv->bytes_max = bytes_max;
    expect(t, "XREADGROUP GROUP g a CLAIM 0 COUNT 1 STREAMS s >", OF_S(1, CLAIMED(1, 0, 1)));
    assert_in_range(t->kv->bytes - bytes, 1000 * 10, 1000 * STREAM_LISTED_BYTES);
    bytes = t->kv->bytes;
    expect(t, "XGROUP CREATE s h 0", "+OK|");
    expect(t, "XNACK s h FAIL IDS 2 5 6 FORCE", ":2|");
    (void)kv_test_run(t, "XREADGROUP GROUP h a CLAIM 0 COUNT 500 STREAMS s >");
    expect(t, "XGROUP DESTROY s h", ":1|");
    assert_int_equal(t->kv->bytes, bytes);
    kv_test_free(t);
}

static void test_claims_add_nothing_to_full_memory(void **state)
{
    (void)state;
    struct kv_test *t = start_with(1);
    expect(t, "XADD s 2 f v", "$3|2-0|");
    uint64_t bytes = t->kv->bytes;
    t->kv->bytes_max = bytes / 2;
    expect_part(t, "XAUTOCLAIM s g b 0 0", "-OOM");
    expect_part(t, "XCLAIM s g b 0 1", "-OOM");
    expect_part(t, "XCLAIM s g a 0 2 FORCE", "-OOM");
    expect(t, "XCLAIM s g a 0 1 JUSTID", "*1|$3|1-0|");
    expect(t, "XAUTOCLAIM s g a 0 0 JUSTID", "*3|$3|0-0|*1|$3|1-0|*0|");
    assert_int_equal(t->kv->bytes, bytes);
    t->level = LEVEL_REDIS_8;
    expect(t, "XCLAIM s g b 0 2 FORCE JUSTID", "*1|$3|2-0|");
    kv_test_free(t);
}

static void test_a_trim_with_acked_beside_an_array(void **state)
{
    (void)state;
    enum { IDS = 5000, READ = 4500 };
    struct kv_test *t = start_with(IDS);
    struct random random;
    bool kept[IDS + 1];
    random_seed(&random, test_seed("kv_stream_redis8_test"));
    assert_string_equal(run_with(t, "XGROUP CREATE s h #", READ), "+OK|");
    for (unsigned ms = 1; ms <= IDS; ms++) {
        bool acked = !random_chance(&random, 1, 10), other = random_chance(&random, 1, 10);
        if (acked)
            (void)run_with(t, "XACK s g #", ms);
        if (other)
            (void)run_with(t, "XNACK s h FAIL FORCE IDS 1 #", ms);
        kept[ms] = !acked || other || ms > READ;
    }
    expect(t, "XTRIM s MAXLEN 4000 ACKED", ":1000|");
    expect(t, "XTRIM s MAXLEN ~ 0 LIMIT 7 ACKED", ":7|");
    (void)kv_test_run(t, "XTRIM s MAXLEN 0 ACKED");
    struct items row = entry_items(t->kv, kv_store_find(t->kv, 0, span_string("s")).entry);
    for (unsigned ms = 1; ms <= IDS; ms++)
        assert_int_equal(kv_stream_entry_find(&row, (struct stream_id){ms, 0}, &(struct stream_entry){0}), kept[ms]);
    kv_test_free(t);
}

static void test_iids_expire(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    expect(t, "CONFIGURE stream-idmp-duration 2", "+OK|");
    expect(t, "XADD s IDMP p 1 * f v", "$15|1700000000000-0|");
    expect(t, "CONFIGURE stream-idmp-duration 9", "+OK|");
    kv_test_pass(t, 1999);
    expect(t, "XADD s IDMP p 1 * f w", "$15|1700000000000-0|");
    expect(t, "XADD s IDMP p 2 * f v", "$15|1700000001999-0|");
    kv_test_pass(t, 1);
    expect_part(t, "XINFO STREAM s", "pids-tracked|:1|$12|iids-tracked|:1|$10|iids-added|:2|$15|iids-duplicates|:1|");
    expect(t, "XADD s IDMP p 1 * f v", "$15|1700000002000-0|");
    expect(t, "XADD s IDMP p 1 REPLICATED 1700000002000-5 f v", "$15|1700000002000-5|");
    expect(t, "XADD s IDMP p 1 * f v", "$15|1700000002000-5|");
    kv_test_pass(t, 2000);
    expect_part(t, "XINFO STREAM s", "pids-tracked|:0|$12|iids-tracked|:0|");
    kv_test_free(t);
}

static void test_producers_that_come_and_go_take_bounded_memory(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    expect(t, "XGROUP CREATE s g 0 MKSTREAM", "+OK|");
    expect(t, "XCFGSET s IDMP-DURATION 1", "+OK|");
    expect(t, "XADD s MAXLEN 0 * f v", "$15|1700000000000-0|");
    uint64_t bytes = t->kv->bytes;
    for (unsigned producer = 0; producer < 10000; producer++) {
        kv_test_pass(t, 10);
        assert_int_equal(run_with(t, "XADD s IDMPAUTO # MAXLEN 0 * f v", producer)[0], '$');
    }
    expect_part(t, "XINFO STREAM s", "pids-tracked|:100|");
    assert_in_range(t->kv->bytes - bytes, 100 * 100, 300 * 150);
    kv_test_pass(t, 1000);
    (void)kv_test_run(t, "XADD s MAXLEN 0 * f v");
    assert_int_equal(t->kv->bytes, bytes);
    kv_test_free(t);
}

/* The bytes are from a DUMP of Redis 8.8. */
static void test_the_iid_of_idmpauto_is_that_of_redis(void **state)
{
    (void)state;
    uint8_t iid[STREAM_AUTO_IID_SIZE];
    struct span found = kv_stream_iid_of_fields(iid, span_of("\1\0\0\0a\1\0\0\0b", 10));
    assert_memory_equal(found.data, "\xd6\xd9\x08\x58\x9f\x09\x6a\x89\x47\x09\x6f\x2d\xdd\x9d\xc0\x9c", sizeof iid);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_claims_take_released_entries_and_then_the_oldest),
        cmocka_unit_test(test_a_blocked_claim_wakes_when_an_entry_is_idle),
        cmocka_unit_test(test_a_blocked_claim_learns_of_new_pending_entries_without_polling),
        cmocka_unit_test(test_claims_do_not_look_again_at_entries_that_were_trimmed),
        cmocka_unit_test(test_a_blocked_claim_gets_a_pending_entry_that_comes_back),
        cmocka_unit_test(test_pending_entries_by_time_are_counted_and_freed),
        cmocka_unit_test(test_claims_add_nothing_to_full_memory),
        cmocka_unit_test(test_a_trim_with_acked_beside_an_array),
        cmocka_unit_test(test_iids_expire),
        cmocka_unit_test(test_producers_that_come_and_go_take_bounded_memory),
        cmocka_unit_test(test_the_iid_of_idmpauto_is_that_of_redis),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
