/* Calls from one group to another, at three whole nodes. */
#include "front/resp/groups/groups_nodes_test.h"

static void expect_call_answered(struct connection *listener, const char *callee, const char *pattern)
{
    char command[64];
    snprintf(command, sizeof command, "GROUP.ASK desk CALL %s n", callee);
    struct connection *caller = connect_to(1);
    ask(caller, command, ":1");
    pass(10000);
    hears(listener, pattern);
}

/* The groups get their numbers in the order of their creation, from 1 on. */
static void a_call_that_cannot_be_made_is_answered_with_the_reason(void **state)
{
    (void)state;
    found();
    fronts[1]->options.lab = true;
    struct connection *client = connect_to(1);
    ask(client, "GROUP.CREATE dropped PROTOCOL raft", "+OK");
    ask(client, "GROUP.CREATE unordered PROTOCOL weighted-quorums", "+OK");
    ask(client, "GROUP.CREATE desk PROTOCOL raft SERVICE desk K 0 MEMBERS 1", "+OK");
    pass(2000);
    send_to(client, "GROUP.DROP dropped");
    pass(2000);
    hears(client, "+OK");
    ask(client, "HELLO 3;GROUP.ASK desk LISTEN", "* :0");
    expect_call_answered(client, "1", "*answer :1 -INDETERMINATE the group that was called has been dropped");
    expect_call_answered(client, "2", "*answer :1 -ERR the group that was called does not order by quorums; nothing*");
    expect_call_answered(client, "99", "*answer :1 -INDETERMINATE the group that was called does not exist*");
    expect_call_answered(client, "OUTSIDE", "*answer :1 -ERR this cluster has no connectors; nothing*");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_call_that_cannot_be_made_is_answered_with_the_reason, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
