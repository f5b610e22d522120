/* How much of the disk the log takes, and what happens when there is no room: members are told when a checkpoint would
 * help, and again when one found no room itself (node_log_size.c). The log's own part: storage/wal_room_test.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/error.h"
#include "base/time.h"
#include "testing/node_testing.h"
#include "storage/checkpoint.h"
#include "storage/file_check.h"

enum { SEGMENT = 1 << 16, LOG = 16 * SEGMENT, MUCH = 12 * SEGMENT };

static bool obedient;                      /* the members write the checkpoints that they are asked for */
static uint64_t asked, cut, room, spacing; /* as told last */

static void hears(struct puppet *puppet, const struct event *event, struct effects *out)
{
    (void)puppet;
    if (event->kind != EVENT_STORED)
        return;
    room = event->stored.room_bytes;
    spacing = event->stored.spacing;
    if (event->stored.cut == 0)
        return;
    asked++;
    cut = event->stored.cut;
    if (obedient)
        effect_checkpoint(out, cut, span_string("own part"));
}

static struct machine *start(struct bench *bench, uint32_t id)
{
    struct machine *machine = bench_machine(bench, id);
    machine->options.wal_segment_bytes = SEGMENT;
    machine->options.log_bytes = LOG;
    assert_int_equal(machine_start(machine, true), 0);
    machine_puppet(machine)->script = hears;
    machine_settle(machine);
    return machine;
}

static int set_up(void **state)
{
    struct bench *bench = bench_create(3, &puppet_protocol, &tally_service);
    *state = bench;
    obedient = true;
    asked = cut = 0;
    room = UINT64_MAX;
    (void)start(bench, 1);
    return 0;
}

static int tear_down(void **state)
{
    bench_free(*state);
    return 0;
}

static void let_pass(struct machine *machine, int64_t ms)
{
    for (; ms > 0; ms--) {
        machine->bench->now_ns += NS_PER_MS;
        machine_turn(machine);
        machine_settle(machine);
    }
}

static bool add(struct machine *machine)
{
    static uint64_t cookie;
    int64_t before = machine_tally(machine)->total;
    if (!node_request_room(machine->node, BENCH_GROUP, false)) {
        let_pass(machine, 1);
        return false;
    }
    machine_request(machine, false, TALLY_ADD, 1, ++cookie);
    let_pass(machine, 1);
    machine->answer_count = 0;
    return machine_tally(machine)->total == before + 1;
}

static void grow(struct machine *machine, int64_t bytes)
{
    machine_request(machine, false, TALLY_GROW, bytes, 1 << 30);
    machine_settle(machine);
    machine->answer_count = 0;
}

static size_t log_bytes(const struct machine *machine)
{
    size_t bytes = 0;
    for (uint32_t i = 0; i < DISK_TESTING_FILES_MAX; i++)
        if (memcmp(machine->disk.files[i].name, "log-", 4) == 0)
            bytes += machine->disk.files[i].size;
    return bytes;
}

/* A small write takes a block, so a thousand of them are 4 MiB. */
static void small_writes_keep_to_the_logs_size(void **state)
{
    struct machine *machine = bench_machine(*state, 1);
    for (int i = 0; i < 1000; i++) {
        assert_true(add(machine));
        assert_true(log_bytes(machine) <= LOG);
    }
    assert_in_range(asked, 4, 12);
    struct node_group_status status;
    assert_true(node_group_status(machine->node, BENCH_GROUP, &status));
    assert_true(status.first_position >= cut && status.stored_position - cut < 200);
}

/* Once for each wish, though nobody heeds it; and again after a while. */
static void a_member_is_not_pestered(void **state)
{
    struct machine *machine = bench_machine(*state, 1);
    obedient = false;
    while (asked == 0)
        assert_true(add(machine));
    let_pass(machine, 9000);
    assert_int_equal(asked, 1);
    let_pass(machine, 2000);
    assert_int_equal(asked, 2);
}

/* Writing all of it anew for a little log would only be work. */
static void much_data_has_a_longer_log(void **state)
{
    struct machine *machine = bench_machine(*state, 1);
    grow(machine, 2 * LOG);
    while (log_bytes(machine) <= 2 * LOG)
        assert_true(add(machine));
    assert_int_equal(asked, 0);
    for (int i = 0; i < 60; i++)
        assert_true(add(machine));
    assert_int_equal(asked, 1);
}

