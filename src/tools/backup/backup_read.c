/* Reading a backup of any form (backup_file.h). */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "protocol/registry.h"
#include "tools/backup/backup_file.h"
#include "tools/backup/backup_time.h"
#include "tools/backup/medium.h"

enum { BLOCK_SIZE = 64 << 10, MAGIC_SIZE = sizeof ARCHIVE_MAGIC - 1 };

static void require(bool done, const char *verb, const char *name)
{
    if (!done)
        moving_fail("cannot %s %s: %s", verb, name, strerror(errno));
}

/* ---- scanning ---- */

static void note_saved(struct backup_reader *reader, const struct archive_place *place, struct record_cursor begin)
{
    if (reader->chapter_count > 0 && place->chapter_at == reader->saved.chapter_at)
        reader->chapter_count--;
    const struct chapter chapter = {.source = reader->packed != NULL ? &reader->packed->source : &reader->plain.source,
                                    .begin = begin,
                                    .end = place->size,
                                    .saved_ns = place->saved_ns};
    moving_require_memory(
        array_append(moving_heap(), &reader->chapters, &reader->chapter_count, &reader->chapter_capacity, chapter));
    archive_place_copy(&reader->saved, place);
}

/* Returns the number of the archive's bytes that are sound. */
static uint64_t scan(struct backup_reader *reader)
{
    struct archive_place place = {0};
    struct record_cursor begin = {0};
    enum archive_step step;
    for (uint64_t number = 0;; number++) {
        step = reader->packed != NULL ? packed_walk(reader->packed, &place) : plain_file_walk(&reader->plain, &place);
        if (step != ARCHIVE_AT_RECORD && step != ARCHIVE_AT_SAVED)
            break;
        if (place.chapter_at != begin.at)
            begin = (struct record_cursor){place.chapter_at, number};
        if (step == ARCHIVE_AT_SAVED)
            note_saved(reader, &place, begin);
    }
    if (step == ARCHIVE_NEWER)
        moving_fail("%s has a format, level or protocol that this build does not know; %s", reader->name,
                    lessons_missing_or("use the one that wrote it"));
    reader->foreign = step == ARCHIVE_FOREIGN || (reader->plain.lacks_magic && reader->chapter_count == 0);
    reader->damaged = step == ARCHIVE_DAMAGED || reader->foreign;
    return place.size;
}

void backup_scan_plain(struct backup_reader *out, int file, const char *name)
{
    *out = (struct backup_reader){.name = name};
    plain_file_begin(&out->plain, file, name);
    snprintf(out->damage, sizeof out->damage, "is damaged in the record at byte %" PRIu64, scan(out));
    if (out->damaged && out->plain.error != 0)
        moving_warn("cannot read %s: %s", name, strerror(out->plain.error));
    if (out->foreign)
        snprintf(out->damage, sizeof out->damage, "is not a backup of lockstep, or its beginning is damaged");
    else if (out->plain.lacks_magic)
        moving_warn("%s is damaged in its first %d bytes, which hold no data", name, MAGIC_SIZE);
    out->unfinished = out->plain.size - out->saved.size;
}

void backup_scan_packed(struct backup_reader *out, struct packed *packed)
{
    const struct pieces *pieces = packed->pieces;
    *out = (struct backup_reader){.packed = packed, .name = pieces->name};
    (void)scan(out);
    memcpy(out->damage, packed->damage, sizeof out->damage);
    out->unfinished = pieces->end - pieces->saved.offset;
    if (pieces->file_count > 1 || !out->damaged)
        pieces_tell_troubles(pieces);
}

void backup_refuse_damage(const struct backup_reader *reader, int64_t last_ns)
{
    if (reader->foreign)
        moving_fail("%s is not a backup of lockstep, or its beginning is damaged. It is left as it is; unpack a "
                    "compressed one, and give an RDB file to `lockstep import`",
                    reader->name);
    if (reader->damaged && last_ns == 0)
        moving_fail("%s %s; take another copy, or save to a new file", reader->name, reader->damage);
    if (reader->damaged)
        moving_fail("%s %s; `lockstep restore --at` reaches up to %s. Take another copy, or save to a new file",
                    reader->name, reader->damage, time_text(last_ns).text);
}

