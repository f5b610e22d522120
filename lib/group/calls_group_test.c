/* Calls to a group, calls in pieces and typed stubs as a program sees them, on three stations. */
#include "lockstep_stub.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "contract/header.h"
#include "lib/group/parcels.h"
#include "lib/group/station_testing.h"

enum { REGION_SIZE = 512 << 20, DATAGRAM = 1400 };

static struct trio trio;
static uint8_t bulk[LOCKSTEP_CALL_BYTES_MAX + 1];

static struct program {
    struct lockstep_calls *calls;
    unsigned runs;
    uint64_t held, aborted; /* tickets */
} programs[1 + TRIO];

#define EVERY_KIND (integer, number)(real, share)(bytes, blob)(text, name)(reference, object)
LOCKSTEP_STUBS(mirror, EVERY_KIND, EVERY_KIND);
LOCKSTEP_STUBS(ping, LOCKSTEP_NOTHING, LOCKSTEP_NOTHING);

LOCKSTEP_SERVE(mirror, context, request, in)
{
    ((struct program *)context)->runs++;
    const struct mirror_result result = {in->number, in->share, in->blob, in->name, in->object};
    assert_int_equal(mirror_reply(request->calls, request->ticket, &result, NULL, 0), LOCKSTEP_OK);
}

LOCKSTEP_SERVE(ping, context, request, in)
{
    assert_int_equal(ping_reply(request->calls, request->ticket, NULL, NULL, 0), LOCKSTEP_OK);
}

static void echo(void *context, const struct lockstep_request *request)
{
    ((struct program *)context)->runs++;
    assert_int_equal(lockstep_reply(request->calls, request->ticket, request->data, request->size, NULL, 0), 0);
}

/* Its argument is the size of its result. */
static void fetch(void *context, const struct lockstep_request *request)
{
    ((struct program *)context)->runs++;
    assert_int_equal(lockstep_reply(request->calls, request->ticket, bulk, load_u32(request->data), NULL, 0), 0);
}

static void hold(void *context, const struct lockstep_request *request)
{
    ((struct program *)context)->held = request->ticket;
}

static void on_abort(void *context, uint64_t ticket)
{
    ((struct program *)context)->aborted = ticket;
}

/* 1 does not offer the first procedure. */
static void start(uint32_t id)
{
    static const struct lockstep_procedure offered[] = {
        {"echo", echo}, {"hold", hold}, {"fetch", fetch}, LOCKSTEP_OFFER(mirror), LOCKSTEP_OFFER(ping), {NULL, NULL}};
    const struct lockstep_calls_options options = {sizeof options, &programs[id], offered + (id == 1),
                                                   .abort = on_abort};
    trio_run(&trio, 1);
    programs[id] = (struct program){0};
    assert_int_equal(lockstep_calls_open(trio_start(&trio, id), "g", &options, &programs[id].calls, NULL, 0), 0);
}

static int set_up(void **state)
{
    *state = aligned_alloc(HEAP_ALIGNMENT, REGION_SIZE);
    trio_init(&trio, heap_init(*state, REGION_SIZE), (struct station_options){.datagram_bytes_max = DATAGRAM});
    for (uint32_t id = 1; id <= TRIO; id++)
        start(id);
    return 0;
}

static int tear_down(void **state)
{
    heap_check(trio.heap);
    free(*state);
    return 0;
}

#define HOW(...) (&(struct lockstep_call_options){.size = sizeof(struct lockstep_call_options), __VA_ARGS__})
#define GATHER(...) (&(struct lockstep_gather){.size = sizeof(struct lockstep_gather), __VA_ARGS__})
#define CALLER programs[1].calls

/* The first byte of its result, or its status. */
static int outcome(uint64_t call)
{
    struct lockstep_part result;
    trio_run(&trio, 2);
    int status = lockstep_call_poll(CALLER, call, &result);
    return result.size > 0 ? *(const uint8_t *)result.data : status;
}

