/* The checkpoints of all ranks as one set: coordinated checkpointing in two phases (REC-3), with parity.
 *
 * Every rank writes its blocks, its parity and a tentative manifest. When all have, each renames its manifest to a
 * whole one. When all have done that too, each drops its older checkpoints. So:
 *
 * - One whole manifest on any disk proves that every rank had its part. It is the durable decision.
 * - A checkpoint with only tentative manifests was never reported as whole, and is discarded.
 * - Losing m directories at any moment leaves a checkpoint at least as new as the last that was reported as whole.
 * - Blocks without any manifest are overwritten only if their rank has marked them as unfinished.
 *
 * The functions here are collective, and return the same on all ranks. */
#ifndef LOCKSTEP_HOST_REAL_CHECKPOINTS_RANK_SET_H
#define LOCKSTEP_HOST_REAL_CHECKPOINTS_RANK_SET_H

#include "lib/checkpoints/rank_image.h"
#include "lib/checkpoints/rank_store.h"

struct rank_set {
    struct rank_link link;
    struct rank_store store;
    struct rank_image image;
    struct rank_group group; /* for new checkpoints */
    uint32_t keep;
    uint64_t job;
    uint64_t run;            /* random, the same on all ranks */
    uint64_t last_number;    /* that any rank has a file of */
    struct rank_entry *base; /* the newest whole checkpoint, or NULL; in the store */
    void (*log)(void *context, enum lockstep_log_level level, const char *sentence);
    void *log_context;
};

/* Sets `group`. `machine` and `directory` are hashes of where this rank is. */
bool rank_set_divide(struct rank_set *set, uint32_t parity, uint64_t machine, uint64_t directory,
                     struct rank_trouble *trouble);

/* Reads the newest checkpoint that can be restored into the image, repairs it on disk, and makes it the base. It is no
 * trouble if there never was a whole one. It is if there are blocks of one, and no manifest. */
bool rank_set_find(struct rank_set *set, struct rank_trouble *trouble);

/* Writes the image as the next checkpoint. A rank that has trouble already makes it fail for all. */
bool rank_set_write(struct rank_set *set, struct rank_trouble *trouble);

#endif
