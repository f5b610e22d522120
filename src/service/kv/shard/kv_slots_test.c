/* The index by slot, against a walk through the table. */
#include "service/kv/kv_test.h"
#include "service/kv/shard/kv_slots.h"

enum { LINE_SIZE = 200 };

static void build(struct kv_test *test)
{
    while (!kv_slots_build_some(test->kv))
        continue;
}

static void fill(struct kv_test *test, const char *command, uint32_t first, uint32_t end, uint32_t tags)
{
    char line[LINE_SIZE];
    const char *value = strcmp(command, "DEL") != 0 ? " x" : "";
    for (uint32_t i = first; i < end; i++) {
        if (tags > 0)
            snprintf(line, sizeof line, "%s {%u}%u%s", command, i % tags, i, value);
        else
            snprintf(line, sizeof line, "%s k%u%s", command, i, value);
        (void)kv_test_run(test, line);
    }
}

static void compare_count(const struct kv *kv, uint32_t db, uint32_t first_slot, uint32_t end_slot)
{
    const struct table *table = kv->databases[db]->table;
    struct slot_figures wanted = {0}, found = kv_slots_count(kv, db, first_slot, end_slot);
    struct table_cursor cursor;
    kv_table_seek(table, 0, &cursor);
    for (const struct entry *entry; (entry = kv_table_next(table, &cursor)) != NULL;) {
        uint32_t slot = slot_of_key(entry_key(entry));
        if (slot < first_slot || slot >= end_slot)
            continue;
        wanted.keys++;
        wanted.expiring += entry_deadline_ms(entry) != KV_NEVER;
        wanted.bytes += kv_store_charge_in(table->pool, entry);
    }
    assert_int_equal(found.keys, wanted.keys);
    assert_int_equal(found.expiring, wanted.expiring);
    assert_int_equal(found.bytes, wanted.bytes);
}

static void compare_walk(const struct kv *kv, uint32_t db, uint32_t slot, uint64_t hash)
{
    const struct table *table = kv->databases[db]->table;
    struct table_cursor all;
    struct slot_cursor cursor;
    kv_table_seek(table, hash, &all);
    kv_slots_seek(kv, db, slot, hash, &cursor);
    for (const struct entry *entry; (entry = kv_table_next(table, &all)) != NULL;)
        if (slot_of_key(entry_key(entry)) == slot)
            assert_ptr_equal(kv_slots_next(&cursor), entry);
    assert_null(kv_slots_next(&cursor));
    assert_null(kv_slots_next(&cursor));
}

static void compare(const struct kv *kv, struct random *random)
{
    uint32_t crowded = slot_of_key(span_string("0")), slot = (uint32_t)random_below(random, SLOT_COUNT);
    for (uint32_t db = 0; db < 2; db++) {
        compare_count(kv, db, 0, SLOT_COUNT);
        compare_count(kv, db, crowded, crowded + 1);
        compare_count(kv, db, slot, slot + 1 + (uint32_t)random_below(random, SLOT_COUNT - slot));
        compare_walk(kv, db, crowded, 0);
        compare_walk(kv, db, crowded, random_below(random, UINT64_MAX));
        compare_walk(kv, db, slot, 0);
    }
}

static void change_some_key(struct kv_test *test, struct random *random, uint32_t key_count)
{
    static const char *const lines[][2] = {
        {"SET", " value"},
        {"SET", " v PX 30"},
        {"DEL", ""},
        {"PEXPIRE", " 5000"},
        {"PERSIST", ""},
        {"APPEND", " more"},
        {"RPUSH", " a b"},
        {"LPOP", " 3"},
        {"HSET", " field 1"},
        {"HPEXPIRE", " 20 FIELDS 1 field"},
        {"MOVE", " 1"},
        {"RENAME", " renamed"},
        {"EVAL redis.call('del',KEYS[1]);while(true)do(type)(1)end 1", ""},
        {"EVAL redis.call('flushall');redis.call('set',KEYS[1],'undone','px',99);while(true)do(type)(1)end 1", ""}};
    enum { LINES = sizeof lines / sizeof *lines, SCRIPTS = 2 };
    const char *const *words = lines[random_below(random, random_chance(random, 1, 20) ? LINES : LINES - SCRIPTS)];
    char line[LINE_SIZE];
    snprintf(line, sizeof line, "%s %s%u%s", words[0], random_chance(random, 1, 2) ? "k" : "{0}",
             (unsigned)random_below(random, key_count), words[1]);
    test->kv->settings[KV_SCRIPT_STEPS] = 1000; /* undoing a script loads the settings anew */
    (void)kv_test_run(test, random_chance(random, 1, 3000) ? "SWAPDB 0 1" : line);
    kv_test_pass(test, 1);
}

