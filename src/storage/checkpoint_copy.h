/* Storing the annex of a checkpoint that comes from a peer, for checkpoint_write.c.
 *
 * A value file has the same name and the same bytes in every directory, and only grows. So what an earlier attempt or
 * an earlier checkpoint has brought is kept: each file is read as far as it is whole, and only the rest is wanted. */
#ifndef LOCKSTEP_STORAGE_CHECKPOINT_COPY_H
#define LOCKSTEP_STORAGE_CHECKPOINT_COPY_H

#include "storage/checkpoint.h"
#include "storage/value_files.h"
#include "storage/value_format.h"

/* The caller sets the first five, and zeros the rest. */
struct annex_copy {
    struct heap *heap;
    struct disk *disk;
    uint32_t group;
    struct span rest;                 /* of the list, behind the present file */
    const struct value_files *in_use; /* what these have is taken to be whole, unless they know better; may be NULL */

    enum { COPY_OPENS, COPY_CHECKS, COPY_TAKES, COPY_IS_DONE } stage;
    struct listed_file file;
    bool is_open;
    uint32_t handle, seed;
    uint64_t first_frame; /* of that file, in the annex */
    uint64_t whole_bytes; /* of that file, with those that are being written */
};

/* For the first two stages, while the disk has no request of the copy. It does a bounded piece of work. Returns 0, an
 * error, or 1 if the request is to be submitted. */
int annex_copy_step(struct annex_copy *copy, struct disk_request *request);
/* The bytes of the annex that are wanted next, while it takes some. */
uint64_t annex_copy_offset(const struct annex_copy *copy);
uint64_t annex_copy_end(const struct annex_copy *copy);
/* Makes the request that stores whole frames. `block` is freed after it. 0, ERROR_NO_MEMORY, or ERROR_CORRUPT if they
 * are not those of the list. */
int annex_copy_take(struct annex_copy *copy, struct span frames, struct disk_request *request, void **block);
void annex_copy_close(struct annex_copy *copy);

#endif
