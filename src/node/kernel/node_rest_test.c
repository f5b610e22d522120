/* Idle groups rest: three nodes with groups beside the first, under Raft and under Paxos. */
#include "testing/node_testing.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "contract/command.h"
#include "node/kernel/node_internal.h"
#include "node/kernel/node_pressure.h"
#include "protocol/consensus/raft/raft.h"
#include "service/commands.h"

enum { NODES = 3, GROUPS = 3 };
#define CALM_NS (3 * NS_PER_S) /* after which a round of markers has followed the last write, too */

static struct {
    struct bench *bench;
    const char *protocol;
    uint64_t cookie;
    uint64_t messages[GROUPS + 1];
    uint32_t silent;     /* a node of which nothing arrives */
    uint32_t rests_lost; /* so many more are */
} run;

static bool watch(struct bench *bench, const struct header *header)
{
    (void)bench;
    run.messages[header->group]++;
    if (header->kind == HEADER_NODE && header->type == NODE_REST && run.rests_lost > 0)
        return run.rests_lost--, true;
    return header->sender == run.silent;
}

static struct node *node_at(uint32_t id)
{
    return bench_machine(run.bench, id)->node;
}

static struct node_group_status status_at(uint32_t id, uint32_t group)
{
    struct node_group_status status;
    assert_true(node_group_status(node_at(id), group, &status));
    return status;
}

static uint32_t leader_of(uint32_t group)
{
    return status_at(run.silent == 1 || node_at(1) == NULL ? 2 : 1, group).member.orderer;
}

static void ask(uint32_t id, uint32_t group, uint16_t op, const struct span *words, uint32_t count)
{
    struct buffer *out = node_request_begin(node_at(id), group, op == OP_GET);
    size_t at = command_begin(out, op, 0, count);
    for (uint32_t i = 0; i < count; i++)
        command_argument(out, words[i]);
    command_end(out, at);
    node_request_commit(node_at(id), group, op == OP_GET, ++run.cookie);
    bench_settle(run.bench);
}

static void set(uint32_t id, uint32_t group, const char *value)
{
    ask(id, group, OP_SET, (struct span[]){span_string("key"), span_string(value)}, 2);
}

static void assert_answered(uint32_t id, const char *text)
{
    const struct bench_answer *answer = machine_answer(bench_machine(run.bench, id), run.cookie);
    assert_non_null(answer);
    assert_string_equal(answer->text, text);
}

static void assert_all_rest(void)
{
    bench_advance(run.bench, CALM_NS);
    memset(run.messages, 0, sizeof run.messages);
    bench_advance(run.bench, 5 * NS_PER_S);
    assert_true(run.messages[0] > 0);
    for (uint32_t group = 1; group <= GROUPS; group++) {
        assert_int_equal(run.messages[group], 0);
        for (uint32_t id = 1; id <= NODES; id++)
            assert_true(node_at(id) == NULL || status_at(id, group).rests);
    }
}

static void start(uint32_t id, bool init)
{
    assert_int_equal(machine_start(bench_machine(run.bench, id), init), 0);
    for (uint32_t other = 1; other <= NODES; other++)
        if (other != id && node_at(other) != NULL)
            bench_connect(run.bench, id, other);
}

static int begin(void **state)
{
    memset(&run, 0, sizeof run);
    run.protocol = *state;
    run.bench = bench_create(NODES, &raft_protocol, &kv_groups_service);
    run.bench->lose = watch;
    for (uint32_t id = 1; id <= NODES; id++) {
        struct machine *machine = bench_machine(run.bench, id);
        machine->spec.group = 0;
        machine->spec.name = "default";
        machine->spec.tuning.log_entries_max = 256;
        machine->options.groups_max = GROUPS;
        machine->options.seed = 1000 * id;
        machine->options.wal_segment_bytes = 1 << 20;
        start(id, true);
    }
    bench_advance(run.bench, NS_PER_S);
    uint8_t numbers[4][4] = {{1}, {1}, {2}, {3}}; /* k, and the members */
    for (char name[2] = "a"; name[0] < 'a' + GROUPS; name[0]++) {
        struct span words[8] = {span_string(name), span_string(run.protocol), span_string("kv"), span_string(name)};
        for (int i = 0; i < 4; i++)
            words[4 + i] = span_of(numbers[i], 4);
        ask(1, 0, OP_GROUP_CREATE, words, 8);
    }
    assert_all_rest();
    return 0;
}

