/* One member of a group that masks lies says to the others what a test wants, under its own good proofs. */
#include "node/identity/identity_internal.h"
#include "node/presence/presence.h"
#include "node/succession/succession_testing.h"

enum { LIAR = 1, CHUNK = 3 };

static bool loses_batches_of_others(struct bench *unused, const struct header *header)
{
    (void)unused;
    return header->kind == HEADER_NODE && header->type == FILL_BATCH && header->sender != LIAR;
}

static void grow_from_three(void)
{
    prepare(3);
    found();
    add(1, 1);
    join(4);
    ask(1, 2, PLAN(MEMBERS(1, 2, 3, 4)));
    pass(500);
    assert_int_equal(member_at(4)->spec->k, 1);
}

static void one_of_a_smaller_predecessor_is_no_witness_of_the_successor(void **state)
{
    (void)state;
    grow_from_three();
    join(5);
    uint64_t index = member_at(5)->state_index;
    uint8_t forged[STREAM_HEAD_SIZE] = {0};
    store_u64(forged, index + 1);
    succession_send(node_at(LIAR), BENCH_GROUP, 5, FILL_BATCH, &(struct fill_batch){.bytes = {forged, sizeof forged}});
    bench_settle(bench);
    assert_int_equal(member_at(5)->state_index, index);
    add(5, 1);
}

static void nor_of_the_past_to_who_comes_later(void **state)
{
    (void)state;
    grow_from_three();
    bench->lose = loses_batches_of_others;
    join(5);
    assert_int_equal(member_at(5)->state_index, 0);
    bench->lose = NULL;
    pass(300);
    add(5, 1);
}

static uint32_t first_holder; /* lies; 0: not known yet */

static bool loses_chunks_of_liar(struct bench *unused, const struct header *header)
{
    (void)unused;
    return header->kind == HEADER_NODE && header->type == CHUNK &&
           (first_holder == 0 || header->sender == first_holder);
}

static void a_holder_that_sends_nonsense_is_passed_over(void **state)
{
    set_up(state);
    add(1, 70);
    bench->lose = loses_chunks_of_liar;
    join(5);
    const struct adopting *adopting = &member_at(5)->adopting;
    assert_int_equal(adopting->phase, ADOPT_FETCH);
    first_holder = adopting->holders[0];
    for (uint32_t i = 0; i < 20; i++) {
        uint8_t chunk[6 * 8 + 4] = {0};
        store_u64(chunk, adopting->index);
        store_u64(chunk + 16, adopting->seal.size);
        store_u64(chunk + 24, adopting->digest);
        store_u64(chunk + 32, adopting->seal.size + 1); /* its part is larger than the whole */
        member_adopt_message(member_at(5), node_peer_of(node_at(5), first_holder), CHUNK, span_of(chunk, sizeof chunk));
        pass(100);
    }
    add(5, 1);
}

static void questions_displace_nobody_who_reads_the_stream(void **state)
{
    set_up(state);
    join(5);
    uint64_t after = member_at(2)->state_index;
    machine_stop(bench_machine(bench, 5));
    assert_int_equal(node_stream_read(node_at(2), BENCH_GROUP, after, 0, &(struct buffer){0}), OK);
    for (uint64_t i = 0; i < 2 * TRAIL_HOLDS_MAX; i++) {
        succession_send(node_at(LIAR), BENCH_GROUP, 2, FILL_ASK, &(struct fill_ask){1000 + i, WANT_HOLD});
        add(1, 2);
    }
    assert_true(member_at(2)->checkpoint_index > after);
    assert_int_equal(node_stream_read(node_at(2), BENCH_GROUP, after, 0, &(struct buffer){0}), OK);
}

