#include "lab/judge/raft_check.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "base/heap_system.h"
#include "base/random.h"
#include "base/test_seed.h"
#include "lab/exhibit/facts_run.h"
#include "protocol/consensus/raft/raft_internal.h"

/* A member built by hand, and seen through accessors of its own: entries of `count` commands each. */
enum { LOG_MAX = 4096 };

struct entry {
    uint64_t term, first, position;
    uint32_t count;
};

struct fake {
    uint64_t term, commit, written;
    enum consensus_role role;
    uint32_t voted_for;
    bool recovering;
    uint64_t base; /* index */
    uint32_t count;
    struct entry log[LOG_MAX];
};

static uint64_t fake_term(const void *raft)
{
    return ((const struct fake *)raft)->term;
}
static enum consensus_role fake_role(const void *raft)
{
    return ((const struct fake *)raft)->role;
}
static uint32_t fake_voted_for(const void *raft)
{
    return ((const struct fake *)raft)->voted_for;
}
static uint64_t fake_commit(const void *raft)
{
    return ((const struct fake *)raft)->commit;
}
static uint64_t fake_first(const void *raft)
{
    return ((const struct fake *)raft)->base + 1;
}
static bool fake_recovering(const void *raft)
{
    return ((const struct fake *)raft)->recovering;
}

static uint64_t fake_last(const void *raft)
{
    const struct fake *fake = raft;
    if (fake->count == 0)
        return fake->base;
    return fake->log[fake->count - 1].first + fake->log[fake->count - 1].count - 1;
}

static bool fake_entry_at(const void *raft, uint64_t index, uint64_t *term, uint64_t *first, uint32_t *count,
                          uint64_t *position)
{
    const struct fake *fake = raft;
    for (uint32_t at = fake->count; at > 0; at--) {
        const struct entry *entry = &fake->log[at - 1];
        if (index < entry->first || index >= entry->first + entry->count)
            continue;
        *term = entry->term;
        *first = entry->first;
        *count = entry->count;
        *position = entry->position;
        return true;
    }
    return false;
}

static uint64_t fake_last_position(const void *raft)
{
    uint64_t term, first, position;
    uint32_t count;
    return fake_entry_at(raft, fake_last(raft), &term, &first, &count, &position) ? position : 0;
}

static const struct raft_accessors fake_accessors = {
    .term = fake_term,
    .role = fake_role,
    .voted_for = fake_voted_for,
    .commit_index = fake_commit,
    .first_index = fake_first,
    .last_index = fake_last,
    .last_position = fake_last_position,
    .recovering = fake_recovering,
    .entry_at = fake_entry_at,
};

static struct fake members[3];
static struct heap *heap;

static void look(const struct explore_view *view, struct fact_rows *out)
{
    raft_state_facts(&fake_accessors, view, out);
}

static const struct explore_property property = {.kinds = raft_kinds, .look = look};
static const struct group_spec specs[3] = {{.self = 1}, {.self = 2}, {.self = 3}};
static struct facts_run *run;
static struct world_watch watch;

static const char *step(uint32_t place)
{
    return watch.stepped(run, place, &(struct event){.kind = EVENT_TURN});
}

static const char *start(uint32_t place, enum start_kind kind)
{
    watch.started(run, place, &specs[place], &members[place], NULL);
    const char *broken = raft_word_check(&fake_accessors, run->members[place].word, &members[place], kind);
    return broken != NULL ? broken : step(place);
}

static const char *deliver(uint32_t place, uint64_t index, const char *command)
{
    const struct delivery delivery = {.index = index, .command = {.whole = span_string(command)}};
    return exhibit_find("raft")->judge.watch.applied(run, place, &delivery);
}

/* Three members that have started. Their disks are raft_durable_test.c's matter. */
static int set_up(void **state)
{
    (void)state;
    heap = heap_create_system((size_t)64 << 20);
    run = facts_run_create(heap, &property, 3);
    watch = facts_run_begin(run);
    run->facts.sight = FACTS_RECORDED;
    memset(members, 0, sizeof members);
    for (uint32_t place = 0; place < 3; place++)
        if (start(place, START_FIRST) != NULL)
            return 1;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    heap_destroy_system(heap);
    return 0;
}