static int end(void **state)
{
    (void)state;
    bench_free(run.bench);
    return 0;
}

static void a_request_at_any_node_is_answered_at_once_and_without_an_election(void **state)
{
    (void)state;
    uint64_t term = status_at(1, 1).member.term;
    for (uint32_t id = 1; id <= NODES; id++) {
        set(id, 1, (char[]){(char)('0' + id), 0});
        assert_answered(id, "+OK\r\n");
        assert_all_rest();
        ask(id % NODES + 1, 1, OP_GET, (struct span[]){span_string("key")}, 1);
        assert_answered(id % NODES + 1, (char[]){'$', '1', '\r', '\n', (char)('0' + id), '\r', '\n', 0});
        assert_all_rest();
    }
    assert_int_equal(status_at(1, 1).member.term, term);
}

static void reads_of_one_group_wake_no_other(void **state)
{
    (void)state;
    for (int i = 0; i < 100; i++) {
        ask(1, 1, OP_GET, (struct span[]){span_string("key")}, 1);
        bench_advance(run.bench, 30 * NS_PER_MS);
    }
    assert_true(run.messages[1] > 0);
    assert_int_equal(run.messages[2] + run.messages[3], 0);
}

static void back_pressure_wakes_none(void **state)
{
    (void)state;
    set(1, 1, "x");
    assert_all_rest();
    for (uint32_t id = 1; id <= NODES; id++) {
        struct node *node = node_at(id);
        node->log_excess_bytes = node->options->wal_segment_bytes; /* as a turn measures it before the patrol */
        assert_true(member_held_from(node_member_of(node, 1)) != 0);
        uint64_t steps = node->counters.steps, patrolled = node->patrolled;
        node->patrol_ns = node->now_ns;
        node_rest_turn(node);
        assert_true(node->patrolled > patrolled + GROUPS);
        assert_int_equal(node->resting_count, GROUPS);
        assert_int_equal(node->counters.steps, steps);
    }
}

static void the_word_may_be_lost(void **state)
{
    (void)state;
    uint64_t term = status_at(1, 1).member.term;
    for (uint32_t lost = 1; lost <= 4; lost++) {
        run.rests_lost = lost;
        ask(leader_of(1), 1, OP_GET, (struct span[]){span_string("key")}, 1);
        assert_all_rest();
        assert_int_equal(run.rests_lost, 0);
        if (lost == 1) /* one alone elects nobody */
            assert_int_equal(status_at(1, 1).member.term, term);
    }
}

static void a_leader_that_dies_is_replaced_and_filled_when_it_is_back(void **state)
{
    (void)state;
    uint32_t dead = leader_of(1), other = dead % NODES + 1;
    machine_stop(bench_machine(run.bench, dead));
    for (uint32_t id = 1; id <= NODES; id++)
        if (id != dead)
            node_peer_lost(node_at(id), dead);
    bench_advance(run.bench, 100 * NS_PER_MS);
    assert_true(leader_of(1) != 0 && leader_of(1) != dead);
    set(other, 1, "x");
    assert_answered(other, "+OK\r\n");
    assert_all_rest();
    start(dead, false);
    assert_all_rest();
    assert_int_equal(node_digest(node_at(dead), 1), node_digest(node_at(other), 1));
}

static void a_leader_that_falls_silent_is_replaced_unasked(void **state)
{
    (void)state;
    uint32_t silent = run.silent = leader_of(1), other = silent % NODES + 1;
    bench_advance(run.bench, 2 * NS_PER_S);
    assert_true(leader_of(1) != 0 && leader_of(1) != silent);
    set(other, 1, "x");
    assert_answered(other, "+OK\r\n");
    run.silent = 0;
    assert_all_rest();
    assert_int_equal(node_digest(node_at(silent), 1), node_digest(node_at(other), 1));
}

