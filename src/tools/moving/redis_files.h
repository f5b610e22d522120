/* Finds the files that hold a Redis' data, given a path: an RDB file, an append-only file, a manifest, a directory of
 * append-only files, or Redis' whole `dir`. */
#ifndef LOCKSTEP_CLI_MOVING_REDIS_FILES_H
#define LOCKSTEP_CLI_MOVING_REDIS_FILES_H

#include "tools/common/moving.h"

struct redis_file {
    const char *name;
    struct span bytes;  /* mapped */
    int64_t changed_ns; /* since 1970 */
};

/* In the order in which Redis loads them. */
struct redis_files {
    struct redis_file *list;
    uint32_t count, capacity;
};

/* "-" is standard input. */
void redis_files_open(const char *path, struct redis_files *out);

#endif
