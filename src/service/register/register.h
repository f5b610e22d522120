/* The service of groups whose protocol keeps the data itself and answers GET and SET (READS_WITH_BYTES in
 * contract/traits.h). It has no state. It tells the front and the simulator that each key of the group is a register,
 * which can be read and overwritten and nothing else. */
#ifndef LOCKSTEP_SERVICE_REGISTER_REGISTER_H
#define LOCKSTEP_SERVICE_REGISTER_REGISTER_H

#include "contract/service.h"

extern const struct service register_service;
/* The same with the further commands of the lessons on replication (lessons/replica/copies/), whose registers are not
 * linearizable. */
extern const struct service copies_service;

#endif
