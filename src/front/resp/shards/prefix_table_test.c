/* The prefixes of sets of keys, and their counts. */
#include "front/resp/shards/prefix_table.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/time.h"
#include "service/kv/shard/key_common.h"

#define KEYS(...) ((const char *const[]){__VA_ARGS__, NULL})

static void expect(const char *wanted, const char *const *keys)
{
    struct key_common common = {0};
    for (const char *const *key = keys; *key != NULL; key++)
        key_common_add(&common, span_string(*key));
    struct span prefix = prefix_of_common(key_common_span(&common));
    if (!span_equal(prefix, span_string(wanted)))
        fail_msg("%s and others have the prefix '%.*s'", keys[0], (int)prefix.size, (const char *)prefix.data);
}

static void job_queues_have_their_prefixes(void **state)
{
    (void)state;
    expect("bull:mail:", KEYS("bull:mail:id", "", "bull:mail:wait", "bull:mail:17"));
    expect("bull:mail:", KEYS("bull:mail:stalled", "bull:mail:stalled-check"));
    expect("queues:", KEYS("queues:default", "queues:default:reserved"));
    expect("laravel_database_queues:",
           KEYS("laravel_database_queues:default", "laravel_database_queues:default:notify"));
    expect("rq:", KEYS("rq:job:5f1c", "rq:queue:default", "rq:queues"));
    expect("unacked", KEYS("unacked", "unacked_index"));
    expect("app:v2:", KEYS("app:v2:a", "app:v2:b"));
}

static void ids_are_left_out(void **state)
{
    (void)state;
    expect("bull:mail:", KEYS("bull:mail:7", "bull:mail:7:lock"));
    expect("rq:job:",
           KEYS("rq:job:3fa85f64-5717-4562-b3fc-2c963f66afa6", "rq:job:3fa85f64-5717-4562-b3fc-2c963f66afa6:x"));
    expect("job_", KEYS("job_1234_data", "job_1234_lock"));
    expect("job", KEYS("job1234:data", "job1234:lock"));
    expect("", KEYS("abc3f91e:data", "abc3f91e:lock"));
    expect("", KEYS(":1:a", ":1:b"));
}

static void some_keys_need_or_have_no_prefix(void **state)
{
    (void)state;
    expect("", KEYS("jobs:a", "jobs:a"));
    expect("", KEYS("jobs:and-a-name-that-is-longer-than-32-a", "jobs:and-a-name-that-is-longer-than-32-a"));
    expect("jobs:", KEYS("jobs:and-a-name-that-is-longer-than-32-a", "jobs:and-a-name-that-is-longer-than-32-b"));
    expect("", KEYS("bull:{mail}:id", "bull:{mail}:wait"));
    expect("", KEYS("bull:a", "bull:b", "bull:{mail}:wait", "bull:c"));
    expect("", KEYS("source", "sorted"));
}

static void a_prefix_is_text(void **state)
{
    (void)state;
    expect("jobs:", KEYS("jobs:\x1b[2J:a", "jobs:\x1b[2J:b"));
    expect("jobs:", KEYS("jobs:\xff:a", "jobs:\xff:b"));
    expect("jobs:", KEYS("jobs:\xc2\x9b:a", "jobs:\xc2\x9b:b"));
    expect("jobs:", KEYS("jobs:{:a", "jobs:{:b"));
    expect("caf\xc3\xa9:", KEYS("caf\xc3\xa9:a", "caf\xc3\xa9:b"));
    expect("caf", KEYS("caf\xc3\xa9", "caf\xc3\xa8"));
}

static const struct prefix_count *count_of(const struct prefix_table *table, const char *prefix)
{
    for (const struct prefix_count *at = table->counts; at < table->counts + table->count; at++)
        if (span_equal(key_prefix_span(&at->prefix), span_string(prefix)))
            return at;
    return NULL;
}

/* The name has only letters. */
static void note_named(struct prefix_table *table, const char *head, uint32_t number)
{
    char text[32];
    snprintf(text, sizeof text, "%s%c%c%c:", head, 'a' + number % 26, 'a' + number / 26 % 26, 'a' + number / 676 % 26);
    prefix_table_note(table, span_string(text), 0);
}

static void many_names_become_one_prefix(void **state)
{
    (void)state;
    struct prefix_table table = {0};
    prefix_table_note(&table, span_string("app:bull:mail:"), 0);
    for (uint32_t i = 0; i < PREFIX_SIBLINGS_MAX; i++)
        note_named(&table, "app:user:", i);
    assert_int_equal(table.count, 1 + PREFIX_SIBLINGS_MAX);
    for (uint32_t i = PREFIX_SIBLINGS_MAX; i < 1000; i++)
        note_named(&table, "app:user:", i);
    for (uint32_t i = 0; i < 100; i++) {
        char text[16];
        snprintf(text, sizeof text, "job%u:", i);
        prefix_table_note(&table, span_string(text), 0);
    }
    assert_int_equal(table.count, 3);
    assert_int_equal(count_of(&table, "app:bull:mail:")->uses, 1);
    assert_int_equal(count_of(&table, "job")->uses, 100);
    assert_int_equal(prefix_recent_uses(count_of(&table, "app:user:"), 0), 1000);
}

static void a_busy_prefix_stays_in_a_full_table(void **state)
{
    (void)state;
    struct prefix_table table = {0};
    for (uint32_t i = 0; i < 100 * PREFIX_TABLE_SIZE; i++)
        note_named(&table, "old", i % PREFIX_TABLE_SIZE);
    for (uint32_t i = 0; i < 10000; i++) {
        note_named(&table, "new", i);
        if (i % 10 == 0)
            prefix_table_note(&table, span_string("jobs:"), 0);
    }
    assert_int_equal(table.count, PREFIX_TABLE_SIZE);
    assert_in_range(count_of(&table, "jobs:")->uses, 900, 1000);
}

static void uses_are_recent_for_a_minute(void **state)
{
    (void)state;
    struct prefix_table table = {0};
    for (int64_t second = 0; second < 300; second++)
        prefix_table_note(&table, span_string("jobs:"), second * NS_PER_S);
    const struct prefix_count *count = count_of(&table, "jobs:");
    assert_int_equal(prefix_recent_uses(count, 299 * NS_PER_S), 60);
    assert_int_equal(prefix_recent_uses(count, 329 * NS_PER_S), 30);
    assert_int_equal(prefix_recent_uses(count, 359 * NS_PER_S), 0);
    prefix_table_note(&table, span_string("jobs:"), 9000 * NS_PER_S);
    assert_int_equal(prefix_recent_uses(count, 9000 * NS_PER_S), 1);
    assert_int_equal(count->uses, 301);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(job_queues_have_their_prefixes),
        cmocka_unit_test(ids_are_left_out),
        cmocka_unit_test(some_keys_need_or_have_no_prefix),
        cmocka_unit_test(a_prefix_is_text),
        cmocka_unit_test(many_names_become_one_prefix),
        cmocka_unit_test(a_busy_prefix_stays_in_a_full_table),
        cmocka_unit_test(uses_are_recent_for_a_minute),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
