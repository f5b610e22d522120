/* Two-phase commit (Bernstein, Hadzilacos and Goodman 1987, section 7.3): AC1 all that decide decide the same, AC2 a
 * decision is final, AC3 commit only if all voted so, AC-D who voted commit can still commit after a crash; AC4 no
 * failure and all votes: commit; AC5 all decide once failures are repaired. Blocking while a coordinator is down is no
 * violation: that is what the protocol is known for.
 *
 * After a run the whole promise of atomic commitment (check/promise/promise.h) is asked for over all that was voted and
 * decided. In an exploration a decision counts once a crash cannot take it back: so it is looked for in what a restart
 * would give back of what was reported as stored. Before that it may be made anew, and otherwise. The ghost remembers
 * the decisions. */
#include "lab/exhibit/two_phase_commit.h"

#include "lab/exhibit/exhibit.h"

#include <stdio.h>
#include <string.h>

#include "lab/judge/judge_promise.h"
#include "protocol/commit/two_phase_commit.h"
#include "service/account/account.h"

/* ---- in a run ---- */

enum { PLACES_MAX = 64 };

struct decided {
    struct transaction_id id;
    enum transaction_state state;
};

struct commit_judge {
    uint32_t node_count;
    void *members[PLACES_MAX], *services[PLACES_MAX];
    uint64_t turned; /* bit place: its word does not count */
    struct decided decided[PLACES_MAX][PLACES_MAX]; /* of a member, about the newest transaction of a coordinator */
    uint64_t voted[PLACES_MAX][PLACES_MAX];         /* the same: sequence of the youngest that it is known to have voted for */
    struct observations observed;
};

static void *create(struct heap *heap, uint32_t node_count)
{
    struct commit_judge *judge = heap_alloc_zero(heap, sizeof *judge);
    if (judge == NULL)
        return NULL;
    judge->node_count = node_count;
    observations_init(&judge->observed, heap, 0);
    return judge;
}

static void clear(void *self)
{
    struct commit_judge *judge = self;
    struct observations observed = judge->observed;
    observations_clear(&observed);
    *judge = (struct commit_judge){.node_count = judge->node_count, .observed = observed};
}

static void started(void *context, uint32_t place, const struct group_spec *spec, void *member, void *service)
{
    struct commit_judge *judge = context;
    (void)spec;
    judge->members[place] = member;
    judge->services[place] = service;
}

static void stopped(void *context, uint32_t place)
{
    struct commit_judge *judge = context;
    judge->members[place] = NULL;
    observe(&judge->observed, OBSERVED_CRASH, place, 0, 0, 0);
    observe(&judge->observed, OBSERVED_RESTART, place, 0, 0, 0); /* finish() sees whether it did */
}

/* Whatever it decided, it may have decided wrongly. */
static void turned(void *context, uint32_t place)
{
    struct commit_judge *judge = context;
    judge->turned |= UINT64_C(1) << place;
    for (uint32_t coordinator = 0; coordinator < judge->node_count; coordinator++)
        judge->decided[place][coordinator] = (struct decided){0};
}

static bool is_turned(const struct commit_judge *judge, uint32_t place)
{
    return (judge->turned >> place & 1) != 0;
}

static bool is_decided(enum transaction_state state)
{
    return state == TRANSACTION_COMMIT || state == TRANSACTION_ABORT;
}

static bool same(struct transaction_id a, struct transaction_id b)
{
    return a.node == b.node && a.sequence == b.sequence;
}

/* What members decided is remembered over their crashes: a decision is final. */
static const char *check_final(struct commit_judge *judge, uint32_t place, uint32_t coordinator,
                               struct transaction_id id, enum transaction_state state)
{
    struct decided *before = &judge->decided[place][coordinator];
    bool changed = same(before->id, id) && is_decided(before->state) && is_decided(state) && before->state != state;
    if (changed)
        return "AC2 a decision was changed";
    if (is_decided(state))
        *before = (struct decided){.id = id, .state = state};
    return NULL;
}

