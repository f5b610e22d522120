/* The writer and the reader of records. Stored samples pin the bytes of the old forms (old_logs_test.c). */
#include "service/kv/kv_test.h"
#include "service/kv/record/kv_record_head.h"

static struct kv_test *test;

static int set_up(void **)
{
    test = kv_test_start();
    expect(test, "SET text twelve-bytes EXAT 4000000000", "+OK|");
    expect(test, "HSET hash a 1 long-name long-value", ":2|");
    return 0;
}

static int tear_down(void **)
{
    kv_test_free(test);
    return 0;
}

static struct kv_record record_of(const char *key, enum kv_record_form form)
{
    return kv_record_of(test->kv, kv_store_find(test->kv, 0, span_string(key)).entry, form);
}

/* The value goes in pieces of that size. */
static struct buffer written(const struct kv_record *record, size_t size)
{
    struct buffer out = {.heap = test->other};
    struct kv_record head = *record;
    struct kv_record_position at = {0};
    head.value.bytes.size = 0;
    assert_true(kv_record_write(&head, &out));
    for (size_t begin = out.size; !kv_record_write_piece(&record->value, record->form, &at, record->count, size, &out);
         begin = out.size)
        assert_int_equal(out.size - begin, size);
    return out;
}

static bool read_whole(struct span bytes, enum kv_record_form form, struct kv_record *out)
{
    if (!kv_record_read(bytes, form, out))
        return false;
    out->value.row.pool = &test->kv->pool;
    if (out->type != TYPE_STRING)
        out->value.bytes = kv_record_read_items(out->value.bytes, form, &out->value.row);
    return kv_record_is_whole(out);
}

static void a_record_has_the_layout_that_checkpoints_store(void **)
{
    static const char bytes[] = "\4\0\0\0\10\0\0\0"
                                "\2\0\0\0\0\0\0\0"
                                "\377\377\377\377\377\377\377\177"
                                "\7\0\0\0\4\0"
                                "hash\2\0\0\0\0\0\0\0"
                                "\1\0\0\0\1\0\0\0a1"
                                "\11\0\0\0\12\0\0\0long-namelong-value";
    struct kv_record record = record_of("hash", RECORD_FORM);
    record.use = 7;
    const struct buffer out = written(&record, SIZE_MAX);
    assert_true(span_equal(buffer_span(&out), span_of(bytes, sizeof bytes - 1)));
}

static void pieces_may_end_anywhere(void **)
{
    static const enum kv_record_form forms[] = {RECORD_FORM, RECORD_FORM_OF_OLD_ENTRY};
    for (size_t i = 0; i < 4; i++) {
        const struct kv_record record = record_of(i < 2 ? "text" : "hash", forms[i % 2]);
        const struct buffer whole = written(&record, SIZE_MAX);
        for (size_t size = 1; size <= whole.size; size++) {
            const struct buffer pieces = written(&record, size);
            assert_true(span_equal(buffer_span(&pieces), buffer_span(&whole)));
        }
        struct kv_record found;
        assert_true(read_whole(buffer_span(&whole), record.form, &found));
        assert_true(span_equal(found.key, record.key) && found.type == record.type && found.use == record.use);
        assert_int_equal(found.deadline_ms, record.deadline_ms);
        found.count = record.count;
        const struct buffer again = written(&found, SIZE_MAX);
        assert_true(span_equal(buffer_span(&again), buffer_span(&whole)));
        items_clear(&found.value.row);
    }
}

static void a_record_that_is_cut_short_or_of_no_type_is_refused(void **)
{
    for (size_t i = 0; i < 2; i++) {
        struct kv_record record = record_of(i == 0 ? "text" : "hash", RECORD_FORM);
        struct buffer whole = written(&record, SIZE_MAX);
        for (size_t size = 0; size < whole.size; size++) {
            struct kv_record found = {0};
            assert_false(read_whole(span_of(whole.data, size), RECORD_FORM, &found));
            items_clear(&found.value.row);
        }
        record.type = TYPE_COUNT;
        whole = written(&record, SIZE_MAX);
        assert_false(kv_record_read(buffer_span(&whole), RECORD_FORM, &record));
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_record_has_the_layout_that_checkpoints_store),
        TEST(pieces_may_end_anywhere),
        TEST(a_record_that_is_cut_short_or_of_no_type_is_refused),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
