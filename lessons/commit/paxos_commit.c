/* Paxos Commit between a cohort's vote and its decision. The header describes the protocol. */
#include "lessons/commit/paxos_commit.h"

#include "contract/text.h"

enum { RECORD_ACCEPTOR = COHORT_RECORDS, RECORDS };

struct values {
    uint64_t ballot, prepared; /* as in struct paxos_commit_votes */
};

struct paxos_commit {
    /* As acceptor. It obeys the standing's epoch, which it may know of without having promised it to anybody. */
    uint64_t promised;
    struct values accepted;
    /* While it leads. */
    bool preparing;         /* phase 1 */
    uint64_t heard;         /* acceptors that have answered in this phase */
    struct values proposal; /* in phase 1: the latest that was reported */
};

static uint32_t faults_of(const struct cohort *self)
{
    return (self->spec->member_count - 1) / 2;
}

/* Of an even number of members the last one answers like the others, and is not counted. */
static bool is_acceptor(const struct cohort *self, uint32_t place)
{
    return self->spec->member_count % 2 == 1 || place != cohort_leader(self, self->spec->member_count - 1);
}

static struct paxos_commit_votes votes_of(const struct cohort *self, struct values values)
{
    return (struct paxos_commit_votes){COHORT_STANDING_OF(self), .ballot = values.ballot, .prepared = values.prepared};
}

/* ---- acceptor ---- */

/* Promises the present ballot, and stores that with what it has accepted. */
static void store(struct cohort *self, enum paxos_commit_ablation unless, struct effects *out)
{
    struct paxos_commit *own = self->own;
    own->promised = self->standing.epoch;
    const struct paxos_commit_votes record = votes_of(self, own->accepted);
    cohort_store(self, RECORD_ACCEPTOR, &record, !cohort_ablated(self, unless), out);
}

static void restore(struct cohort *self, const void *body)
{
    const struct paxos_commit_votes *record = body;
    struct paxos_commit *own = self->own;
    own->promised = record->epoch;
    own->accepted = (struct values){record->ballot, record->prepared};
}

static void report(struct cohort *self, enum paxos_commit_message type, struct effects *out)
{
    const struct paxos_commit *own = self->own;
    const struct paxos_commit_votes message = votes_of(self, own->accepted);
    cohort_send(self, cohort_leader(self, self->standing.epoch), (uint16_t)type, &message, out);
}

/* Nobody hears of a vote before it is stored: with the last one, which is never before the own, or with a promise. */
static void accept_vote(struct cohort *self, uint32_t voter, struct effects *out)
{
    struct paxos_commit *own = self->own;
    if (self->standing.epoch > 0 || (own->accepted.prepared & cohort_bit(voter)) != 0)
        return;
    own->accepted.prepared |= cohort_bit(voter);
    if (own->accepted.prepared != cohort_everybody(self))
        return;
    store(self, PAXOS_COMMIT_ACCEPT_NOT_STORED, out);
    report(self, PAXOS_COMMIT_ACCEPTED, out);
}

static void obey(struct cohort *self, uint32_t from, uint16_t type, const void *body, struct effects *out)
{
    struct paxos_commit *own = self->own;
    uint64_t ballot = ((const struct cohort_standing *)body)->epoch;
    if (ballot < self->standing.epoch) {
        cohort_send(self, from, COHORT_STATE, NULL, out);
        return;
    }
    if (self->log.full)
        return;
    if (type == PAXOS_COMMIT_ACCEPT && own->accepted.ballot != ballot) {
        own->accepted = (struct values){ballot, ((const struct paxos_commit_votes *)body)->prepared};
        store(self, PAXOS_COMMIT_ACCEPT_NOT_STORED, out);
    } else if (own->promised != ballot) {
        store(self, PAXOS_COMMIT_PROMISE_NOT_STORED, out);
    }
    report(self, type == PAXOS_COMMIT_ACCEPT ? PAXOS_COMMIT_ACCEPTED : PAXOS_COMMIT_PROMISE, out);
    if (!self->leads)
        cohort_wait(self, out);
}

