/* Rows of items beside a plain array. */
#include "base/test_seed.h"
#include "service/kv/store/items_shared.h"
#include "service/kv/store/kv_shelf_test.h"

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
static const uint64_t hash_key[2] = {1, 2};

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
    assert_int_equal(items_digest(&anew, hash_key, 0), items_digest(&model->items, hash_key, 0));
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

/* Between changes, as in a service. */
static void cool_some(struct items *items, struct random *random)
{
    struct kv_cold *cold = items->pool->cold;
    if (cold == NULL || items->root == NULL)
        return;
    uint64_t rank = random_below(random, items_count(items));
    if (items_residence_at(items, rank).value == NULL)
        assert_true(items_cool(items, rank));
    for (int drops = 0; drops < 4; drops++)
        (void)cold_drop_body(cold);
    (void)items_compact(items, rank);
}

static void follow_the_model(struct item_pool pool)
{
    static struct model model, copy;
    struct random random;
    random_seed(&random, test_seed("items_test"));
    for (size_t i = 0; i < sizeof noise; i++)
        noise[i] = (uint8_t)random_u64(&random);
    for (unsigned head = 0; head <= PATH_HEAD; head = head == 0 ? 8 : head * 5) {
        model = copy = (struct model){.items.pool = &pool};
        for (int round = 0; round < 60; round++) {
            for (int i = 0; i < 1000; i++) {
                change(i % 10 == 0 ? &copy : &model, &random, head, round % 30 < 18);
                cool_some(i % 7 == 0 ? &copy.items : &model.items, &random);
            }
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

static void test_rows_and_their_copies_follow_the_model(void **)
{
    follow_the_model((struct item_pool){.heap = heap_create_system(1 << 30)});
}

static void test_they_do_so_while_their_leaves_go_cold(void **)
{
    struct service_cache cache = {.door = shelf_open(heap_create_system(1 << 30), 1)};
    struct kv_cold cold = {.heap = heap_create_system(1 << 30), .cache = &cache, .hash_key = hash_key};
    list_init(&cold.bodies);
    follow_the_model((struct item_pool){.heap = cold.heap, .cold = &cold});
    assert_true(shelf.reads > 100000);
    assert_int_equal(heap_used(shelf.heap), 0);
    heap_destroy_system(shelf.heap);
}

/* With the parity of each rank's bits and with its opposite, which a polynomial modulo a power of two confuses. */
static void test_the_digest_tells_orders_apart(void **)
{
    struct item_pool pool = {.heap = heap_create_system(1 << 30)};
    struct items rows[2] = {{.pool = &pool}, {.pool = &pool}};
    for (unsigned rank = 0; rank < 2048; rank++)
        for (int row = 0; row < 2; row++)
            items_insert(&rows[row], rank, NULL, span_string(__builtin_parity(rank) == row ? "a" : "b"));
    assert_int_not_equal(items_digest(&rows[0], hash_key, 0), items_digest(&rows[1], hash_key, 0));
    heap_destroy_system(pool.heap);
}

static void test_versions_of_a_row_share_all_but_the_changed_blocks(void **)
{
    enum { COUNT = 200000, CHANGES = 20, BLOCK_ITEMS_MAX = 300 };
    struct item_pool pool = {.heap = heap_create_system(1 << 30)};
    struct items new = {.pool = &pool};
    for (uint64_t rank = 0; rank < COUNT; rank++)
        items_insert(&new, rank, NULL, span_of(&rank, sizeof rank));
    const struct items old = items_copy(&new);
    for (uint64_t change = 0; change < CHANGES; change++) {
        if (change % 2 == 0)
            items_erase(&new, change * 9001, 7);
        else
            items_insert(&new, change * 9001, NULL, span_string("new"));
    }
    struct shared_runs runs;
    uint64_t shared = 0, old_end = 0, new_end = 0;
    assert_true(items_shared(&old, &new, pool.heap, &runs));
    for (const struct shared_run *run = runs.list; run < runs.list + runs.count; run++) {
        assert_true(run->one >= old_end && run->other >= new_end);
        for (uint64_t i = 0; i < run->count; i++)
            assert_true(span_equal(items_at(&old, run->one + i).value, items_at(&new, run->other + i).value));
        old_end = run->one + run->count;
        new_end = run->other + run->count;
        shared += run->count;
    }
    assert_in_range(shared, COUNT - CHANGES * BLOCK_ITEMS_MAX, COUNT - CHANGES);
    assert_in_range(runs.count, CHANGES, CHANGES * 60);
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
        cmocka_unit_test(test_they_do_so_while_their_leaves_go_cold),
        cmocka_unit_test(test_the_digest_tells_orders_apart),
        cmocka_unit_test(test_versions_of_a_row_share_all_but_the_changed_blocks),
        cmocka_unit_test(test_memory_follows_the_bytes_however_a_row_grows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
