/* Handing in a command that may have to wait for a transaction (TX_AWAIT, service/kv/tx/tx_words.h). The group holds it
 * where it can; where not, it is deferred, and handed in again after a rest. */
#ifndef LOCKSTEP_ACCESS_AWAIT_H
#define LOCKSTEP_ACCESS_AWAIT_H

#include "contract/service.h"
#include "node/node.h"

struct access;

struct patience {
    int64_t since_ns, until_ns; /* both 0: it has not begun */
    int64_t again_ns;           /* not before */
    uint64_t tie;               /* under which the group may hold it; 0: none of its own */
};

enum { AWAIT_EXTRA_SIZE = 28 + NODE_TIED_EXTRA_SIZE };

struct patience await_begin(const struct access *access, int64_t timeout_ns);
/* What is left of it. */
uint32_t await_left_ms(const struct access *access, const struct patience *patience);
/* The group's window has room. `tie` is a connection's, if the command may go on waiting for a key; else 0. NULL, or
 * the error. */
const char *await_hand_in(struct access *access, uint32_t group, struct span command, struct patience *patience,
                          uint64_t tie, uint64_t cookie);
/* With each answer. */
void await_answered(struct access *access, struct patience *patience);

static inline bool await_is_deferred(struct span value)
{
    return value.size > 0 && value.data[0] == SERVICE_DEFERRED[0];
}

/* A shard has refused the command (shard_is_refusal). Follows the pointer in the refusal, and returns NULL if the
 * command may be routed anew, or the error for one that has waited too long. */
const char *await_refused(struct access *access, struct span refusal, const struct patience *patience);

/* The size of the answer, if that is why its command was deferred (service/kv/limits/kv_room.h); else 0. */
uint64_t await_room_needed(struct span value);

#endif
