/* Checkpoints that have the places of cold values, and value files as their annex (storage/value_keep.h).
 *
 * The service's pieces are then wrapped, so that whoever loads them finds the files without knowing the service:
 *
 *   u32 ANNEX_MAGIC, (u32 size, pieces)..., u32 0, u32 size of the list, u32 size of the filling, list, filling, frames
 *
 * A node that has written or adopted it has the frames in its value files, and loads only what precedes them. */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_ANNEX_H
#define LOCKSTEP_NODE_KERNEL_NODE_ANNEX_H

#include "base/buffer.h"

struct checkpoint_reader;
struct member;

/* About what a whole checkpoint of the member would take of the disk and of its time, without the annex. */
uint64_t member_checkpoint_bytes(const struct member *member);

/* ---- writing (node_annex.c), in this order. A checkpoint without an annex takes the same steps. ---- */

struct annexing {
    enum { ANNEX_NONE, ANNEX_WRAPS, ANNEX_LISTS, ANNEX_SYNCS } stage;
    uint64_t list_at;
    struct buffer list;
};

/* Once the tables are laid out. False: no memory. */
bool member_annex_begin(struct member *member);
/* In the place of the service's checkpoint_next. It returns false only when the value files are durable. */
bool member_annex_next(struct member *member, size_t bytes);
/* True while that waits for the disk. */
bool member_annex_waits(const struct member *member);
/* 0, or why it would wait for ever. */
int member_annex_failure(const struct member *member);
/* Right before checkpoint_finish. */
void member_annex_finish(struct member *member);
void member_annex_end(struct member *member);

/* Removes the value files that nothing needs, as after the removal of a checkpoint. */
void member_sweep_values(struct member *member);
/* A read of one of the member's checkpoints has failed. True: in a value file, which is now condemned. */
bool member_annex_is_damaged(struct member *member, const struct checkpoint_reader *reader);

/* ---- loading (node_unpack.c) ---- */

struct unpacking {
    int (*take)(struct member *member); /* when `gathered` has `wanted` bytes; NULL: no more may come */
    struct buffer gathered, list;
    size_t wanted;
    uint64_t passed;  /* bytes that go to the service before that; UINT64_MAX: all */
    bool has_files;   /* the frames do not come, since the directory has their files */
    size_t listed_at; /* of the file whose frames come, in the list */
    uint32_t frames_left;
};

/* These stand in the place of the service's restore_begin, restore_next and restore_end. The last two return 0,
 * ERROR_CORRUPT, ERROR_VERSION if this node has no value files, or an error of the disk. */
void member_unpack_begin(struct member *member, bool has_files);
int member_unpack(struct member *member, struct span bytes);
int member_unpack_end(struct member *member);
void member_unpack_free(struct member *member);

#endif
