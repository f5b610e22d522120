/* One member of a group that masks lies says to the others what a test wants, under its own good proofs. */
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(one_of_a_smaller_predecessor_is_no_witness_of_the_successor, tear_down),
        cmocka_unit_test_teardown(nor_of_the_past_to_who_comes_later, tear_down),
        cmocka_unit_test_teardown(one_member_neither_ends_an_instance_nor_makes_a_roster, tear_down),
    };
    protocol_name = "pbft";
    return cmocka_run_group_tests(tests, NULL, NULL);
}
