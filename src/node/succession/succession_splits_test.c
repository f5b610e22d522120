/* Splits in a cluster of one whose disk loses their records, or fails to make room for them. */
#include "node/node_maxmemory.h"
#include "node/succession/succession_groups_testing.h"
#include "testing/copy_split_testing.h"

/* ---- a cluster of one that loses the records of its splits ---- */

/* The shards 1, 2, 3 and 4 begin at the slots 0, 8192, 4096 and 12288. Each has the key at its place here. */
enum { SHARDS = 4 };
static const char *const shard_keys[1 + SHARDS] = {NULL, "b", "d", "c", "a"};

/* By a copy. What follows is up to the node alone. */
static void split(uint32_t parent, uint32_t slot)
{
    assert_true(copy_split(node_at(1), parent, slot, ++cookie));
    assert_int_equal(answer_at(1)[0], '+');
    pass(2000);
    copy_splits_go_on = false;
}

static void split_by_transfer(uint32_t giver, uint32_t slot)
{
    uint32_t end_slot = directory_shard_of(node_directory(node_at(1)), giver)->end_slot;
    transfer((struct transfer_request){.giver = giver, .first_slot = slot, .end_slot = end_slot});
}

static void count_in(uint32_t in, uint32_t shard, int64_t expected)
{
    submit(1, in, OP_INCR, (struct span[]){span_string(shard_keys[shard])}, 1);
    const char *answer = answer_at(1);
    if (answer[0] != ':' || strtol(answer + 1, NULL, 10) != expected)
        fail_msg("the count of shard %u is %s, and should be %d", shard, answer, (int)expected);
}

static void save_group(uint32_t number)
{
    node_checkpoint_ask(node_at(1), number);
    pass(500);
}

static void found_alone_with_keys(void)
{
    found_cluster(1);
    bench_machine(bench, 1)->options.groups_max = SHARDS + 1;
    for (uint32_t shard = 1; shard <= SHARDS; shard++)
        count_in(DEFAULT, shard, 1);
}

static void lose_log(void)
{
    machine_stop(bench_machine(bench, 1));
    lose_files(1, "log");
    accept_loss(bench_machine(bench, 1));
    pass(2000);
}

static void expect_slots_as_listed(void)
{
    const struct directory *directory = node_directory(node_at(1));
    assert_int_equal(kv_shard_kept_end(node_shard(node_at(1), DEFAULT)), 0);
    for (const struct directory_group *at = directory->groups; at < directory->groups + directory->count; at++) {
        assert_int_equal(at->shard.standing, SHARD_LISTED);
        assert_int_equal(kv_shard_kept_end(node_shard(node_at(1), at->number)), at->shard.end_slot);
        assert_false(node_shard(node_at(1), at->number)->sheds);
    }
}

/* The groups in the bits of `saved` write a checkpoint after the splits, and so keep their second count. */
static void lose_splits(bool is_saved_before, uint32_t saved)
{
    found_alone_with_keys();
    if (is_saved_before)
        save_group(DEFAULT);
    split(DEFAULT, 0);
    split(1, 8192);
    split(1, 4096);
    split(2, 12288);
    for (uint32_t shard = 1; shard <= SHARDS; shard++)
        count_in(shard, shard, 2);
    for (uint32_t number = 0; number <= SHARDS; number++)
        if ((saved >> number & 1) != 0)
            save_group(number);
    lose_log();
    for (int64_t round = 1; round <= 2; round++) {
        expect_slots_as_listed();
        for (uint32_t shard = 1; shard <= SHARDS; shard++) {
            count_in(shard, shard, round + ((saved >> shard & 1) != 0 ? 2 : is_saved_before));
            submit(1, shard, OP_DBSIZE, NULL, 0);
            assert_string_equal(answer_at(1), ":1\r\n");
        }
        restart_all();
    }
    split_by_transfer(3, 6000);
    assert_int_equal(node_directory(node_at(1))->count, SHARDS + 1);
    expect_slots_as_listed();
}

static void shards_go_on_whichever_of_them_have_lost_their_splits(void **state)
{
    static const uint32_t saved[] = {0x00, 0x01, 0x02, 0x04, 0x0b, 0x18, 0x1e};
    for (size_t i = 0; i < 2 * sizeof saved / sizeof *saved; i++) {
        lose_splits(i % 2 == 0, saved[i / 2]);
        tear_down(state);
    }
}

/* The heir's log began with the parent's, so it has no checkpoint. */
static void an_heir_takes_the_keys_that_only_its_parent_has_saved(void **state)
{
    (void)state;
    found_alone_with_keys();
    split(DEFAULT, 0);
    save_group(1);
    split(1, 8192);
    machine_stop(bench_machine(bench, 1));
    lose_files(1, "checkpoint-2");
    lose_files(1, "log");
    accept_loss(bench_machine(bench, 1));
    count_in(2, 2, 2);
    expect_slots_as_listed();
}

