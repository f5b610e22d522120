/* The mirror's decisions at a start, and the repairs that faults of one side at a time do not reach. Its behaviour
 * under a running node is tested in the simulator (lab/search/mirror_crash_test.c). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/crc32c.h"
#include "base/error.h"
#include "base/heap_system.h"
#include "base/time.h"
#include "storage/checkpoint_internal.h"
#include "storage/disk_memory.h"
#include "storage/identity.h"
#include "storage/inventory.h"
#include "storage/mirror/mirror.h"
#include "storage/note.h"
#include "storage/wal_internal.h"
#include "testing/disk_testing.h"

static struct heap *heap;
static struct disk_testing disks[3];
static struct mirror *mirror;
static const char *const *rules_off;
static char why[400];
static int open_error; /* of open_fails */

static bool has_landed; /* an operation whose completion is still to be told */
static uint64_t landed_token;

static void await_write(void *context, unsigned side, uint64_t token)
{
    int status;
    (void)context;
    assert_int_equal(landed_token = disk_testing_complete(&disks[side], 0, &status), token);
    has_landed = true;
}

static int open_with(struct disk_testing *first, struct disk_testing *second)
{
    static uint64_t pair;
    const struct mirror_options options = {
        .sides = {first != NULL ? &first->door : NULL, second != NULL ? &second->door : NULL},
        .names = {"A", "B"},
        .rules_off = rules_off,
        .await_write = await_write,
        .pair = ++pair};
    return mirror_open(&mirror, heap, &options, why, sizeof why);
}

static void states_are(enum mirror_state first, enum mirror_state second)
{
    assert_int_equal(mirror_status(mirror, 0)->state, first);
    assert_int_equal(mirror_status(mirror, 1)->state, second);
}

static void store(struct disk *disk, const char *text)
{
    assert_int_equal(note_write(disk, heap, "groups", 1, 1, span_string(text)), OK);
}

static void holds(struct disk *disk, const char *text)
{
    struct buffer read = {.heap = heap};
    assert_int_equal(note_read(disk, "groups", 1, 1, &read), OK);
    assert_true(span_equal(buffer_span(&read), span_string(text)));
    buffer_free(&read);
}

/* Two current sides that hold the note "old", and are closed. */
static int set_up(void **state)
{
    (void)state;
    heap = heap_create_system(64 << 20);
    open_error = ERROR_IO;
    for (size_t i = 0; i < 3; i++)
        disk_testing_init(&disks[i], heap, i);
    assert_int_equal(open_with(&disks[0], &disks[1]), OK);
    store(mirror_door(mirror), "old");
    assert_int_equal(identity_write(mirror_door(mirror), heap, &(struct identity){.node = 1}), OK);
    assert_int_equal(mirror_begin(mirror), OK);
    assert_true(mirror_attach(mirror, 1, &disks[1].door));
    states_are(MIRROR_CURRENT, MIRROR_CURRENT);
    mirror_close(mirror, true);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    heap_destroy_system(heap);
    return 0;
}

static void go_on_without(unsigned side, const char *text)
{
    assert_int_equal(open_with(&disks[0], &disks[1]), OK);
    assert_int_equal(mirror_begin(mirror), OK);
    disks[side].fail_writes = ERROR_IO;
    store(mirror_door(mirror), text);
    disks[side].fail_writes = 0;
    assert_int_equal(mirror_status(mirror, side)->state, MIRROR_AWAY);
    mirror_close(mirror, false);
}

static void either_copy_of_the_note_says_alone(void **state)
{
    (void)state;
    go_on_without(0, "new");
    for (size_t copy = 0; copy < 2; copy++) {
        uint8_t *byte = disk_testing_file(&disks[1], MIRROR_NOTE_NAME)->seen + copy * DISK_ALIGNMENT + 6;
        *byte ^= 3;
        assert_int_equal(open_with(&disks[0], &disks[1]), OK);
        states_are(MIRROR_AWAY, MIRROR_CURRENT);
        assert_false(mirror_door(mirror)->may_be_stale);
        holds(mirror_door(mirror), "new");
        mirror_close(mirror, false);
        *byte ^= 3;
    }
}

/* A crash comes between the two writes of the note. After the next start, the copy that was written decays. */
static void a_start_completes_a_note_that_was_half_written(void **state)
{
    (void)state;
    uint8_t paired[DISK_ALIGNMENT];
    uint8_t *note = disk_testing_file(&disks[1], MIRROR_NOTE_NAME)->seen;
    assert_int_equal(open_with(&disks[0], &disks[1]), OK);
    memcpy(paired, note + DISK_ALIGNMENT, sizeof paired);
    assert_true(mirror_lose(mirror, 0, "it is gone"));
    memcpy(note + DISK_ALIGNMENT, paired, sizeof paired);
    mirror_close(mirror, false);

    assert_int_equal(open_with(NULL, &disks[1]), OK);
    assert_int_equal(mirror_begin(mirror), OK);
    store(mirror_door(mirror), "new");
    mirror_close(mirror, true);
    note[100] ^= 1;
    assert_int_equal(open_with(&disks[0], &disks[1]), OK);
    holds(mirror_door(mirror), "new");
    states_are(MIRROR_AWAY, MIRROR_CURRENT);
}

