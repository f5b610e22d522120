/* Checkpoints beside the log: interface. The format opens checkpoint.c.
 *
 * A checkpoint of a group is one file. It is written piece by piece to a temporary name, synced, renamed, and read
 * back (verified) before anyone is told that it is durable. A file is *whole*, or an *increment*, whose content goes on
 * with that of a whole one, its *base*. The content of a whole one may go on with value files, its *annex*. Readers see
 * one run of bytes in any case. The two youngest checkpoints are kept, and the two youngest whole ones. */
#ifndef LOCKSTEP_STORAGE_CHECKPOINT_H
#define LOCKSTEP_STORAGE_CHECKPOINT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/heap.h"
#include "base/sha256.h"
#include "contract/event.h"
#include "storage/value_format.h"

struct checkpoint_head {
    uint32_t group;
    uint32_t node;       /* that wrote it first */
    uint64_t cluster;
    uint64_t index;      /* the service's state is that after this index */
    uint64_t keep_from;  /* the member's records from this position on follow it; 0 in one that came from a peer */
    uint64_t part_size;  /* bytes of the protocol's own part, the first of the content */
    uint64_t table_size; /* bytes of the session table, after it; then the service's pieces up to the end */
    uint64_t size;       /* of the content */
    uint64_t digest;     /* of the content and index: identifies these bytes (checkpoint.c) */
    enum part_origin origin; /* PART_ADOPTED: the content came from a peer */
    bool sealed;         /* the seal is computed while the content is written */
    struct sha256_seal seal; /* of content, sizes and index: identifies them to who trusts nobody */
    struct {
        uint64_t index, size, digest; /* all 0 in a whole one */
    } base;
    struct {
        uint64_t size;               /* of the content's end that is in value files; 0: there is no annex */
        uint64_t list_at, list_size; /* where the content lists those (value_format.h) */
    } annex;
    uint64_t spare_index; /* the whole one before this one, or before its base; 0: none is known */
};

/* The bytes of content that are in this very file. */
static inline uint64_t checkpoint_own_size(const struct checkpoint_head *head)
{
    return head->size - head->base.size - head->annex.size;
}

/* Sets spare_index in a head whose index and base.index are known, from the group's checkpoint before it. */
void checkpoint_follow(struct checkpoint_head *head, const struct checkpoint_head *previous);

/* ---- writing one ---- */
struct checkpoint_writer;
/* Begins a file for the group at that index (temporary name). Several groups may write at the same time; one per
 * group. */
int checkpoint_begin(struct checkpoint_writer **out, struct heap *heap, struct disk *disk,
                     const struct checkpoint_head *head);
/* True when another piece may be added now (at most two pieces are in flight). */
bool checkpoint_ready(const struct checkpoint_writer *writer);
/* Adds a piece of content; copies it. */
int checkpoint_add(struct checkpoint_writer *writer, struct span bytes);
/* No more pieces: writes the head and trailer, syncs, verifies by reading back a bounded part at each completion,
 * renames. `keep_from` and sizes may have become known only now. A size, digest or seal that is not 0 must be what comes
 * out, else ERROR_CORRUPT: for content that came from a peer. */
int checkpoint_finish(struct checkpoint_writer *writer, const struct checkpoint_head *head);
/* A submitted request is complete; a token of somebody else is passed over. Returns 1 when the whole checkpoint is
 * durable and verified, 0 to go on, negative when it failed and the disk holds none of the writer's memory any more
 * (the file is removed; nothing old is lost; ERROR_NO_SPACE is a failure like others). */
int checkpoint_complete(struct checkpoint_writer *writer, uint64_t token_value, int status);
/* The final head, digest included, once complete. */
const struct checkpoint_head *checkpoint_written(const struct checkpoint_writer *writer);
/* True while the disk holds memory of the writer: it must not be freed then, unless the disk itself goes. */
bool checkpoint_busy(const struct checkpoint_writer *writer);
/* Frees the writer; gives up and removes the temporary file if it was not complete. */
void checkpoint_writer_free(struct checkpoint_writer *writer);
/* Work that continues without a completion (verification piece by piece); call once a turn. As checkpoint_complete. */
int checkpoint_step(struct checkpoint_writer *writer);
/* True when checkpoint_step has something to do now, rather than wait for the disk. */
bool checkpoint_wants_step(const struct checkpoint_writer *writer);
/* How much of the file has been read back. */
uint64_t checkpoint_verified_bytes(const struct checkpoint_writer *writer);

