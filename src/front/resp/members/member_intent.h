/* MEMBER.INTEND: a note of the `lockstep member` command that is in progress.
 *
 * That command changes one group after another. If it is interrupted between two groups, no group has a pending
 * reconfiguration, and the members could as well have been chosen on purpose. So the command leaves this note at every
 * node, and takes it away when it is done. `lockstep doctor` reads the notes in LOCKSTEP STATUS, and a rival command
 * reads them in MEMBER.LIST. They have no effect on the node.
 *
 * The notes are stored among the goals in `default` (node/node_balance.h), each under the
 * lowest id that it names. So they outlast restarts, and commands for different nodes do not displace each other's.
 * At a gateway the front keeps the latest note in memory.
 *
 *     stored note = u64 number of the cluster, u8 verb, u8 k or 255, u32 each node */
#ifndef LOCKSTEP_FRONT_MEMBERS_MEMBER_INTENT_H
#define LOCKSTEP_FRONT_MEMBERS_MEMBER_INTENT_H

#include "node/roster.h"

struct member_intent {
    const char *verb; /* "add", "remove" or "replace"; NULL if no command is in progress */
    uint32_t nodes[2 * ROSTER_MEMBERS_MAX], count;
    bool has_k;
    uint32_t k;
};

#endif