static uint64_t ask(const char *procedure, const struct lockstep_call_options *how, const struct lockstep_gather *whom)
{
    uint64_t call;
    assert_int_equal(lockstep_call_group(CALLER, procedure, "e", 1, how, whom, &call), LOCKSTEP_OK);
    trio_run(&trio, 2);
    return call;
}

static int answer(uint32_t id, char letter)
{
    return lockstep_reply(programs[id].calls, programs[id].held, &letter, 1, NULL, 0);
}

/* ---- to a group ---- */

/* Stations answer in the order 3, 2, 1. */
static void a_call_ends_with_the_answer_that_decides_it(void **state)
{
    (void)state;
    enum { WAIT = LOCKSTEP_PENDING, FEW = LOCKSTEP_ERROR_TOO_FEW_ANSWERS };
    static const struct {
        enum lockstep_wanted wanted;
        const char *letters;
        int outcomes[TRIO];
    } cases[] = {
        {LOCKSTEP_FIRST_ANSWER, "abc", {'a', 'a', 'a'}},     {LOCKSTEP_MAJORITY_OF_ANSWERS, "abc", {WAIT, 'a', 'a'}},
        {LOCKSTEP_EQUAL_MAJORITY, "aab", {WAIT, 'a', 'a'}},  {LOCKSTEP_EQUAL_MAJORITY, "abb", {WAIT, WAIT, 'b'}},
        {LOCKSTEP_EQUAL_MAJORITY, "abc", {WAIT, WAIT, FEW}}, {LOCKSTEP_ALL_ANSWERS, "abc", {WAIT, WAIT, 'a'}},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint64_t call = ask("hold", NULL, GATHER(.wanted = cases[i].wanted));
        for (uint32_t turn = 0; turn < TRIO; turn++) {
            assert_int_equal(answer(TRIO - turn, cases[i].letters[turn]), LOCKSTEP_OK);
            assert_int_equal(outcome(call), cases[i].outcomes[turn]);
        }
        struct lockstep_answer answers[LOCKSTEP_STATIONS_MAX];
        assert_int_equal(lockstep_call_answers(CALLER, call, answers), TRIO);
        assert_true(answers[2].station == 3 && *(const char *)answers[2].result.data == 'a');
        assert_int_equal(answers[0].status, cases[i].outcomes[1] == WAIT ? LOCKSTEP_OK : LOCKSTEP_PENDING);
        lockstep_call_forget(CALLER, call);
        assert_int_equal(lockstep_call_answers(CALLER, call, answers), LOCKSTEP_ERROR_NOT_FOUND);
        assert_int_equal(outcome(call), LOCKSTEP_ERROR_NOT_FOUND);
    }
}

static void who_offers_nothing_is_not_counted_but_who_is_silent_is(void **state)
{
    (void)state;
    assert_int_equal(outcome(ask("echo", NULL, GATHER(.wanted = LOCKSTEP_ALL_ANSWERS))), 'e');
    assert_int_equal(outcome(ask("none", NULL, GATHER(.wanted = LOCKSTEP_ALL_ANSWERS))), LOCKSTEP_ERROR_CANNOT_LOCATE);
    assert_int_equal(outcome(ask("echo", NULL, GATHER(.wanted = LOCKSTEP_ALL_ANSWERS, (uint32_t[]){2, 1}, 2))),
                     LOCKSTEP_ERROR_TOO_FEW_ANSWERS);
    trio.seats[2].station = NULL;
    trio_run(&trio, 500);
    assert_int_equal(outcome(ask("echo", NULL, GATHER(.wanted = LOCKSTEP_ALL_ANSWERS, (uint32_t[]){2}, 1))), 'e');
    uint64_t call = ask("echo", NULL, GATHER(.wanted = LOCKSTEP_MAJORITY_OF_ANSWERS));
    assert_int_equal(outcome(call), LOCKSTEP_PENDING);
    trio_run(&trio, 3200);
    assert_int_equal(outcome(call), LOCKSTEP_ERROR_TOO_FEW_ANSWERS);
}

