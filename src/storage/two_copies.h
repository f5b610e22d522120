/* A small file each of whose two blocks holds a copy, and that is overwritten in place.
 *
 * As stable storage on two disks does it, the copies are written one after the other, each durable and read back before
 * the other is touched, the worse one first: so at every moment one of them is good, and holds either the new or the
 * preceding content. A new file gets its name when both copies are durable.
 *
 *   copy: 0 u32 crc of bytes 4 to 4095    8 u64 magic    16 u64 number of the writing    the rest is the owner's
 *
 * `blocks` is aligned room for two blocks. For a writing, the first one holds the owner's bytes. */
#ifndef LOCKSTEP_STORAGE_TWO_COPIES_H
#define LOCKSTEP_STORAGE_TWO_COPIES_H

#include "storage/disk.h"

enum { COPY_COUNT = 2, COPY_SIZE = DISK_ALIGNMENT };

struct two_copies_format {
    const char *name, *name_new;
    uint64_t magic;
    bool (*is_known)(const uint8_t *copy); /* can this build read that whole copy? */
};

struct copy {
    int status;      /* 0, ERROR_CORRUPT, ERROR_VERSION, or an error of the disk */
    uint64_t number; /* 0 unless it is good */
};

/* Reads both into `blocks`. Returns the place of the better one, or the error of opening the file. */
int two_copies_read(struct disk *disk, const struct two_copies_format *format, uint8_t *blocks,
                    struct copy out[COPY_COUNT]);
/* Without `create`, a file that is not there is ERROR_NOT_FOUND. */
int two_copies_write(struct disk *disk, const struct two_copies_format *format, uint8_t *blocks, bool create);

/* The same in steps, to an open file: the operation that is due, and then what came of it. */
struct two_copies_writing {
    struct disk *disk;
    const struct two_copies_format *format;
    uint8_t *blocks;
    uint32_t handle;
    enum { WRITING_LOOK, WRITING_WRITE, WRITING_CHECK, WRITING_DONE } step;
    unsigned copy, copies_done;
    uint64_t number; /* the highest that was found, and then the one that is written */
};
struct disk_request two_copies_writing_request(const struct two_copies_writing *writing);
/* 0, or an error that ends the writing. */
int two_copies_writing_advance(struct two_copies_writing *writing, int status);

#endif