/* ---- writing an increment ---- */
/* What an increment must know of its base in order not to read it. */
struct checkpoint_base {
    struct checkpoint_head head;
    struct buffer hashes; /* of its frames */
};
/* From the writer of a whole checkpoint that is complete. False: there was no memory for it. */
bool checkpoint_take_base(struct checkpoint_writer *writer, struct checkpoint_base *out);
/* Also of one that is all zero. */
void checkpoint_base_free(struct checkpoint_base *base);
/* Appends what ends an increment of `size` bytes so far: a u64, which counts the bytes between itself and the service's
 * pieces in the base, and the first of those. False when `out` is full. */
bool checkpoint_gap_write(const struct checkpoint_base *base, uint64_t size, struct buffer *out);
/* After the gap was added, and right before checkpoint_finish. */
void checkpoint_add_base(struct checkpoint_writer *writer, const struct checkpoint_base *base);

/* ---- writing one with an annex ---- */
/* The bytes that must follow so much content, since an annex begins with a frame. */
size_t checkpoint_filling(uint64_t size);
/* Right before checkpoint_finish. The list has been added as content at that offset, and then the filling. */
void checkpoint_add_annex(struct checkpoint_writer *writer, uint64_t list_at, struct span list);
enum { CHECKPOINT_FRAME_CONTENT = 65520 };

/* A writer whose head has an annex from the beginning copies a peer's checkpoint, and stores the value files as such.
 * It wants only what the directory lacks of them, in whole frames, and is to be stepped while it looks for that. */
struct checkpoint_range {
    uint64_t offset, end;
};
/* The content that is to be added next. It is empty while the writer looks, and at the content's end when all is there.
 */
struct checkpoint_range checkpoint_wanted(const struct checkpoint_writer *writer);
/* What the member's value files hold of the annex is not read again. They must outlast the writer's steps. */
struct value_files;
void checkpoint_trust(struct checkpoint_writer *writer, const struct value_files *in_use);
/* The list, once all content before the annex has been added. */
struct span checkpoint_list(const struct checkpoint_writer *writer);

/* ---- reading one ---- */
/* Finds the youngest valid checkpoint of the group and removes leftovers (temporary files, old ones). 0,
 * ERROR_NOT_FOUND (there is none), ERROR_CORRUPT (files are there but none is valid), ERROR_WRONG_CLUSTER,
 * ERROR_VERSION; `why` then says which file. All of its content is verified, but for an annex. When the youngest is
 * damaged, this is the one before it, `why` names those that are damaged, and nothing is removed: the caller sees from
 * keep_from whether the log still reaches back so far. */
int checkpoint_latest(struct heap *heap, struct disk *disk, uint64_t cluster, uint32_t group,
                      struct checkpoint_head *head, char *why, size_t why_size);
/* Sets the files of the group with a higher index aside (aside.h): those that checkpoint_latest found damaged.
 * `*youngest` is the highest index among them, if there are any. */
int checkpoint_set_aside(struct disk *disk, uint32_t group, uint64_t index, uint64_t *youngest);
/* Removes all files of the group, unfinished ones and value files too. 0 or a negative error. */
int checkpoint_remove_all(struct disk *disk, uint32_t group);
/* Removes the finished files of its group that this checkpoint does not need, to make room. 0 or a negative error. */
int checkpoint_remove_others(struct disk *disk, const struct checkpoint_head *head);
/* Reads all of a checkpoint once, its base too. 0, ERROR_CORRUPT, ERROR_WRONG_CLUSTER or what checkpoint_open says. */
int checkpoint_verify(struct heap *heap, struct disk *disk, uint64_t cluster, uint32_t group, uint64_t index,
                      struct checkpoint_head *head);
/* The groups that have files, ascending, the first `size` of them. 0 or a negative error. */
int checkpoint_groups(struct disk *disk, uint32_t *out, uint32_t size, uint32_t *count);
/* Reads `size` bytes of the content of a valid checkpoint at an offset. One whose base or annex is missing, or is
 * another file than it was, is ERROR_CORRUPT. */
struct checkpoint_reader;
int checkpoint_open(struct checkpoint_reader **out, struct heap *heap, struct disk *disk, uint32_t group,
                    uint64_t index, struct checkpoint_head *head);
/* `*bytes` stays valid until the next call; at most `size` (≤ 1 MiB) bytes, fewer at the end. Verifies the CRC of every
 * block it touches: ERROR_CORRUPT. */
int checkpoint_read(struct checkpoint_reader *reader, uint64_t offset, size_t size, struct span *bytes);
/* The value file in which a read has failed. Its serial is 0 if there is none. */
struct value_name checkpoint_damaged_values(const struct checkpoint_reader *reader);
void checkpoint_reader_free(struct checkpoint_reader *reader);
/* Appends the list of its value files, whether those are there or not. Errors as of checkpoint_open. */
int checkpoint_read_list(struct disk *disk, uint32_t group, uint64_t index, struct buffer *out);

#endif
