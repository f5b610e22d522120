/* Local-write and entry consistency: how the ownership of a key moves. */
#include "lessons/replica/copies/ownership.h"

#include "lessons/replica/copies/copies_testing.h"

static void a_lost_transfer_is_repaired_by_the_next_fetch(void **state)
{
    (void)state;
    begin(&local_write_protocol, 3, "");
    expect(1, SET, "x a", "OK");
    group.driver.cut[0][1] = true;
    expect(2, SET, "x b", "");
    pass(GIVE_UP_MS);
    expect_in(group.answers[2], "CLUSTERDOWN");
    restart(1);
    expect_in(state_of(1), "owns=[]");
    expect_in(state_of(2), "owns=[]");
    isolate(0);
    expect(3, SET, "x c", "OK");
    expect(1, GET, "x", "c");
    end();
}

static void an_owner_that_is_down_strands_its_key(void **state)
{
    (void)state;
    begin(&local_write_protocol, 3, "");
    expect(2, SET, "x a", "OK");
    driver_crash(&group.driver, 2);
    expect(3, SET, "y b", "OK");
    expect(3, SET, "x c", "");
    start(2, START_RESTARTED);
    pass(TICK_MS);
    assert_string_equal(group.answers[3], "OK");
    end();
}

static void a_write_needs_the_lock_and_a_restart_ends_it(void **state)
{
    (void)state;
    begin(&entry_consistency_protocol, 2, "");
    refuses(1, SET, "x a", "ACQUIRE it first");
    refuses(1, RELEASE, "x", "ACQUIRE it first");
    expect(1, ACQUIRE, "x", "OK");
    expect(1, SET, "x a", "OK");
    expect(2, ACQUIRE, "x", "");
    restart(1);
    pass(TICK_MS);
    assert_string_equal(group.answers[2], "OK");
    expect(2, GET, "x", "a");
    end();
}

static void an_acquire_that_the_node_has_given_up_takes_no_lock(void **state)
{
    (void)state;
    begin(&entry_consistency_protocol, 2, "");
    expect(1, ACQUIRE, "x", "OK");
    expect(2, ACQUIRE, "x", "");
    driver_step(&group.driver, 2,
                (struct event){.kind = EVENT_REQUEST,
                               .request = {.kind = REQUEST_UPDATE, .first_number = 2, .first_incomplete = 2}});
    expect(1, RELEASE, "x", "OK");
    expect_in(group.answers[2], "too late");
    expect(1, ACQUIRE, "x", "OK");
    end();
}

static void the_number_of_locks_is_limited(void **state)
{
    (void)state;
    begin(&entry_consistency_protocol, 1, "");
    for (char key[] = "a"; key[0] < 'a' + OWNERSHIP_LOCKS_MAX; key[0]++)
        expect(1, ACQUIRE, key, "OK");
    refuses(1, ACQUIRE, "z", "at most 8 locks");
    expect(1, RELEASE, "a", "OK");
    expect(1, ACQUIRE, "z", "OK");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lost_transfer_is_repaired_by_the_next_fetch),
        cmocka_unit_test(an_owner_that_is_down_strands_its_key),
        cmocka_unit_test(a_write_needs_the_lock_and_a_restart_ends_it),
        cmocka_unit_test(an_acquire_that_the_node_has_given_up_takes_no_lock),
        cmocka_unit_test(the_number_of_locks_is_limited),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