static void without_the_note_a_stale_side_is_believed(void **state)
{
    (void)state;
    static const char *const off[] = {SAFEGUARD_MIRROR_NOTE, NULL};
    rules_off = off;
    go_on_without(0, "new");
    rules_off = NULL;
    assert_int_equal(open_with(&disks[0], &disks[1]), OK);
    holds(mirror_door(mirror), "old");
}

static void nothing_is_complete_while_the_note_cannot_be_written(void **state)
{
    (void)state;
    assert_int_equal(open_with(&disks[0], &disks[1]), OK);
    assert_int_equal(mirror_begin(mirror), OK);
    disks[0].fail_writes = ERROR_IO;
    assert_true(mirror_lose(mirror, 1, "it is gone"));
    const struct disk_request request = {.op = DISK_REMOVE, .name = "groups"};
    assert_int_equal(mirror_door(mirror)->now(mirror_door(mirror), &request), ERROR_IO);
    disks[0].fail_writes = 0;
    assert_int_equal(mirror_door(mirror)->now(mirror_door(mirror), &request), OK);
    assert_false(mirror_lose(mirror, 0, "it is the last"));
}

/* The node has written, and five seconds have passed. From now on the disks do only what the test completes. */
static void begin_round(void)
{
    assert_int_equal(open_with(&disks[0], &disks[1]), OK);
    assert_int_equal(mirror_begin(mirror), OK);
    store(mirror_door(mirror), "new");
    disks[0].completes_later = disks[1].completes_later = true;
    mirror_tick(mirror, NS_PER_S);
    mirror_tick(mirror, 6 * NS_PER_S);
}

static bool complete_one(void)
{
    int status;
    unsigned side = disks[0].pending_count == 0;
    if (disks[side].pending_count == 0)
        return false;
    uint64_t token = disk_testing_complete(&disks[side], 0, &status);
    mirror_complete(mirror, side, token, status);
    return true;
}

enum { ROUND_STEPS = 12, ROUND_AT = 32 };

static uint8_t round_of(unsigned side, size_t copy)
{
    return disk_testing_file(&disks[side], MIRROR_NOTE_NAME)->seen[copy * DISK_ALIGNMENT + ROUND_AT];
}

static void a_round_waits_for_no_disk(void **state)
{
    (void)state;
    begin_round();
    uint8_t before[] = {round_of(0, 0), round_of(1, 0)};
    for (int64_t step = 0; step < ROUND_STEPS; step++) {
        uint64_t reads = disks[0].reads + disks[1].reads;
        mirror_tick(mirror, (20 + 10 * step) * NS_PER_S);
        assert_int_equal(disks[0].reads + disks[1].reads, reads);
        assert_int_equal(disks[0].pending_count + disks[1].pending_count, 1);
        assert_true(complete_one());
    }
    assert_false(complete_one());
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(round_of(i / 2, i % 2), before[i / 2] + 2);
}

static void a_round_that_fails_costs_its_side_unless_room_is_short(void **state)
{
    (void)state;
    begin_round();
    disks[1].fail_writes = ERROR_NO_SPACE;
    while (complete_one())
        states_are(MIRROR_CURRENT, MIRROR_CURRENT);
    disks[1].fail_writes = ERROR_IO;
    mirror_tick(mirror, 11 * NS_PER_S);
    while (complete_one())
        continue;
    states_are(MIRROR_CURRENT, MIRROR_AWAY);
    assert_true(mirror_is_rid_of(mirror, 1));
    assert_int_equal(disk_testing_file(&disks[1], MIRROR_NOTE_NAME)->open_count, 0);
}

static void a_round_that_is_under_way_does_not_undo_the_note_of_being_alone(void **state)
{
    for (unsigned i = 0; i < MIRROR_SIDES * ROUND_STEPS; i++) {
        unsigned left = i % MIRROR_SIDES;
        assert_int_equal(tear_down(state), 0);
        assert_int_equal(set_up(state), 0);
        begin_round();
        for (unsigned step = 0; step < i / MIRROR_SIDES; step++)
            assert_true(complete_one());
        has_landed = false;
        assert_true(mirror_lose(mirror, 1 - left, "it is gone"));
        if (has_landed)
            mirror_complete(mirror, left, landed_token, OK);
        else
            assert_true(complete_one());
        assert_false(complete_one());
        assert_true(mirror_is_rid_of(mirror, 1 - left));
        mirror_close(mirror, false);
        for (size_t copy = 0; copy < 2; copy++) {
            uint8_t *byte = disk_testing_file(&disks[left], MIRROR_NOTE_NAME)->seen + copy * DISK_ALIGNMENT + 100;
            *byte ^= 1;
            assert_int_equal(open_with(&disks[0], &disks[1]), OK);
            assert_int_equal(mirror_status(mirror, 1 - left)->state, MIRROR_AWAY);
            assert_false(mirror_door(mirror)->may_be_stale);
            mirror_close(mirror, false);
            *byte ^= 1;
        }
    }
}

