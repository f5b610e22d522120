/* Choosing between a member's log and a follower that has nothing but its checkpoint, and finding the copies of a node
 * that has lost its file "groups" (salvage.h). */
#include "node/backup/salvage.h"

#include "base/heap_system.h"
#include "node/succession/succession_groups_testing.h"

enum { VOTERS = 3, FOLLOWER = 4, STALE_WRITES = 12 };

static void found_with_follower(const char *protocol)
{
    protocol_name = protocol;
    prepare(VOTERS);
    found();
    assert_true(node_admit(node_at(1), &(struct seat){.node = FOLLOWER, .flags = SEAT_FOLLOWS}, COOKIE_OF_PLANS, why));
    start(FOLLOWER, false);
    pass(2000);
    add(1, 2);
}

static void save_follower(void)
{
    pass(5000);
    assert_int_equal(machine_tally(bench_machine(bench, FOLLOWER))->total, total);
    node_checkpoint_ask(node_at(FOLLOWER), BENCH_GROUP);
    pass(500);
    assert_int_equal(member_at(FOLLOWER)->checkpoint_index, member_at(FOLLOWER)->state_index);
}

static void reopen(uint32_t id)
{
    if (node_at(id) != NULL)
        machine_stop(bench_machine(bench, id));
    start(id, false);
}

/* Returns the node whose copy is taken. */
static uint32_t recover_from_follower_and(uint32_t member)
{
    struct heap *heap = heap_create_system(1 << 20);
    struct salvage salvage = {0};
    reopen(member);
    reopen(FOLLOWER);
    assert_true(learner_checkpoints_add(&salvage.learners, node_at(member), heap));
    assert_true(learner_checkpoints_add(&salvage.learners, node_at(FOLLOWER), heap));
    assert_true(salvage_add(&salvage, node_at(member), "member", heap));
    assert_true(salvage_add(&salvage, node_at(FOLLOWER), "follower", heap));
    assert_int_equal(salvage.count, 2);
    const struct log_tail *longer = &salvage.list[0].tail, *saved = &salvage.list[1].tail;
    assert_int_equal(saved->decided_time_ns, 0);
    assert_true(longer->decided_index < saved->decided_index && salvage.list[0].status.index > saved->decided_index);
    uint32_t taken = salvage_of_group(&salvage, BENCH_GROUP) == salvage.list ? member : FOLLOWER;
    heap_destroy_system(heap);
    return taken;
}

/* The leader stores more writes, and stops before any of its messages leave. */
static void depose(uint32_t deposed)
{
    for (uint32_t i = 0; i < STALE_WRITES; i++) {
        machine_request(bench_machine(bench, deposed), false, TALLY_ADD, 100, COOKIE_OF_PLANS + 1 + i);
        machine_settle(bench_machine(bench, deposed));
    }
    machine_stop(bench_machine(bench, deposed));
    pass(5000);
}

static void a_deposed_leader_loses_to_the_checkpoint(void **state)
{
    found_with_follower(*state);
    uint32_t deposed = member_at(1)->orderer;
    depose(deposed);
    add(deposed % VOTERS + 1, 2);
    save_follower();
    assert_int_equal(recover_from_follower_and(deposed), FOLLOWER);
}

/* Both other voters set the padding to their id, and send that write again to the next leader. Returns whether the two
 * leaders have chosen the same order. */
static bool recover_after_two_writes(const char *protocol, bool reversed)
{
    found_with_follower(protocol);
    uint32_t deposed = member_at(1)->orderer, last = 0;
    for (uint32_t i = 0; i < 2; i++) {
        last = (deposed + (reversed ? 1 - i : i)) % VOTERS + 1;
        machine_request(bench_machine(bench, last), false, TALLY_GROW, last, COOKIE_OF_PLANS + 1);
        machine_settle(bench_machine(bench, last));
        assert_true(bench_carry(bench, last, deposed));
        machine_settle(bench_machine(bench, deposed));
    }
    depose(deposed);
    save_follower();
    bool same = machine_tally(bench_machine(bench, FOLLOWER))->padding == last;
    assert_int_equal(recover_from_follower_and(deposed), same ? deposed : FOLLOWER);
    return same;
}

