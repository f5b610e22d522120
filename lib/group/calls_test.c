/* Calls as a program sees them (include/lockstep_call.h), on three stations whose journals lie in memory. */
#include "lockstep_call.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "lib/group/station_testing.h"

enum { REGION_SIZE = 512 << 20 };

static struct trio trio;
static int disk_error;

static struct program {
    struct lockstep_calls *calls;
    struct buffer disk;
    uint8_t total;
    uint64_t held, aborted; /* tickets */
    int done, status;
} programs[1 + TRIO];

/* ---- the disk: a directory is the id of its station ---- */

static int open_disk(void *context, const char *name, const char *file_name, struct buffer *bytes, void **file,
                     char *why, size_t why_size)
{
    (void)context, (void)file_name, (void)why, (void)why_size;
    struct buffer *disk = *file = &programs[atoi(name)].disk;
    return buffer_append(bytes, disk->data, disk->size) ? OK : ERROR_NO_MEMORY;
}

static int write_disk(void *file, struct span bytes, bool anew)
{
    if (anew && disk_error == OK)
        buffer_clear(file);
    return disk_error != OK || !buffer_append(file, bytes.data, bytes.size) ? disk_error : OK;
}

static void close_disk(void *file)
{
    (void)file;
}

/* ---- the program ---- */

static void add(void *context, const struct lockstep_request *request)
{
    uint8_t total = ((struct program *)context)->total + 1;
    assert_int_equal(lockstep_reply(request->calls, request->ticket, &total, 1, &total, 1), LOCKSTEP_OK);
}

static void echo(void *context, const struct lockstep_request *request)
{
    (void)context;
    assert_int_equal(lockstep_reply(request->calls, request->ticket, request->data, request->size, NULL, 0), 0);
}

static void object(void *context, const struct lockstep_request *request)
{
    (void)context;
    lockstep_reply(request->calls, request->ticket, &(uint8_t){(uint8_t)request->object}, 1, NULL, 0);
}

static void hold(void *context, const struct lockstep_request *request)
{
    ((struct program *)context)->held = request->ticket;
}

static void set(void *context, const void *data, size_t size)
{
    assert_int_equal(size, 1);
    ((struct program *)context)->total = *(const uint8_t *)data;
}

static void save(void *context, struct lockstep_state *state)
{
    lockstep_state_write(state, &((struct program *)context)->total, 1);
}

static void on_abort(void *context, uint64_t ticket)
{
    ((struct program *)context)->aborted = ticket;
}

static int owns(void *context, uint64_t owner)
{
    return context == &programs[3] && owner == 7;
}

static struct lockstep_calls_options options_of(uint32_t id)
{
    static const struct lockstep_procedure offered[] = {
        {"add", add}, {"echo", echo}, {"object", object}, {"hold", hold}, {NULL, NULL}};
    static const char *const directories[] = {NULL, "1", "2", NULL};
    return (struct lockstep_calls_options){.size = sizeof(struct lockstep_calls_options),
                                           .context = &programs[id],
                                           .procedures = id == 1 ? NULL : offered,
                                           .data = directories[id],
                                           .apply = set,
                                           .save = save,
                                           .restore = set,
                                           .abort = on_abort,
                                           .owns = owns,
                                           .checkpoint_bytes = 300};
}

static char why[LOCKSTEP_WHY_SIZE];

static int open_on(uint32_t id, const char *name, struct lockstep_calls_options options)
{
    return lockstep_calls_open(trio.seats[id - 1].station, name, &options, &programs[id].calls, why, sizeof why);
}

/* 1 offers nothing, and 3 has no disk. */
static void start(uint32_t id)
{
    trio_run(&trio, 1);
    trio_start(&trio, id);
    programs[id] = (struct program){.disk = programs[id].disk};
    assert_int_equal(open_on(id, "g", options_of(id)), LOCKSTEP_OK);
}

static int set_up(void **state)
{
    static const struct journal_door disks = {.open = open_disk, .write = write_disk, .close = close_disk};
    *state = aligned_alloc(HEAP_ALIGNMENT, REGION_SIZE);
    trio_init(&trio, heap_init(*state, REGION_SIZE), (struct station_options){.datagram_bytes_max = 1400});
    trio.journals = &disks;
    disk_error = OK;
    for (uint32_t id = 1; id <= TRIO; id++) {
        buffer_init(&programs[id].disk, trio.heap);
        start(id);
    }
    return 0;
}

