/* Followers on a bench whose connections are made and closed as the nodes ask for them. */
#include "base/time.h"
#include "node/node_copy.h"
#include "node/presence/presence_rules.h"
#include "node/succession/succession_testing.h"
#include "node/time/time_internal.h"

enum { VOTERS = 3 };

static void follow_link(uint32_t from, uint32_t to)
{
    const struct peer *peer = node_at(from) != NULL ? node_peer_of(node_at(from), to) : NULL;
    if (peer == NULL)
        return;
    if (peer->connected && (node_at(to) == NULL || !node_peer_welcome(node_at(to), from)))
        node_peer_lost(node_at(from), to);
    if (!peer->connected && node_at(to) != NULL && node_peer_is_wanted(node_at(from), to))
        bench_connect(bench, from, to);
}

static void pass_on_demand(int64_t ms)
{
    for (; ms > 0; ms -= 20) {
        for (uint32_t from = 1; from <= NODES; from++)
            for (uint32_t to = 1; to <= NODES; to++)
                follow_link(from, to);
        bench_advance(bench, 20 * NS_PER_MS);
    }
}

static void grow(const char *protocol, const char *const *rules_off)
{
    protocol_name = protocol;
    prepare(VOTERS);
    for (struct machine *machine = bench->machines; machine < bench->machines + NODES; machine++) {
        machine->spec.rules_off = rules_off;
        machine->options.allow_ablations = true;
    }
    found();
    for (uint32_t id = VOTERS + 1; id <= NODES; id++) {
        assert_true(node_admit(node_at(1), &(struct seat){.node = id, .flags = SEAT_FOLLOWS}, COOKIE_OF_PLANS, why));
        pass_on_demand(100);
        start(id, false);
    }
    pass_on_demand(20000);
}

static bool is_up(uint32_t at, uint32_t id)
{
    struct cluster_node listed;
    assert_true(node_cluster_node(node_at(at), id, &listed));
    return listed.up;
}

static void add_at(uint32_t id, uint32_t count)
{
    while (count-- > 0) {
        machine_request(bench_machine(bench, id), false, TALLY_ADD, 1, ++total);
        pass_on_demand(60);
        assert_non_null(machine_answer(bench_machine(bench, id), total));
        assert_int_equal(machine_tally(bench_machine(bench, id))->total, total);
    }
}

static void an_idle_follower_has_one_connection_and_knows_who_is_up(void **state)
{
    (void)state;
    grow("raft", NULL);
    uint32_t connections = 0;
    for (uint32_t id = 1; id < NODES; id++) {
        connections += node_peer_welcome(node_at(NODES), id);
        assert_true(is_up(NODES, id));
    }
    assert_int_equal(connections, 1);
    machine_stop(bench_machine(bench, 4));
    pass_on_demand(1000);
    assert_false(is_up(NODES, 4));
    add_at(NODES, 1);
}

static void without_being_told_it_does_not(void **state)
{
    (void)state;
    grow("raft", RULE_LIST(SAFEGUARD_PRESENCE_TOLD));
    assert_false(is_up(NODES, 4));
}

static void followers_outlast_votes_checkpoints_and_restarts(void **state)
{
    (void)state;
    grow("paxos", NULL);
    assert_true(node_plan_voters(node_at(1), (const uint32_t[]){1, 2, 7}, VOTERS, COOKIE_OF_PLANS, why));
    pass_on_demand(3000);
    machine_stop(bench_machine(bench, NODES));
    pass_on_demand(100);
    add_at(3, 150);
    assert_true(member_at(1)->checkpoint_index > 0);
    assert_votes(7, 1);
    for (uint32_t id = 1; id <= NODES; id++) {
        if (node_at(id) != NULL)
            machine_stop(bench_machine(bench, id));
        start(id, false);
    }
    pass_on_demand(5000);
    add_at(NODES, 1);
    for (uint32_t id = 1; id <= NODES; id++) {
        assert_int_equal(member_at(id)->instance.followers->count, NODES - VOTERS);
        assert_true(node_follows(node_at(id), 3) && !node_follows(node_at(id), 7));
    }
}

/* Each follower becomes the root of a site. */
static void grow_sites(void)
{
    grow("raft", NULL);
    for (uint32_t id = VOTERS + 1; id <= NODES; id++) {
        const struct replica replica = {.node = id, .site = {(char)('a' + id)}};
        assert_true(node_admit_replica(node_at(1), &(struct seat){.node = id}, &replica, COOKIE_OF_PLANS, why));
        pass_on_demand(200);
    }
    pass_on_demand(8000);
}

static struct node_copy copy_at(uint32_t id)
{
    struct node_copy copy;
    assert_true(node_copy(node_at(id), BENCH_GROUP, &copy));
    return copy;
}

static void only_the_leader_among_the_voters_shortens_a_replicas_lag(void **state)
{
    (void)state;
    grow_sites();
    struct member *replica = member_at(NODES);
    uint32_t leader = replica->orderer, source = succession_of(replica)->source.node;
    assert_true(leader != 0 && source != leader && source <= VOTERS);
    assert_in_range(copy_at(NODES).lag_ns, 0, 2 * NS_PER_S);
    assert_false(node_copy_has_lost_leader(node_at(NODES), BENCH_GROUP));
    add_at(1, 60);
    assert_in_range(copy_at(NODES).lag_ns, 0, 2 * NS_PER_S);

    for (uint32_t id = 1; id <= VOTERS; id++)
        machine_stop(bench_machine(bench, id));
    pass_on_demand(5000);
    assert_true(node_copy_has_lost_leader(node_at(NODES), BENCH_GROUP));
    const struct fill_feed feed = {.age_ms = 0, .end = replica->state_index, .orderer = leader};
    member_note_age(replica, source, &feed);
    assert_true(copy_at(NODES).lag_ns >= 4 * NS_PER_S);
    member_note_age(replica, leader, &feed);
    assert_in_range(copy_at(NODES).lag_ns, 0, NS_PER_S);
}

static void move_away(uint32_t id, int64_t round_trip_ns)
{
    for (uint32_t i = 0; i < DISTANCE_SAMPLES; i++)
        (void)node_distance_note(node_at(1), node_peer_of(node_at(1), id), round_trip_ns);
    assert_int_equal(node_round_trip_ns(node_at(1), id), round_trip_ns);
}

static void a_far_replica_does_not_lengthen_a_voters_waits(void **state)
{
    (void)state;
    grow_sites();
    move_away(NODES, 80 * NS_PER_MS);
    assert_int_equal(node_travel_ns(node_at(1)), 0);
    move_away(2, 80 * NS_PER_MS);
    assert_true(node_travel_ns(node_at(1)) > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(an_idle_follower_has_one_connection_and_knows_who_is_up, tear_down),
        cmocka_unit_test_teardown(without_being_told_it_does_not, tear_down),
        cmocka_unit_test_teardown(followers_outlast_votes_checkpoints_and_restarts, tear_down),
        cmocka_unit_test_teardown(only_the_leader_among_the_voters_shortens_a_replicas_lag, tear_down),
        cmocka_unit_test_teardown(a_far_replica_does_not_lengthen_a_voters_waits, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