static void much_data_has_rarer_checkpoints(void **state)
{
    struct machine *machine = bench_machine(*state, 1);
    machine->spec.tuning.checkpoint_log_bytes = LOG / 8;
    static const uint64_t data[] = {LOG / 4, LOG, 12 * LOG}, wanted[] = {0, LOG / 2, 4 * LOG};
    for (size_t i = 0; i < 3; i++) {
        grow(machine, (int64_t)data[i]);
        assert_true(add(machine));
        assert_in_range(spacing, wanted[i], wanted[i] + wanted[i] / 100);
    }
    machine->options.log_bytes = 4 * LOG; /* each segment is an open file */
    grow(machine, 20 * LOG);
    assert_true(add(machine));
    assert_int_equal(spacing, 128 * SEGMENT);
}

/* If 256 commands fill a quarter of this log, they have 1 KiB each. */
static void large_commands_have_rarer_checkpoints(void **state)
{
    struct machine *machine = bench_machine(*state, 1);
    static const uint64_t data[] = {LOG / 16, LOG / 16 * 3, LOG / 2}, wanted[] = {0, LOG / 8 * 3, LOG / 2};
    machine->spec.tuning.checkpoint_log_bytes = LOG / 4;
    obedient = false;
    for (size_t i = 0; i < 3; i++) {
        grow(machine, (int64_t)data[i]);
        assert_true(add(machine));
        assert_in_range(spacing, wanted[i], wanted[i] + wanted[i] / 100);
    }
    grow(machine, LOG / 4);
    for (int i = 0; i < 256; i++)
        assert_true(add(machine));
    assert_int_equal(spacing, 0);
}

static bool checkpoints(const struct machine *machine)
{
    struct node_group_status status;
    assert_true(node_group_status(machine->node, BENCH_GROUP, &status));
    return status.checkpointing;
}

/* Of 128 pieces, with a write in each millisecond. */
static void a_checkpoint_hurries_before_its_member_has_too_many_entries(void **state)
{
    struct machine *machine = bench_machine(*state, 1);
    grow(machine, 8 * LOG);
    for (uint32_t entries_max = 4096; entries_max >= 256; entries_max /= 16) {
        machine->spec.tuning.log_entries_max = entries_max;
        node_checkpoint_ask(machine->node, BENCH_GROUP);
        uint32_t entries = 0;
        do {
            assert_true(add(machine));
            entries++;
        } while (checkpoints(machine));
        assert_in_range(entries, entries_max == 256 ? 96 : 129, entries_max / 2);
    }
}

/* Has a checkpoint written, with one turn and one write of that size in each millisecond. Returns the turns. */
static size_t turns_of_checkpoint(struct machine *machine, size_t write_bytes)
{
    static const uint8_t filling[2 * SEGMENT];
    size_t turns = 0;
    node_checkpoint_ask(machine->node, BENCH_GROUP);
    do {
        assert_true(node_request_room(machine->node, BENCH_GROUP, false));
        struct buffer *out = node_request_begin(machine->node, BENCH_GROUP, false);
        size_t at = command_begin(out, TALLY_ADD, 0, 2);
        assert_true(command_argument(out, span_string("1")) && command_argument(out, span_of(filling, write_bytes)));
        command_end(out, at);
        node_request_commit(machine->node, BENCH_GROUP, false, ++turns);
        machine->bench->now_ns += NS_PER_MS;
        machine_turn(machine);
        assert_int_equal(node_write(machine->node), 1);
        machine->answer_count = 0;
    } while (turns < 2 || checkpoints(machine));
    machine_settle(machine);
    return turns;
}

/* Of 128 pieces. The log may grow by half of the data, though each write is larger than a piece. */
static void a_checkpoint_hurries_before_the_log_has_too_many_bytes(void **state)
{
    enum { DATA = 8 * LOG, LARGE = SEGMENT + SEGMENT / 4 };
    struct machine *machine = bench_machine(*state, 1);
    grow(machine, DATA);
    assert_true(turns_of_checkpoint(machine, 1) > 128);
    assert_in_range(turns_of_checkpoint(machine, LARGE) * LARGE, DATA / 4, DATA / 2);
    assert_int_equal(node_counters(machine->node)->checkpoints_failed, 0);
    assert_int_equal(node_counters(machine->node)->checkpoints, 2);
}

