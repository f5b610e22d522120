/* How this node's wall clock stands against those of the nodes that it is connected to (time/clock_report.c).
 *
 * The bounds hold if no clock has been set since the round trips that they rest on, and if each clock either drifts by
 * at most CLOCK_DRIFT_PPB or has been measured to drift more. They say nothing about UTC. Nothing in the node relies on
 * them, and the node never sets a clock. */
#ifndef LOCKSTEP_NODE_NODE_CLOCKS_H
#define LOCKSTEP_NODE_NODE_CLOCKS_H

#include "node/node.h"

enum {
    CLOCK_DRIFT_PPB = 50000,
    CLOCK_TOLERANCE_MS = 1000, /* two clocks agree unless they surely differ by more */
};

/* The true value lies within `error` of `value`. */
struct clock_figure {
    int64_t value, error;
    bool known;
};

/* Another node's clock, less this one's. */
struct clock_reading {
    struct clock_figure offset_ns;
    struct clock_figure drift_ppb; /* the mean since the start of drift_age_ns */
    bool drifts;                   /* it is surely more than two sound clocks can, and the error allows for that */
    int64_t offset_age_ns, drift_age_ns; /* of the oldest request that each rests on */
};

/* The truechimers are the clocks, including this node's, that agree with a majority. */
struct clock_report {
    uint32_t compared, truechimers; /* if there are no truechimers, or no other clocks, no figure is known */
    bool falseticker;               /* there are truechimers, and this clock is not one */
    struct clock_figure offset_ns;  /* this clock less the median of the truechimers */
    struct clock_figure drift_ppb;  /* the same of their rates */
    int64_t bound_ns;               /* no truechimer is further from this clock; known with offset_ns */
    int64_t low_ns, high_ns;        /* for node_clock_is_false */
};

struct clock_report node_clock_report(const struct node *node);
/* The same, and what it rests on. Both arrays need NTP_CLOCKS_MAX entries, and get `compared`: first this node, and
 * then those whose offset is known. */
struct clock_report node_clock_report_in_full(const struct node *node, uint32_t *ids, struct clock_reading *readings);
struct clock_reading node_clock_reading(const struct node *node, uint32_t id);
/* Is that clock a falseticker? Both must be of the same turn. */
bool node_clock_is_false(const struct clock_report *report, const struct clock_reading *reading);

#endif
