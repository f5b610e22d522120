/* Requests to the balancer that are ordered while it finds an earlier one fulfilled, and those that it gives up, at
 * three whole nodes. */
#include "front/resp/groups/groups_nodes_test.h"
#include "node/node_members.h"

enum { SHARD = 1, HOPS_MAX = 1000 };

static uint32_t balancer;

static struct connection *found_paused(void)
{
    found();
    make_shard();
    struct connection *admin = connect_to(1);
    ask(admin, "SHARD.PAUSE", "+OK");
    pass(1000);
    balancer = node_group_leader(node_at(1), 0);
    return connect_to(balancer);
}

/* The balancer has its next round when the request is in the log, but not committed. */
static void request_before_next_round(struct connection *admin, const char *request)
{
    send_to(admin, request);
    for (int i = 0; i < 12; i++) {
        turn_at(balancer);
        bench->now_ns += 10 * NS_PER_MS;
    }
    for (int hops = 0; connection_output(admin).size == 0; hops++) {
        assert_true(hops < HOPS_MAX);
        hop(0);
    }
    hears(admin, "+OK");
}

static bool has_moved_to(uint32_t id)
{
    struct roster roster;
    return node_roster(node_at(balancer), SHARD, &roster) && roster_has(&roster, id, SEAT_MEMBER) &&
           roster_list(&roster, SEAT_PLANNED, NULL) == 0;
}

static void a_move_that_follows_another_closely_is_not_lost(void **state)
{
    (void)state;
    struct connection *admin = found_paused();
    ask(admin, "MEMBER.PLAN shard-1 1 K 0", "*");
    pass(2000);
    send_to(admin, "SHARD.MOVE shard-1 2");
    for (int hops = 0; !has_moved_to(2); hops++) {
        assert_true(hops < HOPS_MAX);
        hop(0);
    }
    hears(admin, "+OK");
    request_before_next_round(admin, "SHARD.MOVE shard-1 3");
    pass(4000);
    assert_true(has_moved_to(3));
    ask(admin, "SHARD.STATUS", "*pending :0 *");
}

static bool rebalances(void)
{
    return node_balance_setting(node_at(balancer), BALANCE_THOROUGH) != 0;
}

static void nor_is_a_rebalancing(void **state)
{
    (void)state;
    struct connection *admin = found_paused();
    request_before_next_round(admin, "SHARD.REBALANCE");
    request_before_next_round(admin, "SHARD.REBALANCE");
    assert_true(rebalances());
    pass(1000);
    assert_false(rebalances());
}

/* Both are checked before either is executed. The first is ordered first, since it goes to the leader. */
static struct connection *race(const char *first, const char *second, const char *reply_to_second)
{
    struct connection *one = connect_to(balancer), *other = connect_to(balancer % NODES + 1);
    send_to(one, first);
    send_to(other, second);
    pass(6000);
    hears(one, "+OK");
    hears(other, reply_to_second);
    return other;
}

static void rival_splits_do_not_add_up(void **state)
{
    (void)state;
    (void)found_paused();
    struct connection *loser = race("SHARD.SPLIT INTO 2", "SHARD.SPLIT INTO 3", "-TRYAGAIN*");
    assert_int_equal(node_directory(node_at(1))->shard_count, 2);
    ask(loser, "SHARD.SPLIT INTO 3", "+OK");
    pass(4000);
    assert_int_equal(node_directory(node_at(1))->shard_count, 3);
}

static void equal_splits_both_succeed(void **state)
{
    (void)state;
    (void)found_paused();
    (void)race("SHARD.SPLIT INTO 3", "SHARD.SPLIT INTO 3", "+OK");
    assert_int_equal(node_directory(node_at(1))->shard_count, 3);
}

/* Returns a node that has heard nothing of that split, which is finished. No other request was ever stored. */
static uint32_t split_unheard(const char *request)
{
    found();
    make_shard();
    balancer = node_group_leader(node_at(1), 0);
    uint32_t late = NODES;
    while (late == balancer || late == node_group_leader(node_at(1), SHARD))
        late--;
    struct connection *admin = connect_to(balancer);
    send_to(admin, request);
    for (int hops = 0; hops < HOPS_MAX; hops++)
        hop(late);
    hears(admin, "+OK");
    assert_int_equal(node_directory(node_at(balancer))->shard_count, 2);
    assert_int_equal(node_directory(node_at(late))->shard_count, 1);
    return late;
}

static void split_into_three_at(uint32_t id)
{
    struct connection *admin = connect_to(id);
    send_to(admin, "SHARD.SPLIT INTO 3");
    pass(6000);
    assert_int_equal(node_directory(node_at(id))->shard_count, 2);
    hears(admin, "-TRYAGAIN*");
    ask(admin, "SHARD.SPLIT INTO 3", "+OK");
    pass(4000);
    assert_int_equal(node_directory(node_at(id))->shard_count, 3);
}

static void a_split_at_a_lagging_node_does_not_add_up(void **state)
{
    (void)state;
    split_into_three_at(split_unheard("SHARD.SPLIT INTO 2"));
}

static void nor_at_one_that_has_just_caught_up(void **state)
{
    (void)state;
    uint32_t late = split_unheard("SHARD.SPLIT shard-1");
    (void)bench_carry(bench, balancer, late);
    assert_int_equal(node_goals_version(node_at(late)), node_goals_version(node_at(balancer)));
    assert_int_equal(node_directory(node_at(late))->shard_count, 1);
    split_into_three_at(late);
}