static void both_sides_are_current_wherever_a_round_ends(void **state)
{
    for (unsigned i = 0; i < 4 * ROUND_STEPS; i++) {
        assert_int_equal(tear_down(state), 0);
        assert_int_equal(set_up(state), 0);
        begin_round();
        for (unsigned step = 0; step < i / 4; step++)
            assert_true(complete_one());
        if (i % 4 == 0)
            mirror_close(mirror, true);
        for (unsigned side = 0; side < MIRROR_SIDES; side++) {
            disks[side].pending_count *= i % 4 != 0; /* a host that stops has dropped them */
            random_seed(&disks[side].random, i);
            disk_testing_crash(&disks[side]);
        }
        assert_int_equal(open_with(&disks[0], &disks[1]), OK);
        states_are(MIRROR_CURRENT, MIRROR_CURRENT);
    }
}

static void sides_that_have_both_gone_on_are_not_overwritten(void **state)
{
    (void)state;
    go_on_without(0, "on B");
    assert_int_equal(open_with(&disks[0], NULL), OK);
    assert_true(mirror_door(mirror)->may_be_stale);
    assert_int_equal(mirror_begin(mirror), OK);
    store(mirror_door(mirror), "on A");
    assert_false(mirror_attach(mirror, 1, &disks[1].door));
    mirror_close(mirror, true);
    assert_int_equal(open_with(&disks[0], &disks[1]), ERROR_EXISTS);

    assert_int_equal(open_with(&disks[0], &disks[2]), OK);
    assert_int_equal(mirror_begin(mirror), OK);
    assert_true(mirror_attach(mirror, 1, &disks[2].door));
    mirror_close(mirror, true);
    assert_int_equal(open_with(&disks[0], &disks[1]), ERROR_EXISTS);
    holds(&disks[1].door, "on B");
    holds(&disks[2].door, "on A");
}

/* The node starts from a disk that was taken out long ago. The side with the later writes is mounted too late. */
static void a_side_that_has_gone_on_with_a_third_disk_is_not_filled(void **state)
{
    (void)state;
    go_on_without(0, "on B");
    assert_int_equal(open_with(&disks[0], &disks[2]), OK);
    assert_int_equal(mirror_begin(mirror), OK);
    assert_true(mirror_attach(mirror, 1, &disks[2].door));
    store(mirror_door(mirror), "on A");
    mirror_close(mirror, true);

    assert_int_equal(open_with(&disks[0], &disks[1]), ERROR_EXISTS);
    assert_int_equal(open_with(NULL, &disks[1]), OK);
    assert_int_equal(mirror_begin(mirror), OK);
    assert_false(mirror_attach(mirror, 0, &disks[0].door));
    holds(&disks[0].door, "on A");
}

static void a_release_without_mirrors_leaves_the_other_side_stale(void **state)
{
    (void)state;
    assert_int_equal(identity_write(&disks[1].door, heap, &(struct identity){.node = 1, .incarnation = 2}), OK);
    store(&disks[1].door, "new");
    assert_int_equal(open_with(&disks[0], &disks[1]), OK);
    states_are(MIRROR_AWAY, MIRROR_CURRENT);
    holds(mirror_door(mirror), "new");
}

static void a_side_that_is_half_filled_is_never_used(void **state)
{
    (void)state;
    enum mirror_word word;
    go_on_without(0, "new");
    assert_int_equal(open_with(&disks[0], &disks[1]), OK);
    assert_int_equal(mirror_begin(mirror), OK);
    disks[0].completes_later = true;
    assert_true(mirror_attach(mirror, 0, &disks[0].door));
    states_are(MIRROR_FILLING, MIRROR_CURRENT);
    disk_testing_crash(&disks[0]);
    assert_int_equal(open_with(&disks[0], NULL), ERROR_NOT_FOUND);
    assert_int_equal(open_with(&disks[0], &disks[2]), ERROR_NOT_FOUND);
    assert_int_equal(mirror_check_single(&disks[0].door, heap, "A", &word, why, sizeof why), ERROR_INVALID);
    assert_int_equal(mirror_check_single(&disks[1].door, heap, "B", &word, why, sizeof why), OK);
}

/* Somebody removes the files of the source while the first is copied. The note goes too, or has not gone yet. */
static void a_side_whose_source_was_emptied_stays_unfinished(void **state)
{
    for (unsigned keeps_note = 0; keeps_note < 2; keeps_note++) {
        uint32_t handle;
        assert_int_equal(tear_down(state), 0);
        assert_int_equal(set_up(state), 0);
        go_on_without(0, "new");
        assert_int_equal(open_with(&disks[2], &disks[1]), OK);
        assert_int_equal(mirror_begin(mirror), OK);
        if (keeps_note)
            assert_int_equal(mirror_door(mirror)->open(mirror_door(mirror), "log-0000000001", true, &handle), OK);
        disks[0].completes_later = true;
        assert_true(mirror_attach(mirror, 0, &disks[0].door));
        while (mirror_status(mirror, 0)->total_bytes == 0)
            assert_true(complete_one());
        const char *const names[] = {"groups", "identity", keeps_note ? "log-0000000001" : MIRROR_NOTE_NAME};
        for (size_t i = 0; i < 3; i++)
            assert_int_equal(
                disks[1].door.now(&disks[1].door, &(struct disk_request){.op = DISK_REMOVE, .name = names[i]}), OK);
        while (complete_one())
            continue;
        states_are(MIRROR_AWAY, MIRROR_CURRENT);
        struct mirror *running = mirror;
        assert_int_equal(open_with(&disks[0], &disks[2]), ERROR_NOT_FOUND);
        assert_non_null(strstr(why, "was being filled"));

        /* A source that has merely lost some files is still worth a copy. */
        mirror = running;
        disks[0].completes_later = false;
        assert_true(mirror_attach(mirror, 0, &disks[0].door));
        states_are(keeps_note ? MIRROR_CURRENT : MIRROR_AWAY, MIRROR_CURRENT);
    }
}