static void append(uint32_t place, uint64_t term, uint32_t count)
{
    struct fake *fake = &members[place];
    fake->log[fake->count] = (struct entry){.term = term, .first = fake_last(fake) + 1, .count = count};
    fake->log[fake->count++].position = ++fake->written;
}

static void lead(uint32_t place, uint64_t term)
{
    members[place].term = term;
    members[place].voted_for = place + 1;
    members[place].role = CONSENSUS_LEADER;
}

static void follow(uint32_t place, uint64_t term)
{
    if (members[place].term != term)
        members[place].voted_for = 0;
    members[place].term = term;
    members[place].role = CONSENSUS_FOLLOWER;
}

static void commit(uint32_t place, uint64_t index)
{
    members[place].commit = index;
}

static void assert_holds(const char *broken)
{
    if (broken != NULL)
        fail_msg("%s", broken);
}

static void assert_breaks(const char *broken, const char *tag)
{
    if (broken == NULL || strncmp(broken, tag, strlen(tag)) != 0)
        fail_msg("%s was expected, and got %s", tag, broken == NULL ? "nothing" : broken);
}

/* Leader 0 of term 1 with entries 1 to 3, of which follower 1 has two and knows one as committed. */
static void begin(void)
{
    lead(0, 1);
    append(0, 1, 1);
    append(0, 1, 1);
    append(0, 1, 1);
    commit(0, 2);
    assert_holds(step(0));
    follow(1, 1);
    append(1, 1, 1);
    append(1, 1, 1);
    commit(1, 1);
    assert_holds(step(1));
}

static void a_sound_life_passes(void **state)
{
    (void)state;
    begin();
    lead(1, 2); /* it has what is committed */
    append(1, 2, 4);
    assert_holds(step(1));
    follow(0, 2);
    members[0].count = 2; /* the third entry was never committed */
    append(0, 2, 4);
    commit(0, 6);
    commit(1, 6);
    assert_holds(step(1));
    assert_holds(step(0));
    members[0].base = 2; /* a checkpoint took the place of the first two */
    members[0].log[0] = members[0].log[2];
    members[0].count = 1;
    assert_holds(step(0));
    follow(2, 2); /* one that adopts a checkpoint */
    members[2].base = 6;
    commit(2, 6);
    assert_holds(step(2));
    watch.stopped(run, 0);
    members[0].commit = 2; /* of its checkpoint */
    members[0].term = 0;
    assert_holds(step(0)); /* not looked at while it is filled */
    members[0].term = 2;
    assert_holds(start(0, START_RESTARTED));
    commit(0, 6);
    assert_holds(step(0));
    facts_run_begin(run);
    memset(members, 0, sizeof members);
    assert_holds(start(2, START_RESTARTED));
    lead(2, 1);
    assert_holds(step(2));
}

static void election_safety(void **state)
{
    (void)state;
    begin();
    lead(1, 1);
    members[1].voted_for = 0;
    assert_breaks(step(1), "RAFT-1");
}

static void a_leader_rewrites_nothing(void **state)
{
    (void)state;
    lead(0, 2);
    append(0, 1, 1);
    append(0, 1, 1);
    assert_holds(step(0));
    members[0].count = 1;
    append(0, 2, 1);
    assert_breaks(step(0), "RAFT-2");
}

static void log_matching_of_what_precedes(void **state)
{
    (void)state;
    lead(0, 3);
    append(0, 1, 1);
    append(0, 3, 1);
    assert_holds(step(0));
    follow(1, 3);
    append(1, 2, 1);
    append(1, 3, 1);
    assert_breaks(step(1), "RAFT-3");
}

static void log_matching_of_extents(void **state)
{
    (void)state;
    begin();
    follow(2, 1);
    append(2, 1, 2);
    assert_breaks(step(2), "RAFT-3");
}

