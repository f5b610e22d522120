/* Exercise 4: commit a transaction at all nodes or at none (two-phase commit).
 *
 * There is one transaction, and node 1 is its coordinator. Clients give the nodes WORK for it. If that fails, the node
 * aborts by itself. Then a client asks node 1 to COMMIT, and gets 1 if the transaction commits and 0 if it aborts.
 * The other nodes answer COMMIT in the same way once they know the outcome, and with -1 until then. These must hold:
 *
 *   - No node is ever COMMITTED if any node is ever ABORTED.
 *   - If no work and nothing else fails, the transaction commits.
 *   - If the coordinator lacks a vote for a second, it has aborted.
 *   - When all nodes are up and messages get through, then within two seconds no node is WAITING or READY. If the
 *     transaction has committed, all nodes are COMMITTED.
 *
 * Messages can be lost, duplicated and reordered. Any node can crash at any time, and restarts with only what it has
 * stored. PREPARE asks for a VOTE, DECISION tells the outcome, and with ASK a node inquires about it.
 *
 * Fill in the TODOs. You are judged by your answers and messages, so keep their names and meanings. Then try
 *
 *     lockstep run two-phase-commit.lua --diagram commit.svg
 *     lockstep sim two-phase-commit.c
 *     lockstep explore two-phase-commit.c --crashes 2 */
#include <lockstep_protocol.h>

enum { PREPARE, VOTE, DECISION, ASK }; /* messages */
enum { COMMIT, WORK };                 /* requests */
enum { TIMEOUT };                      /* timers */
enum { COORDINATOR = 1 };
enum { INIT, WAITING, READY, COMMITTED, ABORTED }; /* the coordinator is WAITING for votes; READY has voted yes */

LOCKSTEP_MESSAGE(yes, commit);

struct state {
    int phase;
    /* TODO: what else must a node remember? */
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

/* ---- yours ---- */

/* The phase has changed. */
static void remember(struct state *self)
{
    /* TODO */
}

static void on_start(struct state *self)
{
    /* TODO */
}

/* The coordinator is asked to commit. */
static void begin(struct state *self)
{
    /* TODO */
}

static void on_message(struct state *self, int from, const struct message *message)
{
    /* TODO */
}

static void on_timer(struct state *self, int timer)
{
    /* TODO */
}

const struct lockstep_protocol protocol = {
    .state_size = sizeof(struct state),
    .messages = {[PREPARE] = "PREPARE", [VOTE] = "VOTE yes", [DECISION] = "DECISION commit", [ASK] = "ASK"},
    .requests = {[COMMIT] = "COMMIT", [WORK] = "WORK value"},
    .timers = {[TIMEOUT] = "timeout"},
    .faults = "crash,loss,duplicate,reorder,partition,timing",
    .on_start = on_start,
    .on_message = on_message,
    .on_timer = on_timer,
    .on_request = on_request,
    .print = print,
    .check_end = check_end,
};