/* The disk is as full as before; what the log gives up is room enough. */
static void a_full_disk_is_made_room_on(void **state)
{
    struct machine *machine = bench_machine(*state, 1);
    machine->disk.capacity = disk_testing_bytes(&machine->disk) + SEGMENT / 2;
    for (int i = 0; i < 500; i++)
        assert_true(add(machine));
    assert_true(asked > 5);
    assert_null(node_failure(machine->node));
}

/* The checkpoint finds no room either: it is tried again when there is some, less than a segment. */
static void a_checkpoint_without_room_is_tried_again(void **state)
{
    struct machine *machine = bench_machine(*state, 1);
    grow(machine, SEGMENT / 4);
    machine->disk.capacity = disk_testing_bytes(&machine->disk);
    while (room > 0)
        assert_true(add(machine));
    assert_true(node_counters(machine->node)->checkpoints_failed > 0);
    uint64_t failed = node_counters(machine->node)->checkpoints_failed;
    let_pass(machine, 9000);
    assert_true(node_counters(machine->node)->checkpoints_failed <= failed + 1); /* nothing has changed */
    machine->disk.capacity += SEGMENT / 2;
    let_pass(machine, 600);
    assert_true(room > 0);
    for (int i = 0; i < 100; i++)
        assert_true(add(machine));
}

/* Two are kept, and a third is written before one goes: unless there is no room for it. */
static void a_checkpoint_takes_the_place_of_an_old_one(void **state)
{
    struct machine *machine = bench_machine(*state, 1);
    grow(machine, 2 * SEGMENT);
    while (node_counters(machine->node)->checkpoints < 2)
        assert_true(add(machine));
    machine->disk.capacity = disk_testing_bytes(&machine->disk);
    uint64_t written = node_counters(machine->node)->checkpoints;
    for (int i = 0; i < 20000 && node_counters(machine->node)->checkpoints < written + 3; i++)
        (void)add(machine);
    assert_int_equal(node_counters(machine->node)->checkpoints, written + 3);
    assert_null(node_failure(machine->node));
}

static void a_log_that_cannot_be_cut_takes_the_place_of_an_old_checkpoint(void **state)
{
    struct machine *machine = bench_machine(*state, 1);
    grow(machine, 4 * SEGMENT);
    while (node_counters(machine->node)->checkpoints < 2)
        assert_true(add(machine));
    obedient = false;
    machine->disk.capacity = disk_testing_bytes(&machine->disk);
    while (add(machine))
        ;
    let_pass(machine, 9000);
    assert_false(add(machine));
    let_pass(machine, 2000);
    assert_true(add(machine));
}

/* What a member must store it stores, full as the disk may be: it takes time. */
static void nothing_ends_a_node_without_room(void **state)
{
    struct machine *machine = bench_machine(*state, 1);
    obedient = false;
    machine->disk.capacity = disk_testing_bytes(&machine->disk);
    int done = 0;
    while (add(machine))
        done++;
    assert_true(done > 30);
    for (int i = 0; i < 10; i++)
        assert_false(add(machine));
    assert_null(node_failure(machine->node));
    machine->disk.capacity = SIZE_MAX;
    let_pass(machine, 500);
    assert_int_equal(machine_tally(machine)->total, done + 11);
    assert_true(add(machine));
}

/* A member that starts on a full disk must not believe that there is room. */
static void a_start_on_a_full_disk_is_told(void **state)
{
    struct machine *machine = bench_machine(*state, 1);
    obedient = false;
    machine->disk.capacity = disk_testing_bytes(&machine->disk);
    while (room > 0)
        assert_true(add(machine));
    machine_stop(machine);
    assert_int_equal(machine_start(machine, false), 0);
    machine_settle(machine);
    const struct puppet_seen *seen = puppet_last(machine_puppet(machine), EVENT_STORED);
    assert_non_null(seen);
    assert_int_equal(seen->b, 0);
}

