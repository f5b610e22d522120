/* Nodes with empty directories: a cluster begins with all its nodes, and nobody who forgot is taken for new. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/error.h"
#include "base/time.h"
#include "node/identity/identity_internal.h"
#include "node/kernel/node_internal.h"
#include "protocol/registry.h"
#include "testing/node_testing.h"

static int set_up(void **state)
{
    *state = bench_create(3, &puppet_protocol, &tally_service);
    return 0;
}

static int tear_down(void **state)
{
    bench_free(*state);
    return 0;
}

/* As the real host starts it: it does not know whether the cluster is new. */
static struct machine *start(struct bench *bench, uint32_t id, bool founds)
{
    struct machine *machine = bench_machine(bench, id);
    machine->options.founds = founds;
    assert_int_equal(machine_start(machine, false), 0);
    for (uint32_t other = 1; other <= bench->node_count; other++)
        if (other != id && bench_machine(bench, other)->node != NULL)
            bench_connect(bench, id, other);
    bench_settle(bench);
    return machine;
}

static void lose_disk(struct machine *machine)
{
    machine_stop(machine);
    disk_testing_free(&machine->disk);
    disk_testing_init(&machine->disk, machine->disk_heap, 5);
}

/* -1: it has not started. */
static int kind_of(struct machine *machine)
{
    const struct puppet_seen *seen = puppet_nth(machine_puppet(machine), EVENT_START, 0);
    return seen == NULL ? -1 : (int)seen->a;
}

static void expect_waits(struct machine *machine, const char *words)
{
    char sentence[512];
    assert_int_equal(kind_of(machine), -1);
    assert_true(node_waits(machine->node, sentence, sizeof sentence));
    if (strstr(sentence, words) == NULL)
        fail_msg("'%s' does not say '%s'", sentence, words);
}

static void a_cluster_begins_with_all_its_nodes(void **state)
{
    struct bench *bench = *state;
    struct machine *first = start(bench, 1, true), *second = start(bench, 2, false);
    expect_waits(first, "missing answers of nodes: 3");
    expect_waits(second, "missing answers of nodes: 3");
    struct machine *third = start(bench, 3, false);
    assert_int_equal(kind_of(first), START_FIRST);
    assert_int_equal(kind_of(second), START_FIRST);
    assert_int_equal(kind_of(third), START_FIRST);
    assert_int_not_equal(first->node->identity.cluster, 0);
    assert_true(first->node->identity.cluster == third->node->identity.cluster);
    assert_int_equal(second->node->identity.birth_level, LEVEL_NEWEST);
}

static void somebody_must_begin_it(void **state)
{
    struct bench *bench = *state;
    for (uint32_t id = 1; id <= 3; id++)
        (void)start(bench, id, false);
    expect_waits(bench_machine(bench, 1), "--init");
    machine_stop(bench_machine(bench, 2));
    (void)start(bench, 2, true); /* it is said later */
    for (uint32_t id = 1; id <= 3; id++)
        assert_int_equal(kind_of(bench_machine(bench, id)), START_FIRST);
}

static void the_missing_are_named_and_come_later(void **state)
{
    struct bench *bench = *state;
    static const uint32_t missing[] = {3};
    struct machine *first = bench_machine(bench, 1);
    first->options.missing = missing;
    first->options.missing_count = 1;
    (void)start(bench, 1, true);
    (void)start(bench, 2, false);
    assert_int_equal(kind_of(first), START_FIRST);
    assert_int_equal(kind_of(bench_machine(bench, 2)), START_FIRST);
    struct machine *third = start(bench, 3, true);
    assert_int_equal(kind_of(third), START_AMNESIAC);
    assert_true(third->node->identity.cluster == first->node->identity.cluster);
}

static void a_cluster_does_not_begin_without_a_quorum(void **state)
{
    struct bench *bench = *state;
    static const uint32_t missing[] = {2, 3};
    struct machine *first = bench_machine(bench, 1);
    first->options.missing = missing;
    first->options.missing_count = 2;
    (void)start(bench, 1, true);
    expect_waits(first, "--init-without is ignored, because a cluster of 3 nodes needs 2 of them to begin");
    (void)start(bench, 2, false);
    expect_waits(first, "missing answers of nodes: 3");
    (void)start(bench, 3, false);
    for (uint32_t id = 1; id <= 3; id++)
        assert_int_equal(kind_of(bench_machine(bench, id)), START_FIRST);
}

