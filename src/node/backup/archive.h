/* The format of backups. All numbers are little-endian.
 *
 *     archive = chapter...
 *     chapter = "LKBACKUP", u32 version, u32 zero, record...          it needs nothing of those before it
 *     record  = u32 CRC32C of all that follows in it, u32 kind, u32 group, u32 size, body
 *
 *     GROUP       origin (node_backup.h), u64 index, u64 size of the state there (0: empty), u64 size of its tables
 *     STATE       u64 offset, the next bytes of that state
 *     DELIVERIES  the next ones (node_stream.h)
 *     SAVED       i64 the cluster's time: what stands before it counts
 *
 * An archive only grows. SAVED is written when all before it is durable, so whatever cannot be read is a torn end if no
 * SAVED follows, and damage if one does. */
#ifndef LOCKSTEP_NODE_BACKUP_ARCHIVE_H
#define LOCKSTEP_NODE_BACKUP_ARCHIVE_H

#include "node/backup/node_backup.h"

#define ARCHIVE_MAGIC "LKBACKUP"
enum { ARCHIVE_HEAD_SIZE = 16, ARCHIVE_SAVED_SIZE = ARCHIVE_HEAD_SIZE + 8, ARCHIVE_GROUP_SIZE = ORIGIN_SIZE + 24 };
/* In a chapter, dropped ones included. */
enum { ARCHIVE_GROUPS_MAX = 2048 };

enum archive_kind { ARCHIVE_CHAPTER, ARCHIVE_GROUP, ARCHIVE_STATE, ARCHIVE_DELIVERIES, ARCHIVE_SAVED };

struct archive_record {
    enum archive_kind kind;
    uint32_t group;
    struct span body;
};

struct archive_base {
    struct group_origin origin;
    uint64_t index, size, table_size;
};
struct span archive_base_encode(const struct archive_base *base, uint8_t out[ARCHIVE_GROUP_SIZE]);
bool archive_base_decode(struct span body, struct archive_base *out);

struct archive_group {
    uint32_t group, last_crc;   /* of the last delivery, */
    uint64_t last_first, index; /* and its first (0: there is none) and last index */
    int64_t last_ns;            /* and its time */
    uint64_t state_size, state_have;
};

/* Where an archive stands behind some record; all zeros at its beginning. */
struct archive_place {
    uint64_t size, chapter_at;
    uint64_t cluster;
    int64_t saved_ns; /* 0: nothing of this chapter counts yet */
    uint32_t group_count;
    struct archive_group groups[ARCHIVE_GROUPS_MAX];
};

/* Takes as long as it has groups. */
void archive_place_copy(struct archive_place *out, const struct archive_place *place);
/* NULL: the chapter has no such group. */
struct archive_group *archive_group_of(struct archive_place *place, uint32_t group);
/* Moves behind a record, for writers and readers alike. 0; ERROR_CORRUPT: it cannot follow there; ERROR_VERSION. */
int archive_follow(struct archive_place *place, const struct archive_record *record);
/* What stands before the body. */
void archive_head(const struct archive_record *record, uint8_t out[ARCHIVE_HEAD_SIZE]);
/* The reverse. Of the body it gives only the size. False: those bytes begin with no head. */
bool archive_head_decode(struct span bytes, struct archive_record *out);
/* Takes one from the front of any bytes, without looking at its checksum. False: none is whole. */
bool archive_next(struct span *rest, struct archive_record *out);
/* Is there a sound SAVED anywhere in those bytes? */
bool archive_has_saved(struct span bytes);

enum archive_step {
    ARCHIVE_AT_RECORD,
    ARCHIVE_AT_SAVED,
    ARCHIVE_AT_END,
    ARCHIVE_DAMAGED,
    ARCHIVE_NEWER,
    ARCHIVE_FOREIGN
};
/* Checks the next record, and moves behind it. `rest` is the archive from place->size on. The end may be torn; anything
 * else is at place->size. */
enum archive_step archive_walk(struct span rest, struct archive_place *place);

#endif
