/* The rules of routes. tests/queues_test.py and world_queues_test.c run them. */
#include "service/kv/route/kv_route.h"

#include "service/directory/directory.h"
#include "service/kv/route/kv_spool.h"
#include "service/kv/script/script_test.h"

#define expect_error(test, line, part) assert_non_null(strstr(kv_test_run(test, line), part))

static void test_routes_are_set_listed_and_deleted(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    t->flags = 3;
    expect(t, "ROUTE.SET r FROM queue old TO queue older", "+OK|");
    uint64_t version = kv_routes_version(t->kv);
    expect(t, "ROUTE.SET r FROM CHANNEL c TO STREAM s CONVERT f", "+OK|");
    assert_true(version > 0 && kv_routes_version(t->kv) > version);
    expect(t, "FLUSHALL", "+OK|");
    expect(t, "ROUTE.LIST",
           "*1|%7|$4|name|$1|r|$4|from|$7|channel|$6|source|$1|c|$2|to|$6|stream|$6|target|$1|s|$7|convert|$1|f|$2|db|"
           ":3|");
    expect(t, "ROUTE.DEL r", ":1|");
    expect(t, "ROUTE.DEL r", ":0|");
    assert_int_equal(kv_routes_version(t->kv), 0);
    kv_test_free(t);
}

static void test_bad_routes_are_refused(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    char line[512];
    expect_error(t, "ROUTE.SET r FROM STREAM a TO QUEUE b", "syntax error");
    expect_error(t, "ROUTE.SET r FROM QUEUE a TO LIST b", "syntax error");
    expect_error(t, "ROUTE.SET r FROM QUEUE a TO QUEUE b CONVERT", "syntax error");
    expect_error(t, "ROUTE.SET r FROM QUEUE a TO QUEUE b CONVERT \"\"", "1 to 256 bytes");
    expect_error(t, "ROUTE.SET r FROM MQTT a/#/b TO QUEUE b", "topic filter");
    expect_error(t, "ROUTE.SET r FROM MQTT $share/g/a TO QUEUE b", "not shared");
    expect_error(t, "ROUTE.SET r FROM QUEUE a TO MQTT a/+", "no wildcard");
    expect_error(t, "ROUTE.SET r FROM QUEUE a TO MQTT a/#/b CONVERT f", "may be a filter");
    expect_error(t, "ROUTE.SET r FROM MQTT a/+/c TO MQTT +/b/# CONVERT f", "cycle");
    expect_error(t, "ROUTE.SET r FROM MQTT a/# TO MQTT + CONVERT f", "cycle");
    expect_error(t, "ROUTE.SET r FROM QUEUE a TO QUEUE b MAXLEN 5", "for a target stream");
    expect_error(t, "ROUTE.SET r FROM QUEUE a TO STREAM b MAXLEN 0", "from 1");
    expect_error(t, "ROUTE.SET r FROM QUEUE a TO STREAM b MAXLEN 1 MAXLEN 2", "syntax error");
    expect_error(t, "ROUTE.SET r FROM QUEUE a TO MQTT $SYS/a", "no wildcard");
    expect_error(t, "ROUTE.SET r FROM MQTT a TO STREAM route-out:other", "belong to routes");
    expect_error(t, "ROUTE.SET r FROM MQTT a TO QUEUE route-out:other", "belong to routes");
    expect_error(t, "ROUTE.SET r FROM MQTT a TO STREAM route:other", "belong to routes");
    expect_error(t, "ROUTE.SET r FROM MQTT a/+ TO MQTT a/b", "cycle");
    static struct directory directory; /* only the group that has one keeps topics */
    t->kv->directory = &directory;
    expect(t, "topic_create news news. \x01", "+OK|");
    expect_error(t, "ROUTE.SET r FROM QUEUE a TO CHANNEL news.sport", "belongs to a topic");
    snprintf(line, sizeof line, "ROUTE.SET r FROM QUEUE %0257d TO QUEUE b", 0);
    expect_error(t, line, "1 to 256 bytes");
    for (int i = 0; i <= ROUTES_MAX; i++) {
        snprintf(line, sizeof line, "ROUTE.SET r%d FROM QUEUE a TO QUEUE b", i);
        expect_error(t, line, i < ROUTES_MAX ? "+OK" : "at most 64 routes");
    }
    expect(t, "ROUTE.SET r0 FROM QUEUE b TO QUEUE a", "+OK|");
    kv_test_free(t);
}