/* Node 1 is down, 2 and 3 acknowledge a write, 3 loses its disk and comes back with --init while 2 is down. */
static void init_left_in_a_start_command_forgets_nothing(void **state)
{
    struct bench *bench = *state;
    for (uint32_t id = 1; id <= 3; id++)
        (void)start(bench, id, true);
    machine_stop(bench_machine(bench, 1));
    lose_disk(bench_machine(bench, 3));
    machine_stop(bench_machine(bench, 2));
    (void)start(bench, 1, true);
    struct machine *third = start(bench, 3, true);
    expect_waits(third, "missing: 2");
    (void)start(bench, 2, true);
    assert_int_equal(kind_of(third), START_AMNESIAC);
    assert_int_equal(kind_of(bench_machine(bench, 2)), START_RESTARTED);
}

/* The list is stored by some, and everything stops: it is the same cluster that goes on, and nobody has forgotten
 * anything, neither now nor when it starts again. */
static void a_crash_while_the_cluster_begins(void **state)
{
    struct bench *bench = *state;
    struct machine *first = start(bench, 1, true);
    (void)start(bench, 2, false);
    struct machine *third = bench_machine(bench, 3);
    assert_int_equal(machine_start(third, false), 0);
    bench_connect(bench, 1, 3);
    machine_settle(first);
    assert_int_equal(first->node->identity.standing, STANDING_BORN);
    uint64_t cluster = first->node->identity.cluster;
    for (uint32_t id = 1; id <= 3; id++)
        machine_crash(bench_machine(bench, id));
    for (uint32_t id = 3; id >= 1; id--)
        (void)start(bench, id, false); /* nobody has to say it again */
    bench_advance(bench, NS_PER_S);
    for (uint32_t id = 1; id <= 3; id++) {
        struct machine *machine = bench_machine(bench, id);
        assert_int_equal(kind_of(machine), START_FIRST);
        assert_true(machine->node->identity.cluster == cluster);
    }
    for (uint32_t id = 1; id <= 3; id++) {
        machine_stop(bench_machine(bench, id));
        struct machine *again = start(bench, id, false);
        assert_false(node_begins_anew(again->node));
        assert_int_equal(kind_of(again), START_RESTARTED);
    }
}

/* Its starts are counted on from what the others know, though its clock was set back. */
static void a_new_life_is_later_than_the_old_ones(void **state)
{
    struct bench *bench = *state;
    for (uint32_t id = 1; id <= 3; id++)
        (void)start(bench, id, true);
    struct machine *third = bench_machine(bench, 3);
    uint64_t former = node_incarnation(third->node);
    lose_disk(third);
    bench->now_ns = 1;
    (void)start(bench, 3, false);
    assert_int_equal(kind_of(third), START_AMNESIAC);
    assert_true(node_incarnation(third->node) > former);
    for (uint32_t id = 1; id <= 2; id++)
        assert_true(node_peer_of(bench_machine(bench, id)->node, 3)->since == node_incarnation(third->node));
    /* Who was not there hears it from the others, and remembers it. */
    machine_stop(third);
    machine_stop(bench_machine(bench, 1));
    (void)start(bench, 1, false);
    assert_true(node_peer_of(bench_machine(bench, 1)->node, 3)->since > former);
}

static bool is_members_card_for_1(struct bench *bench, const struct header *header)
{
    return header->kind == HEADER_NODE && header->type == NODE_CARD && header->sender == 3 && bench->receiver == 1 &&
           !bench_machine(bench, 3)->node->arriving;
}

static void a_lost_card_of_a_new_life_is_asked_for(void **state)
{
    struct bench *bench = *state;
    for (uint32_t id = 1; id <= 3; id++)
        (void)start(bench, id, true);
    struct machine *third = bench_machine(bench, 3);
    lose_disk(third);
    bench->now_ns = 1;
    bench->lose = is_members_card_for_1;
    (void)start(bench, 3, false);
    const struct peer *peer = node_peer_of(bench_machine(bench, 1)->node, 3);
    assert_true(kind_of(third) == START_AMNESIAC && peer->incarnation < node_incarnation(third->node));
    bench->lose = NULL;
    bench->now_ns += 10 * NS_PER_S;
    bench_settle(bench);
    assert_true(peer->incarnation == node_incarnation(third->node) && peer->card.standing == STANDING_MEMBER);
}

