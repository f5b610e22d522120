/* The simulator's client of a front beside RESP. NAME_client.c defines NAME_front_client for each front in
 * host/fronts/front_list.h. It is the only file outside that front's folder that may include its headers. */
#ifndef LOCKSTEP_LAB_WORLD_CLIENTS_FRONT_CLIENT_H
#define LOCKSTEP_LAB_WORLD_CLIENTS_FRONT_CLIENT_H

#include "base/buffer.h"

/* One request in words, as a scenario writes it. It has a connection or a datagram to itself. */
struct front_request {
    const struct span *words;
    uint32_t word_count;
    bool datagram;
    uint64_t number;           /* differs between the requests of one client */
    const char *const *values; /* of the front's options */
};

struct front_client {
    /* Options that are different in the simulator unless a run sets them, as in world_options.fronts; may be NULL. */
    const char *options;
    /* Appends what the client sends. False: the words are no request of this protocol. */
    bool (*encode)(const struct front_request *request, struct buffer *out);
    /* Looks at all that the client has received. If the answer is whole, appends it as one RESP3 value and returns
     * true. An answer that breaks the protocol becomes the error MALFORMED. */
    bool (*decode)(const struct front_request *request, struct span bytes, struct buffer *value);
};

#endif
