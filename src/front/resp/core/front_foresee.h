/* For the hook `foresee` of a part that looks up the keys of commands at this node (part.h). */
#ifndef LOCKSTEP_FRONT_RESP_CORE_FRONT_FORESEE_H
#define LOCKSTEP_FRONT_RESP_CORE_FRONT_FORESEE_H

#include "base/bytes.h"

struct connection;

void front_foresee_keys(struct connection *connection, struct span input);

#endif
