/* For tests: the fronts of three whole nodes, in simulated time. */
#ifndef LOCKSTEP_FRONT_NODES_TEST_H
#define LOCKSTEP_FRONT_NODES_TEST_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "front/resp/core/front_check.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "node/node_copy.h"
#include "testing/node_testing.h"
#include "protocol/registry.h"

enum { NODES = 3 };

static struct bench *bench;
static struct heap *heap;
static struct front *fronts[NODES + 1]; /* by node */

/* True: it has handed something to its node. */
static bool turn_and_check(struct front *front)
{
    bool handed_in = front_turn(front, bench->now_ns, bench->now_ns);
    const char *broken = front_check(front);
    if (broken != NULL)
        fail_msg("%s", broken);
    return handed_in;
}

static void pass(int64_t ms)
{
    for (; ms >= 0; ms -= 10) {
        for (int quiet = 0; quiet < 2; quiet++) {
            bench_settle(bench);
            for (int id = 1; id <= NODES; id++)
                if (fronts[id] != NULL && turn_and_check(fronts[id]))
                    quiet = -1;
        }
        if (ms > 0)
            bench_advance(bench, 10 * NS_PER_MS);
    }
}

static struct connection *connect_to(uint32_t id)
{
    return front_accept(fronts[id], "10.0.0.1:5", "10.0.0.2:6379", NULL);
}

/* Commands are separated by semicolons, and sent at once. */
static void send_to(struct connection *connection, const char *commands)
{
    for (const char *at = commands; *at != '\0'; at++)
        front_receive(connection->front, connection, (const uint8_t *)(*at == ';' ? "\n" : at), 1);
    front_receive(connection->front, connection, (const uint8_t *)"\n", 1);
}

/* `pattern` is a glob over the output, in which a space stands for the end of a line. */
static void hears_at(struct connection *connection, const char *pattern, int line)
{
    char text[8192] = "";
    struct span output = connection_output(connection);
    assert_true(output.size < sizeof text);
    for (size_t at = 0, size = 0; at + 2 < output.size; at++)
        if (output.data[at] != '\r')
            text[size++] = (char)(output.data[at] == '\n' ? ' ' : output.data[at]);
    connection_output_sent(connection, output.size);
    if (!front_glob(span_string(pattern), span_string(text)))
        fail_msg("line %d: heard '%s'", line, text);
}

#define hears(connection, pattern) hears_at(connection, pattern, __LINE__)
#define ask(connection, commands, pattern) (send_to(connection, commands), pass(100), hears(connection, pattern))

static void start(uint32_t id, bool init)
{
    struct machine *machine = bench_machine(bench, id);
    machine->spec.group = 0;
    assert_int_equal(machine_start(machine, init), 0);
    struct front_options options;
    front_options_default(&options);
    options.users_patience_ns = 2 * NS_PER_S;
    options.now_ns = bench->now_ns;
    fronts[id] = front_create(heap, machine->node, &options);
}

static void stop(uint32_t id)
{
    front_destroy(fronts[id]);
    fronts[id] = NULL;
    machine_stop(bench_machine(bench, id));
}

static void join_third(void)
{
    bench_connect(bench, 1, 3);
    bench_connect(bench, 2, 3);
    pass(2000);
}

static inline void start_all(void)
{
    bench = bench_create(NODES, protocol_find("raft"), &kv_service);
    heap = heap_create_system(16 << 20);
    for (uint32_t id = 1; id <= NODES; id++)
        start(id, true);
    bench_connect(bench, 1, 2);
    join_third();
}

/* The followers learn of a commit a moment after the leader, and the nodes make entries of their own at any time. */
static bool copies_are_level(void)
{
    uint64_t indexes[NODES] = {0};
    for (uint32_t place = 0; place < NODES; place++)
        (void)node_copy_index(bench->machines[place].node, 0, &indexes[place]);
    return indexes[0] == indexes[1] && indexes[0] == indexes[2];
}

static int tear_down(void **state)
{
    (void)state;
    pass(500);
    for (int waits = 0; waits < 20 && !copies_are_level(); waits++)
        pass(10);
    uint64_t digest = node_digest(bench_machine(bench, 1)->node, 0);
    for (uint32_t id = 1; id <= NODES; id++) {
        assert_int_equal(node_digest(bench_machine(bench, id)->node, 0), digest);
        stop(id);
    }
    assert_int_equal(heap_used(heap), 0);
    heap_destroy_system(heap);
    bench_free(bench);
    return 0;
}

#endif