static void what_is_held_for_a_member_takes_a_share_of_memory_at_most(void **state)
{
    enum { STEPS = 40 };
    set_up(state);
    join(5);
    bench_machine(bench, 2)->options.working_bytes = 16 * STEPS * sizeof(struct trail_step);
    succession_send(node_at(LIAR), BENCH_GROUP, 2, FILL_ASK, &(struct fill_ask){member_at(2)->state_index, WANT_HOLD});
    add(1, 3 * STEPS);
    assert_in_range(succession_of(member_at(2))->trail.count, 0, 2 * STEPS);
}

static void a_hold_that_takes_too_much_does_not_end_later_ones(void **state)
{
    enum { STEPS = 40 };
    set_up(state);
    bench_machine(bench, 2)->options.working_bytes = 16 * STEPS * sizeof(struct trail_step);
    uint64_t first = member_at(2)->state_index;
    for (uint32_t i = 0; i < 4; i++) {
        uint64_t after = member_at(2)->state_index;
        assert_int_equal(node_stream_read(node_at(2), BENCH_GROUP, after, 0, &(struct buffer){0}), OK);
        add(1, STEPS * 3 / 4);
        assert_int_equal(node_stream_read(node_at(2), BENCH_GROUP, after, 0, &(struct buffer){0}), OK);
    }
    assert_int_equal(node_stream_read(node_at(2), BENCH_GROUP, first, 0, &(struct buffer){0}), ERROR_NOT_FOUND);
}

/* Its own signature under every member's name. */
static void one_member_neither_ends_an_instance_nor_makes_a_roster(void **state)
{
    set_up(state);
    join(5);
    struct known *known = node_known(node_at(LIAR), BENCH_GROUP);
    struct roster forged = known->roster;
    uint8_t bytes[ROSTER_BYTES_MAX];
    forged.version += 100;
    forged.instance++;
    struct span said = roster_encode(&forged, bytes);
    assert_true(buffer_append(&known->chain, said.data, said.size));
    store_u32(buffer_grow(&known->chain, 4), FOUNDERS);
    for (uint32_t id = 1; id <= FOUNDERS; id++) {
        uint8_t *vote = buffer_grow(&known->chain, CERTIFICATE_VOTE_SIZE);
        store_u32(vote, id);
        node_sign_stop(node_at(LIAR), BENCH_GROUP, said, vote + 4);
        succession_send(node_at(LIAR), BENCH_GROUP, 2, SAY_STOPPED,
                        &(struct say_stopped){0, {vote + 4, PROOF_SIGNATURE_SIZE}});
    }
    node_know(node_at(LIAR), BENCH_GROUP, &forged);
    pass(500);
    for (uint32_t id = 2; id <= 5; id++) {
        assert_int_equal(node_known(node_at(id), BENCH_GROUP)->claim_count, 1);
        assert_int_equal(node_known_roster(node_at(id), BENCH_GROUP)->instance, 0);
    }
}

static bool loses_batches(struct bench *unused, const struct header *header)
{
    (void)unused;
    return header->kind == HEADER_NODE && (header->type == FILL_BATCH || header->type == FILL_OFFER);
}

/* Nodes 1 to 3 have checkpoints at different indexes, so no two of them can tell nodes 4 and 5 the same. */
static void stop_with_different_checkpoints(void)
{
    join(5);
    machine_stop(bench_machine(bench, 4));
    bench->lose = loses_batches;
    for (uint32_t id = 1; id <= 3; id++) {
        add(1, 1);
        node_checkpoint_ask(node_at(id), BENCH_GROUP);
        pass(100);
    }
    ask(1, 2, PLAN(MEMBERS(1, 2, 3, 4, 5)));
    pass(100);
    const struct word ready = {.op = OP_READY, .number = succession_of(member_at(1))->plan.index};
    assert_true(member_say(member_at(5), &ready, NODE_COOKIE_OWN));
    pass(3000);
    assert_int_equal(member_at(1)->spec->instance, 1);
    restart_all(); /* which ends the holds on their logs */
    bench->lose = NULL;
    start(4, false);
}

