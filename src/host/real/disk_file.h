/* What a disk does with files, as plain calls that block: the bodies of the door's operations (storage/disk.h). */
#ifndef LOCKSTEP_HOST_REAL_DISK_FILE_H
#define LOCKSTEP_HOST_REAL_DISK_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "storage/disk.h"

/* One operation with everything it needs, so that it can run on another thread. */
struct disk_job {
    struct disk_job *next;
    struct disk_job *next_unlinking; /* for disk_table.h */
    enum disk_op op;
    int directory;        /* descriptor of the data directory */
    int fd;               /* of an operation that takes a handle */
    bool synced;          /* the descriptor was opened with O_DSYNC */
    bool holds_values;    /* it is that of a value file */
    uint32_t handle;
    uint64_t offset;
    const void *data;
    void *fetched; /* FETCH: aligned memory for the bytes; NULL: they are left in the cache */
    uint64_t size;
    char name[DISK_NAME_SIZE_MAX], name_to[DISK_NAME_SIZE_MAX];
    uint64_t token;
    uint64_t unawaited_bytes; /* not 0: it frees a file of that size, and nobody is told of its end */
    bool gradual;             /* ALLOCATE, RESERVE, REMOVE: may leave `remains` */
    bool remains; /* the file `remains_fd` is still to be written from `offset` on, or to be freed of `size` bytes */
    int remains_fd;
    int status;           /* the result */
    int64_t begun_ns;     /* when it began */
    int64_t elapsed_ns;   /* how long it took */
};

/* Runs the operation and fills in status and times. While something remains, it is run again or given up. */
void disk_job_run(struct disk_job *job);
void disk_job_give_up(struct disk_job *job);

/* The error code for an errno. */
int disk_error_from_errno(int error);

/* Opens a file of the directory. Log files ("log-…") bypass the page cache and are durable write by write; where the
 * file system has no O_DIRECT they are only the latter. Value files ("values-…") bypass the cache too, since the
 * node has its own. Returns a descriptor or a negative error. */
int disk_file_open(int directory, const char *name, bool create, bool *synced);

/* Opens a file that is about to be removed, so that its blocks stay until they are freed. A descriptor, or -1. */
int disk_file_hold(int directory, const char *name);
/* True, with its size, if no name and no other descriptor leads to the file. */
bool disk_file_is_abandoned(int fd, uint64_t *size);

/* Reads exactly `size` bytes; ERROR_INVALID if the file ends before. */
int disk_file_read(int fd, uint64_t offset, void *data, size_t size);

/* True for a name that the door may use: short, flat, not hidden. */
bool disk_name_is_valid(const char *name);
/* Such a file is known only to its writer, who renames it when it is complete. */
bool disk_name_is_temporary(const char *name);
bool disk_name_is_values(const char *name);
bool disk_name_is_log(const char *name);

#endif
