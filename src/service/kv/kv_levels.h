/* The levels (contract/level.h) of some rules of the key-value service. */
#ifndef LOCKSTEP_SERVICE_KV_KV_LEVELS_H
#define LOCKSTEP_SERVICE_KV_KV_LEVELS_H

enum {
    LEVEL_WAITERS_ROOM = 11,       /* a blocked client gets any reply within its limit */
    LEVEL_SUBSCRIPTIONS_GROW = 11, /* a subscription does not wait for a grant of memory */
    LEVEL_SCRIPT_ADDRESSES = 11,   /* a script from a gateway carries its client's address */
};

#endif
