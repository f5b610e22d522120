/* A group of the directory moves between the nodes of a cluster of three, while they restart and lose their files. */
#include <stdio.h>
#include <stdlib.h>

#include "node/directory/directory.h"
#include "node/node_maxmemory.h"
#include "node/node_shards.h"
#include "node/succession/succession_rules.h"
#include "node/succession/succession_testing.h"
#include "service/commands.h"
#include "service/directory/kv_groups.h"

enum { CLUSTER = 3, DEFAULT = 0 };
static uint64_t cookie;
static uint32_t group;

static void submit(uint32_t id, uint32_t to, uint16_t op, const struct span *words, uint32_t count)
{
    struct buffer *out = node_request_begin(node_at(id), to, false);
    size_t at = command_begin(out, op, 0, count);
    for (uint32_t i = 0; i < count; i++)
        assert_true(command_argument(out, words[i]));
    command_end(out, at);
    node_request_commit(node_at(id), to, false, ++cookie);
}

static const char *answer_at(uint32_t id)
{
    bench_settle(bench);
    for (int i = 0; i < 100 && machine_answer(bench_machine(bench, id), cookie) == NULL; i++)
        pass(100);
    assert_non_null(machine_answer(bench_machine(bench, id), cookie));
    return machine_answer(bench_machine(bench, id), cookie)->text;
}

static void count_at(uint32_t id)
{
    char expected[32];
    assert_true(node_hosts(node_at(id), group));
    submit(id, group, OP_INCR, (struct span[]){span_string("a:n")}, 1);
    snprintf(expected, sizeof expected, ":%u\r\n", (unsigned)++total);
    assert_string_equal(answer_at(id), expected);
}

/* Of the first so many nodes. */
static void create_masking(uint32_t members, uint32_t k)
{
    uint8_t numbers[1 + NODES][4];
    struct span words[5 + NODES] = {span_string("a"), span_string(protocol_name), span_string("kv"), span_string("a:")};
    for (uint32_t i = 0; i <= members; i++) {
        store_u32(numbers[i], i == 0 ? k : i); /* k, and the members */
        words[4 + i] = span_of(numbers[i], 4);
    }
    submit(1, DEFAULT, OP_GROUP_CREATE, words, 5 + members);
    assert_int_not_equal(answer_at(1)[0], '-');
    group++;
    total = 0;
    pass(1000);
    count_at(1);
}

static void create(uint32_t members)
{
    create_masking(members, 0);
}

static void drop(void)
{
    submit(1, DEFAULT, OP_GROUP_DROP, (struct span[]){span_string("a")}, 1);
    assert_int_not_equal(answer_at(1)[0], '-');
}

static void found_cluster(uint32_t size)
{
    prepare(size);
    for (struct machine *machine = bench->machines; machine < bench->machines + NODES; machine++) {
        machine->spec.group = group = DEFAULT;
        machine->spec.service = &kv_groups_service;
        machine->options.groups_max = 2;
        machine->options.allow_ablations = true;
    }
    found();
}

static int set_up_cluster(void **state)
{
    (void)state;
    found_cluster(CLUSTER);
    return 0;
}

/* `members`, here and below, are their digits: "13". */
static void plan(uint32_t at, const char *members)
{
    struct member_plan next = {.group = group};
    while (*members != '\0')
        next.members[next.member_count++] = (uint32_t)(*members++ - '0');
    if (!node_plan(node_at(at), &next, ++cookie, why))
        fail_msg("%s", why);
    assert_string_equal(answer_at(at), "+OK\r\n");
}

static bool is_only_at(const char *members)
{
    bool only = true;
    for (uint32_t id = 1; id <= CLUSTER; id++) {
        struct node_group_status status;
        if (node_begins_anew(node_at(id))) {
            machine_stop(bench_machine(bench, id));
            start(id, false);
        }
        if (node_failure(node_at(id)) != NULL)
            fail_msg("%s", node_failure(node_at(id)));
        node_let_go(node_at(id), group);
        bool hosts = node_group_status(node_at(id), group, &status);
        only &= strchr(members, (int)('0' + id)) != NULL ? hosts && status.member.voter : !hosts;
    }
    return only;
}

