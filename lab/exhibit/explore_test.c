/* The explorer on real protocols: small configurations are explored to the end without a violation, each reduction
 * gives the same as the search without it, rules that are switched off are found, and the audit finds canonical states
 * that leave something out. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lab/exhibit/exhibit.h"
#include "lessons/commit/two_phase_commit.h"
#include "protocol/consensus/paxos/paxos.h"
#include "lessons/synod/synod.h"
#include "protocol/consensus/raft/raft.h"

static struct explore_config config_of(const struct protocol *protocol)
{
    struct explore_config config = {.protocol = protocol,
                                    .property = exhibit_find(protocol->name)->property,
                                    .nodes = 3,
                                    .requests = 1,
                                    .copies = 1,
                                    .restarts = true,
                                    .symmetry = true,
                                    .reduction = true,
                                    .memory_bytes_max = (size_t)900 << 20};
    struct explore_config known;
    exhibit_explore(protocol, &known);
    memcpy(config.timers, known.timers, sizeof config.timers);
    return config;
}

static void limit(struct explore_config *config, uint8_t first, uint8_t second, uint8_t third)
{
    config->timers[0] = first;
    config->timers[1] = second;
    config->timers[2] = third;
}

static struct explore_result run(const struct explore_config *config)
{
    char why[300];
    struct explorer *explorer = explore_create(config, why, sizeof why);
    if (explorer == NULL)
        fail_msg("%s", why);
    struct explore_result result;
    explore_run(explorer, &result);
    if (result.verdict == EXPLORE_FAILED)
        fail_msg("%s", result.bound);
    explore_destroy(explorer);
    return result;
}

static struct explore_result complete(const struct explore_config *config)
{
    struct explore_result result = run(config);
    if (result.verdict == EXPLORE_VIOLATED)
        fail_msg("after %u steps: %s", result.trace_length, result.violation);
    assert_int_equal(result.verdict, EXPLORE_COMPLETE);
    return result;
}

static void found(const struct explore_config *config, const char *tag)
{
    struct explore_result result = run(config);
    assert_int_equal(result.verdict, EXPLORE_VIOLATED);
    assert_true(result.trace_length > 0);
    if (strncmp(result.violation, tag, strlen(tag)) != 0)
        fail_msg("found '%s' instead of %s", result.violation, tag);
}

/* ---- complete explorations ---- */

static void two_phase_commit_is_explored_to_the_end(void **state)
{
    (void)state;
    struct explore_config config = config_of(&two_phase_commit_protocol);
    config.refusals = true;
    config.doubling = true;
    limit(&config, 1, 1, 1);
    struct explore_result result = complete(&config);
    assert_true(result.joint_states > 10000);
    assert_true(result.states >= result.joint_states);
}

static void raft_is_explored_to_the_end(void **state)
{
    (void)state;
    struct explore_config config = config_of(&raft_protocol);
    config.fifo = config.synchronous = true;
    struct explore_result result = complete(&config);
    assert_true(result.states > 100000);
}

/* Every state without symmetry is one of those that the states with it stand for. */
static void symmetry_loses_nothing(void **state)
{
    (void)state;
    const struct protocol *const protocols[] = {&two_phase_commit_protocol, &raft_protocol};
    for (size_t i = 0; i < 2; i++) {
        struct explore_config config = config_of(protocols[i]);
        config.reduction = false;
        limit(&config, 1, 0, 0);
        struct explore_result with = complete(&config);
        config.symmetry = false;
        struct explore_result without = complete(&config);
        assert_int_equal(with.orbit_states, without.states);
        assert_true(with.states * 4 < without.states);
    }
}

/* The reduction leaves out states that have less under way, never what members and ghost can be together. */
static void reduction_loses_no_joint_state(void **state)
{
    (void)state;
    const struct protocol *const protocols[] = {&two_phase_commit_protocol, &raft_protocol};
    for (size_t i = 0; i < 2; i++)
        for (uint32_t crashes = 0; crashes < 2 - (uint32_t)i; crashes++) {
            struct explore_config config = config_of(protocols[i]);
            limit(&config, 1, 0, 0);
            config.crashes = crashes;
            config.nodes = crashes == 0 ? 3 : 2;
            struct explore_result with = complete(&config);
            config.reduction = false;
            config.audit = true;
            struct explore_result without = complete(&config);
            assert_true(with.states < without.states);
            assert_int_equal(with.joint_states, without.joint_states);
            assert_int_equal(with.node_states, without.node_states);
        }
}

static void depth_first_finds_the_same_states(void **state)
{
    (void)state;
    struct explore_config config = config_of(&raft_protocol);
    limit(&config, 1, 0, 0);
    config.reduction = false;
    struct explore_result breadth = complete(&config);
    config.depth_first = true;
    struct explore_result depth = complete(&config);
    assert_int_equal(breadth.states, depth.states);
    assert_int_equal(breadth.transitions, depth.transitions);
}

static void runs_are_repeatable(void **state)
{
    (void)state;
    struct explore_config config = config_of(&raft_protocol);
    limit(&config, 1, 0, 0);
    struct explore_result first = complete(&config), second = complete(&config);
    assert_memory_equal(&first, &second, sizeof first);
}

