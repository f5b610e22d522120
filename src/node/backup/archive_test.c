/* An archive of two chapters, cut at every byte and with every bit flipped. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/error.h"
#include "node/backup/archive.h"
#include "protocol/registry.h"
#include "service/directory/kv_groups.h"

static uint8_t bytes[2048];
static struct archive_place written;
static size_t saves[4], save_count;

static int add(enum archive_kind kind, struct span body)
{
    const struct archive_record record = {kind, 0, body};
    archive_head(&record, bytes + written.size);
    memcpy(bytes + written.size + ARCHIVE_HEAD_SIZE, body.data, body.size);
    return archive_follow(&written, &record);
}

static int add_numbered(enum archive_kind kind, uint64_t number, size_t size)
{
    uint8_t body[STREAM_HEAD_SIZE] = {0};
    store_u64(body, number);
    return add(kind, span_of(body, size));
}

static void begin_chapter(void)
{
    uint8_t body[ARCHIVE_GROUP_SIZE];
    const struct group_origin origin = {.birth_level = LEVEL_NEWEST,
                                        .founder_count = 1,
                                        .founders = {1},
                                        .protocol = protocol_find("raft"),
                                        .service = &kv_groups_service};
    assert_int_equal(add_numbered(ARCHIVE_CHAPTER, 0, 0), OK);
    assert_int_equal(add(ARCHIVE_GROUP, archive_base_encode(&(struct archive_base){origin, 7, 4, 0}, body)), OK);
}

static int write_archive(void **state)
{
    (void)state;
    written = (struct archive_place){0};
    for (save_count = 0; save_count < 4; saves[save_count++] = written.size) {
        if (save_count % 2 == 0) {
            begin_chapter();
            assert_int_equal(add_numbered(ARCHIVE_STATE, 0, 12), OK);
        }
        assert_int_equal(add_numbered(ARCHIVE_DELIVERIES, 8 + save_count % 2, STREAM_HEAD_SIZE), OK);
        assert_int_equal(add_numbered(ARCHIVE_SAVED, 1, 8), OK);
    }
    return 0;
}

static enum archive_step walk_to_saved(size_t size, struct archive_place *place)
{
    enum archive_step step = ARCHIVE_AT_RECORD;
    while (step == ARCHIVE_AT_RECORD)
        step = archive_walk(span_of(bytes + place->size, size - place->size), place);
    return step;
}

/* Exactly the saves that end within `good` bytes must count. */
static enum archive_step walk(size_t size, size_t good)
{
    struct archive_place place = {0};
    for (size_t i = 0; i < save_count && saves[i] <= good; i++) {
        assert_int_equal(walk_to_saved(size, &place), ARCHIVE_AT_SAVED);
        assert_int_equal(place.size, saves[i]);
    }
    return walk_to_saved(size, &place);
}

static void a_torn_end_costs_one_save(void **state)
{
    (void)state;
    for (size_t size = 0; size <= written.size + 100; size++)
        assert_int_equal(walk(size, size), ARCHIVE_AT_END);
}

static void no_flipped_bit_passes_for_a_torn_end(void **state)
{
    (void)state;
    for (size_t bit = 0; bit < 8 * written.size; bit++) {
        bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
        assert_true(walk(written.size, bit / 8) >= ARCHIVE_DAMAGED);
        bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
    bytes[8]++;
    assert_int_equal(walk(written.size, 0), ARCHIVE_NEWER);
}

static void nothing_may_be_missing_or_twice(void **state)
{
    (void)state;
    assert_int_equal(add_numbered(ARCHIVE_DELIVERIES, 9, STREAM_HEAD_SIZE), ERROR_CORRUPT);
    assert_int_equal(add_numbered(ARCHIVE_DELIVERIES, 11, STREAM_HEAD_SIZE), ERROR_CORRUPT);
    begin_chapter();
    assert_int_equal(add_numbered(ARCHIVE_STATE, 1, 9), ERROR_CORRUPT);
    assert_int_equal(add_numbered(ARCHIVE_STATE, 0, 13), ERROR_CORRUPT);
    assert_int_equal(add_numbered(ARCHIVE_SAVED, 1, 8), ERROR_CORRUPT);
    assert_int_equal(add_numbered(ARCHIVE_DELIVERIES, 8, STREAM_HEAD_SIZE), ERROR_CORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_torn_end_costs_one_save, write_archive),
        cmocka_unit_test_setup(no_flipped_bit_passes_for_a_torn_end, write_archive),
        cmocka_unit_test_setup(nothing_may_be_missing_or_twice, write_archive),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
