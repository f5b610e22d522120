/* Writing a backup of any form (backup_file.h). */
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/crc32c.h"
#include "tools/backup/backup_file.h"
#include "host/real/durable.h"
#include "host/real/private.h"

enum { BLOCK_SIZE = 64 << 10 };

static void require(bool done, const char *verb, const char *name)
{
    if (!done)
        moving_fail("cannot %s %s: %s", verb, name, strerror(errno));
}

static bool is_regular(int file)
{
    struct stat status;
    return fstat(file, &status) == 0 && S_ISREG(status.st_mode);
}

void backup_sync_name(const char *path)
{
    require(durable_sync_name(path), "sync the directory of", path);
}

/* Afterwards reads show what the disk has. The cache would also show what the disk has failed to write. */
static void sync_and_drop_cache(const struct backup_writer *writer)
{
    require(fdatasync(writer->file) == 0, "sync", writer->name);
    errno = posix_fadvise(writer->file, 0, 0, POSIX_FADV_DONTNEED);
    require(errno == 0 || errno == ENOSYS || errno == EINVAL, "read back", writer->name);
}

/* ---- opening ---- */

static _Noreturn void refuse_second_writer(const char *name)
{
    moving_fail("another `lockstep backup save` is writing %s", name);
}

static bool is_plain(const struct backup_form *form)
{
    return form->k + form->m == 1 && form->secret->kind == SECRET_NONE;
}

static struct pieces_label shape_of(const struct backup_form *form)
{
    return (struct pieces_label){.k = (uint8_t)form->k, .m = (uint8_t)form->m};
}

static void refuse_other_shape(const struct pieces *pieces, const struct backup_form *form)
{
    const struct pieces_label *label = &pieces->label;
    if (label->k != form->k || label->m != form->m)
        moving_fail("%s has %u+%u pieces; name that many with --pieces %u+%u, or save to another place", pieces->name,
                    label->k, label->m, label->k, label->m);
}

/* Only the checksums of a whole save tell it from a piece that has lost its magic. */
static bool is_plain_without_magic(const struct piece_file *piece)
{
    struct backup_reader reader;
    int file = piece->state == PIECE_FOREIGN ? open(piece->path, O_RDONLY | O_CLOEXEC) : -1;
    if (file < 0)
        return false;
    backup_scan_plain(&reader, file, piece->path);
    bool plain = !reader.foreign;
    backup_read_end(&reader);
    close(file);
    return plain;
}

bool backup_require_form(const struct backup_paths *paths, const struct backup_form *form)
{
    struct pieces *pieces = pieces_open(paths, O_RDONLY, -1);
    bool plain = pieces->files->state == PIECE_PLAIN || is_plain_without_magic(pieces->files);
    if (pieces->label.k > 0) {
        refuse_other_shape(pieces, form);
        packed_close(packed_open(pieces, form->secret));
        return true;
    }
    /* Without this, a series whose files cannot be read would go on under any key, or none. */
    for (const struct piece_file *file = pieces->files; file < pieces->files + pieces->file_count; file++)
        if (file->state == PIECE_NEWER || (file->state == PIECE_UNREADABLE && file->error == EACCES))
            backup_refuse_foreign(pieces, false);
    if (plain && !is_plain(form))
        backup_refuse_foreign(pieces, false);
    pieces_close(pieces);
    return plain;
}

/* Takes what the scan has found, and ends it. False: the backup is damaged, and the writer may decline. */
static bool take_scan(struct backup_writer *writer, struct backup_reader *reader, bool may_decline)
{
    if (!may_decline && reader->damaged && !reader->foreign && reader->chapter_count > 0)
        moving_fail("%s %s; `lockstep backup check` tells how far it reaches. Take another copy, or save to a new file",
                    reader->name, reader->damage);
    if (!may_decline)
        backup_refuse_damage(reader, 0);
    if (!may_decline && reader->plain.lacks_magic)
        moving_fail("%s can be restored, but is not whole; save to a new file", reader->name);
    if (reader->damaged)
        moving_warn("%s %s", reader->name, reader->damage);
    archive_place_copy(&writer->saved, &reader->saved);
    reader->packed = NULL; /* the writer keeps it */
    backup_read_end(reader);
    return !reader->damaged && !reader->plain.lacks_magic;
}

