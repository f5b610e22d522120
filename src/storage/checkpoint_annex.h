/* Reading the annex of a checkpoint (checkpoint.c), for checkpoint_read.c. */
#ifndef LOCKSTEP_STORAGE_CHECKPOINT_ANNEX_H
#define LOCKSTEP_STORAGE_CHECKPOINT_ANNEX_H

#include "storage/checkpoint.h"
#include "storage/value_format.h"

/* It begins as zeros. */
struct annex {
    struct annexed_file {
        struct value_name name;
        uint32_t size, handle, seed;
        uint64_t first_frame;
    } * files;
    uint32_t count;
    struct value_name damaged; /* the file that is missing, or could not be read; the serial is 0 if none is */
};

/* Opens all files of the list. 0; ERROR_CORRUPT, also if one is missing or too short; or an error of the disk. It must
 * be closed in any case. */
int annex_open(struct annex *annex, struct heap *heap, struct disk *disk, const struct checkpoint_head *head,
               struct span list);
void annex_close(struct annex *annex, struct heap *heap, struct disk *disk);

/* Reads a frame into `scratch`, which is aligned and as large as one, and moves its content to `out`, which is not
 * behind that. */
int annex_read(struct annex *annex, struct disk *disk, uint64_t frame, uint8_t *scratch, uint8_t *out);

/* Goes on with a checkpoint's digest, as if those files' frames had been read. */
uint64_t annex_digest(uint64_t digest, struct span list);

#endif
