/* The files of one directory, behind functions that a test replaces by a disk that loses power.
 *
 * Each function returns 0 or a negative errno, and `open` returns a handle instead of 0. */
#ifndef LOCKSTEP_HOST_REAL_CHECKPOINTS_RANK_FILES_H
#define LOCKSTEP_HOST_REAL_CHECKPOINTS_RANK_FILES_H

#include <stddef.h>
#include <stdint.h>

enum rank_open {
    RANK_OPEN_READ,
    RANK_OPEN_EMPTY, /* for writing; it is created or emptied */
    RANK_OPEN_LOCKED /* for both; it is created if need be. -EWOULDBLOCK: another process has it open. */
};

struct rank_files {
    int (*list)(void *directory, void (*found)(void *context, const char *name), void *context);
    int (*open)(void *directory, const char *name, enum rank_open how, uint64_t *size);
    int (*read)(void *directory, int file, uint64_t offset, void *data, size_t size); /* -ENODATA: it is too short */
    int (*write)(void *directory, int file, uint64_t offset, const void *data, size_t size);
    int (*sync)(void *directory, int file); /* -ENOENT: the file has been removed */
    void (*close)(void *directory, int file);
    int (*rename)(void *directory, const char *from, const char *to);
    int (*remove)(void *directory, const char *name);
    int (*sync_names)(void *directory);
    int (*truncate)(void *directory, int file, uint64_t size);
};

/* Its `directory` points to an int, the descriptor of an open directory. */
extern const struct rank_files rank_files_real;

#endif