static void a_successor_without_a_quorum_fills_its_members(void **state)
{
    set_up(state);
    stop_with_different_checkpoints();
    pass(5000);
    for (uint32_t id = 1; id <= 5; id++)
        assert_votes(id, 1);
    add(5, 1);
    restart_all();
    for (uint32_t id = 1; id <= 5; id++)
        assert_votes(id, 1);
}

static void members_restart_from_the_checkpoint_at_the_stop(void **state)
{
    set_up(state);
    stop_with_different_checkpoints();
    first_holder = 0;
    bench->lose = loses_chunks_of_liar;
    pass(2000);
    restart_all();
    for (uint32_t id = 1; id <= 3; id++) {
        assert_int_equal(member_at(id)->checkpoint_index, member_at(id)->spec->before);
        assert_votes(id, 1);
    }
    bench->lose = NULL;
    pass(5000);
    add(5, 1);
}

/* Node 4 has missed the STOP. Nodes 2 and 3 have one state, and different checkpoints of the new instance. */
static void go_on_to_different_checkpoints(void)
{
    machine_stop(bench_machine(bench, 4));
    add(1, 1);
    ask(1, 2, PLAN(MEMBERS(1, 2, 3, 4), .first = 2));
    pass(5000);
    add(2, 40);
    node_checkpoint_ask(node_at(2), BENCH_GROUP);
    pass(100);
    add(2, 1);
    assert_votes(3, 1);
    assert_in_range(member_at(3)->checkpoint_index, member_at(3)->spec->before + 1, member_at(2)->checkpoint_index - 1);
}

static void a_successor_that_has_lost_its_quorum_fills_its_members(void **state)
{
    set_up(state);
    go_on_to_different_checkpoints();
    machine_stop(bench_machine(bench, 1));
    start(4, false);
    pass(10000);
    assert_votes(4, 1);
    add(4, 1);
}

/* No quorum is left that could tell them again what was committed after their checkpoints. */
static void members_that_restart_without_a_quorum_fill_the_others(void **state)
{
    set_up(state);
    go_on_to_different_checkpoints();
    machine_stop(bench_machine(bench, 1));
    pass(100);
    restart_all();
    restart_all();
    start(4, false);
    pass(10000);
    assert_votes(4, 1);
    add(4, 1);
}

static void a_restarted_member_returns_to_the_state_of_the_other(void **state)
{
    set_up(state);
    go_on_to_different_checkpoints();
    machine_stop(bench_machine(bench, 1));
    pass(100);
    machine_stop(bench_machine(bench, 3));
    start(3, false);
    start(4, false);
    pass(10000);
    assert_votes(4, 1);
    add(4, 1);
}

static void ask_for_checkpoint(uint32_t id)
{
    succession_send(node_at(1), BENCH_GROUP, id, FILL_ASK, &(struct fill_ask){.want = WANT_CHECKPOINT});
    pass(100);
}

static void questions_cost_a_checkpoint_only_when_the_group_stands_still(void **state)
{
    set_up(state);
    go_on_to_different_checkpoints();
    const struct member *holder = member_at(3);
    int64_t began_ns = holder->saving.began_ns;
    for (uint32_t i = 0; i < 10; i++) {
        add(2, 1);
        ask_for_checkpoint(3);
    }
    assert_int_equal(holder->saving.began_ns, began_ns);
    for (uint32_t i = 0; i < 20; i++)
        ask_for_checkpoint(3);
    assert_int_equal(holder->checkpoint_index, holder->state_index);
    began_ns = holder->saving.began_ns;
    for (uint32_t i = 0; i < 20; i++)
        ask_for_checkpoint(3);
    assert_int_equal(holder->saving.began_ns, began_ns);
}