static bool is_from_member_2(struct bench *bench, const struct header *header)
{
    return header->kind == HEADER_MESSAGE && header->sender == 2 && bench->receiver == 3;
}

static void a_member_that_forgot_says_whose_answer_it_lacks(void **state)
{
    char sentence[512];
    struct bench *bench = *state = bench_create(3, protocol_find("raft"), &tally_service);
    for (uint32_t id = 1; id <= 3; id++)
        (void)start(bench, id, true);
    bench_advance(bench, 3 * NS_PER_S);
    lose_disk(bench_machine(bench, 3));
    bench->lose = is_from_member_2;
    struct node *third = start(bench, 3, false)->node;
    bench_advance(bench, 3 * NS_PER_S);
    assert_true(node_waits(third, sentence, sizeof sentence));
    assert_non_null(strstr(sentence, "the disk was lost or damaged"));
    assert_string_equal(strrchr(sentence, ';'), "; missing answers of nodes: 2");
    bench->lose = NULL;
    bench_advance(bench, 5 * NS_PER_S);
    assert_false(node_waits(third, sentence, sizeof sentence));
}

/* The host computes the tag from the addresses of the nodes, which may have changed since the cluster began. */
static void an_empty_directory_takes_over_the_tag_of_its_cluster(void **state)
{
    struct bench *bench = *state;
    uint64_t tag = 0;
    for (uint32_t id = 1; id <= 3; id++)
        (void)start(bench, id, true);
    struct machine *third = bench_machine(bench, 3);
    lose_disk(third);
    third->options.cluster++;
    (void)start(bench, 3, false);
    assert_true(node_begins_anew(third->node));
    machine_stop(third);
    assert_int_equal(node_stored_tag(third->options.disk, third->disk_heap, &tag), OK);
    assert_true(tag == bench_machine(bench, 1)->options.cluster);
    third->options.cluster = tag;
    (void)start(bench, 3, false);
    assert_int_equal(kind_of(third), START_AMNESIAC);
}

static void the_data_of_another_cluster_does_not_take_over_the_tag(void **state)
{
    struct bench *bench = *state;
    struct machine *third = bench_machine(bench, 3);
    struct disk *disk = &third->disk.door;
    third->options.cluster++;
    assert_int_equal(machine_start(third, true), 0);
    machine_request(third, false, TALLY_ADD, 1, 1);
    machine_settle(third);
    machine_stop(third);
    assert_int_equal(disk->now(disk, &(struct disk_request){.op = DISK_REMOVE, .name = "identity"}), OK);
    for (uint32_t id = 1; id <= 2; id++)
        assert_int_equal(machine_start(bench_machine(bench, id), true), 0);
    (void)start(bench, 3, false);
    assert_non_null(node_failure(third->node));
    assert_non_null(strstr(node_failure(third->node), "its data is another cluster's"));
    assert_false(node_begins_anew(third->node));
}

static void a_node_whose_group_knows_a_later_start_stops_and_counts_on_from_there(void **state)
{
    struct bench *bench = *state;
    for (uint32_t id = 1; id <= 3; id++)
        (void)start(bench, id, true);
    struct machine *first = bench_machine(bench, 1);
    machine_request(first, false, TALLY_ADD, 1, 1);
    bench_settle(bench);
    assert_int_equal(first->node->members[0]->sessions.count, 1);
    uint64_t later = first->node->members[0]->sessions.sessions[0].incarnation += 1000;
    machine_request(first, false, TALLY_ADD, 1, 2);
    machine_settle(first);
    assert_non_null(strstr(node_failure(first->node), "knows a later start"));
    machine_stop(first);
    (void)start(bench, 1, false);
    assert_true(node_incarnation(first->node) > later);
}

