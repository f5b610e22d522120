/* Files that are deleted or truncated under a running member of a group. */
#include "node/node_scrub.h"
#include "node/succession/succession_testing.h"
#include "storage/wal_internal.h"

enum { VOTERS = 3, SEGMENT_BYTES = 4 * DISK_ALIGNMENT, MANY_SEGMENTS = 20 /* so many writes fill them */ };

static uint32_t leader, away, other;

static int begin(void **state)
{
    (void)state;
    prepare(VOTERS);
    for (struct machine *machine = bench->machines; machine < bench->machines + NODES; machine++) {
        machine->options.wal_segment_bytes = SEGMENT_BYTES;
        machine->spec.tuning.log_entries_max = 1024;
    }
    found();
    leader = member_at(1)->orderer;
    away = leader % VOTERS + 1;
    other = away % VOTERS + 1;
    return 0;
}

static struct disk_testing_file *segment_file(uint32_t number)
{
    char name[DISK_NAME_SIZE_MAX];
    wal_segment_name(name, number);
    return disk_testing_file(&bench_machine(bench, leader)->disk, name);
}

static void make_old_segments_unreadable(void)
{
    const struct wal *wal = node_at(leader)->wal;
    assert_null(wal->segments[1]->image);
    for (size_t i = 0; wal->segments[i]->image == NULL; i++)
        memset(segment_file(wal->segments[i]->number)->bad, 1, SEGMENT_BYTES / DISK_ALIGNMENT);
}

static void delete_files(const char *prefix)
{
    struct disk_testing *disk = &bench_machine(bench, leader)->disk;
    for (struct disk_testing_file *file = disk->files; file < disk->files + DISK_TESTING_FILES_MAX; file++) {
        char name[DISK_NAME_SIZE_MAX];
        memcpy(name, file->name, sizeof name);
        if (name[0] != '\0' && strncmp(name, prefix, strlen(prefix)) == 0)
            assert_int_equal(disk->door.now(&disk->door, &(struct disk_request){.op = DISK_REMOVE, .name = name}), OK);
    }
}

static void assert_repaired(void)
{
    const struct scrub_status status = node_scrub_status(node_at(leader));
    assert_null(node_failure(node_at(leader)));
    assert_true(status.counters.damaged_files > 0);
    assert_int_equal(status.unrepaired, 0);
    add(leader, 1);
    restart_all();
    for (uint32_t id = 1; id <= VOTERS; id++)
        assert_votes(id, 0);
}

static void a_leader_sends_a_checkpoint_in_place_of_records_that_it_cannot_read(void **state)
{
    (void)state;
    machine_stop(bench_machine(bench, away));
    add(leader, MANY_SEGMENTS);
    make_old_segments_unreadable();
    start(away, false);
    pass(3000);
    assert_votes(away, 0);
    assert_int_equal(node_counters(node_at(away))->adoptions, 1);
    node_scrub_ask_files(node_at(leader), 0); /* for the segments that nobody has asked for */
    pass(3000);
    assert_repaired();
}

static bool is_for_a_follower(struct bench *all, const struct header *header)
{
    (void)all;
    return header->sender == leader && header->kind == HEADER_MESSAGE;
}

/* No checkpoint can stand for them, and nobody else has them. */
static void it_restarts_if_it_cannot_read_records_that_are_not_committed(void **state)
{
    (void)state;
    add(leader, 1);
    machine_stop(bench_machine(bench, other));
    bench->lose = is_for_a_follower;
    for (uint32_t i = 1; i < BENCH_WINDOW; i++) {
        machine_request(bench_machine(bench, leader), false, TALLY_ADD, 0, total + i);
        bench_advance(bench, NS_PER_MS);
    }
    make_old_segments_unreadable();
    bench->lose = NULL;
    for (uint32_t s = 0; s < 60 && node_failure(node_at(leader)) == NULL; s++)
        pass(1000);
    assert_true(node_begins_anew(node_at(leader)));
}

static void any_file_that_is_deleted_is_replaced(void **state)
{
    (void)state;
    for (const char *const *prefix = (const char *[]){"log-", "checkpoint-", "inventory", "", NULL}; *prefix;
         prefix++) {
        add(leader, MANY_SEGMENTS);
        node_checkpoint_ask(node_at(leader), BENCH_GROUP);
        pass(200);
        add(leader, 1);
        node_scrub_find_missing(node_at(leader));
        assert_int_equal(node_scrub_reports(node_at(leader)), 0);
        delete_files(*prefix);
        for (int look = 0; look < 3; look++) {
            node_scrub_find_missing(node_at(leader));
            pass(1000);
        }
        assert_repaired();
    }
}

static void so_is_the_end_of_the_log_if_it_is_truncated(void **state)
{
    (void)state;
    add(leader, 2);
    struct disk_testing_file *file = segment_file(wal_current(node_at(leader)->wal)->number);
    file->size = file->stable_size = 0;
    node_scrub_find_missing(node_at(leader));
    pass(2000);
    assert_repaired();
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_leader_sends_a_checkpoint_in_place_of_records_that_it_cannot_read),
        TEST(it_restarts_if_it_cannot_read_records_that_are_not_committed),
        TEST(any_file_that_is_deleted_is_replaced),
        TEST(so_is_the_end_of_the_log_if_it_is_truncated),
    };
    int failed = 0;
    for (const char *const *name = (const char *[]){"raft", "paxos", NULL}; *name != NULL; name++)
        failed += cmocka_run_group_tests_name(protocol_name = *name, tests, NULL, NULL);
    return failed;
}
