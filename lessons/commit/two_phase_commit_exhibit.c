/* Two-phase commit (Bernstein, Hadzilacos and Goodman 1987, section 7.3): AC1 all that decide decide the same, AC2 a
 * decision is final, AC3 commit only if all voted so, AC-D who voted commit can still commit after a crash; AC4 no
 * failure and all votes: commit; AC5 all decide once failures are repaired. Blocking while a coordinator is down is no
 * violation: that is what the protocol is known for.
 *
 * A decision counts once a crash cannot take it back: so an exploration looks for it in what a restart would give back
 * of what was reported as stored. A run has the members as they are, and hears their participants alone. After it the
 * whole promise of atomic commitment (lib/check/promise/promise.h) is asked for over all that was voted and decided. */
#include <stdio.h>

#include "lab/exhibit/facts_run.h"
#include "lab/judge/judge_promise.h"
#include "lessons/commit/two_phase_commit.h"
#include "lessons/commit/account.h"

/* ---- what members state ---- */

/* By sequence and coordinator. */
enum {
    VOTES,     /* for commit */
    RESOLVES,  /* what one participant decided: its node is the upper half of the part */
    DECIDES,   /* enum transaction_state */
    WITHHOLDS, /* it is ready without having voted */
    LACKS,     /* it has promised nothing of this transaction, nor of later ones */
    WAITS,     /* it is up, and something is undecided there */
};

/* A decision beside what some member states at the same time. */
static const char *check_promised(const struct facts *facts, const struct fact *decided, const struct fact *now)
{
    if (decided->value != TRANSACTION_COMMIT || now->part != decided->part || facts->sight == FACTS_RECORDED)
        return NULL;
    if (now->kind == WITHHOLDS && now->number == decided->number)
        return "AC3 committed although a member did not vote for it";
    if (now->kind == LACKS && now->number <= decided->number)
        return "AC-D a transaction was committed that a member could not commit after a crash";
    return NULL;
}

static const char *is_promised(struct facts *facts, struct fact decided)
{
    const char *broken = NULL;
    for (uint32_t place = 0; place < facts->member_count; place++)
        for (uint32_t i = 0; i < facts->now[place].count && broken == NULL; i++)
            broken = check_promised(facts, &decided, &facts->now[place].list[i]);
    return broken;
}

static const char *is_not_committed(struct facts *facts, struct fact now)
{
    const char *broken = NULL;
    for (uint32_t at = facts_from(facts, now.number); at < facts->count && broken == NULL; at++)
        if (facts->list[at].kind == DECIDES)
            broken = check_promised(facts, &facts->list[at], &now);
    return broken;
}

static const struct fact_kind kinds[] = {
    [VOTES] = {.name = "votes", .passing = true},
    [RESOLVES] = {.name = "resolves", .passing = true, .differ = "AC2 a decision was changed"},
    [DECIDES] = {.name = "decides",
                 .part_is_node = true,
                 .rule = is_promised,
                 .differ = "AC1 one member has decided to commit and another to abort"},
    [WITHHOLDS] = {.name = "withholds", .momentary = true, .rule = is_not_committed},
    [LACKS] = {.name = "lacks", .momentary = true, .rule = is_not_committed},
    [WAITS] = {.name = "waits", .momentary = true},
    {0}};

static bool is_decided(enum transaction_state state)
{
    return state == TRANSACTION_COMMIT || state == TRANSACTION_ABORT;
}

static void state_decision(uint64_t node, uint32_t coordinator, uint64_t sequence, enum transaction_state state,
                           struct fact_rows *out)
{
    if (!is_decided(state))
        return;
    fact_state(out, RESOLVES, sequence, node << 32 | coordinator, state);
    fact_state(out, DECIDES, sequence, coordinator, state);
}

