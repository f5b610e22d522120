/* A new group begins at the level at which its cluster began. Its first clients must not notice that. */
#include "contract/level.h"
#include "front/resp/groups/groups_nodes_test.h"

static struct member *member_at(uint32_t id)
{
    const struct directory_group *group = directory_find(node_directory(node_at(id)), span_string("a"));
    return group != NULL ? node_member_of(node_at(id), group->number) : NULL;
}

/* Returns when node 2 hosts the group, whose level has not risen yet. */
static void create_group(void)
{
    found();
    for (uint32_t id = 1; id <= NODES; id++)
        node_at(id)->identity.birth_level = LEVEL_OLDEST;
    send_to(connect_to(1), "GROUP.CREATE a PROTOCOL raft PREFIX a:");
    for (int hops = 0; member_at(2) == NULL; hops++) {
        assert_true(hops < 1000);
        hop(0);
    }
    assert_true(member_is_outdated(member_at(2)));
}

static void its_first_commands_are_executed_by_the_present_rules(void **state)
{
    (void)state;
    create_group();
    struct connection *writer = connect_to(2), *reader = connect_to(2);
    send_to(writer, "SELECT 1;ONCE token QUEUE.PUT a:q job;SET a:k v IFNE w");
    send_to(reader, "HGET a:h f");
    pass(3000);
    hears(writer, "+OK :* +OK");
    hears(reader, "$-1");
    ask(reader, "EXISTS a:q a:k;SELECT 1;EXISTS a:q a:k", ":0 +OK :2");
}

static void its_first_client_may_block(void **state)
{
    (void)state;
    create_group();
    struct connection *waiter = connect_to(2), *pusher = connect_to(1);
    send_to(waiter, "BLPOP a:list 0");
    pass(3000);
    hears(waiter, "");
    ask(pusher, "RPUSH a:list x", ":1");
    hears(waiter, "\\*2 $6 a:list $1 x");
}

static void a_read_that_its_copy_does_not_know_yet_goes_to_the_group(void **state)
{
    (void)state;
    create_group();
    struct connection *reader = connect_to(2);
    send_to(reader, "CLIENT CONSISTENCY eventual;HGET a:h f");
    pass(3000);
    hears(reader, "+OK $-1");
}

static void it_inherits_all_settings(void **state)
{
    (void)state;
    found();
    struct connection *client = connect_to(1);
    ask(client, "CONFIG SET maxmemory-policy allkeys-lfu stream-idmp-maxsize 7", "+OK");
    for (uint32_t id = 1; id <= NODES; id++)
        node_at(id)->identity.birth_level = LEVEL_OLDEST;
    ask(client, "GROUP.CREATE a PROTOCOL raft PREFIX a:", "+OK");
    pass(3000);
    ask(client, "XADD a:s IDMP p i * f v;OBJECT FREQ a:s;XINFO STREAM a:s", "* :* *idmp-maxsize :7 *");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(its_first_commands_are_executed_by_the_present_rules),
        TEST(its_first_client_may_block),
        TEST(a_read_that_its_copy_does_not_know_yet_goes_to_the_group),
        TEST(it_inherits_all_settings),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
