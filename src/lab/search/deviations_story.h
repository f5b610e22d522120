/* The run that deviations.h deviates from: the last node takes the place of node 1, which leads. */
#ifndef LOCKSTEP_LAB_SEARCH_DEVIATIONS_STORY_H
#define LOCKSTEP_LAB_SEARCH_DEVIATIONS_STORY_H

#include "host/world/world_moments.h"

enum { STORY_NODES_MAX = 6 };

struct story {
    struct world_moments moments; /* hears those from the plan until node 1 has left */
    uint32_t nodes;               /* without the gateway, whose id is the next */
    uint32_t dead;                /* a node that never comes back, or 0 */
    struct world *world;
    enum { STORY_BEFORE, STORY_CHANGING, STORY_AFTER } part;
    uint32_t stages[STORY_NODES_MAX];  /* of the change, that each node has seen */
    uint64_t plan_index, filled_index; /* the second: the most that the new node has executed */
    uint32_t asking, served;           /* afterwards: bits of clients */
};

/* Makes a world of that protocol tell it. The story has its `moments` and `nodes`, and is borrowed for the run. */
void story_options(struct story *story, const struct protocol *protocol, struct world_options *out);
/* Some node has seen the new one filled, and none knows the successor. */
bool story_is_stopping(const struct story *story);

#endif
