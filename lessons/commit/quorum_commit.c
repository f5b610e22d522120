/* Commit by quorum, between a cohort's vote and its decision. The header describes the protocol. */
#include "lessons/commit/quorum_commit.h"

#include "contract/settings_values.h"

/* `attempt` is one more than the epoch in which the member last took a side, or 0. */
#define REPORT_FIELDS(FIELD, S) COHORT_STANDING_FIELDS(FIELD, S) FIELD(S, U64, attempt)
MESSAGE_STRUCT(quorum_report, REPORT_FIELDS)

enum { RECORD_SIDE = COHORT_RECORDS, RECORDS };
enum rule { SKEEN, ENHANCED };

/* What the member that leads waits for. */
enum phase { VOTES, STATES, COMMITTING, ABORTING };

struct quorum {
    uint64_t attempt, stored_epoch;
    struct round {
        enum phase phase;
        uint64_t heard, precommitted, preaborted; /* sets of members */
        uint64_t latest_attempt;
        bool latest_commits;
    } round;
};

static bool read_rule(const struct group_spec *spec, int64_t *rule, struct text *why)
{
    *rule = SKEEN;
    return setting_among(spec->settings, "rule", (const char *const[]){"skeen", "enhanced", NULL}, rule, why);
}

static bool is_enhanced(const struct cohort *self)
{
    int64_t rule;
    return read_rule(self->spec, &rule, &(struct text){0}) && rule == ENHANCED;
}

static bool is_quorum(const struct cohort *self, uint64_t set, bool to_commit)
{
    uint32_t members = self->spec->member_count, majority = members / 2 + 1;
    uint32_t needed = to_commit || is_enhanced(self) ? majority : members + 1 - majority;
    return set != 0 && (uint32_t)__builtin_popcountll(set) + cohort_ablated(self, QUORUM_TOO_SMALL) >= needed;
}

static void store(struct cohort *self, struct effects *out)
{
    struct quorum *own = self->own;
    own->stored_epoch = self->standing.epoch;
    cohort_store(self, RECORD_SIDE, &(struct quorum_report){COHORT_STANDING_OF(self), .attempt = own->attempt}, true,
                 out);
}

static void restore(struct cohort *self, const void *body)
{
    const struct quorum_report *record = body;
    *(struct quorum *)self->own = (struct quorum){.attempt = record->attempt, .stored_epoch = record->epoch};
}

/* ---- who leads ---- */

static void begin_phase(struct cohort *self, enum phase phase, struct effects *out)
{
    static const uint16_t orders[] = {
        [STATES] = QUORUM_STATE_REQUEST, [COMMITTING] = QUORUM_PREPARE_COMMIT, [ABORTING] = QUORUM_PREPARE_ABORT};
    struct quorum *own = self->own;
    own->round = (struct round){.phase = phase};
    if (own->stored_epoch != self->standing.epoch)
        store(self, out); /* so that it never leads this epoch again */
    cohort_send_all(self, orders[phase], NULL, out);
    cohort_wait(self, out);
}

/* What the states that were heard allow. STATES: nothing yet. */
static enum phase next_phase(const struct cohort *self)
{
    const struct round *round = &((const struct quorum *)self->own)->round;
    if (is_enhanced(self))
        return !is_quorum(self, round->heard, true) ? STATES : round->latest_commits ? COMMITTING : ABORTING;
    if (round->precommitted != 0 && is_quorum(self, round->heard & ~round->preaborted, true))
        return COMMITTING;
    return is_quorum(self, round->heard & ~round->precommitted, false) ? ABORTING : STATES;
}

static void note_report(struct round *round, uint32_t from, const struct quorum_report *report)
{
    round->precommitted |= report->state == COHORT_PRECOMMIT ? cohort_bit(from) : 0;
    round->preaborted |= report->state == COHORT_PREABORT ? cohort_bit(from) : 0;
    if (report->attempt > round->latest_attempt) {
        round->latest_attempt = report->attempt;
        round->latest_commits = report->state == COHORT_PRECOMMIT;
    }
}

static void count(struct cohort *self, uint32_t from, uint16_t type, const void *body, struct effects *out)
{
    static const uint16_t answers[] = {[VOTES] = COHORT_VOTE_COMMIT,
                                       [STATES] = QUORUM_REPORT,
                                       [COMMITTING] = QUORUM_READY_COMMIT,
                                       [ABORTING] = QUORUM_READY_ABORT};
    struct round *round = &((struct quorum *)self->own)->round;
    if (type != answers[round->phase])
        return;
    round->heard |= cohort_bit(from);
    if (round->phase == STATES)
        note_report(round, from, body);
    if (round->phase == COMMITTING && is_quorum(self, round->heard, true))
        cohort_commit(self, out);
    else if (round->phase == ABORTING && is_quorum(self, round->heard, false))
        cohort_abort(self, out);
    else if (round->phase <= STATES && round->heard == cohort_everybody(self))
        begin_phase(self, round->phase == VOTES ? COMMITTING : next_phase(self), out);
}

/* ---- who follows, as who leads does itself ---- */

/* False: it is on the other side, and must stay there. */
static bool take_side(struct cohort *self, bool commit, struct effects *out)
{
    struct quorum *own = self->own;
    bool there = self->standing.state == (commit ? COHORT_PRECOMMIT : COHORT_PREABORT);
    if (!there && self->standing.state != COHORT_READY && !is_enhanced(self))
        return false;
    if (there && own->attempt == self->standing.epoch + 1)
        return true;
    if (!there)
        cohort_move(self, commit ? MACHINE_PREPARES_COMMIT : MACHINE_PREPARES_ABORT, out);
    own->attempt = self->standing.epoch + 1;
    store(self, out);
    return true;
}

