/* A plain backup (node/backup/archive.h), read a record at a time. It needs the memory of its largest record. */
#ifndef LOCKSTEP_CLI_BACKUP_PLAIN_FILE_H
#define LOCKSTEP_CLI_BACKUP_PLAIN_FILE_H

#include "tools/backup/chapter.h"

struct plain_window {
    uint64_t at;
    struct buffer bytes;
};

struct plain_file {
    struct record_source source; /* first, so that it stands for the file */
    const char *name;
    int file;
    uint64_t size;    /* when it was opened; what is appended later is not read */
    bool lacks_magic; /* its first bytes are damaged, and it is read all the same */
    int error;        /* of the last read that failed, as errno */
    struct plain_window heads, bodies;
};

/* Borrows the descriptor and the name. */
void plain_file_begin(struct plain_file *out, int file, const char *name);
/* As archive_walk. What cannot be read counts as damage. */
enum archive_step plain_file_walk(struct plain_file *plain, struct archive_place *place);
/* It may also be all zeros. */
void plain_file_end(struct plain_file *plain);

#endif
