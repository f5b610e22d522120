/* lockstep up --tls: certificates in DATA/tls, and no plain port. */
#ifndef LOCKSTEP_CLI_UP_TLS_H
#define LOCKSTEP_CLI_UP_TLS_H

#include <limits.h>

#include "tools/up/up_nodes.h"

struct up_tls_paths {
    char ca[PATH_MAX], certificate[PATH_MAX], key[PATH_MAX];
};

/* Those of a process; with NULL, of the client. */
void up_tls_paths(const struct up_cluster *cluster, const struct up_node *node, struct up_tls_paths *out);
/* Makes what is missing, and sets how this process reaches its nodes, with TLS or without. False: standard error says
 * why. */
bool up_tls_prepare(const struct up_cluster *cluster);
/* What a client's command line needs, each word after a space. */
void up_tls_print_options(const struct up_cluster *cluster);

#endif