static const char *check_agreement(struct commit_judge *judge, uint32_t coordinator, struct transaction_id id,
                                   enum transaction_state state)
{
    for (uint32_t other = 0; other < judge->node_count; other++) {
        const struct decided *theirs = &judge->decided[other][coordinator];
        if (same(theirs->id, id) && is_decided(theirs->state) && theirs->state != state)
            return "AC1 one member has decided to commit and another to abort";
        if (state != TRANSACTION_COMMIT || judge->members[other] == NULL)
            continue;
        enum transaction_state seen = two_phase_commit_state(judge->members[other], id);
        bool voted = seen == TRANSACTION_FORGOTTEN || seen == TRANSACTION_COMMIT ||
                     two_phase_commit_voted_commit(judge->members[other], id);
        if (!voted)
            return "AC3 committed although a member did not vote for it";
    }
    return NULL;
}

static uint64_t instance_of(struct transaction_id id)
{
    return id.sequence << 8 | id.node;
}

static void note_vote(struct commit_judge *judge, uint32_t place, uint32_t coordinator, struct transaction_id id,
                      enum transaction_state state)
{
    bool yes = state == TRANSACTION_READY || state == TRANSACTION_COMMIT;
    if (!yes || judge->voted[place][coordinator] >= id.sequence)
        return;
    judge->voted[place][coordinator] = id.sequence;
    observe(&judge->observed, OBSERVED_VOTE, place, instance_of(id), 1, 0);
}

static const char *stepped(void *context, uint32_t place, const struct event *event)
{
    struct commit_judge *judge = context;
    (void)event;
    for (uint32_t coordinator = 0; coordinator < judge->node_count; coordinator++) {
        struct transaction_id id;
        if (!two_phase_commit_newest(judge->members[place], coordinator + 1, &id))
            continue;
        enum transaction_state state = two_phase_commit_state(judge->members[place], id);
        note_vote(judge, place, coordinator, id, state);
        if (!is_decided(state))
            continue;
        if (judge->decided[place][coordinator].state == state && same(judge->decided[place][coordinator].id, id))
            continue; /* seen before */
        observe(&judge->observed, OBSERVED_DECIDE, place, instance_of(id), state == TRANSACTION_COMMIT, 0);
        const char *broken = check_final(judge, place, coordinator, id, state);
        if (broken == NULL)
            broken = check_agreement(judge, coordinator, id, state);
        if (broken != NULL)
            return broken;
    }
    return NULL;
}

/* True when the member has promised and waits for the decision. */
static bool is_ready(const struct commit_judge *judge, uint32_t place)
{
    for (uint32_t coordinator = 0; coordinator < judge->node_count; coordinator++) {
        struct transaction_id id;
        if (two_phase_commit_newest(judge->members[place], coordinator + 1, &id) &&
            two_phase_commit_state(judge->members[place], id) == TRANSACTION_READY)
            return true;
    }
    return false;
}

/* Any fault may have made a coordinator give up: then AC4 says nothing. */
static void check_promise(struct commit_judge *judge, struct world *world)
{
    struct world_result result = {0};
    world_sum_up(world, &result);
    if (result.faults_struck > 0) {
        observe(&judge->observed, OBSERVED_CRASH, 0, 0, 0, 0);
        observe(&judge->observed, OBSERVED_RESTART, 0, 0, 0, 0);
    }
    judge_promise(&judge->observed, world, "atomic-commit", NULL);
}

/* Clients ask until the end, so a transaction may be under way then; but nobody may be blocked any more, and where
 * nothing is under way all hold the same. */
