/* Rows that are laid from sorted piles, joined and sifted, beside rows that get their items one by one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* cmocka wants the above first. */
#include <cmocka.h>

#include "base/heap_system.h"
#include "base/random.h"
#include "base/test_seed.h"
#include "service/kv/store/items_pile.h"

static struct random dice;
static const uint64_t hash_key[2] = {1, 2};

/* Keys that are spread like hashes, that share long beginnings, that end in zeros, or that fill a leaf. */
static struct span draw_tail(unsigned kind, uint8_t bytes[3000])
{
    size_t size = random_below(&dice, kind == 3 && random_chance(&dice, 1, 20) ? 3000 : kind == 0 ? 12 : 40);
    memset(bytes, 0, size);
    for (size_t i = 0; i < size; i++)
        if (kind == 0 || kind == 3 || random_chance(&dice, 1, kind == 1 ? 4 : 30))
            bytes[i] = (uint8_t)random_below(&dice, kind == 0 ? 256 : 3);
    return span_of(bytes, size);
}

/* The model has each item behind those with an equal key. */
static void fill(struct item_pile *pile, struct items *model, uint8_t section, uint32_t count)
{
    unsigned kind = (unsigned)random_below(&dice, 4);
    for (uint32_t number = 0; number < count; number++) {
        uint8_t bytes[3000];
        struct item_key key = {.tail = draw_tail(kind, bytes)};
        uint64_t rank;
        item_key_add(&key, section, 1);
        items_pile_add(pile, &key, span_of(&number, sizeof number));
        if (!items_search(model, &key, &rank, NULL))
            items_insert(model, rank, &key, span_of(&number, sizeof number));
    }
}

/* Of equal keys it takes the first, which the model has. */
static void lay(struct item_pile *pile, struct items *row)
{
    struct items_layer layer;
    items_lay_begin(&layer, row);
    items_pile_sort(pile);
    for (size_t i = 0; i < pile->count; i++)
        if (i == 0 || !span_equal(items_pile_at(pile, i - 1).key, items_pile_at(pile, i).key))
            items_lay(&layer, items_pile_at(pile, i));
    items_lay_end(&layer);
    items_pile_free(pile);
}

static void agree(const struct items *row, const struct items *model)
{
    items_check(row);
    assert_int_equal(items_count(row), items_count(model));
    assert_int_equal(items_bytes(row), items_bytes(model));
    assert_int_equal(items_digest(row, hash_key, 0), items_digest(model, hash_key, 0));
    struct items_cursor cursor = items_from(model, 0);
    for (struct item item; items_next(&cursor, &item);) {
        uint64_t rank;
        assert_true(items_search(row, &(struct item_key){.tail = item.key}, &rank, NULL) && rank + 1 == cursor.rank);
    }
}

static bool keeps(const void *divisor, struct item item)
{
    return load_u32(item.value.data) % *(const uint32_t *)divisor != 0;
}

static void sift(struct items *row, struct items *model)
{
    uint64_t rank = random_chance(&dice, 1, 2) ? 0 : random_below(&dice, items_count(row) + 1);
    uint64_t count = items_count(row) - rank;
    count = random_chance(&dice, 1, 2) ? count : random_below(&dice, count + 1);
    uint32_t divisor = 1 + (uint32_t)random_below(&dice, random_chance(&dice, 1, 4) ? 300 : 3);
    items_sift(row, rank, count, (struct item_sieve){keeps, &divisor});
    for (uint64_t at = rank + count; at-- > rank;)
        if (!keeps(&divisor, items_at(model, at)))
            items_erase(model, at, 1);
}

static void rows_in_bulk_equal_those_made_one_by_one(void **)
{
    struct item_pool pool = {.heap = heap_create_system((size_t)1 << 30)};
    size_t used = heap_used(pool.heap);
    random_seed(&dice, test_seed("items_pile_test"));
    for (int round = 0; round < 120; round++) {
        struct items row = {.pool = &pool}, tail = row, model = row;
        struct item_pile pile = {.pool = &pool};
        for (uint8_t section = 0; section < 2; section++) {
            fill(&pile, &model, section, (uint32_t)random_below(&dice, UINT64_C(2) << round % 14));
            lay(&pile, section == 0 ? &row : &tail);
        }
        items_join(&row, &tail);
        agree(&row, &model);
        struct items copy = items_copy(&row), model_copy = items_copy(&model);
        for (int i = 0; i < 3; i++) {
            sift(&row, &model);
            agree(&row, &model);
        }
        agree(&copy, &model_copy);
        struct items *all[] = {&row, &model, &copy, &model_copy};
        for (size_t i = 0; i < 4; i++)
            items_clear(all[i]);
    }
    items_collect(&pool, UINT64_MAX);
    assert_int_equal(heap_used(pool.heap), used);
    heap_destroy_system(pool.heap);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(rows_in_bulk_equal_those_made_one_by_one)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
