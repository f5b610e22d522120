/* Three whole nodes as sentinels, in simulated time. tests/sentinel_test.py compares the replies with real ones. */
#include "front/resp/core/front_nodes_test.h"

#include "node/referral/referral_rules.h"

#define ADDRESS "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"

static uint32_t leader, follower, third;

static int set_up(void **state)
{
    (void)state;
    start_all();
    struct node_group_status status;
    assert_true(node_group_status(fronts[1]->node, 0, &status));
    leader = status.member.orderer;
    follower = leader % NODES + 1;
    third = follower % NODES + 1;
    return 0;
}

static void restart(uint32_t id)
{
    start(id, false);
    for (uint32_t other = 1; other <= NODES; other++)
        if (other != id && fronts[other] != NULL)
            bench_connect(bench, id, other);
    pass(2000);
}

/* Leaves one node alone for a while, and tells whether it has closed a connection that was made before. */
static bool closes_when_alone(uint32_t id, const char *peer)
{
    struct connection *client = front_accept(fronts[id], peer, "10.0.0.2:6379", NULL);
    ask(client, "SET a 1", "+OK");
    uint32_t one = id % NODES + 1, other = one % NODES + 1;
    stop(one);
    stop(other);
    pass(2000);
    bool closed = connection_closing(client);
    restart(one);
    restart(other);
    return closed;
}

static void a_question_waits_for_the_election_and_nobody_is_closed(void **state)
{
    (void)state;
    struct connection *asker = connect_to(follower), *client = connect_to(follower);
    ask(asker, ADDRESS, "\\*2 *");
    ask(client, "SET a 1", "+OK");
    stop(leader);
    send_to(asker, ADDRESS);
    hears(asker, "");
    pass(2000);
    hears(asker, "\\*2 *");
    ask(client, "GET a", "$1 1");
    restart(leader);
}

static void only_machines_that_asked_are_sent_away(void **state)
{
    (void)state;
    struct connection *asker = connect_to(follower);
    ask(asker, ADDRESS, "\\*2 *");
    assert_false(closes_when_alone(leader, "10.0.0.9:5"));
    assert_true(closes_when_alone(leader, "[::ffff:10.0.0.1]:6"));
    assert_true(closes_when_alone(third, "10.0.0.1:7")); /* which has been restarted since the question */
}

static void an_unknown_name_does_not_count_as_a_question(void **state)
{
    (void)state;
    struct connection *asker = connect_to(follower);
    ask(asker, "SENTINEL REPLICAS other", "-ERR No such master*");
    assert_false(closes_when_alone(leader, "10.0.0.1:6"));
}

static void repeated_questions_are_passed_on_once(void **state)
{
    (void)state;
    struct connection *asker = connect_to(follower);
    ask(asker, "PING", "+PONG");
    const struct node_counters *counters = node_counters(fronts[third]->node);
    uint64_t before = counters->messages_in;
    for (int i = 0; i < 100; i++)
        send_to(asker, ADDRESS);
    pass(0);
    hears(asker, "\\*2 *");
    assert_in_range(counters->messages_in - before, 1, 10);
}

static void without_the_rule_the_master_keeps_its_client(void **state)
{
    (void)state;
    static const char *const off[] = {SAFEGUARD_REFERRAL_TOLD, NULL};
    bench_machine(bench, follower)->spec.rules_off = off;
    struct connection *asker = connect_to(follower);
    ask(asker, ADDRESS, "\\*2 *");
    bench_machine(bench, follower)->spec.rules_off = NULL;
    assert_false(closes_when_alone(leader, "10.0.0.1:6"));
}

static void a_name_of_several_words_is_in_no_event(void **state)
{
    (void)state;
    fronts[follower]->options.cluster_name = "mymaster of orders";
    struct connection *asker = connect_to(follower);
    ask(asker, ADDRESS, "\\*2 *");
    ask(asker, "SUBSCRIBE +switch-master", "*subscribe*");
    stop(leader);
    pass(2000);
    assert_false(front_glob(span_string("*orders*"), connection_output(asker)));
    hears(asker, "*+switch-master * mymaster *");
    restart(leader);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_question_waits_for_the_election_and_nobody_is_closed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(only_machines_that_asked_are_sent_away, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_unknown_name_does_not_count_as_a_question, set_up, tear_down),
        cmocka_unit_test_setup_teardown(repeated_questions_are_passed_on_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(without_the_rule_the_master_keeps_its_client, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_name_of_several_words_is_in_no_event, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
