/* Remote calls, message by message. Birrell and Nelson, "Implementing remote procedure calls" (1984), is [BN]; Lee et
 * al., "Implementing linearizability at large scale and low latency" (2015), [RIFL]; Nelson's thesis (1981), [N]. */
#include "lessons/call/remote_call.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "lessons/call/remote_call_member.h"
#include "testing/protocol_driver.h"

enum { REGION_SIZE = 32 << 20 };
#define BIT(number) (1u << (number))

static struct driver driver;
static unsigned lost;               /* bits by type of message */
static uint32_t seen[RPC_MESSAGES]; /* that were about to arrive */
static uint64_t requests[4];

static bool lose(struct driver *own, const struct driver_message *message)
{
    (void)own;
    seen[message->type]++;
    return (lost & BIT(message->type)) != 0;
}

static void ticks(int64_t count)
{
    driver_advance(&driver, count * driver.members[0].spec.tuning.heartbeat_ns);
}

/* Three members, past the first quantum. */
static void begin(unsigned ablations)
{
    static _Alignas(HEAP_ALIGNMENT) uint8_t region[REGION_SIZE];
    lost = 0;
    memset(requests, 0, sizeof requests);
    driver_init(&driver, heap_init(region, sizeof region), &remote_call_protocol, &(struct driver_service){0}, 3,
                ablations * ABLATION_PROTOCOL_FIRST, 1);
    driver.lose = lose;
    ticks(REMOTE_CALL_QUANTUM_TICKS + 3);
    memset(seen, 0, sizeof seen);
}

/* The words of a CALL; without any, CLAIM. */
static uint64_t ask(uint32_t node, const char *words)
{
    uint8_t bytes[256];
    struct span arguments[4];
    uint32_t count = 0;
    for (; *words != '\0'; words += strspn(words, " ")) {
        arguments[count] = span_of(words, strcspn(words, " "));
        words += arguments[count++].size;
    }
    driver_event(&driver, node,
                 driver_update(bytes, sizeof bytes, node, driver_member(&driver, node)->incarnation, ++requests[node],
                               count > 0 ? REMOTE_CALL_OP_CALL : REMOTE_CALL_OP_CLAIM, arguments, count));
    driver_turn(&driver, node, 0);
    assert_true(driver_settle(&driver));
    return requests[node];
}

static void assert_answer(uint32_t node, uint64_t request, const char *beginning)
{
    const struct driver_answer *answer = driver_answer(&driver, node, request);
    assert_null(driver.failed);
    if (answer == NULL || strncmp(answer->text, beginning, strlen(beginning)) != 0)
        fail_msg("expected '%s', and got '%s'", beginning, answer != NULL ? answer->text : "nothing");
}

static const struct remote_member *member(uint32_t node)
{
    return driver_member(&driver, node)->self;
}

static uint32_t locks(uint32_t node)
{
    return remote_program_locks(member(node));
}

static void reboot(uint32_t node)
{
    driver_crash(&driver, node);
    driver_restart(&driver, node, START_RESTARTED);
    assert_true(driver_settle(&driver));
}

/* [BN] simple calls: the result acknowledges the request, and the next call the result. */
static void a_bound_call_takes_two_messages(void **state)
{
    (void)state;
    begin(0);
    assert_answer(1, ask(1, "2 add at-most-once"), ":1");
    assert_answer(1, ask(1, "2 add at-most-once"), ":2");
    ticks(20);
    const uint32_t expected[RPC_MESSAGES] = {[RPC_LOCATE] = 1, [RPC_HERE] = 1, [RPC_REQUEST] = 2, [RPC_RESULT] = 2};
    assert_memory_equal(seen, expected, sizeof seen);
    assert_false(rpc_is_busy(&member(1)->rpc) || rpc_is_busy(&member(2)->rpc));
}

/* [BN] binding: it fails before anything is called. */
static void who_is_not_located_is_sent_nothing(void **state)
{
    (void)state;
    begin(0);
    assert_answer(1, ask(1, "any missing exactly-once"), "UNLOCATED");
    driver_crash(&driver, 2);
    uint64_t call = ask(1, "2 add exactly-once");
    ticks(REMOTE_CALL_PATIENCE_TICKS);
    assert_null(driver_answer(&driver, 1, call));
    ticks(2);
    assert_answer(1, call, "UNLOCATED");
    assert_int_equal(seen[RPC_REQUEST], 0);
}

