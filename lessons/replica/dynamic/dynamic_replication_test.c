/* Dynamic replication, by hand. Node 1 keeps the directory. */
#include "lessons/replica/dynamic/dynamic_replication.h"

#include "lessons/replica/copies/copies_testing.h"

enum { NODES = 3 };

/* The directory's set of hosts, after a period in which each node has made so many requests. */
static uint32_t hosts_after(const uint32_t load[NODES])
{
    for (uint32_t node = 1; node <= NODES; node++)
        for (uint32_t request = 0; request < load[node - 1]; request++)
            expect(node, GET, "x", "a");
    pass(100);
    return ((const struct dynamic_replication *)member_of(1))->objects[0].listed;
}

static bool oscillates(const char *settings, const uint32_t load[NODES])
{
    uint32_t hosts = 0, changes = 0;
    begin(&dynamic_replication_protocol, NODES, settings);
    expect(2, SET, "x a", "OK");
    for (int period = 0; period < 14; period++) {
        uint32_t now = hosts_after(load);
        changes += period >= 8 && now != hosts;
        hosts = now;
    }
    end();
    return changes > 0;
}

static void a_constant_load_comes_to_rest_if_the_thresholds_are_apart(void **state)
{
    (void)state;
    static const uint32_t sizes[] = {0, 1, 3, 10};
    uint32_t restless = 0;
    for (uint32_t i = 0; i < 64; i++) {
        const uint32_t load[NODES] = {sizes[i % 4], sizes[i / 4 % 4], sizes[i / 16]};
        assert_false(oscillates("drop=2 replicate=12 period=100", load));
        restless += i < 16 && oscillates("drop=4 replicate=5 period=100", load);
    }
    assert_true(restless > 0);
}

static void a_copy_outlasts_restarts_and_is_never_changed(void **state)
{
    (void)state;
    begin(&dynamic_replication_protocol, NODES, "period=100");
    expect(3, GET, "x", "nil");
    expect(2, SET, "x a", "OK");
    refuses(3, SET, "x b", "the object exists");
    for (int period = 0; period < 4; period++)
        (void)hosts_after((const uint32_t[]){0, 0, 5});
    for (uint32_t node = 1; node <= NODES; node++)
        restart(node);
    pass(1000);
    expect_in(state_of(1), "copies=[]");
    expect_in(state_of(3), "copies=[x:a]");
    expect(2, GET, "x", "a");
    refuses(1, SET, "x b", "the object exists");
    end();
}

static void the_directory_refuses_an_object_too_many(void **state)
{
    (void)state;
    begin(&dynamic_replication_protocol, NODES, "");
    for (int key = 0; key < COPIES_KEYS_MAX; key++) {
        char words[32];
        snprintf(words, sizeof words, "k%d v", key);
        expect(2, SET, words, "OK");
    }
    refuses(3, SET, "more v", "at most 64 objects");
    expect(3, GET, "k63", "v");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_constant_load_comes_to_rest_if_the_thresholds_are_apart),
        cmocka_unit_test(a_copy_outlasts_restarts_and_is_never_changed),
        cmocka_unit_test(the_directory_refuses_an_object_too_many),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