/* A crash between two renames leaves such a file. The side with the bad sector may have more of them. */
static void a_file_that_one_side_has_and_cannot_read_costs_that_side(void **state)
{
    (void)state;
    const struct disk_request request = {.op = DISK_ALLOCATE, .name = "log-0000000007", .size = 2 * DISK_ALIGNMENT};
    assert_int_equal(disks[1].door.now(&disks[1].door, &request), OK);
    disk_testing_file(&disks[1], request.name)->bad[1] = 1;
    assert_int_equal(open_with(&disks[0], &disks[1]), OK);
    states_are(MIRROR_CURRENT, MIRROR_AWAY);
    assert_null(disk_testing_file(&disks[0], request.name));
}

static void a_copy_is_not_overwritten_by_one_that_is_damaged_too(void **state)
{
    (void)state;
    struct buffer read = {.heap = heap};
    disk_testing_file(&disks[0], "groups")->seen[100] ^= 1;
    disk_testing_file(&disks[1], "groups")->seen[200] ^= 1;
    assert_int_equal(open_with(&disks[0], &disks[1]), OK);
    assert_int_equal(note_read(mirror_door(mirror), "groups", 1, 1, &read), ERROR_CORRUPT);
    assert_int_equal(mirror_door(mirror)->repaired_blocks, 0);
    disk_testing_file(&disks[1], "groups")->seen[200] ^= 1;
    holds(mirror_door(mirror), "old");
    holds(&disks[0].door, "old");
}

static void a_side_is_not_filled_from_one_that_cannot_be_read(void **state)
{
    (void)state;
    go_on_without(0, "new");
    assert_int_equal(open_with(&disks[0], &disks[1]), OK);
    assert_int_equal(mirror_begin(mirror), OK);
    disk_testing_file(&disks[1], "groups")->bad[0] = 1;
    (void)mirror_attach(mirror, 0, &disks[0].door);
    states_are(MIRROR_AWAY, MIRROR_CURRENT);
    assert_non_null(strstr(mirror_status(mirror, 0)->reason, "the other side fails to give groups"));
}

static uint8_t *checkpoint_on(unsigned side, uint32_t group, uint64_t index)
{
    char name[DISK_NAME_SIZE_MAX];
    checkpoint_name(name, group, index, false);
    return disk_testing_file(&disks[side], name)->seen;
}

static void save(uint32_t group, uint64_t index)
{
    const struct checkpoint_head head = {.group = group, .node = 1, .cluster = 7, .index = index};
    struct checkpoint_writer *writer;
    assert_int_equal(checkpoint_begin(&writer, heap, mirror_door(mirror), &head), OK);
    assert_int_equal(checkpoint_add(writer, span_string("state")), OK);
    int result = checkpoint_finish(writer, &head);
    while (result == 0)
        result = checkpoint_step(writer);
    assert_int_equal(result, 1);
    checkpoint_writer_free(writer);
}

/* One side has the head of an older checkpoint or of another group's there, or all of that file. */
static void the_head_of_another_checkpoint_replaces_no_good_one(void **state)
{
    (void)state;
    struct checkpoint_head head;
    assert_int_equal(open_with(&disks[0], &disks[1]), OK);
    save(0, 10);
    save(0, 20);
    save(1, 20);
    for (unsigned i = 0; i < 8; i++) {
        unsigned side = i % 2, group = i / 2 % 2;
        memcpy(checkpoint_on(side, 0, 20), checkpoint_on(side, group, 10 + 10 * group), (1 + i / 4) * DISK_ALIGNMENT);
        assert_int_equal(checkpoint_verify(heap, mirror_door(mirror), 7, 0, 20, &head), OK);
        assert_int_equal(checkpoint_verify(heap, &disks[side].door, 7, 0, 20, &head), OK);
    }
}

