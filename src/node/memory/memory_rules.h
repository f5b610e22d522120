/* The rules of the node's part `memory` that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_NODE_MEMORY_MEMORY_RULES_H
#define LOCKSTEP_NODE_MEMORY_MEMORY_RULES_H

#include "contract/rules.h"

/* A command takes whatever memory it asks for. */
#define SAFEGUARD_MEMORY_BOUND "memory:data-unbounded"
/* A node grants all of its memory to each of its groups. */
#define SAFEGUARD_MEMORY_SHARED "memory:granted-twice"
/* Clients' input and output take any amount of memory. */
#define SAFEGUARD_CLIENT_RESERVE "answers:no-reserve"
/* A read replica that is over its maxmemory makes all nodes evict. */
#define REPLICA_EVICTS "replica:evicts"
/* Keys, the name service or the broker may take all memory for data, and leave the others none. */
#define SAFEGUARD_MEMORY_RESERVES "memory:services-starve"

#define MEMORY_RULES                                                                                                   \
    SAFEGUARD_MEMORY_BOUND, SAFEGUARD_MEMORY_SHARED, SAFEGUARD_CLIENT_RESERVE, REPLICA_EVICTS, SAFEGUARD_MEMORY_RESERVES

#endif