static void test_answers_are_right_before_while_and_after_it_is_built(void **state)
{
    (void)state;
    enum { KEYS = 3000, ROUNDS = 40 };
    struct kv_test *test = kv_test_start();
    struct buffer checkpoint = {.heap = test->other};
    struct random random;
    uint32_t pieces = 0;
    random_seed(&random, 1);
    fill(test, "SET", 0, KEYS, 0);
    fill(test, "SET", 0, KEYS, 1);
    for (uint32_t round = 0; round < ROUNDS; round++) {
        compare(test->kv, &random);
        pieces += !kv_slots_build_some(test->kv);
        if (round == ROUNDS / 2)
            kv_service.checkpoint_begin(test->kv);
        for (int i = 0; i < 500; i++)
            change_some_key(test, &random, 2 * KEYS);
    }
    assert_in_range(pieces, 3, ROUNDS / 2);
    while (kv_service.checkpoint_next(test->kv, &checkpoint, 1 << 16))
        continue;
    kv_service.checkpoint_end(test->kv);
    assert_true(kv_test_restore(test, buffer_span(&checkpoint), 1 << 16));
    assert_true(kv_slots_count(test->kv, 0, 0, SLOT_COUNT).keys + kv_slots_count(test->kv, 1, 0, SLOT_COUNT).keys >
                KEYS);
    compare(test->kv, &random);
    for (uint32_t i = 0; i < 2 * KEYS; i += 200) {
        for (test->flags = 0; test->flags < 2; test->flags++) {
            fill(test, "DEL", i, i + 200, 0);
            fill(test, "DEL", i, i + 200, 1);
        }
        compare(test->kv, &random);
    }
    kv_test_free(test);
}

static int by_value(const void *one, const void *other)
{
    return (*(const uint64_t *)one > *(const uint64_t *)other) - (*(const uint64_t *)one < *(const uint64_t *)other);
}

/* Finds two keys of fill() with one tag that agree in all the bits of the hash that the index keeps. */
static void find_pair(struct kv_test *test, uint32_t pair[2])
{
    enum { TRIED = 300000, LOW = 1 << SLOT_INDEX_LOW_BITS };
    uint64_t *hashes = heap_alloc(test->other, TRIED * sizeof *hashes);
    char key[LINE_SIZE];
    for (uint32_t i = 0; i < TRIED; i++) {
        snprintf(key, sizeof key, "{0}%u", i);
        hashes[i] = kv_table_hash(test->kv->databases[0]->table, span_string(key)) / LOW * LOW + i;
    }
    qsort(hashes, TRIED, sizeof *hashes, by_value);
    uint32_t at = 1;
    while (hashes[at] / LOW != hashes[at - 1] / LOW)
        assert_true(++at < TRIED);
    pair[0] = (uint32_t)(hashes[at - 1] % LOW);
    pair[1] = (uint32_t)(hashes[at] % LOW);
}

static void test_keys_with_the_same_mark_are_told_apart(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    uint32_t slot = slot_of_key(span_string("0")), pair[2];
    char key[LINE_SIZE];
    find_pair(test, pair);
    build(test);
    fill(test, "SET", pair[0], pair[0] + 1, 1);
    fill(test, "RPUSH", pair[1], pair[1] + 1, 1);
    fill(test, "SET", 0, 1000, 1);
    for (int i = 0; i < 2; i++) {
        snprintf(key, sizeof key, "{0}%u", pair[i]);
        compare_walk(test->kv, 0, slot, kv_table_hash(test->kv->databases[0]->table, span_string(key)));
    }
    for (int i = 0; i < 2; i++) {
        fill(test, "DEL", pair[i], pair[i] + 1, 1);
        compare_walk(test->kv, 0, slot, 0);
        compare_count(test->kv, 0, slot, slot + 1);
    }
    kv_test_free(test);
}

