/* How a twin is filled: at what pace, from which checkpoint, and where memory or disk space is short. */
#include "node/succession/heir_testing.h"

/* Its node serves clients between the turns. */
static void a_twin_takes_expensive_commands_a_few_at_a_time(void **state)
{
    enum { SCRIPTS = 8 };
    (void)state;
    found_shard(NULL);
    const struct member *parent = node_member_of(node_at(1), PARENT), *twin = NULL;
    for (int i = 0; i < SCRIPTS; i++) {
        struct buffer *out = node_request_begin(node_at(1), PARENT, false);
        size_t at = command_begin(out, OP_EVAL, 0, 3);
        assert_true(command_argument(out, span_string("for i = 1, 1000000 do end")) &&
                    command_argument(out, span_string("1")) && command_argument(out, span_string("a")));
        command_end(out, at);
        node_request_commit(node_at(1), PARENT, false, ++cookie);
        pass(100);
    }
    uint64_t each = member_steps(parent) / SCRIPTS;
    assert_true(each > LEARN_PIECE_STEPS);
    split(PARENT, HEIR_SLOT);
    bench_settle(bench);
    for (uint64_t done = 0; done < (SCRIPTS - 1) * each; bench_advance(bench, NS_PER_MS)) {
        twin = node_member_of(node_at(1), HEIR);
        assert_non_null(twin);
        assert_true(member_steps(twin) <= done + 3 * each);
        done = member_steps(twin);
    }
    bench_free(bench);
}

/* Makes a value of about that size, or deletes it if the size is NULL. */
static void begin_change(uint32_t group, const char *key, const char *size)
{
    struct buffer *out = node_request_begin(node_at(1), group, false);
    size_t at = size != NULL ? command_begin(out, OP_SETRANGE, 0, 3) : command_begin(out, OP_DEL, 0, 1);
    assert_true(command_argument(out, span_string(key)));
    assert_true(size == NULL || (command_argument(out, span_string(size)) && command_argument(out, span_string("x"))));
    command_end(out, at);
    node_request_commit(node_at(1), group, false, ++cookie);
}

static void begin_write(const char *key, const char *size)
{
    begin_change(PARENT, key, size);
}

static void write_large(const char *key)
{
    begin_write(key, "200000");
    pass(1000);
}

static bool lose_heir_at_3(struct bench *lossy, const struct header *header)
{
    return header->group == HEIR && lossy->receiver == 3;
}

static void a_twin_is_not_filled_where_its_copy_has_no_room(void **state)
{
    (void)state;
    found_shard(NULL);
    write_large("b");
    assert_true(node_data_bytes(node_at(3)) > 200000);
    bench_machine(bench, 3)->options.memory_bytes = node_data_bytes(node_at(3)) / 10 * 24;
    bench->lose = lose_heir_at_3;
    split(PARENT, HEIR_SLOT);
    pass(5000);
    assert_int_equal(node_member_of(node_at(3), HEIR)->state_index, 0);
    assert_string_equal(increment(1, HEIR, "a"), ":1\r\n");
    bench->lose = NULL;
    pass(5000);
    assert_int_equal(node_shard(node_at(3), HEIR)->group, HEIR);
    bench_free(bench);
}

enum { SMALL_BYTES = 4 << 20 };

/* Asks again while the command is deferred for a larger grant, as a front does. Returns the answer. */
static const char *write_nearly_half_of_small(void)
{
    enum { TRIES = 400 };
    const struct bench_answer *answer = NULL;
    for (int i = 0; i < TRIES && (answer == NULL || answer->text[0] == '?'); i++) {
        begin_write("b", "1900000");
        bench_advance(bench, NS_PER_MS);
        answer = machine_answer(bench_machine(bench, 1), cookie);
        assert_non_null(answer);
    }
    return answer->text;
}

