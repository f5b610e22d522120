/* From a checkpoint to an RDB file. tests/rdb_snapshot_test.py has a real Redis load such files. */
#include "service/kv/dump/rdb_checkpoint.h"

#include "service/kv/dump/rdb.h"
#include "service/kv/kv_test.h"

/* Converts in pieces of that size, and asserts that all memory comes back. The file is in the test's own heap. */
static enum rdb_conversion_result convert(struct kv_test *test, struct span checkpoint, size_t piece,
                                          struct buffer *file)
{
    size_t used = heap_used(test->heap);
    *file = (struct buffer){.heap = test->other};
    struct rdb_conversion *conversion = rdb_conversion_create(test->heap, &test->spec, RDB_VERSION_WRITTEN, NULL, file);
    assert_non_null(conversion);
    enum rdb_conversion_result result = CONVERSION_GOES_ON;
    for (size_t at = 0; at < checkpoint.size && result == CONVERSION_GOES_ON; at += piece)
        result = rdb_conversion_next(
            conversion, span_of(checkpoint.data + at, checkpoint.size - at < piece ? checkpoint.size - at : piece));
    if (result == CONVERSION_GOES_ON)
        result = rdb_conversion_end(conversion);
    rdb_conversion_free(conversion);
    assert_int_equal(heap_used(test->heap), used);
    return result;
}

static void an_increment_gives_the_file_of_the_whole_state_however_it_is_split(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    struct buffer base = {.heap = test->other}, increment = base, whole = base, file, other;
    expect(test, "MSET kept 1 removed 2", "+OK|");
    kv_test_base(test, &base);
    expect(test, "DEL removed", ":1|");
    (void)kv_test_increment(test, &increment, buffer_span(&base));
    kv_test_checkpoint(test, &whole, 4096);

    static const char content[] = "REDIS0010\xfe\0\0\4kept\1"
                                  "1\xff";
    assert_int_equal(convert(test, buffer_span(&whole), 4096, &file), CONVERSION_GOES_ON);
    assert_int_equal(file.size, sizeof content - 1 + 8);
    assert_memory_equal(file.data, content, sizeof content - 1);
    assert_int_equal(load_u64(file.data + file.size - 8), rdb_checksum(0, span_of(content, sizeof content - 1)));
    for (size_t piece = 1; piece < 50; piece++) {
        assert_int_equal(convert(test, buffer_span(&increment), piece, &other), CONVERSION_GOES_ON);
        assert_true(span_equal(buffer_span(&file), buffer_span(&other)));
    }
    kv_test_free(test);
}

static void a_checkpoint_that_is_cut_anywhere_fails_and_frees_everything(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    struct buffer checkpoint = {.heap = test->other}, file;
    expect(test, "RPUSH list a b c", ":3|");
    expect(test, "SET timed value PX 1000", "+OK|");
    kv_test_checkpoint(test, &checkpoint, 4096);
    for (size_t size = 1; size <= checkpoint.size; size++)
        assert_int_equal(convert(test, span_of(checkpoint.data, size), 7, &file),
                         size < checkpoint.size ? CONVERSION_FAILED : CONVERSION_GOES_ON);
    kv_test_free(test);
}

static void a_value_is_put_together_from_an_increment_and_its_base(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    struct buffer base = {.heap = test->other}, increment = base, whole = base, file, other;
    char line[300];
    for (int i = 0; i < 30; i++) {
        snprintf(line, sizeof line, "RPUSH list x%0200d", i);
        kv_test_run(test, line);
    }
    kv_test_base(test, &base);
    expect(test, "LSET list 15 new", "+OK|");
    assert_true(kv_test_increment(test, &increment, buffer_span(&base)) < base.size / 2);
    kv_test_checkpoint(test, &whole, 4096);
    kv_collect(test->kv, UINT32_MAX);

    assert_int_equal(convert(test, buffer_span(&whole), 4096, &file), CONVERSION_GOES_ON);
    for (size_t size = 1; size < increment.size; size += 37)
        assert_int_equal(convert(test, span_of(increment.data, size), 100, &other), CONVERSION_FAILED);
    assert_int_equal(convert(test, buffer_span(&increment), 7, &other), CONVERSION_GOES_ON);
    assert_true(span_equal(buffer_span(&file), buffer_span(&other)));
    kv_test_free(test);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_increment_gives_the_file_of_the_whole_state_however_it_is_split),
        cmocka_unit_test(a_checkpoint_that_is_cut_anywhere_fails_and_frees_everything),
        cmocka_unit_test(a_value_is_put_together_from_an_increment_and_its_base),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
