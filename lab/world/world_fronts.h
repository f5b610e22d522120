/* Fronts beside RESP in the simulator (access/front_kind.h), and how clients ask them.
 *
 * A request whose first word is NAME/tcp or NAME/udp goes to the front of that name, on a new connection or in one
 * datagram. The front's own client encodes the other words and turns the answer into a RESP value, so the rest of the
 * simulator treats it like any other request. */
#ifndef LOCKSTEP_HOST_WORLD_FRONTS_H
#define LOCKSTEP_HOST_WORLD_FRONTS_H

#include "lab/world/world_state.h"

/* Reads world_options.fronts, which world_fronts_fit has passed. */
void fronts_begin(struct world *world);
/* After the RESP fronts of the process have been made. */
void fronts_boot(struct process *process);

/* Takes a first word such as dns/udp off the words, and fills in `out` but for its text. False: there is none. */
bool exchange_begin(const struct world *world, struct words *words, struct exchange *out);
/* Appends what the client sends. False: the front's client does not take the text. */
bool exchange_encode(const struct world *world, const struct exchange *exchange, struct buffer *out);
/* If `in` holds the whole answer, replaces it with that answer as a RESP value and returns true. */
bool exchange_decode(struct world *world, const struct exchange *exchange, struct buffer *in);
/* Is that the front with which the workload's clients have a conversation? */
bool exchange_converses(const struct world *world, const struct exchange *exchange);

#endif