static void state_part(const void *member, uint64_t node, uint32_t coordinator, struct fact_rows *out)
{
    uint64_t former;
    enum transaction_state ended = two_phase_commit_former(member, coordinator, &former);
    state_decision(node, coordinator, former, ended, out);
    struct transaction_id id = {.sequence = 1};
    bool known = two_phase_commit_newest(member, coordinator, &id);
    enum transaction_state state = known ? two_phase_commit_state(member, id) : TRANSACTION_INIT;
    if (state == TRANSACTION_COMMIT || (state == TRANSACTION_READY && two_phase_commit_promised(member, id)))
        fact_state(out, VOTES, id.sequence, coordinator, 0);
    if (state == TRANSACTION_READY && !two_phase_commit_voted_commit(member, id))
        fact_state(out, WITHHOLDS, id.sequence, coordinator, 0);
    state_decision(node, coordinator, id.sequence, state, out);
    fact_state(out, LACKS, id.sequence + (state != TRANSACTION_INIT), coordinator, 0);
}

static void look(const struct explore_view *view, struct fact_rows *out)
{
    const struct group_spec *spec = view->spec;
    for (uint32_t i = 0; i < spec->member_count; i++)
        state_part(view->restored != NULL ? view->restored : view->self, spec->self, spec->members[i], out);
    if (view->restored != NULL) {
        struct transaction_id id;
        enum transaction_state decision = two_phase_commit_decision(view->restored, &id);
        if (is_decided(decision))
            fact_state(out, DECIDES, id.sequence, spec->self, decision);
    }
    if (view->up && two_phase_commit_undecided(view->self))
        fact_state(out, WAITS, 0, 0, 0);
}

static bool goal(const void *const *facts, uint32_t count)
{
    return !explore_any_states(facts, count, WAITS);
}

/* ---- what only a world shows: the end ---- */

/* True when the member has promised and waits for the decision. */
static bool is_ready(const struct explore_view *view)
{
    for (uint32_t i = 0; i < view->spec->member_count; i++) {
        struct transaction_id id;
        if (two_phase_commit_newest(view->self, view->spec->members[i], &id) &&
            two_phase_commit_state(view->self, id) == TRANSACTION_READY)
            return true;
    }
    return false;
}

static void check_promise(const struct facts_run *run, struct world *world)
{
    struct observations seen;
    observations_init(&seen, run->facts.heap, 0);
    for (uint32_t at = 0; at < run->facts.count; at++) {
        const struct fact *fact = &run->facts.list[at];
        for (uint32_t place = 0; place < run->facts.member_count && fact->kind != RESOLVES; place++)
            if ((fact->places >> place & 1) != 0)
                observe(&seen, fact->kind == VOTES ? OBSERVED_VOTE : OBSERVED_DECIDE, place,
                        fact->number << 8 | fact->part, fact->value != TRANSACTION_ABORT, 0);
    }
    /* Any fault may have made a coordinator give up: then AC4 says nothing. */
    struct world_result result = {0};
    world_sum_up(world, &result);
    if (result.faults_struck > 0 || run->fallen != 0) {
        observe(&seen, OBSERVED_CRASH, 0, 0, 0, 0);
        observe(&seen, OBSERVED_RESTART, 0, 0, 0, 0);
    }
    judge_promise(&seen, world, "atomic-commit", NULL);
    observations_free(&seen);
}

/* Clients ask until the end, so a transaction may be under way then; but nobody may be blocked any more, and where
 * nothing is under way all hold the same. */
static void finish(void *self, struct world *world)
{
    const struct facts_run *run = self;
    char sentence[120];
    bool quiet = true, equal = true;
    void *first = NULL;
    for (uint32_t place = 0; place < run->facts.member_count; place++) {
        const struct facts_member *member = &run->members[place];
        if ((run->turned >> place & 1) != 0)
            continue;
        if (member->view.self == NULL) {
            world_violate(world, "AC5", "a member did not come back after everything healed");
            return;
        }
        first = first != NULL ? first : member->service;
        equal = equal && account_service.digest(member->service) == account_service.digest(first);
        quiet = quiet && !is_ready(&member->view);
        if (two_phase_commit_blocked(member->view.self)) {
            snprintf(sentence, sizeof sentence, "member %u is still blocked, long after everything healed", place + 1);
            world_violate(world, "AC5", sentence);
        }
    }
    if (quiet && !equal)
        world_violate(world, "AC1", "two members hold different balances although all have decided");
    if (quiet && run->turned == 0)
        check_promise(run, world);
}

