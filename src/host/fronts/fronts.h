/* The kinds of front that this build has (front_list.h), and what the real and the simulated host do alike with them.
 *
 * Every node runs the first kind, RESP. The host makes that one itself, since it reports on the host and changes its
 * settings, and since it keeps the copy of the users that the others read. */
#ifndef LOCKSTEP_HOST_FRONTS_FRONTS_H
#define LOCKSTEP_HOST_FRONTS_FRONTS_H

#include "access/front_kind.h"

enum { FRONT_KINDS_MAX = 8 };

/* By its place in the list; NULL behind the last. */
const struct front_kind *front_kind_at(uint32_t place);
uint32_t front_kind_option_count(const struct front_kind *kind);
/* The door of the node for a kind other than the first, for which 0 and 1 are kept. */
static inline uint32_t front_kind_door(uint32_t place)
{
    return place + 1;
}

/* For the options of the first kind. */
const struct route_broker *fronts_route_broker(void);

/* A front that runs. */
struct open_front {
    const struct front_kind *kind;
    void *state;
};

/* After node_turn. Returns true if any of them has handed something to the node. */
bool fronts_turn(const struct open_front *fronts, uint32_t count, int64_t now_ns, int64_t wall_ns);
/* The earliest time at which the node or one of them needs a turn. */
int64_t fronts_next_ns(const struct open_front *fronts, uint32_t count, const struct node *node);

#endif
