/* For tests: a cluster with a group of the directory, which moves between its nodes. */
#ifndef LOCKSTEP_NODE_SUCCESSION_SUCCESSION_GROUPS_TESTING_H
#define LOCKSTEP_NODE_SUCCESSION_SUCCESSION_GROUPS_TESTING_H

#include <stdio.h>
#include <stdlib.h>

#include "node/directory/directory.h"
#include "node/node_transfers.h"
#include "node/succession/succession_testing.h"
#include "service/commands.h"
#include "service/directory/kv_groups.h"

enum { CLUSTER = 3, DEFAULT = 0 };
static uint64_t cookie;
static uint32_t group;

static inline void submit(uint32_t id, uint32_t to, uint16_t op, const struct span *words, uint32_t count)
{
    struct buffer *out = node_request_begin(node_at(id), to, false);
    size_t at = command_begin(out, op, 0, count);
    for (uint32_t i = 0; i < count; i++)
        assert_true(command_argument(out, words[i]));
    command_end(out, at);
    node_request_commit(node_at(id), to, false, ++cookie);
}

static inline const char *answer_at(uint32_t id)
{
    bench_settle(bench);
    for (int i = 0; i < 100 && machine_answer(bench_machine(bench, id), cookie) == NULL; i++)
        pass(100);
    assert_non_null(machine_answer(bench_machine(bench, id), cookie));
    return machine_answer(bench_machine(bench, id), cookie)->text;
}

static inline void count_at(uint32_t id)
{
    char expected[32];
    assert_true(node_hosts(node_at(id), group));
    submit(id, group, OP_INCR, (struct span[]){span_string("a:n")}, 1);
    snprintf(expected, sizeof expected, ":%u\r\n", (unsigned)++total);
    assert_string_equal(answer_at(id), expected);
}

/* Of the first so many nodes. */
static inline void create_masking(uint32_t members, uint32_t k)
{
    uint8_t numbers[1 + NODES][4];
    struct span words[5 + NODES] = {span_string("a"), span_string(protocol_name), span_string("kv"), span_string("a:")};
    for (uint32_t i = 0; i <= members; i++) {
        store_u32(numbers[i], i == 0 ? k : i); /* k, and the members */
        words[4 + i] = span_of(numbers[i], 4);
    }
    submit(1, DEFAULT, OP_GROUP_CREATE, words, 5 + members);
    assert_int_not_equal(answer_at(1)[0], '-');
    group++;
    total = 0;
    pass(1000);
    count_at(1);
}

static inline void create(uint32_t members)
{
    create_masking(members, 0);
}

static inline void drop(void)
{
    submit(1, DEFAULT, OP_GROUP_DROP, (struct span[]){span_string("a")}, 1);
    assert_int_not_equal(answer_at(1)[0], '-');
}

static inline void found_cluster(uint32_t size)
{
    prepare(size);
    for (struct machine *machine = bench->machines; machine < bench->machines + NODES; machine++) {
        machine->spec.group = group = DEFAULT;
        machine->spec.service = &kv_groups_service;
        machine->options.groups_max = 2;
        machine->options.allow_ablations = true;
    }
    found();
}

static inline int set_up_cluster(void **state)
{
    (void)state;
    found_cluster(CLUSTER);
    return 0;
}

/* `members`, here and below, are their digits: "13". */
static inline void plan(uint32_t at, const char *members)
{
    struct member_plan next = {.group = group};
    while (*members != '\0')
        next.members[next.member_count++] = (uint32_t)(*members++ - '0');
    if (!node_plan(node_at(at), &next, ++cookie, why))
        fail_msg("%s", why);
    assert_string_equal(answer_at(at), "+OK\r\n");
}

static inline bool is_only_at(const char *members)
{
    bool only = true;
    for (uint32_t id = 1; id <= CLUSTER; id++) {
        struct node_group_status status;
        if (node_begins_anew(node_at(id))) {
            machine_stop(bench_machine(bench, id));
            start(id, false);
        }
        if (node_failure(node_at(id)) != NULL)
            fail_msg("%s", node_failure(node_at(id)));
        node_let_go(node_at(id), group);
        bool hosts = node_group_status(node_at(id), group, &status);
        only &= strchr(members, (int)('0' + id)) != NULL ? hosts && status.member.voter : !hosts;
    }
    return only;
}

static inline void comes_to(const char *members)
{
    for (int i = 0; i < 200 && !is_only_at(members); i++)
        pass(100);
    assert_true(is_only_at(members));
    while (*members != '\0')
        count_at((uint32_t)(*members++ - '0'));
}

static inline void move(uint32_t at, const char *members)
{
    plan(at, members);
    comes_to(members);
}

/* Returns when it has ended. */
static inline void transfer(struct transfer_request request)
{
    if (!node_transfer_begin(node_at(1), &request, ++cookie, why))
        fail_msg("%s", why);
    assert_int_equal(answer_at(1)[0], '+');
    pass(1000);
    assert_int_equal(node_directory(node_at(1))->transfer_count, 0);
}

static inline void restart_without(uint32_t id, const char *files)
{
    machine_stop(bench_machine(bench, id));
    lose_files(id, files);
    start(id, false);
}

#endif
