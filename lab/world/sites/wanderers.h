/* Clients at all four consistency levels. They wander from node to node, and take their session tokens along. What they
 * do is recorded in key_acts.h, which also says what must hold. */
#ifndef LOCKSTEP_HOST_WORLD_SITES_WANDERERS_H
#define LOCKSTEP_HOST_WORLD_SITES_WANDERERS_H

#include "lab/world/sites/key_acts.h"

enum { WANDERERS_NODES_MAX = 8 };

struct wanderers_plot {
    uint32_t first_line, line_count; /* of each site that are theirs; at most SITE_LINES */
    uint32_t think_ms;               /* the longest wait between two pipelines */
};

/* Of all runs. `local` counts the reads that were answered at once. */
extern struct wanderers_seen {
    uint64_t reads[CONSISTENCY_EVENTUAL + 1], local[CONSISTENCY_EVENTUAL + 1], at_replicas, tokens;
} wanderers_seen;

void wanderers_begin(struct wanderers_plot plot);
const char *wanderers_key(uint32_t key);
void wanderers_serve(struct world *world, struct line *line);
/* In each moment. It frees those whose node is down. */
void wanderers_attend(const struct world *world);
/* In each moment once all has healed. The writes end, and all lines read all keys until they agree. False: the sentence
 * of `why` says why not. */
bool wanderers_have_converged(const struct world *world, struct world_result *why);

#endif
