/* How much of its keys' values a command reads, as far as that follows from its arguments (kv_hold.h). */
#ifndef LOCKSTEP_SERVICE_KV_REACH_H
#define LOCKSTEP_SERVICE_KV_REACH_H

#include "service/kv/call/kv_call.h"

/* Before each command of a large group, also one inside another. False: the meter has stopped it. */
bool kv_reach_admits(struct kv_call *call);

#endif
