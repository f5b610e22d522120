/* The runs that deviations.h deviates from. A *plot* says what clients and operator do in a calm world, and what must
 * come of it; a *story* is one run of it. Each node has one client.
 *
 *     story.c              what all plots share
 *     story_succession.c   the last node takes the place of node 1, which leads
 *     story_transaction.c  one transaction over two groups
 *     story_lock.c         two clients take turns at a lock
 *     story_split.c        a shard is split under writes, or split and merged again */
#ifndef LOCKSTEP_LAB_SEARCH_STORY_H
#define LOCKSTEP_LAB_SEARCH_STORY_H

#include "lab/world/world_moments.h"

enum { STORY_NODES_MAX = 6, STORY_LOOK_MS = 50 };

struct story {
    const struct plot *plot;
    uint32_t rule; /* of the plot, that is broken; 0: none */
    const struct protocol *protocol;
    const char *settings;         /* of the protocol; may be NULL */
    uint32_t nodes;               /* without the gateway, whose id is the next */
    struct world_moments moments; /* hears those of the middle part */

    struct world *world;
    enum { STORY_BEFORE, STORY_MIDDLE, STORY_AFTER } part;
    bool stopping; /* of a succession: some node has seen the new one filled, and none the successor */
    uint32_t dead; /* a node that never comes back, or 0 */
    uint32_t asking, probed, served; /* bits by id: its client awaits an answer; story_serves_all */
};

struct plot_rule {
    const char *name;
    uint32_t rule;
};

struct plot {
    const char *name;
    const char *about;
    size_t size;                    /* of its story, which begins with a struct story, and with zeros behind that */
    uint32_t spare_nodes, gateways; /* beside the founders */
    const struct plot_rule *rules;  /* NULL, or up to one without a name */
    /* At each multiple of STORY_LOOK_MS by story_now_ms. NULL ends the run; else what is missing, as a sentence behind
     * its tag. */
    const char *(*look)(struct story *story, uint64_t ms);

    /* These may be NULL. */
    void (*equip)(const struct story *story, struct world_options *options);
    void (*rests)(struct story *story, uint32_t id); /* before each moment of that node */
    /* The last request of that node's client has ended. Nothing may be asked here, */
    void (*answered)(struct story *story, uint32_t id, const struct world_answer *answer);
    void (*acts)(struct story *story); /* but in this, which follows at once if the answer was a value */
};

extern const struct plot succession_plot, transaction_plot, lock_plot, transfer_plot;

/* Makes a world tell it. The story has what stands before its `world`, and is borrowed for the run. */
void story_options(struct story *story, struct world_options *out);

/* ---- for plots ---- */

/* A story with leases begins later than its world, when the members may vote. */
uint64_t story_now_ms(const struct story *story);
/* Commands are separated by semicolons. */
__attribute__((format(printf, 3, 4))) void story_ask(struct story *story, uint32_t id, const char *format, ...);
/* Has each living node from `first` on answered that with a value? Asks those again that have not. */
bool story_serves_all(struct story *story, uint32_t first, const char *commands);
/* Have the living nodes from `first` on executed the same in that group? */
bool story_is_level(const struct story *story, uint32_t first, uint32_t group);

static inline bool story_is_asking(const struct story *story, uint32_t id)
{
    return (story->asking >> id & 1) != 0;
}

#endif
