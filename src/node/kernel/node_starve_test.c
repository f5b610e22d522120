/* A member whose service finds its heap full. */
#include "testing/node_testing.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "base/time.h"
#include "protocol/consensus/raft/raft.h"
#include "service/commands.h"
#include "service/kv/kv.h"

/* TALLY_SAY asks for more than there is. */
static void deliver_greedily(void *self, const struct delivery *delivery, struct service_out *out)
{
    struct tally *tally = self;
    if (delivery->command.op == TALLY_SAY)
        assert_null(heap_alloc(tally->heap, heap_size(tally->heap)));
    tally_service.deliver(self, delivery, out);
}

static void test_it_stops_for_an_update_but_not_for_a_read(void **state)
{
    (void)state;
    struct service greedy = tally_service;
    greedy.deliver = deliver_greedily;
    struct bench *bench = bench_create(3, &puppet_protocol, &greedy);
    struct machine *machine = bench_machine(bench, 1);
    machine->options.region_make = heap_create_system;
    machine->options.region_free = heap_destroy_system;
    assert_int_equal(machine_start(machine, true), 0);
    machine_settle(machine);
    machine_request(machine, true, TALLY_SAY, 1, 1);
    machine_settle(machine);
    assert_non_null(machine_answer(machine, 1));
    machine_request(machine, false, TALLY_ADD, 1, 2);
    machine_settle(machine);
    assert_null(node_failure(machine->node));
    machine_request(machine, false, TALLY_SAY, 1, 3);
    machine_settle(machine);
    assert_non_null(node_failure(machine->node));
    bench_free(bench);
}

static void test_it_stops_when_it_restarts_with_less_memory_than_its_data(void **state)
{
    (void)state;
    struct bench *bench = bench_create(1, &raft_protocol, &kv_service);
    struct machine *machine = bench_machine(bench, 1);
    machine->spec.tuning.service_heap_bytes = 32 << 20;
    assert_int_equal(machine_start(machine, true), 0);
    bench_advance(bench, 2 * NS_PER_S);
    for (uint8_t key = 1; key <= 6; key++) {
        struct buffer *out = node_request_begin(machine->node, BENCH_GROUP, false);
        size_t at = command_begin(out, OP_SETRANGE, 0, 3);
        assert_true(command_argument(out, span_of(&key, 1)) && command_argument(out, span_string("900000")) &&
                    command_argument(out, span_string("x")));
        command_end(out, at);
        node_request_commit(machine->node, BENCH_GROUP, false, key);
        bench_advance(bench, 10 * NS_PER_MS);
        assert_non_null(machine_answer(machine, key));
        assert_string_equal(machine_answer(machine, key)->text, ":900001\r\n");
    }
    machine_stop(machine);
    machine->options.memory_bytes = 4 << 20;
    assert_int_equal(machine_start(machine, false), 0);
    for (int step = 0; step < 200 && node_failure(machine->node) == NULL; step++)
        bench_advance(bench, 10 * NS_PER_MS);
    assert_non_null(node_failure(machine->node));
    assert_non_null(strstr(node_failure(machine->node), "this node may use only 4 MiB"));
    bench_free(bench);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_it_stops_for_an_update_but_not_for_a_read),
                                       cmocka_unit_test(test_it_stops_when_it_restarts_with_less_memory_than_its_data)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