/* ---- who leads ---- */

static void ask(struct cohort *self, struct effects *out)
{
    const struct paxos_commit *own = self->own;
    const struct paxos_commit_votes proposal = votes_of(self, own->proposal);
    if (own->preparing)
        cohort_send_all(self, PAXOS_COMMIT_PREPARE, NULL, out);
    else
        cohort_send_all(self, PAXOS_COMMIT_ACCEPT, &proposal, out);
    cohort_wait(self, out);
}

/* Its own promise is stored first, so that no later life of this member uses the ballot again. */
static void take_over(struct cohort *self, struct effects *out)
{
    struct paxos_commit *own = self->own;
    if (self->log.full) {
        cohort_wait(self, out);
        return;
    }
    cohort_lead(self, out);
    *own = (struct paxos_commit){.accepted = own->accepted, .preparing = true};
    store(self, PAXOS_COMMIT_PROMISE_NOT_STORED, out);
    ask(self, out);
}

/* True when that makes a majority of the acceptors. */
static bool count(struct cohort *self, uint32_t from)
{
    struct paxos_commit *own = self->own;
    if (is_acceptor(self, from))
        own->heard |= cohort_bit(from);
    uint32_t heard = 0;
    for (uint64_t rest = own->heard; rest != 0; rest &= rest - 1)
        heard++;
    return heard + cohort_ablated(self, PAXOS_COMMIT_QUORUM_TOO_SMALL) > faults_of(self);
}

/* In each instance the value of the highest ballot. Reports of one ballot differ only in ballot 0, by what they lack.
 */
static void on_promise(struct cohort *self, uint32_t from, const struct paxos_commit_votes *promise,
                       struct effects *out)
{
    struct paxos_commit *own = self->own;
    if (promise->ballot > own->proposal.ballot)
        own->proposal = (struct values){.ballot = promise->ballot};
    if (promise->ballot == own->proposal.ballot && !cohort_ablated(self, PAXOS_COMMIT_REPORTS_IGNORED))
        own->proposal.prepared |= promise->prepared;
    if (!count(self, from))
        return;
    own->preparing = false;
    own->heard = 0;
    own->proposal.ballot = self->standing.epoch;
    ask(self, out);
}

static void on_accepted(struct cohort *self, uint32_t from, const struct paxos_commit_votes *accepted,
                        struct effects *out)
{
    if (!count(self, from))
        return;
    if (accepted->prepared == cohort_everybody(self))
        cohort_commit(self, out);
    else
        cohort_abort(self, out);
}

/* ---- the rules ---- */

static void voted(struct cohort *self, struct effects *out)
{
    for (uint32_t i = 0; i <= faults_of(self); i++)
        if (cohort_leader(self, i) != self->place)
            cohort_send(self, cohort_leader(self, i), COHORT_VOTE_COMMIT, NULL, out);
    accept_vote(self, self->place, out);
}

static void hear(struct cohort *self, uint32_t from, uint16_t type, const void *body, struct effects *out)
{
    const struct paxos_commit *own = self->own;
    bool answers = self->leads && cohort_is_prepared(self) &&
                   ((const struct cohort_standing *)body)->epoch == self->standing.epoch;
    if (type == COHORT_VOTE_COMMIT && from != self->place)
        accept_vote(self, from, out);
    else if (type == PAXOS_COMMIT_PREPARE || type == PAXOS_COMMIT_ACCEPT)
        obey(self, from, type, body, out);
    else if (type == PAXOS_COMMIT_PROMISE && answers && own->preparing)
        on_promise(self, from, body, out);
    else if (type == PAXOS_COMMIT_ACCEPTED && answers && !own->preparing)
        on_accepted(self, from, body, out);
}