static int tear_down(void **state)
{
    heap_check(trio.heap);
    free(*state);
    return 0;
}

#define HOW(...) (&(struct lockstep_call_options){.size = sizeof(struct lockstep_call_options), __VA_ARGS__})

static uint64_t begin(const char *procedure, const struct lockstep_call_options *how)
{
    uint64_t call;
    assert_int_equal(lockstep_call(programs[1].calls, procedure, NULL, 0, how, &call), LOCKSTEP_OK);
    trio_run(&trio, 2);
    return call;
}

/* The first byte of its result, or its status. */
static int outcome(uint64_t call)
{
    struct lockstep_part result;
    int status = lockstep_call_poll(programs[1].calls, call, &result);
    status = result.size > 0 ? *(const uint8_t *)result.data : status;
    lockstep_call_forget(programs[1].calls, call);
    return status;
}

/* ---- tests ---- */

static void a_deferred_call_is_polled(void **state)
{
    (void)state;
    struct lockstep_calls *calls = programs[1].calls;
    uint64_t call;
    lockstep_call(calls, "hold", NULL, 0, HOW(.station = 2), &call);
    assert_int_equal(lockstep_call_poll(calls, call, NULL), LOCKSTEP_PENDING);
    trio_run(&trio, 10000);
    assert_int_equal(lockstep_call_poll(calls, call, NULL), LOCKSTEP_ACCEPTED);
    assert_int_equal(lockstep_reply(programs[2].calls, programs[2].held, "x", 1, NULL, 0), LOCKSTEP_OK);
    assert_int_equal(lockstep_reply(programs[2].calls, programs[2].held, "y", 1, NULL, 0), LOCKSTEP_ERROR_NOT_FOUND);
    trio_run(&trio, 1);
    assert_int_equal(outcome(call), 'x');
    begin("hold", NULL);
    assert_int_equal(lockstep_call_poll(calls, call, NULL), LOCKSTEP_ERROR_NOT_FOUND);
}

static void again(void *context, int status, const void *result, size_t size)
{
    struct program *program = context;
    assert_true(status == LOCKSTEP_OK && size == 1);
    assert_int_equal(*(const uint8_t *)result, ++program->done);
    if (program->done < 200)
        lockstep_call(program->calls, "add", NULL, 0,
                      HOW(.semantics = LOCKSTEP_EXACTLY_ONCE, .done = again, .context = program), NULL);
}

/* By 1, and by 2 itself. Only 2 has a disk to be called exactly once. */
static void a_callback_makes_the_next_call(void **state)
{
    (void)state;
    for (uint32_t id = 1; id <= 2; id++) {
        programs[2].total = 1;
        again(&programs[id], LOCKSTEP_OK, "\1", 1);
        trio_run(&trio, 100);
        assert_int_equal(programs[id].done, 200);
    }
    assert_in_range(programs[2].disk.size, 1, 600);
    start(2);
    assert_int_equal(programs[2].total, 200);
    assert_int_equal(outcome(begin("add", HOW(.station = 3, .semantics = LOCKSTEP_EXACTLY_ONCE))),
                     LOCKSTEP_ERROR_CANNOT_LOCATE);
}

static void calls_need_no_majority_and_take_no_memory_for_good(void **state)
{
    (void)state;
    trio.seats[0].station = trio.seats[2].station = NULL;
    size_t used = 0;
    for (int round = 0; round < 3; round++) {
        used = heap_used(trio.heap);
        for (int i = 0; i < 100; i++) {
            lockstep_call(programs[2].calls, "add", NULL, 0, HOW(.mode = LOCKSTEP_ONE_WAY), NULL);
            trio_run(&trio, 1);
        }
    }
    assert_int_equal(programs[2].total, 300 % 256);
    assert_int_equal(heap_used(trio.heap), used);
}

