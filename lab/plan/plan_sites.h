/* Choosing K of N sites for replicas (REP-6), after Qiu, Padmanabhan and Voelker, "On the placement of Web server
 * replicas", INFOCOM 2001.
 *
 * Each client uses the nearest chosen site. The cost of a choice is the sum of each client's demand times that
 * distance. Finding the cheapest choice is NP-hard, so the greedy rule adds one site at a time: the one that lowers the
 * cost most. Of equal choices, both functions take the one whose sites come first in the table (PLC-2). */
#ifndef LOCKSTEP_LAB_PLAN_PLAN_SITES_H
#define LOCKSTEP_LAB_PLAN_PLAN_SITES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/heap.h"

enum { PLAN_SITES_MAX = 500, PLAN_CLIENTS_MAX = 10000 };

struct plan_sites {
    uint32_t site_count, client_count;
    const double *demands;   /* one for each client */
    const double *distances; /* a row of site_count for each client */
};

struct plan_choice {
    uint32_t count, sites[PLAN_SITES_MAX];
    double costs[PLAN_SITES_MAX]; /* of the first site alone, of the first two, and so on; they never rise (PLC-1) */
};

/* `k` is from 1 to site_count. Both return 0 or ERROR_NO_MEMORY. */
int plan_sites_greedy(const struct plan_sites *table, uint32_t k, struct heap *heap, struct plan_choice *out);
/* Tries every choice, so ask plan_sites_are_few first. */
int plan_sites_optimum(const struct plan_sites *table, uint32_t k, struct heap *heap, struct plan_choice *out);
/* True if trying every choice takes no more than about a second. */
bool plan_sites_are_few(const struct plan_sites *table, uint32_t k);

#endif
