#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "base/heap_within.h"

enum { OUTER_BYTES = 32 << 20, INNER_BYTES = 8 << 20, BLOCK_BYTES = 20000, BLOCKS_MAX = INNER_BYTES / BLOCK_BYTES };

/* Fills the heap, and returns how many blocks it has held. */
static size_t fill(struct heap *heap)
{
    static uint8_t *blocks[BLOCKS_MAX + 1];
    size_t count = 0;
    while ((blocks[count] = heap_alloc(heap, BLOCK_BYTES)) != NULL) {
        memset(blocks[count], (uint8_t)count, BLOCK_BYTES);
        assert_true(++count <= BLOCKS_MAX);
    }
    for (size_t i = 0; i < count; i++)
        assert_true(blocks[i][0] == (uint8_t)i && blocks[i][BLOCK_BYTES - 1] == (uint8_t)i);
    heap_check(heap);
    return count;
}

static void both_kinds_keep_their_bound_and_give_all_back(void **state)
{
    (void)state;
    struct heap *outer = heap_create_system(OUTER_BYTES);
    for (int grows = 0; grows < 2; grows++) {
        struct heap *heap = (grows ? heap_create_growing_within : heap_create_within)(outer, INNER_BYTES);
        assert_int_equal(heap_size(heap), INNER_BYTES);
        assert_true(!grows || heap_used(outer) < INNER_BYTES / 16);
        assert_true(fill(heap) > BLOCKS_MAX * 9 / 10);
        heap_destroy_within(outer, heap);
        assert_int_equal(heap_used(outer), 0);
    }
    heap_destroy_system(outer);
}

static void a_full_outer_heap_ends_the_growth(void **state)
{
    (void)state;
    struct heap *outer = heap_create_system(INNER_BYTES / 2), *heap = heap_create_growing_within(outer, INNER_BYTES);
    assert_in_range(fill(heap), 1, BLOCKS_MAX / 2);
    heap_destroy_within(outer, heap);
    assert_int_equal(heap_used(outer), 0);
    heap_destroy_system(outer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(both_kinds_keep_their_bound_and_give_all_back),
                                       cmocka_unit_test(a_full_outer_heap_ends_the_growth)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
