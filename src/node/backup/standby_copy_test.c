/* A replica of all groups that cannot keep its last point (standby.h). */
#include "node/succession/succession_groups_testing.h"
#include "storage/wal_internal.h"

enum { REPLICA = 4, WRITES = 300 };

static void make_old_segments_unreadable(void)
{
    const struct wal *wal = node_at(REPLICA)->wal;
    char name[DISK_NAME_SIZE_MAX];
    assert_null(wal->segments[0]->image);
    for (size_t i = 0; wal->segments[i]->image == NULL; i++) {
        wal_segment_name(name, wal->segments[i]->number);
        memset(disk_testing_file(&bench_machine(bench, REPLICA)->disk, name)->bad, 1,
               node_at(REPLICA)->options->wal_segment_bytes / DISK_ALIGNMENT);
    }
}

/* Without node 2 the second group completes no round, so the checkpoint waits for a copy of the streams. */
static void checkpoints_go_on_if_the_point_cannot_be_copied(void **state)
{
    (void)state;
    create(2);
    assert_true(node_admit_replica(node_at(1), &(struct seat){.node = REPLICA}, &(struct replica){.node = REPLICA},
                                   COOKIE_OF_PLANS, why));
    start(REPLICA, false);
    pass(3000);
    for (uint32_t i = 0; i < WRITES; i++)
        count_at(1);
    pass(10000);
    machine_stop(bench_machine(bench, 2));
    pass(3000);
    make_old_segments_unreadable();

    uint64_t checkpoints = node_counters(node_at(REPLICA))->checkpoints;
    node_checkpoint_ask(node_at(REPLICA), group);
    pass(30000);
    assert_non_null(node_finding(node_at(REPLICA), 0));
    assert_non_null(strstr(node_finding(node_at(REPLICA), 0), "cannot keep its last point"));
    assert_true(node_counters(node_at(REPLICA))->checkpoints > checkpoints);
    assert_int_equal(node_at(REPLICA)->checkpoints_open, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(checkpoints_go_on_if_the_point_cannot_be_copied, set_up_cluster, tear_down),
    };
    protocol_name = "raft";
    return cmocka_run_group_tests(tests, NULL, NULL);
}
