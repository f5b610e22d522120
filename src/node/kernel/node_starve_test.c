/* A member whose service finds its heap full. */
#include "testing/node_testing.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/heap_system.h"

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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_it_stops_for_an_update_but_not_for_a_read)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