/* Node 3 has the small memory. */
static void found_shard_with_memory(uint64_t others_bytes)
{
    found_shard(NULL);
    for (uint32_t id = 1; id <= CLUSTER; id++)
        bench_machine(bench, id)->options.memory_bytes = id == 3 ? SMALL_BYTES : others_bytes;
    assert_string_equal(increment(1, PARENT, "a"), ":1\r\n");
}

static bool lose_default_at_2(struct bench *lossy, const struct header *header)
{
    return header->group == DEFAULT && header->kind == HEADER_MESSAGE && lossy->receiver == 2;
}

static bool lose_default_at_2_and_parent_at_3(struct bench *lossy, const struct header *header)
{
    return lose_default_at_2(lossy, header) || (header->kind == HEADER_FRAGMENT && lossy->receiver == 2) ||
           (header->group == PARENT && (lossy->receiver == 3 || header->sender == 3));
}

/* Released records stay on the disk until their whole segment is free. The first group refuses this command, but only
 * after it has stored it. */
static void begin_new_segment_at_3(void)
{
    static const uint8_t value[300000];
    assert_true(sizeof value > bench_machine(bench, 3)->options.wal_segment_bytes);
    struct buffer *out = node_request_begin(node_at(1), DEFAULT, false);
    size_t at = command_begin(out, OP_APPEND, 0, 2);
    assert_true(command_argument(out, span_string("b")) && command_argument(out, span_of(value, sizeof value)));
    command_end(out, at);
    node_request_commit(node_at(1), DEFAULT, false, ++cookie);
    pass(100);
    node_checkpoint_ask(node_at(3), DEFAULT);
}

/* The twin at node 3 writes a checkpoint, which releases all its records. Then its parent gets a state transfer, so the
 * twin copies that checkpoint. The copy must not ask for a released record, which a start would report as lost. */
static void a_twin_that_copies_a_checkpoint_after_its_own_has_lost_nothing(void **state)
{
    (void)state;
    found_shard(NULL);
    assert_string_equal(increment(1, PARENT, "a"), ":1\r\n");
    bench->lose = lose_default_at_2_and_parent_at_3;
    split(PARENT, HEIR_SLOT);
    pass(500);
    node_checkpoint_ask(node_at(3), HEIR);
    for (int i = 0; i < 2; i++) {
        begin_new_segment_at_3();
        for (int j = 0; j <= PADDING; j++)
            assert_int_equal(increment(1, PARENT, "{b}padding")[0], ':');
        node_checkpoint_ask(node_at(1), PARENT);
        pass(1000);
    }
    const struct member *twin = node_member_of(node_at(3), HEIR);
    uint64_t own_index = twin->checkpoint_index;
    assert_true(own_index > 0);
    assert_int_equal(wal_first_position(node_at(3)->wal, HEIR), wal_next_position(node_at(3)->wal, HEIR));

    bench->lose = lose_default_at_2;
    for (int i = 0; i < 5000 && twin->checkpoint_index == own_index; i++)
        bench_advance(bench, NS_PER_MS);
    assert_true(twin->adopting.is_local && twin->checkpoint_index > own_index);
    assert_int_equal(increment(1, PARENT, "{b}padding")[0], ':');
    bench->lose = NULL;
    restart_all();
    assert_int_equal(node_at(3)->identity.since, 0);
    pass(5000);
    assert_string_equal(increment(3, HEIR, "a"), ":2\r\n");
    bench_free(bench);
}

/* Node 2 does not hear of the split, so the leader waits for its twin. Returns the answer to the write. */
static const char *write_during_split(void)
{
    bench->lose = lose_default_at_2;
    split(PARENT, HEIR_SLOT);
    pass(100);
    const struct kv_split *state = &node_shard(node_at(1), PARENT)->split;
    assert_true(split_nodes_have(&state->ready, 3));
    const char *answer = write_nearly_half_of_small();
    pass(100);
    assert_int_equal(state->phase, SPLIT_FILLING);
    assert_true(node_data_bytes(node_at(3)) < SMALL_BYTES / 4 * 3);
    return answer;
}