static void bounds_are_said(void **state)
{
    (void)state;
    struct explore_config config = config_of(&raft_protocol);
    config.states_max = 500;
    struct explore_result result = run(&config);
    assert_int_equal(result.verdict, EXPLORE_BOUNDED);
    assert_string_equal(result.bound, "states");
    config.states_max = 0;
    config.depth_max = 6;
    result = run(&config);
    assert_int_equal(result.verdict, EXPLORE_BOUNDED);
    assert_string_equal(result.bound, "depth");
    assert_int_equal(result.depth, 6);
}

static uint64_t facts_a_term;

static void tell_much(const void *member, struct fact_rows *out)
{
    for (uint64_t i = 0; i < facts_a_term * raft_term(member); i++)
        fact_state(out, 0, i, 0, 0);
}

static void facts_that_find_no_room_end_it(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < 4; i++) {
        const struct fact_kind kinds[] = {{.name = "says", .passing = i < 2}, {0}};
        facts_a_term = (uint64_t)(i < 2 ? EXPLORE_FACTS_MAX : EXPLORE_GHOST_MAX) + i % 2;
        struct explore_config config = config_of(&raft_protocol);
        config.property = &(struct explore_property){.kinds = kinds, .tell = tell_much};
        config.nodes = 2;
        limit(&config, 1, 0, 0);
        char why[300];
        struct explore_result result;
        struct explorer *explorer = explore_create(&config, why, sizeof why);
        explore_run(explorer, &result);
        assert_int_equal(result.verdict, i % 2 == 0 ? EXPLORE_COMPLETE : EXPLORE_FAILED);
        explore_destroy(explorer);
    }
}

static void what_cannot_be_explored_is_refused(void **state)
{
    (void)state;
    char why[300];
    struct explore_config config = config_of(&raft_protocol);
    config.nodes = EXPLORE_NODES_MAX + 1;
    assert_null(explore_create(&config, why, sizeof why));
    assert_non_null(strstr(why, "1 to 5 nodes"));
    config = config_of(&raft_protocol);
    config.request_at = 4;
    assert_null(explore_create(&config, why, sizeof why));
    struct protocol mute = raft_protocol;
    mute.canonical = NULL;
    config = config_of(&mute);
    assert_null(explore_create(&config, why, sizeof why));
    assert_non_null(strstr(why, "canonical"));
}

/* ---- rules that are switched off ---- */

