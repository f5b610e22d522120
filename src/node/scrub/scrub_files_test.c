/* Reading the files back and replacing them, on a node that is alone. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "node/backup/node_backup.h"
#include "node/scrub/scrub_internal.h"
#include "protocol/registry.h"
#include "storage/note.h"
#include "storage/wal_internal.h"
#include "testing/node_testing.h"

enum { SEGMENT_BYTES = 2 * FILE_CHECK_PIECE_BYTES, BLOCKS = SEGMENT_BYTES / DISK_ALIGNMENT, STATE_BYTES = 300000 };

static struct bench *bench;
static struct machine *machine;
static int64_t total;

static void pass(int64_t ms)
{
    bench_advance(bench, ms * NS_PER_MS);
    assert_null(node_failure(machine->node));
}

static void add(void)
{
    machine_request(machine, false, TALLY_ADD, 1, (uint64_t)++total);
    pass(1);
}

static void save(void)
{
    add();
    node_checkpoint_ask(machine->node, BENCH_GROUP);
    pass(200);
}

static int begin(void **state)
{
    (void)state;
    total = 0;
    bench = bench_create(1, protocol_find("raft"), &tally_service);
    machine = bench_machine(bench, 1);
    machine->options.wal_segment_bytes = SEGMENT_BYTES;
    machine->options.boot = 1;
    assert_int_equal(machine_start(machine, true), 0);
    pass(2000);
    add();
    return 0;
}

static int end(void **state)
{
    (void)state;
    bench_free(bench);
    return 0;
}

static struct member *member(void)
{
    return machine->node->members[0];
}

static struct disk_testing_file *segment_file(uint32_t number)
{
    char name[DISK_NAME_SIZE_MAX];
    wal_segment_name(name, number);
    return disk_testing_file(&machine->disk, name);
}

static struct disk_testing_file *checkpoint_file(uint64_t index)
{
    char name[DISK_NAME_SIZE_MAX];
    checkpoint_file_name(name, BENCH_GROUP, index);
    return disk_testing_file(&machine->disk, name);
}

static struct disk_testing_file *spare_file(void)
{
    assert_true(machine->node->wal->spare_count > 0);
    return segment_file(machine->node->wal->spares[0].number);
}

static void scrub(void)
{
    node_scrub_ask(machine->node, 0);
    pass(2000);
}

static void has_repaired_and_restarts(uint64_t files)
{
    const struct scrub_status status = node_scrub_status(machine->node);
    assert_int_equal(status.counters.damaged_files, files);
    assert_int_equal(status.counters.repaired_files, files);
    for (const struct disk_testing_file *file = machine->disk.files;
         file < machine->disk.files + DISK_TESTING_FILES_MAX; file++)
        for (size_t block = 0; block < file->size / DISK_ALIGNMENT; block++)
            assert_false(file->bad[block]);
    assert_true(machine->node->wal->spare_count > 0);
    machine_stop(machine);
    assert_int_equal(machine_start(machine, false), 0);
    pass(2000);
    assert_int_equal(machine_tally(machine)->total, total);
}

/* ---- the parts of the log that hold no records ---- */

static void a_spare_with_a_bad_sector_is_replaced(void **state)
{
    (void)state;
    spare_file()->bad[1] = 1;
    scrub();
    has_repaired_and_restarts(1);
}

static void a_spare_with_a_damaged_head_is_replaced_without_a_report(void **state)
{
    (void)state;
    uint32_t number = machine->node->wal->spares[0].number;
    spare_file()->seen[100] ^= 1;
    scrub();
    assert_null(segment_file(number));
    has_repaired_and_restarts(0);
}

static void a_bad_sector_anywhere_behind_the_last_record_is_found(void **state)
{
    (void)state;
    for (int is_last = 0; is_last <= 1; is_last++) {
        const struct wal_segment *current = wal_current(machine->node->wal);
        segment_file(current->number)->bad[is_last ? BLOCKS - 1 : current->begun / DISK_ALIGNMENT] = 1;
        scrub();
        has_repaired_and_restarts(1);
    }
}