/* Each small file in turn gets the blocks of each other one on one side. */
static void a_block_of_another_small_file_replaces_no_good_one(void **state)
{
    static const char *const names[] = {"identity", "inventory", "groups", "joined", MIRROR_NOTE_NAME, "foreign"};
    uint8_t good[2 * DISK_ALIGNMENT];
    void *memory;
    for (unsigned i = 0; i < MIRROR_SIDES * 4 * 6; i++) {
        const char *name = names[i / 2 % 4], *other = names[i / 8];
        struct inventory_file inventory;
        uint32_t handle;
        if (name == other)
            continue;
        assert_int_equal(tear_down(state), 0);
        assert_int_equal(set_up(state), 0);
        assert_int_equal(open_with(&disks[0], &disks[1]), OK);
        struct disk *door = mirror_door(mirror);
        assert_int_equal(identity_write(door, heap, &(struct identity){.tag = 1, .node = 1}), OK);
        assert_int_equal(inventory_open(&inventory, door, heap, &(struct inventory){.log_end = 5}), OK);
        inventory_close(&inventory);
        assert_int_equal(note_write(door, heap, "joined", 0, 0, span_string("members")), OK);
        assert_int_equal(note_write(&disks[i % 2].door, heap, "foreign", 1, 2, span_string("of node 2")), OK);
        mirror_close(mirror, true);
        struct disk_testing_file *file = disk_testing_file(&disks[i % 2], name);
        memcpy(good, file->seen, file->size);
        for (size_t at = 0; at < file->size; at += DISK_ALIGNMENT)
            memcpy(file->seen + at, disk_testing_file(&disks[i % 2], other)->seen, DISK_ALIGNMENT);

        assert_int_equal(open_with(&disks[0], &disks[1]), OK);
        states_are(MIRROR_CURRENT, MIRROR_CURRENT);
        door = mirror_door(mirror);
        assert_int_equal(door->open(door, name, false, &handle), OK);
        assert_int_equal(door->read(door, handle, 0, disk_memory(heap, file->size, &memory), file->size), OK);
        for (unsigned side = 0; side < MIRROR_SIDES; side++)
            assert_true(memcmp(disk_testing_file(&disks[side], name)->seen, good, file->size) == 0);
    }
}

static void write_as(struct disk *disk, uint64_t tag, uint32_t node)
{
    struct inventory_file file;
    assert_int_equal(identity_write(disk, heap, &(struct identity){.tag = tag, .node = node}), OK);
    assert_int_equal(inventory_open(&file, disk, heap, &(struct inventory){.tag = tag, .node = node}), OK);
    inventory_close(&file);
}

/* One side gets one or both blocks from a node with another number or of another cluster, which has written more. */
static void a_block_of_another_node_replaces_no_good_one(void **state)
{
    uint8_t good[2 * DISK_ALIGNMENT];
    void *memory;
    for (unsigned i = 0; i < 16; i++) {
        const char *name = i & 2 ? "identity" : "inventory";
        uint32_t handle;
        assert_int_equal(tear_down(state), 0);
        assert_int_equal(set_up(state), 0);
        for (unsigned side = 0; side < MIRROR_SIDES; side++)
            write_as(&disks[side].door, 1, 1);
        for (int start = 0; start < 3; start++)
            write_as(&disks[2].door, i & 4 ? 2 : 1, i & 4 ? 1 : 2);
        uint8_t *bytes = disk_testing_file(&disks[i % 2], name)->seen;
        memcpy(good, bytes, sizeof good);
        memcpy(bytes, disk_testing_file(&disks[2], name)->seen, i & 8 ? sizeof good : DISK_ALIGNMENT);

        assert_int_equal(open_with(&disks[0], &disks[1]), OK);
        states_are(MIRROR_CURRENT, MIRROR_CURRENT);
        struct disk *door = mirror_door(mirror);
        assert_int_equal(door->open(door, name, false, &handle), OK);
        assert_int_equal(door->read(door, handle, 0, disk_memory(heap, sizeof good, &memory), sizeof good), OK);
        for (unsigned side = 0; side < MIRROR_SIDES; side++)
            assert_true(memcmp(disk_testing_file(&disks[side], name)->seen, good, sizeof good) == 0);
    }
}

static void the_mirror_of_another_node_is_refused(void **state)
{
    (void)state;
    static struct disk_testing other;
    disk_testing_init(&other, heap, 3);
    assert_int_equal(open_with(&disks[2], &other), OK);
    write_as(mirror_door(mirror), 1, 2);
    assert_int_equal(mirror_begin(mirror), OK);
    assert_true(mirror_attach(mirror, 1, &other.door));
    mirror_close(mirror, true);
    assert_int_equal(open_with(&disks[0], &other), ERROR_EXISTS);
    assert_int_equal(open_with(&disks[2], &disks[1]), ERROR_EXISTS);
}

static int open_fails(struct disk *disk, const char *name, bool create, uint32_t *handle)
{
    (void)disk;
    (void)name;
    (void)create;
    *handle = 0;
    return open_error;
}

static void a_removed_file_is_not_found_whichever_side_fails(void **state)
{
    (void)state;
    uint32_t handle;
    assert_int_equal(open_with(&disks[0], &disks[1]), OK);
    assert_int_equal(mirror_begin(mirror), OK);
    struct disk *door = mirror_door(mirror);
    assert_int_equal(door->now(door, &(struct disk_request){.op = DISK_REMOVE, .name = "groups"}), OK);
    for (unsigned side = 0; side < MIRROR_SIDES; side++) {
        const struct disk sound = disks[side].door;
        disks[side].door.open = open_fails;
        assert_int_equal(door->open(door, "groups", false, &handle), ERROR_NOT_FOUND);
        states_are(MIRROR_CURRENT, MIRROR_CURRENT);
        disks[side].door = sound;
    }
    disks[0].door.open = disks[1].door.open = open_fails;
    assert_int_equal(door->open(door, "groups", false, &handle), ERROR_IO);
}