/* [BN] simple calls: a table of the last call of each activity filters what is sent again. */
static void a_lost_result_is_repeated_and_not_computed_again(void **state)
{
    (void)state;
    static const struct {
        const char *call, *answer;
    } cases[] = {{"2 add at-most-once", ":1"}, {"2 add exactly-once", ":1"}, {"2 add at-least-once", ":3"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        begin(0);
        lost = BIT(RPC_RESULT);
        uint64_t call = ask(1, cases[i].call);
        while (seen[RPC_RESULT] < 2)
            ticks(1);
        lost = 0;
        ticks(1);
        assert_answer(1, call, cases[i].answer);
    }
}

/* [BN] complicated calls: probes tell a slow callee from a dead one, so a call has no upper bound in time. */
static void a_slow_callee_is_waited_for_and_a_dead_one_is_not(void **state)
{
    (void)state;
    begin(0);
    uint64_t call = ask(1, "2 work at-most-once");
    ticks(REMOTE_CALL_WORK_TICKS + 1);
    assert_answer(1, call, ":1");
    assert_int_equal(seen[RPC_REQUEST], 1);
    call = ask(1, "2 work at-most-once");
    driver_crash(&driver, 2);
    ticks(REMOTE_CALL_PATIENCE_TICKS + 2);
    assert_answer(1, call, "INDETERMINATE");
}

/* [BN] binding: a restart of the callee breaks it. [RIFL]: unless the completion record is stored with the effect. */
static void a_new_life_executes_only_what_is_bound_anew(void **state)
{
    (void)state;
    static const struct {
        const char *call, *answer;
        uint64_t total;
    } cases[] = {{"2 add maybe", "INDETERMINATE", 1},
                 {"2 add at-most-once", "INDETERMINATE", 1},
                 {"2 add at-least-once", ":2", 2},
                 {"2 add exactly-once", ":1", 1}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        begin(0);
        lost = BIT(RPC_RESULT);
        uint64_t call = ask(1, cases[i].call);
        lost = 0;
        reboot(2);
        ticks(3);
        assert_answer(1, call, cases[i].answer);
        assert_int_equal(member(2)->books.total, cases[i].total);
    }
}

/* [RIFL] durability of completion records: no answer before them. */
static void nothing_is_answered_before_it_is_stored(void **state)
{
    (void)state;
    begin(0);
    driver.manual_sync = true;
    uint64_t call = ask(1, "2 add exactly-once");
    ticks(3);
    assert_null(driver_answer(&driver, 1, call));
    driver.manual_sync = false;
    driver_crash(&driver, 2);
    driver_restart(&driver, 2, START_RESTARTED);
    assert_int_equal(member(2)->books.total, 0);
    ticks(2);
    assert_answer(1, call, ":1");
    assert_int_equal(member(2)->books.total, 1);
}

/* [RIFL] garbage collection: a record goes when its caller is done with it, here by the next call in its slot. */
static void the_table_grows_with_open_calls_alone(void **state)
{
    (void)state;
    begin(0);
    ask(1, "2 hold exactly-once");
    for (int i = 0; i < 100; i++)
        assert_answer(1, ask(1, "2 add exactly-once"), ":");
    assert_int_equal(member(2)->rpc.peers[0].entry_count, 2);
    assert_true(driver_member(&driver, 2)->checkpoints > 0);
    for (int i = 1; i < REMOTE_CALL_SLOTS; i++)
        ask(1, "2 hold maybe");
    assert_answer(1, ask(1, "2 add maybe"), "BUSY");
}

static void a_promise_outlasts_a_checkpoint_and_its_slot(void **state)
{
    (void)state;
    begin(0);
    assert_answer(1, ask(1, "2 work exactly-once asynchronous"), "+accepted");
    assert_answer(3, ask(3, "2 work exactly-once asynchronous"), "+accepted");
    for (int i = 0; i < REMOTE_CALL_CHECKPOINT_RECORDS; i++)
        ask(1, "2 add exactly-once");
    assert_true(driver_member(&driver, 2)->has_checkpoint);
    reboot(2);
    assert_int_equal(locks(2), 2);
    ticks(REMOTE_CALL_WORK_TICKS + 1);
    reboot(2);
    assert_int_equal(locks(2), 0);
    assert_int_equal(member(2)->books.total, REMOTE_CALL_CHECKPOINT_RECORDS + 2);
}

static void what_a_former_member_has_called_stays(void **state)
{
    (void)state;
    begin(0);
    ask(3, "2 add exactly-once");
    ask(3, "2 work exactly-once asynchronous");
    ask(2, "3 hold at-most-once extermination");
    driver_crash(&driver, 3);
    driver_crash(&driver, 2);
    driver_member(&driver, 2)->spec.member_count = 2;
    driver_restart(&driver, 2, START_RESTARTED);
    ticks(REMOTE_CALL_WORK_TICKS + 2);
    assert_answer(1, ask(1, "2 add exactly-once"), ":3");
    assert_int_equal(member(2)->rpc.call_count, 0);
}

static void at_least_once_turns_to_another_callee(void **state)
{
    (void)state;
    begin(0);
    driver.cut[0][0] = driver.cut[0][2] = true;
    uint64_t call = ask(1, "any work at-least-once");
    assert_int_equal(locks(2), 1);
    driver_crash(&driver, 2);
    driver.cut[0][2] = false;
    ticks(REMOTE_CALL_PATIENCE_TICKS + REMOTE_CALL_WORK_TICKS + 4);
    assert_answer(1, call, ":1");
    assert_int_equal(member(3)->books.total, 1);
}

static void exactly_once_by_reference_is_aborted_by_a_restart(void **state)
{
    (void)state;
    begin(0);
    ask(1, "2 refer at-most-once");
    uint64_t call = ask(1, "ref work exactly-once");
    reboot(2);
    ticks(REMOTE_CALL_WORK_TICKS + 3);
    assert_answer(1, call, "ABORTED");
    assert_int_equal(member(2)->books.total, 0);
}

/* [N] extermination: the log is forced before the call, and is heeded until the callee has answered. */
static void extermination_outlasts_a_second_crash(void **state)
{
    (void)state;
    begin(0);
    driver.manual_sync = true;
    ask(1, "2 hold at-most-once extermination");
    assert_int_equal(locks(2), 0);
    driver.manual_sync = false;
    ticks(1);
    lost = BIT(RPC_KILL);
    reboot(1);
    reboot(1);
    assert_int_equal(locks(2), 1);
    lost = 0;
    ticks(2);
    assert_int_equal(locks(2), 0);
    assert_int_equal(member(1)->rpc.call_count, 0);
}

/* [N] reincarnation: the epoch is told until it is heard, and other strategies are not its matter. */
static void an_epoch_kills_what_asked_for_that(void **state)
{
    (void)state;
    begin(0);
    ask(1, "2 hold maybe reincarnation");
    ask(1, "2 hold maybe");
    lost = BIT(RPC_EPOCH) | BIT(RPC_EPOCH_HEARD);
    reboot(1);
    assert_int_equal(locks(2), 2);
    lost = 0;
    ticks(REMOTE_CALL_QUANTUM_TICKS + 1);
    assert_int_equal(locks(2), 1);
    assert_null(driver.failed);
}

/* [N] gentle reincarnation. ORPH-2 with an owner, ORPH-1 once that has gone. */
static void an_owner_keeps_its_computation_alive(void **state)
{
    (void)state;
    for (unsigned broken = 0; broken < 2; broken++) {
        begin(broken << RPC_OWNER_NOT_SOUGHT);
        ask(1, "2 hold at-most-once gentle");
        ask(3, "");
        reboot(1);
        ticks(3 * REMOTE_CALL_QUANTUM_TICKS);
        assert_int_equal(locks(2), !broken);
        driver_crash(&driver, 3);
        ticks(REMOTE_CALL_QUANTUM_TICKS + 1);
        assert_int_equal(locks(2), 0);
    }
}

/* [N] expiration. ORPH-2 while polls come, ORPH-1 a quantum after the last. */
static void a_quantum_is_renewed_by_polls_alone(void **state)
{
    (void)state;
    for (unsigned broken = 0; broken < 2; broken++) {
        begin(broken << RPC_QUANTUM_NOT_RENEWED);
        ask(1, "2 hold exactly-once expiration");
        ticks(3 * REMOTE_CALL_QUANTUM_TICKS);
        assert_int_equal(locks(2), !broken);
        driver_crash(&driver, 1);
        ticks(REMOTE_CALL_QUANTUM_TICKS - 1);
        assert_int_equal(locks(2), !broken);
        ticks(2);
        assert_int_equal(locks(2), 0);
    }
}

static void assert_bytes(const struct message_type *type, const void *body, const char *hex)
{
    uint8_t bytes[2 * MESSAGE_HEAD_SIZE_MAX];
    char text[2 * sizeof bytes + 1];
    struct span tail;
    size_t size = message_encode(type, body, bytes, &tail);
    assert_true(size <= RPC_HEAD_SIZE_MAX);
    memcpy(bytes + size, tail.data, tail.size);
    for (size_t i = 0; i < size + tail.size; i++)
        snprintf(text + 2 * i, 3, "%02x", bytes[i]);
    assert_string_equal(text, hex);
}

/* Other releases and other machines read these. */
static void the_bytes_are_fixed(void **state)
{
    (void)state;
    const struct rpc_request request = {0x0102, 3, 4, 5, RPC_EXACTLY_ONCE, 6, 7, 8, 9, 1, 0, 1, span_string("fx")};
    assert_bytes(&rpc_message_types[3], &request,
                 "0201000000000000"
                 "0300000000000000"
                 "04000000"
                 "0500000000000000"
                 "03"
                 "06000000"
                 "0700000000000000"
                 "0800000000000000"
                 "0900000000000000"
                 "010001"
                 "020000006678");
    assert_bytes(&rpc_message_types[6], &(struct rpc_result){1, 2, 3, span_string("r")},
                 "0100000000000000"
                 "0200000000000000"
                 "03000000"
                 "0100000072");
    assert_bytes(&rpc_record_types[3], &(struct rpc_completed){1, 2, 3, 4, RPC_KEPT_RESULT, 1, span_string("rc")},
                 "0100000000000000"
                 "0200000000000000"
                 "03000000"
                 "04000000"
                 "02"
                 "01000000"
                 "020000007263");
    uint8_t bytes[RPC_REFERENCE_SIZE];
    const uint8_t expected[RPC_REFERENCE_SIZE] = {2, 1, [8] = 3, [12] = 4, [20] = 5};
    struct rpc_reference read;
    rpc_reference_write(&(struct rpc_reference){0x0102, 3, 4, 5}, bytes);
    assert_memory_equal(bytes, expected, sizeof bytes);
    assert_true(rpc_reference_read(span_of(bytes, sizeof bytes), &read) && read.object == 4);
    assert_false(rpc_reference_read(span_of(bytes, sizeof bytes - 1), &read));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_bound_call_takes_two_messages),
        cmocka_unit_test(who_is_not_located_is_sent_nothing),
        cmocka_unit_test(a_lost_result_is_repeated_and_not_computed_again),
        cmocka_unit_test(a_slow_callee_is_waited_for_and_a_dead_one_is_not),
        cmocka_unit_test(a_new_life_executes_only_what_is_bound_anew),
        cmocka_unit_test(nothing_is_answered_before_it_is_stored),
        cmocka_unit_test(the_table_grows_with_open_calls_alone),
        cmocka_unit_test(a_promise_outlasts_a_checkpoint_and_its_slot),
        cmocka_unit_test(what_a_former_member_has_called_stays),
        cmocka_unit_test(at_least_once_turns_to_another_callee),
        cmocka_unit_test(exactly_once_by_reference_is_aborted_by_a_restart),
        cmocka_unit_test(extermination_outlasts_a_second_crash),
        cmocka_unit_test(an_epoch_kills_what_asked_for_that),
        cmocka_unit_test(an_owner_keeps_its_computation_alive),
        cmocka_unit_test(a_quantum_is_renewed_by_polls_alone),
        cmocka_unit_test(the_bytes_are_fixed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
