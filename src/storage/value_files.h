/* The *value files* of one member, which hold its cold values (contract/cold.h). value_format.h has their format.
 *
 * Values are appended first to a *batch* in memory, which is then written durably in one piece. One batch is being
 * filled while another is with the disk. A *place* is the number of a file and an offset in it. Numbers last only as
 * long as the process, which uses none twice. A start never appends to an old file.
 *
 * A file counts the bytes of its places that have not been released. When none are left it is removed, unless a
 * checkpoint may list it: then it is *retired*, and a sweep removes it later (value_keep.h). If much of all space is
 * dead, the emptiest files are marked as *leaving*, so that their values are put elsewhere. */
#ifndef LOCKSTEP_STORAGE_VALUE_FILES_H
#define LOCKSTEP_STORAGE_VALUE_FILES_H

#include "base/heap.h"
#include "storage/value_format.h"

enum { VALUE_WINDOWS = 32 };

/* What the members of one node share. The caller sets the first five, and zeros the rest. */
struct value_home {
    struct disk *disk;
    struct heap *heap;
    uint64_t file_bytes; /* from this size on, a file takes no further batch; at least 64 KiB. It grows with the data */
    uint64_t start;      /* as in struct value_name */
    bool waits;          /* batches are written at once, because no completion would be heard of in time */
    uint32_t last_number, last_owner;
    uint32_t file_count, removals; /* of all members; those are with the disk */
    uint8_t *scratch;              /* for reads */
    void *scratch_block;
    struct value_window { /* value_read.c */
        uint32_t number;
        uint64_t offset, used;
        size_t size;
        uint8_t *bytes;
        void *block;
    } windows[VALUE_WINDOWS];
    uint64_t window_uses;
};

struct value_files;

struct value_figures {
    uint64_t places, live_bytes, bytes;
    uint64_t retired_bytes; /* that are on the disk beside those, only for checkpoints */
    uint32_t files, leaving_files;
    uint32_t condemnations; /* so far */
    bool is_filling;        /* values have been put that are not yet with the disk */
    bool is_removing;       /* some file of the node */
    bool is_writing;        /* a completion will come */
    int failure; /* of a batch's write, or 0. The batch stays in memory until value_files_flush tries again */
};

void value_home_free(struct value_home *home);
/* Takes a whole token of the owner DISK_TOKEN_VALUES. False: it is not of a removal. */
bool value_home_complete(struct value_home *home, uint64_t token);

/* NULL: there is no memory. */
struct value_files *value_files_create(struct value_home *home, uint32_t group);
/* Closes all files, and may remove those that no checkpoint lists. No batch may be with the disk, unless that is closed
 * too. */
void value_files_destroy(struct value_files *files, bool removes);

/* Returns the value's place, or 0 if both batches are full, or if the memory or the disk has no room. */
uint64_t value_files_put(struct value_files *files, struct span value);
/* 0, ERROR_CORRUPT, or an error of the disk. */
int value_files_read(struct value_files *files, uint64_t place, uint8_t *out, size_t size);
void value_files_release(struct value_files *files, uint64_t place, size_t size);

static inline uint32_t value_place_number(uint64_t place)
{
    return (uint32_t)(place >> 32);
}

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
/* After a completion without an error. Only a value that is whole is copied. */
bool value_fetch_is_whole(const struct value_fetch *fetch);
void value_fetch_copy(const struct value_fetch *fetch, uint8_t *out);

/* Begins to write what has been put, unless a batch is with the disk. */
void value_files_flush(struct value_files *files);
/* Takes a whole token of the owner DISK_TOKEN_VALUES. False: it is not of these files. */
bool value_files_complete(struct value_files *files, uint64_t token, int status);

/* True if it has marked more files as leaving. */
bool value_files_choose_leaving(struct value_files *files);
bool value_files_is_leaving(const struct value_files *files, uint64_t place);

struct value_file_status {
    uint32_t number;
    struct value_name name;
    uint64_t written_bytes;
    bool is_condemned;
    bool is_listed; /* a checkpoint may list it */
};
/* Of the first file whose number is not below that one. False: there is none. */
bool value_files_from(const struct value_files *files, uint32_t number, struct value_file_status *out);
/* The number of a file with that name that holds values, or 0. */
uint32_t value_files_number_of(const struct value_files *files, struct value_name name);
/* Lets a damaged file leave, however full it is. False: none of that number holds values. */
bool value_files_condemn(struct value_files *files, uint32_t number);

struct value_figures value_files_figures(const struct value_files *files);

#endif