static void ablations_of_two_phase_commit_are_found(void **state)
{
    (void)state;
    static const struct {
        uint32_t bits;
        const char *tag;
    } cases[] = {{ABLATION_PROTOCOL_FIRST << TPC_VOTE_BEFORE_READY_STORED, "AC-D"},
                 {ABLATION_PROTOCOL_FIRST << TPC_DECIDE_ALONE, "AC1"},
                 {ABLATION_PROTOCOL_FIRST << TPC_INIT_ANSWERS_ABORT_WITHOUT_MOVING, "AC1"},
                 {ABLATION_PROTOCOL_FIRST << TPC_SEND_BEFORE_DECISION_STORED, "AC"},
                 {ABLATION_PROTOCOL_FIRST << TPC_FORGET_BEFORE_ALL_ACKS, "AC1"},
                 {EXPLORE_ACK_BEFORE_SYNC, "AC"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct explore_config config = config_of(&two_phase_commit_protocol);
        config.nodes = 2;
        config.crashes = 1;
        config.doubling = true;
        limit(&config, 1, 1, 1);
        complete(&config);
        config.ablations = cases[i].bits;
        if (i == 4)
            config.nodes = 3; /* whoever acknowledges second must be another than the coordinator's own participant */
        found(&config, cases[i].tag);
    }
}

static void ablations_of_raft_are_found(void **state)
{
    (void)state;
    static const struct {
        uint32_t bits;
        const char *tag;
    } cases[] = {{RAFT_ABLATION_VOTE_NOT_STORED, "RAFT-1"},
                 {RAFT_ABLATION_VOTE_ANY_LOG, "RAFT-4"},
                 {EXPLORE_ACK_BEFORE_SYNC, "RAFT-1"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct explore_config config = config_of(&raft_protocol);
        config.fifo = config.synchronous = true;
        config.crashes = 1;
        config.ablations = cases[i].bits;
        found(&config, cases[i].tag);
    }
}

/* AC5: with restarts everybody can always still decide; without, who is READY is blocked when its coordinator is gone,
 * as every commit protocol with two phases must be (Skeen 1981). */
static void two_phases_block(void **state)
{
    (void)state;
    struct explore_config config = config_of(&two_phase_commit_protocol);
    config.nodes = 2;
    config.request_at = 1;
    config.crashes = 1;
    config.doubling = true;
    config.progress = true;
    complete(&config);
    config.restarts = false;
    found(&config, "AC5");
}

/* Two candidates use up the elections that are allowed. A third one would succeed. */
static void the_limit_of_a_timer_is_no_blocking(void **state)
{
    (void)state;
    struct explore_config config = config_of(&raft_protocol);
    config.nodes = 2;
    config.fifo = config.synchronous = config.progress = true;
    limit(&config, 2, 0, 0);
    struct explore_result result = run(&config);
    assert_int_equal(result.verdict, EXPLORE_BOUNDED);
    assert_non_null(strstr(result.bound, "progress undecided"));
}

/* ---- the audit ---- */

static void (*whole)(const void *self, struct canon *out);

/* Writes what the real one does, but for the last bytes: histories and whatever else comes late. */
static void without_the_end(const void *self, struct canon *out)
{
    size_t before = out->size;
    whole(self, out);
    out->size = before + (out->size - before) / 3;
}

static void audit_accepts_what_is_whole(void **state)
{
    (void)state;
    const struct protocol *const protocols[] = {&two_phase_commit_protocol, &raft_protocol};
    for (size_t i = 0; i < 2; i++) {
        struct explore_config config = config_of(protocols[i]);
        config.audit = true;
        config.crashes = 1;
        config.nodes = 2 + (uint32_t)i;
        config.fifo = config.synchronous = i == 1;
        limit(&config, 1, 1, 1);
        struct explore_result result = complete(&config);
        assert_true(result.audited > 100);
        assert_int_equal(result.audit_failures, 0);
    }
}

static void audit_rejects_what_leaves_something_out(void **state)
{
    (void)state;
    const struct protocol *const protocols[] = {&two_phase_commit_protocol, &raft_protocol};
    for (size_t i = 0; i < 2; i++) {
        struct protocol mutant = *protocols[i];
        whole = mutant.canonical;
        mutant.canonical = without_the_end;
        struct explore_config config = config_of(protocols[i]);
        config.protocol = &mutant;
        config.property = NULL;
        config.audit = true;
        limit(&config, 1, 1, 1);
        struct explore_result result = run(&config);
        assert_true(result.audit_failures > 0);
    }
}

/* A crash leaves as much of what is not durable yet, whatever the number of records before: equal states have logs of
 * different lengths. Candidates were in different campaigns before. */
static void audit_accepts_what_is_whole_through_crashes(void **state)
{
    (void)state;
    const struct protocol *const protocols[] = {&synod_protocol, &paxos_protocol, &raft_protocol};
    for (size_t i = 0; i < 3; i++) {
        struct explore_config config = config_of(protocols[i]);
        config.audit = config.fifo = config.synchronous = true;
        config.requests = i == 0 ? 2 : 1;
        config.crashes = 1;
        config.states_max = 60000;
        limit(&config, i == 0 ? 1 : 2, 0, 0);
        struct explore_result result = run(&config);
        assert_true(result.audited > 1000);
        assert_int_equal(result.audit_failures, 0);
    }
}

/* Leaves out most of what a member that has not started yet holds; its first byte says whether it has. */
static void without_the_restored(const void *self, struct canon *out)
{
    size_t before = out->size;
    whole(self, out);
    if (out->bytes[before] == 0)
        out->size = before + 1;
}

/* Then all disks look alike, which nobody sees before somebody crashes: what comes back differs. */
static void audit_rejects_what_only_a_crash_shows(void **state)
{
    (void)state;
    const struct protocol *const protocols[] = {&paxos_protocol, &raft_protocol};
    for (size_t i = 0; i < 2; i++)
        for (uint32_t crashes = 0; crashes < 2; crashes++) {
            struct protocol mutant = *protocols[i];
            whole = mutant.canonical;
            mutant.canonical = without_the_restored;
            struct explore_config config = config_of(protocols[i]);
            config.protocol = &mutant;
            config.property = NULL;
            config.audit = config.fifo = config.synchronous = true;
            config.crashes = crashes;
            config.states_max = 100000;
            limit(&config, 2, 0, 0);
            struct explore_result result = run(&config);
            assert_true(result.audited > 100);
            assert_int_equal(result.audit_failures > 0, crashes > 0);
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(two_phase_commit_is_explored_to_the_end),
        cmocka_unit_test(raft_is_explored_to_the_end),
        cmocka_unit_test(symmetry_loses_nothing),
        cmocka_unit_test(reduction_loses_no_joint_state),
        cmocka_unit_test(depth_first_finds_the_same_states),
        cmocka_unit_test(runs_are_repeatable),
        cmocka_unit_test(bounds_are_said),
        cmocka_unit_test(facts_that_find_no_room_end_it),
        cmocka_unit_test(what_cannot_be_explored_is_refused),
        cmocka_unit_test(ablations_of_two_phase_commit_are_found),
        cmocka_unit_test(ablations_of_raft_are_found),
        cmocka_unit_test(two_phases_block),
        cmocka_unit_test(the_limit_of_a_timer_is_no_blocking),
        cmocka_unit_test(audit_accepts_what_is_whole),
        cmocka_unit_test(audit_rejects_what_leaves_something_out),
        cmocka_unit_test(audit_accepts_what_is_whole_through_crashes),
        cmocka_unit_test(audit_rejects_what_only_a_crash_shows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