static void damage_in_the_padding_of_the_last_write_is_found(void **state)
{
    (void)state;
    const struct wal_segment *current = wal_current(machine->node->wal);
    segment_file(current->number)->seen[current->begun - DISK_ALIGNMENT / 2] ^= 1;
    scrub();
    has_repaired_and_restarts(1);
}

static bool is_being_read(uint32_t segment)
{
    const struct reading *reading = &scrub_of(machine->node)->reading;
    const struct scrub_file *file = reading->is_open ? &reading->files[reading->file_count - 1] : NULL;
    return file != NULL && file->kind == FILE_SEGMENT && file->number == segment;
}

static void recycle_a_bad_segment(bool while_it_is_read)
{
    const struct wal *wal = machine->node->wal;
    uint32_t first = wal_current(wal)->number;
    while (wal_current(wal)->number == first)
        add();
    segment_file(first)->bad[BLOCKS - 1] = 1;
    node_scrub_ask(machine->node, 64 << 10);
    pass(1);
    for (int ms = 0; while_it_is_read && !is_being_read(first); ms += 10) {
        assert_true(ms < 60000);
        pass(10);
    }
    member()->kept.mended_from = wal_position_behind(wal, BENCH_GROUP, first); /* so that it keeps nothing for laggards
                                                                                */
    save();
    assert_false(wal_has_segment(wal, first));
    assert_int_equal(node_scrub_status(machine->node).counters.damaged_files, 0);
    pass(60000);
    has_repaired_and_restarts(1);
}

static void a_segment_that_is_recycled_during_the_pass_is_read_under_its_new_name(void **state)
{
    (void)state;
    recycle_a_bad_segment(false);
}

static void a_segment_that_is_recycled_while_it_is_read_is_read_to_its_end(void **state)
{
    (void)state;
    recycle_a_bad_segment(true);
}

/* ---- small files ---- */

enum damage { FLIPPED_BIT, BAD_SECTOR, REMOVED };

static void damage_file(const char *name, enum damage damage)
{
    struct disk *disk = &machine->disk.door;
    struct disk_testing_file *file = disk_testing_file(&machine->disk, name);
    if (damage == FLIPPED_BIT)
        for (size_t at = 20; at < file->size; at += DISK_ALIGNMENT)
            file->stable[at] = file->seen[at] ^= 1;
    else if (damage == BAD_SECTOR)
        file->bad[0] = 1;
    else
        assert_int_equal(disk->now(disk, &(struct disk_request){.op = DISK_REMOVE, .name = name}), OK);
}

static void small_files_are_written_again(void **state)
{
    (void)state;
    const struct span joined = span_string("how it joined");
    assert_int_equal(note_write(&machine->disk.door, machine->disk_heap, "joined", 0, 0, joined), OK);
    has_repaired_and_restarts(0);
    for (enum damage damage = FLIPPED_BIT; damage <= REMOVED; damage++) {
        damage_file("identity", damage);
        damage_file("inventory", damage);
        damage_file("joined", damage);
        scrub();
        scrub(); /* it finds nothing more */
        has_repaired_and_restarts(3);
        assert_int_equal(machine->node->identity.since, 0);
        assert_true(span_equal(buffer_span(&scrub_of(machine->node)->joined), joined));
    }
}

/* Its checksum is right. The next start would refuse the directory. */
static void an_identity_of_another_node_is_replaced(void **state)
{
    (void)state;
    struct identity other = machine->node->identity;
    other.node++;
    assert_int_equal(identity_write(machine->node->disk, machine->heap, &other), OK);
    scrub();
    has_repaired_and_restarts(1);
}

/* ---- a slow disk ---- */

