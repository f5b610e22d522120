/* The ledger against a plain table, and its bytes. */
#include "node/speech/ledger.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "base/random.h"
#include "base/test_seed.h"

enum { SIDE = 4 };
static const uint32_t whos[SIDE] = {0, 1, 7, UINT32_MAX};

static void rows_are_found_as_in_a_table(void **state)
{
    struct ledger ledger = {.heap = *state};
    uint64_t table[SIDE][SIDE][SIDE] = {0};
    size_t used = heap_used(ledger.heap);
    struct random random;
    random_seed(&random, test_seed("ledger_test"));
    for (uint64_t step = 1; step < 5000; step++) {
        uint32_t kind = (uint32_t)random_below(&random, SIDE), count, expected = 0;
        uint64_t who = random_below(&random, SIDE), number = random_below(&random, SIDE);
        struct row *row = ledger_find(&ledger, kind, whos[who], number);
        assert_int_equal(row != NULL ? row->value : 0, table[kind][who][number]);
        row = ledger_open(&ledger, kind, whos[who], number);
        ledger_keep(&ledger, row, span_string("abc"));
        row->value = table[kind][who][number] = random_chance(&random, 1, 2) ? step : 0;
        if (row->value == 0)
            ledger_remove(&ledger, row, 1);
        row = ledger_whose(&ledger, kind, whos[who], &count);
        for (uint32_t i = 0; i < SIDE; i++)
            if (table[kind][who][i] != 0)
                assert_int_equal(row[expected++].value, table[kind][who][i]);
        assert_int_equal(count, expected);
        assert_int_equal(ledger.kept_bytes, 3 * ledger.count);
    }
    ledger_clear(&ledger);
    assert_int_equal(heap_used(ledger.heap), used);
}

static void it_comes_back_whole_or_not_at_all(void **state)
{
    struct ledger ledger = {.heap = *state}, copy = {.heap = *state};
    struct buffer bytes;
    buffer_init(&bytes, *state);
    ledger_keep(&ledger, ledger_open(&ledger, 2, 1, 5), span_string("answer"));
    ledger_open(&ledger, 1, 9, 0)->flags = 3;
    assert_true(ledger_write(&ledger, &bytes));
    for (size_t size = 8; size <= bytes.size; size++)
        assert_int_equal(ledger_read(&copy, &(struct span){bytes.data, size}), size == bytes.size);
    assert_int_equal(ledger_digest(&copy, 0), ledger_digest(&ledger, 0));
    copy.rows[1].bytes[0]++;
    assert_int_not_equal(ledger_digest(&copy, 0), ledger_digest(&ledger, 0));
    bytes.data[8] = 3; /* the first row's kind is above the second's */
    assert_false(ledger_read(&copy, &(struct span){bytes.data, bytes.size}));
}

/* So checkpoints of services that do not speak are those that the oldest level reads. */
static void an_empty_one_leaves_no_trace(void **state)
{
    struct ledger ledger = {.heap = *state};
    struct buffer bytes;
    struct span sessions = span_string("a table of sessions");
    buffer_init(&bytes, *state);
    assert_true(ledger_write(&ledger, &bytes) && ledger_read(&ledger, &sessions));
    assert_int_equal(bytes.size, 0);
    assert_true(span_equal(sessions, span_string("a table of sessions")));
    assert_int_equal(ledger_digest(&ledger, 42), 42);
}

int main(void)
{
    struct heap *heap = heap_create_system(16 << 20);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_prestate(rows_are_found_as_in_a_table, heap),
        cmocka_unit_test_prestate(it_comes_back_whole_or_not_at_all, heap),
        cmocka_unit_test_prestate(an_empty_one_leaves_no_trace, heap),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    heap_destroy_system(heap);
    return failed;
}
