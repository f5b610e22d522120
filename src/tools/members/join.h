/* server --join: the talk with the cluster, at its ports for clients. */
#ifndef LOCKSTEP_CLI_MEMBERS_JOIN_H
#define LOCKSTEP_CLI_MEMBERS_JOIN_H

#include "host/real/host.h"

/* Sets ask_to_join. Where the environment names no password or certificates (reach.h), the node's own are used. */
void join_prepare(struct host_options *options);

#endif
