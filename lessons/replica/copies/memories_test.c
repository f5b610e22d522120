/* Causal memory and weak consistency; and with them, the limits that all lessons on replication share. */
#include "lessons/replica/copies/memories.h"

#include "lessons/replica/copies/copies_testing.h"

static void a_write_waits_for_its_cause_on_another_key(void **state)
{
    (void)state;
    begin(&causal_memory_protocol, 3, "");
    group.driver.cut[0][2] = true;
    expect(1, SET, "x a", "OK");
    expect(2, SET, "y b", "OK");
    expect(3, GET, "y", "nil");
    isolate(0);
    pass(TICK_MS);
    expect(3, GET, "y", "b");
    expect(3, GET, "x", "a");
    assert_int_equal(driver_timer_at(driver_member(&group.driver, 1), 0), EFFECT_DISARM);
    end();
}

static void a_sync_waits_for_every_member(void **state)
{
    (void)state;
    begin(&weak_consistency_protocol, 3, "");
    expect(1, SET, "x a", "OK");
    restart(1);
    isolate(3);
    expect(1, SYNC, "", "");
    isolate(0);
    pass(TICK_MS);
    assert_string_equal(group.answers[1], "OK");
    expect(3, GET, "x", "a");
    end();
}

static void nothing_leaves_before_it_is_durable(void **state)
{
    (void)state;
    begin(&causal_memory_protocol, 2, "");
    driver_member(&group.driver, 1)->auto_store = false;
    expect(1, SET, "x a", "");
    expect(2, GET, "x", "nil");
    end();
}

static void each_limit_is_named_by_its_error(void **state)
{
    (void)state;
    begin(&causal_memory_protocol, 1, "");
    refuses(1, SYNC, "", "takes only GET key and SET key value");
    refuses(1, SET, "x a NX", "without options");
    refuses(1, SET, "x 123456789012345678901234567890123", "at most 32 bytes");
    for (int i = 0; i < COPIES_WRITES_MAX; i++) {
        char arguments[16];
        snprintf(arguments, sizeof arguments, "k%d a", i % COPIES_KEYS_MAX);
        expect(1, SET, arguments, "OK");
        if (i == COPIES_KEYS_MAX)
            refuses(1, SET, "x a", "at most 64 keys");
    }
    refuses(1, SET, "k1 b", "has reached 4096");
    restart(1);
    expect(1, GET, "k1", "a");
    end();
}

static void a_full_queue_refuses(void **state)
{
    (void)state;
    begin(&weak_consistency_protocol, 2, "");
    isolate(1);
    expect(1, SET, "x a", "OK");
    for (int i = 0; i <= COPIES_QUEUE_MAX; i++)
        expect(1, SYNC, "", "");
    refuses(1, SYNC, "", "BUSY 32 commands");
    end();
}

static void a_member_that_has_lost_its_disk_stays_out(void **state)
{
    (void)state;
    begin(&causal_memory_protocol, 2, "");
    driver_crash(&group.driver, 2);
    driver_lose_disk(&group.driver, 2);
    start(2, START_AMNESIAC);
    restart(2);
    refuses(2, GET, "x", "has lost its disk");
    expect(1, SET, "x a", "OK");
    end();
}

static void malformed_bytes_are_no_write(void **state)
{
    (void)state;
    struct write write = {0};
    assert_int_equal(copies_decode_bytes(span_of("\1x\1a12345678", 12), &write), 1);
    for (size_t size = 0; size < 12; size++)
        assert_int_equal(copies_decode_bytes(span_of("\1x\1a12345678", size), &write), 0);
    assert_int_equal(copies_decode_bytes(span_of((const uint8_t[43]){33}, 43), &write), 0);
    assert_int_equal(copies_decode_bytes(span_of((const uint8_t[74]){0}, 74), &write), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_write_waits_for_its_cause_on_another_key),
        cmocka_unit_test(a_sync_waits_for_every_member),
        cmocka_unit_test(nothing_leaves_before_it_is_durable),
        cmocka_unit_test(each_limit_is_named_by_its_error),
        cmocka_unit_test(a_full_queue_refuses),
        cmocka_unit_test(a_member_that_has_lost_its_disk_stays_out),
        cmocka_unit_test(malformed_bytes_are_no_write),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