/* Requests are repeated before the first answer can come. That must neither end a call nor execute it twice. */
static void calls_work_over_round_trips_of_300_ms(void **state)
{
    (void)state;
    trio.delay_ns = 150 * NS_PER_MS;
    for (int semantics = LOCKSTEP_AT_MOST_ONCE; semantics <= LOCKSTEP_EXACTLY_ONCE; semantics++) {
        for (int orphans = LOCKSTEP_RUN_ON; orphans <= LOCKSTEP_EXPIRATION; orphans++) {
            const struct lockstep_call_options *how = HOW(.station = 2, .semantics = (enum lockstep_semantics)semantics,
                                                          .orphans = (enum lockstep_orphans)orphans);
            programs[2].total = 0;
            uint64_t quick = begin("add", how), slow = begin("hold", how);
            trio_run(&trio, 10000);
            assert_int_equal(outcome(quick), 1);
            assert_true(programs[2].total == 1 || semantics == LOCKSTEP_AT_LEAST_ONCE);
            assert_int_equal(lockstep_reply(programs[2].calls, programs[2].held, "x", 1, NULL, 0), LOCKSTEP_OK);
            trio_run(&trio, 200);
            assert_int_equal(outcome(slow), 'x');
        }
    }
    assert_int_equal(programs[2].aborted, 0);
}

static void a_reference_names_an_object_of_one_life(void **state)
{
    (void)state;
    struct lockstep_reference reference;
    lockstep_calls_reference(programs[3].calls, 42, &reference);
    assert_int_equal(outcome(begin("object", HOW(.reference = &reference))), 42);
    start(3);
    trio_run(&trio, 1);
    assert_int_equal(outcome(begin("object", HOW(.reference = &reference))), LOCKSTEP_ERROR_CANNOT_LOCATE);
    assert_int_equal(open_on(1, "other", (struct lockstep_calls_options){.size = sizeof options_of(1)}), LOCKSTEP_OK);
    assert_int_equal(lockstep_call(programs[1].calls, "object", NULL, 0, HOW(.reference = &reference), NULL),
                     LOCKSTEP_ERROR_INVALID);
    uint64_t call = begin("add", NULL);
    trio_run(&trio, 3200);
    assert_int_equal(outcome(call), LOCKSTEP_ERROR_CANNOT_LOCATE);
}

static void a_call_that_is_given_up_is_killed(void **state)
{
    (void)state;
    uint64_t call = begin("hold", HOW(.station = 2, .orphans = LOCKSTEP_REINCARNATION, .timeout_ms = 500));
    trio_run(&trio, 490);
    assert_int_equal(programs[2].aborted, 0);
    trio_run(&trio, 200);
    assert_int_equal(outcome(call), LOCKSTEP_ERROR_OUTCOME_UNKNOWN);
    assert_int_equal(programs[2].aborted, programs[2].held);
    assert_int_equal(lockstep_reply(programs[2].calls, programs[2].held, NULL, 0, "\7", 1), LOCKSTEP_ERROR_NOT_FOUND);
    assert_int_equal(programs[2].total, 0);
    assert_int_equal(outcome(begin("hold", HOW(.station = 2, .orphans = LOCKSTEP_EXTERMINATION))), LOCKSTEP_ACCEPTED);
    trio_run(&trio, 2);
    assert_int_equal(programs[2].aborted, programs[2].held);
}

static void an_owner_is_asked_for_by_its_number(void **state)
{
    (void)state;
    for (uint64_t owner = 7; owner <= 8; owner++) {
        begin("hold", HOW(.station = 2, .orphans = LOCKSTEP_GENTLE_REINCARNATION, .owner = owner));
        start(1);
        trio_run(&trio, 3000);
        assert_int_equal(programs[2].aborted, owner == 7 ? 0 : programs[2].held);
    }
}

static void a_renewed_station_gives_up_what_it_had_sent(void **state)
{
    (void)state;
    uint64_t call = begin("hold", HOW(.station = 2, .semantics = LOCKSTEP_EXACTLY_ONCE));
    station_renew(trio.seats[0].station, UINT64_C(1) << 50, trio.now_ns);
    assert_int_equal(outcome(call), LOCKSTEP_ERROR_OUTCOME_UNKNOWN);
    assert_int_equal(outcome(begin("add", HOW(.station = 2))), 1);
}