static void gossip_about_an_absent_node_is_not_believed(void **state)
{
    set_up(state);
    machine_stop(bench_machine(bench, 4));
    pass(100);
    const struct peer *absent = node_peer_of(node_at(2), 4);
    assert_false(absent->connected);
    node_peer_of(node_at(LIAR), 4)->card.level = LEVEL_NEWEST - 1;
    const uint8_t question[4] = {4}; /* the liar answers it, though nobody has asked */
    presence_receive(node_at(LIAR), node_peer_of(node_at(LIAR), 2), &(struct header){.type = PRESENCE_ASK},
                     span_of(question, sizeof question));
    bench_settle(bench);
    assert_int_equal(absent->card.level, LEVEL_NEWEST);
}

static void one_member_cannot_tell_another_that_it_has_lost_its_disk(void **state)
{
    set_up(state);
    uint8_t life[4 + 8] = {2};
    store_u64(life + 4, node_at(2)->incarnation);
    identity_receive(node_at(2), node_peer_of(node_at(2), LIAR), &(struct header){.type = NODE_LIFE},
                     span_of(life, sizeof life));
    assert_int_equal(node_at(2)->identity.since, 0);
}

/* It would vote as if it had promised nothing before. */
static void one_member_cannot_tell_an_empty_node_that_the_cluster_is_new(void **state)
{
    (void)state;
    prepare(FOUNDERS);
    bench_machine(bench, 1)->options.founds = true;
    for (uint32_t id = 1; id <= FOUNDERS; id++)
        start(id, false);
    pass(1000);
    add(4, 1);
    machine_stop(bench_machine(bench, 4));
    lose_files(4, "");
    start(4, false);
    bench_connect(bench, LIAR, 4);
    uint8_t lives[4 + 8] = {4};
    store_u64(lives + 4, node_at(4)->incarnation);
    const struct node_birth birth = {
        .cluster = node_at(LIAR)->identity.cluster, .level = LEVEL_NEWEST, .lives = {lives, sizeof lives}};
    identity_send(node_at(LIAR), node_peer_of(node_at(LIAR), 4), NODE_BIRTH, &birth);
    pass(1000);
    assert_false(node_at(4)->arriving);
    assert_int_equal(member_at(4)->start.kind, START_AMNESIAC);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(one_of_a_smaller_predecessor_is_no_witness_of_the_successor, tear_down),
        cmocka_unit_test_teardown(nor_of_the_past_to_who_comes_later, tear_down),
        cmocka_unit_test_teardown(a_holder_that_sends_nonsense_is_passed_over, tear_down),
        cmocka_unit_test_teardown(questions_displace_nobody_who_reads_the_stream, tear_down),
        cmocka_unit_test_teardown(what_is_held_for_a_member_takes_a_share_of_memory_at_most, tear_down),
        cmocka_unit_test_teardown(a_hold_that_takes_too_much_does_not_end_later_ones, tear_down),
        cmocka_unit_test_teardown(one_member_neither_ends_an_instance_nor_makes_a_roster, tear_down),
        cmocka_unit_test_teardown(a_successor_without_a_quorum_fills_its_members, tear_down),
        cmocka_unit_test_teardown(members_restart_from_the_checkpoint_at_the_stop, tear_down),
        cmocka_unit_test_teardown(a_successor_that_has_lost_its_quorum_fills_its_members, tear_down),
        cmocka_unit_test_teardown(members_that_restart_without_a_quorum_fill_the_others, tear_down),
        cmocka_unit_test_teardown(a_restarted_member_returns_to_the_state_of_the_other, tear_down),
        cmocka_unit_test_teardown(questions_cost_a_checkpoint_only_when_the_group_stands_still, tear_down),
        cmocka_unit_test_teardown(gossip_about_an_absent_node_is_not_believed, tear_down),
        cmocka_unit_test_teardown(one_member_cannot_tell_another_that_it_has_lost_its_disk, tear_down),
        cmocka_unit_test_teardown(one_member_cannot_tell_an_empty_node_that_the_cluster_is_new, tear_down),
    };
    protocol_name = "pbft";
    return cmocka_run_group_tests(tests, NULL, NULL);
}
