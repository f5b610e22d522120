/* What `lockstep shard repair` asks of a node (node/node_repair.h).
 *
 *     REPAIR.LOOK group                                     an array (enum repair_look)
 *     REPAIR.TAIL group index skipped                       a piece of the copy's tail; an empty one at its end
 *     REPAIR.BEGIN group after ticket node...               OK, whether the repair was recorded or not
 *     REPAIR.PUT group ticket tables offset checksum bytes  OK */
#ifndef LOCKSTEP_FRONT_RESP_REPAIR_FRONT_REPAIR_H
#define LOCKSTEP_FRONT_RESP_REPAIR_FRONT_REPAIR_H

#include "front/resp/core/front_internal.h"

enum front_outcome front_repair(struct front_call *call);

#endif
