/* Short commands that could make a member do or hold much. */
#include "service/kv/kv_test.h"

enum { HEAP_BYTES = 16 << 20, VALUE_BYTES = 256 << 10 };

static const char *repeated(const char *head, const char *part, size_t count)
{
    static char line[2 * VALUE_BYTES];
    char *end = stpcpy(line, head);
    while (count-- > 0)
        end = stpcpy(end, part);
    return line;
}

static struct kv_test *with_large_field(void)
{
    struct kv_test *t = kv_test_new(HEAP_BYTES, 0);
    expect(t, repeated("HSET h f ", "v", VALUE_BYTES), ":1|");
    return t;
}

static void expect_dropped(const struct kv_test *t)
{
    static const char error[] = "-ERR the command was executed, but its answer";
    assert_true(t->reply.capacity < 3 * HEAP_BYTES);
    assert_memory_equal(t->reply.data, error, sizeof error - 1);
}

static void test_an_answer_is_bounded(void **state)
{
    (void)state;
    struct kv_test *t = with_large_field();
    kv_test_run(t, repeated("HMGET h", " f", 400));
    expect_dropped(t);
    expect(t, repeated("SET s ", "v", VALUE_BYTES), "+OK|");
    kv_test_run(t, repeated("MGET", " s", 400));
    expect_dropped(t);
    kv_test_free(t);
}

static void test_the_answers_of_a_transaction_are_bounded_together(void **state)
{
    (void)state;
    enum { COMMANDS = 300 };
    struct kv_test *t = with_large_field();
    struct buffer inner = {.heap = t->other};
    buffer_clear(&t->command);
    size_t at = command_begin(&t->command, OP_EXEC, 0, 1 + COMMANDS);
    command_argument(&t->command, span_string(""));
    for (int i = 1; i <= COMMANDS; i++) {
        buffer_clear(&inner);
        kv_test_encode(&inner, i < COMMANDS ? "DUMP h" : "EVAL redis.call('set','n',#redis.call('hget','h','f')) 0");
        command_argument(&t->command, buffer_span(&inner));
    }
    command_end(&t->command, at);
    kv_test_deliver(t, false);
    expect_dropped(t);
    expect(t, "GET n", "$6|262144|");
    kv_test_free(t);
}

static void test_an_answer_to_a_script_ends_at_its_memory(void **state)
{
    (void)state;
    struct kv_test *t = with_large_field();
    expect(t, "CONFIGURE script-max-memory 2000000", "+OK|");
    assert_non_null(strstr(kv_test_run(t, repeated("EVAL redis.call(unpack(ARGV)) 0 HMGET h", " f", 400)), "memory"));
    assert_true(t->reply.capacity < HEAP_BYTES / 2);
    kv_test_free(t);
}

/* A copy shares its blocks until one of the two is written to. */
static void test_a_field_is_not_written_for_the_deadline_that_it_has(void **state)
{
    (void)state;
    struct kv_test *t = with_large_field();
    expect(t, "HEXPIRE h 9 FIELDS 1 f", "*1|:1|");
    expect(t, "COPY h copy", ":1|");
    size_t before = heap_used(t->heap);
    expect(t, "HEXPIRE h 9 FIELDS 2 f f", "*2|:1|:1|");
    assert_true(heap_used(t->heap) < before + VALUE_BYTES);
    assert_int_equal(kv_store_version(t->kv, 0, span_string("h")), t->index);
    kv_test_free(t);
}

static void test_a_script_keeps_a_hyperloglog_once_for_undoing(void **state)
{
    (void)state;
    struct kv_test *t = kv_test_start();
    expect(t, "CONFIGURE script-max-memory 2000000 hll-sparse-max-bytes 0", "+OK|");
    expect(t, "PFADD p first", ":1|");
    expect(t, "EVAL for\ti=1,500\tdo\tredis.call('pfadd','p',i)end 0", "_|");
    kv_test_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_answer_is_bounded),
        cmocka_unit_test(test_the_answers_of_a_transaction_are_bounded_together),
        cmocka_unit_test(test_an_answer_to_a_script_ends_at_its_memory),
        cmocka_unit_test(test_a_field_is_not_written_for_the_deadline_that_it_has),
        cmocka_unit_test(test_a_script_keeps_a_hyperloglog_once_for_undoing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