static void a_request_waits_for_a_silent_leader_no_longer_than_without_a_rest(void **state)
{
    (void)state;
    run.silent = leader_of(1);
    uint32_t other = run.silent % NODES + 1;
    set(other, 1, "x");
    bench_advance(run.bench, 2 * node_spec(node_at(other), 1)->tuning.election_timeout_ns);
    assert_answered(other, "+OK\r\n");
}

static void a_key_expires_on_time(void **state)
{
    (void)state;
    ask(1, 1, OP_SET, (struct span[]){span_string("key"), span_string("x"), span_string("PX"), span_string("20000")},
        4);
    assert_all_rest();
    bench_advance(run.bench, 20 * NS_PER_S - CALM_NS - 5 * NS_PER_S - 100 * NS_PER_MS);
    assert_int_equal(status_at(2, 1).items, 1);
    bench_advance(run.bench, 300 * NS_PER_MS);
    assert_int_equal(status_at(2, 1).items, 0);
    assert_all_rest();
}

static void a_follower_writes_a_checkpoint_and_keeps_its_leader(void **state)
{
    (void)state;
    set(1, 1, "x");
    assert_all_rest();
    uint32_t leader = leader_of(1), follower = leader % NODES + 1;
    node_checkpoint_ask(node_at(follower), 1);
    for (int i = 0; i < 100; i++) {
        bench_advance(run.bench, 10 * NS_PER_MS);
        assert_int_equal(status_at(follower, 1).member.orderer, leader);
    }
    assert_int_equal(status_at(follower, 1).checkpoint_index, status_at(follower, 1).state_index);
    assert_all_rest();
}

static void a_group_is_dropped_while_it_rests(void **state)
{
    (void)state;
    ask(1, 0, OP_GROUP_DROP, (struct span[]){span_string("b")}, 1);
    bench_advance(run.bench, CALM_NS);
    assert_false(node_hosts(node_at(1), 2));
    assert_int_equal(node_at(1)->resting_count, GROUPS - 1);
    set(1, 3, "x");
    assert_answered(1, "+OK\r\n");
}

static void groups_rest_while_the_level_is_held_and_wake_when_it_rises(void **state)
{
    (void)state;
    for (uint32_t id = 1; id <= NODES; id++) {
        bench_machine(run.bench, id)->options.holds_level = true;
        for (uint32_t group = 0; group <= GROUPS; group++)
            node_member_of(node_at(id), group)->sessions.level = LEVEL_NEWEST - 1;
    }
    set(1, 1, "x");
    assert_all_rest();
    node_level_ask(node_at(1));
    assert_all_rest();
    for (uint32_t group = 0; group <= GROUPS; group++)
        assert_int_equal(member_level(node_member_of(node_at(1), group)), LEVEL_NEWEST);
}

#define UNDER(test, protocol) {#test " (" protocol ")", test, begin, end, (void *)(uintptr_t)protocol}
#define UNDER_BOTH(test) UNDER(test, "raft"), UNDER(test, "paxos")

int main(void)
{
    const struct CMUnitTest tests[] = {
        UNDER_BOTH(a_request_at_any_node_is_answered_at_once_and_without_an_election),
        UNDER_BOTH(reads_of_one_group_wake_no_other),
        UNDER_BOTH(back_pressure_wakes_none),
        UNDER_BOTH(the_word_may_be_lost),
        UNDER_BOTH(a_leader_that_dies_is_replaced_and_filled_when_it_is_back),
        UNDER_BOTH(a_leader_that_falls_silent_is_replaced_unasked),
        UNDER_BOTH(a_request_waits_for_a_silent_leader_no_longer_than_without_a_rest),
        UNDER_BOTH(a_key_expires_on_time),
        UNDER_BOTH(a_follower_writes_a_checkpoint_and_keeps_its_leader),
        UNDER_BOTH(a_group_is_dropped_while_it_rests),
        UNDER_BOTH(groups_rest_while_the_level_is_held_and_wake_when_it_rises),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
