/* A cluster of three with one shard, for the tests of how the heir of a split gets its state. */
#ifndef LOCKSTEP_NODE_SUCCESSION_HEIR_TESTING_H
#define LOCKSTEP_NODE_SUCCESSION_HEIR_TESTING_H

#include "node/node_balance.h"
#include "node/shard/shard_rules.h"
#include "node/succession/succession_testing.h"
#include "service/commands.h"
#include "service/directory/kv_groups.h"
#include "testing/copy_split_testing.h"

enum { CLUSTER = 3, DEFAULT = 0, PARENT = 1, HEIR = 2, HEIR_SLOT = 8192 }; /* "a" is above that slot, and "b" below */
enum { PADDING = 2 }; /* so many entries that node 3 cannot catch up from the log */
static uint64_t cookie;

/* Nothing if no answer comes. */
static inline const char *increment(uint32_t id, uint32_t group, const char *key)
{
    assert_true(node_reach_group(node_at(id), group));
    struct buffer *out = node_request_begin(node_at(id), group, false);
    size_t at = command_begin(out, OP_INCR, 0, 1);
    assert_true(command_argument(out, span_string(key)));
    command_end(out, at);
    node_request_commit(node_at(id), group, false, ++cookie);
    pass(1000);
    const struct bench_answer *answer = machine_answer(bench_machine(bench, id), cookie);
    return answer != NULL ? answer->text : "";
}

static inline void split(uint32_t parent, uint32_t slot)
{
    assert_true(copy_split(node_at(1), parent, slot, ++cookie));
}

static inline void found_without_roster(const char *const *rules)
{
    prepare(CLUSTER);
    for (struct machine *machine = bench->machines; machine < bench->machines + NODES; machine++) {
        machine->spec.group = DEFAULT;
        machine->spec.service = &kv_groups_service;
        machine->spec.rules_off = rules;
        machine->options.groups_max = HEIR + 1;
        machine->options.allow_ablations = true;
    }
    found();
}

static inline void found_cluster(const char *const *rules)
{
    found_without_roster(rules);
    const struct member_plan led_by_1 = {.group = DEFAULT, .k = PLAN_K_KEPT, MEMBERS(1, 2, 3), .first = 1};
    assert_true(node_plan(node_at(1), &led_by_1, ++cookie, why));
    pass(1000);
}

/* One shard has all keys, and node 1 leads it. */
static inline void found_shard(const char *const *rules)
{
    found_cluster(rules);
    split(DEFAULT, 0);
    pass(2000);
}

static inline void pause_balancer(void)
{
    static const uint8_t off[8];
    struct buffer list = {.heap = node_at(1)->heap};
    assert_true(goal_append(&list, (struct goal_entry){GOAL_SETTING, BALANCE_AUTOMATIC, span_of(off, sizeof off)}));
    assert_true(goals_command(node_request_begin(node_at(1), DEFAULT, false), buffer_span(&list)));
    node_request_commit(node_at(1), DEFAULT, false, ++cookie);
    buffer_free(&list);
}

#endif