/* What a machine's snapshot or a restored copy brings back. */
static void a_directory_that_went_back_in_time_has_forgotten(void **state)
{
    struct bench *bench = *state;
    for (uint32_t id = 1; id <= 3; id++)
        (void)start(bench, id, true);
    struct machine *third = bench_machine(bench, 3);
    machine_stop(third);
    struct disk_testing_file *file = disk_testing_file(&third->disk, "identity");
    uint8_t copy[2 * 4096];
    assert_int_equal(file->size, sizeof copy);
    memcpy(copy, file->seen, sizeof copy);
    (void)start(bench, 3, false);
    assert_int_equal(kind_of(third), START_RESTARTED);
    for (uint32_t id = 1; id <= 3; id++)
        machine_stop(bench_machine(bench, id));
    for (uint32_t id = 1; id <= 2; id++)
        (void)start(bench, id, false); /* their disks know of that start */
    file = disk_testing_file(&third->disk, "identity");
    memcpy(file->seen, copy, sizeof copy);
    memcpy(file->stable, copy, sizeof copy);
    assert_int_equal(machine_start(third, false), 0);
    machine_stop(third); /* nobody has heard of that start, which is later than all that are known, */
    assert_int_equal(machine_start(third, false), 0);
    for (uint32_t id = 1; id <= 2; id++)
        bench_connect(bench, id, 3);
    machine_stop(third); /* and this time it has not heard from them */
    (void)start(bench, 3, false);
    assert_true(node_begins_anew(third->node));
    assert_non_null(strstr(node_failure(third->node), "went back in time"));
    machine_stop(third);
    (void)start(bench, 3, false);
    assert_int_equal(kind_of(third), START_AMNESIAC);
    assert_false(node_begins_anew(third->node));
}

/* The third has begun a new life on another disk, as on the other side of its mirror, and only the second has heard of
 * it. The first learns of that life after it has greeted the old disk, which must not pass for the new one. */
static void an_old_disk_does_not_take_over_the_life_of_a_newer_one(void **state)
{
    struct bench *bench = *state;
    for (uint32_t id = 1; id <= 3; id++)
        (void)start(bench, id, true);
    struct machine *first = bench_machine(bench, 1), *third = bench_machine(bench, 3);
    struct identity old = third->node->identity, forgetful = old;
    machine_stop(first);
    machine_stop(third);
    forgetful.forgot = true;
    assert_int_equal(identity_write(&third->disk.door, third->disk_heap, &forgetful), OK);
    uint64_t since = node_incarnation(start(bench, 3, false)->node);
    assert_true(third->node->identity.since == since);
    machine_stop(third);

    assert_int_equal(identity_write(&third->disk.door, third->disk_heap, &old), OK);
    bench->now_ns += NS_PER_S;
    assert_int_equal(machine_start(first, false), 0);
    assert_int_equal(machine_start(third, false), 0);
    bench_connect(bench, 1, 3);
    bench_settle(bench);
    assert_false(node_begins_anew(third->node));
    bench_connect(bench, 1, 2);
    bench_settle(bench);
    assert_true(node_peer_of(first->node, 3)->since == since);
    assert_true(node_begins_anew(third->node));
}

/* A node of an older build is among them. */
static void nothing_new_is_said_before_all_understand_it(void **state)
{
    struct bench *bench = *state;
    struct machine *first = bench_machine(bench, 1);
    assert_int_equal(machine_start(first, true), 0);
    struct member *member = first->node->members[0];
    member->sessions.level = first->node->identity.birth_level = first->node->identity.level = LEVEL_SERVED_MIN;
    node_peer_connected(first->node,
                        &(struct greeting){.node = 2, .incarnation = 1, .card = {.level = LEVEL_SERVED_MIN}});
    node_peer_connected(first->node, &(struct greeting){.node = 3, .incarnation = 1, .card = {.level = LEVEL_NEWEST}});
    bench->now_ns += 3 * NS_PER_S;
    machine_settle(first);
    assert_int_equal(member_level(member), LEVEL_SERVED_MIN);
    struct node_card holding = {.level = LEVEL_NEWEST, .holds_level = true};
    node_level_ask(first->node); /* too early, and not remembered */
    machine_settle(first);
    node_peer_connected(first->node, &(struct greeting){.node = 2, .incarnation = 2, .card = holding});
    bench->now_ns += 3 * NS_PER_S;
    machine_settle(first);
    assert_int_equal(member_level(member), LEVEL_SERVED_MIN);
    assert_int_equal(node_levels(first->node).holder, 2);
    node_peer_connected(first->node, &(struct greeting){.node = 2, .incarnation = 3, .card = {.level = LEVEL_NEWEST}});
    bench->now_ns += 3 * NS_PER_S;
    machine_settle(first);
    assert_int_equal(member_level(member), LEVEL_NEWEST);
    assert_int_equal(first->node->identity.level, LEVEL_NEWEST); /* an older build refuses the directory from here on */
    uint8_t greeting[NODE_GREETING_SIZE_MAX];
    (void)node_greeting(first->node, 0, greeting);
    struct header header;
    header_decode(greeting, &header);
    assert_int_equal(header.position, LEVEL_NEWEST);
    machine_stop(first);
    assert_int_equal(machine_start(first, false), 0);
    machine_settle(first);
    assert_int_equal(member_level(first->node->members[0]), LEVEL_NEWEST);
}

