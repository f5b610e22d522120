/* The node's clock against the others' (node/node_clocks.h), for LOCKSTEP STATUS and LOCKSTEP CLOCK. */
#ifndef LOCKSTEP_FRONT_FRONT_CLOCK_H
#define LOCKSTEP_FRONT_FRONT_CLOCK_H

#include "front/resp/core/front_internal.h"
#include "node/node_clocks.h"

/* The wall clock now. Input arrives between turns, when front->wall_ns is as old as the last one. */
int64_t front_wall_ns(const struct front *front);

/* Each appends a comma and the JSON member "clock": that of the node, and that of one of its peers. */
void front_print_clock(const struct clock_report *report, struct buffer *out);
void front_print_peer_clock(const struct front *front, const struct clock_report *report, uint32_t peer,
                            struct buffer *out);

front_plain front_lockstep_clock;

#endif
