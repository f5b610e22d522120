/* Splits that meet waiting clients, late twins and late messages, at three whole nodes. */
#include "front/listen/listen_nodes_test.h"
#include "node/shard/shard_internal.h"

enum { PARENT = 1, HEIR = 2, HEIR_SLOT = 8192 }; /* "a" is above that slot, and "b" below */

static void split_parent(void)
{
    char why[NODE_WHY_SIZE];
    assert_true(node_shard_split(node_at(1), PARENT, HEIR_SLOT, UNHEARD, why));
}

static bool lists_heir(uint32_t id)
{
    const struct directory_group *heir = directory_find_number(node_directory(node_at(id)), HEIR);
    return heir != NULL && heir->shard.standing == SHARD_LISTED;
}

static void a_waiting_move_reaches_a_destination_that_goes_to_the_heir(void **state)
{
    (void)state;
    struct connection *moves = connect_to(2), *pushes = connect_to(3);
    split_first();
    pass(3000);
    ask(moves, "BLMOVE b a LEFT RIGHT 0", "");
    ask(pushes, "BRPOPLPUSH {b}2 {a}2 0", "");
    split_parent();
    pass(3000);
    assert_true(lists_heir(1));
    ask(writer, "RPUSH b one;RPUSH {b}2 two", ":1 :1");
    pass(500);
    hears(moves, "$3 one");
    hears(pushes, "$3 two");
    ask(writer, "LRANGE a 0 -1;LRANGE {a}2 0 -1;EXISTS b {b}2", "\\*1 $3 one \\*1 $3 two :0");
}

/* Node 3 hears that the heir is reserved, and then nothing more of the directory. */
static bool is_for_copy_or_directory_at_third(struct bench *network, const struct header *header)
{
    bool of_directory = header->group == 0 && header->kind == HEADER_MESSAGE && node_hosts(node_at(3), HEIR);
    return is_for_copy_at_third(network, header) || (network->receiver == 3 && of_directory);
}

/* Node 3 has no room to fill its twin from the parent, and the other nodes' copies are slow to arrive. Its first
 * requests come while it still expects the twin to begin. */
static void requests_do_not_stay_with_a_twin_that_is_late(void **state)
{
    (void)state;
    struct connection *early = connect_to(3), *pops = connect_to(3), *late = connect_to(3);
    split_first();
    pass(3000);
    ask(writer, "SETRANGE b 200000 x", ":200001");
    bench_machine(bench, 3)->options.memory_bytes = node_data_bytes(node_at(3)) / 10 * 24;
    bench->word = HEIR;
    bench->lose = is_for_copy_or_directory_at_third;
    split_parent();
    for (int waits = 0; !lists_heir(1); waits++) {
        assert_true(waits < 100);
        pass(100);
    }
    assert_false(lists_heir(3));
    ask(early, "INCR a", "");
    ask(pops, "BLPOP {a}list 0", "");

    bench->lose = is_for_copy_at_third;
    for (int waits = 0; !lists_heir(3); waits++) {
        assert_true(waits < 100);
        pass(10);
    }
    ask(late, "INCR a", ":2");
    hears(early, ":1");
    ask(writer, "RPUSH {a}list x", ":1");
    hears(pops, "\\*2 $7 {a}list $1 x");
    assert_int_equal(node_member_of(node_at(3), HEIR)->state_index, 0);

    bench->lose = NULL;
    pass(5000);
    assert_null(node_member_of(node_at(3), HEIR)->stand_in);
    ask(late, "INCR a", ":3");
}

/* Node 3 has said it as the leader, and its remote member submits it again after the shard has moved away. */
static void a_late_word_to_divide_leaves_the_view_as_it_is(void **state)
{
    (void)state;
    split_first();
    pass(3000);
    plan(PARENT, 2);
    pass(3000);
    ask(writer, "LOCK.ACQUIRE job TTL 600000", ":*");
    assert_true(node_reach_group(node_at(3), PARENT));
    const uint32_t numbers[] = {HEIR, HEIR_SLOT, 1, 2, 3};
    assert_true(split_say(node_asker_of(node_at(3), PARENT), OP_SPLIT_NOW, numbers, 5, NODE_COOKIE_OWN));
    pass(10000);
    for (uint32_t id = 1; id <= 2; id++) {
        assert_int_equal(node_shard(node_at(id), PARENT)->split.phase, SPLIT_FILLING);
        assert_int_equal(node_member_of(node_at(id), PARENT)->rest.state, REST_RESTS);
    }
}

static bool is_of_group(struct bench *network, const struct header *header)
{
    return header->group == network->word;
}

/* Node 3 has no room for its twin, and the first shard has no leader yet. Once a refusal has shown node 3 the shard, it
 * asks the group `a` through a remote member. A copy of that group must go on with the remote member's numbers. */
static void a_node_that_has_found_the_first_shard_stays_sharded(void **state)
{
    (void)state;
    enum { PREFIXED = 1, FIRST = 2 };
    struct connection *refused = connect_to(3), *counts = connect_to(3);
    send_to(writer, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 1,2 PREFIX a:");
    pass(3000);
    hears(writer, "+OK");
    ask(writer, "SETRANGE b 200000 x", ":200001");
    bench_machine(bench, 3)->options.memory_bytes = node_data_bytes(node_at(3)) / 10 * 24;
    bench->word = FIRST;
    bench->lose = is_of_group;
    split_first();
    pass(5000);
    assert_int_equal(node_shard(node_at(3), 0)->split.phase, SPLIT_DIVIDED);
    assert_true(member_is_twin(node_member_of(node_at(3), FIRST)));
    ask(refused, "INCR b2", "");
    for (int i = 0; i < 10; i++)
        ask(counts, "INCR a:count", ":*");

    send_to(writer, "GROUP.CREATE other PROTOCOL raft K 0 MEMBERS 1");
    pass(1000);
    hears(writer, "+OK");
    pass(13000);
    assert_null(remote_find(node_at(3), PREFIXED)); /* it was not used for so long */
    plan(PREFIXED, 3);
    pass(2000);
    ask(counts, "INCR a:count", ":11");
    ask(counts, "GET a:count", "$2 11");
    bench->lose = NULL;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_waiting_move_reaches_a_destination_that_goes_to_the_heir),
        TEST(requests_do_not_stay_with_a_twin_that_is_late),
        TEST(a_late_word_to_divide_leaves_the_view_as_it_is),
        TEST(a_node_that_has_found_the_first_shard_stays_sharded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
