/* Writing while up to m pieces are lost, and writing those again when their disks return (pieces.h).
 *
 * A lost piece gets no new stripes. It is written again from its beginning, since nobody knows what its disk has kept.
 * That goes in steps between the saves, because the nodes keep their logs for a backup only while it goes on asking.
 * The piece counts again once all of it has been read back. */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdarg.h>

#include "base/time.h"
#include "tools/backup/pieces/pieces_internal.h"
#include "host/real/clock.h"

enum { WARN_S = 60, AFTER_FAILURE_S = 10, STEP_BYTES = 8 << 20 };

uint32_t pieces_lost_count(const struct pieces *pieces)
{
    uint32_t count = 0;
    for (const struct piece_file *file = pieces->files; file < pieces->files + pieces->file_count; file++)
        count += file->state == PIECE_LOST;
    return count;
}

static void note_lost(const struct pieces *pieces)
{
    uint64_t lost = 0;
    for (const struct piece_file *file = pieces->files; file < pieces->files + pieces->file_count; file++)
        lost |= (uint64_t)(file->state == PIECE_LOST) << file->disk;
    watched_note_lost(lost);
}

/* ---- file systems ---- */

/* How many of the directories above that file are on the same file system as its own; 0 if that cannot be told. */
static uint32_t depth_of(const struct piece_file *file)
{
    char copy[PATH_MAX], up[PATH_MAX];
    struct stat own, below, above;
    snprintf(copy, sizeof copy, "%s", file->path);
    size_t size = (size_t)snprintf(up, sizeof up, "%s", dirname(copy));
    if (watched_stat(file->disk, up, &own) != 0)
        return 0;
    below = own;
    for (uint32_t depth = 1; size + sizeof "/.." <= sizeof up; depth++, below = above) {
        size += (size_t)snprintf(up + size, sizeof up - size, "/..");
        if (watched_stat(file->disk, up, &above) != 0)
            return 0;
        if (above.st_dev != own.st_dev || above.st_ino == below.st_ino)
            return depth;
    }
    return 0;
}

void pieces_note_disks(const struct pieces *pieces)
{
    if (pieces->disks == NULL)
        return;
    pieces->disks->are_known = true;
    note_lost(pieces);
    for (uint32_t i = 0; i < pieces->file_count; i++)
        if (pieces->disks->depths[i] == 0 && pieces->files[i].state == PIECE_OURS)
            pieces->disks->depths[i] = depth_of(&pieces->files[i]);
}

/* A piece in the bare mount point would fill the disk that it lies on, and be hidden by the next mount. */
static bool is_unmounted(const struct pieces *pieces, const struct piece_file *file)
{
    uint32_t depth = pieces->disks->depths[file - pieces->files];
    return depth != 0 && depth_of(file) > depth;
}

/* ---- losing ---- */

static void let_go(struct piece_file *file)
{
    if (file->file >= 0)
        watched_close(file->disk, file->file);
    file->file = -1;
}

static void go_on_without(struct pieces *pieces, struct piece_file *file, uint32_t k, const char *reason)
{
    let_go(file);
    file->state = PIECE_LOST;
    note_lost(pieces);
    file->warn_ns = clock_monotone_ns() + WARN_S * NS_PER_S;
    uint32_t left = pieces->file_count - pieces_lost_count(pieces);
    moving_warn("%s. The backup goes on with %" PRIu32 " of its %" PRIu32 " pieces, and needs %" PRIu32
                ". Bring that disk back or replace it, and the piece is written again",
                reason, left, pieces->file_count, k);
}

bool pieces_may_lose(const struct pieces *pieces)
{
    return pieces->disks != NULL && pieces->disks->are_known && pieces_lost_count(pieces) < pieces->label.m;
}

void piece_lose(struct pieces *pieces, struct piece_file *file, const char *format, ...)
{
    char reason[PIECES_TEXT_SIZE];
    va_list arguments;
    file->error = errno;
    va_start(arguments, format);
    vsnprintf(reason, sizeof reason, format, arguments);
    va_end(arguments);
    if (watched_hangs(file->disk))
        (void)pieces_trouble(pieces, file, reason);
    if (!pieces_may_lose(pieces))
        moving_fail("%s%s", reason, pieces_lost_count(pieces) > 0 ? ". Too few pieces are left to go on" : "");
    /* The save that is under way may yet be given up, and the other pieces would then go on differently. */
    if (file->state == PIECE_OURS && pieces->written.offset != 0 && file->size > pieces->saved.offset &&
        watched_ftruncate(file->disk, file->file, pieces->saved.offset) != 0)
        file->error = errno;
    if (file->state == PIECE_OURS)
        pieces->numbered[file->number] = NULL;
    go_on_without(pieces, file, pieces->label.k, reason);
}

static bool is_missing(const struct pieces *pieces, const struct piece_file *file, bool is_new)
{
    return file->state == PIECE_UNREADABLE || (file->state == PIECE_ABSENT && (!is_new || is_unmounted(pieces, file)));
}