static void no_piece_is_read_before_the_disk_has_fetched_it(void **state)
{
    (void)state;
    uint64_t fetches = 0;
    machine->disk.completes_later = true;
    node_scrub_ask(machine->node, 0);
    while (node_scrub_status(machine->node).counters.passes == 0) {
        uint64_t reads = machine->disk.reads;
        for (int turn = 0; turn < 5; turn++) {
            bench->now_ns += 10 * NS_PER_MS;
            machine_settle(machine);
        }
        assert_int_equal(machine->disk.reads, reads);
        fetches += scrub_of(machine->node)->reading.is_fetching;
        machine_disk(machine);
        machine_turn(machine);
    }
    assert_true(fetches > 4 && node_scrub_status(machine->node).counters.read_bytes > 2 * SEGMENT_BYTES);
}

/* ---- checkpoints ---- */

/* Returns the index of a checkpoint whose last frame is damaged. */
static uint64_t save_and_damage(void)
{
    machine_request(machine, false, TALLY_GROW, STATE_BYTES, UINT32_MAX);
    save();
    checkpoint_file(member()->checkpoint_index)->seen[STATE_BYTES] ^= 1;
    return member()->checkpoint_index;
}

static void a_repair_on_a_full_disk_keeps_the_sound_checkpoint(void **state)
{
    (void)state;
    save();
    uint64_t sound = member()->checkpoint_index;
    (void)save_and_damage();
    machine->disk.capacity = disk_testing_bytes(&machine->disk);
    scrub();
    pass(30000);
    assert_true(node_counters(machine->node)->checkpoints_failed > 2);
    assert_non_null(checkpoint_file(sound));
    machine->disk.capacity = SIZE_MAX;
    pass(30000);
    has_repaired_and_restarts(1);
}

static int lend(uint64_t index)
{
    struct buffer out = {.heap = machine->heap};
    int result = node_backup_state(machine->node, BENCH_GROUP, index, STATE_BYTES - DISK_ALIGNMENT, &out);
    buffer_free(&out);
    return result;
}

static void a_backup_lets_go_of_a_damaged_checkpoint(void **state)
{
    (void)state;
    uint64_t index = save_and_damage();
    assert_int_equal(lend(index), ERROR_CORRUPT);
    assert_int_equal(checkpoint_file(index)->open_count, 0);
    scrub();
    assert_int_equal(lend(member()->checkpoint_index), OK);
}

static void state_transfer_lets_go_of_a_checkpoint_that_is_written_again(void **state)
{
    (void)state;
    uint64_t index = save_and_damage();
    member()->lending.index = index;
    assert_int_equal(checkpoint_open(&member()->lending.reader, machine->node->heap, machine->node->disk, BENCH_GROUP,
                                     index, &member()->lending.head),
                     OK);
    uint64_t checkpoints = node_counters(machine->node)->checkpoints;
    member_forget_base(member());
    member()->cutting.asked = true;
    member_wake(member());
    pass(200);
    assert_int_equal(node_counters(machine->node)->checkpoints, checkpoints + 1);
    assert_int_equal(member()->checkpoint_index, index);
    assert_null(member()->lending.reader);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_spare_with_a_bad_sector_is_replaced),
        TEST(a_spare_with_a_damaged_head_is_replaced_without_a_report),
        TEST(a_bad_sector_anywhere_behind_the_last_record_is_found),
        TEST(damage_in_the_padding_of_the_last_write_is_found),
        TEST(a_segment_that_is_recycled_during_the_pass_is_read_under_its_new_name),
        TEST(a_segment_that_is_recycled_while_it_is_read_is_read_to_its_end),
        TEST(small_files_are_written_again),
        TEST(an_identity_of_another_node_is_replaced),
        TEST(no_piece_is_read_before_the_disk_has_fetched_it),
        TEST(a_repair_on_a_full_disk_keeps_the_sound_checkpoint),
        TEST(a_backup_lets_go_of_a_damaged_checkpoint),
        TEST(state_transfer_lets_go_of_a_checkpoint_that_is_written_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