static void comes_to(const char *members)
{
    for (int i = 0; i < 200 && !is_only_at(members); i++)
        pass(100);
    assert_true(is_only_at(members));
    while (*members != '\0')
        count_at((uint32_t)(*members++ - '0'));
}

static void move(uint32_t at, const char *members)
{
    plan(at, members);
    comes_to(members);
}

static void restart_without(uint32_t id, const char *files)
{
    machine_stop(bench_machine(bench, id));
    lose_files(id, files);
    start(id, false);
}

static bool loses_rosters(struct bench *unused, const struct header *header)
{
    (void)unused;
    return header->kind == HEADER_NODE && header->type == SAY_ROSTER;
}

/* The directory names it as the only member, and nobody has told it better yet. */
static void founder_returns_without(const char *files, const char *members)
{
    create(1);
    move(1, members);
    bench->lose = loses_rosters;
    restart_without(1, files);
    pass(3000);
    if (node_hosts(node_at(1), group)) {
        submit(1, group, OP_INCRBY, (struct span[]){span_string("a:n"), span_string("0")}, 2);
        const char *answer = answer_at(1);
        if (answer[0] == ':')
            assert_int_equal(strtoul(answer + 1, NULL, 10), total);
    }
    bench->lose = NULL;
    comes_to(members);
}

static void a_founder_with_an_empty_disk_does_not_found_its_group_again(void **state)
{
    (void)state;
    founder_returns_without("", "123");
}

static void nor_one_that_has_left_and_lost_its_note(void **state)
{
    (void)state;
    founder_returns_without("groups", "2");
    move(2, "1");
    restart_all();
    comes_to("1");
}

static void a_node_leaves_and_joins_again(void **state)
{
    (void)state;
    create(2);
    move(1, "3");
    move(3, "12");
    move(1, "23");
    restart_all();
    move(2, "1");
    restart_all();
    comes_to("1");
}

static void a_group_is_dropped_while_it_moves(void **state)
{
    (void)state;
    create(2);
    plan(1, "3");
    drop();
    comes_to("");
    restart_all();
    for (uint32_t id = 1; id <= CLUSTER; id++)
        assert_null(node_known_roster(node_at(id), group));
    create(1);
    move(1, "3");
}

/* Scrubbing writes the file groups at any moment, and so does a node that has put off noting other nodes' shards. */
static void a_node_joins_although_its_seat_is_noted_for_another_reason(void **state)
{
    (void)state;
    create(2);
    plan(1, "123");
    assert_false(node_known_is_noted(node_at(3)));
    assert_int_equal(node_groups_note(node_at(3), node_at(3)->first_from), 0);
    comes_to("123");
}

/* With such a heartbeat it drops its member after its log has come to rest. So its inventory still lists the checkpoint
 * that it had when it left. */
static void a_node_that_joins_again_and_stops_at_once_has_lost_nothing(void **state)
{
    (void)state;
    bench_machine(bench, 3)->spec.tuning.heartbeat_ns = 100 * NS_PER_MS;
    create(3);
    node_checkpoint_ask(node_at(3), group);
    pass(500);
    move(1, "12");
    plan(1, "123");
    assert_int_equal(node_groups_note(node_at(3), node_at(3)->first_from), 0);
    machine_stop(bench_machine(bench, 3));
    start(3, false);
    assert_null(node_finding(node_at(3), 0));
    assert_int_equal(node_at(3)->identity.since, 0);
    comes_to("123");
}

/* The loss takes the creation of the group too, which the node has noted. */
static void all_groups_of_the_last_node_go_on_after_its_log_is_lost(void **state)
{
    (void)state;
    found_cluster(2);
    struct machine *last = bench_machine(bench, 1);
    create(2);
    node_checkpoint_ask(node_at(1), group);
    pass(500);
    plan(1, "1");
    pass(1000);
    assert_true(node_plan(node_at(1), &(struct member_plan){.group = DEFAULT, MEMBERS(1)}, ++cookie, why));
    pass(1000);
    machine_stop(bench_machine(bench, 2));
    for (int i = 0; i < 300 && !node_is_alone(node_at(1)); i++)
        pass(100);
    pass(500);
    machine_stop(last);
    lose_files(1, "log");
    accept_loss(last);
    count_at(1);
    restart_all();
    count_at(1);
    drop();
    create(1);
}