static void the_twin_of_an_outvoted_node_stops_where_it_has_no_room(void **state)
{
    (void)state;
    found_shard_with_memory(4 * SMALL_BYTES);
    assert_int_equal(write_during_split()[0], ':');
    assert_true(node_member_of(node_at(3), HEIR)->state_index < node_member_of(node_at(3), PARENT)->state_index);
    bench_free(bench);
}

static void pass_within_small_memory(int ms)
{
    for (int i = 0; i < ms; i++) {
        bench_advance(bench, NS_PER_MS);
        assert_true(node_data_bytes(node_at(3)) < SMALL_BYTES / 8 * 7);
    }
}

static void expect_heir_within_small_memory(void)
{
    bench->lose = NULL;
    pass_within_small_memory(5000);
    assert_int_equal(node_shard(node_at(3), HEIR)->group, HEIR);
    assert_string_equal(increment(3, HEIR, "a"), ":2\r\n");
    assert_int_equal(node_member_of(node_at(3), HEIR)->state_index, node_member_of(node_at(1), HEIR)->state_index);
    bench_free(bench);
}

static void nor_do_other_nodes_fill_it_beyond_that_room(void **state)
{
    (void)state;
    found_shard_with_memory(4 * SMALL_BYTES);
    assert_int_equal(write_during_split()[0], ':');
    expect_heir_within_small_memory();
}

/* The parent is held back until the heir has the large value, and the heir from then on. */
static bool lose_parent_then_heir_at_3(struct bench *lossy, const struct header *header)
{
    return lossy->receiver == 3 && header->group == (node_data_bytes(node_at(3)) < SMALL_BYTES / 4 ? PARENT : HEIR);
}

static void nor_ahead_of_a_parent_that_has_yet_to_grow(void **state)
{
    (void)state;
    found_shard_with_memory(4 * SMALL_BYTES);
    bench->lose = lose_parent_then_heir_at_3;
    assert_int_equal(write_nearly_half_of_small()[0], ':');
    split(PARENT, HEIR_SLOT);
    pass_within_small_memory(5000);
    assert_true(node_member_of(node_at(3), HEIR)->state_index > node_member_of(node_at(3), PARENT)->state_index);
    expect_heir_within_small_memory();
}

static bool lose_both_at_3_once_ready(struct bench *lossy, const struct header *header)
{
    const struct kv_shard *shard = node_shard(node_at(1), PARENT);
    bool is_ready = split_nodes_have(&shard->split.ready, 3) || !kv_shard_owns_slot(shard, HEIR_SLOT);
    return lossy->receiver == 3 && (header->group == HEIR || (header->group == PARENT && is_ready));
}

/* Node 3 has the value in the parent and in a twin, which is less than half of its memory. A third copy is more. */
static void a_young_shard_waits_for_an_older_one_before_memory_is_short(void **state)
{
    (void)state;
    found_shard_with_memory(4 * SMALL_BYTES);
    for (int i = 0; i < 2; i++) { /* the first may only ask for a larger grant */
        begin_write("b", "900000");
        pass(500);
    }
    bench->lose = lose_both_at_3_once_ready;
    split(PARENT, HEIR_SLOT);
    pass(2000);
    machine_stop(bench_machine(bench, 3));
    split(PARENT, 1);
    pass(2000);
    start(3, false);
    pass(3000);
    assert_int_equal(node_shard(node_at(3), HEIR)->group, PARENT);
    assert_in_range(node_data_bytes(node_at(3)), 2 * 900000, SMALL_BYTES / 2);
    bench->lose = NULL;
    pass_within_small_memory(5000);
    assert_int_equal(node_shard(node_at(3), HEIR + 1)->group, HEIR + 1);
    assert_string_equal(increment(3, HEIR, "a"), ":2\r\n");
    bench_free(bench);
}