static void limits_and_nonsense_are_refused(void **state)
{
    (void)state;
    static char bytes[LOCKSTEP_CALL_BYTES_MAX + 1];
    char name[LOCKSTEP_PROCEDURE_NAME_BYTES_MAX + 2] = {0};
    struct lockstep_calls *calls = programs[1].calls;
    size_t most = lockstep_calls_bytes_max(calls);
    uint64_t call;
    struct lockstep_part result;
    assert_int_equal(most, 1400 - 248);
    assert_int_equal(lockstep_call(calls, "echo", bytes, most, NULL, &call), LOCKSTEP_OK);
    trio_run(&trio, 2);
    assert_true(lockstep_call_poll(calls, call, &result) == LOCKSTEP_OK && result.size == most);
    assert_int_equal(lockstep_call(calls, "echo", bytes, sizeof bytes, NULL, NULL), LOCKSTEP_ERROR_TOO_LARGE);
    assert_int_equal(lockstep_reply(calls, 1, bytes, sizeof bytes, NULL, 0), LOCKSTEP_ERROR_TOO_LARGE);
    assert_int_equal(lockstep_call(calls, memset(name, 'n', sizeof name - 1), NULL, 0, NULL, NULL),
                     LOCKSTEP_ERROR_TOO_LARGE);
    const struct lockstep_call_options *wrong[] = {
        HOW(.station = 4),
        HOW(.semantics = 256),
        HOW(.mode = LOCKSTEP_ONE_WAY, .semantics = LOCKSTEP_AT_LEAST_ONCE),
        HOW(.mode = LOCKSTEP_ASYNCHRONOUS, .orphans = LOCKSTEP_EXPIRATION),
        HOW(.reference = &(struct lockstep_reference){{0}}),
        &(struct lockstep_call_options){0},
    };
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        assert_int_equal(lockstep_call(calls, "echo", NULL, 0, wrong[i], NULL), LOCKSTEP_ERROR_INVALID);
    assert_int_equal(lockstep_call(calls, "", NULL, 0, NULL, NULL), LOCKSTEP_ERROR_INVALID);
    assert_int_equal(lockstep_call(programs[3].calls, "echo", NULL, 0, HOW(.orphans = LOCKSTEP_EXTERMINATION), NULL),
                     LOCKSTEP_ERROR_INVALID);
    for (int i = 1; i < LOCKSTEP_CALLS_MAX; i++)
        assert_int_equal(lockstep_call(calls, "echo", NULL, 0, NULL, NULL), LOCKSTEP_OK);
    assert_int_equal(lockstep_call(calls, "echo", NULL, 0, NULL, NULL), LOCKSTEP_ERROR_BUSY);
    trio_run(&trio, 2);
    assert_int_equal(lockstep_call(calls, "echo", NULL, 0, NULL, NULL), LOCKSTEP_OK);
}

static void assert_refused(uint32_t id, const char *name, struct lockstep_calls_options options, int error,
                           const char *says)
{
    assert_int_equal(open_on(id, name, options), error);
    assert_non_null(strstr(why, says));
}

static void wrong_options_are_named(void **state)
{
    (void)state;
    struct lockstep_calls_options options = options_of(2);
    assert_refused(2, "g", options, LOCKSTEP_ERROR_INVALID, "before");
    assert_refused(2, "", options, LOCKSTEP_ERROR_INVALID, "a name");
    assert_refused(2, "h", options, LOCKSTEP_ERROR_WRONG_NODE, "'2' belongs to another");
    options.quantum_ms = 399;
    assert_refused(2, "h", options, LOCKSTEP_ERROR_INVALID, "quantum_ms");
    options = options_of(2);
    options.apply = NULL;
    assert_refused(2, "h", options, LOCKSTEP_ERROR_INVALID, "together");
    options.save = NULL;
    options.restore = NULL;
    trio_start(&trio, 2);
    assert_refused(2, "g", options, LOCKSTEP_ERROR_INVALID, "holds a state");
    options.procedures = (const struct lockstep_procedure[]){{"a", add}, {"a", add}, {NULL, NULL}};
    assert_refused(2, "h", options, LOCKSTEP_ERROR_INVALID, "same name");
}

/* A checkpoint and two writes: cut at each byte, and with each byte damaged. */
static void a_torn_write_is_dropped_and_damage_is_refused(void **state)
{
    (void)state;
    struct buffer *disk = &programs[2].disk;
    size_t ends[3] = {disk->size};
    uint8_t whole[300];
    for (int total = 1; total <= 2; total++) {
        assert_int_equal(outcome(begin("add", HOW(.semantics = LOCKSTEP_EXACTLY_ONCE))), total);
        ends[total] = disk->size;
    }
    memcpy(whole, disk->data, ends[2]);
    struct lockstep_station *station = trio.seats[1].station;
    for (size_t at = 1; at < ends[2]; at++) {
        for (int damaged = 0; damaged < 2; damaged++) {
            station_close_journals(station);
            buffer_clear(disk);
            buffer_append(disk, whole, damaged ? ends[2] : at);
            disk->data[at] ^= (uint8_t)damaged;
            bool readable = at >= ends[damaged];
            assert_int_equal(open_on(2, "g", options_of(2)), readable ? LOCKSTEP_OK : LOCKSTEP_ERROR_CORRUPT);
            assert_true(!readable || programs[2].total == (at >= ends[1]));
        }
    }
}

