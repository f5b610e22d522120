/* Long work costs no election, and a hang still does: three nodes, under Raft and under Paxos. */
#include "node/node_busy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "contract/command.h"
#include "node/kernel/node_internal.h"
#include "protocol/consensus/paxos/paxos.h"
#include "protocol/consensus/raft/raft.h"
#include "service/commands.h"
#include "service/kv/kv.h"
#include "testing/node_testing.h"

enum { NODES = 3, STEP_MS = 10, PULSE_MS = 50, LARGE_BYTES = 24 << 20 /* which may take 750 ms */ };

static struct bench *bench;
static uint32_t leader;
static uint64_t term;
static struct {
    bool stands, pulses, disk_hangs;
} nodes[NODES + 1];

static struct node *node_at(uint32_t id)
{
    return bench_machine(bench, id)->node;
}

static struct member_status status_at(uint32_t id)
{
    struct node_group_status status;
    assert_true(node_group_status(node_at(id), BENCH_GROUP, &status));
    return status.member;
}

static uint32_t follower(uint32_t place)
{
    return (leader + place) % NODES + 1;
}

static void pulse(uint32_t from, uint32_t to)
{
    uint8_t message[HEADER_SIZE];
    node_busy_message(node_at(from), message);
    assert_int_equal(node_receive(node_at(to), from, message, sizeof message), sizeof message);
}

static void step(uint32_t id)
{
    struct machine *machine = bench_machine(bench, id);
    machine_settle(machine);
    if (!nodes[id].disk_hangs)
        machine_disk(machine);
    for (uint32_t to = 1; to <= NODES; to++)
        while (to != id && !nodes[to].stands && bench_carry(bench, id, to))
            continue;
}

/* A node that stands neither takes turns nor sends or reads anything. */
static void pass_ms(int64_t ms)
{
    for (int64_t passed = STEP_MS; passed <= ms; passed += STEP_MS) {
        bench->now_ns += STEP_MS * NS_PER_MS;
        for (uint32_t from = 1; from <= NODES && passed % PULSE_MS == 0; from++)
            for (uint32_t to = 1; to <= NODES && nodes[from].pulses; to++)
                if (to != from && !node_awaits_successor(node_at(from)))
                    pulse(from, to);
        for (uint32_t id = 1; id <= NODES; id++)
            if (!nodes[id].stands)
                step(id);
    }
}

/* The nodes of that set work for so long. */
static void work_ms(uint32_t set, int64_t ms)
{
    int64_t since_ns = bench->now_ns;
    for (uint32_t id = 1; id <= NODES; id++)
        nodes[id].stands |= nodes[id].pulses = (set >> id & 1) != 0;
    pass_ms(ms);
    for (uint32_t id = 1; id <= NODES; id++) {
        if (nodes[id].pulses) {
            node_was_busy(node_at(id), since_ns);
            nodes[id].stands = nodes[id].pulses = false;
        }
    }
}

static void set_value(size_t size)
{
    static uint8_t value[LARGE_BYTES];
    struct buffer *out = node_request_begin(node_at(leader), BENCH_GROUP, false);
    size_t at = command_begin(out, OP_SET, 0, 2);
    assert_true(command_argument(out, span_string("key")) && command_argument(out, span_of(value, size)));
    command_end(out, at);
    node_request_commit(node_at(leader), BENCH_GROUP, false, 1);
    machine_settle(bench_machine(bench, leader));
}

static void assert_same_leader(void)
{
    for (int i = 0; i < 50; i++) {
        pass_ms(STEP_MS);
        for (uint32_t id = 1; id <= NODES; id++) {
            assert_int_equal(status_at(id).orderer, leader);
            assert_int_equal(status_at(id).term, term);
        }
    }
}

static void assert_value_is_set(void)
{
    const struct bench_answer *answer = machine_answer(bench_machine(bench, leader), 1);
    assert_non_null(answer);
    assert_string_equal(answer->text, "+OK\r\n");
}

static int begin(void **state)
{
    memset(nodes, 0, sizeof nodes);
    bench = bench_create(NODES, *state, &kv_service);
    for (uint32_t id = 1; id <= NODES; id++) {
        struct machine *machine = bench_machine(bench, id);
        spec_defaults(&machine->spec.tuning);
        machine->options.seed = 1000 * id;
        assert_int_equal(machine_start(machine, true), 0);
        machine->disk.completes_later = true;
        for (uint32_t other = 1; other < id; other++)
            bench_connect(bench, id, other);
    }
    bench_advance(bench, NS_PER_S);
    leader = status_at(1).orderer;
    term = status_at(1).term;
    assert_int_not_equal(leader, 0);
    return 0;
}

static int end(void **state)
{
    (void)state;
    bench_free(bench);
    return 0;
}

static void any_nodes_may_work_for_seconds(void **state)
{
    (void)state;
    for (uint32_t set = 2; set < 2 << NODES; set += 2) {
        work_ms(set, 2000);
        assert_same_leader();
    }
}