static void count_record(void *count, const struct wal_found *found)
{
    (void)found;
    ++*(uint32_t *)count;
}

static struct wal *open_log(uint64_t incarnation, uint32_t *count)
{
    const struct wal_options options = {.node = 1,
                                        .incarnation = incarnation,
                                        .cluster = 7,
                                        .segment_bytes = 16 * DISK_ALIGNMENT,
                                        .writes_inflight_max = 1,
                                        .groups_max = 1};
    struct wal *wal;
    enum wal_condition condition;
    assert_int_equal(open_with(&disks[0], &disks[1]), OK);
    assert_int_equal(
        wal_open(&wal, heap, mirror_door(mirror), &options, &condition, count_record, count, why, sizeof why), OK);
    assert_int_equal(mirror_begin(mirror), OK);
    return wal;
}

static void a_record_that_has_decayed_on_both_sides_is_put_together(void **state)
{
    (void)state;
    static const uint8_t body[4 * DISK_ALIGNMENT];
    char name[DISK_NAME_SIZE_MAX];
    uint64_t position;
    uint32_t count = 0;
    struct wal *wal = open_log(1, &count);
    assert_int_equal(wal_append(wal, 0, 0, 0, span_of(body, sizeof body), span_of(NULL, 0), &position), OK);
    assert_int_equal(wal_write(wal), 1);
    wal_close(wal);
    mirror_close(mirror, true);
    wal_name(name, "log", 1);
    for (unsigned side = 0; side < MIRROR_SIDES; side++)
        disk_testing_file(&disks[side], name)->seen[(3 + side) * DISK_ALIGNMENT] ^= 1;
    (void)open_log(2, &count);
    assert_int_equal(count, 1);
    assert_int_equal(mirror_door(mirror)->repaired_blocks, 2);
}

/* A power cut keeps the first record of the second segment, but not its head. Later one side decays. */
static void a_segment_whose_head_was_not_written_is_repaired(void **state)
{
    (void)state;
    static const uint8_t body[8 * DISK_ALIGNMENT];
    uint64_t position;
    uint32_t count = 0;
    struct wal *wal = open_log(1, &count);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(wal_append(wal, 0, 0, 0, span_of(body, sizeof body), span_of(NULL, 0), &position), OK);
        assert_int_equal(wal_write(wal), 1);
    }
    for (unsigned side = 0; side < MIRROR_SIDES; side++)
        memset(disk_testing_file(&disks[side], "log-0000000002")->seen, 0, DISK_ALIGNMENT);
    for (uint64_t life = 2; life <= 3; life++) {
        wal_close(wal);
        mirror_close(mirror, true);
        count = 0;
        wal = open_log(life, &count);
        assert_int_equal(count, 2);
        disk_testing_file(&disks[0], "log-0000000002")->seen[3 * DISK_ALIGNMENT] ^= 1;
    }
}

/* The first side has lost the whole write, or it has decayed there. The second has only lost the head. */
static void records_without_a_head_are_taken_from_the_second_side(void **state)
{
    static const uint8_t body[8 * DISK_ALIGNMENT];
    for (uint8_t corrupt = 0; corrupt < 2; corrupt++) {
        uint64_t position;
        uint32_t count = 0;
        assert_int_equal(tear_down(state), 0);
        assert_int_equal(set_up(state), 0);
        struct wal *wal = open_log(1, &count);
        assert_int_equal(identity_write(mirror_door(mirror), heap, &(struct identity){.node = 1, .tag = 7}), OK);
        for (int i = 0; i < 2; i++) {
            assert_int_equal(wal_append(wal, 0, 0, 0, span_of(body, sizeof body), span_of(NULL, 0), &position), OK);
            assert_int_equal(wal_write(wal), 1);
        }
        wal_close(wal);
        mirror_close(mirror, true);
        memset(disk_testing_file(&disks[0], "log-0000000002")->seen, 0, 2 * DISK_ALIGNMENT);
        memset(disk_testing_file(&disks[1], "log-0000000002")->seen, corrupt, DISK_ALIGNMENT);
        (void)open_log(2, &count);
        assert_int_equal(count, 2);
    }
}

/* The log can do without a head, if it has all records. */
static void records_are_merged_although_both_heads_have_decayed(void **state)
{
    (void)state;
    static const uint8_t body[8 * DISK_ALIGNMENT];
    uint64_t position;
    uint32_t count = 0;
    struct wal *wal = open_log(1, &count);
    assert_int_equal(identity_write(mirror_door(mirror), heap, &(struct identity){.node = 1, .tag = 7}), OK);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(wal_append(wal, 0, 0, 0, span_of(body, sizeof body), span_of(NULL, 0), &position), OK);
        assert_int_equal(wal_write(wal), 1);
    }
    wal_close(wal);
    mirror_close(mirror, true);
    for (unsigned side = 0; side < MIRROR_SIDES; side++)
        disk_testing_file(&disks[side], "log-0000000002")->seen[100 + side] ^= 1;
    disk_testing_file(&disks[0], "log-0000000002")->seen[3 * DISK_ALIGNMENT] ^= 1;
    assert_int_equal(wal_damage(open_log(2, &count))[0], '\0');
    assert_int_equal(count, 3);
}

