/* A backup as a source (rebuild/source.h): one file, its pieces, or a series of files. */
#ifndef LOCKSTEP_CLI_REBUILD_SAVED_H
#define LOCKSTEP_CLI_REBUILD_SAVED_H

#include "tools/backup/series.h"
#include "tools/rebuild/source.h"

#define LATEST INT64_MAX

/* It points into itself, so it cannot be copied. */
struct saved {
    struct backup_paths paths;
    struct series *series; /* NULL: it is one file */
    const struct secret *secret;
    struct backup_reader reader;
    struct chosen_point point;
    int64_t before_ns; /* the last time that has a point in the chapters that were executed; 0: none */
};

/* From a command's arguments. It reads no file yet. The caller reads the secret before the functions below. */
void saved_open(struct saved *out, char **arguments, int count, const struct secret *secret);
/* Chooses `point` for that time, or LATEST. If it is one file, the caller has read it into `reader`. It refuses a point
 * that lacks shards, unless `allows_partial`. */
void saved_choose_point(struct saved *saved, int64_t at_ns, bool allows_partial);
/* The last state of one group of that cluster, whether that is a point or not. The caller frees it. NULL: there is
 * none.
 */
struct revival *saved_last_state(const struct saved *saved, uint64_t cluster, uint32_t group);

#endif