static void the_other_calls_go_on_or_are_killed(void **state)
{
    (void)state;
    uint64_t call = ask("hold", HOW(.orphans = LOCKSTEP_REINCARNATION), GATHER(.wanted = LOCKSTEP_FIRST_ANSWER));
    answer(2, 'x');
    assert_int_equal(outcome(call), 'x');
    assert_int_equal(programs[3].aborted, programs[3].held);
    trio.seats[2].station = NULL;
    lockstep_call_forget(CALLER, ask("echo", NULL, GATHER(.wanted = LOCKSTEP_FIRST_ANSWER)));
    start(3);
    trio_run(&trio, 300);
    assert_int_equal(programs[3].runs, 1);
}

static void a_station_that_is_down_takes_neither_all_slots_nor_memory(void **state)
{
    (void)state;
    trio.seats[2].station = NULL;
    size_t used = 0;
    for (int round = 0; round < 2; round++) {
        used = heap_used(trio.heap);
        for (int i = 0; i < LOCKSTEP_CALLS_MAX + 100; i++) {
            assert_int_equal(lockstep_call_group(CALLER, "echo", "e", 1, NULL, GATHER(.stations = NULL), NULL),
                             LOCKSTEP_OK);
            trio_run(&trio, i % 8 == 0);
        }
        trio_run(&trio, 4000);
    }
    assert_int_equal(programs[2].runs, 2 * (LOCKSTEP_CALLS_MAX + 100));
    assert_in_range(heap_used(trio.heap), 0, used + 4096);
}

static void nonsense_is_refused_and_begins_no_call(void **state)
{
    (void)state;
    const struct lockstep_gather *wrong[] = {NULL,
                                             &(struct lockstep_gather){0},
                                             GATHER(.wanted = 4),
                                             GATHER(.station_count = 1),
                                             GATHER(.stations = (uint32_t[]){2, 2}, 2),
                                             GATHER(.stations = (uint32_t[]){2, 0}, 2),
                                             GATHER(.stations = (uint32_t[]){2, 4}, 2)};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        assert_int_equal(lockstep_call_group(CALLER, "echo", NULL, 0, NULL, wrong[i], NULL), LOCKSTEP_ERROR_INVALID);
    assert_int_equal(lockstep_call_group(CALLER, "echo", NULL, 0, HOW(.station = 2), GATHER(.stations = NULL), NULL),
                     LOCKSTEP_ERROR_INVALID);
    for (int i = 2; i < LOCKSTEP_CALLS_MAX; i++)
        assert_int_equal(lockstep_call(CALLER, "none", NULL, 0, HOW(.station = 1), NULL), LOCKSTEP_OK);
    assert_int_equal(lockstep_call_group(CALLER, "echo", NULL, 0, NULL, GATHER(.stations = NULL), NULL),
                     LOCKSTEP_ERROR_BUSY);
    trio_run(&trio, 200);
    assert_int_equal(programs[2].runs, 0);
}

/* ---- in pieces ---- */

static uint64_t begin_echo(size_t size, const struct lockstep_call_options *how)
{
    uint64_t call;
    for (size_t i = 0; i < size; i += 97)
        bulk[i] = (uint8_t)(i / 97);
    assert_int_equal(lockstep_call(CALLER, "echo", bulk, size, how, &call), LOCKSTEP_OK);
    return call;
}

static void assert_echoed(uint64_t call, size_t size)
{
    struct lockstep_part result;
    assert_int_equal(lockstep_call_poll(CALLER, call, &result), LOCKSTEP_OK);
    assert_true(result.size == size && memcmp(result.data, bulk, size) == 0);
    lockstep_call_forget(CALLER, call);
}

