/* The data directories of a new cluster, written from the states of a former one's groups. */
#ifndef LOCKSTEP_CLI_BACKUP_NEW_CLUSTER_H
#define LOCKSTEP_CLI_BACKUP_NEW_CLUSTER_H

#include <dirent.h>
#include <limits.h>

#include "tools/rebuild/source.h"
#include "tools/option.h"

struct new_cluster_wish {
    const char *data;
    uint32_t nodes;          /* 0: as many as the former had */
    const char *protocol;    /* NULL: the former's */
    struct span predecessor; /* the text of that file (predecessor.h); empty: the former cluster is left alone */
    /* As command_bytes_max in revival_memory. */
    uint64_t former_command_bytes_max;
};

/* For a table of options whose structure has the field `cluster`. */
/* clang-format off */
#define NEW_CLUSTER_OPTIONS(type)                                                                                      \
    {"data", 0, OPTION_TEXT, "DIR", OPTION_AT(type, cluster.data), 1,                                                  \
     .help = "a new or empty directory, which gets the data directories node-1, node-2 and so on"},                    \
    {"nodes", 0, OPTION_NUMBER, "N", OPTION_AT(type, cluster.nodes), 1, ROSTER_NODES_MAX,                              \
     .help = "how many nodes the new cluster has (default: as many as the former one)"},                               \
    {"protocol", 0, OPTION_TEXT, "PROTOCOL", OPTION_AT(type, cluster.protocol), 1,                                     \
     .help = "the new cluster's protocol: raft, paxos or pbft (default: that of the former one)"},                     \
    {"former-command-size", 0, OPTION_BYTES, "SIZE", OPTION_AT(type, cluster.former_command_bytes_max),                \
     COMMAND_BYTES_DEFAULT, INT64_MAX,                                                                                 \
     .help = "the largest command of a former cluster below level 7, if that limit was above 65mb"}
/* clang-format on */

/* Refuses what it can before any work is done. All is made in DATA/unfinished, which goes when the process ends. */
void new_cluster_begin(const struct new_cluster_wish *wish);
/* The path of a directory in there, and its disk, which does everything at once. */
void new_cluster_path(char out[PATH_MAX], const char *kind, uint32_t number);
struct disk *new_cluster_disk(const char *path);

/* False: the source does not accept its states. They are unchanged, and nothing has been written. */
bool new_cluster_write(const struct new_cluster_wish *wish, const struct group_source *source);

void join_path(char out[PATH_MAX], const char *directory, const char *name);
/* As readdir, but an error ends the program instead of the list. */
const struct dirent *next_entry(DIR *directory, const char *path);

#endif