static void a_malformed_first_list_is_rejected(void **state)
{
    struct node *node = start(*state, 2, false)->node;
    const struct node_birth births[] = {{.cluster = 0, .level = LEVEL_NEWEST},
                                        {.cluster = 5, .level = LEVEL_NEWEST + 1},
                                        {.cluster = 5, .level = LEVEL_NEWEST, .lives = span_string("short")}};
    for (size_t i = 0; i < 3; i++)
        node_arrive_birth(node, &births[i]);
    assert_int_equal(node_counters(node)->rejected[REJECT_BODY], 3);
    assert_int_equal(node->identity.standing, STANDING_NEW);
}

static void a_former_life_is_refused_at_its_greeting(void **state)
{
    struct bench *bench = *state;
    uint8_t bytes[NODE_GREETING_SIZE_MAX];
    struct greeting greeting;
    char why[256];
    for (uint32_t id = 1; id <= 3; id++)
        (void)start(bench, id, true);
    struct span former = span_of(bytes, node_greeting(bench_machine(bench, 3)->node, 1, bytes));
    lose_disk(bench_machine(bench, 3));
    (void)start(bench, 3, false);
    assert_int_equal(node_greeting_read(bench_machine(bench, 1)->node, former, &greeting, why, sizeof why),
                     ERROR_WRONG_NODE);
    assert_int_equal(greeting.refusal, REFUSAL_FORMER);
}

static void a_beginning_cluster_names_who_has_not_stored_its_list(void **state)
{
    struct bench *bench = *state;
    struct machine *first = start(bench, 1, true), *second = start(bench, 2, false);
    assert_int_equal(machine_start(bench_machine(bench, 3), false), 0);
    bench_connect(bench, 1, 3);
    machine_settle(first);
    expect_waits(first, "stored its first list; missing: 2,3");
    assert_true(bench_carry(bench, 1, 2));
    machine_settle(second);
    assert_true(bench_carry(bench, 2, 1));
    expect_waits(first, "stored its first list; missing: 3");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_cluster_begins_with_all_its_nodes),
        TEST(somebody_must_begin_it),
        TEST(the_missing_are_named_and_come_later),
        TEST(a_cluster_does_not_begin_without_a_quorum),
        TEST(init_left_in_a_start_command_forgets_nothing),
        TEST(a_crash_while_the_cluster_begins),
        TEST(a_new_life_is_later_than_the_old_ones),
        TEST(a_lost_card_of_a_new_life_is_asked_for),
        cmocka_unit_test_teardown(a_member_that_forgot_says_whose_answer_it_lacks, tear_down),
        TEST(an_empty_directory_takes_over_the_tag_of_its_cluster),
        TEST(the_data_of_another_cluster_does_not_take_over_the_tag),
        TEST(a_node_whose_group_knows_a_later_start_stops_and_counts_on_from_there),
        TEST(a_directory_that_went_back_in_time_has_forgotten),
        TEST(an_old_disk_does_not_take_over_the_life_of_a_newer_one),
        TEST(nothing_new_is_said_before_all_understand_it),
        TEST(a_malformed_first_list_is_rejected),
        TEST(a_former_life_is_refused_at_its_greeting),
        TEST(a_beginning_cluster_names_who_has_not_stored_its_list),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