static void who_cannot_write_stops_without_answering(void **state)
{
    (void)state;
    disk_error = ERROR_NO_SPACE;
    uint64_t call = begin("add", HOW(.semantics = LOCKSTEP_EXACTLY_ONCE));
    trio_run(&trio, 5000);
    assert_non_null(strstr(station_failure(trio.seats[1].station), "is full"));
    assert_int_equal(lockstep_call_poll(programs[1].calls, call, NULL), LOCKSTEP_PENDING);
    assert_int_equal(lockstep_call(programs[2].calls, "add", NULL, 0, NULL, NULL), LOCKSTEP_ERROR_CLOSED);
    disk_error = OK;
    start(2);
    trio_run(&trio, 300);
    assert_int_equal(outcome(call), 1);
}

static void marshaled_values_are_these_bytes(void **state)
{
    (void)state;
    const struct lockstep_value values[] = {
        {LOCKSTEP_INTEGER, .integer = -2},
        {LOCKSTEP_REAL, .real = -1.5},
        {LOCKSTEP_BYTES, .bytes = {"hi", 2}},
        {LOCKSTEP_BYTES, .bytes = {NULL, 0}},
        {LOCKSTEP_REFERENCE, .reference = {{9, [27] = 8}}},
    };
    const uint8_t golden[] = {1, 0xfe, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 2, 0, 0, 0, 0, 0, 0, 0xf8, 0xbf,
                              3, 2, 0, 0, 0, 'h', 'i', 3, 0, 0, 0, 0, 4, 9, [58] = 8};
    uint8_t bytes[sizeof golden];
    struct lockstep_value read[5];
    assert_int_equal(lockstep_marshal(values, 5, bytes, sizeof bytes), sizeof golden);
    assert_memory_equal(bytes, golden, sizeof golden);
    assert_int_equal(lockstep_unmarshal(golden, sizeof golden, read, 5), 5);
    assert_true(read[0].integer == -2 && read[1].real == -1.5 && read[2].bytes.data == golden + 23);
    assert_true(read[2].bytes.size == 2 && read[3].bytes.size == 0 && read[4].reference.bytes[27] == 8);
    assert_int_equal(lockstep_unmarshal(golden, sizeof golden, read, 4), LOCKSTEP_ERROR_TOO_LARGE);
    assert_int_equal(lockstep_unmarshal("\5", 1, read, 5), LOCKSTEP_ERROR_CORRUPT);
    assert_int_equal(lockstep_marshal(&(struct lockstep_value){0}, 1, bytes, sizeof bytes), LOCKSTEP_ERROR_INVALID);
    for (size_t size = 0; size < sizeof golden; size++) {
        bool between = size == 0 || size == 9 || size == 18 || size == 25 || size == 30;
        assert_int_equal(lockstep_marshal(values, 5, bytes, size), LOCKSTEP_ERROR_TOO_LARGE);
        assert_int_equal(lockstep_unmarshal(golden, size, read, 5) >= 0, between);
    }
}

#define ON_TRIO(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_TRIO(a_deferred_call_is_polled),
        ON_TRIO(a_callback_makes_the_next_call),
        ON_TRIO(calls_need_no_majority_and_take_no_memory_for_good),
        ON_TRIO(calls_work_over_round_trips_of_300_ms),
        ON_TRIO(a_reference_names_an_object_of_one_life),
        ON_TRIO(a_call_that_is_given_up_is_killed),
        ON_TRIO(an_owner_is_asked_for_by_its_number),
        ON_TRIO(a_renewed_station_gives_up_what_it_had_sent),
        ON_TRIO(limits_and_nonsense_are_refused),
        ON_TRIO(wrong_options_are_named),
        ON_TRIO(a_torn_write_is_dropped_and_damage_is_refused),
        ON_TRIO(who_cannot_write_stops_without_answering),
        cmocka_unit_test(marshaled_values_are_these_bytes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