static void test_no_cycle_passes_a_channel(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    expect_error(t, "ROUTE.SET echo FROM CHANNEL c TO CHANNEL c", "cycle");
    expect_error(t, "ROUTE.SET k FROM CHANNEL __keyevent@0__:xadd TO STREAM s", "notifications");
    expect_error(t, "ROUTE.SET k FROM CHANNEL __keyspace@0__:q TO QUEUE q", "notifications");
    expect(t, "ROUTE.SET in FROM CHANNEL c TO QUEUE a", "+OK|");
    expect(t, "ROUTE.SET out FROM QUEUE b TO CHANNEL c", "+OK|");
    expect_error(t, "ROUTE.SET across FROM QUEUE a TO QUEUE b", "cycle");
    expect(t, "ROUTE.SET in FROM CHANNEL c TO CHANNEL d", "+OK|");
    expect_error(t, "ROUTE.SET back FROM CHANNEL d TO QUEUE route:in", "cycle");
    t->flags = 1;
    expect(t, "ROUTE.SET back FROM CHANNEL d TO QUEUE b", "+OK|");
    kv_test_free(t);
}

enum { BODY_BYTES_MAX = ROUTE_OUTBOX_ENTRY_BYTES_MAX - 2 * ARGUMENT_HEADER_SIZE - 4 };

static const char *add_entry(struct kv_test *t, const char *command, int body_bytes)
{
    static char line[ROUTE_OUTBOX_ENTRY_BYTES_MAX + 64];
    snprintf(line, sizeof line, "%s body %0*d", command, body_bytes, 0);
    return kv_test_run(t, line);
}

static void test_an_outbox_takes_no_entry_that_its_route_could_not_read(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_new(128 << 20, 0);
    assert_non_null(strstr(add_entry(t, "XADD route-out:r 1-1", BODY_BYTES_MAX + 1), "at most 5 MiB"));
    assert_non_null(strstr(add_entry(t, "ROUTE.APPEND route-out:r *", BODY_BYTES_MAX + 1), "at most 5 MiB"));
    expect(t, "EXISTS route-out:r", ":0|");
    assert_string_equal(add_entry(t, "XADD route-out:r 1-1", BODY_BYTES_MAX), "$3|1-1|");
    assert_string_equal(add_entry(t, "XADD route-in:r 1-1", BODY_BYTES_MAX + 1), "$3|1-1|");
    t->level = LEVEL_SHARDS - 1;
    assert_string_equal(add_entry(t, "XADD route-out:r 1-2", BODY_BYTES_MAX + 1), "$3|1-2|");
    kv_test_free(t);
}

static void test_nor_does_such_an_entry_come_with_a_whole_stream(void **state)
{
    static const char RESTORE[] =
        "EVAL return(redis.pcall('RESTORE',KEYS[2],0,redis.call('DUMP',KEYS[1]))) 2 s route-out:restored";
    (void)state;
    struct kv_test *t = kv_test_new(256 << 20, 0);
    assert_string_equal(add_entry(t, "XADD s 1-1", BODY_BYTES_MAX), "$3|1-1|");
    assert_string_equal(add_entry(t, "XADD s 1-2", BODY_BYTES_MAX + 1), "$3|1-2|");
    expect_error(t, RESTORE, "at most 5 MiB");
    expect_error(t, "COPY s route-out:copied", "at most 5 MiB");
    expect_error(t, "RENAME s route-out:renamed", "at most 5 MiB");
    expect_error(t, "RENAMENX s route-out:renamed", "at most 5 MiB");
    expect(t, "DBSIZE", ":1|");
    expect(t, "COPY s route-in:copied", ":1|");
    expect(t, "XDEL s 1-2", ":1|");
    expect(t, RESTORE, "+OK|");
    expect(t, "COPY s route-out:copied", ":1|");
    expect(t, "RENAME s route-out:renamed", "+OK|");
    kv_test_free(t);
}

/* The reply for a function that returns that expression. */
static const char *converted(struct kv_test *t, const char *expression)
{
    char library[256];
    snprintf(library, sizeof library,
             "#!lua name=l\nredis.register_function{function_name='f', flags={'no-writes'}, "
             "callback=function() return %s end}",
             expression);
    expect_part(t, "FUNCTION LOAD REPLACE @", library, "$1\r\nl");
    return kv_test_run(t, "ROUTE.CONVERT f 0");
}

