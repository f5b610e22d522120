/* The real host's share in two guards of acknowledged data: a cluster is founded once (second_cluster.c), and a copy of
 * a data directory is not taken for the original (copied_directory.c). The node decides in both cases. */
#ifndef LOCKSTEP_HOST_REAL_FOUNDING_FOUNDING_H
#define LOCKSTEP_HOST_REAL_FOUNDING_FOUNDING_H

#include <stdbool.h>
#include <stddef.h>

#include "base/bytes.h"

/* The node has given way to an older cluster, and does not start. Only the file's presence counts. */
#define SECOND_CLUSTER_FILE "second-cluster"
/* The operator creates one of these to say what the inodes cannot. They hold for one start, which deletes them. */
#define DATA_IS_CURRENT_FILE "data-is-current"
#define DATA_MAY_BE_OLD_FILE "data-may-be-old"

struct host_options;
struct real_host;

/* ---- second_cluster.c ---- */

/* For transport_options.hear_stranger; the context is the host. */
void second_cluster_hear(void *context, struct span greeting, const char *from);
/* Whether the data directory or its mirror has the file. If so, `why` says what to do. */
bool second_cluster_is_marked(const struct host_options *options, char *why, size_t why_size);
/* Called when the transport exists, and before any port for clients is open. It lets the nodes of an older cluster
 * reach this one. Returns 0, or ERROR_WRONG_CLUSTER with a sentence in `why` if one has. */
int second_cluster_listen(struct real_host *host, bool was_empty, char *why, size_t why_size);

/* ---- copied_directory.c ---- */

/* Fills in `inodes` and `data_age` of the node's options. */
void copied_directory_look(struct real_host *host);
/* The node has recorded the operator's word, so the files that gave it are deleted. */
void copied_directory_forget_word(struct real_host *host);

#endif
