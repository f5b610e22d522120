/* Chord, on the lectures' ring. Node n has the n-th of its identifiers. */
#include "lessons/overlay/chord.h"

#include "lessons/overlay/overlay_testing.h"

#define RING "bits=5 ids=1,4,9,11,14,18,20,21,28"
static const uint32_t IDS[] = {1, 4, 9, 11, 14, 18, 20, 21, 28};
enum { NODES = 9 };

static void begin_ideal(uint32_t up, const char *settings, uint32_t ablations)
{
    begin(&chord_protocol, NODES, up, settings, ablations);
    pass(25);
    expect_in(verdict(chord_survey), "holds");
}

static const char *way(uint32_t node, uint32_t key)
{
    static char line[64];
    struct text text = text_begin(line, sizeof line);
    for (const struct chord *at = member_of(node); !at->overlay.kind->owns(&at->overlay, key);) {
        at = member_of(chord_next_hop(at, key));
        text_add(&text, text.length > 0 ? "," : "");
        text_add_u64(&text, at->id);
    }
    return line;
}

static void joins_lead_to_the_finger_tables_and_lookups_of_the_lectures(void **state)
{
    (void)state;
    begin_ideal(NODES, RING, 0);
    expect_in(state_of(1), "fingers=4,4,9,9,18");
    expect_in(state_of(2), "fingers=9,9,9,14,20");
    expect_in(state_of(6), "fingers=20,20,28,28,4");
    expect_in(state_of(9), "fingers=1,1,1,4,14");
    assert_string_equal(way(1, 26), "18,20,21,28");
    assert_string_equal(way(9, 12), "4,9,11,14");
    assert_string_equal(lookup(1, "26"), "*2 :9 :4");
    assert_string_equal(lookup(9, "12"), "*2 :5 :4");
    end();
}

/* That includes the keys that are a member's own identifier, which the lectures' open interval leaves out. */
static void every_key_has_one_owner_from_everywhere(void **state)
{
    (void)state;
    begin_ideal(NODES, RING " candidates=4", 0);
    for (uint32_t key = 0, owner = 0; key < 32; key++) {
        char word[16], answer[32];
        owner += owner < NODES && IDS[owner] < key;
        snprintf(word, sizeof word, "%u", key);
        snprintf(answer, sizeof answer, "*2 :%u :", owner % NODES + 1);
        for (uint32_t node = 1; node <= NODES; node++)
            expect_in(lookup(node, word), answer);
    }
    end();
}

static void proximity_routing_takes_the_nearest_candidate_before_the_key(void **state)
{
    (void)state;
    begin_ideal(NODES, RING " candidates=4", 0);
    struct chord *first = driver_member(&group.driver, 1)->self;
    for (uint32_t row = 0; row < CHORD_CANDIDATES_MAX; row++) { /* 18, 20, 21 and 28 lie in [17, 32] */
        assert_int_equal(first->fingers[row][4].node, 6 + row);
        assert_true(first->fingers[row][4].round_trip_ns < INT64_MAX);
        first->fingers[row][4].round_trip_ns = 100 - row;
    }
    assert_string_equal(way(1, 26), "21,28");
    assert_string_equal(way(1, 19), "18,20");
    end();
}

static void keys_move_with_a_join_and_outlast_fewer_than_r_adjacent_failures(void **state)
{
    (void)state;
    begin_ideal(NODES - 1, RING, 0);
    assert_string_equal(put(5, "26", "-7"), "+OK");
    assert_string_equal(put(5, "30", "8"), "+OK");
    expect_in(state_of(3), "keys=2");
    join(9);
    pass(15);
    expect_in(verdict(chord_survey), "holds");
    expect_in(state_of(9), "keys=1");
    expect_in(state_of(3), "keys=1");
    crash(9);
    crash(1);
    pass(30);
    expect_in(verdict(chord_survey), "holds");
    assert_string_equal(get(7, "26"), ":-7");
    crash(2);
    crash(3);
    crash(4);
    pass(60);
    expect_in(verdict(chord_survey), "holds");
    assert_string_equal(get(7, "26"), "_");
    end();
}

/* After the newcomer 28 has joined, its successor fails. */
static const char *after_a_join_and_a_failure(uint32_t up, uint32_t ablations)
{
    begin_ideal(up, RING " rescue=no", ablations);
    join(9);
    crash(1);
    const char *at_once = verdict(chord_survey_whole);
    pass(40);
    expect_in(verdict(chord_survey), ablations == 0 ? "holds" : "CH-2");
    end();
    return at_once;
}

static void the_published_maintenance_loses_a_ring_that_the_corrected_one_keeps(void **state)
{
    (void)state;
    expect_in(after_a_join_and_a_failure(8, 0), "holds");
    expect_in(after_a_join_and_a_failure(8, 1 << CHORD_LISTS_LATE), "CH-4");
    expect_in(after_a_join_and_a_failure(1, 1 << CHORD_RING_OF_ONE), "CH-4");
}

