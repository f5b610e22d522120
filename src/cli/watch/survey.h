/* Asking all nodes of a cluster for their figures (figures.h), as one of their clients. */
#ifndef LOCKSTEP_CLI_WATCH_SURVEY_H
#define LOCKSTEP_CLI_WATCH_SURVEY_H

#include "cli/resp_client.h"
#include "cli/watch/figures.h"

enum { SURVEY_NODES_MAX = 128, SURVEY_WHY_SIZE = 512 };

/* Who asks. */
struct surveyor {
    struct reach *reach;
    const char *user, *password; /* NULL: none */
    int timeout_ms;
};

/* As the options and the environment of a subcommand say. */
struct surveyor surveyor_of_process(void);

/* Connects and logs in. 0, or with a sentence ERROR_PERMISSION (the login is refused) or ERROR_IO. */
int survey_connect(const struct surveyor *surveyor, const char *address, struct resp_client **out,
                   char why[SURVEY_WHY_SIZE]);
/* A command whose answer, which the caller frees, is no error. The same results. */
int survey_command(struct resp_client *client, int count, const char *const *words, struct resp_value *out,
                   char why[SURVEY_WHY_SIZE]);
/* The figures of one node, with its "address" and its "slow" commands. The same results. */
int survey_node(const struct surveyor *surveyor, const char *address, json_t **out, char why[SURVEY_WHY_SIZE]);

/* An array of that node and all that it names, by their numbers. One that gives no figures has "node", "address",
 * "gateway", and under "silent" why not. The results are those of the first. */
int survey_cluster(const struct surveyor *surveyor, const char *address, json_t **out, char why[SURVEY_WHY_SIZE]);

static inline bool survey_answered(const json_t *node)
{
    return node != NULL && figure_at(node, "silent") == NULL;
}

#endif