/* ---- a cluster of one that loses the records of its splits ---- */

/* The shards 1, 2, 3 and 4 begin at the slots 0, 8192, 4096 and 12288. Each has the key at its place here. */
enum { SHARDS = 4 };
static const char *const shard_keys[1 + SHARDS] = {NULL, "b", "d", "c", "a"};

static void split(uint32_t parent, uint32_t slot)
{
    if (!node_shard_split(node_at(1), parent, slot, ++cookie, why))
        fail_msg("%s", why);
    assert_int_equal(answer_at(1)[0], '+');
    pass(2000);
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
    split(3, 6000);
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
    assert_true(node_shard_split(node_at(1), DEFAULT, 0, ++cookie, why));
    struct machine *machine = bench_machine(bench, 1);
    submit_to_disk = machine->disk.door.submit;
    machine->disk.door.submit = submit_no_log_behind_twin;
    pass(500);
    node_checkpoint_ask(node_at(1), 1);
    pass(500);
    machine->disk.door.submit = submit_to_disk;
    assert_true(node_member_of(node_at(1), 1)->checkpoint_index >= 20);
    assert_null(node_known_roster(node_at(1), 1));
}

static void expect_split_cancelled(void)
{
    assert_int_equal(node_directory(node_at(1))->count, 0);
    count_in(DEFAULT, 1, 2);
    split(DEFAULT, 0);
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
    split(DEFAULT, 0);
    assert_false(node_twin_has_room(node_at(1), group + 1));
    assert_true(node_member_of(node_at(1), group)->saving.failed);
    machine->disk.door.submit = submit_to_disk;
    pass(7000);
    assert_true(directory_is_sharded(node_directory(node_at(1))));
}

/* ---- a member that has never said anything in its group ---- */

/* The last node of a cluster that masks one fault is refilled, and then misses the creation of a group. Returns it. */
static uint32_t refill_and_miss_creation(void)
{
    uint32_t last = strcmp(protocol_name, "pbft") == 0 ? 4 : 3;
    found_cluster(last);
    restart_without(last, "");
    pass(5000);
    assert_true(node_at(last)->identity.since > 0);
    machine_stop(bench_machine(bench, last));
    create_masking(last, 1);
    return last;
}

/* Among the first so many nodes, which stay the members. */
static void hand_over(uint32_t members)
{
    struct member_plan next = {.group = group, .k = PLAN_K_KEPT, .members = {1, 2, 3, 4}, .member_count = members};
    next.first = node_member_of(node_at(1), group)->orderer == 1 ? 2 : 1;
    ask(1, 2, &next);
    pass(10000);
    assert_int_equal(node_spec(node_at(2), group)->instance, 1);
    count_at(2);
}

static enum start_kind begins_as(uint32_t id)
{
    const struct member *member = node_member_of(node_at(id), group);
    assert_int_equal(member->spec->instance, 1);
    assert_false(member_learns(member));
    return member->start.kind;
}

static void who_was_away_until_the_first_stop_has_forgotten_nothing(void **state)
{
    (void)state;
    uint32_t last = refill_and_miss_creation();
    hand_over(last);
    restart_without(1, "");
    start(last, false);
    pass(20000);
    count_at(2);
    assert_int_equal(begins_as(last), START_FIRST);
    assert_int_equal(begins_as(1), START_AMNESIAC);
}

static void unless_it_loses_its_disk_again(void **state)
{
    (void)state;
    uint32_t last = refill_and_miss_creation();
    hand_over(last);
    start(last, false);
    pass(5000);
    count_at(last);
    restart_without(last, "");
    pass(5000);
    assert_int_equal(begins_as(last), START_AMNESIAC);
}

