/* The rules of node/ that the groups of lessons/group/footing.h do not miss. */
#ifndef LOCKSTEP_LAB_EXHIBIT_FOOTING_SPARES_H
#define LOCKSTEP_LAB_EXHIBIT_FOOTING_SPARES_H

#include "lab/exhibit/exhibit.h"

static const struct exhibit_spare footing_spares[] = {
    {"sessions-not-kept", "a request is taken once, by its own node"},
    {"log-not-cut", "it stores one small record now and then"},
    {"damaged-end-cut", "no disk is hurt in its runs"},
    {"past-unnoticed", "no disk is hurt in its runs"},
    {0},
};

#endif