static void log_matching_after_a_truncation(void **state)
{
    (void)state;
    lead(0, 3);
    append(0, 1, 1);
    append(0, 2, 1);
    append(0, 3, 1);
    assert_holds(step(0));
    follow(1, 3);
    append(1, 1, 1);
    append(1, 1, 1);
    append(1, 1, 1);
    assert_holds(step(1));
    /* The conflict at index 2 goes unnoticed, and only the third entry is replaced. */
    members[1].count = 2;
    append(1, 3, 1);
    assert_breaks(step(1), "RAFT-3");
}

static void leader_completeness(void **state)
{
    (void)state;
    begin();
    lead(2, 2);
    append(2, 2, 1); /* a term begins with an entry */
    assert_breaks(step(2), "RAFT-4");
}

static void leader_completeness_when_the_commit_is_seen_last(void **state)
{
    (void)state;
    lead(2, 2);
    append(2, 2, 1);
    assert_holds(step(2));
    lead(0, 1);
    append(0, 1, 1);
    assert_holds(step(0));
    commit(0, 1);
    assert_breaks(step(0), "RAFT-4");
}

static void leader_completeness_with_another_entry(void **state)
{
    (void)state;
    begin();
    lead(2, 3);
    append(2, 1, 1);
    append(2, 2, 1);
    append(2, 2, 1);
    assert_breaks(step(2), "RAFT-4");
}

static void an_old_winner_that_learns_late_is_no_violation(void **state)
{
    (void)state;
    begin();
    lead(1, 3); /* elected while place 2 waits for the last vote of term 2 */
    append(1, 3, 1);
    commit(1, 3);
    assert_holds(step(1));
    lead(2, 2);
    append(2, 1, 1);
    append(2, 1, 1);
    append(2, 2, 1);
    assert_holds(step(2));
}

static void state_machine_safety_of_logs(void **state)
{
    (void)state;
    begin();
    follow(2, 2);
    append(2, 2, 1);
    commit(2, 1);
    assert_breaks(step(2), "RAFT-5");
}

static void state_machine_safety_of_commands(void **state)
{
    (void)state;
    assert_holds(deliver(0, 1, "set a 1"));
    assert_holds(deliver(1, 1, "set a 1"));
    assert_holds(deliver(1, 700, "set a 2"));
    assert_holds(deliver(0, 700, "set a 2"));
    assert_breaks(deliver(2, 700, "set a 3"), "RAFT-5");
}

/* Facts leave that to it. */
static void within_a_life_a_member_checks_itself(void **state)
{
    (void)state;
#define OWN(...) raft_protocol.check(&(struct raft){.common.started = true, __VA_ARGS__})
    assert_holds(OWN(.term = 1));
    assert_breaks(OWN(.shadow = {.term = 1}), "RAFT-6 the term fell");
    assert_breaks(OWN(.voted_for = 3, .shadow = {.voted_for = 1}), "RAFT-6 a second vote");
    assert_breaks(OWN(.shadow = {.commit = 1}), "RAFT-7 the commit index fell");
    assert_breaks(OWN(.shadow = {.applied = 1}), "RAFT-7 the applied index fell");
    assert_breaks(OWN(.applied = 1), "RAFT-7 applied is ahead");
    assert_breaks(OWN(.common.role = CONSENSUS_LEADER, .shadow = {.role = CONSENSUS_LEADER, .last_index = 1}),
                  "RAFT-2");
}

static const struct raft_vote_ack granted = {.term = 4, .asked = 4, .granted = 1};

/* Damage may have taken the vote with it; then the member knows that, and gives none before it was filled. */
static void who_finds_its_log_damaged_may_have_lost_a_vote(void **state)
{
    (void)state;
    struct raft_vote_ack vote = {.term = 5, .asked = 5, .granted = 1};
    follow(1, 5);
    members[1].voted_for = 1;
    assert_holds(step(1));
    raft_word_give(run->members[1].word, 1, &vote);
    watch.stopped(run, 1);
    members[1].term = 4;
    members[1].voted_for = 0;
    assert_breaks(start(1, START_RESTARTED), "RAFT-6");
    members[1].recovering = true;
    assert_holds(start(1, START_RESTARTED));
}