/* ---- adopting ---- */

static uint64_t adopt_index;

static void adopts(struct puppet *puppet, const struct event *event, struct effects *out)
{
    static const uint32_t holder = 2;
    if (event->kind != EVENT_REQUEST || event->request.kind != REQUEST_READ)
        return;
    (void)puppet_mark(out, 77);
    puppet->adopting = true;
    effect_adopt(out, &holder, 1, adopt_index, 0);
}

/* Node 2 gets a checkpoint of that size for node 1. */
static void offer(struct bench *bench, int64_t bytes)
{
    struct machine *holder = start(bench, 2);
    grow(holder, bytes);
    while (node_counters(holder->node)->checkpoints == 0)
        assert_true(add(holder));
    struct node_group_status status;
    assert_true(node_group_status(holder->node, BENCH_GROUP, &status));
    adopt_index = status.checkpoint_index;
    bench_connect(bench, 1, 2);
    bench_settle(bench);
}

/* Its leader would ask it to adopt again at once, and all of the state would travel again. */
static void an_adoption_without_room_rests(void **state)
{
    struct bench *bench = *state;
    struct machine *machine = bench_machine(bench, 1);
    offer(bench, MUCH);
    machine->disk.capacity = disk_testing_bytes(&machine->disk) + SEGMENT;
    machine_puppet(machine)->script = adopts;
    machine_request(machine, true, TALLY_GET, 0, 500);
    bench_advance(bench, 500 * NS_PER_MS);
    assert_int_equal(puppet_count(machine_puppet(machine), EVENT_STATE, 0), 0);
    assert_true(disk_testing_bytes(&machine->disk) < machine->disk.capacity - SEGMENT / 2); /* nothing is left of it */
    bench_advance(bench, NS_PER_S);
    assert_int_equal(puppet_last(machine_puppet(machine), EVENT_STATE)->a, STATE_FAILED);
    machine->disk.capacity = SIZE_MAX;
    machine_request(machine, true, TALLY_GET, 0, 501);
    bench_advance(bench, NS_PER_S);
    assert_int_equal(puppet_last(machine_puppet(machine), EVENT_STATE)->a, STATE_ADOPTED);
}

/* No checkpoint comes, until the log takes no more; nor does a restart give it the rest of the disk. */
static void outgrow(struct machine *machine)
{
    obedient = false;
    machine->disk.capacity = disk_testing_bytes(&machine->disk) + 2 * LOG;
    while (add(machine))
        ;
    machine_stop(machine);
    assert_int_equal(machine_start(machine, false), 0);
    machine_puppet(machine)->script = hears;
    obedient = true;
}

/* Found by `world_locks_test 1029 1029`. */
static void a_log_beyond_its_size_leaves_room_for_a_checkpoint(void **state)
{
    struct machine *machine = bench_machine(*state, 1);
    grow(machine, 2 * SEGMENT);
    outgrow(machine);
    let_pass(machine, 1000);
    assert_int_equal(node_counters(machine->node)->checkpoints_failed, 0);
    for (int i = 0; i < 100; i++)
        assert_true(add(machine));
}

/* A restore writes the first segment without knowing the size that the node will use. */
static void a_larger_segment_counts_with_its_own_size(void **state)
{
    struct machine *machine = bench_machine(*state, 2);
    machine->options.wal_segment_bytes = LOG;
    assert_int_equal(machine_start(machine, true), 0);
    machine_settle(machine);
    machine_stop(machine);
    machine->options.wal_segment_bytes = SEGMENT;
    machine->options.log_bytes = LOG;
    assert_int_equal(machine_start(machine, false), 0);
    machine_settle(machine);
    machine->disk.capacity = disk_testing_bytes(&machine->disk) + LOG / 2;
    while (add(machine))
        ;
    assert_true(machine->disk.capacity - disk_testing_bytes(&machine->disk) >= SEGMENT);
}