/* Asks again while the command is deferred for a larger grant. */
static void change_value(uint32_t group, const char *key, const char *size)
{
    const struct bench_answer *answer = NULL;
    for (int i = 0; i < 400 && (answer == NULL || answer->text[0] == '?'); i++) {
        begin_change(group, key, size);
        bench_advance(bench, NS_PER_MS);
        answer = machine_answer(bench_machine(bench, 1), cookie);
    }
    assert_true(answer != NULL && answer->text[0] == ':');
}

/* The parent's log is still held for the first twin. Node 3 has no room for the deleted value beside the new one. */
static void other_nodes_send_no_value_that_the_parent_deleted_before_the_split(void **state)
{
    (void)state;
    found_shard_with_memory(4 * SMALL_BYTES);
    split(PARENT, HEIR_SLOT);
    pass(2000);
    change_value(PARENT, "b", "1900000");
    change_value(PARENT, "b", NULL);
    node_checkpoint_ask(node_at(3), PARENT);
    pass(100);
    change_value(HEIR, "a", "1950000");
    pass(500);
    machine_stop(bench_machine(bench, 3));
    pass(3000);
    split(PARENT, 1);
    pass(3000);
    start(3, false);
    pass(100);
    pass_within_small_memory(1000);
    assert_int_equal(node_shard(node_at(3), HEIR + 1)->group, HEIR + 1);
    bench_free(bench);
}

enum { YOUNG = HEIR + 1, YOUNG_SLOT = 4096 }; /* "b" is below that slot, and "c" above */
static int (*submit_to_disk)(struct disk *disk, const struct disk_request *request);

/* So its checkpoint and log remain those that it has from its parent. */
static int submit_no_checkpoint_of_young(struct disk *disk, const struct disk_request *request)
{
    const struct member *young = node_member_of(node_at(disk == &bench_machine(bench, 1)->disk.door ? 1 : 2), YOUNG);
    bool fails = young != NULL && young->state_index > 0 && disk_token_owner(request->token) == DISK_TOKEN_CHECKPOINT;
    return fails ? ERROR_IO : submit_to_disk(disk, request);
}

/* Node 3 has a large value in one shard, and is given a young one whose parent has another. */
static void give_young_shard_without_parent(bool begins_with_checkpoint)
{
    found_shard_with_memory(4 * SMALL_BYTES);
    pause_balancer();
    split(PARENT, HEIR_SLOT);
    pass(2000);
    change_value(HEIR, "a", "1950000");
    assert_true(node_plan(node_at(1), &(struct member_plan){.group = PARENT, MEMBERS(1, 2)}, ++cookie, why));
    for (int i = 0; i < 200 && node_member_of(node_at(3), PARENT) != NULL; i++) {
        node_let_go(node_at(3), PARENT);
        pass(100);
    }
    assert_null(node_member_of(node_at(3), PARENT));
    change_value(PARENT, "b", "1900000");
    assert_string_equal(increment(1, PARENT, "c"), ":1\r\n");
    for (uint32_t id = 1; id <= 2 && begins_with_checkpoint; id++)
        node_checkpoint_ask(node_at(id), PARENT);
    pass(500);
    split(PARENT, YOUNG_SLOT);
    submit_to_disk = bench_machine(bench, 1)->disk.door.submit;
    for (uint32_t id = 1; id <= 2; id++)
        bench_machine(bench, id)->disk.door.submit = submit_no_checkpoint_of_young;
    pass(1000);
    assert_true(node_plan(node_at(1), &(struct member_plan){.group = YOUNG, MEMBERS(1, 2, 3)}, ++cookie, why));
    pass_within_small_memory(1000);
    const struct member *given = node_member_of(node_at(3), YOUNG);
    assert_true(given != NULL && member_learns(given));
    assert_int_equal(given->state_index == 0, begins_with_checkpoint);
    for (uint32_t id = 1; id <= 2; id++)
        bench_machine(bench, id)->disk.door.submit = submit_to_disk;
    pass_within_small_memory(7000);
    assert_false(member_learns(given));
    assert_string_equal(increment(3, YOUNG, "c"), ":2\r\n");
    bench_free(bench);
}

