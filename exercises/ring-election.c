/* Exercise 1: elect a leader on a ring (Chang and Roberts).
 *
 * The nodes form a ring, and each may send only to its successor. Each draws a rank in on_start, which the others do
 * not know. A client may ask any node to ELECT, also several nodes at once. Then every node must learn() the number of
 * the node with the highest rank.
 *
 * ELECTION carries the rank of a candidate, and ELECTED the number of the winner. On a ring of n nodes, an election may
 * take n ELECTED messages. It may take 2n - 1 ELECTION messages if one node begins, and n(n + 1) / 2 if several do.
 * After that the ring is silent. Messages can be slow, but none is lost or overtaken, and no node crashes.
 *
 * Fill in the TODOs. You are judged by your answers and messages, so keep their names and meanings. Then try
 *
 *     lockstep run ring-election.lua --diagram ring.svg
 *     lockstep sim ring-election.c
 *     lockstep explore ring-election.c --nodes 4 --requests 4 --progress */
#include <lockstep_protocol.h>

enum { ELECTION, ELECTED }; /* messages */
enum { ELECT };             /* requests */

LOCKSTEP_MESSAGE(rank, leader);

struct state {
    int rank;
    int leader;      /* 0: not known yet */
    int received[2]; /* by type of message; for the checks */
    /* TODO: what else must a node remember? */
};

static void on_message(struct state *self, int from, const struct message *message);

/* ---- given ---- */

static int successor(void)
{
    return lockstep_self() % lockstep_nodes() + 1;
}

static void learn(struct state *self, int leader)
{
    self->leader = leader;
    lockstep_decide(0, leader);
    lockstep_answer(leader);
}

static void on_start(struct state *self)
{
    self->rank = lockstep_random(50) * LOCKSTEP_NODES_MAX + lockstep_self(); /* no two are equal */
}

static void receive(struct state *self, int from, const struct message *message)
{
    lockstep_require(from % lockstep_nodes() + 1 == lockstep_self(), "RING node %d sends to another than its successor",
                     from);
    self->received[message->type]++;
    lockstep_require(self->received[ELECTED] <= 1, "COST a node hears twice who has won");
    on_message(self, from, message);
}

static void print(const struct state *self)
{
    lockstep_print("rank=%d leader=%d", self->rank, self->leader);
}

static void check(const struct state *const node[])
{
    int elections = 0, most = lockstep_nodes() * (lockstep_nodes() + 1) / 2;
    for (int a = 1; a <= lockstep_nodes(); a++)
        elections += node[a] != NULL ? node[a]->received[ELECTION] : 0;
    lockstep_require(elections <= most, "COST there are more than %d ELECTION messages", most);
    for (int a = 1; a <= lockstep_nodes(); a++)
        for (int b = 1; b <= lockstep_nodes(); b++)
            if (node[a] != NULL && node[b] != NULL && node[a]->leader == a)
                lockstep_require(node[a]->rank >= node[b]->rank, "HIGHEST node %d leads, but %d has a higher rank", a,
                                 b);
}

static void check_end(const struct state *const node[])
{
    for (int a = 2; a <= lockstep_nodes(); a++)
        if (node[1] != NULL && node[a] != NULL)
            lockstep_require(node[a]->leader == node[1]->leader, "ALL only one of the nodes 1 and %d knows the leader",
                             a);
}

/* ---- yours ---- */

static void on_request(struct state *self, int request, int value)
{
    /* TODO: answer if the leader is known. Otherwise see to it that there is an election. */
}

static void on_message(struct state *self, int from, const struct message *message)
{
    /* TODO: for example, lockstep_send(successor(), ELECTION, .rank = message->rank) passes a candidate on. */
}

const struct lockstep_protocol protocol = {
    .state_size = sizeof(struct state),
    .messages = {[ELECTION] = "ELECTION rank", [ELECTED] = "ELECTED leader"},
    .requests = {[ELECT] = "ELECT"},
    .faults = "pause,slow",
    .on_start = on_start,
    .on_message = receive,
    .on_request = on_request,
    .print = print,
    .check = check,
    .check_end = check_end,
};