static void obey(struct cohort *self, uint32_t from, uint16_t type, struct effects *out)
{
    const struct quorum *own = self->own;
    bool commit = type == QUORUM_PREPARE_COMMIT;
    if (type == QUORUM_STATE_REQUEST) {
        if (is_enhanced(self) && own->stored_epoch != self->standing.epoch)
            store(self, out);
        cohort_send(self, from, QUORUM_REPORT,
                    &(struct quorum_report){COHORT_STANDING_OF(self), .attempt = own->attempt}, out);
    } else if (take_side(self, commit, out)) {
        cohort_send(self, from, commit ? QUORUM_READY_COMMIT : QUORUM_READY_ABORT, NULL, out);
    }
    if (!self->leads)
        cohort_wait(self, out);
}

/* ---- the rules ---- */

static void voted(struct cohort *self, struct effects *out)
{
    cohort_send(self, cohort_leader(self, 0), COHORT_VOTE_COMMIT, NULL, out);
}

static void hear(struct cohort *self, uint32_t from, uint16_t type, const void *body, struct effects *out)
{
    bool orders = (self->rules->questions >> type & 1) != 0;
    bool present = ((const struct cohort_standing *)body)->epoch == self->standing.epoch;
    if (!cohort_is_prepared(self))
        return;
    if (orders && present)
        obey(self, from, type, out);
    else if (orders)
        cohort_send(self, from, COHORT_STATE, NULL, out); /* which tells of the later epoch */
    else if (present && self->leads)
        count(self, from, type, body, out);
}

/* Only the coordinator can be the first to prepare a commit, so until then it may abort alone. An epoch has one
 * attempt, but its question may be repeated. */
static void timeout(struct cohort *self, struct effects *out)
{
    const struct quorum *own = self->own;
    if (self->leads && own->round.phase == VOTES) {
        cohort_abort(self, out);
    } else if (self->leads && own->round.phase == STATES) {
        enum phase next = next_phase(self);
        if (next == STATES)
            cohort_block(self, out);
        begin_phase(self, next, out);
    } else {
        cohort_lead(self, out);
        begin_phase(self, STATES, out);
    }
}

static void recover(struct cohort *self, struct effects *out)
{
    cohort_wait(self, out);
}

static const char *check(const struct cohort *self)
{
    const struct quorum *own = self->own;
    bool has_side = self->standing.state == COHORT_PRECOMMIT || self->standing.state == COHORT_PREABORT;
    return has_side != (own->attempt != 0) ? "QC-1 a member does not know in which epoch it took its side" : NULL;
}

static void print(const struct cohort *self, struct text *out)
{
    const struct quorum *own = self->own;
    if (self->leads)
        cohort_print_set(self, own->round.phase == VOTES ? "voted" : "answered", own->round.heard, out);
}

static void canonical(const struct cohort *self, struct canon *out)
{
    const struct quorum *own = self->own;
    const struct round *round = &own->round;
    const uint64_t numbers[] = {round->phase,      round->heard,          round->precommitted,
                                round->preaborted, round->latest_attempt, round->latest_commits};
    canon_u64(out, own->attempt);
    canon_u64(out, own->stored_epoch);
    if (self->leads)
        canon_bytes(out, numbers, sizeof numbers);
}

static const struct cohort_rules rules = {
    .protocol = &quorum_commit_protocol,
    .preaborts = true,
    .own_size = sizeof(struct quorum),
    .questions = 1 << QUORUM_PREPARE_COMMIT | 1 << QUORUM_PREPARE_ABORT | 1 << QUORUM_STATE_REQUEST,
    .voted = voted,
    .hear = hear,
    .timeout = timeout,
    .recover = recover,
    .restore = restore,
    .check = check,
    .print = print,
    .canonical = canonical,
};

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    return read_rule(spec, &(int64_t){0}, why);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    (void)seed;
    return cohort_create(heap, spec, &rules);
}

static const struct field report_fields[] = {MESSAGE_FIELDS(quorum_report, REPORT_FIELDS)};

static const struct message_type messages[QUORUM_MESSAGES] = {
    COHORT_MESSAGE_TYPES,
    [QUORUM_PREPARE_COMMIT] = COHORT_STANDING_TYPE("PREPARE_COMMIT"),
    [QUORUM_READY_COMMIT] = COHORT_STANDING_TYPE("READY_COMMIT"),
    [QUORUM_PREPARE_ABORT] = COHORT_STANDING_TYPE("PREPARE_ABORT"),
    [QUORUM_READY_ABORT] = COHORT_STANDING_TYPE("READY_ABORT"),
    [QUORUM_STATE_REQUEST] = COHORT_STANDING_TYPE("STATE_REQUEST"),
    [QUORUM_REPORT] = MESSAGE_TYPE("REPORT", quorum_report, report_fields),
};

static const struct message_type records[RECORDS] = {
    COHORT_RECORD_TYPES,
    [RECORD_SIDE] = MESSAGE_TYPE("SIDE", quorum_report, report_fields),
};

const struct protocol quorum_commit_protocol = {
    COHORT_PROTOCOL,
    .name = "quorum-commit",
    .summary = "Three-phase commit in which only a quorum decides, so a partition cannot split the outcome.",
    .messages = {.types = messages, .count = QUORUM_MESSAGES},
    .records = {.types = records, .count = RECORDS},
    .timers = cohort_timers,
    .ablations = (const char *const[]){COHORT_ABLATION_NAMES, "quorum-too-small", NULL},
    .settings = (const char *const[]){"rule", NULL},
    .check_settings = check_settings,
    .create = create,
};
