/* What the standby sites of a cluster lack, from the figures of its nodes (survey.h). */
#ifndef LOCKSTEP_CLI_WATCH_SITE_LACKS_H
#define LOCKSTEP_CLI_WATCH_SITE_LACKS_H

#include <stdio.h>

#include "admin/figures.h"

/* A new array with a {name, lag_ms} for each shard of which no answering replica of that site has a current copy.
 * `lag_ms` is that of the best copy, and is left out if none has ever caught up. NULL: the node is no replica of all
 * groups at a named site. */
json_t *site_lacks_of(const json_t *nodes, const json_t *replica);
/* A line for each such shard and site. */
void site_lacks_print(FILE *out, const json_t *nodes);

#endif
