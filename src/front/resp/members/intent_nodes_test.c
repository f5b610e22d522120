/* The notes of MEMBER.INTEND, at three whole nodes. */
#include "front/resp/groups/groups_nodes_test.h"

static void notes_outlast_a_restart_of_all_nodes_and_each_other(void **state)
{
    (void)state;
    found();
    struct connection *admin = connect_to(1);
    ask(admin, "MEMBER.INTEND REMOVE 3 2 K 0;MEMBER.INTEND ADD 1", "+OK +OK");
    for (uint32_t id = 1; id <= NODES; id++)
        stop(id);
    start_and_join(false);
    admin = connect_to(2);
    ask(admin, "MEMBER.LIST", "*\"intents\":?{\"verb\":\"add\",*},{\"verb\":\"remove\",\"nodes\":?3,2?,\"k\":0}?,*");
    assert_null(node_figures_of(node_at(2), 1)); /* they have not woken the balancer */
    ask(admin, "MEMBER.INTEND DONE 1", "+OK");
    ask(admin, "MEMBER.LIST", "*\"intents\":?{\"verb\":\"remove\"*");
    ask(admin, "MEMBER.INTEND NONE", "+OK");
    ask(admin, "MEMBER.LIST", "*\"gateways\":??,\"directory\"*");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(notes_outlast_a_restart_of_all_nodes_and_each_other, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
