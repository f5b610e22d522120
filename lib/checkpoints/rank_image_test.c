/* The image has the same bytes wherever the regions lie, and however they are copied. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "lib/checkpoints/rank_image.h"

enum { LARGE = 4 << 20, BLOCK = LOCKSTEP_CHECKPOINT_BLOCK_BYTES, FIRST_AT = 64, SECOND_AT = 128 };

/* The large region ends where its allocation does, so that a sanitizer sees a read beyond it. */
static void check_image(size_t offset, size_t size)
{
    static struct rank_regions regions;
    struct rank_image image = {0};
    struct rank_trouble trouble = {0};
    char small[] = "abc";
    uint8_t *memory = malloc(offset + size), *expected = calloc(1, LARGE + BLOCK);
    assert_true(memory != NULL && expected != NULL);
    for (size_t i = 0; i < offset + size; i++)
        memory[i] = (uint8_t)(1 + i % 251);
    const uint64_t table[] = {2, 3, sizeof small, 7, size};
    for (size_t i = 0; i < sizeof table / sizeof table[0]; i++)
        store_u64(expected + 8 * i, table[i]);
    memcpy(expected + FIRST_AT, small, sizeof small);
    memcpy(expected + SECOND_AT, memory + offset, size);

    assert_int_equal(rank_regions_put(&regions, (struct rank_region){7, memory + offset, size}), LOCKSTEP_OK);
    assert_int_equal(rank_regions_put(&regions, (struct rank_region){3, small, sizeof small}), LOCKSTEP_OK);
    assert_true(rank_image_fit(&image, &regions, BLOCK, &trouble));
    assert_int_equal(image.size, LARGE + BLOCK);
    memset(image.bytes, 0xFF, image.size);
    rank_image_fill(&image, &regions);
    assert_true(memcmp(image.bytes, expected, image.size) == 0);
    rank_image_free(&image);
    free(expected);
    free(memory);
}

static void large_regions_are_stored_alike_from_any_address(void **state)
{
    (void)state;
    check_image(0, LARGE - 1);
    check_image(0, LARGE);
    check_image(1, LARGE + 1);
    check_image(48, LARGE + 63);
    check_image(4095, LARGE + 2049);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(large_regions_are_stored_alike_from_any_address)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
