/* A solution of exercises/two-phase-commit.c. Each rule that can be broken is a typical mistake. */
#include <lockstep_protocol.h>

enum { PREPARE, VOTE, DECISION, ASK }; /* messages */
enum { COMMIT, WORK };                 /* requests */
enum { TIMEOUT };                      /* timers */
enum { COORDINATOR = 1 };
enum { INIT, WAITING, READY, COMMITTED, ABORTED }; /* the coordinator is WAITING for votes; READY has voted yes */

LOCKSTEP_MESSAGE(yes, commit);

struct state {
    int phase;
    bool voted[LOCKSTEP_NODES_MAX + 1];
    int votes;
};

static void remember(struct state *self);
static void begin(struct state *self);

/* ---- given ---- */

static const char *const phases[] = {"INIT", "WAITING", "READY", "COMMITTED", "ABORTED"};

static bool is_decided(const struct state *self)
{
    return self->phase == COMMITTED || self->phase == ABORTED;
}

static void move(struct state *self, int phase)
{
    lockstep_note("%s -> %s", phases[self->phase], phases[phase]);
    self->phase = phase;
    remember(self);
    if (is_decided(self)) {
        lockstep_decide(0, phase == COMMITTED);
        lockstep_answer(phase == COMMITTED);
    }
}

static void on_request(struct state *self, int request, int value)
{
    if (request == WORK && value == 1 && self->phase == INIT) /* this piece of work fails */
        move(self, ABORTED);
    else if (request == COMMIT && is_decided(self))
        lockstep_answer(self->phase == COMMITTED);
    else if (request == WORK || lockstep_self() != COORDINATOR)
        lockstep_answer(-1);
    else if (self->phase == INIT)
        begin(self);
}

static void print(const struct state *self)
{
    lockstep_print("phase=%s", phases[self->phase]);
}

static void check_end(const struct state *const node[])
{
    for (int a = 1; a <= lockstep_nodes(); a++)
        if (node[a] != NULL && node[COORDINATOR] != NULL)
            lockstep_require(is_decided(node[a]) || (node[a]->phase == INIT && node[COORDINATOR]->phase != COMMITTED),
                             "BLOCKED node %d is still %s", a, phases[node[a]->phase]);
}

/* ---- the solution ---- */

enum {
    VOTE_NOT_STORED,
    COMMIT_NOT_STORED,
    ABORT_NOT_STORED,
    TOLD_BEFORE_STORED,
    RESTARTED_WAITS,
    RESTARTED_IS_SILENT,
    VOTE_COUNTS_TWICE,
    WAITS_FOR_EVER,
    ALWAYS_VOTES_YES,
    READY_GIVES_UP,
    NEVER_ASKS,
    WAITS_TOO_LONG,
    LATE_VOTE_COUNTS,
    UNDECIDED_SAYS_ABORT,
    MAJORITY_COMMITS,
    ASKS_ONCE
};

static void remember(struct state *self)
{
    if ((self->phase == READY && lockstep_broken(VOTE_NOT_STORED)) ||
        (self->phase == COMMITTED && lockstep_broken(COMMIT_NOT_STORED)) ||
        (self->phase == ABORTED && lockstep_broken(ABORT_NOT_STORED)))
        return;
    lockstep_store(&self->phase, sizeof self->phase);
}

static void decide(struct state *self, bool commit)
{
    if (lockstep_broken(TOLD_BEFORE_STORED))
        lockstep_send(LOCKSTEP_OTHERS, DECISION, .commit = commit);
    move(self, commit ? COMMITTED : ABORTED);
    lockstep_send(LOCKSTEP_OTHERS, DECISION, .commit = commit);
}

static void on_start(struct state *self)
{
    lockstep_load(&self->phase, sizeof self->phase);
    if (self->phase == WAITING && !lockstep_broken(RESTARTED_WAITS))
        decide(self, false);
    if (self->phase == READY && !lockstep_broken(RESTARTED_IS_SILENT))
        lockstep_set_timer(TIMEOUT, 1);
}

static void count_vote(struct state *self, int from)
{
    self->votes += !self->voted[from] || lockstep_broken(VOTE_COUNTS_TWICE);
    self->voted[from] = true;
    if (self->votes == (lockstep_broken(MAJORITY_COMMITS) ? lockstep_nodes() / 2 + 1 : lockstep_nodes()))
        decide(self, true);
}

static void begin(struct state *self)
{
    move(self, WAITING);
    lockstep_send(LOCKSTEP_OTHERS, PREPARE);
    if (!lockstep_broken(WAITS_FOR_EVER))
        lockstep_set_timer(TIMEOUT, lockstep_broken(WAITS_TOO_LONG) ? 1400 : 500);
    count_vote(self, COORDINATOR);
}

static void on_prepare(struct state *self)
{
    if (self->phase == INIT || (self->phase == ABORTED && lockstep_broken(ALWAYS_VOTES_YES))) {
        move(self, READY);
        lockstep_set_timer(TIMEOUT, 500);
    }
    lockstep_send(COORDINATOR, VOTE, .yes = self->phase != ABORTED);
}

static void on_message(struct state *self, int from, const struct message *message)
{
    if (message->type == PREPARE)
        on_prepare(self);
    else if (message->type == VOTE && (self->phase == WAITING || lockstep_broken(LATE_VOTE_COUNTS)) && message->yes)
        count_vote(self, from);
    else if (message->type == VOTE && self->phase == WAITING)
        decide(self, false);
    else if (message->type == DECISION && !is_decided(self))
        move(self, message->commit ? COMMITTED : ABORTED);
    else if (message->type == ASK && (is_decided(self) || lockstep_broken(UNDECIDED_SAYS_ABORT)))
        lockstep_send(from, DECISION, .commit = self->phase == COMMITTED);
}

static void on_timer(struct state *self, int timer)
{
    if (self->phase == WAITING) {
        decide(self, false);
    } else if (self->phase == READY && lockstep_broken(READY_GIVES_UP)) {
        move(self, ABORTED);
    } else if (self->phase == READY && !lockstep_broken(NEVER_ASKS)) {
        lockstep_send(COORDINATOR, ASK);
        if (!lockstep_broken(ASKS_ONCE))
            lockstep_set_timer(TIMEOUT, 500);
    }
}

const struct lockstep_protocol protocol = {
    .state_size = sizeof(struct state),
    .messages = {[PREPARE] = "PREPARE", [VOTE] = "VOTE yes", [DECISION] = "DECISION commit", [ASK] = "ASK"},
    .requests = {[COMMIT] = "COMMIT", [WORK] = "WORK value"},
    .timers = {[TIMEOUT] = "timeout"},
    .rules = {"vote-not-stored", "commit-not-stored", "abort-not-stored", "told-before-stored", "restarted-waits",
              "restarted-is-silent", "vote-counts-twice", "waits-for-ever", "always-votes-yes", "ready-gives-up",
              "never-asks", "waits-too-long", "late-vote-counts", "undecided-says-abort", "majority-commits",
              "asks-once"},
    .faults = "crash,loss,duplicate,reorder,partition,timing",
    .on_start = on_start,
    .on_message = on_message,
    .on_timer = on_timer,
    .on_request = on_request,
    .print = print,
    .check_end = check_end,
};
