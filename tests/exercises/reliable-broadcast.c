/* A solution of exercises/reliable-broadcast.c. Each rule that can be broken is a typical mistake. */
#include <lockstep_protocol.h>

enum { DATA, ACK };            /* messages */
enum { BROADCAST, DELIVERED }; /* requests */
enum { RETRY };                /* timers */
enum { VALUES = 5 };

LOCKSTEP_MESSAGE(value);

struct state {
    bool asked[VALUES + 1];                         /* by value: a client has asked this node to broadcast it */
    int delivered[VALUES + 1];                      /* by value: how often */
    bool lacks[VALUES + 1][LOCKSTEP_NODES_MAX + 1]; /* by value and node: it has not confirmed it */
    int retries;                                    /* counted only by a mistake */
};

static void broadcast(struct state *self, int value);

/* ---- given ---- */

static void deliver(struct state *self, int value)
{
    lockstep_note("delivers %d", value);
    lockstep_require(!self->delivered[value], "ONCE %d is delivered twice", value);
    self->delivered[value]++;
}

static void on_request(struct state *self, int request, int value)
{
    if (request == DELIVERED) {
        lockstep_answer(self->delivered[value]);
        return;
    }
    self->asked[value] = true;
    broadcast(self, value);
    lockstep_answer(value);
}

static void print(const struct state *self)
{
    lockstep_print("delivered=");
    for (int value = 1; value <= VALUES; value++)
        lockstep_print("%c", self->delivered[value] ? '0' + value : '-');
}

static void check_end(const struct state *const node[])
{
    for (int value = 1; value <= VALUES; value++)
        for (int a = 1; a <= lockstep_nodes(); a++)
            for (int b = 1; b <= lockstep_nodes(); b++)
                if (node[a] != NULL && node[b] != NULL && (node[a]->asked[value] || node[a]->delivered[value]))
                    lockstep_require(node[b]->delivered[value], "ALL node %d has %d, but node %d never delivers it", a,
                                     value, b);
}

/* ---- the solution ---- */

enum {
    DELIVERED_AGAIN,
    NOT_RELAYED,
    RELAYED_ONCE,
    NEVER_SILENT,
    ACKED_ONCE,
    NOT_RESENT,
    GIVES_UP,
    ACK_OF_ALL,
    ONE_ACK_SUFFICES,
    ANY_ACK_STOPS_TIMER
};

static void send_lacking(struct state *self, int value)
{
    for (int node = 1; node <= lockstep_nodes(); node++) {
        if (!self->lacks[value][node])
            continue;
        lockstep_send(node, DATA, .value = value);
        lockstep_set_timer(RETRY, 200);
    }
}

static void broadcast(struct state *self, int value)
{
    if (self->delivered[value] && !lockstep_broken(DELIVERED_AGAIN))
        return;
    deliver(self, value);
    if (!self->asked[value] && lockstep_broken(NOT_RELAYED))
        return;
    for (int node = 1; node <= lockstep_nodes(); node++)
        self->lacks[value][node] = node != lockstep_self();
    send_lacking(self, value);
    for (int node = 1; node <= lockstep_nodes() && !self->asked[value] && lockstep_broken(RELAYED_ONCE); node++)
        self->lacks[value][node] = false;
}

static void on_message(struct state *self, int from, const struct message *message)
{
    if (message->type == ACK) {
        self->lacks[message->value][from] = lockstep_broken(NEVER_SILENT);
        for (int value = 1; value <= VALUES && lockstep_broken(ACK_OF_ALL); value++)
            self->lacks[value][from] = false;
        for (int node = 1; node <= lockstep_nodes() && lockstep_broken(ONE_ACK_SUFFICES); node++)
            self->lacks[message->value][node] = false;
        if (lockstep_broken(ANY_ACK_STOPS_TIMER))
            lockstep_cancel_timer(RETRY);
        return;
    }
    if (!self->delivered[message->value] || !lockstep_broken(ACKED_ONCE))
        lockstep_send(from, ACK, .value = message->value);
    broadcast(self, message->value);
}

static void on_timer(struct state *self, int timer)
{
    if (lockstep_broken(NOT_RESENT) || (lockstep_broken(GIVES_UP) && ++self->retries > 10))
        return;
    for (int value = 1; value <= VALUES; value++)
        send_lacking(self, value);
}

const struct lockstep_protocol protocol = {
    .state_size = sizeof(struct state),
    .messages = {[DATA] = "DATA value", [ACK] = "ACK value"},
    .requests = {[BROADCAST] = "BROADCAST value", [DELIVERED] = "DELIVERED value"},
    .timers = {[RETRY] = "retry"},
    .rules = {"delivered-again", "not-relayed", "relayed-once", "never-silent", "acked-once", "not-resent", "gives-up",
              "ack-of-all", "one-ack-suffices", "any-ack-stops-timer"},
    .faults = "loss,duplicate,reorder,partition,omission",
    .dead = 1,
    .falls_silent = true,
    .on_message = on_message,
    .on_timer = on_timer,
    .on_request = on_request,
    .print = print,
    .check_end = check_end,
};
