/* Three-phase commit between a cohort's vote and its decision. The header describes the protocol. */
#include "lessons/commit/three_phase_commit.h"

#include "contract/text.h"

enum { RECORD_PRECOMMIT = COHORT_RECORDS, RECORDS };

/* What the member that leads waits for. */
enum phase { VOTES, STATES, ACKNOWLEDGEMENTS };

struct three_phase {
    enum phase phase;
    uint64_t heard;     /* who has answered in this phase */
    uint64_t restarted; /* who is known to have started again since it voted */
    bool precommit;     /* somebody whose state counts is in PRECOMMIT */
};

static bool has_restarted(const struct cohort *self)
{
    const struct three_phase *own = self->own;
    return (own->restarted & cohort_bit(self->place)) != 0;
}

static void enter_precommit(struct cohort *self, struct effects *out)
{
    if (self->standing.state == COHORT_PRECOMMIT)
        return;
    cohort_move(self, MACHINE_PREPARES_COMMIT, out);
    cohort_store(self, RECORD_PRECOMMIT, NULL, !cohort_ablated(self, THREE_PHASE_SEND_BEFORE_PRECOMMIT_STORED), out);
}

static void decide(struct cohort *self, bool commit, struct effects *out)
{
    if (commit)
        cohort_commit(self, out);
    else
        cohort_abort(self, out);
}

/* ---- who leads ---- */

static void begin_phase(struct cohort *self, enum phase phase, struct effects *out)
{
    struct three_phase *own = self->own;
    *own = (struct three_phase){.phase = phase, .restarted = own->restarted};
    if (phase == ACKNOWLEDGEMENTS)
        enter_precommit(self, out);
    cohort_send_all(self, phase == STATES ? THREE_PHASE_STATE_REQUEST : THREE_PHASE_PREPARE_COMMIT, NULL, out);
    cohort_wait(self, out);
}

/* Whoever has not answered by now has crashed. */
static void end_phase(struct cohort *self, struct effects *out)
{
    const struct three_phase *own = self->own;
    bool may_commit = own->phase == VOTES ? own->heard == cohort_everybody(self) : own->precommit;
    bool at_once = own->phase == STATES && cohort_ablated(self, THREE_PHASE_SUCCESSOR_COMMITS_AT_ONCE);
    if (may_commit && own->phase != ACKNOWLEDGEMENTS && !at_once)
        begin_phase(self, ACKNOWLEDGEMENTS, out);
    else
        decide(self, may_commit, out);
}

static void count(struct cohort *self, uint32_t from, uint16_t type, const struct cohort_standing *theirs,
                  struct effects *out)
{
    static const uint16_t answers[] = {
        [VOTES] = COHORT_VOTE_COMMIT, [STATES] = COHORT_STATE, [ACKNOWLEDGEMENTS] = THREE_PHASE_READY_COMMIT};
    struct three_phase *own = self->own;
    if (type == answers[own->phase] && theirs->epoch == self->standing.epoch) {
        own->heard |= cohort_bit(from);
        own->precommit = own->precommit || theirs->state == COHORT_PRECOMMIT;
    }
    if ((own->heard | (own->phase == VOTES ? 0 : own->restarted)) == cohort_everybody(self))
        end_phase(self, out);
}

/* ---- who follows, as who leads does itself ---- */

static void obey(struct cohort *self, uint32_t from, uint16_t type, uint64_t epoch, struct effects *out)
{
    bool present = epoch == self->standing.epoch, prepares = present && type == THREE_PHASE_PREPARE_COMMIT;
    if (prepares)
        enter_precommit(self, out);
    cohort_send(self, from, prepares ? THREE_PHASE_READY_COMMIT : COHORT_STATE, NULL, out);
    if (present && !self->leads)
        cohort_wait(self, out);
}

/* ---- who has started again ---- */

static void ask_for_decision(struct cohort *self, struct effects *out)
{
    cohort_send_others(self, THREE_PHASE_DECISION_REQUEST, NULL, out);
    cohort_wait(self, out);
}

/* The states of those that have started again stand still, so each of them comes to the same end. */
static void count_restarted(struct cohort *self, uint32_t place, uint8_t state, struct effects *out)
{
    struct three_phase *own = self->own;
    own->restarted |= cohort_bit(place);
    own->precommit = own->precommit || state == COHORT_PRECOMMIT;
    self->leads = own->restarted == cohort_everybody(self);
    if (self->leads)
        decide(self, own->precommit, out);
}

static void recover(struct cohort *self, struct effects *out)
{
    if (cohort_ablated(self, THREE_PHASE_RESTARTED_SURVIVES)) {
        cohort_wait(self, out);
        return;
    }
    ask_for_decision(self, out);
    count_restarted(self, self->place, self->standing.state, out);
}

/* ---- the rules ---- */

static void voted(struct cohort *self, struct effects *out)
{
    cohort_send(self, cohort_leader(self, 0), COHORT_VOTE_COMMIT, NULL, out);
}

