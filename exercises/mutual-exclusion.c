/* Exercise 3: mutual exclusion without a coordinator (Ricart and Agrawala).
 *
 * A client asks a node to LOCK. The node then wants the critical section, and calls enter() when it may. After 10 ms it
 * leaves again, and the client gets its answer. These must hold:
 *
 *   - At most one node is inside at any time.
 *   - Every node that wants to enter does so in the end.
 *   - A node that has received another's REQUEST, and only then comes to want the lock, enters after that other node.
 *   - On n nodes, each entry takes n - 1 REQUEST and n - 1 REPLY messages.
 *
 * REQUEST carries the time of a Lamport clock. Messages can be slow and overtake each other, but none is lost or
 * duplicated, and no node crashes. There may be only one node.
 *
 * Fill in the TODOs. You are judged by your answers and messages, so keep their names and meanings. Then try
 *
 *     lockstep run mutual-exclusion.lua --diagram lock.svg
 *     lockstep sim mutual-exclusion.c
 *     lockstep explore mutual-exclusion.c --requests 3 --timers hold=any --progress */
#include <lockstep_protocol.h>

enum { REQUEST, REPLY }; /* messages */
enum { LOCK };           /* requests */
enum { HOLD };           /* timers */
enum { IDLE, WAITING, INSIDE };

LOCKSTEP_MESSAGE(time);

struct state {
    int phase;
    struct {
        int wishes, entries, replies;
        int requests[LOCKSTEP_NODES_MAX + 1]; /* by sender */
        int before[LOCKSTEP_NODES_MAX + 1];   /* the same, when this node began to wait */
    } counted;                                /* for the checks */
    /* TODO: what else must a node remember? */
};

static void want(struct state *self);
static void release(struct state *self);
static void on_message(struct state *self, int from, const struct message *message);

/* ---- given ---- */

static const char *const phases[] = {"IDLE", "WAITING", "INSIDE"};

static void move(struct state *self, int phase)
{
    lockstep_note("%s -> %s", phases[self->phase], phases[phase]);
    self->phase = phase;
}

static void on_request(struct state *self, int request, int value)
{
    self->counted.wishes++;
    for (int node = 1; node <= lockstep_nodes(); node++)
        self->counted.before[node] = node != lockstep_self() ? self->counted.requests[node] : 0;
    move(self, WAITING);
    want(self);
}

static void receive(struct state *self, int from, const struct message *message)
{
    if (from != lockstep_self())
        ++*(message->type == REQUEST ? &self->counted.requests[from] : &self->counted.replies);
    lockstep_require(self->counted.replies <= self->counted.wishes * (lockstep_nodes() - 1),
                     "COST a node gets more replies than it has asked for");
    on_message(self, from, message);
}

static void enter(struct state *self)
{
    lockstep_require(self->phase == WAITING, "UNASKED a node enters while it is %s", phases[self->phase]);
    self->counted.entries++;
    move(self, INSIDE);
    lockstep_set_timer(HOLD, 10);
}

static void on_timer(struct state *self, int timer)
{
    move(self, IDLE);
    release(self);
    lockstep_answer(1);
}

static void print(const struct state *self)
{
    lockstep_print("phase=%s", phases[self->phase]);
}

static void check_pair(const struct state *const node[], int a, int b)
{
    bool inside = node[a]->phase == INSIDE;
    lockstep_require(!inside || node[b]->phase != INSIDE, "EXCLUSION nodes %d and %d are both inside", a, b);
    lockstep_require(node[a]->counted.requests[b] <= node[b]->counted.wishes, "COST node %d asks node %d twice", b, a);
    lockstep_require(!inside || node[a]->counted.before[b] <= node[b]->counted.entries,
                     "ORDER node %d enters before node %d, whose REQUEST it had before it asked", a, b);
}

static void check(const struct state *const node[])
{
    for (int a = 1; a <= lockstep_nodes(); a++)
        for (int b = 1; b <= lockstep_nodes(); b++)
            if (a != b && node[a] != NULL && node[b] != NULL)
                check_pair(node, a, b);
}

/* ---- yours ---- */

/* The node has begun to wait. */
static void want(struct state *self)
{
    /* TODO */
}

/* The node has left the critical section. */
static void release(struct state *self)
{
    /* TODO */
}

static void on_message(struct state *self, int from, const struct message *message)
{
    /* TODO */
}

const struct lockstep_protocol protocol = {
    .state_size = sizeof(struct state),
    .messages = {[REQUEST] = "REQUEST time", [REPLY] = "REPLY"},
    .requests = {[LOCK] = "LOCK"},
    .timers = {[HOLD] = "hold"},
    .faults = "reorder,timing",
    .on_message = receive,
    .on_timer = on_timer,
    .on_request = on_request,
    .print = print,
    .check = check,
};
