/* An archive (node/backup/archive.h) in a file or a stream. As in moving/, whatever fails in this folder says why and
 * ends the process. */
#ifndef LOCKSTEP_CLI_BACKUP_BACKUP_FILE_H
#define LOCKSTEP_CLI_BACKUP_BACKUP_FILE_H

#include "base/error.h"
#include "cli/moving/moving.h"
#include "node/backup/archive.h"

/* Up to its last SAVED. */
struct chapter {
    struct span bytes;
    int64_t saved_ns;
};

struct backup_reader {
    const char *name;
    struct span bytes;
    struct chapter *chapters; /* those before any damage, all checked */
    uint32_t chapter_count, chapter_capacity;
    struct archive_place saved; /* behind the last of them */
    bool damaged;
    uint64_t damaged_at;
};

/* "-" is standard input. There is at least one chapter. */
void backup_read(struct backup_reader *out, const char *path);
void backup_refuse_damage(const struct backup_reader *reader);

struct backup_writer {
    const char *name;
    int file;
    bool stream;
    struct archive_place place, saved;
    uint64_t checked; /* bytes that were read back, */
    uint32_t crc;     /* and of those since */
};

/* Goes on behind the last SAVED. "-" is standard output; what is printed from then on goes to standard error. */
void backup_append(struct backup_writer *out, const char *path);
void backup_write(struct backup_writer *writer, enum archive_kind kind, uint32_t group, struct span body);
/* Makes all durable, reads it back, and lets it count. */
void backup_commit(struct backup_writer *writer, int64_t time_ns);
/* Gives up what does not count yet; a stream goes on with a new chapter. */
void backup_abandon(struct backup_writer *writer);

/* Makes the name of a file or directory durable. */
void backup_sync_name(const char *path);

#endif
