/* Slices of the state: together they see every byte, none is large, and equal states give equal ones. */
#include "service/kv/kv_test.h"

enum { LARGE_BYTES = 3000, LIST_ITEMS = 200, KEYS = 300, SLICE_BYTES = 256 };

static struct kv_test *filled(void)
{
    struct kv_test *test = kv_test_start();
    char line[64];
    for (int i = 0; i < KEYS; i++) {
        snprintf(line, sizeof line, "SET key:%d value:%d", i, i);
        expect(test, line, "+OK|");
    }
    for (int i = 0; i < LIST_ITEMS; i++) {
        snprintf(line, sizeof line, "RPUSH list item:%d", i);
        (void)kv_test_run(test, line);
    }
    expect(test, "SETRANGE large 2999 x", ":3000|");
    test->flags = 15; /* the last database */
    expect(test, "HSET hash field value", ":1|");
    test->flags = 0;
    return test;
}

/* As a group does it: `leader` says where each slice begins. Returns how many of them differ. */
static uint32_t differences(const struct kv_test *leader, const struct kv_test *other, uint32_t *slices)
{
    uint32_t differ = 0;
    struct service_slice own = {0};
    for (*slices = 0; !own.is_last; ++*slices) {
        const struct service_slice theirs = kv_service.slice(other->kv, own.next, SLICE_BYTES);
        own = kv_service.slice(leader->kv, own.next, SLICE_BYTES);
        differ += own.digest != theirs.digest || own.next.position != theirs.next.position;
        assert_in_range(own.bytes, 0, 2 * SLICE_BYTES);
        assert_in_range(*slices, 0, 1000);
    }
    return differ;
}

static void flip_and_find(const struct kv_test *sound, const struct kv_test *rotten, const uint8_t *byte)
{
    uint32_t slices;
    *(uint8_t *)(uintptr_t)byte ^= 4;
    assert_int_not_equal(differences(sound, rotten, &slices), 0);
    assert_int_not_equal(differences(rotten, sound, &slices), 0);
    *(uint8_t *)(uintptr_t)byte ^= 4;
}

static struct entry *entry_of(const struct kv_test *test, uint32_t db, const char *key)
{
    return kv_store_find(test->kv, db, span_string(key)).entry;
}

static void a_flipped_bit_anywhere_is_found(void **state)
{
    (void)state;
    struct kv_test *sound = filled(), *rotten = filled();
    char key[16];
    for (int i = 0; i < KEYS; i += 7) {
        snprintf(key, sizeof key, "key:%d", i);
        const struct entry *entry = entry_of(rotten, 0, key);
        flip_and_find(sound, rotten, entry_value(entry).data + i % 7);
        flip_and_find(sound, rotten, entry_key(entry).data + i % 5);
    }
    for (size_t at = 0; at < LARGE_BYTES; at += 111)
        flip_and_find(sound, rotten, entry_value(entry_of(rotten, 0, "large")).data + at);
    struct items list = entry_items(rotten->kv, entry_of(rotten, 0, "list"));
    struct items hash = entry_items(rotten->kv, entry_of(rotten, 15, "hash"));
    struct items_cursor cursor = items_from(&list, 0);
    struct item item;
    while (items_next(&cursor, &item))
        flip_and_find(sound, rotten, item.value.data);
    cursor = items_from(&hash, 0);
    assert_true(items_next(&cursor, &item));
    flip_and_find(sound, rotten, item.key.data);
    kv_test_free(sound);
    kv_test_free(rotten);
}

/* The table that has grown and been emptied is laid out differently from the one that is loaded. */
static void a_state_and_its_loaded_checkpoint_are_equal(void **state)
{
    (void)state;
    struct kv_test *grown = filled(), *loaded = kv_test_start();
    struct buffer bytes = {.heap = grown->other};
    char line[64];
    uint32_t slices;
    for (int i = 0; i < 2 * 20000; i++) {
        snprintf(line, sizeof line, i < 20000 ? "SET gone:%d x" : "DEL gone:%d", i % 20000);
        (void)kv_test_run(grown, line);
    }
    kv_test_checkpoint(grown, &bytes, 4096);
    kv_service.restore_begin(loaded->kv);
    assert_true(kv_service.restore_next(loaded->kv, buffer_span(&bytes)) && kv_service.restore_end(loaded->kv));
    assert_int_equal(differences(grown, loaded, &slices), 0);
    assert_true(slices > (LARGE_BYTES + KEYS * 64) / (2 * SLICE_BYTES));
    kv_test_free(grown);
    kv_test_free(loaded);
}

static void any_place_may_be_asked_for(void **state)
{
    (void)state;
    struct kv_test *test = filled();
    assert_true(kv_service.slice(test->kv, (struct service_place){.table = UINT32_MAX}, 1).is_last);
    for (uint64_t position = 0, step = 0; step < 64; step++, position = 2 * position + 1)
        (void)kv_service.slice(test->kv, (struct service_place){0, position, UINT64_MAX - step, step % 2 == 0},
                               1 << 20);
    kv_test_free(test);
}

/* A script that catches the error could store its text, and members of two builds would differ from then on. */
static void a_script_does_not_know_the_command_below_its_level(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    assert_non_null(strstr(kv_test_run(test, "EVAL redis.call('lockstep','scrub') 0"), "not allowed from script"));
    test->level = LEVEL_SCRUB - 1;
    assert_non_null(strstr(kv_test_run(test, "EVAL redis.call('lockstep','scrub') 0"), "Unknown command"));
    assert_non_null(strstr(kv_test_run(test, "EVAL redis.call('shard.pause') 0"), "Unknown command"));
    kv_test_free(test);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_flipped_bit_anywhere_is_found),
        cmocka_unit_test(a_state_and_its_loaded_checkpoint_are_equal),
        cmocka_unit_test(any_place_may_be_asked_for),
        cmocka_unit_test(a_script_does_not_know_the_command_below_its_level),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
