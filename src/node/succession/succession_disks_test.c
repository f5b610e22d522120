/* Learners and changes of members where a disk is full, or has damaged a file. */
#include "base/error.h"
#include "node/succession/succession_testing.h"
#include "protocol/consensus/raft/raft.h"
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

static int (*submit_with_room)(struct disk *disk, const struct disk_request *request);

static int submit_no_checkpoint(struct disk *disk, const struct disk_request *request)
{
    return disk_token_owner(request->token) == DISK_TOKEN_CHECKPOINT ? ERROR_IO : submit_with_room(disk, request);
}

static void fail_checkpoints(uint32_t id)
{
    struct disk *disk = &bench_machine(bench, id)->disk.door;
    submit_with_room = disk->submit;
    disk->submit = submit_no_checkpoint;
}

static void allow_checkpoints(uint32_t id)
{
    bench_machine(bench, id)->disk.door.submit = submit_with_room;
}

/* ---- a restart between a full disk and the checkpoint that would have cut the log ---- */

/* The disks from that node on have room for checkpoints, but not for another segment. */
static void fill_disks_and_restart(uint32_t from)
{
    enum { CLUSTER = 3 };
    prepare(CLUSTER);
    for (uint32_t id = 1; id <= CLUSTER; id++) {
        bench_machine(bench, id)->spec.tuning.log_entries_max = 1024;
        bench_machine(bench, id)->spec.first = 1;
    }
    found();
    for (uint32_t id = from; id <= CLUSTER; id++) {
        struct machine *machine = bench_machine(bench, id);
        machine->disk.capacity = disk_testing_bytes(&machine->disk) + machine->options.wal_segment_bytes / 2;
        fail_checkpoints(id);
    }
    while (node_log_room(node_at(CLUSTER)) > 0)
        add(1, 1);
    pass(200);
    for (uint32_t id = from; id <= CLUSTER; id++) {
        assert_int_equal(node_log_room(node_at(id)), 0);
        machine_stop(bench_machine(bench, id));
        allow_checkpoints(id);
    }
    if (from == CLUSTER)
        add(1, 3);
    for (uint32_t id = from; id <= CLUSTER; id++)
        start(id, false);
    pass(15000);
    for (uint32_t id = from; id <= CLUSTER; id++) {
        assert_true(node_log_room(node_at(id)) > 0);
        assert_votes(id, 0);
    }
    add(CLUSTER, 1);
}

static void a_follower_that_starts_with_a_full_disk_cuts_its_log(void **state)
{
    (void)state;
    fill_disks_and_restart(3);
}

static void so_does_a_whole_cluster(void **state)
{
    (void)state;
    fill_disks_and_restart(1);
}

/* ---- restarts while no checkpoint succeeds ---- */

static bool is_append_ack(struct bench *network, const struct header *header)
{
    (void)network;
    return strcmp(protocol_name, "raft") == 0 && header->kind == HEADER_MESSAGE && header->type == RAFT_APPEND_ACK;
}

/* Writes fill the table of entries. Returns the node that has taken them. */
static struct machine *fill_table(uint32_t founders)
{
    prepare(founders);
    found();
    for (uint32_t id = 1; id <= founders; id++)
        fail_checkpoints(id);
    struct machine *first = bench_machine(bench, 1);
    do {
        machine_request(first, false, TALLY_ADD, 1, ++total);
        pass(100);
    } while (machine_answer(first, total) != NULL);
    total--;
    assert_in_range(total, first->spec.tuning.log_entries_max / 2, first->spec.tuning.log_entries_max);
    return first;
}

static void a_failed_checkpoint_is_repeated_although_the_log_cannot_grow(void **state)
{
    (void)state;
    struct machine *first = fill_table(3);
    for (uint32_t id = 1; id <= 3; id++)
        allow_checkpoints(id);
    pass(6000);
    assert_true(member_at(1)->checkpoint_index > 0);
    total = (uint64_t)machine_tally(first)->total; /* the write that found no room may have executed by now */
    first->answer_count = 0;
    add(1, 1);
}

