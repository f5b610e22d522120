/* One node without peers: requests that wait through an outage, among others that fail. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/random.h"
#include "base/test_seed.h"
#include "base/time.h"
#include "node/kernel/node_state.h"
#include "node/node_rules.h"
#include "testing/node_testing.h"

enum { PATIENT = 1 << 20 };                    /* a cookie with this bit belongs to a client that waits */
static const int64_t OUTAGE_NS = 6 * NS_PER_S; /* longer than the request timeout */
static bool clients_gone;

static bool waits(void *context, uint64_t cookie)
{
    (void)context;
    return (cookie & PATIENT) != 0 && !clients_gone;
}

static struct machine *start(enum puppet_manner updates)
{
    struct machine *machine = bench_machine(bench_create(1, &puppet_protocol, &tally_service), 1);
    assert_int_equal(machine_start(machine, true), 0);
    struct node_door door = machine_door(machine);
    door.waits = waits;
    node_set_door(machine->node, &door);
    machine_settle(machine);
    machine_puppet(machine)->updates = updates;
    clients_gone = false;
    return machine;
}

static void end_outage(struct machine *machine)
{
    machine_puppet(machine)->updates = machine_puppet(machine)->reads = PUPPET_TAKE;
    bench_advance(machine->bench, OUTAGE_NS);
}

static enum answer_kind kind_of(const struct machine *machine, uint64_t cookie)
{
    assert_non_null(machine_answer(machine, cookie));
    return machine_answer(machine, cookie)->kind;
}

/* Four requests in one batch, of which the first and the last are patient. Returns the sum of those that executed. */
static int64_t run_mixed_batch(enum puppet_manner manner, enum answer_kind failure, const char *const *rules_off)
{
    struct machine *machine = start(manner);
    machine->spec.rules_off = rules_off;
    machine_request(machine, false, TALLY_ADD, 1, PATIENT | 1);
    machine_request(machine, false, TALLY_ADD, 10, 2);
    machine_request(machine, false, TALLY_ADD, 100, 3);
    machine_request(machine, false, TALLY_ADD, 1000, PATIENT | 4);
    bench_advance(machine->bench, OUTAGE_NS);
    assert_int_equal(machine->answer_count, 2);
    assert_int_equal(kind_of(machine, 2), failure);
    assert_int_equal(kind_of(machine, 3), failure);
    end_outage(machine);
    assert_int_equal(kind_of(machine, PATIENT | 1), ANSWER_VALUE);
    assert_int_equal(kind_of(machine, PATIENT | 4), ANSWER_VALUE);
    assert_int_equal(node_counters(machine->node)->gaps_skipped, 0);
    int64_t total = machine_tally(machine)->total;
    bench_free(machine->bench);
    return total;
}

static void failed_requests_do_not_execute_with_patient_ones(void **state)
{
    (void)state;
    assert_int_equal(run_mixed_batch(PUPPET_AGAIN, ANSWER_REFUSED, NULL), 1001);
    assert_int_equal(run_mixed_batch(PUPPET_KEEP, ANSWER_INDETERMINATE, NULL), 1001);
    assert_int_equal(run_mixed_batch(PUPPET_AGAIN, ANSWER_REFUSED, RULE_LIST(ABLATION_FAILED_KEPT)), 1111);
}

/* The node's own command stands for a warning not to serve the blocked clients of a dead node. */
static void a_preface_stays_while_any_command_of_its_batch_waits(void **state)
{
    (void)state;
    struct machine *machine = start(PUPPET_AGAIN);
    machine_request(machine, false, TALLY_ADD, 1, NODE_COOKIE_OWN);
    machine_request(machine, false, TALLY_ADD, 10, 2);
    machine_request(machine, false, TALLY_ADD, 100, PATIENT | 3);
    machine_settle(machine);
    machine_request(machine, false, TALLY_ADD, 1000, NODE_COOKIE_OWN);
    machine_request(machine, false, TALLY_ADD, 10000, 4);
    bench_advance(machine->bench, OUTAGE_NS);
    end_outage(machine);
    assert_int_equal(machine_tally(machine)->total, 101);
    bench_free(machine->bench);
}

