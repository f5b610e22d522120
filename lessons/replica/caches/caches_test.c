/* Caches, by hand. Node 1 is the server. */
#include "lessons/replica/caches/caches.h"

#include "lessons/replica/copies/copies_testing.h"

static struct driver_message kept;

static bool keep_data(struct driver *driver, const struct driver_message *message)
{
    if (message->type == CACHES_DATA)
        kept = driver_copy(driver, *message);
    return message->type == CACHES_DATA;
}

static bool lose_flush(struct driver *driver, const struct driver_message *message)
{
    (void)driver;
    return message->type == CACHES_FLUSH;
}

static void data_that_an_invalidation_has_overtaken_is_not_cached(void **state)
{
    (void)state;
    for (uint32_t broken = 0; broken <= 1; broken++) {
        begin(&cache_invalidation_protocol, 3, "lease=0");
        driver_member(&group.driver, 3)->spec.ablations = broken * (ABLATION_PROTOCOL_FIRST << CACHES_LATE_DATA_KEPT);
        expect(2, SET, "x a", "OK");
        group.driver.lose = keep_data;
        expect(3, GET, "x", "");
        group.driver.lose = NULL;
        expect(2, SET, "x b", "OK");
        driver_receive(&group.driver, kept);
        assert_string_equal(group.answers[3], "a");
        expect(3, GET, "x", broken ? "a" : "b");
        end();
    }
}

static void a_silent_cache_delays_a_write_by_one_lease_also_after_a_restart(void **state)
{
    (void)state;
    for (int run = 0; run < 4; run++) {
        begin(run % 2 == 0 ? &cache_invalidation_protocol : &cache_update_protocol, 3, "lease=300");
        expect(2, SET, "x a", "OK");
        expect(3, GET, "x", "a");
        isolate(3);
        if (run >= 2)
            restart(1);
        expect(2, SET, "x b", "");
        pass(280);
        expect(3, GET, "x", "a");
        pass(10);
        expect(3, GET, "x", "");
        assert_string_equal(group.answers[2], "");
        pass(10 + TICK_MS);
        assert_string_equal(group.answers[2], "OK");
        end();
    }
}

static void a_dirty_copy_stays_until_its_flush_is_acknowledged(void **state)
{
    (void)state;
    begin(&cache_invalidation_protocol, 3, "writes=back lease=0");
    expect(2, SET, "x a", "OK");
    expect(2, SET, "x b", "OK");
    expect(2, SET, "x c", "OK");
    restart(1);
    group.driver.lose = lose_flush;
    expect(3, GET, "x", "");
    pass(3 * TICK_MS);
    expect_in(state_of(2), "cache=[x:c*]");
    group.driver.lose = NULL;
    pass(TICK_MS);
    assert_string_equal(group.answers[3], "c");
    expect_in(state_of(2), "cache=[]");
    end();
}

static void an_owner_flushes_before_its_lease_ends(void **state)
{
    (void)state;
    begin(&cache_invalidation_protocol, 3, "writes=back");
    expect(2, SET, "x a", "OK");
    expect(2, SET, "x b", "OK");
    expect_in(state_of(1), "copies=[x:a]");
    pass(400);
    expect_in(state_of(1), "copies=[x:b]");
    end();
}

static void the_server_refuses_a_key_too_many(void **state)
{
    (void)state;
    begin(&cache_update_protocol, 3, "");
    for (int key = 0; key < COPIES_KEYS_MAX; key++) {
        char words[32];
        snprintf(words, sizeof words, "k%d v", key);
        expect(2, SET, words, "OK");
    }
    refuses(3, SET, "more v", "at most 64 keys");
    expect(3, GET, "more", "nil");
    expect(3, GET, "k63", "v");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(data_that_an_invalidation_has_overtaken_is_not_cached),
        cmocka_unit_test(a_silent_cache_delays_a_write_by_one_lease_also_after_a_restart),
        cmocka_unit_test(a_dirty_copy_stays_until_its_flush_is_acknowledged),
        cmocka_unit_test(an_owner_flushes_before_its_lease_ends),
        cmocka_unit_test(the_server_refuses_a_key_too_many),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