static void work_may_follow_work_before_anything_is_read(void **state)
{
    (void)state;
    for (uint32_t id = 1; id <= NODES; id++) {
        for (int i = 0; i < 2; i++) {
            work_ms(1 << id, 2000);
            machine_turn(bench_machine(bench, id));
            assert_int_equal(status_at(id).orderer, leader);
        }
        assert_same_leader();
    }
}

static void a_write_that_waited_for_the_work_is_no_hang(void **state)
{
    (void)state;
    set_value(1);
    work_ms(1 << leader, 2000);
    assert_same_leader();
    assert_value_is_set();
}

static void a_leader_that_hangs_after_its_work_is_replaced_in_time(void **state)
{
    (void)state;
    work_ms(1 << leader, 2000);
    nodes[leader].stands = true;
    pass_ms(900);
    assert_true(status_at(follower(0)).term > term);
}

static void followers_that_work_again_and_again_still_miss_their_leader(void **state)
{
    (void)state;
    nodes[leader].stands = true;
    for (int i = 0; i < 12; i++) {
        work_ms(1 << follower(0) | 1 << follower(1), 100);
        pass_ms(2 * STEP_MS);
    }
    assert_true(status_at(follower(0)).term > term);
}

static void a_leader_that_works_again_and_again_still_notices_its_disk(void **state)
{
    (void)state;
    nodes[leader].disk_hangs = true;
    set_value(1);
    for (int i = 0; i < 16; i++) {
        work_ms(1 << leader, 100);
        pass_ms(2 * STEP_MS);
        assert_true(i < 7 || status_at(leader).orderer != leader);
    }
    assert_true(status_at(follower(0)).term > term);
    assert_false(node_awaits_successor(node_at(leader)));
}

static void followers_that_work_miss_a_leader_that_is_heard_in_other_groups(void **state)
{
    (void)state;
    nodes[leader].disk_hangs = true;
    set_value(1);
    for (int i = 0; i < 24; i++) {
        for (uint32_t place = 0; place < NODES - 1; place++)
            node_peer_of(node_at(follower(place)), leader)->last_heard_ns = bench->now_ns;
        work_ms(1 << follower(0) | 1 << follower(1), 100);
        pass_ms(2 * STEP_MS);
    }
    assert_true(status_at(follower(0)).term > term);
}

static void a_large_write_gets_the_time_that_its_size_needs(void **state)
{
    (void)state;
    nodes[leader].disk_hangs = true;
    set_value(LARGE_BYTES);
    pass_ms(200);
    assert_same_leader();
    pass_ms(600);
    assert_int_not_equal(status_at(leader).orderer, leader);
}

static void so_does_a_large_message_that_stops_halfway(void **state)
{
    (void)state;
    set_value(LARGE_BYTES);
    for (uint32_t place = 0; place < NODES - 1; place++)
        assert_true(bench_carry(bench, leader, follower(place)));
    nodes[leader].stands = true;
    pass_ms(700);
    assert_int_equal(status_at(follower(0)).orderer, leader);
    pass_ms(900);
    assert_true(status_at(follower(0)).term > term);
}

static void a_message_over_the_bound_of_a_peer_goes_beside_heartbeats(void **state)
{
    (void)state;
    bench_machine(bench, leader)->options.peer_output_bytes_max = LARGE_BYTES / 4;
    bench->now_ns += PULSE_MS * NS_PER_MS;
    machine_turn(bench_machine(bench, leader));
    assert_int_not_equal(node_output(node_at(leader), follower(0)).size, 0);
    set_value(LARGE_BYTES);
    bench->now_ns += PULSE_MS * NS_PER_MS;
    machine_turn(bench_machine(bench, leader));
    assert_int_equal(node_peer_of(node_at(leader), follower(0))->dropped, 0);
    assert_same_leader();
    assert_value_is_set();
}

#define UNDER(test, protocol) {#test " (" #protocol ")", test, begin, end, (void *)(uintptr_t)&protocol##_protocol}
#define UNDER_BOTH(test) UNDER(test, raft), UNDER(test, paxos)

int main(void)
{
    const struct CMUnitTest tests[] = {
        UNDER_BOTH(any_nodes_may_work_for_seconds),
        UNDER_BOTH(work_may_follow_work_before_anything_is_read),
        UNDER_BOTH(a_write_that_waited_for_the_work_is_no_hang),
        UNDER_BOTH(a_leader_that_hangs_after_its_work_is_replaced_in_time),
        UNDER_BOTH(followers_that_work_again_and_again_still_miss_their_leader),
        UNDER_BOTH(a_leader_that_works_again_and_again_still_notices_its_disk),
        UNDER_BOTH(followers_that_work_miss_a_leader_that_is_heard_in_other_groups),
        UNDER_BOTH(a_large_write_gets_the_time_that_its_size_needs),
        UNDER_BOTH(so_does_a_large_message_that_stops_halfway),
        UNDER_BOTH(a_message_over_the_bound_of_a_peer_goes_beside_heartbeats),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
