/* The repairs that are refused, and the state of a shard that is older than the directory, or is given up.
 * lab/judge/world_repair_test.c has whole repairs. */
#include "base/heap_system.h"
#include "node/node_balance.h"
#include "node/repair/repair_state.h"
#include "node/succession/succession_groups_testing.h"
#include "service/kv/tx/tx_words.h"

enum { SHARD = 1, YOUNGER_HOME = 9 };

static struct heap *heap;

static int make_heap(void **state)
{
    (void)state;
    return (heap = heap_create_system(8 << 20)) == NULL;
}

static int free_heap(void **state)
{
    (void)state;
    heap_destroy_system(heap);
    return 0;
}

/* ---- refusals ---- */

static void expect_refusal(uint32_t first, uint32_t second, const char *words)
{
    const char *error = node_repair_propose(node_at(1), &(struct repair_wish){SHARD, .count = 2, {first, second}},
                                            &(struct buffer){.heap = heap});
    if (error == NULL || strstr(error, words) == NULL)
        fail_msg("expected \"%s\", and got \"%s\"", words, error != NULL ? error : "no error");
}

/* It would give the shard more copies. */
static void pause_balancer(void)
{
    struct buffer goals = {.heap = heap};
    assert_true(goal_append(&goals, (struct goal_entry){GOAL_SETTING, BALANCE_AUTOMATIC, span_of((uint8_t[8]){0}, 8)}));
    assert_true(goals_command(node_request_begin(node_at(1), DEFAULT, false), buffer_span(&goals)));
    node_request_commit(node_at(1), DEFAULT, false, ++cookie);
}

static void only_a_lost_shard_is_repaired_and_only_on_nodes_that_are_up(void **state)
{
    (void)state;
    found_cluster(CLUSTER);
    pause_balancer();
    expect_refusal(1, 2, "no such shard");
    transfer((struct transfer_request){.end_slot = SLOT_COUNT, .member_count = 1, .members = {3}});
    pass(1000);
    expect_refusal(1, 2, "needs no repair");
    machine_stop(bench_machine(bench, 3));
    pass(6000);
    expect_refusal(2, 1, "the node that is asked");
    expect_refusal(1, 1, "named twice");
    expect_refusal(1, 3, "that is up");
    restart_without(1, "none");
    expect_refusal(1, 2, "TRYAGAIN");
}

/* ---- the new state ---- */

/* One shard has all slots, and so many prefixes have been gathered out of it. */
static void found_with_prefixes(uint32_t count)
{
    found_cluster(1);
    bench_machine(bench, 1)->options.groups_max = 4;
    transfer((struct transfer_request){.end_slot = SLOT_COUNT});
    for (uint32_t i = 0; i < count; i++)
        transfer((struct transfer_request){SHARD, .end_slot = SLOT_COUNT, .prefix = span_string(i == 0 ? "p:" : "q:")});
}

/* Those of a shard in such a cluster. */
static struct repair_slots slots_with_prefixes(uint32_t count)
{
    struct repair_slots slots = {.group = SHARD};
    found_with_prefixes(count);
    directory_init(&slots.directory, heap);
    assert_true(directory_copy(&slots.directory, node_directory(node_at(1))));
    bench_free(bench);
    return slots;
}

static struct revival *revive(uint32_t number)
{
    restart_without(1, "none");
    return revival_salvage(node_at(1), number, &(struct learner_checkpoints){0}, heap, &(struct log_tail){0});
}

static void renew(struct revival *revival, const struct repair_slots *slots)
{
    const struct repair_record record = {.index = 1 << 20, .group = SHARD, .instance = 1, .count = 1, .nodes = {1}};
    assert_true(repair_renew_state(revival, &record, slots, NULL));
}

static void a_prepared_transaction_is_kept_unless_a_prefix_has_left_since(void **state)
{
    uint8_t head[TX_HEAD_SIZE];
    tx_head_store(head, &(struct tx_head){{1, 9, 1}, TX_FIRST | TX_PREPARE, YOUNGER_HOME, .lease_ms = 60000});
    for (uint32_t prefixes = 1; prefixes <= 2; prefixes++) {
        const struct repair_slots slots = slots_with_prefixes(prefixes);
        found_with_prefixes(1);
        submit(1, SHARD, OP_TX_STEP, (struct span[TX_STEP_ARGUMENTS]){{head, sizeof head}}, TX_STEP_ARGUMENTS);
        (void)answer_at(1);
        struct revival *revival = revive(SHARD);
        assert_true(revival_awaits_younger_group(revival));
        assert_ptr_equal(revival_put_aside(revival), revival);
        renew(revival, &slots);
        assert_int_equal(revival_awaits_younger_group(revival), prefixes == 1);
        tear_down(state);
    }
}

static void an_empty_shard_is_made_of_default_without_its_keys(void **state)
{
    static const uint8_t value[9000];
    (void)state;
    const struct repair_slots slots = slots_with_prefixes(0);
    found_cluster(1);
    struct backup_offer offer;
    struct buffer command = {.heap = heap}, reply = command;
    assert_int_equal(node_backup_offer(node_at(1), DEFAULT, &offer), OK);
    struct revival *revival = revival_create(
        &(struct archive_base){.origin = offer.origin},
        &(struct revival_memory){heap_create_system, .region_free = heap_destroy_system, .command_bytes_max = 0});
    size_t at = command_begin(&command, OP_SET, 0, 2);
    assert_true(command_argument(&command, span_string("b")) &&
                command_argument(&command, span_of(value, sizeof value)));
    command_end(&command, at);
    assert_null(revival_execute(revival, buffer_span(&command), offer.now_ns, &reply));
    assert_true(repair_state_bytes(revival) > sizeof value);
    renew(revival, &slots);
    assert_int_equal(revival_items(revival), 0);
    const struct kv_shard shard = revival_claim(revival, false).state;
    assert_true(shard.group == SHARD && shard.first_slot == 0 && shard.end_slot == SLOT_COUNT);
    assert_null(revival_put_aside(revival));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(only_a_lost_shard_is_repaired_and_only_on_nodes_that_are_up, tear_down),
        cmocka_unit_test(a_prepared_transaction_is_kept_unless_a_prefix_has_left_since),
        cmocka_unit_test_teardown(an_empty_shard_is_made_of_default_without_its_keys, tear_down),
    };
    protocol_name = "raft";
    return cmocka_run_group_tests(tests, make_heap, free_heap);
}