static void tell_unfinished(const struct backup_writer *writer, uint64_t size)
{
    if (size > 0)
        moving_say("%s ends in %" PRIu64 " bytes of an unfinished save, which are cut off", writer->name, size);
}

static bool go_on_plain(struct backup_writer *writer, const struct backup_paths *paths, const struct backup_form *form,
                        bool may_decline)
{
    struct backup_reader reader;
    writer->file = open(writer->name, O_RDWR | O_CREAT | O_CLOEXEC, PRIVATE_FILE_MODE); /* it may be something else */
    require(writer->file >= 0, "open", writer->name);
    if (flock(writer->file, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        refuse_second_writer(writer->name);
    if (backup_is_packed(writer->file))
        (void)backup_require_form(paths, form);
    sync_and_drop_cache(writer); /* the previous save may have ended with a write error */
    backup_scan_plain(&reader, writer->file, writer->name);
    if (!take_scan(writer, &reader, may_decline))
        return false;
    require(private_keep(writer->file), "restrict access to", writer->name);
    tell_unfinished(writer, reader.unfinished);
    backup_abandon(writer);
    backup_sync_name(writer->name);
    return true;
}

/* A first save may have been stopped before it had made all files. */
static bool lacks_only_files(const struct pieces *pieces)
{
    for (const struct piece_file *file = pieces->files; file < pieces->files + pieces->file_count; file++)
        if (file->state != PIECE_OURS && file->state != PIECE_ABSENT && file->state != PIECE_LOST &&
            (file->state != PIECE_BLANK || file->size >= PIECE_HEAD_SIZE))
            return false;
    return true;
}

static bool go_on_packed(struct backup_writer *writer, const struct backup_paths *paths, const struct backup_form *form,
                         bool may_decline)
{
    struct backup_reader reader;
    struct pieces *pieces = pieces_open(paths, O_RDWR, -1);
    const char *busy = pieces_lock(pieces);
    if (busy != NULL)
        refuse_second_writer(busy);
    writer->name = pieces->name;
    pieces->disks = form->disks;
    if (pieces->label.k == 0)
        pieces_spare_missing(pieces, form->k, true);
    if (pieces->label.k == 0 && may_decline && !lacks_only_files(pieces)) {
        pieces_tell_troubles(pieces);
        pieces_close(pieces);
        return false;
    }
    if (pieces->label.k == 0) {
        backup_refuse_foreign(pieces, false);
        writer->packed = packed_begin(pieces, shape_of(form), form->secret);
        return true;
    }
    refuse_other_shape(pieces, form);
    writer->packed = packed_open(pieces, form->secret);
    pieces_sync(pieces);
    backup_scan_packed(&reader, writer->packed);
    if (!take_scan(writer, &reader, may_decline))
        return false;
    bool anew = writer->saved.size == 0 && lacks_only_files(pieces);
    if (!may_decline) /* a series begins a new file instead */
        pieces_spare_missing(pieces, form->k, anew);
    if (!anew && pieces_whole_count(pieces) + pieces_lost_count(pieces) < pieces->file_count) {
        if (!may_decline)
            moving_fail("not all pieces of %s are whole; run `lockstep backup repair` first, or save to new files",
                        pieces->name);
        return false;
    }
    tell_unfinished(writer, reader.unfinished);
    if (anew)
        pieces_begin(pieces, &pieces->label);
    else
        backup_abandon(writer);
    return true;
}

static void begin_stream(struct backup_writer *writer, bool output, const struct backup_form *form)
{
    writer->stream = true;
    writer->file = output ? dup(STDOUT_FILENO) : open(writer->name, O_WRONLY | O_CLOEXEC);
    require(writer->file >= 0, "open", writer->name);
    if (isatty(writer->file))
        moving_fail("%s is a terminal; name a file, or pipe the backup into a program", writer->name);
    require(private_keep(writer->file), "restrict access to", writer->name);
    require(dup2(STDERR_FILENO, STDOUT_FILENO) >= 0, "use", "standard error");
    if (!is_plain(form))
        writer->packed = packed_begin(pieces_of_stream(writer->name, writer->file), shape_of(form), form->secret);
}

bool backup_append(struct backup_writer *out, const struct backup_paths *paths, const struct backup_form *form,
                   bool may_decline)
{
    struct stat status;
    const char *path = paths->list[0];
    bool output = strcmp(path, "-") == 0;
    *out =
        (struct backup_writer){.name = output ? "standard output" : path, .file = -1, .is_scratch = form->is_scratch};
    if (paths->count == 1 && (output || (stat(path, &status) == 0 && !S_ISREG(status.st_mode)))) {
        begin_stream(out, output, form);
        return true;
    }
    bool goes_on = (is_plain(form) ? go_on_plain : go_on_packed)(out, paths, form, may_decline);
    if (!goes_on)
        backup_write_end(out);
    return goes_on;
}

void backup_write_end(struct backup_writer *writer)
{
    if (writer->carrier != NULL)
        writer->carrier->end(writer);
    if (writer->packed != NULL)
        packed_close(writer->packed);
    else
        close(writer->file);
    *writer = (struct backup_writer){.file = -1};
}

/* ---- saving ---- */

static void put(struct backup_writer *writer, struct span bytes)
{
    for (size_t done = 0; done < bytes.size;) {
        ssize_t count = write(writer->file, bytes.data + done, bytes.size - done);
        require(count > 0 && durable_write_behind(writer->file, (size_t)count, &writer->cached), "write", writer->name);
        writer->crc = crc32c(writer->crc, bytes.data + done, (size_t)count);
        done += (size_t)count;
    }
}

void backup_write(struct backup_writer *writer, enum archive_kind kind, uint32_t group, struct span body)
{
    const struct archive_record record = {kind, group, body};
    uint8_t head[ARCHIVE_HEAD_SIZE];
    if (archive_follow(&writer->place, &record) != OK)
        moving_fail("what the cluster sends of group %" PRIu32 " does not continue %s", group, writer->name);
    archive_head(&record, head);
    if (writer->packed != NULL) {
        packed_write(writer->packed, span_of(head, sizeof head), body);
        if (writer->carrier != NULL)
            writer->carrier->carry(writer);
        return;
    }
    put(writer, span_of(head, sizeof head));
    put(writer, body);
}

static void read_back(struct backup_writer *writer)
{
    uint8_t block[BLOCK_SIZE];
    uint32_t crc = 0;
    if (writer->is_scratch)
        return;
    if (is_regular(writer->file))
        sync_and_drop_cache(writer);
    if (writer->stream)
        return;
    struct stat status;
    if (fstat(writer->file, &status) == 0 && status.st_nlink == 0) {
        moving_leaves("what it held is lost; save again");
        moving_fail("%s was deleted while it was written", writer->name);
    }
    for (ssize_t count; (count = pread(writer->file, block, sizeof block, (off_t)writer->checked)) != 0;) {
        require(count > 0, "read back", writer->name);
        crc = crc32c(crc, block, (size_t)count);
        writer->checked += (size_t)count;
    }
    if (crc != writer->crc || writer->checked != writer->place.size)
        moving_fail("%s does not read back as it was written; check its disk", writer->name);
    writer->crc = 0;
}

void backup_commit(struct backup_writer *writer, int64_t time_ns)
{
    uint8_t body[8];
    store_u64(body, (uint64_t)time_ns);
    if (writer->packed == NULL)
        read_back(writer);
    backup_write(writer, ARCHIVE_SAVED, 0, span_of(body, sizeof body));
    if (writer->packed == NULL)
        read_back(writer);
    else
        pieces_commit(writer->packed->pieces);
    writer->saved = writer->place;
    if (writer->carrier != NULL)
        writer->carrier->commit(writer);
}

void backup_abandon(struct backup_writer *writer)
{
    if (writer->stream) {
        writer->place.group_count = 0;
        return;
    }
    writer->place = writer->saved;
    if (writer->carrier != NULL) {
        writer->carrier->abandon(writer);
        return;
    }
    if (writer->packed != NULL) {
        pieces_cut(writer->packed->pieces);
        return;
    }
    writer->checked = writer->saved.size;
    writer->crc = 0;
    require(ftruncate(writer->file, (off_t)writer->checked) == 0 && lseek(writer->file, 0, SEEK_END) >= 0, "cut",
            writer->name);
}

void backup_regain(struct backup_writer *writer, int64_t duration_ns)
{
    if (writer->packed != NULL)
        pieces_regain(writer->packed->pieces, duration_ns);
}

uint64_t backup_size(const struct backup_writer *writer)
{
    if (writer->packed == NULL || writer->saved.size == 0)
        return writer->saved.size;
    return writer->packed->pieces->saved.offset * writer->packed->pieces->file_count;
}
