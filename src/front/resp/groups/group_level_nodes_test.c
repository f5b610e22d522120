/* Commands for a group that has not reached the newest level, at three whole nodes. */
#include "contract/level.h"
#include "front/resp/groups/groups_nodes_test.h"
#include "node/node_members.h"

static void a_transaction_may_be_repeated_while_a_group_lags_behind_the_level_of_shards(void **state)
{
    static const char transaction[] = "MULTI;INCR a:n;SCRIPT FLUSH;EXEC";
    (void)state;
    found();
    struct connection *client = connect_to(2);
    ask(client, "GROUP.CREATE a PROTOCOL raft PREFIX a:", "+OK");
    make_shard();
    uint32_t group = directory_find(node_directory(node_at(1)), span_string("a"))->number;
    let_peers_speak(LEVEL_SHARDS - 1); /* so the group does not raise its level */
    for (uint32_t id = 1; id <= NODES; id++)
        node_member_of(node_at(id), group)->sessions.level = LEVEL_SHARDS - 1;
    const struct front_options options = fronts[1]->options;
    front_destroy(fronts[1]); /* it remembers the level */
    fronts[1] = front_create(heap, node_at(1), &options);
    client = connect_to(1);
    ask(client, transaction, "+OK +QUEUED +QUEUED -TRYAGAIN a group of the transaction has not reached level 10*");
    let_peers_speak(LEVEL_NEWEST);
    pass(3000);
    ask(client, transaction, "+OK +QUEUED +QUEUED ?2 :1 +OK");
}

/* As after an upgrade, the groups begin at the former level. Node 3 reaches them remotely. */
static void create_lagging_groups(void)
{
    found_with_seeds();
    make_shard();
    let_peers_speak(LEVEL_SHARDS - 1);
    for (uint32_t id = 1; id <= NODES; id++)
        node_at(id)->identity.birth_level = LEVEL_SHARDS - 1;
    send_to(connect_to(1), "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 1,2 PREFIX a:;"
                           "GROUP.CREATE b PROTOCOL raft K 0 MEMBERS 1,2 PREFIX b:");
    pass(3000);
}

static void add_third_to(const char *name)
{
    char why[NODE_WHY_SIZE];
    uint32_t group = directory_find(node_directory(node_at(3)), span_string(name))->number;
    assert_false(node_hosts(node_at(3), group));
    const struct member_plan plan = {.group = group, .k = 1, .members = {1, 2, 3}, .member_count = 3};
    assert_true(node_plan(node_at(1), &plan, UNHEARD, why));
    pass(3000);
    assert_true(node_hosts(node_at(3), group));
}

static void a_new_member_sends_its_group_no_command_above_its_level(void **state)
{
    (void)state;
    create_lagging_groups();
    struct connection *client = connect_to(3);
    send_to(client, "ONCE early QUEUE.PUT a:q one");
    pass(50);
    add_third_to("a");
    hears(client, "-TRYAGAIN this needs level 10*");
    ask(client, "ONCE late QUEUE.PUT a:q two", "-TRYAGAIN this needs level 10*");
    let_peers_speak(LEVEL_NEWEST);
    pass(3000);
    ask(client, "ONCE early QUEUE.PUT a:q one", ":*");
    ask(client, "ONCE late QUEUE.PUT a:q two", ":*");
    ask(client, "ONCE remote QUEUE.PUT b:q three", ":*");
}

/* The first step is for the youngest group. It waits for that remote group's level, but the node's own member takes it
 * at once. */
static void a_transaction_may_be_repeated_if_its_node_joins_the_lagging_group_meanwhile(void **state)
{
    static const char transaction[] = "MULTI;INCR b:n;SCRIPT FLUSH;EXEC";
    (void)state;
    create_lagging_groups();
    struct connection *client = connect_to(3);
    ask(client, transaction, "+OK +QUEUED +QUEUED");
    add_third_to("b");
    hears(client, "-TRYAGAIN a group of the transaction has not reached level 10*");
    let_peers_speak(LEVEL_NEWEST);
    pass(3000);
    ask(client, transaction, "+OK +QUEUED +QUEUED ?2 :1 +OK");
}

static void below_the_level_of_routes_a_drop_goes_on(void **state)
{
    (void)state;
    found();
    struct connection *client = connect_to(1);
    let_peers_speak(LEVEL_SHARDS - 1);
    for (uint32_t id = 1; id <= NODES; id++)
        node_member_of(node_at(id), 0)->sessions.level = LEVEL_SHARDS - 1;
    ask(client, "ROUTE.LIST;GROUP.DROP mqtt", "-TRYAGAIN this needs level* -ERR there is no group*");
}

/* An older member does not see the key of such a command, so it would execute a transaction that the others defer. */
static void a_group_at_level_10_gets_no_command_of_level_11(void **state)
{
    (void)state;
    found();
    let_peers_speak(LEVEL_SHARDS);
    for (uint32_t id = 1; id <= NODES; id++)
        node_member_of(node_at(id), 0)->sessions.level = LEVEL_SHARDS;
    const struct front_options options = fronts[1]->options;
    front_destroy(fronts[1]); /* it remembers the level */
    fronts[1] = front_create(heap, node_at(1), &options);
    struct connection *client = connect_to(1);
    ask(client, "MULTI;INCR n;ROUTE.NEXT s 0;EXEC", "+OK +QUEUED -TRYAGAIN this needs level 11* -EXECABORT*");
    ask(client, "XADD s 1-1 body four;ROUTE.NEXT s 0", "$3 1-1 -TRYAGAIN this needs level 11*");
    ask(client, "ROUTE.CONVERT f 0", "-TRYAGAIN this needs level 11*");
    let_peers_speak(LEVEL_NEWEST);
    pass(3000);
    ask(client, "ROUTE.NEXT s 0", "?2 $3 1-1 :4");
}

static void a_remote_group_is_asked_whether_it_has_level_11(void **state)
{
    (void)state;
    create_lagging_groups();
    let_peers_speak(LEVEL_SHARDS);
    pass(3000);
    struct connection *client = connect_to(3);
    ask(client, "XADD a:s 1-1 body four;ROUTE.NEXT a:s 0", "$3 1-1 -TRYAGAIN this needs level 11*");
    let_peers_speak(LEVEL_NEWEST);
    pass(3000);
    ask(client, "ROUTE.NEXT a:s 0", "?2 $3 1-1 :4");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_transaction_may_be_repeated_while_a_group_lags_behind_the_level_of_shards,
                                  tear_down),
        cmocka_unit_test_teardown(a_new_member_sends_its_group_no_command_above_its_level, tear_down),
        cmocka_unit_test_teardown(a_transaction_may_be_repeated_if_its_node_joins_the_lagging_group_meanwhile,
                                  tear_down),
        cmocka_unit_test_teardown(below_the_level_of_routes_a_drop_goes_on, tear_down),
        cmocka_unit_test_teardown(a_group_at_level_10_gets_no_command_of_level_11, tear_down),
        cmocka_unit_test_teardown(a_remote_group_is_asked_whether_it_has_level_11, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
