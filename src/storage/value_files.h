/* The *value files* of one member, which hold its cold values (contract/cold.h).
 *
 * Values are appended first to a *batch* in memory, which is then written in one piece. One batch is being
 * filled while another is with the disk. A *place* is the number of a file and an offset in it.
 *
 *   name  = "values-<group>-<start>-<number>.tmp"
 *   block = 4,092 bytes of values, u32 checksum of them, of the file's name and of the block's offset
 *
 * Each block can be judged by itself, which is what a mirror needs.
 *
 * A file counts the bytes of its places that have not been released, and is removed when none are left. If more than
 * half of all space is dead, the emptiest files are marked as *leaving*, so that their values are put elsewhere.
 *
 * The files are never synced, and a start removes them: the checkpoints and the log have every value too. */
#ifndef LOCKSTEP_STORAGE_VALUE_FILES_H
#define LOCKSTEP_STORAGE_VALUE_FILES_H

#include "base/bytes.h"
#include "base/heap.h"
#include "storage/disk.h"

/* What the members of one node share. The caller sets the first four, and zeros the rest. */
struct value_home {
    struct disk *disk;
    struct heap *heap;
    uint64_t file_bytes; /* from this size on, a file takes no further batch; at least 64 KiB */
    uint64_t start;      /* differs at each start, so that no stale block passes for a new one */
    uint32_t last_number, last_owner;
    uint8_t *scratch; /* for reads */
    void *scratch_block;
};

struct value_files;

struct value_figures {
    uint64_t places, live_bytes, bytes;
    uint32_t files;
    bool is_writing; /* a completion will come */
    bool has_failed; /* a batch could not be written. It stays in memory until value_files_flush tries again */
};

bool value_block_is_whole(const char *name, uint64_t offset, const uint8_t *block);

/* Removes the files of earlier starts. What cannot be removed only takes space. */
void value_home_sweep(struct value_home *home);

/* NULL: there is no memory. */
struct value_files *value_files_create(struct value_home *home, uint32_t group);
/* Removes all files, or only closes them. No batch may be with the disk, unless that is closed too. */
void value_files_destroy(struct value_files *files, bool removes);

/* Returns the value's place, or 0 if both batches are full, or if the memory or the disk has no room. */
uint64_t value_files_put(struct value_files *files, struct span value);
/* 0, ERROR_CORRUPT, or an error of the disk. */
int value_files_read(struct value_files *files, uint64_t place, uint8_t *out, size_t size);
void value_files_release(struct value_files *files, uint64_t place, size_t size);

/* A read that does not wait. Its blocks stay valid when the place is released, or the files are destroyed. */
struct value_fetch {
    void *block; /* of the home's heap, which the caller frees after the completion */
    uint8_t *bytes;
    uint64_t place;
    uint32_t size, seed;
};
/* DISK_PENDING: a completion with that token will come. DISK_DONE: the blocks are there. Else nothing has begun,
 * because the value is still in a batch, or the memory or the disk refuses. */
int value_files_fetch(struct value_files *files, uint64_t place, size_t size, uint64_t token, struct value_fetch *out);
/* After a completion without an error. False: the value is damaged. */
bool value_fetch_copy(const struct value_fetch *fetch, uint8_t *out);

/* Begins to write what has been put, unless a batch is with the disk. */
void value_files_flush(struct value_files *files);
/* Takes a whole token of the owner DISK_TOKEN_VALUES. False: it is not of these files. */
bool value_files_complete(struct value_files *files, uint64_t token, int status);

/* True if it has marked more files as leaving. */
bool value_files_choose_leaving(struct value_files *files);
bool value_files_is_leaving(const struct value_files *files, uint64_t place);

struct value_figures value_files_figures(const struct value_files *files);

#endif
