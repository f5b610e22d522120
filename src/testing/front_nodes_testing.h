/* For tests: sets up three whole nodes with fronts as a cluster that can have several groups. */
#ifndef LOCKSTEP_TESTING_FRONT_NODES_TESTING_H
#define LOCKSTEP_TESTING_FRONT_NODES_TESTING_H

#include "front/resp/core/front_nodes_test.h"
#include "node/node_balance.h"
#include "node/node_transfers.h"
#include "service/directory/kv_groups.h"

static const uint64_t UNHEARD = (uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT;

static inline struct node *node_at(uint32_t id)
{
    return bench_machine(bench, id)->node;
}

/* All are down. */
static inline void prepare(uint64_t memory_bytes)
{
    bench = bench_create(NODES, protocol_find("raft"), &kv_groups_service);
    heap = heap_create_system(16 << 20);
    for (uint32_t id = 1; id <= NODES; id++) {
        bench_machine(bench, id)->options.groups_max = 4;
        bench_machine(bench, id)->options.memory_bytes = memory_bytes;
    }
}

static inline void start_and_join(bool init)
{
    for (uint32_t id = 1; id <= NODES; id++)
        start(id, init);
    bench_connect(bench, 1, 2);
    join_third();
}

static inline void found_with_seeds(void)
{
    prepare(0);
    for (uint32_t id = 1; id <= NODES; id++)
        bench_machine(bench, id)->options.seed = id; /* or two members would always stand for election together */
    start_and_join(true);
}

static inline void turn_at(uint32_t id)
{
    (void)front_turn(fronts[id], bench->now_ns, bench->now_ns);
    machine_settle(bench_machine(bench, id));
}

/* Begins the transfer that gives a new shard the slots of `giver` from `first_slot` on. */
static inline void split_at(uint32_t giver, uint32_t first_slot)
{
    char why[NODE_WHY_SIZE];
    if (!node_transfer_split(node_at(1), giver, first_slot, UNHEARD, why))
        fail_msg("%s", why);
}

static inline void split_first(void)
{
    split_at(0, 0);
}

/* Does that node know that the first shard has got all slots? */
static inline bool knows_first_shard(uint32_t id)
{
    const struct directory *directory = node_directory(node_at(id));
    return directory_is_sharded(directory) && !directory_may_own_slots(directory, 0);
}

#endif