static void a_node_without_the_parent_takes_no_log_that_it_has_no_room_for(void **state)
{
    (void)state;
    give_young_shard_without_parent(false);
}

static void nor_such_a_checkpoint(void **state)
{
    (void)state;
    give_young_shard_without_parent(true);
}

static bool lose_heir(struct bench *lossy, const struct header *header)
{
    (void)lossy;
    return header->group == HEIR;
}

/* Node 1 is lost before the heir has committed anything, and node 3 has no room for its twin. Neither shard can drop
 * keys then, so only more memory helps. */
static void an_heir_that_needs_a_twin_without_room_waits_for_more_memory(void **state)
{
    (void)state;
    found_shard_with_memory(4 * SMALL_BYTES);
    assert_int_equal(write_nearly_half_of_small()[0], ':');
    pass(200);
    assert_true(node_data_bytes(node_at(3)) > 1900000);
    bench->lose = lose_heir;
    split(PARENT, HEIR_SLOT);
    for (int i = 0; i < 50 && node_shard(node_at(2), PARENT)->split.phase != SPLIT_DIVIDED; i++)
        pass(100);
    machine_stop(bench_machine(bench, 1));
    bench->lose = NULL;
    pass_within_small_memory(10000);
    /* The parent cannot cut its log, so node 3 must not have filled it with grants. */
    assert_string_equal(increment(3, PARENT, "{b}other"), ":1\r\n");
    assert_int_equal(node_shard(node_at(3), PARENT)->split.phase, SPLIT_DIVIDED);

    machine_stop(bench_machine(bench, 3));
    bench_machine(bench, 3)->options.memory_bytes = 3 * 1900000;
    start(3, false);
    pass(10000);
    assert_string_equal(increment(3, HEIR, "a"), ":2\r\n");
    assert_false(node_shard(node_at(3), PARENT)->sheds);
    bench_free(bench);
}

static void it_does_not_wait_for_a_node_that_is_lost_after_the_keys_are_dropped(void **state)
{
    (void)state;
    found_shard_with_memory(4 * SMALL_BYTES);
    assert_int_equal(write_nearly_half_of_small()[0], ':');
    bench->lose = lose_heir_at_3;
    split(PARENT, HEIR_SLOT);
    pass(5000);
    assert_false(node_shard(node_at(2), HEIR)->sheds);
    machine_stop(bench_machine(bench, 1));
    bench->lose = NULL;
    pass_within_small_memory(10000);
    assert_string_equal(increment(3, HEIR, "a"), ":2\r\n");
    bench_free(bench);
}

static bool lose_parent_while_3_sheds(struct bench *lossy, const struct header *header)
{
    return header->group == PARENT && lossy->receiver == 3 && node_shard(node_at(3), PARENT)->sheds;
}

/* Its node counts its memory during the load, when the keyspace cannot be reached. */
static void a_member_that_sheds_keys_can_load_a_checkpoint(void **state)
{
    enum { LOG_ENTRIES = 70 }; /* more than the log keeps */
    (void)state;
    found_shard(NULL);
    bench_machine(bench, 3)->options.memory_bytes = 16 << 20;
    write_large("{b}one");
    write_large("{b}two");
    bench->lose = lose_parent_while_3_sheds;
    split(PARENT, HEIR_SLOT);
    pass(5000);
    for (int i = 0; i < LOG_ENTRIES; i++)
        assert_int_equal(increment(1, PARENT, "{b}padding")[0], ':');
    assert_true(node_shard(node_at(3), PARENT)->sheds);
    bench->lose = NULL;
    pass(5000);
    assert_false(node_shard(node_at(3), PARENT)->sheds);
    assert_string_equal(increment(3, PARENT, "b"), ":1\r\n");
    bench_free(bench);
}