static int (*submit_to_disk)(struct disk *disk, const struct disk_request *request);

static int submit_no_log_behind_twin(struct disk *disk, const struct disk_request *request)
{
    bool is_full = node_hosts(node_at(1), 1) && node_member_of(node_at(1), 1)->state_index >= 20;
    return is_full && disk_token_owner(request->token) == DISK_TOKEN_LOG ? ERROR_NO_SPACE
                                                                         : submit_to_disk(disk, request);
}

/* The twin has saved writes that its parent loses. It would take the parent's next writes for those. */
static void fill_twin_beyond_saved_parent(void)
{
    found_alone_with_keys();
    save_group(DEFAULT);
    for (int64_t count = 2; count <= 20; count++)
        count_in(DEFAULT, 1, count);
    assert_true(copy_split(node_at(1), DEFAULT, 0, ++cookie));
    struct machine *machine = bench_machine(bench, 1);
    submit_to_disk = machine->disk.door.submit;
    machine->disk.door.submit = submit_no_log_behind_twin;
    pass(500);
    node_checkpoint_ask(node_at(1), 1);
    pass(500);
    machine->disk.door.submit = submit_to_disk;
    assert_true(node_member_of(node_at(1), 1)->checkpoint_index >= 20);
    assert_null(node_known_roster(node_at(1), 1));
    copy_splits_go_on = false;
}

static void expect_split_cancelled(void)
{
    assert_int_equal(node_directory(node_at(1))->count, 0);
    count_in(DEFAULT, 1, 2);
    split_by_transfer(DEFAULT, 0);
    count_in(2, 1, 3);
}

static void a_split_under_way_ends_if_the_parent_goes_back(void **state)
{
    (void)state;
    fill_twin_beyond_saved_parent();
    lose_log();
    expect_split_cancelled();
}

static void also_if_the_start_that_accepts_the_loss_is_cut_short(void **state)
{
    (void)state;
    fill_twin_beyond_saved_parent();
    struct machine *machine = bench_machine(bench, 1);
    machine_stop(machine);
    lose_files(1, "log");
    start_with_word_of_loss(machine);
    machine_stop(machine);
    machine->options.accept_loss = 0;
    start(1, false);
    pass(3000);
    expect_split_cancelled();
}

/* ---- and the file `groups` with them ---- */

static struct machine *stopped_without(const char *files)
{
    machine_stop(bench_machine(bench, 1));
    lose_files(1, "groups");
    lose_files(1, files);
    return bench_machine(bench, 1);
}

/* Only when it has made the note again does the node find what the shards lack. */
static void accept_loss_of_shards(struct machine *machine)
{
    pass(1000);
    assert_true(node_begins_anew(node_at(1)));
    machine_stop(machine);
    accept_loss(machine);
    pass(2000);
}

static void split_in_four(void)
{
    split(DEFAULT, 0);
    split(1, 8192);
    split(1, 4096);
    split(2, 12288);
    for (uint32_t shard = 1; shard <= SHARDS; shard++)
        count_in(shard, shard, 2);
}

/* The shards in the bits of `saved` write a checkpoint after the splits, and so keep their second count. */
static void lose_births(uint32_t saved)
{
    found_alone_with_keys();
    split_in_four();
    for (uint32_t number = 0; number <= SHARDS; number++)
        if (number == DEFAULT || (saved >> number & 1) != 0)
            save_group(number);
    struct machine *machine = stopped_without("log");
    start_with_word_of_loss(machine);
    accept_loss_of_shards(machine);
    for (int64_t round = 1; round <= 2; round++) {
        expect_slots_as_listed();
        for (uint32_t shard = 1; shard <= SHARDS; shard++)
            count_in(shard, shard, round + ((saved >> shard & 1) != 0 ? 2 : 0));
        restart_all();
    }
}

static void shards_go_on_without_their_births(void **state)
{
    static const uint32_t saved[] = {0x00, 0x02, 0x14};
    for (size_t i = 0; i < sizeof saved / sizeof *saved; i++) {
        lose_births(saved[i]);
        tear_down(state);
    }
}

static void the_word_for_default_does_not_cover_a_shard(void **state)
{
    (void)state;
    found_alone_with_keys();
    split_by_transfer(DEFAULT, 0);
    save_group(DEFAULT);
    save_group(1);
    count_in(1, 1, 2);
    pass(1000);
    struct machine *machine = stopped_without("log");
    start_with_word_of_loss(machine);
    accept_loss_of_shards(machine);
    count_in(1, 1, 2);
}

