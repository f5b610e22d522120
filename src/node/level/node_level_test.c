/* The levels that are only replayed, and what goes wrong without the rules of levels. identity/node_arrive_test.c has
 * the upgrade that keeps them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/time.h"
#include "node/kernel/node_internal.h"
#include "node/level/level_rules.h"
#include "testing/node_testing.h"

/* Starts node 1 of a cluster at the oldest level that is served, in which node 2 speaks `level`, and lets three seconds
 * pass. */
static struct node *upgrade(struct bench *bench, const char *const *rules_off, uint32_t level)
{
    struct machine *first = bench_machine(bench, 1);
    first->options.allow_ablations = true;
    first->spec.rules_off = rules_off;
    assert_int_equal(machine_start(first, true), 0);
    struct node *node = first->node;
    node->members[0]->sessions.level = node->identity.birth_level = node->identity.level = LEVEL_SERVED_MIN;
    node_peer_connected(node, &(struct greeting){.node = 2, .incarnation = 1, .card = {.level = level}});
    bench->now_ns += 3 * NS_PER_S;
    machine_settle(first);
    return node;
}

static void without_the_rule_an_older_member_is_left_behind(void **state)
{
    (void)state;
    for (int off = 0; off <= 1; off++) {
        struct bench *bench = bench_create(2, &puppet_protocol, &tally_service);
        struct node *node = upgrade(bench, off ? RULE_LIST(RULE_LEVEL_AWAITS_ALL) : NULL, LEVEL_SERVED_MIN);
        assert_int_equal(node_level(node), off ? LEVEL_NEWEST : LEVEL_SERVED_MIN);
        bench_free(bench);
    }
}

static void the_check_finds_a_level_that_is_not_recorded(void **state)
{
    (void)state;
    for (int off = 0; off <= 1; off++) {
        struct bench *bench = bench_create(2, &puppet_protocol, &tally_service);
        struct node *node = upgrade(bench, off ? RULE_LIST(RULE_LEVEL_RECORDED) : NULL, LEVEL_NEWEST);
        assert_int_equal(node_level(node), LEVEL_NEWEST);
        const char *broken = node_check(node);
        assert_int_equal(broken != NULL && strncmp(broken, "LEVEL-2", 7) == 0, off);
        bench_free(bench);
    }
}

static void a_node_stops_at_a_level_that_it_does_not_speak(void **state)
{
    (void)state;
    struct bench *bench = bench_create(2, &puppet_protocol, &tally_service);
    struct node *node = upgrade(bench, NULL, LEVEL_NEWEST);
    uint8_t level[4];
    store_u32(level, LEVEL_NEWEST + 1);
    struct buffer *out = node_request_begin(node, BENCH_GROUP, false);
    size_t at = command_begin(out, OP_LEVEL, 0, 1);
    assert_true(command_argument(out, span_of(level, sizeof level)));
    command_end(out, at);
    node_request_commit(node, BENCH_GROUP, false, NODE_COOKIE_OWN);
    machine_settle(bench_machine(bench, 1));
    assert_non_null(node_failure(node));
    assert_non_null(strstr(node_failure(node), "a level that this build does not speak"));
    assert_int_equal(node->identity.level, LEVEL_NEWEST);
    bench_free(bench);
}

static uint32_t lowest_level; /* at which the service has executed a command */

static void note_level(void *context, uint32_t group, const struct delivery *delivery)
{
    (void)context, (void)group;
    if (delivery->command.op >= OP_SERVICE_FIRST && delivery->level < lowest_level)
        lowest_level = delivery->level;
}

/* Node 1 of three holds the level back, and the others are away. */
static struct machine *start_outdated(struct bench *bench)
{
    struct machine *first = bench_machine(bench, 1);
    first->options.holds_level = true;
    assert_int_equal(machine_start(first, true), 0);
    struct node *node = first->node;
    node->members[0]->sessions.level = node->identity.birth_level = node->identity.level = 1;
    node->observer.applied = note_level;
    lowest_level = UINT32_MAX;
    return first;
}

static void an_outdated_group_rises_by_itself(void **state)
{
    (void)state;
    struct bench *bench = bench_create(3, &puppet_protocol, &tally_service);
    struct machine *first = start_outdated(bench);
    bench_advance(bench, 3 * NS_PER_S);
    assert_int_equal(node_level(first->node), LEVEL_SERVED_MIN);
    assert_int_equal(first->node->identity.level, LEVEL_SERVED_MIN);
    bench_free(bench);
}

static void nothing_is_served_before_the_level_has_risen(void **state)
{
    (void)state;
    struct bench *bench = bench_create(3, &puppet_protocol, &tally_service);
    struct machine *first = start_outdated(bench);
    machine_puppet(first)->updates = PUPPET_KEEP;
    machine_request(first, false, TALLY_ADD, 5, 1);
    machine_request(first, true, TALLY_GET, 0, 2);
    machine_settle(first);
    assert_null(machine_answer(first, 2));
    machine_puppet(first)->updates = PUPPET_TAKE;
    bench_advance(bench, NS_PER_S);
    assert_int_equal(machine_answer(first, 1)->kind, ANSWER_VALUE);
    assert_int_equal(machine_answer(first, 2)->kind, ANSWER_VALUE);
    assert_int_equal(lowest_level, LEVEL_SERVED_MIN);
    bench_free(bench);
}

/* As the requests that a twin or a remote member has taken before it got its vote. */
static void an_update_without_a_raise_is_not_handed_in(void **state)
{
    (void)state;
    struct bench *bench = bench_create(3, &puppet_protocol, &tally_service);
    struct machine *first = start_outdated(bench);
    first->node->members[0]->sessions.level = LEVEL_SERVED_MIN;
    machine_request(first, false, TALLY_ADD, 5, 1);
    first->node->members[0]->sessions.level = 1;
    bench_advance(bench, 60 * NS_PER_S);
    assert_int_equal(machine_answer(first, 1)->kind, ANSWER_REFUSED);
    assert_int_equal(machine_tally(first)->total, 0);
    assert_int_equal(node_level(first->node), LEVEL_SERVED_MIN);
    bench_free(bench);
}

static void a_stand_in_asks_for_the_level_of_its_member(void **state)
{
    (void)state;
    struct bench *bench = bench_create(1, &puppet_protocol, &tally_service);
    struct machine *machine = bench_machine(bench, 1);
    struct group_spec specs[2] = {machine->spec, machine->spec};
    specs[1].group++;
    specs[1].name = "second";
    machine->options.groups = specs;
    machine->options.group_count = 2;
    assert_int_equal(machine_start(machine, true), 0);
    struct member *member = machine->node->members[1], *stand_in = machine->node->members[0];
    member->stand_in = stand_in;
    member_request_level(member, LEVEL_NEWEST);
    member->stand_in = NULL;
    assert_int_equal(member->lanes[0].building.size, 0);
    assert_int_equal(stand_in->lanes[0].building_count, 1);
    assert_true(stand_in->lanes[0].building.size > BUNDLE_HEADER_SIZE);
    bench_free(bench);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_outdated_group_rises_by_itself),
        cmocka_unit_test(nothing_is_served_before_the_level_has_risen),
        cmocka_unit_test(an_update_without_a_raise_is_not_handed_in),
        cmocka_unit_test(a_stand_in_asks_for_the_level_of_its_member),
        cmocka_unit_test(without_the_rule_an_older_member_is_left_behind),
        cmocka_unit_test(the_check_finds_a_level_that_is_not_recorded),
        cmocka_unit_test(a_node_stops_at_a_level_that_it_does_not_speak),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