static void test_a_functions_value_is_passed_on_whole(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"21.5", "$4|21.5|"},
        {"-0.1 - 0.2", "$20|-0.30000000000000004|"},
        {"-7", "$2|-7|"},
        {"2^62 + 2^61", "$19|6917529027641081856|"},
        {"-1e300", "$7|-1e+300|"},
        {"5e-324", "$6|5e-324|"},
        {"''", "$0||"},
        {"{'celsius', 21.5, 3, 'x'}", "*4|$7|celsius|$4|21.5|$1|3|$1|x|"},
        {"nil", "_|"},
        {"redis.error_reply('BAD reading')", "-BAD reading|"},
    };
    struct kv_test *t = kv_test_start();
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_string_equal(converted(t, cases[i][0]), cases[i][1]);
    assert_memory_equal(converted(t, "'\\0\\255\\r'"), "$3|\0\xff\r|", 7);
    kv_test_free(t);
}

static void test_a_value_that_would_be_changed_is_refused(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"0/0", "NaN"},
        {"-1/0", "infinity"},
        {"true", "boolean"},
        {"false", "boolean"},
        {"cjson.null", "cjson.null"},
        {"tostring", "a function"},
        {"{}", "empty"},
        {"{'name'}", "odd"},
        {"{'a', 1, nil, 2, 'c', 3}", "holes"},
        {"{'a', 1, unit = 'C'}", "named keys"},
        {"redis.status_reply('fine')", "named keys"},
        {"{map = {a = 1}}", "named keys"},
        {"{'a', true}", "no string"},
        {"{'a', 0/0}", "no string"},
        {"{'a', {1}}", "no string"},
    };
    struct kv_test *t = kv_test_start();
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *reply = converted(t, cases[i][0]);
        if (reply[0] != '-' || strstr(reply, cases[i][1]) == NULL)
            fail_msg("%s gives %s", cases[i][0], reply);
    }
    kv_test_free(t);
}

static bool has_spooled(const struct kv_test *t)
{
    return kv_spool_after(t->kv, span_string("r"), 0, &(struct spooled){0});
}

static void test_the_spool_begins_with_its_level_and_ends_with_its_route(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    t->level = LEVEL_CHANNEL_ROUTES - 1;
    expect(t, "ROUTE.SET r FROM CHANNEL c TO STREAM s", "+OK|");
    expect(t, "PUBLISH c m", ":0|");
    assert_false(has_spooled(t));
    t->level = LEVEL_CHANNEL_ROUTES;
    expect(t, "PUBLISH c m", ":0|");
    expect(t, "ROUTE.SET r FROM CHANNEL c TO STREAM other", "+OK|");
    assert_true(has_spooled(t));
    expect(t, "ROUTE.DEL r", ":1|");
    assert_false(has_spooled(t));
    kv_test_free(t);
}

static void test_a_full_spool_refuses_messages_with_their_scripts(void **state)
{
    (void)state;
    static char line[700000];
    struct kv_test *t = kv_test_new((size_t)1 << 30, 8 << 20);
    snprintf(line, sizeof line, "PUBLISH c %0600000d", 0);
    expect(t, "ROUTE.SET r FROM CHANNEL c TO STREAM s", "+OK|");
    expect(t, line, ":0|");
    expect(t, line, ":0|");
    expect_error(t, "PUBLISH c m", "-OOM nothing was published");
    expect_error(t, "EVAL redis.call('SET','k','v')redis.pcall('PUBLISH','c','m') 0", "-OOM nothing was published");
    expect(t, "EXISTS k", ":0|");
    expect(t, "PUBLISH other m", ":0|");
    kv_spool_remove(t->kv, span_string("r"), UINT64_MAX);
    expect(t, "PUBLISH c m", ":0|");
    kv_test_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_routes_are_set_listed_and_deleted),
        cmocka_unit_test(test_bad_routes_are_refused),
        cmocka_unit_test(test_a_functions_value_is_passed_on_whole),
        cmocka_unit_test(test_a_value_that_would_be_changed_is_refused),
        cmocka_unit_test(test_no_cycle_passes_a_channel),
        cmocka_unit_test(test_an_outbox_takes_no_entry_that_its_route_could_not_read),
        cmocka_unit_test(test_nor_does_such_an_entry_come_with_a_whole_stream),
        cmocka_unit_test(test_the_spool_begins_with_its_level_and_ends_with_its_route),
        cmocka_unit_test(test_a_full_spool_refuses_messages_with_their_scripts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
