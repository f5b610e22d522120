#include "base/map.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static _Alignas(16) uint8_t region[1 << 19];

static struct map empty_map(void)
{
    struct map map;
    map_init(&map, heap_init(region, sizeof region));
    return map;
}

static uint32_t longest_run(const struct map *map)
{
    uint32_t longest = 0;
    for (uint32_t at = 0, run = 0; at < map->slot_count; at++) {
        run = map->slots[at].value == MAP_NONE ? 0 : run + 1;
        longest = run > longest ? run : longest;
    }
    return longest;
}

static void keys_are_found_and_spread_whichever_bits_differ(void **state)
{
    (void)state;
    struct map map = empty_map();
    for (unsigned shift = 0; shift <= 51; shift++) {
        for (uint64_t i = 0; i < 4000; i++) {
            uint32_t *value = map_at(&map, i << shift);
            assert_int_equal(*value, MAP_NONE);
            *value = (uint32_t)i;
        }
        for (uint64_t i = 0; i < 4000; i++)
            ++*map_at(&map, i << shift);
        for (uint64_t i = 0; i < 8000; i++)
            assert_int_equal(map_get(&map, i << shift), i < 4000 ? i + 1 : MAP_NONE);
        assert_int_equal(map.count, 4000);
        assert_in_range(longest_run(&map), 1, 100);
        map_free(&map);
        assert_int_equal(heap_used(map.heap), 0);
    }
}

static void a_key_is_there_once_it_has_a_value(void **state)
{
    (void)state;
    struct map map = empty_map();
    assert_int_equal(map_get(&map, UINT64_MAX), MAP_NONE);
    assert_non_null(map_at(&map, UINT64_MAX));
    assert_int_equal(map_get(&map, UINT64_MAX), MAP_NONE);
    *map_at(&map, UINT64_MAX) = 0;
    assert_int_equal(map_get(&map, UINT64_MAX), 0);
}

static void clearing_keeps_only_memory_that_was_needed(void **state)
{
    (void)state;
    struct map map = empty_map();
    map_clear(&map);
    assert_true(map_reserve(&map, 1024));
    const struct map_slot *slots = map.slots;
    for (uint32_t i = 0; i < 1024; i++)
        *map_at(&map, i) = i;
    map_clear(&map);
    assert_ptr_equal(map.slots, slots);
    *map_at(&map, 5000) = 1;
    assert_int_equal(map_get(&map, 7), MAP_NONE);
    map_clear(&map);
    assert_int_equal(heap_used(map.heap), 0);
}

static void a_full_heap_loses_no_key(void **state)
{
    (void)state;
    struct map map = empty_map();
    uint32_t count = 0;
    for (uint32_t *value; (value = map_at(&map, count)) != NULL;)
        *value = count++;
    assert_false(map_reserve(&map, UINT64_MAX));
    assert_true(count >= 4096);
    assert_non_null(map_at(&map, 7));
    for (uint32_t i = 0; i <= count; i++)
        assert_int_equal(map_get(&map, i), i < count ? i : MAP_NONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_are_found_and_spread_whichever_bits_differ),
        cmocka_unit_test(a_key_is_there_once_it_has_a_value),
        cmocka_unit_test(clearing_keeps_only_memory_that_was_needed),
        cmocka_unit_test(a_full_heap_loses_no_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
