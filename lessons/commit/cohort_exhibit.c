/* The commit protocols whose members are cohorts (lessons/commit/cohort.h), by the promises of atomic
 * commitment (Bernstein, Hadzilacos and Goodman 1987, section 7.3). Unlike two-phase commit they owe AC5 while members
 * are still down: try `--dead`, and `--no-restart --progress`.
 *
 * A member keeps its newest transaction only. So AC1, AC3 and AC-D are also one rule over all: of a commit anywhere,
 * every member has it as its commit of that index, or stands right before it, prepared. */
#include <stdio.h>

#include "lab/exhibit/facts_run.h"
#include "lessons/commit/paxos_commit.h"
#include "lessons/commit/quorum_commit.h"
#include "lessons/commit/three_phase_commit.h"

/* ---- what members state ---- */

enum {
    /* By transaction and coordinator. */
    VOTES,   /* for commit */
    DECIDES, /* enum cohort_state, once the member may tell of it */
    /* By index; the value is a transaction's number. */
    COMMITS,
    AWAITS, /* the next index, and its newest transaction; the part is 1 if it is prepared for that */
    WAITS,  /* it is up and undecided */
};

static const char *check_commit(const struct facts *facts, const struct fact *commit, const struct fact *awaits)
{
    if (commit->kind != COMMITS || awaits->kind != AWAITS || awaits->number > commit->number ||
        facts->sight == FACTS_RECORDED)
        return NULL;
    if (awaits->value < commit->value)
        return "AC-D a transaction was committed that a member has not voted for, or could not commit after a crash";
    bool prepared = awaits->number == commit->number && awaits->value == commit->value && awaits->part == 1;
    return prepared ? NULL : "AC1 one member has committed what another has given up";
}

static const char *all_can_follow(struct facts *facts, struct fact commit)
{
    const char *broken = NULL;
    for (uint32_t place = 0; place < facts->member_count; place++)
        for (uint32_t i = 0; i < facts->now[place].count && broken == NULL; i++)
            broken = check_commit(facts, &commit, &facts->now[place].list[i]);
    return broken;
}

static const char *can_follow(struct facts *facts, struct fact awaits)
{
    const struct fact *commit = facts_first(facts, COMMITS, awaits.number);
    if (commit == NULL)
        return NULL;
    bool far_behind = facts->sight != FACTS_RECORDED && facts_first(facts, COMMITS, awaits.number + 1) != NULL;
    return far_behind ? "AC-D a member has lost a commit" : check_commit(facts, commit, &awaits);
}

static const struct fact_kind kinds[] = {
    [VOTES] = {.name = "votes", .passing = true},
    [DECIDES] = {.name = "decides", .differ = "AC1 a transaction was decided both ways"},
    [COMMITS] = {.name = "commits", .rule = all_can_follow, .differ = "AC1 members commit different transactions"},
    [AWAITS] = {.name = "awaits", .momentary = true, .rule = can_follow},
    [WAITS] = {.name = "waits", .momentary = true},
    {0}};

static void look(const struct explore_view *view, struct fact_rows *out)
{
    const struct cohort *self = view->self, *kept = view->restored != NULL ? view->restored : self;
    const struct cohort_standing *standing = &self->standing;
    if (self->inert)
        return;
    if (cohort_is_prepared(self))
        fact_state(out, VOTES, standing->number, standing->coordinator, 0);
    if (cohort_is_decided(self) && standing->number > 0 && self->forced <= self->log.stored)
        fact_state(out, DECIDES, standing->number, standing->coordinator, standing->state);
    if (self->log.index > 0)
        fact_state(out, COMMITS, self->log.index, 0, standing->committed);
    fact_state(out, AWAITS, kept->log.index + 1, cohort_is_prepared(kept), kept->standing.number);
    if (view->up && !cohort_is_decided(self))
        fact_state(out, WAITS, 0, 0, 0);
}

static bool goal(const void *const *facts, uint32_t count)
{
    return !explore_any_states(facts, count, WAITS);
}

/* ---- what only a world shows: the end ---- */

/* AC4. Any fault may make somebody give up, so it is asked of runs without one. */
static bool aborted_without_need(const struct facts *facts)
{
    uint64_t everybody = UINT64_MAX >> (FACT_PLACES_MAX - facts->member_count);
    for (const struct fact *fact = facts->list; fact < facts->list + facts->count; fact++) {
        const struct fact *votes = facts_find(facts, VOTES, fact->number, fact->part);
        if (fact->kind == DECIDES && fact->value == COHORT_ABORT && votes != NULL && votes->places == everybody)
            return true;
    }
    return false;
}

