/* A cluster of one that has lost its identity goes on at the level at which it began, or does not start. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/error.h"
#include "node/identity/identity.h"
#include "node/kernel/node_internal.h"
#include "protocol/registry.h"
#include "testing/node_testing.h"

enum { OLDER = LEVEL_NEWEST - 1, TOTAL = 5 };

static struct bench *bench;
static struct machine *machine;

static int set_up(void **state)
{
    (void)state;
    bench = bench_create(1, protocol_find("raft"), &tally_service);
    machine = bench_machine(bench, 1);
    machine->options.holds_level = true;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    bench_free(bench);
    return 0;
}

static void start(uint32_t stated)
{
    machine->options.original_level = stated;
    assert_int_equal(machine_start(machine, false), OK);
    bench_advance(bench, 3 * NS_PER_S);
}

/* The cluster has a log, but no checkpoint. */
static void found_at(uint32_t level)
{
    assert_int_equal(machine_start(machine, false), OK);
    struct identity identity = machine->node->identity;
    identity.birth_level = identity.level = level;
    assert_int_equal(node_identity_write(machine->node, &identity), OK);
    machine_stop(machine);
    start(0);
    machine_request(machine, false, TALLY_ADD, TOTAL, 1);
    bench_advance(bench, NS_PER_S);
}

static void take_checkpoint(void)
{
    node_checkpoint_ask(machine->node, BENCH_GROUP);
    bench_advance(bench, NS_PER_S);
    assert_true(machine->node->members[0]->checkpoint_index > 0);
}

static void raise_level(void)
{
    node_level_ask(machine->node);
    bench_advance(bench, 2 * NS_PER_S);
    assert_int_equal(member_level(machine->node->members[0]), LEVEL_NEWEST);
}

static void write_inventory_as_older_builds_do(void)
{
    machine->node->inventory.birth_level = 0;
    assert_int_equal(inventory_write(&machine->node->inventory_file, &machine->node->inventory), OK);
    machine_settle(machine);
}

static void lose(const char *name)
{
    struct disk *disk = &machine->disk.door;
    if (machine->node != NULL)
        machine_stop(machine);
    assert_int_equal(disk->now(disk, &(struct disk_request){.op = DISK_REMOVE, .name = name}), OK);
}

/* A refusal must not make the next start succeed. */
static void expect_refusal(uint32_t stated, int error, const char *words)
{
    machine->options.original_level = stated;
    for (int starts = 0; starts < 2; starts++) {
        assert_int_equal(machine_start(machine, false), error);
        if (strstr(machine->why, words) == NULL)
            fail_msg("'%s' does not say '%s'", machine->why, words);
    }
}

static void expect_levels(uint32_t original, uint32_t present)
{
    assert_int_equal(node_birth_level(machine->node), original);
    assert_int_equal(member_level(machine->node->members[0]), present);
    assert_int_equal(node_levels(machine->node).agreed, present);
    assert_int_equal(machine_tally(machine)->total, TOTAL);
}

static void the_inventory_tells_the_level_whatever_is_stated(void **state)
{
    (void)state;
    found_at(OLDER);
    for (uint32_t stated = 0; stated <= LEVEL_OLDEST; stated++) {
        lose("identity");
        start(stated);
        expect_levels(OLDER, OLDER);
    }
}

static void without_the_inventory_the_level_must_be_stated_once(void **state)
{
    (void)state;
    found_at(OLDER);
    lose("identity");
    lose("inventory");
    expect_refusal(0, ERROR_CORRUPT, "program that created the cluster");
    start(OLDER);
    expect_levels(OLDER, OLDER);
    lose("identity");
    start(0);
    expect_levels(OLDER, OLDER);
}

static void an_older_inventory_does_not_tell_the_level_of_a_log(void **state)
{
    (void)state;
    found_at(OLDER);
    write_inventory_as_older_builds_do();
    lose("identity");
    expect_refusal(0, ERROR_CORRUPT, "--original-level N");
}

static void a_checkpoint_does_not_tell_whether_the_level_has_risen(void **state)
{
    (void)state;
    found_at(LEVEL_OLDEST);
    raise_level();
    take_checkpoint();
    write_inventory_as_older_builds_do();
    lose("identity");
    expect_refusal(0, ERROR_CORRUPT, "--original-level N");
    start(LEVEL_OLDEST);
    expect_levels(LEVEL_OLDEST, LEVEL_NEWEST);
}

static void a_level_above_that_of_a_checkpoint_is_refused(void **state)
{
    (void)state;
    found_at(OLDER);
    take_checkpoint();
    lose("identity");
    lose("inventory");
    expect_refusal(LEVEL_NEWEST, ERROR_INVALID, "or below");
    start(OLDER);
    expect_levels(OLDER, OLDER);
}

static void a_checkpoint_of_the_oldest_level_tells_the_level(void **state)
{
    (void)state;
    assert_int_equal(machine_start(machine, false), OK);
    bench_advance(bench, 3 * NS_PER_S);
    machine_request(machine, false, TALLY_ADD, TOTAL, 1);
    bench_advance(bench, NS_PER_S);
    /* The checkpoint begins before the level can rise. */
    machine->node->members[0]->sessions.level = LEVEL_OLDEST;
    take_checkpoint();
    raise_level();
    lose("identity");
    lose("inventory");
    start(0);
    expect_levels(LEVEL_OLDEST, LEVEL_NEWEST);
}

static void a_new_cluster_begins_at_the_newest_level_whatever_is_stated(void **state)
{
    (void)state;
    start(LEVEL_OLDEST);
    assert_int_equal(node_birth_level(machine->node), LEVEL_NEWEST);
    assert_int_equal(member_level(machine->node->members[0]), LEVEL_NEWEST);
}

/* The log is made before the inventory and the identity. */
static void a_first_start_that_was_cut_short_needs_no_level(void **state)
{
    (void)state;
    assert_int_equal(machine_start(machine, false), OK);
    lose("identity");
    lose("inventory");
    start(0);
    assert_int_equal(node_birth_level(machine->node), LEVEL_NEWEST);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(the_inventory_tells_the_level_whatever_is_stated),
        TEST(without_the_inventory_the_level_must_be_stated_once),
        TEST(an_older_inventory_does_not_tell_the_level_of_a_log),
        TEST(a_checkpoint_does_not_tell_whether_the_level_has_risen),
        TEST(a_level_above_that_of_a_checkpoint_is_refused),
        TEST(a_checkpoint_of_the_oldest_level_tells_the_level),
        TEST(a_new_cluster_begins_at_the_newest_level_whatever_is_stated),
        TEST(a_first_start_that_was_cut_short_needs_no_level),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
