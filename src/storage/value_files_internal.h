/* The state of a member's value files, for value_files.c, value_read.c and value_keep.c. */
#ifndef LOCKSTEP_STORAGE_VALUE_FILES_INTERNAL_H
#define LOCKSTEP_STORAGE_VALUE_FILES_INTERNAL_H

#include "base/buffer.h"
#include "storage/value_files.h"

enum { VALUE_SCRATCH_BYTES = 64 << 10 };

struct value_file {
    uint32_t number, handle, seed;
    struct value_name name;
    uint64_t size, live_bytes; /* both with what is still in batches */
    uint64_t written_bytes;
    uint64_t read_end, run_bytes; /* of the last read; and how far reads have gone on from each other */
    uint64_t needed_bytes;        /* by the checkpoint that is being written, or loaded; 0: it has no place here */
    struct buffer hashes;         /* of the frames up to the last batch that was closed */
    bool is_open;                 /* false while a checkpoint that is being loaded has only claimed places in it */
    bool is_listed;               /* by a checkpoint, once */
    bool is_leaving, is_condemned;
};

struct batch {
    void *block; /* NULL: there is no batch */
    uint8_t *bytes;
    size_t size, capacity;
    uint64_t place; /* of its first byte */
};

/* The number that a file has in the checkpoint that is being loaded, and the one that it gets. */
struct arrival {
    uint32_t listed, number;
};

struct value_files {
    struct value_home *home;
    uint32_t group, owner;
    struct value_file *list; /* by number */
    uint32_t capacity;
    uint32_t growing; /* the number of the file that takes the next batch, if that is still there */
    uint8_t *frame;   /* the last of that file */
    struct batch filling, writing;
    struct value_figures figures;
    uint64_t leaving_dead_bytes; /* that go with the files which are leaving */

    /* While a checkpoint is loaded: */
    struct arrival *arrivals; /* by their listed numbers */
    uint32_t arrival_count, arrival_capacity;
};

/* An empty value takes a byte, so that it has a place of its own and keeps its file. */
static inline size_t value_bytes_taken(size_t value_size)
{
    return value_size > 0 ? value_size : 1;
}

/* The end of the last block that a value lies in. */
uint64_t value_blocks_end(uint64_t place, size_t size);

/* What cannot be removed only takes space. */
void value_home_remove(struct value_home *home, struct value_name name);

struct value_file *value_file_of(const struct value_files *files, uint64_t place);
/* NULL: there is none. */
struct value_file *value_file_find(const struct value_files *files, uint32_t number);
/* Enters a file that is not open. It has a new number and a new name. NULL: there is no memory. */
struct value_file *value_file_enter(struct value_files *files);
/* 0, or an error of the disk. */
int value_file_open(struct value_files *files, struct value_file *file, bool creates);
void value_file_grow(struct value_files *files, struct value_file *file, uint64_t size);
void value_file_count_place(struct value_files *files, struct value_file *file, size_t size);
/* Takes it out of the list if nothing needs it any more. True: it has gone. */
bool value_file_leave_if_dead(struct value_files *files, struct value_file *file);

#endif
