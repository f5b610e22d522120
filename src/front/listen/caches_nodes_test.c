/* Client-side caches at three whole nodes, while keys change their group and groups change their nodes. No reply may
 * show a new value before the old one is invalidated. */
#include "front/front_nodes_test.h"
#include "node/node_balance.h"
#include "node/node_members.h"
#include "node/node_shards.h"
#include "node/remote/remote_internal.h"
#include "service/directory/kv_groups.h"

#define ALL_INVALIDATED ">2 $10 invalidate _"

static const uint64_t UNHEARD = (uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT;
static struct connection *writer; /* at node 1 */

static struct node *node_at(uint32_t id)
{
    return bench_machine(bench, id)->node;
}

static int set_up(void **state)
{
    (void)state;
    bench = bench_create(NODES, protocol_find("raft"), &kv_groups_service);
    heap = heap_create_system(16 << 20);
    for (uint32_t id = 1; id <= NODES; id++) {
        bench_machine(bench, id)->options.groups_max = 4;
        bench_machine(bench, id)->options.seed = id; /* or two members would always stand for election together */
        start(id, true);
    }
    bench_connect(bench, 1, 2);
    join_third();
    writer = connect_to(1);
    ask(writer, "SHARD.PAUSE", "+OK");
    return 0;
}

static struct connection *connect_cache(void)
{
    struct connection *cache = connect_to(3);
    ask(cache, "HELLO 3;CLIENT TRACKING on", "*+OK");
    return cache;
}

static void turn_at(uint32_t id)
{
    (void)front_turn(fronts[id], bench->now_ns, bench->now_ns);
    machine_settle(bench_machine(bench, id));
}

/* Nodes 1 and 2 go on. What they send to node 3 stays on its way. */
static void pass_without_third(int64_t ms)
{
    for (; ms > 0; ms--) {
        bench->now_ns += NS_PER_MS;
        for (uint32_t id = 1; id <= 2; id++) {
            turn_at(id);
            (void)bench_carry(bench, id, 3 - id);
        }
    }
}

static void let_third_speak(void)
{
    turn_at(3);
    for (uint32_t id = 1; id <= 2; id++)
        (void)bench_carry(bench, 3, id);
}

static void hop(void)
{
    let_third_speak();
    pass_without_third(1);
    for (uint32_t id = 1; id <= 2; id++)
        (void)bench_carry(bench, id, 3);
}

static void write_without_third(const char *command)
{
    send_to(writer, command);
    for (int ms = 0; connection_output(writer).size == 0; ms++) {
        assert_true(ms < 5000);
        pass_without_third(1);
    }
    hears(writer, "+OK");
}

static void split_first(void)
{
    char why[NODE_WHY_SIZE];
    assert_true(node_shard_split(node_at(1), 0, 0, UNHEARD, why));
}

static void plan(uint32_t group, uint32_t member_count)
{
    char why[NODE_WHY_SIZE];
    const struct member_plan members = {.group = group, .members = {1, 2, 3}, .member_count = member_count};
    assert_true(node_plan(node_at(1), &members, UNHEARD, why));
}

/* Returns the number of a group with the prefix a: in a sharded cluster. */
static uint32_t make_group(const char *members)
{
    char create[80];
    split_first();
    pass(3000);
    snprintf(create, sizeof create, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS %s PREFIX a:", members);
    send_to(writer, create);
    pass(3000);
    hears(writer, "+OK");
    return directory_find(node_directory(node_at(3)), span_string("a"))->number;
}

static void the_first_shard_is_written_before_a_follower_hears_of_it(void **state)
{
    (void)state;
    ask(writer, "MEMBER.PLAN default 1,2 K 0 STAY", "*");
    pass(2000);
    assert_true(node_follows(node_at(3), 3));
    struct connection *cache = connect_cache();
    ask(cache, "GET k", "_");
    split_first();
    for (int ms = 0; !directory_is_sharded(node_directory(node_at(1))); ms++) {
        assert_true(ms < 5000);
        pass_without_third(1);
    }
    write_without_third("SET k new");
    pass(2000);
    assert_false(node_hosts(node_at(3), directory_slot_owner(node_directory(node_at(3)), 0)));
    ask(cache, "GET k", ALL_INVALIDATED " $3 new");
}

static void a_group_is_created_at_other_nodes(void **state)
{
    (void)state;
    struct connection *cache = connect_cache();
    ask(cache, "GET a:k", "_");
    ask(writer, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 1 PREFIX a:", "+OK");
    pass(2000);
    ask(writer, "SET a:k new", "+OK");
    hears(cache, ALL_INVALIDATED);
}

static void a_new_group_hides_the_keys_of_another(void **state)
{
    (void)state;
    ask(writer, "GROUP.CREATE a PROTOCOL raft PREFIX a:", "+OK");
    pass(2000);
    struct connection *cache = connect_cache();
    ask(cache, "SET a:b:k old;GET a:b:k", "+OK $3 old");
    ask(writer, "GROUP.CREATE b PROTOCOL raft PREFIX a:b:", "+OK");
    pass(2000);
    ask(cache, "GET a:b:k", ALL_INVALIDATED " _");
}

/* The journal does not reach back to what node 3 has heard. The write that node 3 sends again has been executed, so the
 * new line answers it at once. */
static void a_gap_is_told_before_the_answers_of_a_new_line(void **state)
{
    (void)state;
    uint32_t group = make_group("1");
    struct connection *cache = connect_cache();
    ask(cache, "GET a:k", "_");
    send_to(cache, "GETEX a:k");
    write_without_third("SET a:k new");
    let_third_speak();
    pass_without_third(10);
    struct guests *guests = guests_of(node_member_of(node_at(1), group));
    journal_trim(guests, guests->journal.size);
    struct remote *remote = remote_find(node_at(3), group);
    remote->term = 0; /* so it sends its requests without waiting for the name of a leader */
    remote_redial(remote, 1, 0);
    pass(500);
    hears(cache, ALL_INVALIDATED " $3 new*");
}

static bool is_for_copy_at_third(struct bench *network, const struct header *header)
{
    bool of_line = header->kind == HEADER_NODE && header->type >= REMOTE_ASK && header->type <= REMOTE_REFUSE;
    return network->receiver == 3 && header->group == network->word && !of_line;
}

/* The line that is to replace the copy at node 3 has begun before the node had a cache. */
static void tracking_begins_while_a_copy_is_leaving(void **state)
{
    (void)state;
    uint32_t group = make_group("1,2,3");
    struct connection *cache = connect_to(3);
    ask(cache, "HELLO 3;READONLY", "*+OK");
    plan(group, 2);
    struct remote *remote;
    for (int ms = 0; (remote = remote_find(node_at(3), group)) == NULL || !remote->is_open; ms++) {
        assert_true(ms < 5000);
        hop();
    }
    assert_int_equal(remote->phase, REMOTE_PREPARES);
    bench->word = group;
    bench->lose = is_for_copy_at_third;
    /* The line's server has named a leader, and the copy has yet to reach the beginning of the line. */
    remote->member.orderer = remote->server;
    remote->member.state_index++;
    send_to(cache, "CLIENT TRACKING on;GET a:k");
    for (int turn = 0; turn < 3; turn++)
        turn_at(3);
    hears(cache, "+OK _");
    write_without_third("SET a:k new");
    remote->member.state_index--;
    pass(100);
    bench->lose = NULL;
    pass(3000);
    assert_false(node_hosts(node_at(3), group));
    ask(cache, "GET a:k", ">2 $10 invalidate * $3 new");
}

/* Nobody listens, so the copy takes over although the remote member has heard of later commands. */
static void tracking_begins_while_a_new_copy_catches_up(void **state)
{
    enum { AHEAD = 100 };
    (void)state;
    uint32_t group = make_group("1,2");
    struct connection *cache = connect_to(3);
    ask(cache, "HELLO 3;GET a:k", "* _");
    remote_find(node_at(3), group)->member.state_index += AHEAD;
    plan(group, 3);
    pass(3000);
    assert_true(node_hosts(node_at(3), group) && remote_find(node_at(3), group) == NULL);
    ask(cache, "READONLY;CLIENT TRACKING on;GET a:k", "+OK +OK _");
    ask(writer, "SET a:k new", "+OK");
    pass(500);
    ask(cache, "GET a:k", ">2 $10 invalidate ?1 $3 a:k $3 new");
}

/* Node 3 hears no more of `default` once the heir is reserved, so the other members fill its copy of the heir. */
static void an_heir_is_ahead_of_its_parent(void **state)
{
    (void)state;
    struct connection *cache = connect_cache();
    ask(cache, "READONLY", "+OK");
    split_first();
    for (int ms = 0; node_directory(node_at(3))->count == 0; ms++) {
        assert_true(ms < 5000);
        hop();
    }
    bench->word = 0;
    bench->lose = is_for_copy_at_third;
    pass(3000);
    ask(writer, "SET k new", "+OK");
    pass(500);
    node_at(3)->directory.sharded = false; /* a copy that is filled by a state transfer leaves the routes as they are */
    connection_output_sent(cache, connection_output(cache).size);
    ask(cache, "GET k", "_ " ALL_INVALIDATED);
    node_at(3)->directory.sharded = true;
    bench->lose = NULL;
    pass(3000);
}

/* The answer is on its way from one node while the other one tells that the key has a new group. */
static void a_key_changes_its_group_while_it_is_read(void **state)
{
    (void)state;
    uint32_t leader = node_group_leader(node_at(1), 0);
    assert_int_not_equal(leader, 3);
    (void)make_group(leader == 1 ? "2" : "1");
    struct connection *cache = connect_cache();
    ask(cache, "SET a:b:k old", "+OK");
    send_to(cache, "GET a:b:k");
    let_third_speak();
    write_without_third("GROUP.CREATE b PROTOCOL raft PREFIX a:b:");
    pass_without_third(100);
    (void)bench_carry(bench, leader, 3);
    turn_at(3);
    hears(cache, ALL_INVALIDATED);
    pass(500);
    hears(cache, "$3 old " ALL_INVALIDATED);
}

/* Because of the monitor, the read causes a notice when it begins to wait. */
static void a_read_waits_for_a_transaction(void **state)
{
    (void)state;
    struct connection *monitor = connect_to(3), *cache = connect_cache();
    ask(monitor, "MONITOR", "+OK");
    ask(cache, "GET k", "_");
    ask(writer, "TX.BEGIN;SET k new", "+OK +OK");
    ask(cache, "GETEX k", "");
    ask(writer, "TX.COMMIT", "+OK");
    hears(cache, ">2 $10 invalidate ?1 $1 k $3 new " ALL_INVALIDATED);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_first_shard_is_written_before_a_follower_hears_of_it),
        TEST(a_group_is_created_at_other_nodes),
        TEST(a_new_group_hides_the_keys_of_another),
        TEST(a_gap_is_told_before_the_answers_of_a_new_line),
        TEST(tracking_begins_while_a_copy_is_leaving),
        TEST(tracking_begins_while_a_new_copy_catches_up),
        TEST(an_heir_is_ahead_of_its_parent),
        TEST(a_key_changes_its_group_while_it_is_read),
        TEST(a_read_waits_for_a_transaction),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
