/* Reads the figures of a node (figures.h) as one of its clients, for cluster_survey. */
#ifndef LOCKSTEP_CLI_WATCH_SURVEY_H
#define LOCKSTEP_CLI_WATCH_SURVEY_H

#include "admin/cluster.h"
#include "cli/watch/figures.h"

enum { SURVEY_TIMEOUT_MS = 1500 };

/* A cluster_reader: the figures of one node, with its "slow" commands. */
enum cluster_outcome survey_node(struct cluster_link *link, json_t **out);

static inline bool survey_answered(const json_t *node)
{
    return node != NULL && figure_at(node, "silent") == NULL;
}

#endif
