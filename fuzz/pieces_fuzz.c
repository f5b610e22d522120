/* Any bytes as the pieces of a backup; each "LKPIECES" begins the next file. They are read as they are, and then with
 * their checksums made right. What the walk has passed must be found again through the catalogue. The functions of
 * moving.h are replaced here, so that a refusal ends the input instead of the process. */
#define _GNU_SOURCE /* memfd_create, memmem */
#include <fcntl.h>
#include <setjmp.h>
#include <sodium.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/heap_system.h"
#include "base/panic.h"
#include "tools/backup/pieces/packed.h"
#include "tools/backup/pieces/pieces_internal.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { FILES_MAX = 6 };

static jmp_buf refused;
static bool may_refuse;
static struct heap *heap;
static int files[FILES_MAX];
static char names[FILES_MAX][40];

void moving_fail(const char *format, ...)
{
    (void)format;
    invariant(may_refuse, "only opening refuses");
    longjmp(refused, 1);
}

void moving_warn(const char *format, ...)
{
    (void)format;
}

void moving_leaves(const char *sentence)
{
    (void)sentence;
}

struct heap *moving_heap(void)
{
    return heap;
}

void moving_require_memory(bool enough)
{
    invariant(enough, "small files need little memory");
}

void moving_append(struct buffer *buffer, struct span bytes)
{
    moving_require_memory(buffer_append(buffer, bytes.data, bytes.size));
}

int moving_spool(void)
{
    moving_fail("so many records do not fit into an input");
}

void moving_spool_write(int spool, struct span bytes)
{
    (void)spool, (void)bytes;
}

static void put_checksum(int file, uint64_t offset, uint32_t crc)
{
    uint8_t bytes[4];
    store_u32(bytes, crc);
    invariant(pwrite(file, bytes, sizeof bytes, (off_t)offset) == (ssize_t)sizeof bytes, "memory takes a write");
}

static void make_checksums_right(int file, struct span piece)
{
    static struct pieces like;
    if (piece.size < PIECE_HEAD_SIZE || (like.label.k = piece.data[HEAD_K]) == 0)
        return;
    memcpy(like.label.id, piece.data + HEAD_ID, sizeof like.label.id);
    put_checksum(file, HEAD_CRC, crc32c(0, piece.data, HEAD_CRC));
    for (size_t at = PIECE_HEAD_SIZE, share; at + BLOCK_HEAD_SIZE <= piece.size; at += BLOCK_HEAD_SIZE + share) {
        const uint8_t *head = piece.data + at;
        bool mark = memcmp(head + BLOCK_SIZE_AT, BLOCK_MARK, 4) == 0;
        share = mark ? 0 : share_size(&like, load_u32(head + BLOCK_SIZE_AT) & ~BLOCK_GOES_ON);
        if (share <= piece.size - at - BLOCK_HEAD_SIZE)
            put_checksum(file, at,
                         block_crc(&like, piece.data[HEAD_NUMBER], at, head, span_of(head + BLOCK_HEAD_SIZE, share)));
    }
}

static struct backup_paths write_files(struct span rest, bool with_right_checksums)
{
    struct backup_paths paths = {0};
    for (; rest.size > 0 && paths.count < FILES_MAX; paths.count++) {
        const uint8_t *next = memmem(rest.data + 1, rest.size - 1, PIECE_MAGIC, PIECE_MAGIC_SIZE);
        const struct span piece = {rest.data, next != NULL ? (size_t)(next - rest.data) : rest.size};
        int file = files[paths.count];
        invariant(pwrite(file, piece.data, piece.size, 0) == (ssize_t)piece.size &&
                      ftruncate(file, (off_t)piece.size) == 0,
                  "memory takes a write");
        if (with_right_checksums)
            make_checksums_right(file, piece);
        paths.list[paths.count] = names[paths.count];
        (void)span_take(&rest, piece.size);
    }
    return paths;
}

static void read_all(struct packed *packed)
{
    static struct archive_place place;
    struct archive_record record;
    archive_place_copy(&place, &(const struct archive_place){0});
    packed_keep_catalogue(packed);
    while (packed_walk(packed, &place) <= ARCHIVE_AT_SAVED)
        continue;
    pieces_tell_troubles(packed->pieces);
    const struct chapter all = {.source = &packed->source, .end = place.size};
    for (struct record_cursor at = {0}, next = {0}; chapter_next(&all, &next, &record); at = next)
        invariant(all.source->body(all.source, at).size == record.body.size, "the catalogue is right");
}

/* The key is that of the corpus. A refusal leaves descriptors open, and they are the next ones above those in use. */
static void try_files(const struct backup_paths *paths)
{
    struct secret secret = {0};
    int next = dup(files[0]);
    close(next);
    heap = heap_create_system(128 << 20);
    may_refuse = true;
    if (setjmp(refused) != 0) {
        for (uint32_t i = 0; i < paths->count; i++)
            close(next + (int)i);
    } else {
        struct pieces *pieces = pieces_open(paths, O_RDONLY, -1);
        if (pieces->label.k == 0)
            moving_fail("no file is a piece");
        secret.kind = pieces->label.secret == SECRET_KEY ? SECRET_KEY : SECRET_NONE;
        for (size_t i = 0; i < SECRET_KEY_SIZE; i++)
            secret.bytes[i] = (uint8_t)i;
        struct packed *packed = packed_open(pieces, &secret);
        may_refuse = false;
        read_all(packed);
        packed_close(packed);
    }
    heap_destroy_system(heap);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    for (int i = 0; i < FILES_MAX && names[i][0] == '\0'; i++) {
        files[i] = memfd_create("piece", MFD_CLOEXEC);
        invariant(files[i] >= 0 && sodium_init() >= 0, "there are files in memory, and randomness");
        snprintf(names[i], sizeof names[i], "/proc/self/fd/%d", files[i]);
    }
    for (int right = 0; right < 2 && size > 0; right++) {
        const struct backup_paths paths = write_files(span_of(data, size), right != 0);
        try_files(&paths);
    }
    return 0;
}