static size_t index_bytes(const struct slot_cell *cell)
{
    enum { BLOCK_HEADER_SIZE = 8, CELLS = 16 };
    size_t bytes = cell->below != NULL ? BLOCK_HEADER_SIZE + heap_size_of(cell->below) : 0;
    for (uint32_t i = 0; cell->is_branch && i < CELLS; i++)
        bytes += index_bytes((const struct slot_cell *)cell->below + i);
    return bytes;
}

static void test_a_key_costs_at_most_twelve_bytes(void **state)
{
    (void)state;
    enum { KEYS = 20000, STEP = 100 };
    static const uint32_t tags[] = {0, 1, 16, 1000};
    for (size_t i = 0; i < sizeof tags / sizeof *tags; i++) {
        struct kv_test *test = kv_test_start();
        const struct slot_cell *root = &test->kv->databases[0]->slots.root;
        double most = 0;
        build(test);
        for (uint32_t done = 0; done < 2 * KEYS; done += STEP) {
            fill(test, done < KEYS ? "SET" : "DEL", done % KEYS, done % KEYS + STEP, tags[i]);
            assert_true(index_bytes(root) <= 12 * (uint64_t)root->keys);
            if ((double)index_bytes(root) > most * (double)root->keys)
                most = (double)index_bytes(root) / (double)root->keys;
        }
        print_message("%u hash tags: at most %.1f bytes a key\n", tags[i], most);
        kv_test_free(test);
    }
}

static void test_only_a_shard_has_an_index_and_a_flush_frees_it(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    kv_shard_assign(test->kv, 1, 0, SLOT_COUNT);
    size_t empty_bytes = heap_used(test->heap);
    test->kv->shard.has_range = false;
    fill(test, "SET", 0, 20000, 0);
    assert_false(kv_service.tidy(test->kv));
    assert_null(test->kv->databases[0]->slots.root.below);
    test->kv->shard.has_range = true;
    while (kv_service.tidy(test->kv))
        continue;
    assert_int_equal(test->kv->databases[0]->slots.root.keys, 20000);
    expect(test, "FLUSHALL", "+OK|");
    while (kv_service.tidy(test->kv))
        continue;
    assert_in_range(heap_used(test->heap), 0, empty_bytes + 1024);
    expect(test, "SET a 1", "+OK|");
    assert_int_equal(test->kv->databases[0]->slots.root.keys, 1);
    kv_test_free(test);
}

static void test_a_full_heap_only_makes_it_slower(void **state)
{
    (void)state;
    enum { SPARES = 20 };
    struct kv_test *test = kv_test_new((size_t)16 << 20, 0);
    struct random random;
    void *ballast = NULL;
    random_seed(&random, 1);
    build(test);
    fill(test, "SET", 0, 2000, 1);
    struct entry *spares[SPARES];
    for (uint32_t i = 0; i < SPARES; i++) {
        spares[i] = kv_store_block(test->kv, sizeof i, 0, KV_NEVER);
        memcpy(spares[i]->bytes + entry_key_offset(spares[i]), &i, sizeof i);
    }
    for (size_t size = 1 << 20; size >= sizeof ballast; size -= size > 256 ? size / 16 : 8)
        for (void **block; (block = heap_alloc(test->heap, size)) != NULL; ballast = block)
            *block = ballast;
    for (uint32_t i = 0; i < SPARES; i++)
        assert_true(kv_store_enter(test->kv, 0, spares[i], KV_NEVER));
    assert_int_equal(test->kv->databases[0]->slots.end, 0);
    build(test);
    compare(test->kv, &random);
    for (void **block; (block = ballast) != NULL; heap_free(test->heap, block))
        ballast = *block;
    build(test);
    assert_int_equal(test->kv->databases[0]->slots.root.keys, 2000 + SPARES);
    compare(test->kv, &random);
    kv_test_free(test);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_answers_are_right_before_while_and_after_it_is_built),
        cmocka_unit_test(test_keys_with_the_same_mark_are_told_apart),
        cmocka_unit_test(test_a_key_costs_at_most_twelve_bytes),
        cmocka_unit_test(test_only_a_shard_has_an_index_and_a_flush_frees_it),
        cmocka_unit_test(test_a_full_heap_only_makes_it_slower),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
