/* Requests to object storage, each of which is a run of rclone. It is found by PATH, started without a shell, and
 * configured by its own file and environment. It ends with this process, and Ctrl-C does not reach it.
 *
 * A request that fails or hangs is repeated as `waiting` says, so it must be safe to repeat. A failure that waiting
 * cannot mend, such as wrong credentials, ends the process at once, unless the waiting is endless.
 *
 * rclone takes any 404 for a missing folder, also that of a proxy without a backend. So a folder counts as missing only
 * if a listing of the one above succeeds and lacks it. Otherwise that answer is a failure like any other. */
#ifndef LOCKSTEP_CLI_BACKUP_STORE_RCLONE_H
#define LOCKSTEP_CLI_BACKUP_STORE_RCLONE_H

#include "tools/backup/medium.h"
#include "tools/backup/store/address.h"

struct rclone {
    struct store_address address;
    const struct medium_waiting *waiting;
    int64_t meanwhile_ns; /* when that was last called */
    bool has_answered;    /* so its bucket or directory exists */
    bool deletions_fail;  /* one was given up, so no more are tried until the owner resets this */
    struct buffer answer; /* of the last request, with a zero behind it */
};

/* Paths are relative to the store's, which is "". */

enum rclone_entries { RCLONE_ALL, RCLONE_FOLDERS, RCLONE_OBJECTS };
/* The names in a folder, one to a line, and those of folders with a slash. They last until the next request, and may be
 * changed. NULL: there is no such folder; a store without folders gives no names instead. The store's own
 * folder is missing only if it has never answered, and several tries have said so. */
char *rclone_list(struct rclone *rclone, const char *folder, enum rclone_entries entries);
/* The first `size_max` bytes of an object in a folder, until the next request; none if there is no such object. */
struct span rclone_get(struct rclone *rclone, const char *path, size_t size_max);
/* It returns when the object has been read back. */
void rclone_put(struct rclone *rclone, const char *path, struct span bytes);

/* A `pattern` is a filter of rclone, for the names below `folder`. */

/* Copies those objects, from two levels, into a local directory, many at a time. */
void rclone_fetch(struct rclone *rclone, const char *folder, const char *pattern, const char *directory);

/* The requests for deleting are tried a few times at most, and only warn if they fail. */

/* As rclone_list with RCLONE_FOLDERS. NULL also if it has failed. */
char *rclone_list_to_delete(struct rclone *rclone, const char *folder);
/* From that folder itself. It shows no progress, so it must end before it is taken to hang. False: it has not. */
bool rclone_delete(struct rclone *rclone, const char *folder, const char *pattern);
/* That folder and those in it, as far as they are empty. */
void rclone_delete_empty(struct rclone *rclone, const char *folder);
/* The paths are given one to a line. */
void rclone_delete_listed(struct rclone *rclone, struct span paths);

#endif