static void a_long_outage_does_not_fill_the_window(void **state)
{
    (void)state;
    struct machine *machine = start(PUPPET_KEEP);
    machine_request(machine, false, TALLY_ADD, 1, PATIENT | 1);
    machine_settle(machine);
    machine_puppet(machine)->updates = PUPPET_AGAIN;
    for (uint64_t cookie = 2; cookie < 4 * BENCH_WINDOW; cookie++) {
        assert_true(node_request_room(machine->node, BENCH_GROUP, false));
        machine_request(machine, false, TALLY_ADD, cookie % 10 == 0 ? 1 : 100,
                        cookie % 10 == 0 ? PATIENT | cookie : cookie);
        bench_advance(machine->bench, NS_PER_S);
    }
    bench_advance(machine->bench, OUTAGE_NS);
    end_outage(machine);
    assert_int_equal(machine_tally(machine)->total, 1 + (4 * BENCH_WINDOW - 1) / 10);
    bench_free(machine->bench);
}

/* A leader takes them all and commits none, so their numbers cannot be taken back. */
static void patience_ends_before_failed_requests_fill_the_window(void **state)
{
    (void)state;
    struct machine *machine = start(PUPPET_KEEP);
    machine_request(machine, false, TALLY_ADD, 1, PATIENT | 1);
    for (uint64_t cookie = 2; cookie < 2 * BENCH_WINDOW; cookie++) {
        assert_true(node_request_room(machine->node, BENCH_GROUP, false));
        machine_request(machine, false, TALLY_ADD, 1, cookie);
        bench_advance(machine->bench, OUTAGE_NS);
    }
    assert_int_equal(kind_of(machine, PATIENT | 1), ANSWER_INDETERMINATE);
    bench_free(machine->bench);
}

static void a_request_is_dropped_when_its_client_gives_up(void **state)
{
    (void)state;
    struct machine *machine = start(PUPPET_AGAIN);
    machine_puppet(machine)->reads = PUPPET_AGAIN;
    machine_request(machine, false, TALLY_ADD, 1, PATIENT | 1);
    machine_request(machine, true, TALLY_GET, 0, PATIENT | 2);
    bench_advance(machine->bench, OUTAGE_NS);
    assert_int_equal(machine->answer_count, 0);
    clients_gone = true;
    bench_advance(machine->bench, 100 * NS_PER_MS);
    assert_int_equal(kind_of(machine, PATIENT | 1), ANSWER_REFUSED);
    assert_int_equal(kind_of(machine, PATIENT | 2), ANSWER_REFUSED);
    end_outage(machine);
    assert_int_equal(machine_tally(machine)->total, 0);
    bench_free(machine->bench);
}

/* Each request adds a bit of its own, so the total tells which were executed. */
static void run_at_random(struct random *dice)
{
    enum { REQUESTS = 40 };
    struct machine *machine = start(PUPPET_AGAIN);
    uint64_t cookies[REQUESTS];
    for (uint32_t count = 0; count < REQUESTS;) {
        const enum puppet_manner manners[] = {PUPPET_AGAIN, PUPPET_AGAIN, PUPPET_AGAIN, PUPPET_KEEP, PUPPET_TAKE};
        machine_puppet(machine)->updates = manners[random_between(dice, 0, 4)];
        for (int64_t i = random_between(dice, 0, 3);
             i > 0 && count < REQUESTS && node_request_room(machine->node, BENCH_GROUP, false); i--, count++) {
            cookies[count] = (count + 1) | (random_between(dice, 0, 2) == 0 ? PATIENT : 0);
            machine_request(machine, false, TALLY_ADD, INT64_C(1) << count, cookies[count]);
        }
        bench_advance(machine->bench, random_between(dice, 0, 4 * NS_PER_S));
    }
    end_outage(machine);
    end_outage(machine);
    int64_t total = machine_tally(machine)->total;
    for (uint32_t i = 0; i < REQUESTS; i++) {
        enum answer_kind kind = kind_of(machine, cookies[i]);
        if (kind != ANSWER_INDETERMINATE)
            assert_int_equal(total >> i & 1, kind == ANSWER_VALUE);
    }
    bench_free(machine->bench);
}

static void replies_tell_what_was_executed(void **state)
{
    (void)state;
    struct random dice;
    random_seed(&dice, test_seed("node_overdue_test"));
    for (int run = 0; run < 50; run++)
        run_at_random(&dice);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(failed_requests_do_not_execute_with_patient_ones),
        cmocka_unit_test(a_preface_stays_while_any_command_of_its_batch_waits),
        cmocka_unit_test(a_long_outage_does_not_fill_the_window),
        cmocka_unit_test(patience_ends_before_failed_requests_fill_the_window),
        cmocka_unit_test(a_request_is_dropped_when_its_client_gives_up),
        cmocka_unit_test(replies_tell_what_was_executed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
