/* Eviction: who goes under each policy, and that members with different pasts choose alike. */
#include "service/kv/kv_test.h"

enum { KEYS = 400 };

static int each(struct kv_test *t, const char *command, const char *kind, const char *rest)
{
    char line[96];
    int ones = 0;
    for (int i = 0; i < KEYS; i++) {
        snprintf(line, sizeof line, "%s %s:%d %s", command, kind, i, rest);
        ones += strcmp(kv_test_run(t, line), ":1|") == 0;
    }
    return ones;
}

static void upkeep(struct kv_test *t, uint64_t bytes_max)
{
    buffer_clear(&t->command);
    assert_true(kv_service.upkeep(t->kv, bytes_max, &t->command));
    kv_test_deliver(t, false);
}

/* `read` and `kept` are the oldest; `read` expires first, `kept` never. */
static struct kv_test *filled(enum kv_policy policy)
{
    struct kv_test *t = kv_test_start();
    char line[64];
    t->spec.self = 1;
    t->spec.members = &t->spec.self;
    t->spec.member_count = 1;
    snprintf(line, sizeof line, "CONFIGURE maxmemory-policy %d", policy);
    expect(t, line, "+OK|");
    t->flags = 3;
    each(t, "SET", "read", "x EX 1000");
    each(t, "SET", "kept", "x");
    kv_test_pass(t, 5000);
    each(t, "SET", "idle", "x EX 2000");
    kv_test_pass(t, 5000);
    uint64_t digest = kv_service.digest(t->kv);
    each(t, "GET", "read", "");
    each(t, "TTL", "idle", "");
    assert_int_equal(kv_service.digest(t->kv), digest);
    upkeep(t, UINT64_MAX);
    return t;
}

static void test_each_policy_takes_its_victims(void **state)
{
    (void)state;
    enum { NONE = 0, FEW = 30, SOME = 50, MOST = 200, ALL = 256 };
    static const struct {
        enum kv_policy policy;
        int read[2], kept[2], idle[2]; /* least and most that go */
    } cases[] = {
        {POLICY_NOEVICTION, {0, NONE}, {0, NONE}, {0, NONE}},
        {POLICY_ALLKEYS_LRU, {0, FEW}, {MOST, ALL}, {0, SOME}},
        {POLICY_ALLKEYS_LFU, {0, FEW}, {MOST, ALL}, {0, SOME}},
        {POLICY_ALLKEYS_RANDOM, {SOME, MOST}, {SOME, MOST}, {SOME, MOST}},
        {POLICY_VOLATILE_LRU, {0, FEW}, {0, NONE}, {MOST, ALL}},
        {POLICY_VOLATILE_LFU, {0, FEW}, {0, NONE}, {MOST, ALL}},
        {POLICY_VOLATILE_RANDOM, {SOME, MOST}, {0, NONE}, {SOME, MOST}},
        {POLICY_VOLATILE_TTL, {ALL, ALL}, {0, NONE}, {0, NONE}},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct kv_test *t = filled(cases[i].policy), *twin = kv_test_start();
        struct buffer bytes = {.heap = t->other};
        kv_test_checkpoint(t, &bytes, 1000);
        assert_true(kv_test_restore(twin, buffer_span(&bytes), 1000));
        twin->index = t->index;
        upkeep(t, 0);
        upkeep(twin, 0);
        assert_int_equal(kv_service.digest(t->kv), kv_service.digest(twin->kv));
        assert_in_range(KEYS - each(t, "EXISTS", "read", ""), cases[i].read[0], cases[i].read[1]);
        assert_in_range(KEYS - each(t, "EXISTS", "kept", ""), cases[i].kept[0], cases[i].kept[1]);
        assert_in_range(KEYS - each(t, "EXISTS", "idle", ""), cases[i].idle[0], cases[i].idle[1]);
        kv_test_free(t);
        kv_test_free(twin);
    }
}

static void test_what_is_read_often_outlives_what_is_new(void **state)
{
    (void)state;
    struct kv_test *t = filled(POLICY_ALLKEYS_LFU);
    uint64_t bytes = t->kv->bytes;
    expect(t, "OBJECT FREQ read:1", ":6|");
    t->flags |= KV_FLAG_EVICT;
    for (char kind[] = "a"; kind[0] < 'f'; kind[0]++) {
        kv_test_pass(t, 1000);
        each(t, "SET", kind, "x");
        assert_in_range(t->kv->bytes, bytes - bytes / 20, bytes + bytes / 20);
    }
    assert_in_range(each(t, "EXISTS", "read", ""), KEYS * 3 / 4, KEYS);
    kv_test_free(t);
}

static void test_a_limit_that_members_keep_themselves_makes_room_first(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_new(1 << 30, 10000);
    assert_in_range(each(t, "SETNX", "a", "x"), 1, KEYS / 2);
    expect(t, "CONFIGURE maxmemory-policy 1", "+OK|");
    assert_int_equal(each(t, "SETNX", "b", "x"), KEYS);
    assert_in_range(t->kv->bytes, 9000, 10000);
    kv_test_free(t);
}

static void test_a_write_does_not_evict_its_own_key(void **state)
{
    (void)state;
    for (int policy = POLICY_NOEVICTION + 1; policy <= POLICY_VOLATILE_TTL; policy++) {
        struct kv_test *t = kv_test_start();
        char line[64];
        snprintf(line, sizeof line, "CONFIGURE maxmemory-policy %d", policy);
        expect(t, line, "+OK|");
        t->flags |= KV_FLAG_EVICT;
        for (int i = 10; i < 40; i++) {
            snprintf(line, sizeof line, "SET k%d x EX %d", i, 1000 - i);
            expect(t, line, "+OK|");
            snprintf(line, sizeof line, "EXISTS k%d", i);
            expect(t, line, ":1|");
        }
        expect(t, "DBSIZE", ":1|"); /* each has paid with the one before */
        kv_test_free(t);
    }
}

static void test_an_older_level_evicts_as_its_builds_do(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    t->level = LEVEL_MAXMEMORY - 1;
    expect(t, "CONFIGURE maxmemory-policy 1", "+OK|");
    t->flags |= KV_FLAG_EVICT;
    expect(t, "SET k x", "+OK|");
    expect(t, "DBSIZE", ":0|");
    kv_test_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_policy_takes_its_victims),
        cmocka_unit_test(test_what_is_read_often_outlives_what_is_new),
        cmocka_unit_test(test_a_limit_that_members_keep_themselves_makes_room_first),
        cmocka_unit_test(test_a_write_does_not_evict_its_own_key),
        cmocka_unit_test(test_an_older_level_evicts_as_its_builds_do),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