static void hear(struct cohort *self, uint32_t from, uint16_t type, const void *body, struct effects *out)
{
    const struct cohort_standing *theirs = body;
    struct three_phase *own = self->own;
    bool orders = type == THREE_PHASE_PREPARE_COMMIT || type == THREE_PHASE_STATE_REQUEST;
    bool recovers = type == THREE_PHASE_DECISION_REQUEST || type == THREE_PHASE_RECOVERING;
    if (!cohort_is_prepared(self))
        return;
    if (has_restarted(self)) {
        if (orders || type == THREE_PHASE_DECISION_REQUEST)
            cohort_send(self, from, THREE_PHASE_RECOVERING, NULL, out);
        if (recovers)
            count_restarted(self, from, theirs->state, out);
        return;
    }
    if (recovers && from != self->place)
        own->restarted |= cohort_bit(from);
    if (orders)
        obey(self, from, type, theirs->epoch, out);
    else if (self->leads)
        count(self, from, type, theirs, out);
}

static void timeout(struct cohort *self, struct effects *out)
{
    const struct three_phase *own = self->own;
    if (has_restarted(self)) {
        cohort_block(self, out);
        ask_for_decision(self, out);
    } else if (self->leads && own->phase != VOTES && (own->heard & cohort_bit(self->place)) == 0) {
        begin_phase(self, own->phase, out); /* its own disk is late, so the others have not been asked yet */
    } else if (self->leads) {
        end_phase(self, out);
    } else if (cohort_ablated(self, THREE_PHASE_TIMEOUT_TABLE)) {
        decide(self, self->standing.state == COHORT_PRECOMMIT, out);
    } else {
        cohort_lead(self, out);
        begin_phase(self, STATES, out);
    }
}

static const char *check(const struct cohort *self)
{
    const struct three_phase *own = self->own;
    bool moved = has_restarted(self) && self->standing.state == COHORT_PRECOMMIT && !own->precommit;
    return moved ? "3PC-1 a member moved to PRECOMMIT after it had started again" : NULL;
}

static void print(const struct cohort *self, struct text *out)
{
    static const char *const heard[] = {[VOTES] = "voted", [STATES] = "answered", [ACKNOWLEDGEMENTS] = "acknowledged"};
    const struct three_phase *own = self->own;
    if (self->leads)
        cohort_print_set(self, heard[own->phase], own->heard, out);
    if (own->restarted != 0)
        cohort_print_set(self, "restarted", own->restarted, out);
}

static void canonical(const struct cohort *self, struct canon *out)
{
    const struct three_phase *own = self->own;
    canon_u64(out, own->restarted);
    if (!self->leads && !has_restarted(self))
        return;
    canon_u8(out, (uint8_t)own->phase);
    canon_u64(out, own->heard);
    canon_u8(out, own->precommit);
}

static const struct cohort_rules rules = {
    .protocol = &three_phase_commit_protocol,
    .own_size = sizeof(struct three_phase),
    .questions = 1 << THREE_PHASE_PREPARE_COMMIT | 1 << THREE_PHASE_STATE_REQUEST | 1 << THREE_PHASE_DECISION_REQUEST,
    .keeps_decision = true,
    .decision_ablation = THREE_PHASE_SEND_BEFORE_DECISION_STORED,
    .voted = voted,
    .hear = hear,
    .timeout = timeout,
    .recover = recover,
    .check = check,
    .print = print,
    .canonical = canonical,
};

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    (void)seed;
    return cohort_create(heap, spec, &rules);
}

static const struct message_type messages[THREE_PHASE_MESSAGES] = {
    COHORT_MESSAGE_TYPES,
    [THREE_PHASE_PREPARE_COMMIT] = COHORT_STANDING_TYPE("PREPARE_COMMIT"),
    [THREE_PHASE_READY_COMMIT] = COHORT_STANDING_TYPE("READY_COMMIT"),
    [THREE_PHASE_STATE_REQUEST] = COHORT_STANDING_TYPE("STATE_REQUEST"),
    [THREE_PHASE_DECISION_REQUEST] = COHORT_STANDING_TYPE("DECISION_REQUEST"),
    [THREE_PHASE_RECOVERING] = COHORT_STANDING_TYPE("RECOVERING"),
};

static const struct message_type records[RECORDS] = {
    COHORT_RECORD_TYPES,
    [RECORD_PRECOMMIT] = COHORT_STANDING_TYPE("PRECOMMIT"),
};

static const char *const ablations[] = {
    COHORT_ABLATION_NAMES,
    [THREE_PHASE_TIMEOUT_TABLE] = "timeout-table",
    [THREE_PHASE_SUCCESSOR_COMMITS_AT_ONCE] = "successor-commits-at-once",
    [THREE_PHASE_RESTARTED_SURVIVES] = "restarted-survives",
    [THREE_PHASE_SEND_BEFORE_PRECOMMIT_STORED] = "send-before-precommit-stored",
    [THREE_PHASE_SEND_BEFORE_DECISION_STORED] = "send-before-decision-stored",
    NULL,
};

const struct protocol three_phase_commit_protocol = {
    COHORT_PROTOCOL,
    .name = "three-phase-commit",
    .summary = "Atomic commit that does not block on crashes, as long as a timeout proves a crash.",
    .messages = {.types = messages, .count = THREE_PHASE_MESSAGES},
    .records = {.types = records, .count = RECORDS},
    .timers = cohort_timers,
    .ablations = ablations,
    .create = create,
};
