/* When SHARD.LIST calls a shard ok, at three whole nodes. */
#include "front/resp/groups/groups_nodes_test.h"

enum { SHARD = 1 };

static uint32_t bystander; /* leads neither the shard nor `default` */

/* Returns a client of the node that leads `default`. */
static struct connection *shard_and_pause(void)
{
    make_shard();
    struct connection *admin = connect_to(1);
    ask(admin, "SHARD.PAUSE", "+OK");
    pass(3000);
    uint32_t balancer = node_group_leader(node_at(1), 0);
    for (bystander = NODES; bystander == balancer || bystander == node_group_leader(node_at(1), SHARD);)
        bystander--;
    return connect_to(balancer);
}

static void not_while_a_copy_is_down(void **state)
{
    (void)state;
    found();
    struct connection *admin = shard_and_pause();
    ask(admin, "SHARD.LIST", "*state $2 ok *");
    stop(bystander);
    ask(admin, "SHARD.LIST", "*state $8 degraded *");
    start(bystander, false);
    for (uint32_t id = 1; id <= NODES; id++)
        if (id != bystander)
            bench_connect(bench, id, bystander);
    pass(3000);
    ask(admin, "SHARD.LIST", "*state $2 ok *");
}

static void nor_while_one_lacks_commands(void **state)
{
    (void)state;
    found();
    struct connection *admin = shard_and_pause();
    send_to(admin, "SET k v");
    for (int hops = 0; hops < 500; hops++)
        hop(bystander);
    hears(admin, "+OK");
    assert_true(node_group_figures(admin->front->node, SHARD)->lags);
    send_to(admin, "SHARD.LIST");
    hop(bystander);
    hears(admin, "*state $8 degraded *");
    pass(3000);
    ask(admin, "SHARD.LIST", "*state $2 ok *");
}

static void nor_while_one_is_missing(void **state)
{
    (void)state;
    found();
    struct connection *admin = shard_and_pause();
    ask(admin, "MEMBER.PLAN shard-1 1,2 K 0", "+OK");
    pass(4000);
    ask(admin, "SHARD.LIST", "*state $8 degraded *");
    ask(admin, "SHARD.SET copies 2", "+OK");
    ask(admin, "SHARD.LIST", "*state $2 ok *");
}

static void nor_while_the_operator_wants_more_copies_than_there_are_nodes(void **state)
{
    (void)state;
    found();
    struct connection *admin = shard_and_pause();
    ask(admin, "SHARD.SET copies 5", "+OK");
    ask(admin, "SHARD.LIST", "*state $8 degraded *");
}

/* The names differ only beyond the length that a report has room for. */
#define ZONE(end) "a-region-with-a-very-long-name-and-its-zone-" end

static void nor_while_one_zone_has_its_quorum(void **state)
{
    (void)state;
    prepare(0);
    for (uint32_t id = 1; id <= NODES; id++)
        bench_machine(bench, id)->options.zone = id < NODES ? ZONE("east") : ZONE("west");
    start_and_join(true);
    struct connection *admin = shard_and_pause();
    ask(admin, "SHARD.LIST", "*state $8 degraded *");
    bench_machine(bench, 1)->options.zone = ZONE("north");
    pass(2000);
    ask(admin, "SHARD.LIST", "*state $2 ok *");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(not_while_a_copy_is_down, tear_down),
        cmocka_unit_test_teardown(nor_while_one_lacks_commands, tear_down),
        cmocka_unit_test_teardown(nor_while_one_is_missing, tear_down),
        cmocka_unit_test_teardown(nor_while_the_operator_wants_more_copies_than_there_are_nodes, tear_down),
        cmocka_unit_test_teardown(nor_while_one_zone_has_its_quorum, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
