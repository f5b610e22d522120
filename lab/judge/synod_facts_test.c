/* The facts of the synod: each property breaks by what breaks it, and by nothing else. */
#include "lab/judge/paxos_check.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static struct paxos_ballot ballot(uint64_t round, uint32_t node)
{
    return (struct paxos_ballot){round, node};
}

static struct facts facts;
static const char *broken; /* by what was stated last; before that nothing may be */

static void begin(uint32_t members)
{
    static struct fact list[256];
    facts = (struct facts){.kinds = synod_kinds, .list = list, .capacity = 256, .member_count = members};
    broken = NULL;
}

static void hear(uint32_t place, struct synod_seen seen)
{
    struct fact list[8];
    struct fact_rows rows = {.list = list, .capacity = 8};
    assert_null(broken);
    synod_state_facts(&seen, place + 1, &rows);
    broken = facts_add(&facts, place, &rows);
}

static void propose(struct paxos_ballot in, uint64_t value)
{
    hear(in.node - 1, (struct synod_seen){.phase = SYNOD_PROPOSING, .round = in.round, .proposal = value});
}

static void accept(struct paxos_ballot in, uint64_t value, uint32_t place)
{
    hear(place, (struct synod_seen){.accepted = in, .value = value, .accepted_stored = true});
}

static void decide(uint64_t value)
{
    hear(0, (struct synod_seen){.decided = true, .decision = value});
}

static void begins_with(const char *text, const char *tag)
{
    assert_non_null(text);
    assert_memory_equal(text, tag, strlen(tag));
}

/* A minority's value may be given up; a majority's may not, whichever ballot is seen first. */
static void what_a_majority_accepted_stays(void **state)
{
    (void)state;
    begin(3);
    propose(ballot(1, 1), 10);
    accept(ballot(1, 1), 10, 0);
    propose(ballot(1, 2), 20);
    accept(ballot(1, 2), 20, 0);
    accept(ballot(1, 2), 20, 1);
    decide(20);
    propose(ballot(2, 1), 20);
    accept(ballot(1, 1), 10, 0); /* the same member again */
    accept(ballot(1, 1), 10, 2);
    begins_with(broken, "PAX-3 ");
    begin(3);
    propose(ballot(2, 1), 10);
    accept(ballot(1, 3), 5, 1);
    accept(ballot(1, 3), 5, 2);
    begins_with(broken, "PAX-3 ");
}

static void one_value_a_ballot(void **state)
{
    (void)state;
    begin(3);
    propose(ballot(1, 1), 1);
    accept(ballot(1, 1), 1, 2);
    propose(ballot(1, 2), 2);
    accept(ballot(1, 2), 1, 2);
    begins_with(broken, "PAX-1 ");
}

static void what_is_decided_is_one_value_and_on_disks(void **state)
{
    (void)state;
    for (uint64_t round = 1; round <= 2; round++) {
        begin(4);
        accept(ballot(1, 1), 1, 0);
        accept(ballot(1, 1), 1, 1);
        accept(ballot(round, 1), 1, 2); /* two of four are no majority, nor with one of another ballot */
        decide(1);
        if (round == 1)
            decide(2);
        begins_with(broken, round == 1 ? "PAX-4 " : "PAX-D ");
    }
    begin(1);
    hear(0, (struct synod_seen){.waiting = 1, .own = 1});
    accept(ballot(1, 1), 2, 0);
    decide(2);
    begins_with(broken, "PAX-4 decided what nobody proposed");
}

static void what_was_chosen_is_never_forgotten(void **state)
{
    (void)state;
    begin(3);
    accept(ballot(5, 1), 7, 0);
    accept(ballot(5, 1), 7, 1);
    for (uint64_t round = 1; round < 100; round++)
        if (round != 5)
            propose(ballot(round, 2), round < 5 ? round : 7);
    propose(ballot(100, 2), 8);
    begins_with(broken, "PAX-3 ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_a_majority_accepted_stays),
        cmocka_unit_test(one_value_a_ballot),
        cmocka_unit_test(what_is_decided_is_one_value_and_on_disks),
        cmocka_unit_test(what_was_chosen_is_never_forgotten),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
