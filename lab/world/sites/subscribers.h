/* Publishers and subscribers. At each node one client publishes fresh numbers, in turn to a safe topic in total order,
 * to one in FIFO order, and perhaps to a channel of the log. One subscriber listens to each.
 *
 *     MESSAGE  until it is closed, a subscriber of the safe topic or of the log hears the same sequence as all others,
 *              without a gap
 *     FIFO     a subscriber hears the messages of one publisher once, and in their order. One that was not acknowledged
 *              may come later if it went through the log, or through the voter that relays for a follower
 *     REFUSED  nobody hears a message that was refused */
#ifndef LOCKSTEP_HOST_WORLD_SITES_SUBSCRIBERS_H
#define LOCKSTEP_HOST_WORLD_SITES_SUBSCRIBERS_H

#include "lab/world/sites/sites.h"

enum subscriber_role { PUBLISHES, HEARS_SAFE, HEARS_FIFO, HEARS_LOG, SUBSCRIBER_ROLES };

struct subscribers_plot {
    bool uses_log;
    uint32_t one_in; /* of its moments a publisher publishes */
    /* NULL, or hears each view that is pushed to a subscriber of a topic. */
    void (*hear_view)(struct world *world, const struct line *line, const char *text);
    /* NULL, or hears that a connection which had subscribed was closed. */
    void (*hear_close)(struct world *world, const struct line *line);
};

extern struct subscribers_state {
    struct subscribers_plot plot;
    bool publishers_rest;               /* a run may set this */
    uint32_t heard[SUBSCRIBER_ROLES];   /* messages */
    place_set served[SUBSCRIBER_ROLES]; /* where a message was heard after the world had healed */
} subscribers;

void subscribers_begin(struct subscribers_plot plot);
/* A line keeps its role for the whole run. */
void subscribers_serve(struct world *world, struct line *line, enum subscriber_role role);

#endif
