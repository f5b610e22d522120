/* Reading a plain backup (plain_file.h). */
#include "tools/backup/plain_file.h"

#include <errno.h>
#include <unistd.h>

#include "base/crc32c.h"
#include "tools/common/moving.h"

enum { AHEAD_SIZE = 16 << 10, STEP_SIZE = 8 << 20, MAGIC_SIZE = sizeof ARCHIVE_MAGIC - 1 };

static uint64_t least_of(uint64_t one, uint64_t other)
{
    return one < other ? one : other;
}

static struct span chapter_head(void)
{
    static uint8_t head[ARCHIVE_HEAD_SIZE];
    archive_head(&(struct archive_record){.kind = ARCHIVE_CHAPTER}, head);
    return span_of(head, sizeof head);
}

static bool fill(struct plain_file *plain, struct plain_window *window, uint64_t at, size_t size)
{
    struct buffer *bytes = &window->bytes;
    size_t most = size > AHEAD_SIZE ? size : AHEAD_SIZE;
    window->at = at;
    buffer_clear(bytes);
    moving_require_memory(buffer_reserve(bytes, most));
    while (bytes->size < size) {
        ssize_t count = pread(plain->file, bytes->data + bytes->size, most - bytes->size, (off_t)(at + bytes->size));
        if (count <= 0) {
            plain->error = count < 0 ? errno : ENODATA;
            return false;
        }
        bytes->size += (size_t)count;
    }
    return true;
}

/* Those bytes, or as many as the file has. They last until the window is used again. Empty: they cannot be read. */
static struct span view(struct plain_file *plain, struct plain_window *window, uint64_t at, uint64_t wanted)
{
    if (at == 0 && plain->lacks_magic)
        return chapter_head();
    size_t size = (size_t)least_of(wanted, plain->size - at);
    bool has_them = at >= window->at && at + size <= window->at + window->bytes.size;
    if (size == 0 || (!has_them && !fill(plain, window, at, size)))
        return (struct span){0};
    return span_of(window->bytes.data + (at - window->at), size);
}

/* ---- records that have been checked ---- */

static _Noreturn void refuse_change(const struct plain_file *plain, uint64_t at)
{
    if (plain->error != 0 && plain->error != ENODATA)
        moving_fail("cannot read %s at byte %" PRIu64 ": %s", plain->name, at, strerror(plain->error));
    moving_fail("%s has changed at byte %" PRIu64 " while it was read", plain->name, at);
}

static struct archive_record head_at(struct record_source *source, struct record_cursor cursor)
{
    struct plain_file *plain = (struct plain_file *)source;
    struct span head = view(plain, &plain->heads, cursor.at, ARCHIVE_HEAD_SIZE);
    struct archive_record record;
    if (!archive_head_decode(head, &record) || record.body.size > plain->size - cursor.at - ARCHIVE_HEAD_SIZE)
        refuse_change(plain, cursor.at);
    return record;
}

static struct span body_at(struct record_source *source, struct record_cursor cursor)
{
    struct plain_file *plain = (struct plain_file *)source;
    size_t size = head_at(source, cursor).body.size;
    struct span body = view(plain, &plain->bodies, cursor.at + ARCHIVE_HEAD_SIZE, size);
    if (body.size != size)
        refuse_change(plain, cursor.at);
    return body;
}

/* ---- checking ---- */

static bool has_checksum(struct plain_file *plain, uint64_t at, uint64_t size, uint32_t expected)
{
    uint32_t checksum = 0;
    for (uint64_t done = sizeof checksum; done < size; done += STEP_SIZE) {
        struct span step = view(plain, &plain->bodies, at + done, least_of(STEP_SIZE, size - done));
        checksum = crc32c(checksum, step.data, step.size);
    }
    return checksum == expected;
}

/* How much archive_walk must see. That is more than a SAVED, so that it does not take this one for the last record. A
 * large size is believed only with its checksum, since damage could otherwise ask for gigabytes. */
static uint64_t size_to_judge(struct plain_file *plain, uint64_t at)
{
    struct span head = view(plain, &plain->heads, at, ARCHIVE_HEAD_SIZE);
    struct archive_record record;
    if (head.size == 0 || !archive_head_decode(head, &record))
        return ARCHIVE_SAVED_SIZE + 1;
    uint64_t size = ARCHIVE_HEAD_SIZE + (uint64_t)record.body.size;
    bool is_credible = size > ARCHIVE_SAVED_SIZE && size <= plain->size - at &&
                       (size <= STEP_SIZE || has_checksum(plain, at, size, load_u32(head.data)));
    return is_credible ? size : ARCHIVE_SAVED_SIZE + 1;
}

static bool is_saved_behind(struct plain_file *plain, uint64_t at)
{
    for (at++; at < plain->size; at += STEP_SIZE)
        if (archive_has_saved(view(plain, &plain->bodies, at, STEP_SIZE + ARCHIVE_SAVED_SIZE)))
            return true;
    return false;
}

enum archive_step plain_file_walk(struct plain_file *plain, struct archive_place *place)
{
    uint64_t at = place->size;
    plain->error = 0;
    enum archive_step step = archive_walk(view(plain, &plain->bodies, at, size_to_judge(plain, at)), place);
    if (step != ARCHIVE_AT_END)
        return step;
    return is_saved_behind(plain, at) || (plain->error != 0 && plain->error != ENODATA) ? ARCHIVE_DAMAGED : step;
}

/* The magic holds no data. The version behind it, and the checksums of a whole save, tell as well what the file is. */
static bool may_lack_only_magic(struct span bytes)
{
    const uint8_t *head = chapter_head().data;
    return bytes.size > ARCHIVE_HEAD_SIZE && memcmp(bytes.data, head, MAGIC_SIZE) != 0 &&
           memcmp(bytes.data + MAGIC_SIZE, head + MAGIC_SIZE, ARCHIVE_HEAD_SIZE - MAGIC_SIZE) == 0;
}

void plain_file_begin(struct plain_file *out, int file, const char *name)
{
    off_t size = lseek(file, 0, SEEK_END);
    *out = (struct plain_file){.source = {head_at, body_at},
                               .name = name,
                               .file = file,
                               .size = size > 0 ? (uint64_t)size : 0,
                               .heads.bytes.heap = moving_heap(),
                               .bodies.bytes.heap = moving_heap()};
    if (size < 0)
        moving_fail("cannot read %s: %s", name, strerror(errno));
    out->lacks_magic = may_lack_only_magic(view(out, &out->heads, 0, ARCHIVE_HEAD_SIZE + 1));
}

void plain_file_end(struct plain_file *plain)
{
    if (plain->name == NULL)
        return;
    buffer_free(&plain->heads.bytes);
    buffer_free(&plain->bodies.bytes);
}
