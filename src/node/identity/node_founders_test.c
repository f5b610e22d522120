/* Starts with a wrong list of members, on directories of this and of earlier releases whose tag proves nothing. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/error.h"
#include "contract/level.h"
#include "node/identity/node_founders.h"
#include "testing/node_testing.h"

enum { NODES = 4, FOUNDERS = 3 };

static struct bench *bench;
static struct machine *first;

/* Starts it with the nodes 1 to `count` as members. */
static int start(struct machine *machine, uint32_t count)
{
    if (machine->node != NULL)
        machine_stop(machine);
    machine->options.checks_members = true;
    machine->spec.member_count = count;
    machine->spec.k = 0;
    machine->options.peer_count = count - 1;
    return machine_start(machine, true);
}

static void refuses(uint32_t count, const char *words)
{
    assert_int_equal(start(first, count), ERROR_WRONG_CLUSTER);
    if (strstr(first->why, words) == NULL || strstr(first->why, "--peers") == NULL)
        fail_msg("'%s' does not say '%s'", first->why, words);
}

static int set_up(void **state)
{
    (void)state;
    bench = bench_create(NODES, &puppet_protocol, &tally_service);
    first = bench_machine(bench, 1);
    for (uint32_t id = 1; id <= FOUNDERS; id++) {
        struct machine *machine = bench_machine(bench, id);
        machine->options.tagged_members = (struct identity_nodes){FOUNDERS, {1, 2, 3}};
        assert_int_equal(start(machine, FOUNDERS), OK);
        machine->options.tagged_members.count = 0;
        if (id > 1)
            bench_connect(bench, 1, id);
    }
    bench_settle(bench);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    bench_free(bench);
    return 0;
}

/* Leaves the identity of node 1 as a release of that level wrote it. */
static void make_old(uint32_t level)
{
    struct identity identity = first->node->identity;
    identity.founders.count = 0;
    identity.level = identity.birth_level = level;
    if (level == LEVEL_OLDEST) {
        identity.life_count = 0;
        memset(identity.name, 0, sizeof identity.name);
    }
    assert_int_equal(identity_write(first->node->disk, first->node->heap, &identity), OK);
}

static bool agrees_with(const struct node_card *card)
{
    char why[256];
    return node_founders_agree(first->node, card, why, sizeof why);
}

static void the_recorded_members_decide(void **state)
{
    (void)state;
    refuses(1, "nodes 1,2,3");
    refuses(2, "lists the nodes 1,2;");
    refuses(4, "lists the nodes 1,2,3,4;");
    assert_int_equal(start(first, FOUNDERS), OK);
}

static void the_peers_that_an_earlier_release_met_decide(void **state)
{
    make_old(LEVEL_TRANSACTIONS);
    the_recorded_members_decide(state);
    assert_int_equal(first->node->identity.founders.count, FOUNDERS);
}

static void a_founder_that_never_came_can_be_named(void **state)
{
    static const uint32_t absent = 4;
    (void)state;
    make_old(LEVEL_TRANSACTIONS);
    refuses(4, "--init-without");
    first->options.missing = &absent;
    first->options.missing_count = 1;
    assert_int_equal(start(first, 4), OK);
    assert_int_equal(first->node->identity.founders.count, 0);
}

static void the_third_of_three_need_not_be_named(void **state)
{
    (void)state;
    assert_int_equal(first->node->identity.lives[0].node, 2);
    first->node->identity.life_count = 1;
    make_old(LEVEL_TRANSACTIONS);
    refuses(1, "nodes 1,2");
    refuses(4, "knows only the nodes 1,2,");
    assert_int_equal(start(first, FOUNDERS), OK);
    assert_int_equal(first->node->identity.founders.count, 0);
}

static void a_directory_of_the_first_release_does_not_start_alone(void **state)
{
    (void)state;
    make_old(LEVEL_OLDEST);
    refuses(1, "cluster of one");
}

/* A shorter list cannot be told from new addresses there. */
static void nor_does_it_record_or_act_on_a_list_that_nobody_confirms(void **state)
{
    (void)state;
    struct greeting second;
    node_greeting_of(bench_machine(bench, 2)->node, &second);
    make_old(LEVEL_OLDEST);
    assert_int_equal(start(first, 2), OK);
    assert_false(agrees_with(&second.card));
    assert_string_equal(first->node->identity.name, "");
    assert_int_equal(start(first, FOUNDERS), OK);
    assert_true(agrees_with(&second.card));
}

static void a_cluster_of_one_takes_no_peers(void **state)
{
    (void)state;
    machine_stop(first);
    disk_testing_free(&first->disk);
    first->options.tagged_members = (struct identity_nodes){1, {1}};
    assert_int_equal(start(first, 1), OK);
    first->options.tagged_members.count = 0;
    refuses(2, "that of a cluster of one, and --peers lists the nodes 1,2;");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(the_recorded_members_decide),
        TEST(the_peers_that_an_earlier_release_met_decide),
        TEST(a_founder_that_never_came_can_be_named),
        TEST(the_third_of_three_need_not_be_named),
        TEST(a_directory_of_the_first_release_does_not_start_alone),
        TEST(nor_does_it_record_or_act_on_a_list_that_nobody_confirms),
        TEST(a_cluster_of_one_takes_no_peers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
