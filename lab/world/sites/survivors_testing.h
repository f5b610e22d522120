/* For tests of recoveries: the disks of a deposed leader and of a node that has followed its successor. The deposed one
 * is cut off and paused, and takes more writes when it runs again, so its log is the longer and ends later. */
#ifndef LOCKSTEP_HOST_WORLD_SITES_SURVIVORS_TESTING_H
#define LOCKSTEP_HOST_WORLD_SITES_SURVIVORS_TESTING_H

#include "lab/world/sites/survivors.h"
#include "lab/world/world_sites_testing.h"
#include "service/commands.h"
#include "service/directory/kv_groups.h"

enum { DEPOSED = 1, DOOR = NODE_DOORS_MAX - 1, STALE_WRITES = 20 };

static uint32_t acknowledged;
static void (*judge_survivors)(const struct survivors *survivors);

static void answered(void *context, uint64_t cookie, const struct answer *answer)
{
    (void)context, (void)cookie;
    acknowledged += span_equal(answer->bytes, span_string("+OK\r\n"));
}

static void write_key(struct process *process, const char *key)
{
    node_set_door(process->node, &(struct node_door){.number = DOOR, .answer = answered});
    struct buffer *out = node_request_begin(process->node, WORLD_GROUP, false);
    assert_true(access_compose(out, OP_SET, (struct span[]){span_string(key), span_string("1")}, 2));
    node_request_commit(process->node, WORLD_GROUP, false, (uint64_t)DOOR << NODE_DOOR_SHIFT);
    process_wake(process, process->world->now_ns);
}

static bool revival_has_key(const struct survivors *survivors, struct revival *revival, const char *key)
{
    struct buffer command = {.heap = survivors->heap}, reply = {.heap = survivors->heap};
    assert_true(access_compose(&command, OP_EXISTS, (struct span[]){span_string(key)}, 1));
    assert_true(revival_read(revival, buffer_span(&command), &reply));
    return span_equal(buffer_span(&reply), span_string(":1\r\n"));
}

static void recover(struct world *world)
{
    struct survivors survivors;
    survivors_open(&survivors, world, place_set_below(2));
    assert_int_equal(survivors.salvage.count, 2);
    const struct salvaged_copy *deposed = &survivors.salvage.list[0], *other = &survivors.salvage.list[1];
    assert_true(revival_has_key(&survivors, deposed->revival, "stale"));
    assert_true(deposed->status.index > other->status.index && deposed->status.time_ns > other->status.time_ns);
    judge_survivors(&survivors);
    survivors_close(&survivors);
}

static void rings(void *context, struct world *world, uint64_t second)
{
    struct process *deposed = &world->processes[DEPOSED - 1];
    if (second == 1) {
        assert_int_equal(world_orderer(world), DEPOSED);
        world_do(world, &(struct plan_item){.kind = PLAN_CUT, .set = 1, .amount = 3, .duration_ns = PLAN_FOREVER});
        world_do(world, &(struct plan_item){.kind = PLAN_PAUSE, .node = DEPOSED, .duration_ns = 3 * NS_PER_S + 1});
    } else if (second == 3) {
        write_key(&world->processes[1], "acknowledged");
    } else if (second == 4) {
        assert_int_equal(acknowledged, 1);
        for (uint32_t i = 0; i < STALE_WRITES; i++)
            write_key(deposed, "stale");
    } else if (second == 5) {
        recover(world);
        *(bool *)context = true;
        world_stop(world);
    }
    world_alarm(world, world->now_ns + NS_PER_S, second + 1);
}

/* Calls `judge` once for each protocol. The successor has acknowledged the key "acknowledged". */
static void with_deposed_leader(void (*judge)(const struct survivors *survivors))
{
    static const char *const protocols[] = {"raft", "paxos"};
    judge_survivors = judge;
    for (size_t i = 0; i < sizeof protocols / sizeof protocols[0]; i++) {
        struct world_options options = sites_calm();
        struct world_result result;
        struct world *world;
        bool has_recovered = false;
        options.protocol = protocol_find(protocols[i]);
        options.service = &kv_groups_service;
        options.node_count = 3;
        options.groups_max = 1;
        options.alarm = (struct world_alarm){&has_recovered, rings};
        acknowledged = 0;
        size_t size = world_region_size(&options);
        void *region = sites_map(NULL, 0, size);
        world_run(region, size, &options, &result, &world);
        munmap(region, size);
        assert_false(result.violated);
        assert_true(has_recovered);
    }
}

#endif
