/* Exercise 2: broadcast reliably, although messages are lost and senders crash.
 *
 * A client asks a node to BROADCAST a value from 1 to 5. A value is its own identity: to broadcast it again, at any
 * node, changes nothing. With DELIVERED, a client asks how often the node has delivered a value. These must hold:
 *
 *   - If a node that stays up gets a value, from a client or another node, all nodes that stay up deliver it.
 *   - No node delivers a value twice, or one that nobody has broadcast.
 *   - When all nodes have all values, and messages get through, the nodes fall silent within two seconds.
 *
 * Messages can be lost, duplicated and reordered, and the network can be cut for any time. A node that crashes does not
 * come back. DATA carries a value, and ACK confirms it. Try again at least twice a second.
 *
 * Fill in the TODOs. You are judged by your answers and messages, so keep their names and meanings. Then try
 *
 *     lockstep run reliable-broadcast.lua --diagram broadcast.svg
 *     lockstep sim reliable-broadcast.c
 *     lockstep explore reliable-broadcast.c --requests 1 */
#include <lockstep_protocol.h>

enum { DATA, ACK };            /* messages */
enum { BROADCAST, DELIVERED }; /* requests */
enum { RETRY };                /* timers */
enum { VALUES = 5 };

LOCKSTEP_MESSAGE(value);

struct state {
    bool asked[VALUES + 1];    /* by value: a client has asked this node to broadcast it */
    int delivered[VALUES + 1]; /* by value: how often */
    /* TODO: what else must a node remember? */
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

/* ---- yours ---- */

static void broadcast(struct state *self, int value)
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
    .messages = {[DATA] = "DATA value", [ACK] = "ACK value"},
    .requests = {[BROADCAST] = "BROADCAST value", [DELIVERED] = "DELIVERED value"},
    .timers = {[RETRY] = "retry"},
    .faults = "loss,duplicate,reorder,partition,omission",
    .dead = 1,
    .falls_silent = true,
    .on_message = on_message,
    .on_timer = on_timer,
    .on_request = on_request,
    .print = print,
    .check_end = check_end,
};
