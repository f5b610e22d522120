/* A client listens to a service of which its node has no copy. It misses no push. */
#include "node/remote/remote_internal.h"
#include "testing/front_nodes_testing.h"

static bool is_told_to_guest(struct bench *network, const struct header *header)
{
    (void)network;
    return header->kind == HEADER_NODE && header->type == REMOTE_TELL;
}

static void the_first_listener_misses_nothing_although_its_line_breaks(void **state)
{
    (void)state;
    found_with_seeds();
    struct connection *near = connect_to(1), *far = connect_to(3);
    split_first();
    pass(3000);
    ask(near, "GROUP.CREATE d PROTOCOL raft SERVICE desk K 0 MEMBERS 1", "+OK");
    pass(3000);
    ask(far, "HELLO 3", "*");
    bench->lose = is_told_to_guest;
    send_to(far, "GROUP.ASK d LISTEN");
    pass(50);
    ask(near, "GROUP.ASK d RING", ":1");
    assert_true(bench->lost > 0);
    bench->lose = NULL;
    pass(3000);
    ask(near, "GROUP.ASK d RING", ":2");
    hears(far, ":1 >2 $4 ring :2");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(the_first_listener_misses_nothing_although_its_line_breaks, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