/* Members of an older release would make another roster. */
static void below_its_level_a_stop_names_no_start(void **state)
{
    (void)state;
    uint32_t last = refill_and_miss_creation();
    for (uint32_t id = 1; id < last; id++) {
        bench_machine(bench, id)->options.holds_level = true;
        node_member_of(node_at(id), group)->sessions.level = LEVEL_SHARDS - 1;
    }
    hand_over(last);
    assert_int_equal(node_known_roster(node_at(2), group)->seats[last - 1].start, 0);
}

static void members_that_know_different_starts_stop_all_the_same(void **state)
{
    (void)state;
    uint32_t last = refill_and_miss_creation();
    for (uint32_t id = 1; id < last; id++) {
        struct identity_life *life = &node_at(id)->identity.lives[node_at(id)->identity.life_count - 1];
        assert_int_equal(life->node, last);
        life->latest += id;
    }
    hand_over(last);
    assert_int_equal(node_known_roster(node_at(2), group)->seats[last - 1].start, 0);
}

/* ---- replacing a dead member ---- */

/* Hands a plan to node 1, and waits until it is fulfilled. False: it is refused. */
static bool change(uint32_t of, const char *members)
{
    struct member_plan next = {.group = of, .k = PLAN_K_KEPT};
    while (*members != '\0')
        next.members[next.member_count++] = (uint32_t)(*members++ - '0');
    if (!node_plan(node_at(1), &next, COOKIE_OF_PLANS, why))
        return false;
    uint32_t instance = node_spec(node_at(1), of)->instance;
    for (int i = 0; i < 200 && node_spec(node_at(1), of)->instance == instance; i++)
        pass(100);
    assert_int_equal(node_spec(node_at(1), of)->member_count, next.member_count);
    pass(1000);
    return true;
}

/* Node 3 is dead. An operator takes the first step towards replacing it by node 4, which then dies too. */
static bool survives_the_death_of_the_new_member(const char *rule_off)
{
    static const char *rules_off[2];
    rules_off[0] = rule_off;
    for (struct machine *machine = bench->machines; machine < bench->machines + NODES; machine++)
        machine->spec.rules_off = rules_off;
    restart_all();
    create(CLUSTER);
    machine_stop(bench_machine(bench, 3));
    pass(5000);
    join(4);
    assert_true(change(group, "124") || change(DEFAULT, "1234"));
    machine_stop(bench_machine(bench, 4));
    pass(5000);
    count_at(1);
    submit(1, DEFAULT, OP_INCR, (struct span[]){span_string("n")}, 1);
    return strcmp(answer_at(1), ":1\r\n") == 0;
}

static void a_seat_without_a_vote_is_enough_to_join_a_group(void **state)
{
    (void)state;
    assert_true(survives_the_death_of_the_new_member(0));
    assert_false(node_dismiss(node_at(1), 4, COOKIE_OF_PLANS, why));
    assert_non_null(strstr(why, "member of group a"));
}

static void otherwise_two_healthy_members_stop(void **state)
{
    (void)state;
    assert_false(survives_the_death_of_the_new_member(SAFEGUARD_LEARNER_JOINS_GROUPS));
}

/* ---- a disk that went back in time, with a member that stores nothing ---- */

/* Node 3 is left alone, and starts as it does on one side of its mirror. */
static void forgets_only_once(void)
{
    struct machine *third = bench_machine(bench, 3);
    for (uint32_t id = 1; id <= CLUSTER; id++)
        machine_stop(bench_machine(bench, id));
    third->disk.door.may_be_stale = true;
    start(3, false);
    third->disk.door.may_be_stale = false;
    pass(1000);
    const struct member *silent = node_member_of(third->node, group);
    assert_non_null(silent);
    assert_int_equal(wal_stored_position(third->node->wal, group), silent->start.position);
    assert_int_equal(node_member_of(third->node, DEFAULT)->start.kind, START_AMNESIAC);

    machine_stop(third);
    for (uint32_t id = 1; id <= CLUSTER; id++)
        start(id, false);
    assert_int_equal(node_member_of(third->node, DEFAULT)->start.kind, START_RESTARTED);
}

static bool holds_split_up(struct bench *unused, const struct header *header)
{
    (void)unused;
    return header->group == DEFAULT && node_member_of(node_at(3), group) != NULL;
}

