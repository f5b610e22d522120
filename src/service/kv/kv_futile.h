/* Writes that often change nothing: a pop from an empty queue, a member that is there already. Delivered as a read,
 * such a command has its usual answer if it is futile, and an error if not (front/resp/core/front_trial.h). */
#ifndef LOCKSTEP_SERVICE_KV_FUTILE_H
#define LOCKSTEP_SERVICE_KV_FUTILE_H

#include "service/commands.h"

static inline bool kv_may_be_futile(uint16_t op)
{
    return op >= OP_TYPES_FIRST &&
           (op == OP_LPOP || op == OP_RPOP || op == OP_LMOVE || op == OP_RPOPLPUSH || op == OP_SPOP ||
            op == OP_ZPOPMIN || op == OP_ZPOPMAX || op == OP_SADD || op == OP_ZADD);
}

/* True when it is certain that the command's function will change nothing. With false it may have answered an error. */
struct kv_call;
bool kv_is_futile(const struct kv_call *call);

#endif
