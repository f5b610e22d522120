/* A series: the backups of one cluster in a directory, or their pieces in k+m directories, or in object storage. Each
 * file needs none of the others. It is named after the cluster's time at which it was begun, and the cluster:
 *
 *     20270131T140509.250Z-0123456789abcdef.backup
 *
 * Files with other names are never read or deleted. */
#ifndef LOCKSTEP_CLI_BACKUP_SERIES_H
#define LOCKSTEP_CLI_BACKUP_SERIES_H

#include "tools/backup/medium.h"

struct series {
    struct backup_paths directories;
    uint64_t cluster;
    int64_t *times; /* of the files that any directory has, ascending */
    uint32_t count, capacity;
    uint32_t spare_count;  /* a writer can do without so many directories, if the others have a backup */
    int locks[PIECES_MAX]; /* of a writer; -1: that directory is lost */
};

/* From a command's arguments. The paths are fit for messages: they have no secrets. */
struct backup_paths backup_paths_of(char **arguments, int count, const struct secret *secret);

/* NULL: the paths are no directories. A reader needs at least one file, and does without a directory that is lost. */
struct series *series_open(const struct backup_paths *paths, bool reads, uint32_t spare_count);
/* Replaces `out`, which is all zeros or from an earlier call, with the paths of the file of that time. */
void series_paths(const struct series *series, int64_t time_ns, struct backup_paths *out);
void series_paths_free(struct backup_paths *paths);

/* Lets go of the directories whose pieces are lost, so that their disks can be unmounted, and takes them again. */
void series_follow_losses(struct series *series, const struct pieces *pieces);
/* Returns the time of a new file, which is later than all others. */
int64_t series_add(struct series *series, int64_t now_ns);

/* ---- for media ---- */

struct series_name {
    char text[80];
};
struct series_name series_name_of(int64_t time_ns, uint64_t cluster);
bool series_parse_name(const char *name, int64_t *time_ns, uint64_t *cluster);
/* Adds the file that has that name in the directory `path`, unless the name is foreign. */
void series_note_file(struct series *series, const char *path, const char *name);
/* Fails if the files are another cluster's. Else the series is that cluster's from now on. */
void series_require_cluster(struct series *series, uint64_t cluster);
/* Fails if the newest file has another form or secret: a forgotten or wrong key would otherwise go unnoticed until the
 * files with the right one have been dropped. */
void series_require_form(const struct series *series, const struct backup_form *form);

#endif