static void a_twin_that_waits_does_not_make_its_node_forget_again(void **state)
{
    (void)state;
    group++;
    bench->lose = holds_split_up;
    if (!node_shard_split(node_at(1), DEFAULT, 0, ++cookie, why))
        fail_msg("%s", why);
    pass(200);
    bench->lose = NULL;
    forgets_only_once();
    assert_null(node_known_roster(node_at(3), group));
}

static void nor_does_a_protocol_without_records(void **state)
{
    (void)state;
    uint8_t k[4] = {0}, only[4] = {3};
    const struct span words[] = {span_string("a"),  span_string("heartbeat"), span_string("none"),
                                 span_string("a:"), span_of(k, sizeof k),     span_of(only, sizeof only)};
    submit(1, DEFAULT, OP_GROUP_CREATE, words, 6);
    assert_int_not_equal(answer_at(1)[0], '-');
    group++;
    pass(1000);
    forgets_only_once();
}

/* Its member at node 3 has stored an update. */
static void create_lesson(const char *protocol)
{
    const uint8_t numbers[][4] = {{0}, {1}, {2}, {3}}; /* k, and the members */
    struct span words[8] = {span_string("a"), span_string(protocol), span_string("till"), span_string("a:")};
    for (int i = 0; i < 4; i++)
        words[4 + i] = span_of(numbers[i], 4);
    submit(1, DEFAULT, OP_GROUP_CREATE, words, 8);
    assert_int_not_equal(answer_at(1)[0], '-');
    group++;
    pass(1000);
    submit(3, group, OP_INCRBY, (struct span[]){span_string("a:n"), span_string("1")}, 2);
    assert_string_equal(answer_at(3), ":1\r\n");
    pass(1000);
}

static void expect_only_the_lesson_lost(void)
{
    uint64_t life = node_at(3)->identity.since;
    assert_int_not_equal(life, 0);
    for (int i = 0; i < 2; i++) {
        pass(3000);
        assert_int_equal(node_member_of(node_at(3), group)->start.kind, START_AMNESIAC);
        machine_stop(bench_machine(bench, 3));
        start(3, false);
        assert_int_equal(node_member_of(node_at(3), DEFAULT)->start.kind, START_RESTARTED);
        assert_int_equal(node_member_of(node_at(3), group)->start.kind, START_AMNESIAC);
        assert_int_equal(node_at(3)->identity.since, life);
    }
}

/* These members never take part again, so they must not go on from their old records either. */
static void nor_does_a_member_that_cannot_be_refilled(void **state)
{
    for (const char *const *name = (const char *[]){"two-phase-commit", "three-phase-commit", "anti-entropy", NULL};
         *name != NULL; name++) {
        set_up_cluster(state);
        create_lesson(*name);
        forgets_only_once();
        expect_only_the_lesson_lost();
        tear_down(state);
    }
}

static void nor_after_an_empty_disk(void **state)
{
    (void)state;
    struct machine *machine = bench_machine(bench, 3);
    create_lesson("two-phase-commit");
    machine_stop(machine);
    disk_testing_free(&machine->disk);
    disk_testing_init(&machine->disk, machine->disk_heap, 5);
    start(3, false);
    pass(3000);
    expect_only_the_lesson_lost();
}

/* ---- a learner that has stored nothing yet ---- */

/* Node 3 stops as soon as it has noted its seat, before it has written to its log. */
static void seat_and_stop_third(void)
{
    struct member_plan next = {.group = group, .members = {1, 2, 3}, .member_count = CLUSTER};
    if (!node_plan(node_at(1), &next, ++cookie, why))
        fail_msg("%s", why);
    for (int i = 0; i < 1000 && !node_hosts(node_at(3), group); i++) {
        bench->now_ns += NS_PER_MS;
        machine_settle(bench_machine(bench, 1));
        machine_settle(bench_machine(bench, 2));
        machine_turn(bench_machine(bench, 3));
        for (uint32_t from = 1; from <= CLUSTER; from++)
            for (uint32_t to = 1; to <= CLUSTER; to++)
                if (from != to)
                    (void)bench_carry(bench, from, to);
    }
    assert_true(node_hosts(node_at(3), group));
    machine_stop(bench_machine(bench, 3));
}

