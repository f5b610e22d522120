#include "base/array.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static _Alignas(16) uint8_t region[1 << 18];

struct pair {
    uint64_t wide;
    uint8_t narrow;
};

static void elements_stay_while_the_array_moves(void **state)
{
    (void)state;
    struct heap *heap = heap_init(region, sizeof region);
    struct pair *pairs = NULL;
    uint32_t *numbers = NULL, pair_count = 0, pair_capacity = 0, count = 0, capacity = 0, growths = 0;
    for (uint32_t i = 0; i < 2000; i++) {
        growths += count == capacity;
        assert_true(array_append(heap, &pairs, &pair_count, &pair_capacity, (struct pair){i, (uint8_t)i}));
        uint32_t *number = array_push(heap, &numbers, &count, &capacity);
        assert_ptr_equal(number, &numbers[i]);
        *number = 3 * i;
    }
    assert_true(pair_count == 2000 && count == 2000 && growths <= 11);
    for (uint32_t i = 0; i < count; i++)
        assert_true(pairs[i].wide == i && pairs[i].narrow == (uint8_t)i && numbers[i] == 3 * i);
    heap_check(heap);
    heap_free(heap, pairs);
    heap_free(heap, numbers);
    assert_int_equal(heap_used(heap), 0);
}

static void reserved_room_is_there(void **state)
{
    (void)state;
    struct heap *heap = heap_init(region, sizeof region);
    struct pair *pairs = NULL;
    uint32_t capacity = 0;
    assert_true(array_reserve(heap, &pairs, &capacity, 1000));
    assert_true(capacity >= 1000 && heap_size_of(pairs) >= capacity * sizeof *pairs);
}

static void a_failure_changes_nothing(void **state)
{
    (void)state;
    struct heap *heap = heap_init(region, sizeof region);
    uint32_t *numbers = NULL, count = 0, capacity = 0, appended = 0;
    while (array_append(heap, &numbers, &count, &capacity, appended))
        appended++;
    assert_null(array_push(heap, &numbers, &count, &capacity));
    uint64_t beyond = (UINT64_C(1) << 32) + 1;
    assert_false(array_reserve(heap, &numbers, &capacity, beyond));
    assert_false(array_grow(heap, &numbers, &capacity, count + 1, SIZE_MAX / 2 + 1));
    assert_true(appended > 0 && count == appended && capacity == appended);
    for (uint32_t i = 0; i < count; i++)
        assert_int_equal(numbers[i], i);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(elements_stay_while_the_array_moves),
        cmocka_unit_test(reserved_room_is_there),
        cmocka_unit_test(a_failure_changes_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