/* Nothing tells any more that the shard had records behind its checkpoint, so no second word is asked for. */
static void without_the_inventory_the_word_covers_all_groups_and_says_so(void **state)
{
    (void)state;
    found_alone_with_keys();
    split_by_transfer(DEFAULT, 0);
    save_group(DEFAULT);
    save_group(1);
    count_in(1, 1, 2);
    pass(1000);
    struct machine *machine = stopped_without("log");
    assert_int_equal(machine_start(machine, false), ERROR_CORRUPT);
    assert_null(strstr(machine->why, "any other group"));
    machine->options.accept_loss = (uint32_t)strtoul(strchr(strstr(machine->why, "--accept-loss "), ' '), NULL, 16);
    lose_files(1, "inventory");
    assert_int_equal(machine_start(machine, false), ERROR_CORRUPT);
    assert_non_null(strstr(machine->why, "any other group"));
    accept_loss(machine);
    count_in(1, 1, 2);
}

static void the_note_alone_is_made_again_at_once(void **state)
{
    (void)state;
    found_alone_with_keys();
    split_in_four();
    save_group(2);
    stopped_without("groups");
    start(1, false);
    pass(2000);
    for (uint32_t shard = 1; shard <= SHARDS; shard++)
        count_in(shard, shard, 3);
}

/* The checkpoint of `default` still lists the group, and the log has some of its records. */
static void a_dropped_group_is_not_missed(void **state)
{
    (void)state;
    found_alone_with_keys();
    create(1);
    for (int i = 0; i < 300; i++)
        count_at(1);
    save_group(group);
    save_group(DEFAULT);
    count_at(1);
    drop();
    pass(2000);
    stopped_without("groups");
    start(1, false);
    pass(2000);
    assert_null(node_failure(node_at(1)));
    assert_int_equal(node_directory(node_at(1))->count, 0);
    count_in(DEFAULT, 1, 2);
}

static void an_earlier_loss_gives_up_no_group(void **state)
{
    (void)state;
    found_alone_with_keys();
    save_group(DEFAULT);
    count_in(DEFAULT, 1, 2);
    lose_log();
    create(1);
    save_group(group);
    stopped_without("groups");
    start(1, false);
    pass(2000);
    count_at(1);
}

static void shards_that_default_has_forgotten_are_given_up(void **state)
{
    (void)state;
    found_alone_with_keys();
    save_group(DEFAULT);
    split_in_four();
    save_group(2);
    accept_loss(stopped_without("log"));
    count_in(DEFAULT, 2, 2);
    split_by_transfer(DEFAULT, 0);
    count_in(SHARDS + 1, 2, 3);
    machine_stop(bench_machine(bench, 1));
    start(1, false);
    pass(2000);
    assert_non_null(strstr(node_finding(node_at(1), 0), "damaged files are kept"));
    count_in(SHARDS + 1, 2, 4);
}

static void restart_beside_damaged_files(void)
{
    machine_stop(bench_machine(bench, 1));
    start(1, false);
    pass(2000);
}

/* `default` is saved when it lists one shard, and perhaps has reserved the second. The first keeps all its splits. */
static void forget_heirs(bool has_reserved)
{
    found_alone_with_keys();
    split(DEFAULT, 0);
    if (has_reserved) {
        assert_true(copy_split(node_at(1), 1, 8192, ++cookie));
        machine_settle(bench_machine(bench, 1));
        assert_non_null(directory_reserved_heir(node_directory(node_at(1)), 1));
        node_checkpoint_ask(node_at(1), DEFAULT);
        pass(2000);
    } else {
        save_group(DEFAULT);
        split(1, 8192);
    }
    split(1, 4096);
    save_group(1);
    save_group(2);
    struct machine *machine = stopped_without("log");
    start_with_word_of_loss(machine);
    accept_loss_of_shards(machine);
    uint32_t upper = node_directory(node_at(1))->count, next = node_directory(node_at(1))->next_number;
    assert_int_equal(upper, 1 + has_reserved);
    for (int64_t round = 1; round <= 2; round++) {
        expect_slots_as_listed();
        count_in(1, 1, round + 1);
        count_in(1, 3, round);
        count_in(upper, 2, round + has_reserved);
        if (round == 1 && has_reserved) /* the next split is tried with a restart before it, and without */
            restart_beside_damaged_files();
    }
    split_by_transfer(1, 5000); /* the key "c" is in slot 7365 */
    count_in(next, 3, 3);
    restart_beside_damaged_files();
    expect_slots_as_listed();
    count_in(next, 3, 4);
}

static void a_shard_takes_back_the_slots_of_forgotten_heirs(void **state)
{
    for (int has_reserved = 0; has_reserved <= 1; has_reserved++) {
        forget_heirs(has_reserved);
        tear_down(state);
    }
}

/* ---- a twin that has no room until a group that has shrunk has written a checkpoint ---- */

