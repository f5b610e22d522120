/* Several who watch one run: they are told everything, in this order; the first broken property counts. */
#ifndef LOCKSTEP_LAB_WATCH_LIST_H
#define LOCKSTEP_LAB_WATCH_LIST_H

#include "lab/world/world.h"

enum { WATCH_LIST_MAX = 5 };

/* All zeros is an empty one. */
struct watch_list {
    struct world_watch watches[WATCH_LIST_MAX];
    uint32_t count;
    /* Those that want to hear of steps, and of messages; each list ends with NULL. */
    const struct world_watch *of_steps[WATCH_LIST_MAX + 1], *of_messages[WATCH_LIST_MAX + 1];
};

void watch_list_add(struct watch_list *list, struct world_watch watch);
/* The watch that tells them all; the list must outlive it. Call it again after clearing one of the watches. */
struct world_watch watch_list_all(struct watch_list *list);

#endif
