/* Can a node be stopped now, with all its groups still taking writes? This is the question of `lockstep status
 * --can-stop` and of the probe /can-stop. */
#ifndef LOCKSTEP_CLI_WATCH_CAN_STOP_H
#define LOCKSTEP_CLI_WATCH_CAN_STOP_H

#include <stdio.h>

#include "admin/cluster.h"

/* Surveys the cluster. With CLUSTER_OK, `reasons` becomes an array of sentences, which is empty if the node can be
 * stopped, and which the caller frees. Otherwise no node has answered, and `why` says why.
 *
 * `pauses`, unless NULL, becomes such an array too. If the node can be stopped, it names the groups that then need the
 * vote of a PBFT member that is changing view. */
enum cluster_outcome can_stop_ask(struct cluster_login login, const char *addresses, uint32_t node, json_t **reasons,
                                  json_t **pauses, char why[CLUSTER_WHY_SIZE]);

/* Prints the answer in one line, and then each reason in a line of its own. */
void can_stop_print(FILE *out, uint32_t node, const json_t *reasons);

#endif
