/* Which votes and quorums are accepted, and that the accepted ones meet (QR-1). */
#include "lessons/replica/quorums/quorum_rule.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

static struct quorum_rule rule;
static char why[200];

static bool accepts(uint32_t members, uint32_t k, const char *settings)
{
    struct text text = text_begin(why, sizeof why);
    return quorum_rule_read(&(struct group_spec){.member_count = members, .k = k, .settings = settings}, &rule, &text);
}

static void assert_refused(uint32_t members, uint32_t k, const char *settings, const char *reason)
{
    assert_false(accepts(members, k, settings));
    if (strstr(why, reason) == NULL)
        fail_msg("'%s' is refused with: %s", settings, why);
}

static void twelve_members_with_one_vote_each(void **state)
{
    (void)state;
    assert_true(accepts(12, 2, "R=3 W=10"));
    assert_refused(12, 0, "R=7 W=6", "with W = 6 of 12 votes two writes can miss each other; W must be at least 7");
    assert_true(accepts(12, 0, "R=1 W=12")); /* read one, write all */
    assert_refused(12, 1, "R=1 W=12", "k = 1 failed members can leave 11 votes");
    assert_refused(12, 0, "R=2 W=10", "a read can miss a write; R + W must be at least 13");
}

static void what_is_left_out_is_the_smallest_that_suits(void **state)
{
    (void)state;
    assert_true(accepts(4, 1, NULL));
    assert_true(rule.total == 4 && rule.read == 3 && rule.write == 3 && rule.write_back);
    assert_true(accepts(3, 0, "votes=2,1,1 W=3 write-back=no"));
    assert_true(rule.total == 4 && rule.read == 2 && !rule.write_back);
    assert_true(accepts(5, 0, "R=1"));
    assert_int_equal(rule.write, 5);
    assert_true(accepts(5, 0, "R=5"));
    assert_int_equal(rule.write, 3);
}

static void bad_settings_are_named(void **state)
{
    (void)state;
    static const char *const bad_votes[] = {"votes=1,1",   "votes=1,1,1,1", "votes=1,1,",    "votes=1,1,1,", "votes=,1,1",
                                            "votes=1,x,1", "votes=1,-1,1",  "votes=256,1,1", "votes=1"};
    for (size_t i = 0; i < sizeof bad_votes / sizeof bad_votes[0]; i++)
        assert_refused(3, 0, bad_votes[i], "votes must be a number from 0 to 255 for each of the 3 members");
    assert_refused(3, 0, "votes=0,0,0", "no member has a vote");
    assert_refused(3, 0, "R=0", "R must be a number from 1 to 3");
    assert_refused(3, 0, "votes=2,1,1 W=5", "W must be a number from 1 to 4");
    assert_refused(3, 0, "write-back=maybe", "write-back must be yes or no");
    assert_refused(3, 1, "votes=1,3,1", "can leave 2 votes, too few for R = 3 and W = 3");
}

/* Is there a set with at least `one` votes whose complement has at least `other`? */
static bool can_be_disjoint(const struct quorum_rule *votes, uint32_t members, uint32_t one, uint32_t other)
{
    uint32_t all = (1u << members) - 1;
    for (uint32_t set = 0; set <= all; set++)
        if (quorum_rule_votes(votes, set) >= one && quorum_rule_votes(votes, all & ~set) >= other)
            return true;
    return false;
}

/* For every R and W, over all sets of members. With equal votes, every refusal is also necessary. */
static uint32_t try_all_quorums(uint32_t members, const char *votes, bool equal)
{
    assert_true(accepts(members, 0, votes));
    const struct quorum_rule given = rule;
    uint32_t accepted = 0;
    for (uint32_t read = 1; read <= given.total; read++) {
        for (uint32_t write = 1; write <= given.total; write++) {
            char settings[80];
            snprintf(settings, sizeof settings, "R=%u W=%u %s", read, write, votes);
            bool meet = !can_be_disjoint(&given, members, read, write) &&
                        !can_be_disjoint(&given, members, write, write);
            bool is_accepted = accepts(members, 0, settings);
            assert_true(is_accepted ? meet : !meet || !equal);
            accepted += is_accepted;
        }
    }
    return accepted;
}

static void accepted_quorums_always_meet(void **state)
{
    (void)state;
    for (uint32_t members = 1; members <= 12; members++)
        assert_true(try_all_quorums(members, "", true) > 0);
    assert_true(try_all_quorums(3, "votes=2,1,1", false) > 0);
    assert_true(try_all_quorums(4, "votes=1,0,0,0", false) > 0);
    assert_true(try_all_quorums(6, "votes=4,3,2,2,1,0", false) > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(twelve_members_with_one_vote_each),
        cmocka_unit_test(what_is_left_out_is_the_smallest_that_suits),
        cmocka_unit_test(bad_settings_are_named),
        cmocka_unit_test(accepted_quorums_always_meet),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
