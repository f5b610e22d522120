/* Checks of a log's segment or a checkpoint's file that the caller reads a piece at a time, while the node runs.
 *
 *     file_check_segment or file_check_checkpoint
 *     while (check.size > 0): read check.size bytes at check.offset, and hand them to file_check_take
 *
 * A check does no I/O and holds no memory. It passes what a start of the node would accept. It also asks for the parts
 * of the log's files that hold no records, because a start takes an unreadable block behind the last record for a lost
 * write. */
#ifndef LOCKSTEP_STORAGE_FILE_CHECK_H
#define LOCKSTEP_STORAGE_FILE_CHECK_H

#include "storage/wal.h"

enum { FILE_CHECK_PIECE_BYTES = 128 << 10 };

struct file_check {
    uint64_t offset; /* of the next piece, in whole blocks */
    size_t size;     /* of that piece, at most FILE_CHECK_PIECE_BYTES; 0: the file is whole */

    /* The rest is private. */
    int (*take)(struct file_check *check, const uint8_t *piece);
    uint64_t end;
    uint32_t seed;
    union {
        struct {
            uint32_t number;
            bool has_head;
            uint64_t sequence, end_sequence; /* of the record that is to come next, and behind the last */
            uint64_t at;                     /* the first byte that has not been looked at */
            uint64_t item_offset, item_end;  /* of the item that `at` lies in; 0: it lies in none */
            bool is_record;
            uint32_t crc, crc_stated;
            uint64_t file_size;
            bool knows_last_block; /* the one before `end` */
            uint32_t last_block_crc;
        } segment;
        struct {
            uint32_t group;
            uint64_t index, cluster, content_size;
        } checkpoint;
    };
};

/* OK, or ERROR_CORRUPT. */
static inline int file_check_take(struct file_check *check, const uint8_t *piece)
{
    return check->take(check, piece);
}

/* ---- file_check_segment.c ---- */

enum wal_use {
    WAL_USE_NONE,     /* the log has no file with that number */
    WAL_USE_RENAMING, /* a file is being renamed to it */
    WAL_USE_SPARE,
    WAL_USE_SEGMENT,
};
enum wal_use wal_use_of(const struct wal *wal, uint32_t number);
/* Calls `visit` with the number of each file that has one of those uses. */
void wal_list_files(const struct wal *wal, void (*visit)(void *context, uint32_t number), void *context);
/* From now on `renamed` is told when a file gets another number, as a recycled segment does. */
void wal_watch_renames(struct wal *wal, void (*renamed)(void *context, uint32_t from, uint32_t to), void *context);
/* From now on `unreadable` is told when wal_read fails because the file of that segment is damaged or gone. */
typedef void wal_unreadable_fn(void *context, uint32_t segment, uint32_t group, uint64_t position, int error);
void wal_watch_reads(struct wal *wal, wal_unreadable_fn *unreadable, void *context);

/* Of a spare or a segment: the records that are durable now, and then the rest of the file. */
void file_check_segment(struct file_check *out, const struct wal *wal, uint32_t number);
/* The file has another number, so its records do not count any more. The check goes on with the rest. */
void file_check_renamed(struct file_check *check);
/* Call it before each piece. It moves the piece behind what the log has begun to write since the check began, and
 * returns true if it did. */
bool file_check_avoid_writes(struct file_check *check, const struct wal *wal, uint32_t number);
/* Would a start take a spare with that first block for a damaged segment? */
bool wal_spare_head_misleads(const uint8_t block[DISK_ALIGNMENT]);
void wal_segment_name(char out[DISK_NAME_SIZE_MAX], uint32_t number);
/* False unless that is the name of a segment or a spare. */
bool wal_segment_of(const char *name, uint32_t *number);
/* True if the file of one of the youngest segments has been cut short. `number` is then the youngest of those. */
bool wal_find_truncated(const struct wal *wal, uint32_t *number);
/* The number of the place-th segment in use, the oldest first. False behind the last. */
bool wal_segment_number(const struct wal *wal, uint32_t place, uint32_t *number);
bool wal_has_segment(const struct wal *wal, uint32_t number);
/* True while the file of a segment that the log has let go of still has its old name. */
bool wal_is_recycling(const struct wal *wal);
/* No more records go into that segment, and its file is removed once those in it are released. */
void wal_segment_close(struct wal *wal, uint32_t number);
/* The position up to which a group must release its records, so that it holds none in that segment or an older one. */
uint64_t wal_position_behind(const struct wal *wal, uint32_t group, uint32_t number);

/* ---- wal_spare.c ---- */

/* Removes a spare at once, and has another allocated. 0, also if there is no such spare, or a negative error. */
int wal_spare_discard(struct wal *wal, uint32_t number);

/* ---- file_check_checkpoint.c ---- */

/* Of the first so many bytes of the value file with that name. */
void file_check_values(struct file_check *out, const char *name, uint64_t size);
void file_check_checkpoint(struct file_check *out, uint64_t cluster, uint32_t group, uint64_t index);
void checkpoint_file_name(char out[DISK_NAME_SIZE_MAX], uint32_t group, uint64_t index);
/* False unless that is the name of a finished checkpoint's file. */
bool checkpoint_file_of(const char *name, uint32_t *group, uint64_t *index);

#endif
