/* A cluster client reads at a replica of a shard, at three whole nodes. */
#include "front/resp/groups/groups_nodes_test.h"

/* The replica has stored the write, and has not yet heard that it is committed. */
static void a_cluster_client_reads_at_a_replica_what_the_master_has_acknowledged(void **state)
{
    (void)state;
    found();
    make_shard();
    uint32_t leader = node_group_leader(node_at(1), directory_slot_owner(node_directory(node_at(1)), 0));
    uint32_t replica = leader % NODES + 1;
    fronts[replica]->options.client_mode = CLIENT_MODE_CLUSTER;
    struct connection *writer = connect_to(leader), *reader = connect_to(replica);
    ask(writer, "SHARD.PAUSE;SET k old", "+OK +OK");
    ask(reader, "READONLY;GET k", "+OK $3 old");
    send_to(writer, "SET k new");
    turn_at(leader);
    assert_true(bench_carry(bench, leader, replica));
    turn_at(replica);
    assert_true(bench_carry(bench, replica, leader));
    turn_at(leader);
    hears(writer, "+OK");
    ask(reader, "GET k", "$3 new");
    send_to(reader, "GET k"); /* now it needs no other node */
    hears(reader, "$3 new");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_cluster_client_reads_at_a_replica_what_the_master_has_acknowledged, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
