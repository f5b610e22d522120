/* For the hook `foresee` of a part that looks up the keys of commands at this node (part.h). */
#ifndef LOCKSTEP_FRONT_RESP_CORE_FRONT_FORESEE_H
#define LOCKSTEP_FRONT_RESP_CORE_FRONT_FORESEE_H

#include "base/bytes.h"

struct connection;
struct front;

void front_foresee_keys(struct connection *connection, struct span input);

/* For the host, which has read from many connections. While a part looks at the keys of all commands, it announces
 * their inputs before it hands them in. The array is overwritten. */
bool front_foresees_all(const struct front *front);
void front_foresee_inputs(const struct connection *first, struct span *inputs, uint32_t count);

#endif