/* Under Raft each election takes one of the few places that were left. */
static void fill_table_and_restart_often(uint32_t founders, bool leaders_commit)
{
    struct machine *first = fill_table(founders);
    for (uint32_t round = 1; round <= 12; round++) {
        bench->lose = leaders_commit || round == 12 ? NULL : is_append_ack;
        for (uint32_t id = 1; id <= founders; id++)
            machine_stop(bench_machine(bench, id));
        for (uint32_t id = 1; id <= founders; id++) {
            if (round == 12)
                allow_checkpoints(id);
            start(id, false);
        }
        pass(2000);
    }
    first->answer_count = 0; /* the last cookie is used again */
    add(1, 1);
}

static void a_cluster_goes_on_once_checkpoints_succeed(void **state)
{
    (void)state;
    fill_table_and_restart_often(3, true);
}

static void even_if_none_of_its_leaders_has_committed_anything(void **state)
{
    (void)state;
    fill_table_and_restart_often(3, false);
}

static void so_does_a_cluster_of_one(void **state)
{
    (void)state;
    fill_table_and_restart_often(1, true);
}

/* ---- a checkpoint that overtakes the log ---- */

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

static void the_first_attempt_to_replace_it_may_fail(void **state)
{
    (void)state;
    uint32_t leader = member_at(1)->orderer, away = leader % FOUNDERS + 1;
    machine_stop(bench_machine(bench, away));
    add(leader, 100);
    save(leader);
    damage_checkpoint(leader);
    fail_checkpoints(leader);
    start(away, false);
    pass(3000);
    assert_int_equal(node_at(leader)->counters.checkpoints_failed, 1);
    allow_checkpoints(leader);
    pass(5000);
    assert_votes(away, 0);
}

/* A learner of a shard asks so if it has no room for the data of the shard's ancestors. */
static void so_may_the_first_checkpoint_for_a_learner_without_room(void **state)
{
    (void)state;
    join(FOUNDERS + 1);
    struct member *holder = member_at(1);
    assert_int_equal(holder->checkpoint_index, 0);
    fail_checkpoints(1);
    for (uint32_t i = 0; i < 60; i++) {
        member_hears_ask(holder, member_fellow(holder, FOUNDERS + 1), &(struct fill_ask){.want = WANT_OWN_KEYS});
        pass(100);
        allow_checkpoints(1);
    }
    assert_int_equal(node_at(1)->counters.checkpoints_failed, 1);
    assert_int_equal(holder->checkpoint_index, holder->state_index);
}

/* The second replica of a site is fed by the first. */
static void its_holder_may_be_a_learner(void **state)
{
    (void)state;
    const uint32_t first = FOUNDERS + 1, second = FOUNDERS + 2;
    for (uint32_t id = first; id <= second; id++) {
        const struct replica replica = {.node = id, .site = "far"};
        assert_true(node_admit_replica(node_at(1), &(struct seat){.node = id}, &replica, COOKIE_OF_PLANS, why));
        pass(200);
    }
    start(first, false);
    start(second, false);
    pass(3000);
    assert_int_equal(succession_of(member_at(second))->source.node, first);
    machine_stop(bench_machine(bench, second));
    add(1, 100);
    pass(1000 * STREAM_HOLD_S + 2000);
    save(first);
    damage_checkpoint(first);
    start(second, false);
    for (uint32_t i = 0; i < 100 && member_at(second)->state_index <= member_at(first)->checkpoint_index; i++)
        pass(100);
    assert_int_equal(machine_tally(bench_machine(bench, second))->total, total);
}

/* ---- a transfer that is abandoned ---- */

static bool loses_chunks(struct bench *unused, const struct header *header)
{
    enum { NODE_CHUNK = 3 };
    (void)unused;
    return header->kind == HEADER_NODE && header->type == NODE_CHUNK;
}

