/* A chapter of an archive (node/backup/archive.h) that has been checked, wherever its records lie. */
#ifndef LOCKSTEP_CLI_BACKUP_CHAPTER_H
#define LOCKSTEP_CLI_BACKUP_CHAPTER_H

#include "node/backup/archive.h"

/* Before a record: how many bytes and records of the archive precede it. */
struct record_cursor {
    uint64_t at, number;
};

struct record_source {
    /* Of the body it gives only the size. */
    struct archive_record (*head)(struct record_source *source, struct record_cursor cursor);
    /* Valid until the next body is asked for. */
    struct span (*body)(struct record_source *source, struct record_cursor cursor);
};

/* Up to its last SAVED. */
struct chapter {
    struct record_source *source;
    struct record_cursor begin;
    uint64_t end;
    int64_t saved_ns;
    const char *const *rules_off; /* for the laboratory (contract/rules.h) */
};

/* Takes the head of the record at the cursor, and moves behind it. False: the chapter has ended. */
static inline bool chapter_next(const struct chapter *chapter, struct record_cursor *cursor, struct archive_record *out)
{
    if (cursor->at >= chapter->end)
        return false;
    *out = chapter->source->head(chapter->source, *cursor);
    *cursor = (struct record_cursor){cursor->at + ARCHIVE_HEAD_SIZE + out->body.size, cursor->number + 1};
    return true;
}

#endif