static int submit_no_checkpoint(struct disk *disk, const struct disk_request *request)
{
    return disk_token_owner(request->token) == DISK_TOKEN_CHECKPOINT ? ERROR_IO : submit_to_disk(disk, request);
}

static void a_twin_asks_again_for_the_checkpoint_that_makes_room(void **state)
{
    (void)state;
    found_cluster(1);
    struct machine *machine = bench_machine(bench, 1);
    create(1);
    submit(1, DEFAULT, OP_SETRANGE, (struct span[]){span_string("b"), span_string("200000"), span_string("x")}, 3);
    submit(1, group, OP_SETRANGE, (struct span[]){span_string("a:b"), span_string("600000"), span_string("x")}, 3);
    assert_string_equal(answer_at(1), ":600001\r\n");
    machine->options.memory_bytes = 64 << 20;
    pass(1000);
    submit_to_disk = machine->disk.door.submit;
    machine->disk.door.submit = submit_no_checkpoint;
    submit(1, group, OP_DEL, (struct span[]){span_string("a:b")}, 1);
    assert_string_equal(answer_at(1), ":1\r\n");
    machine->options.memory_bytes = node_data_bytes(node_at(1)) * 5;
    assert_true(copy_split(node_at(1), DEFAULT, 0, ++cookie));
    pass(2000);
    assert_false(node_twin_has_room(node_at(1), group + 1));
    assert_true(node_member_of(node_at(1), group)->saving.failed);
    machine->disk.door.submit = submit_to_disk;
    pass(7000);
    assert_true(directory_is_sharded(node_directory(node_at(1))));
}

/* ---- a checkpoint that fits only when another group's split has ended ---- */

enum { NODE_BYTES = 64 << 20, SIZE_STEP = 10000 };

/* The width of the range of sizes for which `group` would put off a checkpoint. */
static uint64_t sizes_put_off(void)
{
    uint64_t width = 0;
    for (uint64_t size = 0; size < 2 * NODE_BYTES; size += SIZE_STEP)
        width += node_twin_awaits_other_split(node_at(1), group, size) ? SIZE_STEP : 0;
    return width;
}

static void a_checkpoint_waits_only_for_room_that_a_split_will_free(void **state)
{
    (void)state;
    found_cluster(1);
    create(1);
    submit(1, DEFAULT, OP_SETRANGE, (struct span[]){span_string("b"), span_string("600000"), span_string("x")}, 3);
    assert_string_equal(answer_at(1), ":600001\r\n");
    struct machine *machine = bench_machine(bench, 1);
    machine->options.memory_bytes = NODE_BYTES;
    pass(1000);
    assert_int_equal(sizes_put_off(), 0);
    machine->disk.completes_later = true; /* so that the split takes several steps */
    assert_true(copy_split(node_at(1), DEFAULT, 0, ++cookie));
    for (int ms = 0; ms < 2000 && sizes_put_off() < 600000; ms++) {
        bench->now_ns += NS_PER_MS;
        machine_disk(machine);
        machine_settle(machine);
    }
    assert_in_range(sizes_put_off(), 600000, 2 * 600000);
    machine->disk.completes_later = false;
    machine_disk(machine);
    pass(7000);
    assert_int_equal(sizes_put_off(), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(shards_go_on_whichever_of_them_have_lost_their_splits),
        cmocka_unit_test_teardown(an_heir_takes_the_keys_that_only_its_parent_has_saved, tear_down),
        cmocka_unit_test_teardown(a_split_under_way_ends_if_the_parent_goes_back, tear_down),
        cmocka_unit_test_teardown(also_if_the_start_that_accepts_the_loss_is_cut_short, tear_down),
        cmocka_unit_test(shards_go_on_without_their_births),
        cmocka_unit_test_teardown(the_word_for_default_does_not_cover_a_shard, tear_down),
        cmocka_unit_test_teardown(without_the_inventory_the_word_covers_all_groups_and_says_so, tear_down),
        cmocka_unit_test_teardown(the_note_alone_is_made_again_at_once, tear_down),
        cmocka_unit_test_teardown(a_dropped_group_is_not_missed, tear_down),
        cmocka_unit_test_teardown(an_earlier_loss_gives_up_no_group, tear_down),
        cmocka_unit_test_teardown(shards_that_default_has_forgotten_are_given_up, tear_down),
        cmocka_unit_test(a_shard_takes_back_the_slots_of_forgotten_heirs),
        cmocka_unit_test_teardown(a_twin_asks_again_for_the_checkpoint_that_makes_room, tear_down),
        cmocka_unit_test_teardown(a_checkpoint_waits_only_for_room_that_a_split_will_free, tear_down),
    };
    int failed = 0;
    for (const char *const *name = (const char *[]){"raft", "paxos", NULL}; *name != NULL; name++)
        failed += cmocka_run_group_tests_name(protocol_name = *name, tests, NULL, NULL);
    return failed;
}