/* ---- opening ---- */

bool backup_is_packed(int file)
{
    uint8_t magic[PIECE_MAGIC_SIZE];
    return pread(file, magic, sizeof magic, 0) == (ssize_t)sizeof magic &&
           memcmp(magic, PIECE_MAGIC, sizeof magic) == 0;
}

void backup_refuse_foreign(const struct pieces *pieces, bool must_exist)
{
    char text[PIECES_TEXT_SIZE];
    bool exists = false;
    for (const struct piece_file *file = pieces->files; file < pieces->files + pieces->file_count; file++) {
        if (file->state == PIECE_PLAIN)
            moving_fail("%s is neither encrypted nor a piece; name it alone, without a key, a passphrase or --pieces",
                        file->path);
        if (file->state != PIECE_ABSENT && file->state != PIECE_BLANK && file->state != PIECE_LOST &&
            pieces_trouble(pieces, file, text))
            moving_fail("%s. It is left as it is", text);
        exists = exists || file->state == PIECE_BLANK;
    }
    if (must_exist && !exists)
        moving_fail("cannot open %s: %s", pieces->files->path, strerror(ENOENT));
}

static int spooled(int stream, const char *name)
{
    int spool = moving_spool();
    uint8_t block[BLOCK_SIZE];
    for (ssize_t count; (count = read(stream, block, sizeof block)) != 0;) {
        require(count > 0, "read", name);
        moving_spool_write(spool, span_of(block, (size_t)count));
    }
    close(stream);
    return spool;
}

static int open_one(const char **name)
{
    struct stat status;
    bool input = strcmp(*name, "-") == 0;
    int file = input ? dup(STDIN_FILENO) : open(*name, O_RDONLY | O_CLOEXEC);
    *name = input ? "standard input" : *name;
    require(file >= 0, "open", *name);
    if (isatty(file))
        moving_fail("%s is a terminal; name a file, or pipe one in", *name);
    return fstat(file, &status) == 0 && S_ISREG(status.st_mode) ? file : spooled(file, *name);
}

void backup_read_pieces(struct backup_reader *out, struct pieces *pieces, const struct secret *secret)
{
    if (pieces->label.k == 0) {
        backup_refuse_foreign(pieces, true);
        *out = (struct backup_reader){.name = pieces->files->path};
        pieces_close(pieces);
        return;
    }
    struct packed *packed = packed_open(pieces, secret);
    packed_keep_catalogue(packed);
    backup_scan_packed(out, packed);
}

void backup_read_files(struct backup_reader *out, const struct backup_paths *paths, const struct secret *secret)
{
    struct backup_paths named = *paths;
    int file = named.count == 1 ? open_one(&named.list[0]) : -1;
    if (file < 0 || secret->kind != SECRET_NONE || backup_is_packed(file)) {
        backup_read_pieces(out, pieces_open(&named, O_RDONLY, file), secret);
    } else {
        backup_scan_plain(out, file, named.list[0]);
        out->closes_plain = true;
    }
}

bool backup_try_read(struct backup_reader *out, const struct backup_paths *paths, const struct secret *secret)
{
    paths->medium->read(out, paths, secret);
    return out->chapter_count > 0;
}

void backup_read(struct backup_reader *out, const struct backup_paths *paths, const struct secret *secret)
{
    if (backup_try_read(out, paths, secret))
        return;
    backup_refuse_damage(out, 0);
    moving_fail("%s ends before its first save is complete, so nothing can be restored from it", out->name);
}

void backup_read_end(struct backup_reader *reader)
{
    plain_file_end(&reader->plain);
    if (reader->closes_plain)
        close(reader->plain.file);
    if (reader->packed != NULL)
        packed_close(reader->packed);
    heap_free(moving_heap(), reader->chapters);
}
