/* Shards in the directory: who owns a slot before, during and after a split. */
#include "service/directory/directory_shards.h"

#include "base/error.h"
#include "service/kv/kv_test.h"

static char why[192];

/* The heir's number, or 0 with an error in `why`. */
static uint32_t reserve(struct directory *directory, uint32_t parent, uint32_t slot)
{
    struct directory_group heir = {.protocol = "raft",
                                   .service = "kv+groups",
                                   .k = 1,
                                   .member_count = 3,
                                   .members = {1, 2, 3},
                                   .shard = {.parent = parent, .first_slot = slot}};
    if (directory_prepare_heir(directory, &heir, why, sizeof why) != OK)
        return 0;
    assert_true(directory_add(directory, &heir));
    return directory_reserved_heir(directory, parent)->number;
}

/* A directory in which shard 1 has all slots. */
static int set_up(void **state)
{
    static struct directory directory;
    directory_init(&directory, heap_create_system(1 << 26));
    assert_int_equal(reserve(&directory, 0, 5), 0);
    assert_int_equal(reserve(&directory, 0, 0), 1);
    assert_false(directory_is_sharded(&directory));
    directory_end_split(&directory, 1, true);
    assert_true(directory_is_sharded(&directory));
    *state = &directory;
    return 0;
}

static int tear_down(void **state)
{
    heap_destroy_system(((struct directory *)*state)->heap);
    return 0;
}

static void test_slots_move_when_the_heir_is_listed(void **state)
{
    struct directory *directory = *state, copy;
    assert_int_equal(reserve(directory, 1, 100), 2);
    assert_int_equal(directory_slot_owner(directory, 100), 1);
    directory_end_split(directory, 2, true);
    directory_end_split(directory, 2, false); /* too late */
    uint8_t *bytes = heap_alloc(directory->heap, directory_size(directory));
    directory_init(&copy, directory->heap);
    assert_true(directory_decode(span_of(bytes, directory_encode(directory, bytes)), &copy));
    for (uint32_t slot = 0; slot < SLOT_COUNT; slot++) {
        assert_int_equal(directory_slot_owner(directory, slot), slot < 100 ? 1 : 2);
        assert_int_equal(directory_slot_owner(&copy, slot), slot < 100 ? 1 : 2);
    }
}

static void test_impossible_splits_are_refused(void **state)
{
    struct directory *directory = *state;
    assert_int_equal(reserve(directory, 0, 0), 0);
    assert_int_equal(reserve(directory, 7, 100), 0);
    assert_int_equal(reserve(directory, 1, 0), 0);
    assert_int_equal(reserve(directory, 1, SLOT_COUNT), 0);
    assert_int_equal(reserve(directory, 1, 100), 2);
    assert_int_equal(reserve(directory, 1, 50), 0);
    assert_non_null(strstr(why, "TRYAGAIN"));
    assert_int_equal(reserve(directory, 2, 200), 0);
    assert_non_null(strstr(why, "TRYAGAIN"));
}

static void test_a_cancelled_heir_leaves_only_its_number_used(void **state)
{
    struct directory *directory = *state;
    assert_int_equal(reserve(directory, 1, 100), 2);
    directory_end_split(directory, 2, false);
    assert_null(directory_find_number(directory, 2));
    assert_int_equal(directory_slot_owner(directory, 100), 1);
    assert_int_equal(reserve(directory, 1, 100), 3);
}

static void test_following_an_heir_changes_only_the_routes(void **state)
{
    struct directory *directory = *state;
    assert_int_equal(reserve(directory, 1, 100), 2);
    uint64_t version = directory->version;
    directory_follow_heir(directory, 2);
    assert_int_equal(directory_slot_owner(directory, 99), 1);
    assert_int_equal(directory_slot_owner(directory, 100), 2);
    assert_int_equal(directory->version, version);
    assert_non_null(directory_reserved_heir(directory, 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_slots_move_when_the_heir_is_listed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_impossible_splits_are_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_cancelled_heir_leaves_only_its_number_used, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_following_an_heir_changes_only_the_routes, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
