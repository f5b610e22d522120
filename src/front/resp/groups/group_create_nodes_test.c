/* Clients that create the same group at once, at three whole nodes. */
#include "front/resp/groups/groups_nodes_test.h"

/* Each client sends its command again as soon as it is refused. None has the advantage of being at the leader. */
static void rivals_for_a_prefix_do_not_defeat_each_other_for_ever(void **state)
{
    enum { RIVALS = 6 };
    static const char create[] = "GROUP.CREATE a PROTOCOL raft PREFIX a:";
    struct connection *clients[RIVALS];
    (void)state;
    found();
    make_shard();
    uint32_t leader = node_group_leader(node_at(1), 0);
    for (uint32_t place = 0; place < RIVALS; place++)
        send_to(clients[place] = connect_to((leader + place % 2) % NODES + 1), create);
    for (int hops = 0; directory_find(node_directory(node_at(1)), span_string("a")) == NULL; hops++) {
        assert_true(hops < 200);
        for (uint32_t place = 0; place < RIVALS; place++) {
            struct span output = connection_output(clients[place]);
            if (output.size > 0 && output.data[0] == '-') {
                connection_output_sent(clients[place], output.size);
                send_to(clients[place], create);
            }
        }
        hop(0);
    }
    pass(100);
    int created = 0;
    for (uint32_t place = 0; place < RIVALS; place++) {
        assert_true(connection_output(clients[place]).size > 0); /* the losers wait no longer */
        created += connection_output(clients[place]).data[0] == '+';
    }
    assert_int_equal(created, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(rivals_for_a_prefix_do_not_defeat_each_other_for_ever, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
