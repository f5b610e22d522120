/* Reads the figures of a node (figures.h) as one of its clients, for cluster_survey. */
#ifndef LOCKSTEP_CLI_WATCH_SURVEY_H
#define LOCKSTEP_CLI_WATCH_SURVEY_H

#include "admin/cluster.h"
#include "admin/figures.h"

enum { SURVEY_TIMEOUT_MS = 1500 };

/* A cluster_reader: the status of one node, after it has tried a read in each group that is not idle. A group whose
 * read has not succeeded within a second gets a sentence in "read_failure". The node gets "reads_tried" unless the
 * user lacks the permission. */
enum cluster_outcome survey_member(struct cluster_link *link, json_t **out);
/* Gives each group "member_ids" where a node did not tell them, from the nodes that say that they are members.
 * Clears "connected" of the dormant peers that do not answer, if the survey shows that nobody can hear them. */
void survey_complete(const json_t *nodes);

/* A cluster_reader: the same as survey_member, with the node's "info", its "slow" commands and its "queues". If
 * one of those lists could not be read, "slow_unread" or "queues_unread" says why. "queues_cut" is true if the node may
 * have more queues than it lists. */
enum cluster_outcome survey_node(struct cluster_link *link, json_t **out);

/* The node's data directory, for commands; "" unless its absolute path is known, since they run in another place. */
static inline const char *data_path(const json_t *node)
{
    const char *path = figure_text(node, .disk.path);
    return path[0] == '/' ? path : "";
}

static inline bool survey_answered(const json_t *node)
{
    return node != NULL && figure_at(node, .silent) == NULL;
}

/* It runs, even if it could not be examined. */
static inline bool survey_finds_up(const json_t *node)
{
    return survey_answered(node) || figure_holds(node, .refuses) || figure_holds(node, .portless);
}

static inline bool holds_data(const json_t *node)
{
    return survey_answered(node) && !figure_holds(node, .gateway);
}

/* Otherwise nobody needs to be told where its data is. */
static inline bool data_exceeds_memory(const json_t *node)
{
    return figure(node, .data.bytes) > figure(node, .data.resident_bytes_max);
}

#endif