/* Every pair of members fails, at several times while five newcomers join. */
static void the_corrected_ring_stays_whole_under_fewer_than_r_failures(void **state)
{
    (void)state;
    for (uint32_t trial = 0; trial < NODES * NODES; trial++) {
        begin(&chord_protocol, NODES, NODES, RING " rescue=no", 0);
        for (uint32_t slice = 0; slice < 120; slice++) {
            if (slice == trial % 7 || slice == 7 + trial % 11)
                crash(1 + (slice < 7 ? trial % NODES : trial / NODES));
            driver_run(&group.driver, slice < 20 ? 15 : 30);
            expect_in(verdict(chord_survey_whole), "holds");
        }
        expect_in(verdict(chord_survey), "holds");
        end();
    }
}

/* With fewer than r + 1 members the corrected maintenance promises nothing. Here either of the two fails, at several
 * times while newcomers join. */
static void a_ring_of_two_ends_as_one_ring_under_joins_and_a_failure(void **state)
{
    (void)state;
    for (uint32_t trial = 0; trial < 60; trial++) {
        begin_ideal(2, RING " rescue=no", 0);
        expect_in(state_of(1), "successors=4,1 predecessor=4");
        for (uint32_t node = 3 + trial % 3; node <= NODES; node += 2) {
            driver_restart(&group.driver, node, START_RESTARTED);
            driver_run(&group.driver, trial * 7 % 100);
        }
        driver_run(&group.driver, trial / 2 * 10);
        crash(1 + trial % 2);
        pass(60);
        expect_in(verdict(chord_survey), "holds");
        end();
    }
}

static void two_rings_grow_together_only_with_rescue(void **state)
{
    (void)state;
    for (int rescues = 0; rescues < 2; rescues++) {
        begin_ideal(NODES, rescues ? RING : RING " rescue=no", 0);
        partition(0x155);
        pass(30);
        partition(0);
        pass(30);
        expect_in(verdict(chord_survey_whole), rescues ? "holds" : "two rings");
        expect_in(verdict(chord_survey), rescues ? "holds" : "CH-2");
        end();
    }
}

static void limits_and_wrong_words_are_named(void **state)
{
    (void)state;
    begin(&chord_protocol, 1, 1, "", 0);
    expect_in(lookup(1, "4294967296"), "from 0 to 2^bits - 1");
    expect_in(lookup(1, "-1"), "from 0 to 2^bits - 1");
    expect_in(put(1, "k", "v"), "a whole number");
    expect_in(ask(1, OVERLAY_OP_LOOKUP - 1, "k", ""), "takes only");
    for (int key = 0; key <= OVERLAY_KEYS_MAX; key++) {
        char word[16];
        snprintf(word, sizeof word, "k%d", key);
        expect_in(put(1, word, "1"), key < OVERLAY_KEYS_MAX ? "+OK" : "holds 64 keys");
    }
    end();
    begin(&chord_protocol, 2, 0, "rescue=no", 0);
    driver_restart(&group.driver, 2, START_RESTARTED);
    for (int request = 0; request < OVERLAY_REQUESTS_MAX; request++)
        assert_string_equal(get(2, "k"), "");
    expect_in(get(2, "k"), "BUSY 8 requests");
    pass(OVERLAY_GIVE_UP + 1);
    expect_in(group.answer, "CLUSTERDOWN");
    assert_string_equal(put(2, "k", "1"), "");
    pass(OVERLAY_GIVE_UP + 1);
    expect_in(group.answer, "INDETERMINATE");
    end();
    static const char *const wrong[] = {"bits=5", "ids=1,2", "ids=1,2,2", "bits=2 ids=1,2,4", "ids=1,2,", "ids=a,b,c"};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        expect_in(objection(&chord_protocol, wrong[i]), "ids must list");
    expect_in(objection(&chord_protocol, "successors=9"), "from 1 to 8");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(joins_lead_to_the_finger_tables_and_lookups_of_the_lectures),
        cmocka_unit_test(every_key_has_one_owner_from_everywhere),
        cmocka_unit_test(proximity_routing_takes_the_nearest_candidate_before_the_key),
        cmocka_unit_test(keys_move_with_a_join_and_outlast_fewer_than_r_adjacent_failures),
        cmocka_unit_test(the_published_maintenance_loses_a_ring_that_the_corrected_one_keeps),
        cmocka_unit_test(the_corrected_ring_stays_whole_under_fewer_than_r_failures),
        cmocka_unit_test(a_ring_of_two_ends_as_one_ring_under_joins_and_a_failure),
        cmocka_unit_test(two_rings_grow_together_only_with_rescue),
        cmocka_unit_test(limits_and_wrong_words_are_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
