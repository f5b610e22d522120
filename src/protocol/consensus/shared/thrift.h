/* Thrifty replication: a busy leader sends each entry at once only to the followers that a majority needs. The others
 * are *deferred*: they get several entries in one message, at most tuning.thrift_ns later. A message and its sync cost
 * nearly the same however many small entries they carry, so that saves work at both ends.
 *
 * Time is divided into *periods* of that length. The first entries of a period go to all followers. Once the leader and
 * enough followers for a majority have stored those entries, the remaining followers are deferred. Until then the last
 * period's choice holds, if it made one. So the fastest followers are chosen anew in each period, and one that fails
 * holds up commits for a period at a time. Nobody is deferred if entries are rare, if the leader's disk is much slower
 * than the others, or if a commit takes longer than a period.
 *
 * Followers also need the commit mark, since subscribers and blocked clients there wait for entries of other nodes. A
 * quiet leader announces each commit at once. A busy one leaves that to its next entries, or to the end of the period.
 *
 * A follower is *urgent* while its clients have recently used the leader. It is then not deferred.
 *
 * To the protocol all this only changes when messages are sent, so its safety does not depend on anything here. With a
 * period of 0 nobody is deferred, and commits wait for the next entries or heartbeat, as in the papers. The model
 * checker and the lessons run that way, so none of this state is in a member's canonical form. */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_THRIFT_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_THRIFT_H

#include "contract/effect.h"
#include "protocol/consensus/shared/own_disk.h"

enum {
    THRIFT_TIMER = 4,             /* in slot 0. Its timeout needs no handler, since a TURN follows it */
    THRIFT_USUAL_NS = 4000000,    /* the period of a server */
    THRIFT_BYTES_MAX = 48 << 10,  /* withheld in a period; a larger message would save little, and travel in pieces */
    THRIFT_URGENT_HEARTBEATS = 2, /* for which a follower stays urgent */
};

struct peer;
struct peers;

struct thrift {
    const struct own_disk *disk; /* the protocol sets these two */
    int64_t period_ns;
    int64_t sent_ns;    /* when new entries were last sent */
    uint64_t sent_mark; /* the last of them */
    struct thrift_period {
        int64_t ends_ns;      /* 0: no period is under way */
        uint64_t mark;        /* of the entries that went to all */
        uint64_t position;    /* of their records on the leader's disk */
        uint64_t next;        /* the entry after them; a follower that has not come so far is catching up */
        uint64_t bytes;       /* of its entries */
        int64_t decide_by_ns; /* 0 until a majority has the first entries */
        bool is_decided;      /* it has chosen who is deferred */
        bool is_busy;         /* entries follow each other closely, and the timer is armed */
    } period;
};

/* Decides who is deferred in this TURN. `has_news`: there are entries that no follower has been sent yet. */
void thrift_turn(struct peers *peers, int64_t now_ns, bool has_news, struct effects *out);

/* New entries of that size, up to that mark, have been sent to some followers. */
void thrift_sent(struct peers *peers, int64_t now_ns, uint64_t mark, uint64_t bytes, struct effects *out);

/* After this TURN's entries have been sent: notes the followers that are to be told the commit mark now. */
void thrift_announce(struct peers *peers, uint64_t commit);

/* Makes this follower urgent, or all of them. */
void thrift_urge(struct peer *peer);
void thrift_urge_all(struct peers *peers);

/* Ends the period. True: a follower was deferred, and gets its entries in the next TURN. */
bool thrift_end(struct peers *peers);

#endif