/* The group is older than the disk of node 3, so the learner starts amnesiac. While node 3 is down, `default` gets a
 * new instance, and then needs the vote of node 3. */
static void an_empty_learner_does_not_cost_its_node_the_vote_in_other_groups(void **state)
{
    (void)state;
    create(2);
    restart_without(3, "");
    pass(5000);
    uint64_t life = node_at(3)->identity.since;
    seat_and_stop_third();
    pass(5000);

    struct member_plan next = {.group = DEFAULT, .k = PLAN_K_KEPT, .members = {1, 2, 3}, .member_count = CLUSTER};
    next.first = node_member_of(node_at(1), DEFAULT)->orderer == 1 ? 2 : 1;
    ask(1, 2, &next);
    pass(10000);
    assert_int_equal(node_spec(node_at(2), DEFAULT)->instance, 1);
    machine_stop(bench_machine(bench, 1));
    start(3, false);
    assert_int_equal(node_member_of(node_at(3), group)->start.kind, START_AMNESIAC);
    pass(10000);
    submit(2, DEFAULT, OP_INCR, (struct span[]){span_string("n")}, 1);
    assert_string_equal(answer_at(2), ":1\r\n");
    assert_int_equal(node_at(3)->identity.since, life);
}

/* ---- the file groups is lost ---- */

static bool loses_default(struct bench *unused, const struct header *header)
{
    (void)unused;
    return header->group == DEFAULT && header->kind != HEADER_NODE;
}

static void restart_until_noted(const char *files)
{
    restart_without(3, files);
    for (int i = 0; i < 100 && !node_hosts(node_at(3), group); i++)
        pass(100);
    assert_true(node_hosts(node_at(3), group));
}

static bool loses_default_once_split(struct bench *lossy, const struct header *header)
{
    return node_hosts(node_at(3), group + 1) && loses_default(lossy, header);
}

/* The twin of a split that is held up has no vote, so node 3 does not vote in all its groups before it restarts. */
static void a_lost_note_takes_nothing_from_a_member_that_cannot_be_refilled(void **state)
{
    (void)state;
    create_lesson("two-phase-commit");
    bench->lose = loses_default_once_split;
    if (!node_shard_split(node_at(1), DEFAULT, 0, ++cookie, why))
        fail_msg("%s", why);
    pass(200);
    node_checkpoint_ask(node_at(3), DEFAULT);
    pass(200);
    restart_until_noted("groups");
    assert_true(node_hosts(node_at(3), group + 1));
    assert_int_equal(node_member_of(node_at(3), group)->start.kind, START_RESTARTED);
    machine_stop(bench_machine(bench, 3));
    start(3, false);
    assert_int_equal(node_member_of(node_at(3), group)->start.kind, START_RESTARTED);
    bench->lose = NULL;
    pass(3000);
    submit(3, group, OP_INCRBY, (struct span[]){span_string("a:n"), span_string("1")}, 2);
    assert_string_equal(answer_at(3), ":2\r\n");
}

static void nor_does_it_revive_one_that_forgot(void **state)
{
    (void)state;
    create_lesson("two-phase-commit");
    forgets_only_once();
    pass(3000);
    restart_until_noted("groups");
    expect_only_the_lesson_lost();
}