/* Who was not answered asks again in the same ballot, which costs no record. */
static void timeout(struct cohort *self, struct effects *out)
{
    if (self->leads && self->standing.epoch > 0) {
        cohort_block(self, out);
        ask(self, out);
    } else {
        take_over(self, out);
    }
}

static const char *check(const struct cohort *self)
{
    const struct paxos_commit *own = self->own;
    bool ordered = own->accepted.ballot <= own->promised && own->promised <= self->standing.epoch;
    return ordered ? NULL : "PXC-1 an acceptor has gone back to a lower ballot";
}

static void print(const struct cohort *self, struct text *out)
{
    const struct paxos_commit *own = self->own;
    text_add(out, " accepted=");
    text_add_u64(out, own->accepted.ballot);
    cohort_print_set(self, "prepared", own->accepted.prepared, out);
    if (self->leads)
        cohort_print_set(self, own->preparing ? "promises" : "acceptances", own->heard, out);
}

static void canonical(const struct cohort *self, struct canon *out)
{
    const struct paxos_commit *own = self->own;
    canon_u64(out, own->promised);
    canon_bytes(out, &own->accepted, sizeof own->accepted);
    if (!self->leads)
        return;
    canon_u8(out, own->preparing);
    canon_u64(out, own->heard);
    canon_bytes(out, &own->proposal, sizeof own->proposal);
}

static const struct cohort_rules rules = {
    .protocol = &paxos_commit_protocol,
    .own_size = sizeof(struct paxos_commit),
    .questions = 1 << PAXOS_COMMIT_PREPARE | 1 << PAXOS_COMMIT_ACCEPT,
    .voted = voted,
    .hear = hear,
    .timeout = timeout,
    .recover = take_over,
    .restore = restore,
    .check = check,
    .print = print,
    .canonical = canonical,
};

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    (void)seed;
    return cohort_create(heap, spec, &rules);
}

static const struct field votes_fields[] = {MESSAGE_FIELDS(paxos_commit_votes, PAXOS_COMMIT_VOTES_FIELDS)};

static const struct message_type messages[PAXOS_COMMIT_MESSAGES] = {
    COHORT_MESSAGE_TYPES,
    [PAXOS_COMMIT_PREPARE] = COHORT_STANDING_TYPE("PREPARE"),
    [PAXOS_COMMIT_PROMISE] = MESSAGE_TYPE("PROMISE", paxos_commit_votes, votes_fields),
    [PAXOS_COMMIT_ACCEPT] = MESSAGE_TYPE("ACCEPT", paxos_commit_votes, votes_fields),
    [PAXOS_COMMIT_ACCEPTED] = MESSAGE_TYPE("ACCEPTED", paxos_commit_votes, votes_fields),
};

static const struct message_type records[RECORDS] = {
    COHORT_RECORD_TYPES,
    [RECORD_ACCEPTOR] = MESSAGE_TYPE("ACCEPTOR", paxos_commit_votes, votes_fields),
};

static const char *const ablations[] = {
    COHORT_ABLATION_NAMES,
    [PAXOS_COMMIT_PROMISE_NOT_STORED] = "promise-not-stored",
    [PAXOS_COMMIT_ACCEPT_NOT_STORED] = "accept-not-stored",
    [PAXOS_COMMIT_REPORTS_IGNORED] = "reports-ignored",
    [PAXOS_COMMIT_QUORUM_TOO_SMALL] = "quorum-too-small",
    NULL,
};

const struct protocol paxos_commit_protocol = {
    COHORT_PROTOCOL,
    .name = "paxos-commit",
    .summary = "Atomic commit in which a majority can decide the outcome without the coordinator.",
    .messages = {.types = messages, .count = PAXOS_COMMIT_MESSAGES},
    .records = {.types = records, .count = RECORDS},
    .timers = cohort_timers,
    .ablations = ablations,
    .create = create,
};
