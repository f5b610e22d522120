/* An archive (node/backup/archive.h) in a file or a stream, plain or packed (pieces/packed.h). Whatever fails in
 * this folder says why and ends the process (common/moving.h). */
#ifndef LOCKSTEP_CLI_BACKUP_BACKUP_FILE_H
#define LOCKSTEP_CLI_BACKUP_BACKUP_FILE_H

#include "base/error.h"
#include "tools/backup/pieces/packed.h"
#include "tools/backup/plain_file.h"

/* ---- reading (backup_read.c) ---- */

/* It points into itself, so it cannot be copied. */
struct backup_reader {
    struct packed *packed; /* NULL: it is plain */
    struct plain_file plain;
    bool closes_plain;

    const char *name;
    struct chapter *chapters; /* those before any damage, all checked */
    uint32_t chapter_count, chapter_capacity;
    struct archive_place saved; /* behind the last of them */
    uint64_t unfinished;        /* bytes behind that, in each file */
    bool damaged;
    bool foreign;     /* it counts as damaged, but may never have been a backup */
    char damage[200]; /* what follows the name in a sentence */
};

/* False: it ends, or is damaged, before its first save is complete. */
bool backup_try_read(struct backup_reader *out, const struct backup_paths *paths, const struct secret *secret);
/* The same, but there is at least one chapter. */
void backup_read(struct backup_reader *out, const struct backup_paths *paths, const struct secret *secret);
/* Fails if it is damaged. The message suggests restoring to `last_ns`, unless that is 0. */
void backup_refuse_damage(const struct backup_reader *reader, int64_t last_ns);
void backup_read_end(struct backup_reader *reader);

/* For media (medium.h). "-" is standard input. It warns of each file that is not a whole piece. */
void backup_read_files(struct backup_reader *out, const struct backup_paths *paths, const struct secret *secret);
/* Takes over the pieces. */
void backup_read_pieces(struct backup_reader *out, struct pieces *pieces, const struct secret *secret);

/* For writers, which have opened it themselves and keep it. */
void backup_scan_plain(struct backup_reader *out, int file, const char *name);
void backup_scan_packed(struct backup_reader *out, struct packed *packed);
/* Is that file encrypted, or a piece? */
bool backup_is_packed(int file);
/* For files of which none is a piece: fails, unless all are absent or empty, and not all absent if `must_exist`. */
void backup_refuse_foreign(const struct pieces *pieces, bool must_exist);

/* ---- writing (backup_write.c) ---- */

struct backup_form {
    uint32_t k, m; /* 1+0 for one file */
    const struct secret *secret;
    struct piece_disks *disks; /* NULL: all pieces are needed; else up to m may be lost while it is written */
    bool is_scratch; /* a plain file that only this command reads, with its checksums, so it need not be durable */
};

struct backup_writer;

/* Takes what a writer has packed into a temporary stream to where it is kept. */
struct backup_carrier {
    /* After each record. */
    void (*carry)(struct backup_writer *writer);
    /* After a SAVED and its mark. It returns when that save is durable. */
    void (*commit)(struct backup_writer *writer);
    /* Goes back to the last commit. */
    void (*abandon)(struct backup_writer *writer);
    void (*end)(struct backup_writer *writer);
};

struct backup_writer {
    const char *name;
    const struct backup_carrier *carrier; /* NULL: it writes to the backup's own files */
    struct packed *packed;                /* NULL: it is plain, in `file` */
    int file;
    bool stream, is_scratch;
    struct archive_place place, saved;
    uint64_t checked; /* bytes of a plain file that were read back, */
    uint32_t crc;     /* and of those since */
    size_t cached;    /* for durable_write_behind */
};

/* These two are `append` and `require_form` of medium.h, for files. "-" is standard output; what is printed from then
 * on goes to standard error. */
bool backup_append(struct backup_writer *out, const struct backup_paths *paths, const struct backup_form *form,
                   bool may_decline);
bool backup_require_form(const struct backup_paths *paths, const struct backup_form *form);
void backup_write(struct backup_writer *writer, enum archive_kind kind, uint32_t group, struct span body);
/* Makes all durable, reads it back, and lets it count. */
void backup_commit(struct backup_writer *writer, int64_t time_ns);
/* Gives up what does not count yet; a stream goes on with a new chapter. */
void backup_abandon(struct backup_writer *writer);
/* Between two saves: spends up to that long on the pieces that are lost (pieces_regain). */
void backup_regain(struct backup_writer *writer, int64_t duration_ns);
/* The bytes that count, in all of its files together. */
uint64_t backup_size(const struct backup_writer *writer);
void backup_write_end(struct backup_writer *writer);

/* Makes the name of a file or directory durable. */
void backup_sync_name(const char *path);

#endif
