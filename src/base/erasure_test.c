#include "base/erasure.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "base/error.h"
#include "base/random.h"
#include "base/test_seed.h"

enum { SIZE_MOST = 300 };

static struct erasure_plan plan;
static struct random generator;
static uint8_t whole[ERASURE_PIECES_MAX][SIZE_MOST], rebuilt[ERASURE_PIECES_MAX][SIZE_MOST];
static uint8_t *whole_pieces[ERASURE_PIECES_MAX], *rebuilt_pieces[ERASURE_PIECES_MAX];

static void encode(uint32_t k, uint32_t m, size_t size)
{
    memset(whole, 0, sizeof whole);
    for (uint32_t piece = 0; piece < k; piece++)
        for (size_t at = 0; at < size; at++)
            whole[piece][at] = (uint8_t)random_u64(&generator);
    assert_int_equal(erasure_plan(&plan, k, m, erasure_first(k), erasure_first(k + m)), OK);
    erasure_compute(&plan, whole_pieces, size);
}

static void assert_rebuilds(uint32_t k, uint32_t m, uint64_t have, size_t size)
{
    memcpy(rebuilt, whole, (size_t)(k + m) * SIZE_MOST);
    for (uint32_t piece = 0; piece < k + m; piece++)
        if ((have >> piece & 1) == 0)
            memset(rebuilt[piece], 0xa5, size);
    assert_int_equal(erasure_plan(&plan, k, m, have, erasure_first(k + m)), OK);
    erasure_compute(&plan, rebuilt_pieces, size);
    assert_memory_equal(rebuilt, whole, (size_t)(k + m) * SIZE_MOST);
}

/* RS-1, RS-2 and RS-3. */
static void any_k_pieces_give_all_and_fewer_give_an_error(void **state)
{
    (void)state;
    for (uint32_t n = 1; n <= 9; n++)
        for (uint32_t k = 1; k <= n; k++) {
            size_t size = 1 + random_below(&generator, SIZE_MOST);
            encode(k, n - k, size);
            for (uint64_t have = 0; have <= erasure_first(n); have++)
                if ((uint32_t)__builtin_popcountll(have) >= k)
                    assert_rebuilds(k, n - k, have, size);
                else
                    assert_int_equal(erasure_plan(&plan, k, n - k, have, erasure_first(n)), ERROR_NOT_FOUND);
        }
}

static void the_largest_codes_work_and_larger_ones_are_refused(void **state)
{
    (void)state;
    for (uint32_t k = 8; k <= ERASURE_PIECES_MAX; k += 8) {
        uint64_t have = UINT64_MAX;
        while ((uint32_t)__builtin_popcountll(have) > k)
            have &= ~(UINT64_C(1) << random_below(&generator, 64));
        encode(k, ERASURE_PIECES_MAX - k, 100);
        assert_rebuilds(k, ERASURE_PIECES_MAX - k, have, 100);
    }
    assert_int_equal(erasure_plan(&plan, 0, 2, 3, 3), ERROR_INVALID);
    assert_int_equal(erasure_plan(&plan, 60, 5, UINT64_MAX, 0), ERROR_INVALID);
    assert_int_equal(erasure_plan(&plan, 2, UINT32_MAX, 3, 3), ERROR_INVALID);
}

/* RS-4. */
static void a_change_of_one_piece_can_be_added_to_the_parity(void **state)
{
    (void)state;
    for (size_t size = 1; size <= SIZE_MOST; size += 13) {
        uint8_t change[SIZE_MOST];
        encode(5, 3, size);
        for (size_t at = 0; at < size; at++) {
            change[at] = (uint8_t)random_u64(&generator);
            whole[size % 5][at] ^= change[at];
        }
        erasure_add(&plan, (uint32_t)(size % 5), change, whole_pieces, size);
        assert_rebuilds(5, 3, erasure_first(5), size);
    }
}

/* The factor of data piece j in piece i is 1 / (i xor j), in the field of the polynomial 0x11D. */
static void the_stored_parity_stays_the_same(void **state)
{
    (void)state;
    memset(whole, 0, sizeof whole);
    for (uint32_t piece = 0; piece < 4; piece++)
        whole[piece][piece] = 1;
    assert_int_equal(erasure_plan(&plan, 4, 2, erasure_first(4), erasure_first(6)), OK);
    erasure_compute(&plan, whole_pieces, 4);
    assert_memory_equal(whole[4], "\x47\xa7\x7a\xba", 4);
    assert_memory_equal(whole[5], "\xa7\x47\xba\x7a", 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_k_pieces_give_all_and_fewer_give_an_error),
        cmocka_unit_test(the_largest_codes_work_and_larger_ones_are_refused),
        cmocka_unit_test(a_change_of_one_piece_can_be_added_to_the_parity),
        cmocka_unit_test(the_stored_parity_stays_the_same),
    };
    random_seed(&generator, test_seed("erasure_test"));
    for (uint32_t piece = 0; piece < ERASURE_PIECES_MAX; piece++) {
        whole_pieces[piece] = whole[piece];
        rebuilt_pieces[piece] = rebuilt[piece];
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