static void every_size_around_a_datagram_and_the_largest_pass(void **state)
{
    (void)state;
    for (size_t size = DATAGRAM - 250; size < 2 * DATAGRAM; size++) {
        uint64_t call = begin_echo(size, HOW(.station = 2));
        trio_run(&trio, 1);
        assert_echoed(call, size);
    }
    uint64_t before = trio.bytes, call = begin_echo(LOCKSTEP_CALL_BYTES_MAX, HOW(.station = 2));
    trio_run(&trio, 200);
    assert_echoed(call, LOCKSTEP_CALL_BYTES_MAX);
    assert_in_range(trio.bytes - before, 2 * LOCKSTEP_CALL_BYTES_MAX, LOCKSTEP_CALL_BYTES_MAX / 10 * 22);
}

/* Each way takes longer than the patience, and each round trip longer than a heartbeat. */
static void a_slow_transfer_is_no_silence_and_no_second_execution(void **state)
{
    (void)state;
    trio.delay_ns = 150 * NS_PER_MS;
    for (int semantics = LOCKSTEP_AT_MOST_ONCE; semantics <= LOCKSTEP_AT_LEAST_ONCE; semantics++) {
        programs[2].runs = 0;
        const struct lockstep_call_options *how = HOW(.station = 2, .semantics = (enum lockstep_semantics)semantics);
        uint64_t first = begin_echo(1000000, how), second = begin_echo(5000, how);
        trio_run(&trio, 6000);
        assert_int_equal(lockstep_call_poll(CALLER, second, NULL), LOCKSTEP_ACCEPTED);
        trio_run(&trio, 6000);
        assert_echoed(first, 1000000);
        assert_echoed(second, 5000);
        assert_int_equal(programs[2].runs, 2);
    }
}

static void a_small_one_way_call_does_not_cancel_a_large_one(void **state)
{
    (void)state;
    assert_int_equal(lockstep_call(CALLER, "echo", bulk, 500000, HOW(.station = 2, .mode = LOCKSTEP_ONE_WAY), NULL), 0);
    for (int i = 0; i < 20; i++) {
        trio_round(&trio);
        assert_int_equal(lockstep_call(CALLER, "echo", NULL, 0, HOW(.station = 2, .mode = LOCKSTEP_ONE_WAY), NULL), 0);
    }
    trio_run(&trio, 10);
    assert_int_equal(programs[2].runs, 21);
}

static void pieces_outlast_a_restart_and_not_their_call(void **state)
{
    (void)state;
    trio.delay_ns = NS_PER_MS;
    uint64_t call = begin_echo(2000000, HOW(.station = 2, .semantics = LOCKSTEP_AT_LEAST_ONCE));
    trio_run(&trio, 20);
    assert_int_equal(programs[2].runs, 0);
    start(2);
    trio_run(&trio, 1000);
    assert_echoed(call, 2000000);
    size_t used = heap_used(trio.heap);
    call = begin_echo(LOCKSTEP_CALL_BYTES_MAX, HOW(.station = 2));
    trio_run(&trio, 20);
    lockstep_call_forget(CALLER, call);
    trio_run(&trio, 4000);
    assert_int_equal(programs[2].runs, 1);
    assert_in_range(heap_used(trio.heap), 0, used + 500000);
}

static uint64_t begin_fetch(uint32_t station, uint32_t size)
{
    uint8_t argument[4];
    uint64_t call;
    store_u32(argument, size);
    assert_int_equal(lockstep_call(CALLER, "fetch", argument, sizeof argument, HOW(.station = station), &call), 0);
    return call;
}

/* As those of a distant station are, when a near one gives the first answers of a group. */
static void results_that_were_given_up_do_not_pile_up(void **state)
{
    (void)state;
    trio.delay_ns = 20 * NS_PER_MS;
    uint64_t call = begin_fetch(2, 1);
    trio_run(&trio, 90);
    assert_echoed(call, 1);
    size_t used = 0;
    for (int i = 0; i < 600; i++) {
        used = i == 300 ? heap_used(trio.heap) : used;
        call = begin_fetch(2, i % 20 == 0 ? 1 : 5000); /* the small ones keep the callee located */
        trio_run(&trio, 1);
        if (i % 20 != 0)
            lockstep_call_forget(CALLER, call);
    }
    assert_in_range(programs[2].runs, 550, 601);
    assert_in_range(heap_used(trio.heap), 0, used + 300000);
    call = begin_fetch(2, 5000);
    trio_run(&trio, 2000);
    assert_echoed(call, 5000);
}

