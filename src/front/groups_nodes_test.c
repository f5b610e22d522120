/* Groups with a prefix at the fronts of three whole nodes: their creation, their routes, their level, their memory,
 * their guests, their replicas and their calls. */
#include "contract/level.h"
#include "front/front_nodes_test.h"
#include "front/routes/route_runner.h"
#include "node/kernel/node_internal.h"
#include "node/kernel/node_peer.h"
#include "node/memory/memory_internal.h"
#include "node/node_balance.h"
#include "node/node_members.h"
#include "node/remote/remote_internal.h"
#include "node/shard/shard_internal.h"
#include "service/directory/kv_groups.h"

static const uint64_t UNHEARD = (uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT;

static struct node *node_at(uint32_t id)
{
    return bench_machine(bench, id)->node;
}

/* All are down. */
static void prepare(uint64_t memory_bytes)
{
    bench = bench_create(NODES, protocol_find("raft"), &kv_groups_service);
    heap = heap_create_system(16 << 20);
    for (uint32_t id = 1; id <= NODES; id++) {
        bench_machine(bench, id)->options.groups_max = 4;
        bench_machine(bench, id)->options.memory_bytes = memory_bytes;
    }
}

static void found(void)
{
    prepare(0);
    for (uint32_t id = 1; id <= NODES; id++)
        start(id, true);
    bench_connect(bench, 1, 2);
    join_third();
}

static void make_shard(void)
{
    char why[NODE_WHY_SIZE];
    assert_true(node_shard_split(node_at(1), 0, 0, UNHEARD, why));
    pass(3000);
    assert_true(directory_is_sharded(node_directory(node_at(1))));
}

static void settle_node(uint32_t id)
{
    (void)front_turn(fronts[id], bench->now_ns, bench->now_ns);
    machine_settle(bench_machine(bench, id));
}

/* Messages travel one hop. Those to the node `late` stay on their way; 0: there is no such node. */
static void hop(uint32_t late)
{
    bench->now_ns += 5 * NS_PER_MS;
    for (uint32_t id = 1; id <= NODES; id++)
        settle_node(id);
    for (uint32_t from = 1; from <= NODES; from++)
        for (uint32_t to = 1; to <= NODES; to++)
            if (from != to && to != late)
                (void)bench_carry(bench, from, to);
}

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

static void a_route_runs_although_the_leader_of_default_is_no_member_of_its_group(void **state)
{
    char create[80];
    (void)state;
    found();
    uint32_t leader = node_group_leader(node_at(1), 0), member = leader % NODES + 1;
    struct connection *client = connect_to(member);
    snprintf(create, sizeof create, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS %u PREFIX a:", member);
    ask(client, create, "+OK");
    pass(2000);
    ask(client, "ROUTE.SET out FROM QUEUE a:q TO STREAM s;ROUTE.SET in FROM CHANNEL c TO QUEUE a:q", "+OK +OK");
    ask(client, "ROUTE.SET plain FROM QUEUE q TO STREAM s;QUEUE.PUT q one", "+OK :*");
    ask(client, "PUBLISH c two", ":*");
    pass(2000);
    ask(client, "XLEN s", ":2");
    assert_int_equal(node_group_leader(node_at(1), 0), leader);
    for (uint32_t id = 1; id <= NODES; id++) /* the ranks follow the names */
        assert_int_equal(fronts[id]->routes.own, id == member ? 3 : id == leader ? 4 : 0);
}

/* The route is made to rest between its steps, so that the disk is full for its transaction alone. */
static void a_full_disk_makes_no_dead_letter_of_a_routes_message(void **state)
{
    (void)state;
    found();
    struct connection *client = connect_to(2);
    struct disk_testing *disk = &bench_machine(bench, 2)->disk;
    ask(client, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 2 PREFIX a:", "+OK");
    pass(2000);
    ask(client, "ROUTE.SET r FROM QUEUE a:q TO STREAM a:s", "+OK");
    struct route_runner *runner = fronts[2]->routes.runners;
    assert_non_null(runner);
    runner->rests_until_ns = INT64_MAX;
    ask(client, "QUEUE.PUT a:q one", ":1");
    disk->capacity = 0;
    for (int writes = 0; node_counters(node_at(2))->refused_full == 0; writes++) {
        assert_true(writes < 2000);
        send_to(client, "INCR a:n");
        pass(10);
    }
    pass(100);
    hears(client, "*-MISCONF*");
    runner->rests_until_ns = 0;
    (void)front_turn(fronts[2], bench->now_ns, bench->now_ns);
    assert_int_equal(runner->stage, STAGE_COMMITS);
    runner->rests_until_ns = INT64_MAX;
    disk->capacity = SIZE_MAX;
    uint64_t refused = node_counters(node_at(2))->refused_full;
    pass(2000);
    assert_true(node_counters(node_at(2))->refused_full > refused);
    runner->rests_until_ns = 0;
    pass(1000);
    ask(client, "QUEUE.INFO a:q;XLEN a:s", "* ready :0 * delayed :0 * leased :0 * dead :0 * :1");
}

static void let_peers_speak(uint32_t level)
{
    for (uint32_t id = 1; id <= NODES; id++)
        for (uint32_t other = 1; other <= NODES; other++)
            if (other != id)
                node_peer_of(node_at(id), other)->card.level = level;
}

static void a_transaction_may_be_repeated_while_a_group_lags_behind_the_level_of_shards(void **state)
{
    static const char transaction[] = "MULTI;INCR a:n;SCRIPT FLUSH;EXEC";
    (void)state;
    found();
    struct connection *client = connect_to(2);
    ask(client, "GROUP.CREATE a PROTOCOL raft PREFIX a:", "+OK");
    make_shard();
    uint32_t group = directory_find(node_directory(node_at(1)), span_string("a"))->number;
    let_peers_speak(LEVEL_SHARDS - 1); /* so the group does not raise its level */
    for (uint32_t id = 1; id <= NODES; id++)
        node_member_of(node_at(id), group)->sessions.level = LEVEL_SHARDS - 1;
    const struct front_options options = fronts[1]->options;
    front_destroy(fronts[1]); /* it remembers the level */
    fronts[1] = front_create(heap, node_at(1), &options);
    client = connect_to(1);
    ask(client, transaction, "+OK +QUEUED +QUEUED -TRYAGAIN a group of the transaction has not reached level 10*");
    let_peers_speak(LEVEL_NEWEST);
    pass(3000);
    ask(client, transaction, "+OK +QUEUED +QUEUED ?2 :1 +OK");
}

/* As after an upgrade, the group begins at the former level. Node 3 reaches it remotely, and then becomes a member. */
static void a_new_member_sends_its_group_no_command_above_its_level(void **state)
{
    char why[NODE_WHY_SIZE];
    (void)state;
    prepare(0);
    for (uint32_t id = 1; id <= NODES; id++) {
        bench_machine(bench, id)->options.seed = id; /* or two members would always stand for election together */
        start(id, true);
    }
    bench_connect(bench, 1, 2);
    join_third();
    make_shard();
    let_peers_speak(LEVEL_SHARDS - 1);
    for (uint32_t id = 1; id <= NODES; id++)
        node_at(id)->identity.birth_level = LEVEL_SHARDS - 1;
    send_to(connect_to(1), "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 1,2 PREFIX a:;"
                           "GROUP.CREATE b PROTOCOL raft K 0 MEMBERS 1,2 PREFIX b:");
    pass(3000);
    uint32_t group = directory_find(node_directory(node_at(3)), span_string("a"))->number;
    struct connection *client = connect_to(3);
    send_to(client, "ONCE early QUEUE.PUT a:q one");
    pass(50);
    assert_false(node_hosts(node_at(3), group));
    const struct member_plan plan = {.group = group, .k = 1, .members = {1, 2, 3}, .member_count = 3};
    assert_true(node_plan(node_at(1), &plan, UNHEARD, why));
    pass(3000);
    assert_true(node_hosts(node_at(3), group));
    hears(client, "-TRYAGAIN this needs level 10*");
    ask(client, "ONCE late QUEUE.PUT a:q two", "-TRYAGAIN this needs level 10*");
    let_peers_speak(LEVEL_NEWEST);
    pass(3000);
    ask(client, "ONCE early QUEUE.PUT a:q one", ":*");
    ask(client, "ONCE late QUEUE.PUT a:q two", ":*");
    ask(client, "ONCE remote QUEUE.PUT b:q three", ":*");
}

/* Returns a client of a node that has not yet learnt of the first split. `default` refuses its SCRIPT FLUSH, which the
 * node then repeats as a transaction. */
static struct connection *connect_behind_first_split(void)
{
    char why[NODE_WHY_SIZE];
    found();
    uint32_t leader = node_group_leader(node_at(1), 0), follower = leader % NODES + 1;
    struct connection *client = connect_to(follower);
    ask(client, "SCRIPT FLUSH", "+OK"); /* so the front knows the level */
    assert_true(node_shard_split(node_at(leader), 0, 0, UNHEARD, why));
    for (int hops = 0; !directory_is_sharded(node_directory(node_at(leader))); hops++) {
        assert_true(hops < 1000);
        hop(follower);
    }
    assert_false(front_keys_are_spread(fronts[follower]));
    return client;
}

static void a_command_that_meets_the_first_split_does_not_end_the_transaction_behind_it(void **state)
{
    (void)state;
    struct connection *client = connect_behind_first_split();
    send_to(client, "SCRIPT FLUSH;TX.BEGIN;SET k 1;TX.ABORT;GET k");
    pass(3000);
    hears(client, "+OK +OK +OK +OK $-1");
}

static void a_command_that_meets_the_first_split_does_not_end_the_transaction_around_it(void **state)
{
    (void)state;
    struct connection *client = connect_behind_first_split();
    send_to(client, "TX.BEGIN;SCRIPT FLUSH;SET k 1;TX.ABORT;GET k");
    pass(3000);
    hears(client, "+OK -TRYAGAIN * send it again +OK +OK $-1");
    ask(client, "TX.BEGIN;SCRIPT FLUSH;TX.COMMIT", "+OK +OK +OK");
}

static bool is_told_to_guest(struct bench *network, const struct header *header)
{
    (void)network;
    return header->kind == HEADER_NODE && header->type == REMOTE_TELL;
}

/* Node 3 does not host the parent of the second shard. So its copy begins as a twin, to which the others send the log
 * from the first command of `default` on. The stand-in has heard nothing, and catches up from that copy's journal. */
static void a_new_copy_of_a_shard_repeats_no_message_from_before_the_split(void **state)
{
    enum { SLOT_OF_A = 15495 };
    (void)state;
    char why[NODE_WHY_SIZE];
    found();
    struct connection *publisher = connect_to(1);
    ask(publisher, "SHARD.PAUSE;MEMBER.PLAN default 1,2 K 0 STAY", "+OK *");
    pass(2000);
    struct connection *subscriber = connect_to(3);
    ask(subscriber, "SUBSCRIBE c", "*subscribe $1 c :1");
    ask(publisher, "PUBLISH c old", ":1");
    hears(subscriber, "?3 $7 message $1 c $3 old");
    bench->lose = is_told_to_guest;
    make_shard();
    assert_true(
        node_shard_split(node_at(1), directory_slot_owner(node_directory(node_at(1)), 0), SLOT_OF_A, UNHEARD, why));
    pass(3000);
    uint32_t shard = directory_slot_owner(node_directory(node_at(3)), SLOT_OF_A);
    ask(publisher, "EVAL \"return redis.call('PUBLISH','c','new')\" 1 a", ":0");
    assert_int_equal(remote_find(node_at(3), shard)->member.state_index, 0);
    const struct member_plan plan = {.group = shard, .members = {1, 2, 3}, .member_count = 3};
    assert_true(node_plan(node_at(1), &plan, UNHEARD, why));
    pass(3000);
    assert_true(node_hosts(node_at(3), shard) && remote_find(node_at(3), shard) == NULL);
    hears(subscriber, "?3 $7 message $1 c $3 new");
    assert_false(connection_closing(subscriber));
}

static void submit_setrange(const char *key, const char *offset)
{
    struct buffer *out = node_request_begin(node_at(1), 0, false);
    size_t at = command_begin(out, OP_SETRANGE, 0, 3);
    assert_true(command_argument(out, span_string(key)) && command_argument(out, span_string(offset)) &&
                command_argument(out, span_string("x")));
    command_end(out, at);
    node_request_commit(node_at(1), 0, false, UNHEARD);
}

/* The commands are in the node before the first election. The large one needs more than half of a machine. */
static void expect_first_command_bounded(void)
{
    bench_connect(bench, 1, 2);
    submit_setrange("large", "2500000");
    submit_setrange("small", "0");
    join_third();
    struct connection *client = connect_to(1);
    ask(client, "EXISTS large;EXISTS small", ":0 :1");
}

static void a_group_that_restarts_before_its_first_entry_bounds_its_first_command(void **state)
{
    (void)state;
    prepare(4 << 20);
    for (uint32_t id = 1; id <= NODES; id++)
        start(id, true);
    pass(0);
    for (uint32_t id = 1; id <= NODES; id++) {
        stop(id);
        start(id, false);
    }
    pass(0);
    expect_first_command_bounded();
}

/* The first node waits for the others longer than a request does. */
static void a_group_bounds_its_first_command_after_a_long_election(void **state)
{
    (void)state;
    prepare(4 << 20);
    for (uint32_t id = 1; id <= NODES; id++)
        start(id, true);
    pass(5000);
    expect_first_command_bounded();
}

/* The voters have no other group, so they grant all to `default`, and the follower cannot lower that. */
static struct connection *connect_to_follower_with_group(void)
{
    prepare(4 << 20);
    for (uint32_t id = 1; id <= NODES; id++)
        start(id, true);
    bench_connect(bench, 1, 2);
    join_third();
    struct connection *client = connect_to(1);
    ask(client, "MEMBER.PLAN default 1,2 K 0 STAY", "*");
    pass(2000);
    assert_true(node_follows(node_at(3), 3));
    client = connect_to(3);
    ask(client, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 3 PREFIX a:", "+OK");
    pass(2000);
    assert_int_equal(node_member_of(node_at(3), 0)->memory->bound, 2 << 20);
    return client;
}

static void a_follower_gives_its_groups_the_memory_that_default_does_not_use(void **state)
{
    (void)state;
    struct connection *client = connect_to_follower_with_group();
    ask(client, "SETRANGE large 1400000 x", ":1400001");
    ask(client, "SETRANGE a:fits 500000 x", ":500001");
    ask(client, "SETRANGE a:more 400000 x", "-OOM *");
}

static void a_follower_keeps_room_for_default_to_grow(void **state)
{
    (void)state;
    struct connection *client = connect_to_follower_with_group();
    ask(client, "SETRANGE a:fits 900000 x", ":900001");
    ask(client, "SETRANGE a:more 900000 x", "-OOM *");
    ask(client, "SETRANGE large 1900000 x", ":1900001");
    assert_in_range(node_data_bytes(node_at(3)), 2800000, 3 << 20);
}

static bool cuts_off_third(struct bench *network, const struct header *header)
{
    return network->receiver == 3 || header->sender == 3;
}

static bool mutes_third(struct bench *network, const struct header *header)
{
    (void)network;
    return header->sender == 3;
}

/* Node 3 alone has the group `a`. `default` still has all memory from the time when it was the only group. */
static struct connection *create_group_without_memory(void)
{
    prepare(4 << 20);
    for (uint32_t id = 1; id <= NODES; id++)
        start(id, true);
    bench_connect(bench, 1, 2);
    join_third();
    struct connection *client = connect_to(3);
    ask(client, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 3 PREFIX a:", "+OK");
    pass(2000);
    assert_int_equal(node_member_of(node_at(3), 0)->memory->bound, 2 << 20);
    return client;
}

/* Returns while a second attempt waits, which a refusal by the nodes would have answered at once. */
static void write_waits(struct connection *client)
{
    send_to(client, "SETRANGE a:k 1400000 x");
    pass(node_request_timeout_ns(node_at(3)) / NS_PER_MS + 200);
    hears(client, "-OOM the nodes have not granted this group more memory within request-timeout*");
    send_to(client, "SETRANGE a:k 1400000 x");
    pass(100);
    hears(client, "");
}

static void write_succeeds(struct connection *client)
{
    pass(1000);
    hears(client, ":1400001");
}

static void write_waits_until_the_network_heals(struct connection *client, bool knows_leader)
{
    write_waits(client);
    assert_int_equal(node_knows_orderer(node_at(3), 0), knows_leader);
    bench->lose = NULL;
    write_succeeds(client);
}

static void a_group_is_not_full_while_the_group_with_unused_memory_has_no_leader(void **state)
{
    (void)state;
    struct connection *client = create_group_without_memory();
    bench->lose = cuts_off_third;
    write_waits_until_the_network_heals(client, false);
}

static void a_group_is_not_full_while_a_lower_grant_does_not_reach_the_leader(void **state)
{
    (void)state;
    struct connection *client = create_group_without_memory();
    bench->lose = mutes_third;
    write_waits_until_the_network_heals(client, true);
}

static void a_group_is_not_full_while_a_twin_has_the_unused_memory(void **state)
{
    char why[NODE_WHY_SIZE];
    (void)state;
    struct connection *client = create_group_without_memory();
    assert_true(node_shard_split(node_at(1), 0, 0, UNHEARD, why));
    for (int hops = 0; node_at(3)->member_count < 3; hops++) {
        assert_true(hops < 200);
        hop(0);
    }
    bench->lose = cuts_off_third;
    write_waits_until_the_network_heals(client, false);
}

/* Nodes 1 and 2 do not finish counting their keys, so the split does not end. */
static void a_group_is_not_full_while_a_twin_has_yet_to_execute_the_lower_grant(void **state)
{
    char why[NODE_WHY_SIZE];
    (void)state;
    struct connection *client = create_group_without_memory();
    for (uint32_t id = 1; id <= 2; id++) {
        splitting_of(node_member_of(node_at(id), 0))->counts = true;
        splitting_of(node_member_of(node_at(id), 0))->count_ns = bench->now_ns + 60 * NS_PER_S;
    }
    assert_true(node_shard_split(node_at(1), 0, 0, UNHEARD, why));
    pass(500);
    struct member *twin = node_at(3)->members[2];
    assert_true(member_is_twin(twin));
    splitting_of(twin)->rest_ns = splitting_of(twin)->piece_ns = INT64_MAX;
    write_waits(client);
    assert_true(twin->memory->bound > node_member_of(node_at(3), 0)->memory->bound);
    splitting_of(twin)->rest_ns = splitting_of(twin)->piece_ns = 0;
    write_succeeds(client);
}

/* Node 3 takes the checkpoint for asked already, so none begins. */
static void a_group_is_not_full_while_the_checkpoint_that_frees_memory_is_pending(void **state)
{
    (void)state;
    struct connection *client = create_group_without_memory();
    ask(client, "SETRANGE large 1500000 x", ":1500001");
    ask(client, "DEL large", ":1");
    node_member_of(node_at(3), 0)->saving.asked = true;
    write_waits(client);
    node_member_of(node_at(3), 0)->saving.asked = false;
    write_succeeds(client);
}

/* Nodes 1 and 2 grant `default` what it wants, and the answer of node 3 does not arrive. */
static void a_group_whose_want_was_granted_still_gives_up_unused_memory(void **state)
{
    (void)state;
    struct connection *client = create_group_without_memory(), *other = connect_to(1);
    ask(client, "SETRANGE a:first 100000 x", ":100001");
    bench->lose = mutes_third;
    ask(other, "SETRANGE k 100000 x", ":100001");
    const struct service_memory *memory = node_member_of(node_at(3), 0)->memory;
    assert_true(memory->want_answered && memory->own.answers < memory->wanted_index);
    write_waits_until_the_network_heals(client, true);
}

/* All nodes have the group `a`. Node 2 has that much memory, and the others have 4 MiB. */
static struct connection *create_group_everywhere(uint64_t memory_bytes)
{
    prepare(4 << 20);
    bench_machine(bench, 2)->options.memory_bytes = memory_bytes;
    for (uint32_t id = 1; id <= NODES; id++)
        start(id, true);
    bench_connect(bench, 1, 2);
    join_third();
    struct connection *client = connect_to(3);
    ask(client, "GROUP.CREATE a PROTOCOL raft PREFIX a:", "+OK");
    pass(2000);
    return client;
}

/* The lowered grant of `default` is nearly used up, which is otherwise the reason to raise it. */
static void a_group_does_not_grow_ahead_into_memory_that_another_waits_for(void **state)
{
    (void)state;
    struct connection *client = create_group_everywhere(4 << 20);
    ask(client, "SETRANGE large 800000 x", ":800001");
    ask(client, "SETRANGE a:k 1000000 x", ":1000001");
}

static void grant_to(uint32_t group, uint32_t id, uint64_t bytes)
{
    const struct member *member = node_member_of(node_at(id), group);
    struct memory_grant grant = member->memory->own;
    grant.bytes = bytes;
    assert_true(member->service->grant(&grant, node_request_begin(node_at(id), group, false)));
    node_request_commit(node_at(id), group, false, UNHEARD);
    pass(100);
}

static bool cuts_off_first(struct bench *network, const struct header *header)
{
    return network->receiver == 1 || header->sender == 1;
}

/* Node 3 is outvoted, so it cannot lower the bound of `default`, and node 2 has no need to. That leaves node 1. */
static void a_group_is_not_full_while_another_member_has_yet_to_lower_its_grant(void **state)
{
    (void)state;
    struct connection *client = create_group_everywhere(16 << 20);
    const struct member *member = node_member_of(node_at(3), 0);
    ask(client, "SETRANGE a:first 100000 x", ":100001");
    for (uint32_t id = 1; id <= 2; id++)
        grant_to(0, id, 1500000);
    bench->lose = cuts_off_first;
    pass(3000);
    assert_true(member->memory->own.bytes < 10000 && member->memory->bound == 1500000);
    uint64_t last_grant = grant_of(member)->next_number;
    write_waits(client);
    assert_int_equal(grant_of(member)->next_number, last_grant); /* repeating it would only fill the log */
    bench->lose = NULL;
    write_succeeds(client);
}

/* Nodes 1 and 2 never hear that `a` wants memory. If that want stayed open, no smaller one would be answered. */
static void a_group_does_not_wait_for_ever_for_members_that_do_not_have_it(void **state)
{
    (void)state;
    struct connection *client = create_group_without_memory();
    ask(client, "SETRANGE a:first 100000 x", ":100001");
    for (uint32_t id = 1; id <= 2; id++)
        grant_to(0, id, 1500000);
    send_to(client, "SETRANGE a:k 1000000 x");
    pass(node_request_timeout_ns(node_at(3)) / NS_PER_MS + 1200);
    hears(client, "-OOM *");
    ask(client, "SETRANGE a:k 300000 x", ":300001");
}

/* Each of the two groups has half of the memory, and uses none of it. */
static struct connection *create_group_with_half(void)
{
    struct connection *client = create_group_everywhere(4 << 20);
    for (uint32_t group = 0; group <= 1; group++)
        for (uint32_t id = 1; id <= NODES; id++)
            grant_to(group, id, 1000000);
    return client;
}

static void of_two_groups_that_wait_for_the_same_memory_one_gets_it(void **state)
{
    (void)state;
    struct connection *client = create_group_with_half(), *other = connect_to(3);
    send_to(client, "SETRANGE k 1400000 x");
    send_to(other, "SETRANGE a:k 1400000 x");
    pass(1900);
    hears(client, ":1400001");
    hears(other, "-OOM command not allowed*");
}

static void a_want_that_cannot_be_met_does_not_keep_memory_from_another_group(void **state)
{
    (void)state;
    struct connection *client = create_group_with_half(), *other = connect_to(3);
    ask(other, "SETRANGE a:first 600000 x", ":600001");
    send_to(client, "SETRANGE k 1700000 x");
    send_to(other, "SETRANGE a:k 700000 x");
    pass(1900);
    hears(client, "-OOM command not allowed*");
    hears(other, ":700001");
}

/* Node 3 grants `a` more than it wants, and then needs some of that for `default`. The other nodes answer `a` later. */
static void a_node_does_not_take_back_its_answer_before_a_quorum_has_answered(void **state)
{
    (void)state;
    struct connection *client = create_group_everywhere(4 << 20), *other = connect_to(3);
    for (uint32_t id = 1; id <= 2; id++) {
        struct member_grant *grant = grant_of(node_member_of(node_at(id), 1));
        grant->proposed.bytes = 0; /* as if its last proposal was lost */
        grant->again_ns = bench->now_ns + id * 400 * NS_PER_MS;
    }
    ask(client, "SETRANGE a:k 800000 x", "");
    send_to(other, "SETRANGE k 800000 x");
    pass(1500);
    hears(client, ":800001");
    hears(other, ":800001");
}

static bool keeps_heir_from_third(struct bench *network, const struct header *header)
{
    return cuts_off_third(network, header) && header->group == 2;
}

static void a_group_is_not_full_while_a_twin_is_behind_a_finished_split(void **state)
{
    char why[NODE_WHY_SIZE];
    (void)state;
    struct connection *client = create_group_without_memory();
    for (uint32_t id = 1; id <= 2; id++) {
        splitting_of(node_member_of(node_at(id), 0))->counts = true;
        splitting_of(node_member_of(node_at(id), 0))->count_ns = bench->now_ns + NS_PER_S;
    }
    assert_true(node_shard_split(node_at(1), 0, 0, UNHEARD, why));
    bench->lose = keeps_heir_from_third;
    pass(500);
    struct member *twin = node_at(3)->members[2];
    splitting_of(twin)->rest_ns = splitting_of(twin)->piece_ns = INT64_MAX;
    pass(5000);
    assert_true(directory_is_sharded(node_directory(node_at(3))) && member_is_twin(twin));
    assert_true(twin->memory->bound > 700000);
    write_waits(client);
    splitting_of(twin)->rest_ns = splitting_of(twin)->piece_ns = 0;
    bench->lose = NULL;
    write_succeeds(client);
}

static bool cuts_off_third_behind_checkpoint(struct bench *network, const struct header *header)
{
    return cuts_off_third(network, header) && node_member_of(node_at(3), 0)->checkpoint_index > 0;
}

static void a_member_that_adopts_a_smaller_checkpoint_frees_memory(void **state)
{
    (void)state;
    struct connection *client = create_group_without_memory(), *other = connect_to(1);
    ask(client, "SETRANGE large 1500000 x", ":1500001");
    bench->lose = cuts_off_third;
    pass(3000);
    ask(other, "DEL large", ":1");
    grant_to(0, 1, 4096);
    pass(3000);
    for (uint32_t id = 1; id <= 2; id++) { /* they keep no entries for node 3 */
        node_member_of(node_at(id), 0)->cutting.told = wal_next_position(node_at(id)->wal, 0);
        node_checkpoint_ask(node_at(id), 0);
    }
    pass(500);
    bench->lose = cuts_off_third_behind_checkpoint;
    pass(1000);
    const struct member *member = node_member_of(node_at(3), 0);
    assert_true(node_at(3)->counters.adoptions == 1 && member->state_index == member->checkpoint_index);
    ask(client, "SETRANGE a:k 1400000 x", ":1400001");
    bench->lose = NULL;
}

/* For nodes 1 and 2, the grant that node 3 has lowered is nearly used up, and nothing else needs their memory. */
static void members_that_lack_the_waiting_group_do_not_undo_a_lower_grant(void **state)
{
    (void)state;
    struct connection *client = create_group_without_memory();
    ask(client, "SETRANGE large 800000 x", ":800001");
    ask(client, "SETRANGE a:first 100000 x", ":100001");
    ask(client, "SETRANGE a:second 700000 x", ":700001");
    ask(client, "SETRANGE more 200000 x", ":200001");
}

/* ---- guests ---- */

/* Node 1 alone has the group `a`, so the clients of the others are its guests. Returns that group's member. */
static struct member *found_with_remote_group(void)
{
    found();
    make_shard();
    struct connection *admin = connect_to(1);
    ask(admin, "SHARD.PAUSE;GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 1 PREFIX a:", "+OK +OK");
    pass(2000);
    ask(admin, "SET a:k v", "+OK");
    return node_member_of(node_at(1), directory_find(node_directory(node_at(1)), span_string("a"))->number);
}

static int64_t ticking_ns(void *context)
{
    static int64_t now_ns;
    (void)context;
    return now_ns += NS_PER_US;
}

static void the_commands_of_a_guests_script_count_where_they_are_executed(void **state)
{
    (void)state;
    (void)found_with_remote_group();
    struct connection *host = connect_to(1), *guest = connect_to(3);
    fronts[1]->options.host.clock_ns = ticking_ns;
    ask(host, "CONFIG SET slowlog-log-slower-than 0", "+OK");
    ask(guest, "EVAL \"redis.pcall('LPOP', KEYS[1]) return redis.call('DEL', KEYS[1])\" 1 a:k", ":1");
    ask(host, "SLOWLOG GET", "*$3 del $3 a:k *");
    ask(host, "INFO errorstats", "*errorstat_WRONGTYPE:count=1*");
    ask(guest, "SLOWLOG LEN", ":0");
}

static void a_denial_in_a_guests_script_is_logged_at_the_clients_node(void **state)
{
    (void)state;
    (void)found_with_remote_group();
    struct connection *host = connect_to(1), *guest = connect_to(3);
    ask(guest, "ACL SETUSER shop on nopass ~a:k +@all", "+OK");
    ask(guest, "AUTH shop any;CLIENT SETNAME till", "+OK +OK");
    ask(guest, "EVAL \"return redis.call('GET', 'a:secret')\" 1 a:k", "-ERR ACL failure*");
    ask(guest, "ACL LOG", "?1 *reason $3 key *object $8 a:secret $8 username $4 shop *name=till*");
    ask(host, "ACL LOG", "?0");
}

static void only_the_memory_of_the_nodes_that_have_a_group_counts(void **state)
{
    (void)state;
    (void)found_with_remote_group();
    struct connection *first = connect_to(1), *third = connect_to(3);
    ask(third, "GROUP.CREATE b PROTOCOL raft K 0 MEMBERS 3 PREFIX b:", "+OK");
    pass(2000);
    ask(third, "SET a:k v;SET b:k v", "+OK +OK");
    ask(first, "CONFIG SET maxmemory 1", "+OK");
    pass(1000);
    ask(first, "SET a:k w;SET b:k w", "-OOM * +OK");
    ask(third, "GET a:k", "$1 v"); /* each answer tells how full its node is */
    ask(third, "SET a:k x;SET b:k x", "-OOM * +OK");
    ask(first, "CONFIG SET maxmemory 0", "+OK");
    pass(1000);
    ask(third, "SET a:k y", "+OK");
}

static void a_guest_gets_a_session_beyond_the_limit_for_clients(void **state)
{
    (void)state;
    struct member *member = found_with_remote_group();
    struct connection *guest = connect_to(3);
    for (uint32_t id = 100; member->sessions.count < SESSION_CLIENTS_MAX; id++)
        assert_non_null(session_open(&member->sessions, &(struct bundle){.node = id, .incarnation = 1}, false));
    ask(guest, "SET a:k w;GET a:k", "+OK $1 w");
    assert_int_equal(member->sessions.count, SESSION_CLIENTS_MAX + 1);
}

static void memory_commands_describe_the_node(void **state)
{
    (void)state;
    found();
    struct connection *client = connect_to(1);
    ask(client, "MSET a 1 b 2 c 3 d 4 e 5 f 6;MEMORY DOCTOR", "+OK $* The group default holds *");
    ask(client, "MEMORY STATS", "?10 $15 total.allocated :* $14 overhead.total :* $10 keys.count :6 *");
    make_shard();
    ask(client, "SET g 7;MEMORY STATS", "+OK ?10 $15 total.allocated :* $14 overhead.total :* $10 keys.count :7 *");
    send_to(client, "GROUP.CREATE p PROTOCOL raft PREFIX p:");
    pass(3000);
    hears(client, "[^-]*");
    ask(client, "MULTI;SET p:1 x;MEMORY STATS;GET p:1;EXEC", "* ?3 +OK ?10 * keys.count :8 * $1 x");

    char pattern[128];
    snprintf(pattern, sizeof pattern, "$* The groups at this node hold %llu bytes. * noeviction. *",
             (unsigned long long)node_data_bytes(node_at(1)));
    ask(client, "MEMORY DOCTOR", pattern);

    uint64_t reads = node_counters(node_at(1))->reads;
    send_to(client, "MEMORY PURGE");
    assert_int_equal(node_counters(node_at(1))->reads - reads, 3);
    pass(100);
    hears(client, "+OK");
}

/* Node 1 first has no limit of memory, so its group has entries but no grant. After a restart with a limit, the guest's
 * write arrives in each of the first turns, one of which is that of the election. */
static void a_guests_write_does_not_overtake_the_first_grant_of_memory(void **state)
{
    for (int turns = 0; turns < 4; turns++) {
        if (turns > 0)
            (void)tear_down(state);
        assert_int_equal(found_with_remote_group()->memory->share, 0);
        struct machine *host = bench_machine(bench, 1);
        stop(1);
        host->options.memory_bytes = 4 << 20;
        start(1, false);
        bench_connect(bench, 1, 2);
        bench_connect(bench, 1, 3);
        struct connection *guest = connect_to(3);
        send_to(guest, "SETRANGE a:large 2500000 x");
        settle_node(3);
        for (int turn = 0; turn < turns; turn++) {
            machine_turn(host);
            (void)node_write(host->node);
        }
        assert_true(bench_carry(bench, 3, 1));
        pass(3000);
        hears(guest, "-OOM *");
    }
}

/* ---- replicas ---- */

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
    settle_node(leader);
    assert_true(bench_carry(bench, leader, replica));
    settle_node(replica);
    assert_true(bench_carry(bench, replica, leader));
    settle_node(leader);
    hears(writer, "+OK");
    ask(reader, "GET k", "$3 new");
    send_to(reader, "GET k"); /* now it needs no other node */
    hears(reader, "$3 new");
}

/* ---- calls ---- */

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

/* ---- transactions and waiting commands with large answers ---- */

enum { LARGE = 100000 }; /* more than SERVICE_ANSWER_KEPT_MAX */

static void hears_large(struct connection *connection)
{
    if (connection_output(connection).size < LARGE)
        hears(connection, "a large answer");
    connection_output_sent(connection, connection_output(connection).size);
}

/* Node 3 is a guest of the group a, which is the older one. */
static void make_two_groups(void)
{
    found();
    make_shard();
    struct connection *admin = connect_to(1);
    ask(admin, "SHARD.PAUSE;GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 1 PREFIX a:", "+OK +OK");
    ask(admin, "GROUP.CREATE b PROTOCOL raft K 0 MEMBERS 2 PREFIX b:", "+OK");
    pass(3000);
}

static void a_guest_that_waits_gets_a_large_element(void **state)
{
    (void)state;
    make_two_groups();
    struct connection *guest = connect_to(3), *pushes = connect_to(1);
    ask(guest, "BLPOP a:list 0", "");
    ask(pushes, "EVAL \"return redis.call('RPUSH', KEYS[1], string.rep('x', 100000))\" 1 a:list", ":1");
    hears_large(guest);
}

static void a_guests_transaction_that_waits_for_a_large_value_commits_everywhere(void **state)
{
    (void)state;
    make_two_groups();
    struct connection *guest = connect_to(3), *holder = connect_to(1);
    ask(holder, "SETRANGE a:large 100000 x;TX.BEGIN;GET a:n", ":100001 +OK $-1");
    send_to(guest, "MULTI;INCR b:n;INCR a:n;GET a:large;EXEC");
    pass(300);
    ask(holder, "TX.ABORT", "+OK");
    ask(holder, "GET a:n;GET b:n", "$1 1 $1 1");
    hears_large(guest);
}

/* Below LEVEL_BOUNDS a step is executed although its node has no memory for the answer. */
static void a_transaction_whose_answer_is_dropped_takes_effect_whole_or_not_at_all(void **state)
{
    (void)state;
    found();
    let_peers_speak(LEVEL_TRANSACTIONS);
    for (uint32_t id = 1; id <= NODES; id++)
        node_at(id)->identity.birth_level = LEVEL_TRANSACTIONS;
    struct connection *client = connect_to(1);
    ask(client, "GROUP.CREATE a PROTOCOL raft PREFIX a:", "+OK");
    ask(client, "GROUP.CREATE b PROTOCOL raft PREFIX b:", "+OK");
    pass(3000);
    ask(client, "SETRANGE a:large 100000 x", ":100001");
    ask(client, "SETRANGE b:large 100000 x", ":100001");
    node_at(1)->answer_bytes_max = LARGE / 2;
    ask(client, "MULTI;INCR b:n;INCR a:n;GET a:large;EXEC", "* -INDETERMINATE the transaction was executed*");
    pass(1000);
    ask(client, "GET a:n;GET b:n", "$1 1 $1 1");
    ask(client, "MULTI;INCR b:n;INCR a:n;GET b:large;EXEC", "* -ERR nothing was executed*");
    ask(client, "GET a:n;GET b:n", "$1 1 $1 1");
}

static void a_guests_open_transaction_ends_with_its_node(void **state)
{
    (void)state;
    make_two_groups();
    struct connection *guest = connect_to(3), *other = connect_to(1);
    ask(guest, "TX.BEGIN LEASE 3600000;SET a:k 1", "+OK +OK");
    stop(3);
    pass(10000);
    ask(other, "INCR a:k", ":1");
    start(3, false);
    join_third();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(rivals_for_a_prefix_do_not_defeat_each_other_for_ever, tear_down),
        cmocka_unit_test_teardown(a_route_runs_although_the_leader_of_default_is_no_member_of_its_group, tear_down),
        cmocka_unit_test_teardown(a_full_disk_makes_no_dead_letter_of_a_routes_message, tear_down),
        cmocka_unit_test_teardown(a_transaction_may_be_repeated_while_a_group_lags_behind_the_level_of_shards,
                                  tear_down),
        cmocka_unit_test_teardown(a_new_member_sends_its_group_no_command_above_its_level, tear_down),
        cmocka_unit_test_teardown(a_command_that_meets_the_first_split_does_not_end_the_transaction_behind_it,
                                  tear_down),
        cmocka_unit_test_teardown(a_command_that_meets_the_first_split_does_not_end_the_transaction_around_it,
                                  tear_down),
        cmocka_unit_test_teardown(a_new_copy_of_a_shard_repeats_no_message_from_before_the_split, tear_down),
        cmocka_unit_test_teardown(a_group_that_restarts_before_its_first_entry_bounds_its_first_command, tear_down),
        cmocka_unit_test_teardown(a_group_bounds_its_first_command_after_a_long_election, tear_down),
        cmocka_unit_test_teardown(a_follower_gives_its_groups_the_memory_that_default_does_not_use, tear_down),
        cmocka_unit_test_teardown(a_follower_keeps_room_for_default_to_grow, tear_down),
        cmocka_unit_test_teardown(a_group_is_not_full_while_the_group_with_unused_memory_has_no_leader, tear_down),
        cmocka_unit_test_teardown(a_group_is_not_full_while_a_lower_grant_does_not_reach_the_leader, tear_down),
        cmocka_unit_test_teardown(a_group_is_not_full_while_a_twin_has_the_unused_memory, tear_down),
        cmocka_unit_test_teardown(a_group_is_not_full_while_a_twin_has_yet_to_execute_the_lower_grant, tear_down),
        cmocka_unit_test_teardown(a_group_is_not_full_while_the_checkpoint_that_frees_memory_is_pending, tear_down),
        cmocka_unit_test_teardown(a_group_whose_want_was_granted_still_gives_up_unused_memory, tear_down),
        cmocka_unit_test_teardown(a_group_does_not_grow_ahead_into_memory_that_another_waits_for, tear_down),
        cmocka_unit_test_teardown(a_group_is_not_full_while_another_member_has_yet_to_lower_its_grant, tear_down),
        cmocka_unit_test_teardown(a_group_does_not_wait_for_ever_for_members_that_do_not_have_it, tear_down),
        cmocka_unit_test_teardown(of_two_groups_that_wait_for_the_same_memory_one_gets_it, tear_down),
        cmocka_unit_test_teardown(a_want_that_cannot_be_met_does_not_keep_memory_from_another_group, tear_down),
        cmocka_unit_test_teardown(a_node_does_not_take_back_its_answer_before_a_quorum_has_answered, tear_down),
        cmocka_unit_test_teardown(a_group_is_not_full_while_a_twin_is_behind_a_finished_split, tear_down),
        cmocka_unit_test_teardown(a_member_that_adopts_a_smaller_checkpoint_frees_memory, tear_down),
        cmocka_unit_test_teardown(members_that_lack_the_waiting_group_do_not_undo_a_lower_grant, tear_down),
        cmocka_unit_test_teardown(the_commands_of_a_guests_script_count_where_they_are_executed, tear_down),
        cmocka_unit_test_teardown(a_denial_in_a_guests_script_is_logged_at_the_clients_node, tear_down),
        cmocka_unit_test_teardown(only_the_memory_of_the_nodes_that_have_a_group_counts, tear_down),
        cmocka_unit_test_teardown(a_guest_gets_a_session_beyond_the_limit_for_clients, tear_down),
        cmocka_unit_test_teardown(memory_commands_describe_the_node, tear_down),
        cmocka_unit_test_teardown(a_guests_write_does_not_overtake_the_first_grant_of_memory, tear_down),
        cmocka_unit_test_teardown(a_cluster_client_reads_at_a_replica_what_the_master_has_acknowledged, tear_down),
        cmocka_unit_test_teardown(a_call_that_cannot_be_made_is_answered_with_the_reason, tear_down),
        cmocka_unit_test_teardown(a_guest_that_waits_gets_a_large_element, tear_down),
        cmocka_unit_test_teardown(a_guests_transaction_that_waits_for_a_large_value_commits_everywhere, tear_down),
        cmocka_unit_test_teardown(a_transaction_whose_answer_is_dropped_takes_effect_whole_or_not_at_all, tear_down),
        cmocka_unit_test_teardown(a_guests_open_transaction_ends_with_its_node, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
