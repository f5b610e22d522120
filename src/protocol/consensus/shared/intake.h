/* What clients ask for, from the own node and from other members: who takes it, hands it on, or refuses it. Reads go to
 * reads.h.
 *
 * The leader orders an update at once; a follower forwards it. Duplicates are not this module's matter: sessions filter
 * them when commands are delivered (Ongaro's thesis, 6.3). But it must know of them in one respect: REPLY_REFUSED
 * promises that a number will never execute. So a number that may lie in some log already, because it was handed in or
 * forwarded before, is never refused, and what was refused is never taken: messages may be doubled and late. Whatever
 * is dropped here, its node hands in again after a while, or when it learns who else orders.
 *
 * A refusal may be lost, or come after the bundle was forwarded again, and a blocking command is then repeated for
 * ever. So the leader says when it drops a bundle because of a refusal, and the follower sends its next repetition as
 * INSIST. That may be taken, since a follower ignores the refusal of whatever it has repeated.
 *
 * A leader whose window is full gives its own node's bundles back, and they come again in a moment. A forwarded one
 * would come again after an election timeout, and find the window as full. So each member may go a little beyond it.
 *
 * A session need not be a member's: a client of the group that is none of its nodes sends bundles to whichever member
 * it reaches. Such a bundle is ordered, forwarded, or given back to the own node, which keeps it a while (REPLY_AGAIN);
 * it is never refused, so the numbers of the own session and of the forwarding member stay as they are. A member that
 * does not lead drops what was forwarded to it: two members that take each other for the leader would send it to and
 * fro. */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_INTAKE_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_INTAKE_H

#include "protocol/consensus/shared/leader_messages.h"
#include "protocol/consensus/shared/peers.h"
#include "protocol/consensus/shared/reads.h"

enum { INTAKE_BEYOND_BYTES = 1 << 20 }; /* of one member, until a bundle of its finds room in the window again */

enum intake_load {
    INTAKE_HAS_ROOM,
    INTAKE_WINDOW_FULL, /* as many bytes wait for their commit as followers can be sent at a time */
    INTAKE_TABLE_FULL,  /* there is no place for one more entry */
};

/* What a protocol offers; `self` is its member. */
struct intake_order {
    const struct leader_wire *wire;
    enum intake_load (*load)(void *self); /* of a leader, at present */
    /* The leader orders a bundle of a session of the node `origin`. */
    void (*append)(void *self, const struct event *event, struct span bundle, uint32_t count, uint32_t origin,
                   struct effects *out);
    /* Members whose disks hold the command at `index`, as far as this member can know. */
    uint32_t (*count_stored)(void *self, uint64_t index);
};

struct intake {
    const struct intake_order *order;
    void *self;
    struct peers *peers;
    struct reads *reads;
    /* own numbers handed in: the highest taken, and the highest taken more than once */
    uint64_t incarnation, last, repeated_last;
    uint64_t dropped_last; /* a leader has said that it drops FORWARD up to this number */
};

/* The member's part at present. */
struct intake_role {
    bool leads;
    uint32_t leader; /* node that orders, the own one if `leads`; 0: nobody is known to */
    uint32_t full_node; /* whose disk keeps a leader's group, or this follower, from storing anything more; 0: none */
    bool waits;         /* this leader takes nothing now: soon it has room, or another one leads */
};

/* REQUEST_UPDATE (of any session), REQUEST_READ, REQUEST_COUNT. */
void intake_on_request(struct intake *intake, struct intake_role role, const struct event *event, struct effects *out);

/* A message of struct leader_wire, from a member. NULL, or why it was rejected. */
const char *intake_on_message(struct intake *intake, struct intake_role role, const struct event *event,
                              struct effects *out);

void intake_canonical(const struct intake *intake, struct canon *out);

/* How many bytes a leader may have in entries that are not committed. No checkpoint can drop those, so they are no more
 * than the log between two checkpoints. */
uint64_t intake_window_bytes(const struct intake *intake, const struct tuning *tuning);

#endif