static void drop_pieces(struct buffer *inbox)
{
    size_t kept = 0;
    for (size_t at = 0, size; at < inbox->size; at += size) {
        struct header header;
        size = 4 + load_u32(inbox->data + at);
        header_decode(inbox->data + at + 4, &header);
        memmove(inbox->data + kept, inbox->data + at, size);
        kept += header.slot == CALLS_SLOT && header.type == PARCEL_PIECE ? 0 : size;
    }
    inbox->size = kept;
}

/* That is a caller behind a network that drops full datagrams. */
static void a_caller_that_takes_no_pieces_does_not_wait_for_ever(void **state)
{
    (void)state;
    uint64_t call = begin_fetch(2, 5000);
    for (int i = 0; i < 400; i++, trio.now_ns += 10 * NS_PER_MS) {
        trio_round(&trio);
        drop_pieces(&trio.seats[0].inbox);
    }
    assert_int_equal(lockstep_call_poll(CALLER, call, NULL), LOCKSTEP_ERROR_OUTCOME_UNKNOWN);
    assert_int_equal(programs[2].runs, 1);
    trio.delay_ns = 150 * NS_PER_MS; /* one that does take them waits longer than its patience */
    call = begin_fetch(2, 1000000);
    trio_run(&trio, 6000);
    assert_echoed(call, 1000000);
}

static void a_large_call_to_the_own_station_leaves_no_buffer_behind(void **state)
{
    (void)state;
    size_t used = heap_used(trio.heap);
    for (uint32_t size = 8 << 20; size > 0; size >>= 20) { /* the second takes the place of the kept result */
        uint64_t call = begin_fetch(1, size);
        trio_run(&trio, 2);
        assert_echoed(call, size);
    }
    assert_in_range(heap_used(trio.heap), 0, used + 500000);
}

static void ignore(void *context, uint32_t to, uint16_t type, struct span head, struct span tail)
{
    (void)context, (void)to, (void)type, (void)head, (void)tail;
}

static bool wants_all(void *context, const struct parcel_label *label)
{
    (void)context, (void)label;
    return true;
}

/* The only piece of a parcel of 3 bytes, with each value in each of its bytes. */
static void a_damaged_piece_stays_within_its_parcel(void **state)
{
    (void)state;
    struct parcels parcels = {trio.heap, {.send = ignore, .wants = wants_all}, 100, 1000, .patience_ticks = 1};
    size_t used = heap_used(trio.heap), taken = 0;
    for (unsigned i = 0; i < 44 * 256; i++) {
        uint8_t piece[44] = {[20] = RPC_RESULT, [21] = 1, [29] = 3, [33] = 1, [37] = 3};
        enum rpc_message type;
        struct span whole;
        piece[i / 256] = (uint8_t)i;
        bool sound = parcels_receive(&parcels, 2, 1 + i, PARCEL_PIECE, span_of(piece, sizeof piece), &type, &whole);
        assert_true(whole.size == (sound ? 3 : 0) && (sound || i / 256 >= 20));
        taken += sound;
        heap_free(trio.heap, (void *)(uintptr_t)whole.data);
        parcels_turn(&parcels);
    }
    parcels_free(&parcels);
    assert_true(taken < 32 * 256 && heap_used(trio.heap) == used);
}

/* ---- stubs ---- */