static void finish(void *self, struct world *world)
{
    struct commit_judge *judge = self;
    char sentence[120];
    bool quiet = true;
    uint32_t first = judge->node_count;
    for (uint32_t place = 0; place < judge->node_count; place++) {
        if (is_turned(judge, place))
            continue;
        first = first == judge->node_count ? place : first;
        if (judge->members[place] == NULL) {
            world_violate(world, "AC5", "a member did not come back after everything healed");
            return;
        }
        quiet = quiet && !is_ready(judge, place);
        if (two_phase_commit_blocked(judge->members[place])) {
            snprintf(sentence, sizeof sentence, "member %u is still blocked, long after everything healed", place + 1);
            world_violate(world, "AC5", sentence);
        }
    }
    for (uint32_t place = first + 1; quiet && place < judge->node_count; place++)
        if (!is_turned(judge, place) &&
            account_service.digest(judge->services[place]) != account_service.digest(judge->services[first]))
            world_violate(world, "AC1", "two members hold different balances although all have decided");
    if (quiet && judge->turned == 0)
        check_promise(judge, world);
}

/* ---- in an exploration ---- */

struct tpc_ghost {
    uint8_t decided[EXPLORE_NODES_MAX][EXPLORE_TPC_SEQUENCES]; /* enum transaction_state; INIT: not yet */
};

static struct transaction_id id_of(uint32_t node, uint32_t sequence)
{
    return (struct transaction_id){.node = node, .sequence = sequence};
}

static void observe_part(const struct explore_view *view, struct transaction_id id, struct explore_tpc_part *part)
{
    part->state = (uint8_t)two_phase_commit_state(view->self, id);
    part->voted_commit = two_phase_commit_voted_commit(view->self, id);
    part->restored_state = (uint8_t)two_phase_commit_state(view->restored, id);
    part->restored_voted = two_phase_commit_voted_commit(view->restored, id);
}

static void look_at(const struct explore_view *view, void *out)
{
    struct explore_tpc_facts *facts = out;
    facts->up = view->up;
    for (uint32_t i = 0; i < view->spec->member_count; i++)
        for (uint32_t sequence = 1; sequence <= EXPLORE_TPC_SEQUENCES; sequence++)
            observe_part(view, id_of(view->spec->members[i], sequence), &facts->parts[i][sequence - 1]);
    struct transaction_id id;
    facts->decision = (uint8_t)two_phase_commit_decision(view->self, &id);
    facts->sequence = (uint8_t)(id.sequence < EXPLORE_TPC_SEQUENCES ? id.sequence : EXPLORE_TPC_SEQUENCES);
    facts->restored_decision = (uint8_t)two_phase_commit_decision(view->restored, &id);
    facts->restored_sequence = (uint8_t)(id.sequence < EXPLORE_TPC_SEQUENCES ? id.sequence : EXPLORE_TPC_SEQUENCES);
    for (uint32_t i = 0; i < view->spec->member_count; i++)
        if (two_phase_commit_vote_counted(view->self, view->spec->members[i]))
            facts->votes = (uint8_t)(facts->votes | 1u << i);
    facts->blocked = two_phase_commit_blocked(view->self);
    facts->undecided = two_phase_commit_undecided(view->self);
    facts->restored_undecided = two_phase_commit_undecided(view->restored);
}

static bool decided(uint8_t state)
{
    return state == TRANSACTION_COMMIT || state == TRANSACTION_ABORT;
}

/* AC1 and AC2: whatever was decided for good is decided for all and for ever. */
static const char *decide(struct tpc_ghost *ghost, uint32_t coordinator, uint32_t sequence, uint8_t state)
{
    if (!decided(state))
        return NULL;
    uint8_t *known = &ghost->decided[coordinator][sequence];
    if (decided(*known) && *known != state)
        return "AC1 one member commits what another aborts";
    *known = state;
    return NULL;
}

static const char *check_decisions(const struct explore_tpc_facts *one, uint32_t place, uint32_t count,
                                   struct tpc_ghost *ghost)
{
    const char *broken = NULL;
    for (uint32_t i = 0; i < count && broken == NULL; i++)
        for (uint32_t s = 0; s < EXPLORE_TPC_SEQUENCES && broken == NULL; s++)
            broken = decide(ghost, i, s, one->parts[i][s].restored_state);
    if (broken == NULL && one->restored_sequence > 0)
        broken = decide(ghost, place, one->restored_sequence - 1u, one->restored_decision);
    return broken;
}

