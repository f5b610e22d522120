/* For tests: listeners at the third of three whole nodes, which hears late of what the other two do. */
#ifndef LOCKSTEP_FRONT_LISTEN_NODES_TEST_H
#define LOCKSTEP_FRONT_LISTEN_NODES_TEST_H

#include "node/node_members.h"
#include "node/remote/remote_internal.h"
#include "testing/front_nodes_testing.h"

#define ALL_INVALIDATED ">2 $10 invalidate _"

static struct connection *writer; /* at node 1 */

static inline int set_up_without_balancer(void **state)
{
    (void)state;
    found_with_seeds();
    writer = connect_to(1);
    return 0;
}

static inline int set_up(void **state)
{
    (void)set_up_without_balancer(state);
    ask(writer, "SHARD.PAUSE", "+OK");
    return 0;
}

/* Nodes 1 and 2 go on. What they send to node 3 stays on its way. */
static inline void pass_without_third(int64_t ms)
{
    for (; ms > 0; ms--) {
        bench->now_ns += NS_PER_MS;
        for (uint32_t id = 1; id <= 2; id++) {
            turn_at(id);
            (void)bench_carry(bench, id, 3 - id);
        }
    }
}

static inline void let_third_speak(void)
{
    turn_at(3);
    for (uint32_t id = 1; id <= 2; id++)
        (void)bench_carry(bench, 3, id);
}

static inline void hop(void)
{
    let_third_speak();
    pass_without_third(1);
    for (uint32_t id = 1; id <= 2; id++)
        (void)bench_carry(bench, id, 3);
}

static inline void write_without_third(const char *command)
{
    send_to(writer, command);
    for (int ms = 0; connection_output(writer).size == 0; ms++) {
        assert_true(ms < 5000);
        pass_without_third(1);
    }
    hears(writer, "+OK");
}

static inline void plan(uint32_t group, uint32_t member_count)
{
    char why[NODE_WHY_SIZE];
    const struct member_plan members = {.group = group, .members = {1, 2, 3}, .member_count = member_count};
    assert_true(node_plan(node_at(1), &members, UNHEARD, why));
}

/* Returns the number of a group with the prefix a: in a sharded cluster. */
static inline uint32_t make_group(const char *members)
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

/* The same at nodes 1 and 2, with the key a:k. Returns the key's version, which a new group has not reached yet. */
static inline uint64_t make_group_with_key(void)
{
    (void)make_group("1,2");
    for (int i = 0; i < 20; i++)
        ask(writer, "SET a:k old", "+OK");
    return writer->last_write_index;
}

/* Lets little more time pass than the command takes, so that the requests of others do not time out. */
static inline void write_promptly(const char *command)
{
    send_to(writer, command);
    for (int i = 0; i < 400 && connection_output(writer).size == 0; i++)
        pass(10);
    hears(writer, "+OK");
}

/* Drops that group and creates it anew. There a:k gets the same version again, which must not deceive a WATCH. */
static inline void replace_group(const char *members, uint64_t version)
{
    char create[80];
    uint32_t dropped = front_group_of_key(fronts[1], span_string("a:k"));
    snprintf(create, sizeof create, "GROUP.CREATE a PROTOCOL raft K 0 MEMBERS %s PREFIX a:", members);
    write_promptly("GROUP.DROP a");
    write_promptly(create);
    do
        write_promptly("SET a:k new");
    while (writer->last_write_index < version);
    assert_int_equal(writer->last_write_index, version);
    assert_int_not_equal(writer->last_write_group, dropped);
}

static inline bool is_for_copy_at_third(struct bench *network, const struct header *header)
{
    bool of_line = header->kind == HEADER_NODE && header->type >= REMOTE_ASK && header->type <= REMOTE_REFUSE;
    return network->receiver == 3 && header->group == network->word && !of_line;
}

static inline void make_third_follow(void)
{
    ask(writer, "MEMBER.PLAN default 1,2 K 0 STAY", "*");
    pass(2000);
    assert_true(node_follows(node_at(3), 3));
}

static inline void split_without_third(void)
{
    split_first();
    for (int ms = 0; !knows_first_shard(1); ms++) {
        assert_true(ms < 5000);
        pass_without_third(1);
    }
}

/* The keys b and c are in the first shard, and the keys a and d in the second. */
static inline void split_in_two(void)
{
    split_first();
    pass(3000);
    write_promptly("SHARD.SPLIT shard-1 INTO 2");
    for (int waits = 0; node_directory(node_at(3))->shard_count < 2 || node_directory(node_at(3))->transfer_count > 0;
         waits++) {
        assert_true(waits < 200);
        pass(50);
    }
    pass(500);
    assert_int_not_equal(front_group_of_key(fronts[3], span_string("a")),
                         front_group_of_key(fronts[3], span_string("b")));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

#endif
