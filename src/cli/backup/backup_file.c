/* An archive in a file or a stream (backup_file.h). */
#include "cli/backup/backup_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "base/crc32c.h"
#include "cli/backup/backup_time.h"
#include "host/real/durable.h"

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

/* ---- reading ---- */

static int spooled(int stream, const char *name)
{
    int spool = moving_spool();
    uint8_t block[BLOCK_SIZE];
    for (ssize_t count; (count = read(stream, block, sizeof block)) != 0;) {
        require(count > 0, "read", name);
        moving_spool_write(spool, span_of(block, (size_t)count));
    }
    return spool;
}

static void note_saved(struct backup_reader *reader, const struct archive_place *place)
{
    if (reader->chapter_count == 0 || place->chapter_at != reader->saved.chapter_at)
        moving_require_memory(
            array_push(moving_heap(), &reader->chapters, &reader->chapter_count, &reader->chapter_capacity) != NULL);
    reader->chapters[reader->chapter_count - 1] =
        (struct chapter){{reader->bytes.data + place->chapter_at, place->size - place->chapter_at}, place->saved_ns};
    archive_place_copy(&reader->saved, place);
}

static void scan(struct backup_reader *out, int file, const char *name)
{
    off_t size = lseek(file, 0, SEEK_END);
    void *bytes = size > 0 ? mmap(NULL, (size_t)size, PROT_READ, MAP_PRIVATE, file, 0) : NULL;
    require(size >= 0 && bytes != MAP_FAILED, "read", name);
    *out = (struct backup_reader){.name = name, .bytes = {bytes, (size_t)size}};
    struct archive_place place = {0};
    enum archive_step step;
    while ((step = archive_walk(out->bytes, &place)) == ARCHIVE_AT_SAVED)
        note_saved(out, &place);
    if (step == ARCHIVE_FOREIGN)
        moving_fail("%s is not a backup of lockstep, and is left as it is; unpack a compressed one, and give an RDB "
                    "file to `lockstep import`",
                    name);
    if (step == ARCHIVE_NEWER)
        moving_fail("%s has a format, level or protocol that this build does not know; use the one that wrote it",
                    name);
    out->damaged = step == ARCHIVE_DAMAGED;
    out->damaged_at = place.size;
}

void backup_refuse_damage(const struct backup_reader *reader)
{
    if (reader->damaged && reader->chapter_count == 0)
        moving_fail("%s is damaged in the record at byte %" PRIu64 "; take another copy, or save to a new file",
                    reader->name, reader->damaged_at);
    if (reader->damaged)
        moving_fail("%s is damaged in the record at byte %" PRIu64 "; `lockstep restore --at` reaches up to %s. Take "
                    "another copy, or save to a new file",
                    reader->name, reader->damaged_at, time_text(reader->saved.saved_ns).text);
}

void backup_read(struct backup_reader *out, const char *path)
{
    bool input = strcmp(path, "-") == 0;
    const char *name = input ? "standard input" : path;
    int file = input ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
    require(file >= 0, "open", name);
    if (isatty(file))
        moving_fail("%s is a terminal; name a file, or pipe one in", name);
    scan(out, is_regular(file) ? file : spooled(file, name), name);
    if (out->chapter_count > 0)
        return;
    backup_refuse_damage(out);
    moving_fail("%s ends before its first save is complete, so nothing can be restored from it", name);
}

/* ---- writing ---- */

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

static void go_on(struct backup_writer *writer)
{
    struct backup_reader reader;
    if (flock(writer->file, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        moving_fail("another `lockstep backup save` is writing %s", writer->name);
    sync_and_drop_cache(writer); /* the previous save may have ended with a write error */
    scan(&reader, writer->file, writer->name);
    backup_refuse_damage(&reader);
    if (reader.bytes.size > 0)
        munmap((void *)reader.bytes.data, reader.bytes.size);
    if (reader.bytes.size > reader.saved.size)
        moving_say("%s ends in %" PRIu64 " bytes of an unfinished save, which are cut off", writer->name,
                   reader.bytes.size - reader.saved.size);
    writer->saved = reader.saved;
    backup_abandon(writer);
    backup_sync_name(writer->name);
}

void backup_append(struct backup_writer *out, const char *path)
{
    struct stat status;
    bool output = strcmp(path, "-") == 0;
    *out = (struct backup_writer){.name = output ? "standard output" : path};
    out->stream = output || (stat(path, &status) == 0 && !S_ISREG(status.st_mode));
    out->file = output ? dup(STDOUT_FILENO) : open(path, (out->stream ? O_WRONLY : O_RDWR | O_CREAT) | O_CLOEXEC, 0600);
    require(out->file >= 0, "open", out->name);
    if (isatty(out->file))
        moving_fail("%s is a terminal; name a file, or pipe the backup into a program", out->name);
    if (out->stream)
        require(dup2(STDERR_FILENO, STDOUT_FILENO) >= 0, "use", "standard error");
    else
        go_on(out);
}

static void put(struct backup_writer *writer, struct span bytes)
{
    for (size_t done = 0; done < bytes.size;) {
        ssize_t count = write(writer->file, bytes.data + done, bytes.size - done);
        require(count > 0, "write", writer->name);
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
    put(writer, span_of(head, sizeof head));
    put(writer, body);
}

static void read_back(struct backup_writer *writer)
{
    uint8_t block[BLOCK_SIZE];
    uint32_t crc = 0;
    if (is_regular(writer->file))
        sync_and_drop_cache(writer);
    if (writer->stream)
        return;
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
    read_back(writer);
    backup_write(writer, ARCHIVE_SAVED, 0, span_of(body, sizeof body));
    read_back(writer);
    writer->saved = writer->place;
}

void backup_abandon(struct backup_writer *writer)
{
    if (writer->stream) {
        writer->place.group_count = 0;
        return;
    }
    writer->place = writer->saved;
    writer->checked = writer->saved.size;
    writer->crc = 0;
    require(ftruncate(writer->file, (off_t)writer->checked) == 0 && lseek(writer->file, 0, SEEK_END) >= 0, "cut",
            writer->name);
}
