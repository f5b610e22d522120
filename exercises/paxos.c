/* Exercise 5: agree on one value, as long as a majority is up (single-decree Paxos).
 *
 * Clients ask any nodes to PROPOSE values above 0. Each such node must learn() the one value that is chosen. Every node
 * is a proposer and an acceptor. These must hold:
 *
 *   - No two nodes ever learn different values, and the value is one that a client has proposed.
 *   - A node that has been asked learns the value within a few seconds, once it can talk to a majority. That holds even
 *     if several propose at once, and if no DECIDED message ever arrives.
 *
 * Messages can be lost, duplicated, reordered and very late. Any node can crash at any time, and restarts with only
 * what it has stored. Phase 1 is PREPARE and PROMISE, where `accepted` is the ballot in which the acceptor last
 * accepted a value. Phase 2 is ACCEPT and ACCEPTED. You may use REJECT and DECIDED to save time. Try again at least
 * twice a second.
 *
 * Fill in the TODOs. You are judged by your answers and messages, so keep their names and meanings. Then try
 *
 *     lockstep run paxos.lua --diagram paxos.svg
 *     lockstep sim paxos.c
 *     lockstep explore paxos.c --crashes 0 --timers retry=0 --channel fifo
 *
 * The exploration can stop at its bound of states. Every counter in your state multiplies them. */
#include <lockstep_protocol.h>

enum { PREPARE, PROMISE, ACCEPT, ACCEPTED, REJECT, DECIDED }; /* messages */
enum { PROPOSE };                                             /* requests */
enum { RETRY };                                               /* timers */

LOCKSTEP_MESSAGE(ballot, accepted, value);

struct state {
    int learned; /* 0: nothing yet */
    /* TODO: what must an acceptor remember, and what a proposer? Which of that must survive a crash? */
};

static void propose(struct state *self, int value);

/* ---- given ---- */

static void learn(struct state *self, int value)
{
    lockstep_require(value > 0, "VALIDITY %d is learned, which nobody has proposed", value);
    self->learned = value;
    lockstep_cancel_timer(RETRY);
    lockstep_decide(0, value);
    lockstep_answer(value);
}

static void on_request(struct state *self, int request, int value)
{
    if (self->learned != 0)
        lockstep_answer(self->learned);
    else
        propose(self, value);
}

static void print(const struct state *self)
{
    lockstep_print("learned=%d", self->learned); /* add what helps you */
}

/* ---- yours ---- */

static void on_start(struct state *self)
{
    /* TODO */
}

static void propose(struct state *self, int value)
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
    .messages = {[PREPARE] = "PREPARE ballot",
                 [PROMISE] = "PROMISE ballot accepted value",
                 [ACCEPT] = "ACCEPT ballot value",
                 [ACCEPTED] = "ACCEPTED ballot value",
                 [REJECT] = "REJECT ballot",
                 [DECIDED] = "DECIDED value"},
    .requests = {[PROPOSE] = "PROPOSE value"},
    .timers = {[RETRY] = "retry"},
    .faults = "crash,loss,duplicate,reorder,partition,omission,timing",
    .on_start = on_start,
    .on_message = on_message,
    .on_timer = on_timer,
    .on_request = on_request,
    .print = print,
};