/* AC3 and AC-D: what is committed was promised by all, and still is. */
static const char *check_promises(const struct explore_tpc_facts *one, uint32_t count, const struct tpc_ghost *ghost)
{
    for (uint32_t i = 0; i < count; i++)
        for (uint32_t s = 0; s < EXPLORE_TPC_SEQUENCES; s++) {
            uint8_t state = one->parts[i][s].restored_state;
            if (ghost->decided[i][s] == TRANSACTION_COMMIT && state == TRANSACTION_INIT)
                return "AC-D a transaction was committed that this member could not commit after a crash";
            if (ghost->decided[i][s] == TRANSACTION_COMMIT && state == TRANSACTION_READY &&
                !one->parts[i][s].restored_voted)
                return "AC3 committed without the vote of this member";
        }
    return NULL;
}

static const char *check(const void *const *facts, uint32_t count, uint32_t stepped, void *state)
{
    struct tpc_ghost *ghost = state;
    const char *broken = check_decisions(facts[stepped], stepped, count, ghost);
    for (uint32_t i = 0; i < count && broken == NULL; i++)
        broken = check_promises(facts[i], count, ghost);
    return broken;
}

static void ghost_canonical(const void *state, struct canon *out)
{
    const struct tpc_ghost *ghost = state;
    for (uint32_t i = 0; i < out->member_count; i++)
        canon_bytes(out, ghost->decided[canon_place(out, i)], EXPLORE_TPC_SEQUENCES);
}

/* Nobody who is up waits: each transaction that anybody promised is decided, and no coordinator collects votes. */
static bool goal(const void *const *facts, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        const struct explore_tpc_facts *one = facts[i];
        if (one->up && one->undecided)
            return false;
    }
    return true;
}

/* ---- what is known of it ---- */

static const struct explore_property property = {
    .name = "two-phase-commit",
    .facts_size = sizeof(struct explore_tpc_facts),
    .ghost_size = sizeof(struct tpc_ghost),
    .observe = look_at,
    .check = check,
    .ghost_canonical = ghost_canonical,
    .goal = goal,
    .stuck = "AC5 blocked: whatever happens from here, somebody who is up stays undecided",
};

static const struct exhibit_spare spares[] = {
    {"ask-participants-only", "costs time only: the coordinator tells again until all have heard"},
    {"sessions-not-kept", "requests are handed in by their own node only; a restart begins a session"},
    {"log-not-cut", "asks for checkpoints by itself before its log is long"},
    {"damaged-end-cut", "no disk is hurt in its runs"},
    {"past-unnoticed", "no disk is hurt in its runs"},
    {0},
};

static const struct exhibit_need needs[] = {
    {"vote-before-ready-stored", "AC-D|AC[1-5]", MISSED_IN_RUNS},
    {"init-answers-abort-without-moving", "AC[1-5]", MISSED_IN_RUNS},
    {"decide-alone", "AC[1-5]", MISSED_IN_RUNS},
    {"send-before-decision-stored", "AC[1-5]", MISSED_IN_RUNS},
    {"forget-before-all-acks", "AC[1-5]|INVARIANT|PROGRESS", MISSED_IN_RUNS},
    {0},
};

const struct exhibit two_phase_commit_exhibit = {
    .protocol = &two_phase_commit_protocol,
    .needs = needs,
    .service = "account",
    .faults = WORLD_ALL_FAULTS & ~WORLD_AMNESIA,
    .judge = {.create = create,
              .clear = clear,
              .watch = {.started = started, .stopped = stopped, .stepped = stepped, .turned = turned},
              .finish = finish},
    .spares = spares,
    .property = &property,
    .usual = {.nodes = 3,
              .requests = 1,
              .timers = {EXPLORE_UNLIMITED, EXPLORE_UNLIMITED, EXPLORE_UNLIMITED},
              .doubling = true,
              .restarts = true,
              .symmetry = true},
    .terms = {.purpose = PURPOSE_COMMITS},
};