/* ---- requests that end early ---- */

static bool is_of_new_shard(struct bench *network, const struct header *header)
{
    (void)network;
    return header->group == SHARD + 1 && header->kind == HEADER_MESSAGE;
}

static void a_cancelled_split_stops_its_transfer(void **state)
{
    (void)state;
    struct connection *admin = found_paused();
    bench->lose = is_of_new_shard;
    ask(admin, "SET a 1;SHARD.SPLIT INTO 2", "+OK +OK");
    pass(3000);
    ask(admin, "SHARD.LIST", "*stalled*");
    ask(admin, "SHARD.CANCEL", "+OK");
    pass(1000);
    bench->lose = NULL;
    pass(3000);
    assert_int_equal(node_directory(node_at(1))->transfer_count, 0);
    ask(admin, "SHARD.STATUS", "*pending :0 *were cancelled*");
    ask(admin, "GET a", "$1 1");
    assert_int_equal(front_group_of_key(fronts[1], span_string("a")), SHARD);
}

/* No node has room for a second copy of the key "a". */
static void fill_nodes(struct connection *admin)
{
    ask(admin, "SHARD.PAUSE;SETRANGE a 900000 x", "+OK :900001");
    for (uint32_t id = 1; id <= NODES; id++)
        bench_machine(bench, id)->options.memory_bytes = node_data_bytes(node_at(id)) / 10 * 22;
    pass(2000);
}

static void a_split_without_room_is_given_up(void **state)
{
    (void)state;
    struct connection *admin = found_paused();
    fill_nodes(admin);
    ask(admin, "SHARD.SPLIT INTO 2", "+OK");
    pass(35000);
    ask(admin, "SHARD.STATUS", "*pending :0 *was given up, because the receiver's nodes have no room*");
    ask(admin, "STRLEN a", ":900001");
}

static uint32_t slots_of_default(void)
{
    const struct directory_shard *own = &node_directory(node_at(1))->first;
    return own->end_slot - own->first_slot;
}

static void expect_working_cluster(struct connection *admin)
{
    send_to(admin, "CONFIG SET maxmemory-policy volatile-lru;SELECT 1;FLUSHDB;SELECT 0");
    pass(2500);
    hears(admin, "+OK +OK +OK +OK");
    ask(admin, "MSET b 1 {a}b 2", "+OK");
    ask(admin, "STRLEN a", ":900001");
}

static void a_first_split_leaves_a_slot_that_does_not_fit_twice(void **state)
{
    (void)state;
    found();
    struct connection *admin = connect_to(1);
    fill_nodes(admin);
    ask(admin, "SHARD.SPLIT INTO 2", "+OK");
    pass(40000);
    ask(admin, "SHARD.STATUS", "*pending :0 *no room for slot 15495; default keeps*");
    assert_int_equal(slots_of_default(), 1);
    expect_working_cluster(admin);
    ask(admin, "SHARD.MERGE INTO 1", "-ERR the first split was given up*");
    ask(admin, "DEL a;SHARD.SPLIT default", ":1 +OK");
    pass(5000);
    assert_int_equal(slots_of_default(), 0);
    ask(admin, "MGET b {a}b", "\\*2 $1 1 $1 2");
}

static void a_first_split_without_room_holds_nothing_up_and_can_be_cancelled(void **state)
{
    (void)state;
    found();
    struct connection *admin = connect_to(1);
    fill_nodes(admin);
    ask(admin, "SHARD.SPLIT INTO 2", "+OK");
    pass(5000);
    ask(admin, "SHARD.STATUS", "*have no room*");
    expect_working_cluster(admin);
    ask(admin, "SHARD.CANCEL", "+OK");
    pass(5000);
    ask(admin, "SHARD.STATUS", "*pending :0 *were cancelled*");
    assert_int_equal(slots_of_default(), 15496);
    expect_working_cluster(admin);
}

/* The first slice brings a new shard its settings, but here that is the large slot. */
static void a_new_shard_that_gets_no_slot_holds_nothing_up(void **state)
{
    (void)state;
    struct connection *admin = found_paused();
    fill_nodes(admin);
    ask(admin, "SHARD.SPLIT INTO 2", "+OK");
    pass(20000);
    ask(admin, "SHARD.SPLIT shard-1", "+OK");
    pass(4000);
    ask(admin, "SHARD.STATUS", "* 0 % done, but the receiver's nodes have no room*");
    expect_working_cluster(admin);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_move_that_follows_another_closely_is_not_lost, tear_down),
        cmocka_unit_test_teardown(nor_is_a_rebalancing, tear_down),
        cmocka_unit_test_teardown(rival_splits_do_not_add_up, tear_down),
        cmocka_unit_test_teardown(equal_splits_both_succeed, tear_down),
        cmocka_unit_test_teardown(a_split_at_a_lagging_node_does_not_add_up, tear_down),
        cmocka_unit_test_teardown(nor_at_one_that_has_just_caught_up, tear_down),
        cmocka_unit_test_teardown(a_cancelled_split_stops_its_transfer, tear_down),
        cmocka_unit_test_teardown(a_split_without_room_is_given_up, tear_down),
        cmocka_unit_test_teardown(a_first_split_leaves_a_slot_that_does_not_fit_twice, tear_down),
        cmocka_unit_test_teardown(a_first_split_without_room_holds_nothing_up_and_can_be_cancelled, tear_down),
        cmocka_unit_test_teardown(a_new_shard_that_gets_no_slot_holds_nothing_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
