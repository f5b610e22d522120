/* Client-side caches at three whole nodes, while keys change their group and groups change their nodes. No reply may
 * show a new value before the old one is invalidated. */
#include "front/resp/listen/listen_nodes_test.h"
#include "front/resp/listen/listen_vouch.h"
#include "node/node_balance.h"
#include "testing/copy_split_testing.h"

enum { SLOT_OF_A = 15495 };

#define INVALIDATED(key) ">2 $10 invalidate ?1 $1 " key

static struct connection *connect_cache(void)
{
    struct connection *cache = connect_to(3);
    ask(cache, "HELLO 3;CLIENT TRACKING on", "*+OK");
    return cache;
}

static void the_first_shard_is_written_before_a_follower_hears_of_it(void **state)
{
    (void)state;
    make_third_follow();
    struct connection *cache = connect_cache();
    ask(cache, "GET k", "_");
    split_without_third();
    write_without_third("SET k new");
    pass(2000);
    assert_false(node_hosts(node_at(3), directory_slot_owner(node_directory(node_at(3)), 0)));
    ask(cache, "GET k", INVALIDATED("k") " " ALL_INVALIDATED " $3 new");
}

static void a_group_is_created_at_other_nodes(void **state)
{
    (void)state;
    struct connection *cache = connect_cache();
    ask(cache, "GET a:k", "_");
    ask(writer, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 1 PREFIX a:", "+OK");
    pass(2000);
    ask(writer, "SET a:k new", "+OK");
    hears(cache, ALL_INVALIDATED "*");
}

static void a_new_group_takes_a_prefix_from_another(void **state)
{
    (void)state;
    ask(writer, "GROUP.CREATE a PROTOCOL raft PREFIX a:", "+OK");
    pass(2000);
    struct connection *cache = connect_cache();
    ask(cache, "GET a:b:k", "_");
    ask(writer, "GROUP.CREATE b PROTOCOL raft PREFIX a:b:", "+OK");
    pass(2000);
    ask(writer, "SET a:b:k new", "+OK");
    ask(cache, "GET a:b:k", ALL_INVALIDATED "* $3 new");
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

/* Splits the group that has all slots by a copy. */
static void give_birth_to_heir(void)
{
    uint32_t parent = directory_slot_owner(node_directory(node_at(1)), 0);
    assert_true(copy_split(node_at(1), parent, parent != 0 ? SLOT_COUNT / 2 : 0, UNHEARD));
}

/* Node 3 hears no more of `default` once the heir is reserved, so the other members fill its copy of the heir. */
static void split_while_the_parent_lags_at_third(void)
{
    give_birth_to_heir();
    for (int ms = 0; node_directory(node_at(3))->count == 0; ms++) {
        assert_true(ms < 5000);
        hop();
    }
    bench->word = 0;
    bench->lose = is_for_copy_at_third;
}

static void an_heir_is_born_with_a_write_that_its_parent_has_not_told(void **state)
{
    (void)state;
    struct connection *cache = connect_cache();
    ask(cache, "GET k", "_");
    split_while_the_parent_lags_at_third();
    ask(writer, "SET k new", "+OK");
    pass(3000);
    ask(cache, "GET k", ALL_INVALIDATED " $3 new");
    bench->lose = NULL;
    pass(3000);
}

static void an_heir_is_ahead_of_its_parent(void **state)
{
    (void)state;
    struct connection *cache = connect_cache();
    ask(cache, "READONLY", "+OK");
    split_while_the_parent_lags_at_third();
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

static bool is_of_group_for_third(struct bench *network, const struct header *header)
{
    return network->receiver == 3 && header->group == network->word;
}

/* Returns a cache at node 3 that has read the key a. Then the key is written, and node 3 hears no more of its shard. */
static struct connection *cache_behind_a_write(void (*make_shard)(void), const char *mode)
{
    struct connection *cache = connect_to(3);
    make_shard();
    pass(3000);
    ask(cache, "HELLO 3", "*");
    ask(cache, mode, "+OK");
    ask(cache, "GET a", "_");
    bench->word = directory_slot_owner(node_directory(node_at(3)), SLOT_OF_A);
    bench->lose = is_of_group_for_third;
    ask(writer, "SET a new", "+OK");
    return cache;
}

static void await_new_owner_of_a(void)
{
    for (int waits = 0; directory_slot_owner(node_directory(node_at(3)), SLOT_OF_A) == bench->word; waits++) {
        assert_true(waits < 100);
        pass(50);
    }
}

/* Node 3 has a copy of neither shard. The heir knows it from the parent, so its journal has all since its birth. */
static void a_line_to_an_heir_overtakes_the_line_to_its_parent(void **state)
{
    (void)state;
    make_third_follow();
    struct connection *cache = cache_behind_a_write(give_birth_to_heir, "CLIENT TRACKING on");
    give_birth_to_heir();
    await_new_owner_of_a();
    ask(cache, "GET a", ALL_INVALIDATED " $3 new");
    bench->lose = NULL;
}

static void a_receiver_overtakes_its_giver(const char *mode, const char *expected)
{
    struct connection *cache = cache_behind_a_write(split_first, mode);
    send_to(writer, "SHARD.SPLIT shard-1");
    await_new_owner_of_a();
    ask(cache, "GET a", expected);
    bench->lose = NULL;
}

static void a_copy_of_a_receiver_overtakes_the_copy_of_its_giver(void **state)
{
    (void)state;
    a_receiver_overtakes_its_giver("CLIENT TRACKING on", INVALIDATED("a") " $3 new");
}

static void a_line_to_a_receiver_overtakes_the_line_to_its_giver(void **state)
{
    (void)state;
    make_third_follow();
    a_receiver_overtakes_its_giver("CLIENT TRACKING on", ">2 $10 invalidate * $3 new");
}

static void a_receiver_overtakes_its_giver_with_broadcasts(void **state)
{
    (void)state;
    a_receiver_overtakes_its_giver("CLIENT TRACKING on BCAST", ALL_INVALIDATED " $3 new");
}

static bool is_of_shard_for_third(struct bench *network, const struct header *header)
{
    return network->receiver == 3 && header->group != 0;
}

/* Only the directory tells node 3 of the transfer, and the invalidation must not wait for either shard. */
static void the_directory_overtakes_both_shards(void **state)
{
    (void)state;
    make_third_follow();
    struct connection *cache = cache_behind_a_write(split_first, "CLIENT TRACKING on");
    bench->lose = is_of_shard_for_third;
    send_to(writer, "SHARD.SPLIT shard-1");
    await_new_owner_of_a();
    hears(cache, INVALIDATED("a"));
    bench->lose = NULL;
}

static void a_transfer_that_is_heard_in_order_invalidates_nothing(void **state)
{
    (void)state;
    split_first();
    pass(3000);
    bench->word = directory_slot_owner(node_directory(node_at(3)), SLOT_OF_A);
    uint32_t leader = node_group_leader(node_at(3), (uint32_t)bench->word); /* which executes each decision first */
    struct connection *cache = connect_to(leader), *all = connect_to(leader), *other = connect_to(1);
    ask(all, "HELLO 3;CLIENT TRACKING on BCAST", "*+OK");
    ask(cache, "HELLO 3;CLIENT TRACKING on;GET a", "*+OK _");
    send_to(writer, "SHARD.SPLIT shard-1");
    await_new_owner_of_a();
    pass(1000);
    hears(cache, "");
    hears(all, "");
    ask(other, "SET a new", "+OK");
    pass(100);
    hears(cache, INVALIDATED("a"));
    hears(all, INVALIDATED("a"));
}

/* Node 3 gets the directory, but nothing of the parent, and nothing on a line to the heir. */
static bool is_of_parent_or_line_for_third(struct bench *network, const struct header *header)
{
    return is_of_shard_for_third(network, header) && !is_for_copy_at_third(network, header);
}

/* The other members fill the twin at node 3 with a write that neither the parent nor the stand-in has told. */
static void an_heir_is_born_while_it_has_a_stand_in(void **state)
{
    enum { HEIR = 2 };
    (void)state;
    give_birth_to_heir();
    pass(3000);
    struct connection *cache = connect_cache();
    ask(cache, "READONLY;GET a", "+OK _");
    bench->lose = is_of_shard_for_third;
    ask(writer, "SET a new", "+OK");
    give_birth_to_heir();
    const struct member *heir;
    for (int waits = 0; (heir = node_member_of(node_at(3), HEIR)) == NULL || heir->stand_in == NULL; waits++) {
        assert_true(waits < 100);
        pass(100);
    }
    connection_output_sent(cache, connection_output(cache).size);
    bench->word = HEIR;
    bench->lose = is_of_parent_or_line_for_third;
    for (int ms = 0; !heir->role->holds_copy; ms++) {
        assert_true(ms < 5000);
        assert_non_null(heir->stand_in);
        hears(cache, "");
        hop();
    }
    hears(cache, ALL_INVALIDATED);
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
    ask(cache, "EXISTS a:k", ":0");
    send_to(cache, "GET a:b:k");
    let_third_speak();
    write_without_third("GROUP.CREATE b PROTOCOL raft PREFIX a:b:");
    pass_without_third(100);
    (void)bench_carry(bench, leader, 3);
    turn_at(3);
    hears(cache, ALL_INVALIDATED);
    pass(500);
    hears(cache, "_ " ALL_INVALIDATED);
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
    hears(cache, ">2 $10 invalidate ?1 $1 k $3 new");
}

static void reads_over_shards_invalidate_nothing(void **state)
{
    (void)state;
    split_in_two();
    ask(writer, "MSET a 1 b 2;SADD c x;SADD d y", "+OK :1 :1");
    struct connection *cache = connect_cache(), *other = connect_cache(), *all = connect_to(3);
    ask(all, "HELLO 3;CLIENT TRACKING on BCAST", "*+OK");
    ask(other, "GET a;GET b;SCARD c;SCARD d", "$1 1 $1 2 :1 :1");
    for (struct connection *reader = cache; reader != NULL; reader = reader == cache ? all : NULL) {
        ask(reader, "MGET a b;EXISTS a b;SINTER c d", "?2 $1 1 $1 2 :2 ~0");
        ask(reader, "MULTI;GET a;GET b;EXEC", "+OK +QUEUED +QUEUED ?2 $1 1 $1 2");
    }
    hears(other, "");
    ask(writer, "SET a 3", "+OK");
    ask(writer, "SET b 4", "+OK");
    ask(writer, "DEL c", ":1");
    ask(writer, "DEL d", ":1");
    hears(cache, INVALIDATED("a") " " INVALIDATED("b") " " INVALIDATED("c") " " INVALIDATED("d"));
}

static void a_read_over_shards_is_tracked_only_on_request(void **state)
{
    (void)state;
    split_in_two();
    struct connection *cache = connect_to(3);
    ask(cache, "HELLO 3;CLIENT TRACKING on OPTIN;MGET a b;CLIENT CACHING yes;MGET c d", "*+OK ?2 _ _ +OK ?2 _ _");
    ask(writer, "MSET a 1 b 1 c 1", "+OK");
    hears(cache, INVALIDATED("c"));
}

static void a_write_over_shards_invalidates_its_cached_keys(void **state)
{
    (void)state;
    split_in_two();
    struct connection *cache = connect_cache();
    ask(cache, "GET a;GET c", "_ _");
    ask(cache, "MSET a 1 b 1", "+OK " INVALIDATED("a"));
}

/* The read waits for the lock of b, and so node 3 hears of the write before it has the answer. */
static void a_key_changes_while_a_read_over_shards_is_under_way(void **state)
{
    (void)state;
    split_in_two();
    struct connection *caches[] = {connect_cache(), connect_to(3)}, *holder = connect_to(2);
    ask(caches[1], "HELLO 3;CLIENT TRACKING on BCAST PREFIX b", "*+OK");
    ask(holder, "TX.BEGIN;SET b new", "+OK +OK");
    for (int i = 0; i < 2; i++)
        ask(caches[i], "SUNION c d;LCS a b LEN", "~0");
    ask(holder, "TX.COMMIT", "+OK");
    hears(caches[0], ":0 " INVALIDATED("b"));
    hears(caches[1], INVALIDATED("b") " :0 " INVALIDATED("b"));
}

static void streams_of_several_shards_are_tracked_after_a_wait(void **state)
{
    (void)state;
    split_in_two();
    struct connection *cache = connect_cache();
    ask(cache, "XREAD BLOCK 0 STREAMS a b $ $", "");
    ask(writer, "XADD a 1-1 f v", "$3 1-1");
    hears(cache, "%1 * 1-1 ?2 $1 f $1 v");
    ask(writer, "XADD b 2-2 f v", "$3 2-2");
    hears(cache, INVALIDATED("b"));
}

#define STREAM_INVALIDATED ">2 $10 invalidate ?1 $3 a:s"

static void wait_for_a_stream(void)
{
    struct connection *cache = connect_cache();
    ask(cache, "XREAD BLOCK 0 STREAMS a:s $", "");
    ask(writer, "XADD a:s 1-1 f v", "$3 1-1");
    hears(cache, STREAM_INVALIDATED " %1 * 1-1 ?2 $1 f $1 v");
    ask(writer, "XADD a:s 2-2 f v", "$3 2-2");
    hears(cache, STREAM_INVALIDATED);

    ask(cache, "XREAD BLOCK 0 STREAMS a:s $", "");
    ask(writer, "XADD a:s 3-3 f v;XADD a:s 4-4 f v", "$3 3-3 $3 4-4");
    hears(cache, STREAM_INVALIDATED " %1 * 3-3 ?2 $1 f $1 v " STREAM_INVALIDATED);

    ask(cache, "CLIENT TRACKING on OPTIN;XREAD BLOCK 0 STREAMS a:s $", "+OK");
    ask(writer, "XADD a:s 5-5 f v;XADD a:s 6-6 f v", "$3 5-5 $3 6-6");
    hears(cache, "%1 * 5-5 ?2 $1 f $1 v");
}

static void a_stream_is_tracked_after_a_wait(void **state)
{
    (void)state;
    wait_for_a_stream();
}

static void so_is_a_stream_at_other_nodes(void **state)
{
    (void)state;
    make_group("1");
    wait_for_a_stream();
}

static void a_reader_is_served_during_a_gap(void **state)
{
    (void)state;
    uint32_t group = make_group("1");
    struct connection *cache = connect_cache();
    ask(cache, "XREAD BLOCK 0 STREAMS a:s $", "");
    send_to(writer, "XADD a:s 1-1 f v;XADD a:s 2-2 f v");
    pass_without_third(10);
    hears(writer, "$3 1-1 $3 2-2");
    struct guests *guests = guests_of(node_member_of(node_at(1), group));
    journal_trim(guests, guests->journal.size);
    remote_redial(remote_find(node_at(3), group), 1, 0);
    pass(500);
    hears(cache, "* 1-1 ?2 $1 f $1 v " ALL_INVALIDATED);
}

/* Node 3 runs, but hears nothing. */
static void pass_with_third_cut_off(int64_t seconds)
{
    for (int64_t ms = 0; ms < 1000 * seconds; ms += 10) {
        pass_without_third(10);
        turn_at(3);
    }
}

static void cut_off_a_cache(const char *key_command)
{
    struct connection *cache = connect_cache();
    ask(cache, key_command, "*");
    pass(2 * VOUCHED_S * 1000);
    hears(cache, "");
    pass_with_third_cut_off(VOUCHED_S / 2);
    hears(cache, "");
    pass_with_third_cut_off(VOUCHED_S - VOUCHED_S / 2);
    hears(cache, ALL_INVALIDATED);
}

static void a_node_that_is_cut_off_invalidates_all(void **state)
{
    (void)state;
    cut_off_a_cache("GET k");
}

static void so_does_one_without_a_copy_of_the_key(void **state)
{
    (void)state;
    (void)make_group_with_key();
    cut_off_a_cache("GET a:k");
}

static void bring_back(uint32_t id)
{
    start(id, false);
    for (uint32_t other = 1; other <= NODES; other++)
        if (other != id)
            bench_connect(bench, other, id);
    pass(3000);
}

static void and_one_that_hears_default_but_not_the_group_of_the_key(void **state)
{
    (void)state;
    (void)make_group("2");
    struct connection *cache = connect_cache();
    ask(cache, "GET a:k", "_");
    stop(2);
    pass(VOUCHED_S * 1000);
    ask(cache, "PING", ALL_INVALIDATED " +PONG");
    bring_back(2);
}

static void an_election_invalidates_nothing(void **state)
{
    (void)state;
    uint32_t leader = node_group_leader(node_at(1), 0);
    struct connection *cache = connect_to(leader % NODES + 1);
    ask(cache, "HELLO 3;CLIENT TRACKING on;GET k", "*+OK _");
    stop(leader);
    pass(3 * VOUCHED_S * 1000);
    ask(cache, "GET k", "_");
    bring_back(leader);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_first_shard_is_written_before_a_follower_hears_of_it),
        TEST(a_group_is_created_at_other_nodes),
        TEST(a_new_group_takes_a_prefix_from_another),
        TEST(a_gap_is_told_before_the_answers_of_a_new_line),
        TEST(tracking_begins_while_a_copy_is_leaving),
        TEST(tracking_begins_while_a_new_copy_catches_up),
        TEST(an_heir_is_born_with_a_write_that_its_parent_has_not_told),
        TEST(an_heir_is_ahead_of_its_parent),
        TEST(a_line_to_an_heir_overtakes_the_line_to_its_parent),
        TEST(a_copy_of_a_receiver_overtakes_the_copy_of_its_giver),
        TEST(a_line_to_a_receiver_overtakes_the_line_to_its_giver),
        TEST(a_receiver_overtakes_its_giver_with_broadcasts),
        TEST(the_directory_overtakes_both_shards),
        TEST(a_transfer_that_is_heard_in_order_invalidates_nothing),
        TEST(an_heir_is_born_while_it_has_a_stand_in),
        TEST(a_key_changes_its_group_while_it_is_read),
        TEST(a_read_waits_for_a_transaction),
        TEST(reads_over_shards_invalidate_nothing),
        TEST(a_read_over_shards_is_tracked_only_on_request),
        TEST(a_write_over_shards_invalidates_its_cached_keys),
        TEST(a_key_changes_while_a_read_over_shards_is_under_way),
        TEST(streams_of_several_shards_are_tracked_after_a_wait),
        TEST(a_stream_is_tracked_after_a_wait),
        TEST(so_is_a_stream_at_other_nodes),
        TEST(a_reader_is_served_during_a_gap),
        TEST(a_node_that_is_cut_off_invalidates_all),
        TEST(so_does_one_without_a_copy_of_the_key),
        TEST(and_one_that_hears_default_but_not_the_group_of_the_key),
        TEST(an_election_invalidates_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