/* Under Raft the next leader's no-op takes an index, so this would need more changes of leader. */
static void the_same_writes_in_another_order_lose_to_the_checkpoint(void **state)
{
    bool same = recover_after_two_writes(*state, false);
    bench_free(bench);
    assert_true(recover_after_two_writes(*state, true) != same);
}

static void a_log_that_goes_on_from_the_checkpoint_wins(void **state)
{
    found_with_follower(*state);
    save_follower();
    machine_stop(bench_machine(bench, FOLLOWER));
    add(1, 2);
    assert_int_equal(recover_from_follower_and(1), 1);
    assert_int_equal(machine_tally(bench_machine(bench, 1))->total, total);
}

/* ---- without the file "groups" ---- */

/* From the first so many nodes, as `lockstep recover` does. The memory is that of the bench. */
static struct salvage salvage_without_note_of_first(uint32_t count)
{
    struct heap *heap = bench_machine(bench, 1)->heap;
    struct salvage salvage = {0};
    for (uint32_t id = 1; id <= count; id++)
        assert_true(salvage_add_first(&salvage, node_at(id), "", heap));
    assert_false(node_hosts(node_at(1), group));
    for (uint32_t id = 1; id <= count; id++)
        assert_true(salvage_find_groups(&salvage, node_at(id)) && salvage_add(&salvage, node_at(id), "", heap));
    assert_int_equal(salvage.count, 2 * count);
    return salvage;
}

static void a_member_still_gives_its_copy(void **state)
{
    protocol_name = *state;
    found_cluster(CLUSTER);
    create(2);
    move(1, "13");
    restart_without(1, "groups");
    const struct salvage salvage = salvage_without_note_of_first(1);
    const struct salvaged_copy *copy = salvage_of_group(&salvage, group);
    assert_false(copy->may_be_left);
    assert_int_equal(revival_items(copy->revival), 1);
}

/* Node 1 stops before it lets the group go. */
static void the_copy_of_a_node_that_has_left_is_suspect_and_yields(void **state)
{
    protocol_name = *state;
    for (uint32_t count = 1; count <= 2; count++) {
        found_cluster(CLUSTER);
        create(2);
        plan(1, "23");
        pass(1000);
        restart_without(1, "groups");
        restart_without(2, "none");
        const struct salvage salvage = salvage_without_note_of_first(count);
        const struct salvaged_copy *copy = salvage_of_group(&salvage, group);
        assert_ptr_equal(copy->node, node_at(count));
        assert_int_equal(copy->may_be_left, count == 1);
        if (count == 1)
            tear_down(state);
    }
}

/* ---- the nodes of the new cluster ---- */

static void followers_count_and_replicas_do_not(void **state)
{
    const struct replica replica = {.node = FOLLOWER + 1};
    found_with_follower(*state);
    assert_true(node_admit_replica(node_at(1), &(struct seat){.node = replica.node}, &replica, COOKIE_OF_PLANS, why));
    pass(500);
    reopen(1);
    struct revival *revival = revival_salvage(node_at(1), BENCH_GROUP, &(struct learner_checkpoints){0},
                                              bench_machine(bench, 1)->heap, &(struct log_tail){0});
    assert_int_equal(revival_follower_count(revival), 1);
    revival_set_followers(revival, FOLLOWER, NODES);
    assert_int_equal(revival_follower_count(revival), NODES - VOTERS);
}

#define UNDER(protocol, test) cmocka_unit_test_prestate_setup_teardown(test, NULL, tear_down, protocol)

int main(void)
{
    static char raft[] = "raft", paxos[] = "paxos";
    const struct CMUnitTest tests[] = {
        UNDER(raft, a_deposed_leader_loses_to_the_checkpoint),
        UNDER(paxos, a_deposed_leader_loses_to_the_checkpoint),
        UNDER(paxos, the_same_writes_in_another_order_lose_to_the_checkpoint),
        UNDER(raft, a_log_that_goes_on_from_the_checkpoint_wins),
        UNDER(paxos, a_log_that_goes_on_from_the_checkpoint_wins),
        UNDER(raft, a_member_still_gives_its_copy),
        UNDER(paxos, the_copy_of_a_node_that_has_left_is_suspect_and_yields),
        UNDER(raft, followers_count_and_replicas_do_not),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