static void finish(void *self, struct world *world)
{
    const struct facts_run *run = self;
    struct world_result result = {0};
    world_sum_up(world, &result);
    if (result.faults_struck == 0 && run->fallen == 0 && aborted_without_need(&run->facts))
        world_violate(world, "AC4", "a transaction was aborted although all voted for it and nothing failed");
    for (uint32_t place = 0; place < run->facts.member_count; place++) {
        const struct cohort *member = run->members[place].view.self;
        if (member != NULL && member->blocked) {
            char sentence[80];
            snprintf(sentence, sizeof sentence, "member %u is still blocked, long after everything healed", place + 1);
            world_violate(world, "AC5", sentence);
        }
    }
}

/* ---- what is known of them ---- */

#define PROPERTY(text)                                                                                                 \
    .name = (text), .kinds = kinds, .look = look, .goal = goal, .by_place = true,                                      \
    .stuck = "AC5 blocked: whatever happens from here, somebody who is up stays undecided"
static const struct explore_property three_phase_property = {PROPERTY("three-phase-commit"), .rounds = true};
static const struct explore_property paxos_property = {PROPERTY("paxos-commit")};
static const struct explore_property quorum_property = {PROPERTY("quorum-commit")};

static const struct exhibit_spare spares[] = {
    {"sessions-not-kept", "requests are handed in by their own node only; a restart begins a session"},
    {"damaged-end-cut", "no disk is hurt in its runs"},
    {"past-unnoticed", "no disk is hurt in its runs"},
    {0},
};

static const struct exhibit_need three_phase_needs[] = {
    {"vote-before-ready-stored", "AC-D|AC1|AGREEMENT", MISSED_IN_RUNS},
    {"timeout-table", "AC1", MISSED_EXPLORED},
    {"restarted-survives", "AC1", MISSED_IN_RUNS},
    {"successor-commits-at-once", "three_phase_commit_test", MISSED_IN_TEST},
    {"earlier-epoch-obeyed", "three_phase_commit_test", MISSED_IN_TEST},
    {"send-before-precommit-stored", "three_phase_commit_test", MISSED_IN_TEST},
    {"send-before-decision-stored", "three_phase_commit_test", MISSED_IN_TEST},
    {0},
};

const struct exhibit three_phase_commit_exhibit = {
    .protocol = &three_phase_commit_protocol,
    .needs = three_phase_needs,
    .service = "account",
    .faults = WORLD_CRASH | WORLD_POWER | WORLD_DUPLICATE,
    .nodes = 3,
    .judge = {.finish = finish},
    .spares = spares,
    .property = &three_phase_property,
    .usual = {.nodes = 3,
              .requests = 1,
              .request_at = 1,
              .timers = {EXPLORE_UNLIMITED},
              .rounds = true,
              .restarts = true,
              .crashes = 1},
    .terms = {.purpose = PURPOSE_COMMITS_OR_ABORTS, .rounds = true, .without = PLAN_CHANDRA},
};

static const struct exhibit_need paxos_needs[] = {
    {"vote-before-ready-stored", "AC-D|AC1|AGREEMENT", MISSED_IN_RUNS},
    {"earlier-epoch-obeyed", "PXC-1|AC1", MISSED_IN_RUNS},
    {"promise-not-stored", "paxos_commit_test", MISSED_IN_TEST},
    {"accept-not-stored", "paxos_commit_test", MISSED_IN_TEST},
    {"reports-ignored", "paxos_commit_test", MISSED_IN_TEST},
    {"quorum-too-small", "AC1", MISSED_IN_RUNS},
    {0},
};

const struct exhibit paxos_commit_exhibit = {
    .protocol = &paxos_commit_protocol,
    .needs = paxos_needs,
    .service = "account",
    .faults = WORLD_ALL_FAULTS & ~WORLD_AMNESIA,
    .nodes = 3,
    .judge = {.finish = finish},
    .spares = spares,
    .property = &paxos_property,
    .usual = {.nodes = 3, .requests = 1, .request_at = 1, .timers = {1}, .doubling = true, .restarts = true},
    .terms = {.purpose = PURPOSE_COMMITS_OR_ABORTS},
};

static const struct exhibit_need quorum_needs[] = {
    {"vote-before-ready-stored", "AC-D|AC1|AGREEMENT", MISSED_IN_RUNS},
    {"earlier-epoch-obeyed", "quorum_commit_test", MISSED_IN_TEST},
    {"quorum-too-small", "quorum_commit_test", MISSED_IN_TEST},
    {0},
};

const struct exhibit quorum_commit_exhibit = {
    .protocol = &quorum_commit_protocol,
    .needs = quorum_needs,
    .service = "account",
    .faults = WORLD_ALL_FAULTS & ~WORLD_AMNESIA,
    .nodes = 3,
    .judge = {.finish = finish},
    .spares = spares,
    .property = &quorum_property,
    .usual = {.nodes = 3, .requests = 1, .request_at = 1, .timers = {1}, .synchronous = true},
    .terms = {.purpose = PURPOSE_COMMITS_OR_ABORTS},
};