/* On one side the last write lands on the first. Its long record then begins just where the first write has ended. */
static void a_misdirected_record_is_not_put_together_over_others(void **state)
{
    static const uint8_t body[2 * DISK_ALIGNMENT];
    for (unsigned side = 0; side < MIRROR_SIDES; side++) {
        uint64_t position;
        uint32_t count = 0;
        assert_int_equal(tear_down(state), 0);
        assert_int_equal(set_up(state), 0);
        struct wal *wal = open_log(1, &count);
        for (int i = 0; i < 4; i++) {
            assert_int_equal(wal_append(wal, 0, 0, 0, span_of(body, 100), span_of(NULL, 0), &position), OK);
            if (i == 3)
                assert_int_equal(wal_append(wal, 0, 0, 0, span_of(body, sizeof body), span_of(NULL, 0), &position), OK);
            assert_int_equal(wal_write(wal), 1);
        }
        wal_close(wal);
        mirror_close(mirror, true);
        uint8_t *bytes = disk_testing_file(&disks[side], "log-0000000001")->seen;
        memcpy(bytes + DISK_ALIGNMENT, bytes + 4 * DISK_ALIGNMENT, 3 * DISK_ALIGNMENT);
        memset(bytes + 4 * DISK_ALIGNMENT, 0, 3 * DISK_ALIGNMENT);
        assert_string_equal(wal_damage(open_log(2, &count)), "");
        assert_int_equal(count, 5);
    }
}

/* A side that is left behind is emptied for its refill, although it may hold the only good copy of a block. */
static void a_shortage_of_one_side_at_an_opening_costs_neither(void **state)
{
    (void)state;
    uint32_t handle;
    assert_int_equal(open_with(&disks[0], &disks[1]), OK);
    assert_int_equal(mirror_begin(mirror), OK);
    struct disk *door = mirror_door(mirror);
    for (unsigned i = 0; i < 2 * MIRROR_SIDES; i++) {
        struct disk *short_one = &disks[i % MIRROR_SIDES].door;
        const struct disk sound = *short_one;
        open_error = i < MIRROR_SIDES ? ERROR_NO_SPACE : ERROR_BUSY;
        short_one->open = open_fails;
        assert_int_equal(door->open(door, "groups.new", true, &handle), open_error);
        assert_int_equal(door->open(door, "groups", true, &handle), open_error);
        if (open_error == ERROR_BUSY)
            assert_int_equal(door->open(door, "joined", false, &handle), ERROR_BUSY);
        *short_one = sound;
        assert_int_equal(door->open(door, "groups.new", false, &handle), ERROR_NOT_FOUND);
        holds(door, "old");
        states_are(MIRROR_CURRENT, MIRROR_CURRENT);
    }
}

/* A real disk makes the file first, and may then lack the room to sync its directory. */
static int (*open_soundly)(struct disk *disk, const char *name, bool create, uint32_t *handle);

static int open_fails_late(struct disk *disk, const char *name, bool create, uint32_t *handle)
{
    int result = open_soundly(disk, name, create, handle);
    if (result != OK || !create)
        return result;
    disk->close(disk, *handle);
    return ERROR_NO_SPACE;
}

static void a_creation_that_fails_late_is_undone_on_both_sides(void **state)
{
    (void)state;
    uint32_t handle;
    assert_int_equal(open_with(&disks[0], &disks[1]), OK);
    struct disk *door = mirror_door(mirror);
    open_soundly = disks[0].door.open;
    disks[0].door.open = open_fails_late;
    assert_int_equal(door->open(door, "groups.new", true, &handle), ERROR_NO_SPACE);
    disks[0].door.open = open_soundly;
    assert_int_equal(door->open(door, "groups.new", false, &handle), ERROR_NOT_FOUND);
    states_are(MIRROR_CURRENT, MIRROR_CURRENT);
}

static void a_directory_with_other_data_is_not_overwritten(void **state)
{
    (void)state;
    store(&disks[2].door, "other");
    assert_int_equal(open_with(&disks[0], NULL), OK);
    assert_int_equal(mirror_begin(mirror), OK);
    assert_false(mirror_attach(mirror, 1, &disks[2].door));
    assert_non_null(strstr(mirror_status(mirror, 1)->reason, "it holds other data"));
    mirror_close(mirror, true);
    disk_testing_init(&disks[0], heap, 0);
    assert_int_equal(open_with(&disks[0], &disks[2]), ERROR_EXISTS);
    assert_non_null(strstr(why, "the mirror B holds data that is no copy of A"));
    holds(&disks[2].door, "other");
}

static void the_note_of_a_newer_build_is_refused(void **state)
{
    (void)state;
    uint8_t *note = disk_testing_file(&disks[1], MIRROR_NOTE_NAME)->seen;
    note[4]++; /* the version */
    store_u32(note, crc32c(0, note + 4, DISK_ALIGNMENT - 4));
    assert_int_equal(open_with(&disks[0], &disks[1]), ERROR_VERSION);
    assert_non_null(strstr(why, "B, which is paired with A, has a file mirror-state of a newer build"));
}