/* The record before ADOPT needs a new segment. Found by `world_locks_test 631 631`, `world_handover_test 747 747`. */
static void a_log_beyond_its_size_leaves_room_for_an_adoption(void **state)
{
    struct bench *bench = *state;
    struct machine *machine = bench_machine(bench, 1);
    outgrow(machine);
    machine_puppet(machine)->script = adopts;
    offer(bench, SEGMENT / 2);
    machine_request(machine, true, TALLY_GET, 0, 500);
    bench_advance(bench, NS_PER_S);
    const struct puppet_seen *seen = puppet_last(machine_puppet(machine), EVENT_STATE);
    assert_non_null(seen);
    assert_int_equal(seen->a, STATE_ADOPTED);
}

/* The fetched file fits, but the record before ADOPT does not, and only the adoption can cut the log. */
static void the_record_of_an_adoption_takes_the_place_of_an_old_checkpoint(void **state)
{
    struct bench *bench = *state;
    struct machine *machine = bench_machine(bench, 1);
    grow(machine, 4 * SEGMENT);
    while (node_counters(machine->node)->checkpoints < 2) {
        node_checkpoint_ask(machine->node, BENCH_GROUP);
        let_pass(machine, 100);
        assert_true(add(machine));
    }
    obedient = false;
    machine->disk.capacity = disk_testing_bytes(&machine->disk) + SEGMENT / 2;
    while (add(machine))
        ;
    obedient = true;
    machine_puppet(machine)->script = adopts;
    offer(bench, SEGMENT / 8);
    machine_request(machine, true, TALLY_GET, 0, 500);
    bench_advance(bench, 9 * NS_PER_S);
    assert_int_equal(puppet_last(machine_puppet(machine), EVENT_STATE)->a, STATE_DURABLE);
    bench_advance(bench, 2 * NS_PER_S);
    assert_int_equal(puppet_last(machine_puppet(machine), EVENT_STATE)->a, STATE_ADOPTED);
}

/* Node 1 fetches once, so node 2 finds the damage only once, but fails to replace the file again and again. */
static void older_checkpoints_stay_while_the_youngest_is_damaged(void **state)
{
    struct bench *bench = *state;
    struct machine *machine = bench_machine(bench, 1), *holder = bench_machine(bench, 2);
    char older[DISK_NAME_SIZE_MAX], youngest[DISK_NAME_SIZE_MAX];
    offer(bench, SEGMENT / 2);
    checkpoint_file_name(older, BENCH_GROUP, adopt_index);
    assert_true(add(holder));
    node_checkpoint_ask(holder->node, BENCH_GROUP);
    let_pass(holder, 100);
    adopt_index = machine_puppet(holder)->delivered_index;
    checkpoint_file_name(youngest, BENCH_GROUP, adopt_index);
    disk_testing_file(&holder->disk, youngest)->bad[0] = 1;
    holder->disk.capacity = 0;
    machine_puppet(machine)->script = adopts;
    machine_request(machine, true, TALLY_GET, 0, 500);
    bench_advance(bench, 100 * NS_PER_MS);
    while (add(holder))
        ;
    let_pass(holder, 25000);
    assert_true(node_counters(holder->node)->checkpoints_failed > 2);
    assert_non_null(disk_testing_file(&holder->disk, older));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(small_writes_keep_to_the_logs_size),
        TEST(a_member_is_not_pestered),
        TEST(much_data_has_a_longer_log),
        TEST(much_data_has_rarer_checkpoints),
        TEST(large_commands_have_rarer_checkpoints),
        TEST(a_checkpoint_hurries_before_its_member_has_too_many_entries),
        TEST(a_checkpoint_hurries_before_the_log_has_too_many_bytes),
        TEST(a_full_disk_is_made_room_on),
        TEST(a_checkpoint_without_room_is_tried_again),
        TEST(a_checkpoint_takes_the_place_of_an_old_one),
        TEST(a_log_that_cannot_be_cut_takes_the_place_of_an_old_checkpoint),
        TEST(nothing_ends_a_node_without_room),
        TEST(a_start_on_a_full_disk_is_told),
        TEST(an_adoption_without_room_rests),
        TEST(a_log_beyond_its_size_leaves_room_for_a_checkpoint),
        TEST(a_log_beyond_its_size_leaves_room_for_an_adoption),
        TEST(the_record_of_an_adoption_takes_the_place_of_an_old_checkpoint),
        TEST(older_checkpoints_stay_while_the_youngest_is_damaged),
        TEST(a_larger_segment_counts_with_its_own_size),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
