/* Nodes that get no log for a while, just as they join their cluster or leave it. */
#include "node/succession/succession_groups_testing.h"

enum { LAGGING = 4 };

static bool feeds_lagging_node(struct bench *at, const struct header *header)
{
    bool fills = header->kind == HEADER_NODE &&
                 (header->type == FILL_BATCH || header->type == FILL_FEED || header->type == FILL_OFFER);
    return at->receiver == LAGGING && (fills || header->kind == HEADER_MESSAGE);
}

static bool is_ready_at(uint32_t id)
{
    struct cluster_node listed;
    return node_cluster_node(node_at(id), LAGGING, &listed) && listed.ready;
}

static bool feeds_it_once_ready(struct bench *at, const struct header *header)
{
    return feeds_lagging_node(at, header) && (is_ready_at(1) || is_ready_at(2) || is_ready_at(3));
}

/* It never executes its own first command, which a checkpoint covers together with the creation of the group. */
static void a_follower_that_counts_as_ready_is_no_amnesiac_in_a_later_group(void **state)
{
    (void)state;
    protocol_name = "raft";
    found_cluster(CLUSTER);
    assert_true(node_admit(node_at(1), &(struct seat){.node = LAGGING, .flags = SEAT_FOLLOWS}, COOKIE_OF_PLANS, why));
    pass(100);
    bench->lose = feeds_it_once_ready;
    start(LAGGING, false);
    pass(3000);
    assert_true(is_ready_at(1));
    assert_false(member_has_session(node_member_of(node_at(LAGGING), DEFAULT), LAGGING));
    machine_stop(bench_machine(bench, LAGGING));
    bench->lose = NULL;
    create(LAGGING);
    pass(12000);
    for (uint32_t i = 0; i < 200; i++) {
        submit(1, DEFAULT, OP_INCR, (struct span[]){span_string("n")}, 1);
        (void)answer_at(1);
    }
    start(LAGGING, false);
    pass(3000);
    uint64_t created = directory_find_number(&node_at(1)->directory, group)->created;
    assert_true(node_member_of(node_at(LAGGING), DEFAULT)->checkpoint_index > created);
    assert_int_equal(node_member_of(node_at(LAGGING), group)->start.kind, START_FIRST);
}

static void a_removed_node_that_cannot_catch_up_exits_once_its_clients_have_gone(void **state)
{
    protocol_name = "raft";
    set_up(state);
    bench->lose = feeds_lagging_node;
    pass(2000);
    ask(1, 2, PLAN(MEMBERS(1, 2, 3)));
    pass(10000);
    assert_true(node_leaves_group(node_at(LAGGING), BENCH_GROUP));
    assert_false(node_is_removed(node_at(LAGGING)));
    node_let_go(node_at(LAGGING), BENCH_GROUP);
    pass(10000);
    assert_true(node_is_removed(node_at(LAGGING)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_follower_that_counts_as_ready_is_no_amnesiac_in_a_later_group, tear_down),
        cmocka_unit_test_teardown(a_removed_node_that_cannot_catch_up_exits_once_its_clients_have_gone, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