static bool lose_those_of_heir(struct bench *lossy, const struct header *header)
{
    (void)lossy;
    return header->group == HEIR;
}

static bool majority_is_full(void)
{
    uint32_t full = 0;
    for (uint32_t id = 1; id <= CLUSTER; id++)
        full += node_log_room(node_at(id)) == 0;
    return full > CLUSTER / 2;
}

/* The parent cannot cut its log, and fills the disks from that node on. They keep room for checkpoints, but not for
 * another segment. Neither shard writes a checkpoint before the heir has committed an entry. */
static void fill_disks_before_heir_commits(uint32_t from)
{
    found_shard(NULL);
    assert_string_equal(increment(1, PARENT, "a"), ":1\r\n");
    bench->lose = lose_those_of_heir;
    split(PARENT, HEIR_SLOT);
    pass(1000);
    assert_int_equal(node_shard(node_at(1), PARENT)->split.phase, SPLIT_DIVIDED);
    for (struct machine *machine = bench_machine(bench, from); machine < bench->machines + CLUSTER; machine++)
        machine->disk.capacity = disk_testing_bytes(&machine->disk) + machine->options.wal_segment_bytes / 2;
    for (int writes = 0; !majority_is_full(); writes++) {
        assert_true(writes < 2000);
        pass(10);
        if (!node_request_room(node_at(1), PARENT, false))
            continue;
        struct buffer *out = node_request_begin(node_at(1), PARENT, false);
        size_t at = command_begin(out, OP_INCR, 0, 1);
        assert_true(command_argument(out, span_string("b")));
        command_end(out, at);
        node_request_commit(node_at(1), PARENT, false, NODE_COOKIE_OWN);
    }
    pass(1000);
    assert_true(majority_is_full());

    bench->lose = NULL;
    pass(10000);
    assert_string_equal(increment(2, HEIR, "a"), ":2\r\n");
    assert_int_equal(increment(3, PARENT, "b")[0], ':');
    bench_free(bench);
}

static void a_split_ends_although_its_parent_has_filled_all_disks(void **state)
{
    (void)state;
    fill_disks_before_heir_commits(1);
}

static void or_those_of_a_majority(void **state)
{
    (void)state;
    fill_disks_before_heir_commits(2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_twin_takes_expensive_commands_a_few_at_a_time),
        cmocka_unit_test(a_twin_is_not_filled_where_its_copy_has_no_room),
        cmocka_unit_test(a_twin_that_copies_a_checkpoint_after_its_own_has_lost_nothing),
        cmocka_unit_test(the_twin_of_an_outvoted_node_stops_where_it_has_no_room),
        cmocka_unit_test(nor_do_other_nodes_fill_it_beyond_that_room),
        cmocka_unit_test(nor_ahead_of_a_parent_that_has_yet_to_grow),
        cmocka_unit_test(a_young_shard_waits_for_an_older_one_before_memory_is_short),
        cmocka_unit_test(other_nodes_send_no_value_that_the_parent_deleted_before_the_split),
        cmocka_unit_test(a_node_without_the_parent_takes_no_log_that_it_has_no_room_for),
        cmocka_unit_test(nor_such_a_checkpoint),
        cmocka_unit_test(an_heir_that_needs_a_twin_without_room_waits_for_more_memory),
        cmocka_unit_test(it_does_not_wait_for_a_node_that_is_lost_after_the_keys_are_dropped),
        cmocka_unit_test(a_member_that_sheds_keys_can_load_a_checkpoint),
        cmocka_unit_test(a_split_ends_although_its_parent_has_filled_all_disks),
        cmocka_unit_test(or_those_of_a_majority),
    };
    int failed = 0;
    for (const char *const *name = (const char *[]){"raft", "paxos", NULL}; *name != NULL; name++)
        failed += cmocka_run_group_tests_name(protocol_name = *name, tests, NULL, NULL);
    return failed;
}
