/* The data directories of stopped nodes, as a source (rebuild/source.h). Opening a directory changes it, so copies are
 * opened, as the nodes that they belong to. The copies lie beside the new cluster, so new_cluster_begin comes first.
 *
 * The open nodes give the ends of their groups (copies.h), or a point (copy_chapter.h, site_point.h). */
#ifndef LOCKSTEP_CLI_REBUILD_STOPPED_NODES_H
#define LOCKSTEP_CLI_REBUILD_STOPPED_NODES_H

#include "tools/rebuild/sources/lost_identity.h"
#include "tools/rebuild/sources/site_point.h"

struct former_nodes {
    uint32_t count, ids[ROSTER_NODES_MAX];
};

/* The caller fills in the first block, and zeros the rest. */
struct stopped_nodes {
    char **paths;
    uint32_t path_count;
    struct former_nodes former;
    uint64_t memory_bytes_max, command_bytes_max; /* of the former cluster; 0: the default */
    struct lost_identity_wish lost;
    bool are_promoted;
    struct last_resort *last_resort;

    struct survivor *list;
    struct node *nodes[ROSTER_NODES_MAX];
    uint32_t count;  /* of those two lists */
    uint32_t opened; /* so far; a directory may be opened twice */
};

/* Opens all directories, and returns NULL. But if `seeks_point`, and they are those of a standby site that only
 * site_point.h can search, it returns their copies. Then one node is open: the one that knows the latest members. */
struct site_copies *stopped_nodes_open(struct stopped_nodes *survivors, bool seeks_point, bool allows_partial);
/* Closes the node that was opened last, which stays in the lists. */
void stopped_nodes_close_last(struct stopped_nodes *survivors);

/* Warns if the former nodes contradict the latest members that an open node knows. */
void stopped_nodes_compare_former(const struct stopped_nodes *survivors);
/* As predecessor_describe. It fails unless all open nodes are replicas of a standby site. */
struct span stopped_nodes_promote(const struct stopped_nodes *survivors);

#endif
