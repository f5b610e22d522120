/* What the dashboard and `top` show of a cluster. */
#ifndef LOCKSTEP_CLI_WATCH_OVERVIEW_H
#define LOCKSTEP_CLI_WATCH_OVERVIEW_H

#include "admin/figures.h"

/* From a survey: {cluster, findings, members, groups, links, doubts, slow}. All but the first are arrays of flat
 * objects, in which what is not known is missing. */
json_t *overview_of(const json_t *nodes);

#endif