static void a_vote_given_survives_a_restart(void **state)
{
    (void)state;
    follow(1, 4);
    members[1].voted_for = 3;
    assert_holds(step(1));
    raft_word_give(run->members[1].word, 3, &granted);
    watch.stopped(run, 1);
    assert_holds(start(1, START_RESTARTED));
    watch.stopped(run, 1);
    members[1].voted_for = 0;
    assert_breaks(start(1, START_RESTARTED), "RAFT-6");
    members[1].term = 3;
    assert_breaks(start(1, START_RESTARTED), "RAFT-6");
    members[1].term = 5;
    assert_holds(start(1, START_RESTARTED));
}

static void only_votes_that_left_must_survive(void **state)
{
    (void)state;
    follow(1, 4);
    members[1].voted_for = 3;
    assert_holds(step(1));
    struct raft_vote_ack other = granted;
    other.pre = 1;
    raft_word_give(run->members[1].word, 3, &other);
    other = granted;
    other.granted = 0;
    raft_word_give(run->members[1].word, 3, &other);
    watch.stopped(run, 1);
    follow(1, 0);
    assert_holds(start(1, START_RESTARTED));
    /* A member that lost its disk may have forgotten even those. */
    raft_word_give(run->members[1].word, 3, &granted);
    watch.stopped(run, 1);
    assert_holds(start(1, START_AMNESIAC));
}

/* A leader and a follower that mostly agree: terms change, tails are cut, checkpoints drop what is old. Then one entry
 * of the follower's is changed behind its back, together with what follows it. */
static void long_lives_pass_and_a_mutation_is_noticed(void **state)
{
    (void)state;
    struct random random;
    random_seed(&random, test_seed("raft_check_test"));
    uint64_t term = 1;
    lead(0, term);
    follow(1, term);
    for (int round = 0; round < 2000; round++) {
        if (random_chance(&random, 1, 20)) {
            term++;
            lead(0, term);
            follow(1, term);
        }
        append(0, term, (uint32_t)random_between(&random, 1, 5));
        assert_holds(step(0));
        /* A follower may have an entry for a while that nobody commits. */
        bool stray = members[1].count > 0 && members[1].log[members[1].count - 1].term < term;
        if (stray) {
            append(1, term - 1, members[0].log[members[1].count].count + 1);
            assert_holds(step(1));
            members[1].count--;
        }
        while (members[1].count < members[0].count)
            append(1, members[0].log[members[1].count].term, members[0].log[members[1].count].count);
        assert_holds(step(1));
        commit(0, fake_last(&members[0]));
        assert_holds(step(0));
        commit(1, members[0].commit);
        assert_holds(step(1));
    }
    append(0, term, 1);
    assert_holds(step(0));
    append(1, term - 1, 1);
    append(1, term, 1);
    assert_breaks(step(1), "RAFT-3");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_sound_life_passes),
        TEST(election_safety),
        TEST(a_leader_rewrites_nothing),
        TEST(log_matching_of_what_precedes),
        TEST(log_matching_of_extents),
        TEST(log_matching_after_a_truncation),
        TEST(leader_completeness),
        TEST(leader_completeness_when_the_commit_is_seen_last),
        TEST(leader_completeness_with_another_entry),
        TEST(an_old_winner_that_learns_late_is_no_violation),
        TEST(state_machine_safety_of_logs),
        TEST(state_machine_safety_of_commands),
        TEST(within_a_life_a_member_checks_itself),
        TEST(a_vote_given_survives_a_restart),
        TEST(who_finds_its_log_damaged_may_have_lost_a_vote),
        TEST(only_votes_that_left_must_survive),
        TEST(long_lives_pass_and_a_mutation_is_noticed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
