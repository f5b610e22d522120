/* GROUP.DROP of a group that has no leader, at three whole nodes. */
#include "front/groups_nodes_test.h"

enum { GROUP = 1 };

static uint32_t leader_at(uint32_t id)
{
    return node_member_of(node_at(id), GROUP)->orderer;
}

static void create(void)
{
    found_with_seeds();
    struct connection *admin = connect_to(1);
    send_to(admin, "GROUP.CREATE a PROTOCOL raft PREFIX a:");
    pass(5000);
    hears(admin, "+OK");
}

static bool is_of_group(struct bench *network, const struct header *header)
{
    return header->group == network->word;
}

static void take_leader_from(uint32_t id)
{
    bench->word = GROUP;
    bench->lose = is_of_group;
    send_to(connect_to(id), "GET a:other"); /* a group at rest does not miss its leader */
    for (int waits = 0; leader_at(id) != 0; waits++) {
        assert_true(waits < 500);
        pass(10);
    }
}

static void an_election_does_not_let_a_group_with_a_transaction_go(void **state)
{
    (void)state;
    create();
    uint32_t follower = leader_at(1) % NODES + 1;
    struct connection *holder = connect_to(follower), *admin = connect_to(follower);
    ask(holder, "TX.BEGIN LEASE 60000;SET a:k v", "+OK +OK");
    take_leader_from(follower);
    send_to(admin, "GROUP.DROP a");
    pass(200);
    bench->lose = NULL;
    pass(4000);
    hears(admin, "-ERR the group has transactions*");
    ask(holder, "TX.COMMIT;GET a:k", "+OK $1 v");
}

static void drop_under_outage_wait(uint32_t id)
{
    struct connection *admin = connect_to(id);
    ask(admin, "CONFIG SET outage wait", "+OK");
    send_to(admin, "GROUP.DROP a");
    pass(node_request_timeout_ns(node_at(id)) / NS_PER_MS + 500);
    hears(admin, "+OK");
}

static void a_member_drops_a_group_that_never_finds_a_leader(void **state)
{
    (void)state;
    create();
    uint32_t follower = leader_at(1) % NODES + 1;
    take_leader_from(follower);
    drop_under_outage_wait(follower);
}

static void a_guest_drops_a_group_that_never_answers(void **state)
{
    (void)state;
    uint32_t group = found_with_remote_group()->spec->group;
    bench->word = group;
    bench->lose = is_of_group;
    drop_under_outage_wait(3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(an_election_does_not_let_a_group_with_a_transaction_go, tear_down),
        cmocka_unit_test_teardown(a_member_drops_a_group_that_never_finds_a_leader, tear_down),
        cmocka_unit_test_teardown(a_guest_drops_a_group_that_never_answers, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
