/* For tests: groups with a prefix at the fronts of three whole nodes. */
#ifndef LOCKSTEP_FRONT_GROUPS_NODES_TEST_H
#define LOCKSTEP_FRONT_GROUPS_NODES_TEST_H

#include "node/kernel/node_internal.h"
#include "node/kernel/node_peer.h"
#include "testing/front_nodes_testing.h"

static inline void found(void)
{
    prepare(0);
    start_and_join(true);
}

static inline void make_shard(void)
{
    split_first();
    pass(3000);
    assert_true(knows_first_shard(1));
}

/* Messages travel one hop. Those to the node `late` stay on their way; 0: there is no such node. */
static inline void hop(uint32_t late)
{
    bench->now_ns += 5 * NS_PER_MS;
    for (uint32_t id = 1; id <= NODES; id++)
        turn_at(id);
    for (uint32_t from = 1; from <= NODES; from++)
        for (uint32_t to = 1; to <= NODES; to++)
            if (from != to && to != late)
                (void)bench_carry(bench, from, to);
}

static inline void let_peers_speak(uint32_t level)
{
    for (uint32_t id = 1; id <= NODES; id++)
        for (uint32_t other = 1; other <= NODES; other++)
            if (other != id)
                node_peer_of(node_at(id), other)->card.level = level;
}

/* Node 1 alone has the group `a`, so the clients of the others are its guests. Returns that group's member. */
static inline struct member *found_with_remote_group(void)
{
    found();
    make_shard();
    struct connection *admin = connect_to(1);
    ask(admin, "SHARD.PAUSE;GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 1 PREFIX a:", "+OK +OK");
    pass(2000);
    ask(admin, "SET a:k v", "+OK");
    return node_member_of(node_at(1), directory_find(node_directory(node_at(1)), span_string("a"))->number);
}

/* Node 3 is a guest of the group a, which is the older one. */
static inline void make_two_groups(void)
{
    found();
    make_shard();
    struct connection *admin = connect_to(1);
    ask(admin, "SHARD.PAUSE;GROUP.CREATE a PROTOCOL raft K 0 MEMBERS 1 PREFIX a:", "+OK +OK");
    ask(admin, "GROUP.CREATE b PROTOCOL raft K 0 MEMBERS 2 PREFIX b:", "+OK");
    pass(3000);
}

#endif
