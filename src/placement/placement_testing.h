/* For tests of placement: a model of a cluster in which each step succeeds. */
#ifndef LOCKSTEP_PLACEMENT_PLACEMENT_TESTING_H
#define LOCKSTEP_PLACEMENT_PLACEMENT_TESTING_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "base/random.h"
#include "base/test_seed.h"
#include "placement/placement.h"

enum { NODES_MAX = 128, GROUPS_MAX = 1001, MIB = 1 << 20, ROUNDS = 300 };

static struct placement_node nodes[NODES_MAX];
static struct placement_group groups[GROUPS_MAX];
static struct placement_step steps[GROUPS_MAX];
static struct placement_cluster cluster;
static struct heap *heap;

/* Consecutive nodes share a machine, and the machines go to the zones in turn. */
static inline void add_nodes(uint32_t count, uint32_t zones, uint32_t per_machine)
{
    for (uint32_t end = cluster.node_count + count; cluster.node_count < end; cluster.node_count++) {
        uint32_t machine = cluster.node_count / per_machine;
        nodes[cluster.node_count] =
            (struct placement_node){.id = cluster.node_count + 1, .zone = machine % zones, .machine = machine + 1};
    }
}

static inline void found(uint32_t count, uint32_t zones, uint32_t per_machine)
{
    cluster = (struct placement_cluster){nodes, 0, groups, 1, placement_usual_goals()};
    add_nodes(count, zones, per_machine);
    groups[0] = (struct placement_group){.kind = PLACEMENT_UNSHARDED, .end_slot = SLOT_COUNT, .leader = 1};
    for (uint32_t id = 1; id <= count && id <= 9; id++)
        placement_add(&groups[0].members, id);
}

static inline int settle(void)
{
    int count = placement_settle(&cluster, heap, NULL, NULL);
    assert_true(count >= 0);
    return count;
}

static inline void shard(uint32_t count)
{
    (void)placement_divide(&cluster, 0, SLOT_COUNT, count);
    settle();
    assert_int_equal(cluster.group_count, count + 1);
}

static inline void fill(struct placement_group *group, uint64_t bytes)
{
    for (uint32_t i = 0; i < group->members.count; i++)
        nodes[group->members.nodes[i] - 1].used_bytes += bytes - group->bytes;
    group->bytes = bytes;
}

static inline uint32_t copies_on(uint32_t id)
{
    uint32_t count = 0;
    for (uint32_t i = 1; i < cluster.group_count; i++)
        count += placement_has(&groups[i].members, id);
    return count;
}

static inline uint32_t led_by(uint32_t id)
{
    uint32_t count = 0;
    for (uint32_t i = 1; i < cluster.group_count; i++)
        count += groups[i].leader == id;
    return count;
}

#endif