/* ---- what is known of it ---- */

static const struct explore_property property = {
    .name = "two-phase-commit",
    .kinds = kinds,
    .look = look,
    .goal = goal,
    .stuck = "AC5 blocked: whatever happens from here, somebody who is up stays undecided",
};

#define NODE_SPARES                                                                                                    \
    {"sessions-not-kept", "requests are handed in by their own node only; a restart begins a session"},                \
        {"log-not-cut", "asks for checkpoints by itself before its log is long"},                                      \
        {"damaged-end-cut", "no disk is hurt in its runs"}, {"past-unnoticed", "no disk is hurt in its runs"}

static const struct exhibit_spare spares[] = {
    {"ask-participants-only", "costs time only: the coordinator tells again until all have heard"}, NODE_SPARES, {0}};
static const struct exhibit_spare presuming_spares[] = {NODE_SPARES, {0}};

static const struct exhibit_need needs[] = {
    {"vote-before-ready-stored", "AC-D|AC[1-5]", MISSED_IN_RUNS},
    {"init-answers-abort-without-moving", "AC[1-5]", MISSED_IN_RUNS},
    {"decide-alone", "AC[1-5]", MISSED_IN_RUNS},
    {"send-before-decision-stored", "AC[1-5]", MISSED_IN_RUNS},
    {"forget-before-all-acks", "AC[1-5]|INVARIANT|PROGRESS", MISSED_IN_RUNS},
    {"absence-read-as-abort", "two_phase_commit_test", MISSED_IN_TEST},
    {"ack-before-decision-stored", "AC[1-5]|PROGRESS", MISSED_IN_RUNS},
    {0},
};

/* Runs need many seeds for most of these; tests/commit_test.sh explores them. */
#define PRESUMING_NEEDS                                                                                                \
    {"decide-alone", "AC[1-5]", MISSED_IN_RUNS}, {"forget-before-all-acks", "AC[1-5]", MISSED_IN_RUNS},                \
        {"vote-before-ready-stored", "two_phase_commit_test", MISSED_IN_TEST},                                         \
        {"init-answers-abort-without-moving", "two_phase_commit_test", MISSED_IN_TEST},                                \
        {"send-before-decision-stored", "two_phase_commit_test", MISSED_IN_TEST},                                      \
        {"ask-participants-only", "two_phase_commit_test", MISSED_IN_TEST},                                            \
        {"absence-read-as-abort", "two_phase_commit_test", MISSED_IN_TEST},                                            \
        {"ack-before-decision-stored", "two_phase_commit_test", MISSED_IN_TEST}

static const struct exhibit_need presumed_abort_needs[] = {PRESUMING_NEEDS, {0}};
static const struct exhibit_need presumed_commit_needs[] = {
    PRESUMING_NEEDS, {"ask-before-start-stored", "two_phase_commit_test", MISSED_IN_TEST}, {0}};

#define EXHIBIT                                                                                                        \
    .service = "account", .faults = WORLD_ALL_FAULTS & ~WORLD_AMNESIA, .judge = {.finish = finish},                    \
    .property = &property, .terms = {.purpose = PURPOSE_COMMITS},                                                      \
    .usual = {.nodes = 3,                                                                                              \
              .requests = 1,                                                                                           \
              .timers = {EXPLORE_UNLIMITED, EXPLORE_UNLIMITED, EXPLORE_UNLIMITED},                                     \
              .doubling = true,                                                                                        \
              .restarts = true,                                                                                        \
              .symmetry = true}

const struct exhibit two_phase_commit_exhibit = {
    EXHIBIT,
    .protocol = &two_phase_commit_protocol,
    .needs = needs,
    .spares = spares,
};

const struct exhibit presumed_abort_exhibit = {
    EXHIBIT,
    .protocol = &presumed_abort_protocol,
    .needs = presumed_abort_needs,
    .spares = presuming_spares,
};

const struct exhibit presumed_commit_exhibit = {
    EXHIBIT,
    .protocol = &presumed_commit_protocol,
    .needs = presumed_commit_needs,
    .spares = presuming_spares,
};