/* Node 3 starts on one side of its mirror, which lacks the note. It restarts before it knows its groups again. */
static void nor_does_it_hide_that_the_disk_may_be_old(void **state)
{
    (void)state;
    struct machine *third = bench_machine(bench, 3);
    create(CLUSTER);
    count_at(3);
    bench->lose = loses_default;
    third->disk.door.may_be_stale = true;
    restart_without(3, "groups");
    third->disk.door.may_be_stale = false;
    pass(1000);
    assert_false(node_hosts(node_at(3), group));
    bench->lose = NULL;
    restart_until_noted("groups");
    assert_int_equal(node_member_of(node_at(3), group)->start.kind, START_AMNESIAC);
    comes_to("123");
    assert_false(node_at(3)->identity.forgot);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_founder_with_an_empty_disk_does_not_found_its_group_again, set_up_cluster, tear_down),
        cmocka_unit_test_setup_teardown(nor_one_that_has_left_and_lost_its_note, set_up_cluster, tear_down),
        cmocka_unit_test_setup_teardown(a_node_leaves_and_joins_again, set_up_cluster, tear_down),
        cmocka_unit_test_setup_teardown(a_group_is_dropped_while_it_moves, set_up_cluster, tear_down),
        cmocka_unit_test_teardown(who_was_away_until_the_first_stop_has_forgotten_nothing, tear_down),
        cmocka_unit_test_teardown(unless_it_loses_its_disk_again, tear_down),
        cmocka_unit_test_teardown(below_its_level_a_stop_names_no_start, tear_down),
    };
    const struct CMUnitTest disagreeing[] = {
        cmocka_unit_test_teardown(members_that_know_different_starts_stop_all_the_same, tear_down),
    };
    const struct CMUnitTest replacing[] = {
        cmocka_unit_test_setup_teardown(a_node_joins_although_its_seat_is_noted_for_another_reason, set_up_cluster,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_node_that_joins_again_and_stops_at_once_has_lost_nothing, set_up_cluster,
                                        tear_down),
        cmocka_unit_test_teardown(all_groups_of_the_last_node_go_on_after_its_log_is_lost, tear_down),
        cmocka_unit_test(shards_go_on_whichever_of_them_have_lost_their_splits),
        cmocka_unit_test_teardown(an_heir_takes_the_keys_that_only_its_parent_has_saved, tear_down),
        cmocka_unit_test_teardown(a_split_under_way_ends_if_the_parent_goes_back, tear_down),
        cmocka_unit_test_teardown(also_if_the_start_that_accepts_the_loss_is_cut_short, tear_down),
        cmocka_unit_test_teardown(a_twin_asks_again_for_the_checkpoint_that_makes_room, tear_down),
        cmocka_unit_test_setup_teardown(a_seat_without_a_vote_is_enough_to_join_a_group, set_up_cluster, tear_down),
        cmocka_unit_test_setup_teardown(otherwise_two_healthy_members_stop, set_up_cluster, tear_down),
    };
    const struct CMUnitTest forgetting[] = {
        cmocka_unit_test_setup_teardown(a_twin_that_waits_does_not_make_its_node_forget_again, set_up_cluster,
                                        tear_down),
        cmocka_unit_test_setup_teardown(nor_does_a_protocol_without_records, set_up_cluster, tear_down),
        cmocka_unit_test(nor_does_a_member_that_cannot_be_refilled),
        cmocka_unit_test_setup_teardown(nor_after_an_empty_disk, set_up_cluster, tear_down),
        cmocka_unit_test_setup_teardown(an_empty_learner_does_not_cost_its_node_the_vote_in_other_groups,
                                        set_up_cluster, tear_down),
        cmocka_unit_test_setup_teardown(a_lost_note_takes_nothing_from_a_member_that_cannot_be_refilled, set_up_cluster,
                                        tear_down),
        cmocka_unit_test_setup_teardown(nor_does_it_revive_one_that_forgot, set_up_cluster, tear_down),
        cmocka_unit_test_setup_teardown(nor_does_it_hide_that_the_disk_may_be_old, set_up_cluster, tear_down),
    };
    int failed = 0;
    for (const char *const *name = (const char *[]){"raft", "paxos", NULL}; *name != NULL; name++)
        failed += cmocka_run_group_tests_name(protocol_name = *name, forgetting, NULL, NULL);
    for (const char *const *name = (const char *[]){"raft", "paxos", NULL}; *name != NULL; name++)
        failed += cmocka_run_group_tests_name(protocol_name = *name, replacing, NULL, NULL);
    for (const char *const *name = (const char *[]){"raft", "paxos", "pbft", NULL}; *name != NULL; name++)
        failed += cmocka_run_group_tests_name(protocol_name = *name, tests, NULL, NULL);
    return failed + cmocka_run_group_tests_name(protocol_name = "pbft", disagreeing, NULL, NULL);
}
