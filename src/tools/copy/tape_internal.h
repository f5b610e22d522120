/* Between the reader of a tape and its recorder (tape.h). */
#ifndef LOCKSTEP_TOOLS_COPY_TAPE_INTERNAL_H
#define LOCKSTEP_TOOLS_COPY_TAPE_INTERNAL_H

#include <limits.h>

#include "tools/copy/tape.h"

#define TAPE_FILE_PREFIX "copy-"

/* It lies in memory that both processes share. */
struct tape_news {
    /* The recorder writes these. All archives before `file` are complete. */
    _Atomic uint32_t file;
    _Atomic uint64_t sizes[2]; /* of what is saved in an archive, by its number */
    _Atomic uint64_t cluster, directory_version;
    _Atomic int64_t saved_ns, heard_ns; /* the cluster's time at the last save, and the monotone one */
    _Atomic uint64_t answered;          /* a value of `asked`, */
    struct tape_place answer;           /* and where the exact save for it has ended */

    /* The reader writes these. */
    _Atomic uint64_t asked;
    _Atomic uint32_t reading; /* an archive */
};

struct tape_path {
    char text[PATH_MAX];
};
struct tape_path tape_path_of(const char *directory, uint32_t file);

/* tape_record.c: the recorder. It appends to news->file first. */
[[noreturn]] void tape_record(const char *directory, const struct tape_wish *wish, struct tape_news *news);

#endif