void pieces_spare_missing(struct pieces *pieces, uint32_t k, bool is_new)
{
    char reason[PIECES_TEXT_SIZE];
    uint32_t missing = pieces_lost_count(pieces), number = 0;
    if (pieces->disks == NULL || (is_new && !pieces->disks->are_known))
        return;
    for (const struct piece_file *file = pieces->files; file < pieces->files + pieces->file_count; file++)
        missing += is_missing(pieces, file, is_new);
    for (struct piece_file *file = pieces->files; file < pieces->files + pieces->file_count; file++) {
        if (!is_missing(pieces, file, is_new) || !pieces_trouble(pieces, file, reason))
            continue;
        if (missing > pieces->file_count - k)
            moving_fail("%s. Too few pieces are left to go on", reason);
        while (pieces->numbered[number] != NULL)
            number++;
        file->number = number++;
        go_on_without(pieces, file, k, reason);
    }
}

/* ---- regaining ---- */

/* Any other file under its name is left as it is. */
static bool may_overwrite(const struct pieces *pieces, struct piece_file *file)
{
    uint8_t found[PIECE_HEAD_SIZE], own[PIECE_HEAD_SIZE];
    struct stat status;
    if (watched_fstat(file->disk, file->file, &status) != 0)
        return false;
    size_t size = status.st_size < PIECE_HEAD_SIZE ? (size_t)status.st_size : PIECE_HEAD_SIZE;
    piece_head_encode(&pieces->label, file->number, own);
    errno = EEXIST;
    return S_ISREG(status.st_mode) && piece_read_at(file, 0, found, size) && memcmp(found, own, size) == 0;
}

/* False with errno. */
static bool reopen(struct pieces *pieces, struct piece_file *file)
{
    if (is_unmounted(pieces, file)) {
        errno = ENOMEDIUM;
        return false;
    }
    file->file = watched_open(file->disk, file->path, O_RDWR | O_CREAT | O_NONBLOCK);
    file->sound = STRIPE_FIRST;
    return file->file >= 0 && (watched_lock(file->disk, file->file) == 0 || errno != EWOULDBLOCK) &&
           may_overwrite(pieces, file) && piece_put_head(pieces, file) &&
           watched_sync_name(file->disk, file->path) == 0;
}

/* Writes the next stripes, and reads them back. False with errno. */
static bool write_again(struct pieces *pieces, struct piece_file *file)
{
    struct stripe_place end = file->sound;
    struct stripe stripe;
    while (end.offset < pieces->saved.offset && end.offset - file->sound.offset < STEP_BYTES) {
        if (!pieces_read(pieces, &end, &stripe))
            moving_fail("%s can no longer be read at byte %" PRIu64 "; check its disks", pieces->name, end.offset);
        if (!piece_put_block(pieces, file, &stripe))
            return false;
    }
    if ((end.offset == pieces->saved.offset && watched_ftruncate(file->disk, file->file, end.offset) != 0) ||
        !piece_sync(pieces, file))
        return false;
    bool is_whole = true;
    pieces->numbered[file->number] = file;
    while (is_whole && file->sound.offset < end.offset)
        is_whole = pieces_read(pieces, &file->sound, &stripe) && (stripe.have >> file->number & 1) != 0;
    pieces->numbered[file->number] = NULL;
    errno = EIO;
    return is_whole;
}

/* False with errno. */
static bool regain(struct pieces *pieces, struct piece_file *file, int64_t until_ns)
{
    if (file->file < 0 && !reopen(pieces, file))
        return false;
    do {
        if (!write_again(pieces, file)) {
            int error = errno;
            int64_t pause_s = AFTER_FAILURE_S + (int64_t)(file->sound.offset / STEP_BYTES); /* all is done again */
            file->try_ns = clock_monotone_ns() + pause_s * NS_PER_S;
            errno = error;
            return false;
        }
    } while (file->sound.offset < pieces->saved.offset && clock_monotone_ns() < until_ns);
    if (file->sound.offset < pieces->saved.offset)
        return true;
    file->size = pieces->saved.offset;
    file->state = PIECE_OURS;
    note_lost(pieces);
    file->error = 0;
    pieces->numbered[file->number] = file;
    fprintf(stderr, "lockstep backup: %s is whole again. `lockstep backup repair` does the same for older files\n",
            file->path);
    return true;
}

void pieces_regain(struct pieces *pieces, int64_t duration_ns)
{
    int64_t until_ns = clock_monotone_ns() + duration_ns;
    for (struct piece_file *file = pieces->files; file < pieces->files + pieces->file_count; file++) {
        if (file->state == PIECE_LOST && file->try_ns <= clock_monotone_ns() && !regain(pieces, file, until_ns)) {
            file->error = errno;
            let_go(file);
        }
        if (file->state != PIECE_LOST || clock_monotone_ns() < file->warn_ns)
            continue;
        file->warn_ns = clock_monotone_ns() + WARN_S * NS_PER_S;
        moving_warn("the backup still lacks its piece %s: %s", file->path,
                    file->file >= 0             ? "it is being written again"
                    : watched_hangs(file->disk) ? "its disk does not answer"
                                                : strerror(file->error));
    }
}