static bool holds_removed_file(uint32_t id)
{
    const struct disk_testing_file *files = bench_machine(bench, id)->disk.files;
    for (const struct disk_testing_file *file = files; file < files + DISK_TESTING_FILES_MAX; file++)
        if (file->name[0] == '\0' && file->open_count > 0)
            return true;
    return false;
}

static void a_removed_checkpoint_is_closed_when_nobody_fetches_it(void **state)
{
    (void)state;
    uint32_t leader = member_at(1)->orderer, away = leader % FOUNDERS + 1;
    machine_stop(bench_machine(bench, away));
    add(leader, 100);
    save(leader);
    bench->lose = loses_chunks;
    start(away, false);
    pass(1000);
    assert_int_equal(member_at(away)->adopting.phase, ADOPT_FETCH);
    machine_stop(bench_machine(bench, away));
    for (uint32_t i = 0; i < 2; i++) {
        add(leader, 1);
        save(leader);
    }
    assert_true(holds_removed_file(leader));
    pass(31000);
    assert_false(holds_removed_file(leader));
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
    fail_checkpoints(1);
    restart(1);
    pass(1000);
    is_joined_and_restarts();
}

static void start_and_accept_loss(void)
{
    struct machine *founder = bench_machine(bench, 1);
    accept_loss(founder);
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

/* ---- a cluster that has shrunk to one, and loses the commands by which it did ---- */

static void dismiss(uint32_t id)
{
    pass(1000);
    if (!node_dismiss(node_at(1), id, COOKIE_OF_PLANS, why))
        fail_msg("%s", why);
}

static void await_departure(uint32_t id)
{
    machine_stop(bench_machine(bench, id));
    for (uint32_t i = 0; i < 300 && !node_is_alone(node_at(1)); i++)
        pass(100);
    assert_true(node_is_alone(node_at(1)));
    pass(500);
}

static void shrink(void)
{
    if (!node_plan(node_at(1), &(struct member_plan){.group = BENCH_GROUP, MEMBERS(1)}, COOKIE_OF_PLANS, why))
        fail_msg("%s", why);
    pass(1000);
    await_departure(2);
    add(1, 1);
}

static void found_pair(void)
{
    prepare(2);
    found();
    add(1, 3);
    save(1);
}

static size_t next_block(void)
{
    return wal_counters(node_at(1)->wal)->bytes / DISK_ALIGNMENT + 1;
}

static void lose_log_from(size_t block)
{
    machine_stop(bench_machine(bench, 1));
    disk_testing_file(&bench_machine(bench, 1)->disk, "log-0000000001")->bad[block] = true;
}

static void serves_and_grows(void)
{
    add(1, 2);
    restart(1);
    pass(1000);
    assert_true(node_is_alone(node_at(1)));
    add(1, 2);
    join(3);
    ask(1, 1, PLAN(MEMBERS(1, 3)));
    pass(3000);
    assert_votes(3, member_at(1)->spec->instance);
    add(3, 1);
}

static void the_last_node_goes_on_without_the_stop(void **state)
{
    (void)state;
    found_pair();
    size_t block = next_block();
    shrink();
    lose_log_from(block);
    start_and_accept_loss();
    assert_int_equal(total, 3);
    serves_and_grows();
}

static void even_if_it_stops_before_it_has_stored_its_roster(void **state)
{
    (void)state;
    found_pair();
    size_t block = next_block();
    shrink();
    lose_log_from(block);
    fail_checkpoints(1);
    start_and_accept_loss();
    assert_true(member_learns(member_at(1)));
    allow_checkpoints(1);
    restart(1);
    pass(1000);
    assert_int_equal(total, 3);
    serves_and_grows();
}

static void and_without_any_of_its_data(void **state)
{
    (void)state;
    found_pair();
    shrink();
    machine_stop(bench_machine(bench, 1));
    lose_files(1, "checkpoint");
    lose_files(1, "log");
    start_and_accept_loss();
    serves_and_grows();
}

/* The log is whole, but it tells which records of the former instance count only from the lost checkpoint on. */
static void and_without_the_checkpoint_before_the_stop(void **state)
{
    (void)state;
    found_pair();
    add(1, 3);
    save(1);
    shrink();
    damage_checkpoint(1);
    machine_stop(bench_machine(bench, 1));
    start_and_accept_loss();
    assert_int_equal(total, 3);
    serves_and_grows();
}

/* This damage shows only when the records of the former instance are executed. */
static void the_word_for_a_missing_mirror_covers_no_damage_unawares(void **state)
{
    (void)state;
    found_pair();
    add(1, 3);
    save(1);
    shrink();
    damage_checkpoint(1);
    struct machine *machine = bench_machine(bench, 1);
    machine_stop(machine);
    machine->disk.door.may_be_stale = true;
    assert_int_equal(machine_start(machine, false), ERROR_CORRUPT);
    assert_non_null(strstr(machine->why, "--mirror"));
    assert_non_null(strstr(machine->why, "is lost in group "));
    start_and_accept_loss();
    assert_int_equal(total, 3);
}

static void and_without_the_plan_that_dismissed_a_learner(void **state)
{
    (void)state;
    found_alone();
    join(2);
    add(1, 1);
    pass(500);
    size_t block = next_block();
    add(1, 20);
    dismiss(2);
    await_departure(2);
    lose_log_from(block);
    start_and_accept_loss();
    assert_int_equal(total, 4);
    serves_and_grows();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_follower_that_starts_with_a_full_disk_cuts_its_log, tear_down),
        cmocka_unit_test_teardown(so_does_a_whole_cluster, tear_down),
        cmocka_unit_test_teardown(a_failed_checkpoint_is_repeated_although_the_log_cannot_grow, tear_down),
        cmocka_unit_test_teardown(a_cluster_goes_on_once_checkpoints_succeed, tear_down),
        cmocka_unit_test_teardown(even_if_none_of_its_leaders_has_committed_anything, tear_down),
        cmocka_unit_test_teardown(so_does_a_cluster_of_one, tear_down),
        cmocka_unit_test_setup_teardown(a_learners_checkpoint_does_not_make_its_log_look_damaged, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_member_is_filled_although_the_leaders_checkpoint_is_damaged, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_follower_is_filled_although_the_checkpoint_of_its_source_is_damaged, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(the_first_attempt_to_replace_it_may_fail, set_up, tear_down),
        cmocka_unit_test_setup_teardown(so_may_the_first_checkpoint_for_a_learner_without_room, set_up, tear_down),
        cmocka_unit_test_setup_teardown(its_holder_may_be_a_learner, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_removed_checkpoint_is_closed_when_nobody_fetches_it, set_up, tear_down),
        cmocka_unit_test_teardown(a_checkpoint_that_was_not_needed_is_not_missed_later, tear_down),
        cmocka_unit_test_teardown(nor_are_records_whose_loss_was_accepted, tear_down),
        cmocka_unit_test_teardown(nor_are_a_checkpoint_and_a_log_that_are_gone, tear_down),
        cmocka_unit_test_teardown(a_second_loss_does_not_take_later_writes, tear_down),
        cmocka_unit_test_teardown(the_last_node_goes_on_without_the_stop, tear_down),
        cmocka_unit_test_teardown(even_if_it_stops_before_it_has_stored_its_roster, tear_down),
        cmocka_unit_test_teardown(and_without_any_of_its_data, tear_down),
        cmocka_unit_test_teardown(and_without_the_checkpoint_before_the_stop, tear_down),
        cmocka_unit_test_teardown(the_word_for_a_missing_mirror_covers_no_damage_unawares, tear_down),
        cmocka_unit_test_teardown(and_without_the_plan_that_dismissed_a_learner, tear_down),
    };
    int failed = 0;
    for (const char *const *name = (const char *[]){"raft", "paxos", NULL}; *name != NULL; name++)
        failed += cmocka_run_group_tests_name(protocol_name = *name, tests, NULL, NULL);
    return failed;
}