static void every_kind_goes_there_and_back(void **state)
{
    (void)state;
    struct mirror_arguments in = {INT64_MIN, -0.25, {bulk, 50000}, "Zoë", {{7, [27] = 9}}};
    struct mirror_result out;
    uint64_t call;
    assert_string_equal(mirror_signature, "mirror(irbto)irbto");
    assert_int_equal(mirror_call(CALLER, &in, HOW(.station = 2), &call), LOCKSTEP_OK);
    assert_int_equal(mirror_poll(CALLER, call, &out), LOCKSTEP_PENDING);
    trio_run(&trio, 2);
    assert_int_equal(mirror_poll(CALLER, call, &out), LOCKSTEP_OK);
    assert_true(out.number == INT64_MIN && out.share == -0.25 && out.blob.size == 50000);
    assert_string_equal(out.name, "Zoë");
    assert_memory_equal(&out.object, &in.object, sizeof out.object);
    assert_int_equal(ping_poll(CALLER, call, NULL), LOCKSTEP_ERROR_CORRUPT);
    assert_int_equal(ping_call_group(CALLER, NULL, NULL, GATHER(.wanted = LOCKSTEP_ALL_ANSWERS), &call), LOCKSTEP_OK);
    trio_run(&trio, 2);
    assert_int_equal(ping_poll(CALLER, call, NULL), LOCKSTEP_OK);
    assert_int_equal(ping_call_group(CALLER, NULL, NULL, NULL, &call), LOCKSTEP_ERROR_INVALID);
    in.blob.size = LOCKSTEP_CALL_BYTES_MAX;
    assert_int_equal(mirror_call(CALLER, &in, NULL, NULL), LOCKSTEP_ERROR_TOO_LARGE);
    assert_int_equal(mirror_call(CALLER, &(struct mirror_arguments){0}, NULL, NULL), LOCKSTEP_ERROR_INVALID);
}

static void other_kinds_never_reach_the_procedure(void **state)
{
    (void)state;
    struct lockstep_value values[] = {{.kind = LOCKSTEP_INTEGER},
                                      {.kind = LOCKSTEP_REAL},
                                      {.kind = LOCKSTEP_BYTES},
                                      {LOCKSTEP_BYTES, .bytes = {"no end", 6}},
                                      {.kind = LOCKSTEP_REFERENCE}};
    struct mirror_result out;
    uint64_t call;
    for (size_t count = 0; count <= 5; count++) {
        assert_int_equal(lockstep_call_values(CALLER, mirror_signature, values, count, NULL, NULL, &call), 0);
        trio_run(&trio, 2);
        assert_int_equal(mirror_poll(CALLER, call, &out), LOCKSTEP_ERROR_CORRUPT);
    }
    assert_int_equal(lockstep_call_values(CALLER, "mirror(i)irbto", values, 1, NULL, NULL, &call), LOCKSTEP_OK);
    assert_int_equal(outcome(call), LOCKSTEP_ERROR_CANNOT_LOCATE);
    assert_int_equal(programs[1].runs + programs[2].runs + programs[3].runs, 0);
}

#define ON_TRIO(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_TRIO(a_call_ends_with_the_answer_that_decides_it),
        ON_TRIO(who_offers_nothing_is_not_counted_but_who_is_silent_is),
        ON_TRIO(the_other_calls_go_on_or_are_killed),
        ON_TRIO(a_station_that_is_down_takes_neither_all_slots_nor_memory),
        ON_TRIO(nonsense_is_refused_and_begins_no_call),
        ON_TRIO(every_size_around_a_datagram_and_the_largest_pass),
        ON_TRIO(a_slow_transfer_is_no_silence_and_no_second_execution),
        ON_TRIO(a_small_one_way_call_does_not_cancel_a_large_one),
        ON_TRIO(pieces_outlast_a_restart_and_not_their_call),
        ON_TRIO(results_that_were_given_up_do_not_pile_up),
        ON_TRIO(a_caller_that_takes_no_pieces_does_not_wait_for_ever),
        ON_TRIO(a_large_call_to_the_own_station_leaves_no_buffer_behind),
        ON_TRIO(a_damaged_piece_stays_within_its_parcel),
        ON_TRIO(every_kind_goes_there_and_back),
        ON_TRIO(other_kinds_never_reach_the_procedure),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
