/* Rows of items beside a plain array. */
#include "base/test_seed.h"
#include "service/kv/kv_test.h"

enum { MODEL_MAX = 20000, VALUE_MAX = 70000, PATH_HEAD = 40 };

/* An item's key is its number, behind a head that makes all prefixes equal in some runs; its value is cut from noise.
 */
struct model {
    struct items items;
    size_t count;
    struct plain {
        uint32_t number, size;
    } plain[MODEL_MAX];
};

static uint8_t noise[VALUE_MAX + 256];

static struct span value_of(struct plain plain)
{
    return span_of(noise + plain.number % 256, plain.size);
}

static struct item_key key_of(uint32_t number, unsigned head)
{
    struct item_key key = {.tail = {noise, number % 7 == 0 ? 200 : 0}};
    if (head < PATH_HEAD) {
        item_key_add(&key, 0, head);
    } else { /* four folders, each of which holds fewer items */
        static const uint32_t folder_items[] = {MODEL_MAX, 9000, 900, 100};
        for (size_t i = 0; i < 4; i++) {
            item_key_add(&key, 0x2f666f6c64657200, 8);
            item_key_add(&key, number / folder_items[i], 2);
        }
    }
    item_key_add(&key, number, 4);
    return key;
}

static void agree(const struct model *model, unsigned head)
{
    struct items_cursor cursor = items_from(&model->items, 0);
    struct items anew = {.pool = model->items.pool};
    struct item item;
    items_check(&model->items);
    for (size_t i = 0; i < model->count; i++) {
        assert_true(items_next(&cursor, &item) && span_equal(item.value, value_of(model->plain[i])));
        items_insert(&anew, i, &(struct item_key){.tail = item.key}, item.value);
    }
    assert_false(items_next(&cursor, &item));
    for (size_t i = model->count; items_previous(&cursor, &item);)
        assert_int_equal(item_key_number(item.key, head, 4), model->plain[--i].number);
    assert_int_equal(items_bytes(&anew), items_bytes(&model->items));
    items_clear(&anew);
}

static void change(struct model *model, struct random *random, unsigned head, bool grows)
{
    uint64_t size_max = random_below(random, 500) == 0 ? VALUE_MAX : random_below(random, 2) == 0 ? 400 : 2, rank;
    struct plain fresh = {(uint32_t)random_below(random, MODEL_MAX), (uint32_t)random_below(random, size_max)};
    if (model->count > 0 && random_below(random, 8) == 0) { /* the ends have a way of their own */
        uint32_t beyond = (uint32_t)random_below(random, 2), first = model->plain[0].number;
        fresh.number = random_below(random, 2) == 0 ? first - beyond : model->plain[model->count - 1].number + beyond;
        fresh.number %= MODEL_MAX;
    }
    struct item_key key = key_of(fresh.number, head);
    bool found = items_search(&model->items, &key, &rank, NULL);
    struct plain *at = model->plain + rank;
    size_t behind = model->count - rank;
    assert_true((rank == 0 || at[-1].number < fresh.number) && (behind == 0 || at->number >= fresh.number));
    assert_int_equal(found, behind > 0 && at->number == fresh.number);
    if (random_below(random, grows ? 20 : 2) == 0) {
        size_t count = random_below(random, !grows && random_below(random, 500) == 0 ? 3000 : 6) % (behind + 1);
        items_erase(&model->items, rank, count);
        memmove(at, at + count, (behind - count) * sizeof *at);
        model->count -= count;
    } else if (found) {
        items_assign(&model->items, rank, value_of(*at = fresh));
    } else {
        memmove(at + 1, at, behind * sizeof *at);
        items_insert(&model->items, rank, &key, value_of(*at = fresh));
        model->count++;
    }
}

static void test_rows_and_their_copies_follow_the_model(void **state)
{
    (void)state;
    static struct model model, copy;
    struct item_pool pool = {.heap = heap_create_system(1 << 30)};
    struct random random;
    random_seed(&random, test_seed("items_test"));
    for (size_t i = 0; i < sizeof noise; i++)
        noise[i] = (uint8_t)random_u64(&random);
    for (unsigned head = 0; head <= PATH_HEAD; head = head == 0 ? 8 : head * 5) {
        model = copy = (struct model){.items.pool = &pool};
        for (int round = 0; round < 60; round++) {
            for (int i = 0; i < 1000; i++)
                change(i % 10 == 0 ? &copy : &model, &random, head, round % 30 < 18);
            agree(&model, head);
            agree(&copy, head);
            items_clear(&copy.items);
            copy = model;
            copy.items = items_copy(&model.items);
        }
        items_clear(&copy.items);
        items_erase(&model.items, 0, model.count);
    }
    items_collect(&pool, UINT64_MAX);
    assert_int_equal(heap_used(pool.heap), 0);
    heap_destroy_system(pool.heap);
}

/* At the head, at the tail, and on either side of a place in the middle; then thinned out. */
static void test_memory_follows_the_bytes_however_a_row_grows(void **state)
{
    (void)state;
    enum { COUNT = 50000, AROUND = 1000 };
    for (int way = 0; way < 4; way++) {
        struct item_pool pool = {.heap = heap_create_system(1 << 30)};
        struct items items = {.pool = &pool};
        for (uint64_t i = 0; i < COUNT; i++) {
            const uint64_t ranks[] = {0, i, AROUND / 2, i - AROUND / 2};
            items_insert(&items, i < AROUND ? i : ranks[way], NULL, span_string("0123456789"));
        }
        assert_in_range(heap_used(pool.heap), 0, items_bytes(&items) * 5 / 4);
        for (uint64_t rank = 0; rank + 9 <= items_count(&items); rank++)
            items_erase(&items, rank, 9);
        items_collect(&pool, UINT64_MAX);
        assert_in_range(heap_used(pool.heap), 0, items_bytes(&items) * 11 / 8);
        heap_destroy_system(pool.heap);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rows_and_their_copies_follow_the_model),
        cmocka_unit_test(test_memory_follows_the_bytes_however_a_row_grows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
