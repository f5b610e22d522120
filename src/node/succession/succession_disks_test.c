/* Learners and changes of members where a disk is full, or has damaged a file. */
#include <stdlib.h>

#include "base/error.h"
#include "node/succession/succession_testing.h"
#include "storage/file_check.h"

static void restart(uint32_t id)
{
    machine_stop(bench_machine(bench, id));
    start(id, false);
}

static void save(uint32_t id)
{
    node_checkpoint_ask(node_at(id), BENCH_GROUP);
    pass(500);
    assert_int_equal(member_at(id)->checkpoint_index, member_at(id)->state_index);
}

static void damage_checkpoint(uint32_t id)
{
    char name[DISK_NAME_SIZE_MAX];
    checkpoint_file_name(name, BENCH_GROUP, member_at(id)->checkpoint_index);
    disk_testing_file(&bench_machine(bench, id)->disk, name)->bad[1] = true;
}

/* ---- a checkpoint that overtakes the log ---- */

static int (*submit_with_room)(struct disk *disk, const struct disk_request *request);

static int submit_without_room_for_log(struct disk *disk, const struct disk_request *request)
{
    return disk_token_owner(request->token) == DISK_TOKEN_LOG ? ERROR_NO_SPACE : submit_with_room(disk, request);
}

/* The last records of its core reach the disk after the checkpoint that it writes as a learner. */
static void a_learners_checkpoint_does_not_make_its_log_look_damaged(void **state)
{
    (void)state;
    uint32_t slow = member_at(1)->orderer == FOUNDERS ? FOUNDERS - 1 : FOUNDERS;
    struct disk *disk = &bench_machine(bench, slow)->disk.door;
    add(1, 3);
    submit_with_room = disk->submit;
    disk->submit = submit_without_room_for_log;
    ask(1, 2, PLAN(MEMBERS(1, 2, 3, 4), .first = member_at(1)->orderer == 1 ? 2 : 1));
    for (uint32_t i = 0; i < 100 && !member_learns(member_at(slow)); i++)
        pass(100);
    pass(500);
    assert_true(member_learns(member_at(slow)));
    save(slow);
    assert_true(member_at(slow)->checkpoint_head.keep_from + 1 < member_at(slow)->instance.begin_position);
    disk->submit = submit_with_room;
    pass(2000);
    assert_votes(slow, 1);
    restart(slow);
    assert_null(node_finding(node_at(slow), 0));
    assert_int_equal(node_at(slow)->identity.since, 0);
    pass(1000);
    add(slow, 1);
}

/* ---- a checkpoint that its holder cannot read, in a group that gets no more writes ---- */

static void a_member_is_filled_although_the_leaders_checkpoint_is_damaged(void **state)
{
    (void)state;
    uint32_t leader = member_at(1)->orderer, away = leader % FOUNDERS + 1;
    machine_stop(bench_machine(bench, away));
    add(leader, 100);
    save(leader);
    damage_checkpoint(leader);
    start(away, false);
    pass(5000);
    assert_votes(away, 0);
}

static void a_follower_is_filled_although_the_checkpoint_of_its_source_is_damaged(void **state)
{
    (void)state;
    const struct seat seat = {.node = FOUNDERS + 1, .flags = SEAT_FOLLOWS};
    assert_true(node_admit(node_at(1), &seat, COOKIE_OF_PLANS, why));
    add(1, 100);
    for (uint32_t id = 1; id <= FOUNDERS; id++)
        damage_checkpoint(id);
    start(seat.node, false);
    pass(5000);
    assert_int_equal(machine_tally(bench_machine(bench, seat.node))->total, total);
}

/* ---- a cluster of one that has gone on after a loss, and is joined later ---- */

static void found_alone(void)
{
    prepare(1);
    found();
    add(1, 3);
    save(1);
}

/* The founder is still the only voter, so nobody could fill it. */
static void is_joined_and_restarts(void)
{
    add(1, 1);
    join(2);
    restart(1);
    pass(3000);
    assert_votes(1, 0);
    add(2, 1);
}

static void a_checkpoint_that_was_not_needed_is_not_missed_later(void **state)
{
    (void)state;
    found_alone();
    damage_checkpoint(1);
    restart(1);
    pass(1000);
    is_joined_and_restarts();
}

static void start_and_accept_loss(void)
{
    struct machine *founder = bench_machine(bench, 1);
    assert_int_equal(machine_start(founder, false), ERROR_CORRUPT);
    const char *option = strstr(founder->why, "--accept-loss ");
    assert_non_null(option);
    founder->options.accept_loss = (uint32_t)strtoul(strchr(option, ' '), NULL, 16);
    start(1, false);
    pass(1000);
    total = (uint64_t)machine_tally(founder)->total;
    founder->answer_count = 0; /* the cookies are used again */
}

static void lose_last_records(void)
{
    add(1, 3);
    pass(500);
    size_t last_block = wal_counters(node_at(1)->wal)->bytes / DISK_ALIGNMENT;
    machine_stop(bench_machine(bench, 1));
    disk_testing_file(&bench_machine(bench, 1)->disk, "log-0000000001")->bad[last_block - 1] = true;
    start_and_accept_loss();
}

static void nor_are_records_whose_loss_was_accepted(void **state)
{
    (void)state;
    found_alone();
    lose_last_records();
    is_joined_and_restarts();
}

static void nor_are_a_checkpoint_and_a_log_that_are_gone(void **state)
{
    (void)state;
    found_alone();
    machine_stop(bench_machine(bench, 1));
    lose_files(1, "checkpoint");
    lose_files(1, "log");
    start_and_accept_loss();
    is_joined_and_restarts();
}

/* The new log has other records at the positions that were given up. */
static void a_second_loss_does_not_take_later_writes(void **state)
{
    (void)state;
    found_alone();
    lose_last_records();
    machine_stop(bench_machine(bench, 1));
    lose_files(1, "log");
    start_and_accept_loss();
    add(1, 20);
    restart(1);
    pass(1000);
    assert_votes(1, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_learners_checkpoint_does_not_make_its_log_look_damaged, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_member_is_filled_although_the_leaders_checkpoint_is_damaged, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_follower_is_filled_although_the_checkpoint_of_its_source_is_damaged, set_up,
                                        tear_down),
        cmocka_unit_test_teardown(a_checkpoint_that_was_not_needed_is_not_missed_later, tear_down),
        cmocka_unit_test_teardown(nor_are_records_whose_loss_was_accepted, tear_down),
        cmocka_unit_test_teardown(nor_are_a_checkpoint_and_a_log_that_are_gone, tear_down),
        cmocka_unit_test_teardown(a_second_loss_does_not_take_later_writes, tear_down),
    };
    int failed = 0;
    for (const char *const *name = (const char *[]){"raft", "paxos", NULL}; *name != NULL; name++)
        failed += cmocka_run_group_tests_name(protocol_name = *name, tests, NULL, NULL);
    return failed;
}
