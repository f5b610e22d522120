/* Hashes: what depends on time, on chance or on the layout. tests/redis_compare.py has the rest. */
#include "service/kv/kv_test.h"

static unsigned encoding_of(struct kv_test *test, const char *key)
{
    return kv_store_find(test->kv, 0, span_string(key)).entry->encoding;
}

static void packed_until_a_limit_or_a_deadline(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    expect(test, "CONFIGURE hash-max-listpack-entries 2 hash-max-listpack-value 3", "+OK|");
    expect(test, "HSET h b 1 a 2", ":2|");
    expect(test, "HSET h b 123", ":0|");
    expect(test, "HGETALL h", "%2|$1|b|$3|123|$1|a|$1|2|");
    assert_int_equal(encoding_of(test, "h"), ENCODING_PACKED);
    static const char *const lines[] = {"HSET c c 1", "HINCRBY c b 1000", "HEXPIRE c 9 FIELDS 1 a"};
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        expect(test, "COPY h c REPLACE", ":1|");
        (void)kv_test_run(test, lines[i]);
        assert_int_equal(encoding_of(test, "c"), ENCODING_INDEXED);
        expect(test, "HGET c a", "$1|2|");
    }
    kv_test_free(test);
}

static void deadlines_are_set_kept_and_taken(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    expect(test, "HSETEX h EX 10 FIELDS 4 a 1 b 2 c 3 d 4", ":1|");
    expect(test, "HSET h a 5", ":0|");
    expect(test, "HINCRBY h b 1", ":3|");
    expect(test, "HSETEX h FXX KEEPTTL FIELDS 1 c 6", ":1|");
    expect(test, "HSETEX h FNX FIELDS 2 e 1 c 7", ":0|");
    expect(test, "HSETEX h NX FIELDS 1 e 1", ":0|");
    expect(test, "HGETEX h PX 1500 FIELDS 2 d e", "*2|$1|4|_|");
    expect(test, "HTTL h FIELDS 5 a b c d e", "*5|:-1|:10|:10|:2|:-2|");
    expect(test, "HEXPIRE h 5 GT FIELDS 4 a b d e", "*4|:0|:0|:1|:-2|");
    expect(test, "HPEXPIRETIME h FIELDS 1 d", "*1|:1700000005000|");
    expect(test, "HPERSIST h FIELDS 3 a b e", "*3|:-1|:1|:-2|");
    expect(test, "HEXPIRE h -1 FIELDS 1 a", "-ERR invalid expire time in 'hexpire' command|");
    expect(test, "HEXPIRE h 0 FIELDS 2 a",
           "-ERR numfields should be greater than 0 and match the provided number of fields|");
    expect(test, "HEXPIRE h 0 FIELDS 1 a", "*1|:2|");
    expect(test, "HGETDEL h FIELDS 2 c c", "*2|$1|6|_|");
    expect(test, "HSETEX h PXAT 1 FIELDS 1 d 1", ":1|");
    expect(test, "HGETALL h", "%1|$1|b|$1|3|");
    assert_true(test->tick_at_ns == SERVICE_NO_TICK);
    kv_test_free(test);
}

/* More than the updates of a test reclaim; x, y and z go last. */
static void add_expiring(struct kv_test *test)
{
    for (int i = 0; i < 1000; i++) {
        char line[64];
        snprintf(line, sizeof line, "HSETEX h PX 10 FIELDS 1 f%d v", i);
        expect(test, line, ":1|");
    }
    expect(test, "HSETEX h PX 10 FIELDS 3 x 1 y 2 z 3", ":1|");
}

static void reclaim_all(struct kv_test *test)
{
    assert_true(test->tick_at_ns <= test->now_ns);
    while (test->tick_at_ns <= test->now_ns)
        kv_test_tick(test);
}

static void expired_fields_are_absent_before_they_are_reclaimed(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    add_expiring(test);
    expect(test, "HSETEX h PX 11 FIELDS 1 a 1", ":1|");
    kv_test_pass(test, 10);
    expect(test, "HDEL h z", ":0|");
    expect(test, "HLEN h", ":1|");
    expect(test, "HGET h z", "_|");
    expect(test, "HGETALL h", "%1|$1|a|$1|1|");
    expect(test, "HSCAN h 0 COUNT 2000 NOVALUES", "*2|$1|0|*1|$1|a|");
    expect(test, "HRANDFIELD h", "$1|a|");
    expect(test, "HRANDFIELD h -2 WITHVALUES", "*4|$1|a|$1|1|$1|a|$1|1|");
    expect(test, "HPERSIST h FIELDS 1 z", "*1|:-2|");
    expect(test, "HSET h x 7", ":1|");
    expect(test, "HINCRBY h y 8", ":8|");
    expect(test, "HSETEX h FNX KEEPTTL FIELDS 1 z 9", ":1|");
    reclaim_all(test);
    expect(test, "HMGET h x y z", "*3|$1|7|$1|8|$1|9|");
    expect(test, "HLEN h", ":4|");
    kv_test_free(test);
}

static void the_key_goes_with_its_last_field_also_after_a_checkpoint(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start(), *other = kv_test_start();
    struct buffer bytes;
    buffer_init(&bytes, test->other);
    add_expiring(test);
    kv_test_checkpoint(test, &bytes, 4096);
    assert_true(kv_test_restore(other, buffer_span(&bytes), 1000));
    other->index = test->index;
    expect(other, "RENAME h g", "+OK|");
    kv_test_pass(other, 10);
    kv_test_tick(other);
    expect(other, "HRANDFIELD g -3", "*0|");
    reclaim_all(other);
    expect(other, "EXISTS g", ":0|");
    assert_int_equal(other->kv->bytes, 0);
    kv_test_free(other);
    kv_test_free(test);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(packed_until_a_limit_or_a_deadline),
        cmocka_unit_test(deadlines_are_set_kept_and_taken),
        cmocka_unit_test(expired_fields_are_absent_before_they_are_reclaimed),
        cmocka_unit_test(the_key_goes_with_its_last_field_also_after_a_checkpoint),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
