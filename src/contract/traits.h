/* What a protocol needs from the node that hosts it, and what the node may rely on.
 *
 * The node decides by these fields. It never looks at `protocol.order`, which describes the order of deliveries to
 * people: atomic multicast delivers in a total order too, but has no log, no leader and no use for sessions. A
 * protocol that declares no traits is handed each request at once, and whatever it delivers is executed. */
#ifndef LOCKSTEP_CONTRACT_TRAITS_H
#define LOCKSTEP_CONTRACT_TRAITS_H

#include <stdbool.h>
#include <stdint.h>

/* Who makes sure that a request which is handed in several times executes once. */
enum sessions_keeper {
    SESSIONS_BY_PROTOCOL,
    SESSIONS_BY_NODE, /* the node passes each delivery through its session table, which needs `one_log` */
};

/* How a read gets its answer. */
enum reads_manner {
    READS_BY_NUMBER,  /* the protocol says when the read is safe, and the node executes it on the service */
    READS_WITH_BYTES, /* the protocol keeps the data itself, so it looks at the command and answers it */
};

struct traits {
    /* All members execute one sequence of commands from its beginning, so an index means the same state everywhere.
     * The node then uses that log itself, for example to agree on a level, and gateways can compare answers. */
    bool one_log;
    /* Requests wait until a VIEW names the member that takes them. */
    bool needs_leader;
    enum sessions_keeper sessions;
    enum reads_manner reads;
    /* How many of `members` must take part in each decision when k faults are to be masked. NULL if the protocol has
     * no such number: it needs all members, or one, or members count differently. */
    uint32_t (*quorum)(uint32_t members, uint32_t k);
};

/* The traits of a protocol that replicates a log. */
#define TRAITS_OF_LOG(quorum_function)                                                                                 \
    {                                                                                                                  \
        .one_log = true, .needs_leader = true, .sessions = SESSIONS_BY_NODE, .quorum = (quorum_function)               \
    }

/* Any two such quorums share a member. */
uint32_t quorum_majority(uint32_t members, uint32_t k);
/* Any two such quorums share k+1 members, so at least one that is correct. */
uint32_t quorum_byzantine(uint32_t members, uint32_t k);

#endif