static void no_side_is_filled_before_the_other_has_noted_that_it_is_alone(void **state)
{
    (void)state;
    assert_int_equal(open_with(&disks[0], &disks[1]), OK);
    assert_int_equal(mirror_begin(mirror), OK);
    disks[0].fail_writes = ERROR_IO;
    assert_true(mirror_lose(mirror, 1, "it is gone"));
    assert_false(mirror_attach(mirror, 1, &disks[1].door));
    assert_non_null(strstr(mirror_status(mirror, 1)->reason, "the other side cannot write"));
    holds(&disks[1].door, "old");
}

/* ---- one call of a disk fails, at each moment in turn ---- */

static struct disk sound_door;
static int calls_left;

static int open_or_fail(struct disk *disk, const char *name, bool create, uint32_t *handle)
{
    return calls_left-- == 0 ? ERROR_IO : sound_door.open(disk, name, create, handle);
}

static int size_or_fail(struct disk *disk, uint32_t handle, uint64_t *size)
{
    return calls_left-- == 0 ? ERROR_IO : sound_door.size(disk, handle, size);
}

static int list_or_fail(struct disk *disk, void (*visit)(void *context, const char *name), void *context)
{
    return calls_left-- == 0 ? ERROR_IO : sound_door.list(disk, visit, context);
}

/* Wherever a start or a refill has failed, a current side has all the data, or the node is told that it may not. */
static void a_failed_call_leaves_no_stale_side_current(void **state)
{
    for (unsigned i = 0; i < 2 * MIRROR_SIDES; i++) {
        unsigned side = i % MIRROR_SIDES, sides_lost = 0;
        bool refills = i >= MIRROR_SIDES;
        for (int call = 0; call == 0 || calls_left < 0; call++) {
            assert_int_equal(tear_down(state), 0);
            assert_int_equal(set_up(state), 0);
            if (refills)
                go_on_without(0, "new");
            sound_door = disks[side].door;
            disks[side].door.open = open_or_fail;
            disks[side].door.size = size_or_fail;
            disks[side].door.list = list_or_fail;
            calls_left = call;
            if (open_with(&disks[0], &disks[1]) != OK || mirror_door(mirror)->may_be_stale ||
                mirror_begin(mirror) != OK)
                continue;
            if (mirror_is_rid_of(mirror, 0) && refills)
                (void)mirror_attach(mirror, 0, &disks[0].door);
            disks[side].door = sound_door;
            for (unsigned k = 0; k < MIRROR_SIDES; k++) {
                if (mirror_status(mirror, k)->state == MIRROR_CURRENT)
                    holds(&disks[k].door, refills ? "new" : "old");
                else
                    sides_lost++;
            }
        }
        assert_true(sides_lost > 0);
        states_are(MIRROR_CURRENT, MIRROR_CURRENT); /* no call has failed in the last run */
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(either_copy_of_the_note_says_alone),
        TEST(a_start_completes_a_note_that_was_half_written),
        TEST(without_the_note_a_stale_side_is_believed),
        TEST(nothing_is_complete_while_the_note_cannot_be_written),
        TEST(a_round_waits_for_no_disk),
        TEST(a_round_that_fails_costs_its_side_unless_room_is_short),
        TEST(a_round_that_is_under_way_does_not_undo_the_note_of_being_alone),
        TEST(both_sides_are_current_wherever_a_round_ends),
        TEST(sides_that_have_both_gone_on_are_not_overwritten),
        TEST(a_side_that_has_gone_on_with_a_third_disk_is_not_filled),
        TEST(a_release_without_mirrors_leaves_the_other_side_stale),
        TEST(a_side_that_is_half_filled_is_never_used),
        TEST(a_side_whose_source_was_emptied_stays_unfinished),
        TEST(a_side_is_not_filled_from_one_that_cannot_be_read),
        TEST(a_record_that_has_decayed_on_both_sides_is_put_together),
        TEST(a_segment_whose_head_was_not_written_is_repaired),
        TEST(records_without_a_head_are_taken_from_the_second_side),
        TEST(records_are_merged_although_both_heads_have_decayed),
        TEST(a_misdirected_record_is_not_put_together_over_others),
        TEST(a_file_that_one_side_has_and_cannot_read_costs_that_side),
        TEST(a_copy_is_not_overwritten_by_one_that_is_damaged_too),
        TEST(the_head_of_another_checkpoint_replaces_no_good_one),
        TEST(a_block_of_another_small_file_replaces_no_good_one),
        TEST(a_block_of_another_node_replaces_no_good_one),
        TEST(the_mirror_of_another_node_is_refused),
        TEST(a_removed_file_is_not_found_whichever_side_fails),
        TEST(a_shortage_of_one_side_at_an_opening_costs_neither),
        TEST(a_creation_that_fails_late_is_undone_on_both_sides),
        TEST(a_directory_with_other_data_is_not_overwritten),
        TEST(the_note_of_a_newer_build_is_refused),
        TEST(no_side_is_filled_before_the_other_has_noted_that_it_is_alone),
        TEST(a_failed_call_leaves_no_stale_side_current),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
