/* A write that is delivered as a read changes nothing, and is answered only if it would change nothing as an update. */
#include "service/kv/kv_test.h"

static bool is_futile_after(int64_t ms, const char *line)
{
    struct kv_test *test = kv_test_start();
    expect(test, "RPUSH l a", ":1|");
    expect(test, "SADD s a b", ":2|");
    expect(test, "PEXPIRE s 10", ":1|");
    expect(test, "ZADD z 1 a 2 b", ":2|");
    uint64_t digest = kv_service.digest(test->kv);
    kv_test_pass(test, ms);
    buffer_clear(&test->command);
    kv_test_encode(&test->command, line);
    kv_test_deliver(test, true);
    assert_int_equal(kv_service.digest(test->kv), digest);
    struct span tried = buffer_span(&test->reply);
    bool futile = tried.data[0] != '-';
    if (futile) {
        buffer_init(&test->reply, test->other);
        kv_test_deliver(test, false);
        assert_true(span_equal(tried, buffer_span(&test->reply)));
        assert_int_equal(kv_service.digest(test->kv), digest);
    }
    kv_test_free(test);
    return futile;
}

static void test_futile_writes_are_answered(void **state)
{
    (void)state;
    static const char *const lines[] = {
        "LPOP x",    "RPOP x 2",    "LMOVE x l LEFT LEFT", "RPOPLPUSH x l",  "SPOP x",        "SPOP x 3",
        "ZPOPMIN x", "ZPOPMAX x 2", "SADD s b a",          "ZADD z 1 a 2 b", "ZADD z NX 5 a", "ZADD z GT CH 1 a"};
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++)
        assert_true(is_futile_after(0, lines[i]));
}

static void test_others_are_refused(void **state)
{
    (void)state;
    static const char *const lines[] = {
        "LPOP l",   "RPOPLPUSH l x",  "SPOP s",        "ZPOPMIN z",       "SADD s a c",   "SADD x a",
        "SADD z a", "ZADD z 1 a 3 b", "ZADD z NX 1 c", "ZADD z INCR 1 a", "ZADD z 1 a 2", "ZADD z one a"};
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++)
        assert_false(is_futile_after(0, lines[i]));
    assert_false(is_futile_after(10, "SADD s a"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_futile_writes_are_answered),
        cmocka_unit_test(test_others_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
