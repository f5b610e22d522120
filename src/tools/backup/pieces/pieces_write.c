/* Writing stripes, and repairing pieces (pieces.h). */
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <unistd.h>

#include "tools/backup/pieces/pieces_internal.h"

enum { START_STEP = 2 << 20 }; /* the disks write while the next stripes are fetched */

#define EACH_KEPT(file, pieces)                                                                                        \
    for (struct piece_file *file = (pieces)->files; file < (pieces)->files + (pieces)->file_count; file++)             \
        if (file->state != PIECE_LOST)

static void require(struct pieces *pieces, bool done, const char *verb, struct piece_file *file)
{
    if (!done)
        piece_lose(pieces, file, "cannot %s %s: %s", verb, file->path, strerror(errno));
}

static bool put(const struct pieces *pieces, struct piece_file *file, uint64_t offset, struct span bytes)
{
    while (bytes.size > 0) {
        ssize_t count = pieces->stream ? write(file->file, bytes.data, bytes.size)
                                       : watched_pwrite(file->disk, file->file, bytes.data, bytes.size, offset);
        if (count <= 0)
            return false;
        offset += (size_t)count;
        bytes = span_of(bytes.data + count, bytes.size - (size_t)count);
    }
    file->size = offset > file->size ? offset : file->size;
    return true;
}

bool piece_put_head(const struct pieces *pieces, struct piece_file *file)
{
    piece_head_encode(&pieces->label, file->number, file->head);
    return put(pieces, file, 0, span_of(file->head, PIECE_HEAD_SIZE));
}

static void put_head(struct pieces *pieces, struct piece_file *file)
{
    file->state = PIECE_OURS;
    pieces->numbered[file->number] = file;
    require(pieces, piece_put_head(pieces, file), "write", file);
}

bool piece_put_block(struct pieces *pieces, struct piece_file *file, const struct stripe *stripe)
{
    uint8_t head[BLOCK_HEAD_SIZE];
    size_t size = share_size(pieces, stripe->size);
    struct span share = span_of(pieces->bytes + file->number * size, size);
    store_u32(head + BLOCK_SIZE_AT, stripe->size | (stripe->goes_on ? BLOCK_GOES_ON : 0));
    if (stripe->is_mark)
        memcpy(head + BLOCK_SIZE_AT, BLOCK_MARK, 4);
    store_u64(head + BLOCK_TAG_AT, stripe->tag);
    store_u64(head + BLOCK_PREVIOUS_AT, stripe->place.previous);
    store_u32(head, block_crc(pieces, file->number, stripe->place.offset, head, share));
    return put(pieces, file, stripe->place.offset, span_of(head, sizeof head)) &&
           put(pieces, file, stripe->place.offset + sizeof head, share);
}

/* Into the pieces that the stripe's `have` lacks. */
static void put_blocks(struct pieces *pieces, const struct stripe *stripe)
{
    for (uint32_t number = 0; number < piece_count(pieces); number++) {
        struct piece_file *file = pieces->numbered[number];
        if (file != NULL && (stripe->have >> number & 1) == 0)
            require(pieces, piece_put_block(pieces, file, stripe), "write", file);
    }
}

static struct stripe mark_at(struct stripe_place place)
{
    return (struct stripe){.place = place, .tag = place.previous, .is_mark = true};
}

/* ---- files ---- */

static void create_absent(struct pieces *pieces)
{
    for (struct piece_file *file = pieces->files; file < pieces->files + pieces->file_count; file++) {
        if (file->state != PIECE_ABSENT)
            continue;
        file->file = watched_open(file->disk, file->path, O_RDWR | O_CREAT | O_EXCL);
        file->error = 0;
        file->state = PIECE_BLANK;
        require(pieces, file->file >= 0, "create", file);
    }
    const char *busy = pieces_lock(pieces);
    if (busy != NULL)
        moving_fail("another `lockstep backup` is writing %s", busy);
}

static void sync_names(struct pieces *pieces)
{
    EACH_KEPT (file, pieces)
        require(pieces, watched_sync_name(file->disk, file->path) == 0, "sync the directory of", file);
}

static void cut_all(struct pieces *pieces, uint64_t size)
{
    EACH_KEPT (file, pieces) {
        require(pieces, watched_ftruncate(file->disk, file->file, size) == 0, "cut", file);
        file->size = size;
    }
    pieces->started_at = pieces->end = size;
}

/* It only hastens the next sync, which reports any failure. */
static void start_disks(struct pieces *pieces)
{
    for (const struct piece_file *file = pieces->files; file < pieces->files + pieces->file_count; file++)
        if (file->state == PIECE_OURS)
            watched_write_out(file->disk, file->file, pieces->started_at);
    pieces->started_at = pieces->written.offset;
}

bool piece_sync(const struct pieces *pieces, const struct piece_file *file)
{
    if (pieces->stream)
        return fdatasync(file->file) == 0 || errno == EINVAL;
    return watched_sync(file->disk, file->file) == 0;
}

void pieces_sync(struct pieces *pieces)
{
    start_disks(pieces);
    for (struct piece_file *file = pieces->files; file < pieces->files + pieces->file_count; file++)
        if (file->state == PIECE_OURS)
            require(pieces, piece_sync(pieces, file), "sync", file);
}

static void fail_to_read_back(struct pieces *pieces, struct piece_file *file)
{
    piece_lose(pieces, file, "%s does not read back as it was written; check its disk", file->path);
}

static void check_file(struct pieces *pieces, struct piece_file *file)
{
    uint8_t head[PIECE_HEAD_SIZE];
    struct stat status;
    if (watched_fstat(file->disk, file->file, &status) == 0 && status.st_nlink == 0) {
        if (!pieces_may_lose(pieces))
            moving_leaves("if enough other pieces remain, `lockstep backup repair` makes it anew; if not, save again");
        piece_lose(pieces, file, "%s was deleted while it was written", file->path);
    } else if (!piece_read_at(file, 0, head, sizeof head) || memcmp(head, file->head, sizeof head) != 0) {
        fail_to_read_back(pieces, file);
    }
}

/* A stripe that cannot be read has too few whole blocks, so losing the other pieces is a failure. */
static void read_back(struct pieces *pieces, struct stripe_place from, struct stripe_place to)
{
    pieces_sync(pieces);
    if (pieces->stream)
        return;
    EACH_KEPT (file, pieces)
        check_file(pieces, file);
    for (struct stripe stripe; from.offset < to.offset;) {
        (void)pieces_read(pieces, &from, &stripe);
        EACH_KEPT (file, pieces)
            if ((stripe.have >> file->number & 1) == 0)
                fail_to_read_back(pieces, file);
    }
    if (from.previous != to.previous)
        moving_fail("%s does not read back as it was written; check its disk", pieces->files->path);
}

/* ---- saving ---- */

void pieces_begin(struct pieces *pieces, const struct pieces_label *label)
{
    pieces_adopt(pieces, label);
    pieces->written = pieces->saved = STRIPE_FIRST;
    memset(pieces->numbered, 0, sizeof pieces->numbered);
    for (uint32_t number = 0; number < pieces->file_count; number++)
        pieces->files[number].number = number;
    if (!pieces->stream) {
        create_absent(pieces);
        cut_all(pieces, 0);
        sync_names(pieces);
    }
    EACH_KEPT (file, pieces)
        put_head(pieces, file);
    if (!pieces->stream)
        pieces_sync(pieces); /* else a power failure could leave files that nothing shows to be ours */
    pieces_note_disks(pieces);
}

static void complete_last_mark(struct pieces *pieces)
{
    struct stripe mark = mark_at((struct stripe_place){pieces->saved.offset - BLOCK_HEAD_SIZE, pieces->saved.previous});
    for (uint32_t number = 0; number < piece_count(pieces); number++)
        if (pieces->numbered[number] != NULL && pieces->numbered[number]->size >= pieces->saved.offset)
            mark.have |= UINT64_C(1) << number;
    put_blocks(pieces, &mark);
}

void pieces_cut(struct pieces *pieces)
{
    complete_last_mark(pieces);
    cut_all(pieces, pieces->saved.offset);
    sync_names(pieces);
    pieces->written = pieces->saved;
    pieces_note_disks(pieces);
}

struct stripe pieces_next(const struct pieces *pieces, uint32_t size, bool goes_on)
{
    struct stripe out = {.place = pieces->written, .size = size, .goes_on = goes_on};
    randombytes_buf(&out.tag, sizeof out.tag);
    return out;
}

void pieces_write(struct pieces *pieces, const struct stripe *stripe)
{
    size_t share = share_size(pieces, stripe->size);
    memset(pieces->bytes + stripe->size, 0, share * pieces->label.k - stripe->size);
    pieces_complete(pieces, erasure_first(pieces->label.k), share);
    put_blocks(pieces, stripe);
    pieces->written = place_behind(pieces, stripe);
    pieces->end = pieces->written.offset;
    if (pieces->written.offset - pieces->started_at >= START_STEP)
        start_disks(pieces);
}

void pieces_commit(struct pieces *pieces)
{
    const struct stripe mark = mark_at(pieces->written);
    read_back(pieces, pieces->saved, pieces->written);
    pieces_write(pieces, &mark);
    read_back(pieces, mark.place, pieces->written);
    pieces->saved = pieces->written;
}

/* ---- repairing ---- */

static void refuse_strangers(const struct pieces *pieces)
{
    char text[PIECES_TEXT_SIZE];
    if (pieces->file_count != piece_count(pieces))
        moving_fail("%s has %" PRIu32 " pieces; name as many files or directories, also for the pieces that are lost",
                    pieces->name, piece_count(pieces));
    for (const struct piece_file *file = pieces->files; file < pieces->files + pieces->file_count; file++) {
        bool ours = file->state == PIECE_OURS && !file->counted.diverged;
        if (!ours && file->state != PIECE_ABSENT && file->state != PIECE_BLANK && pieces_trouble(pieces, file, text))
            moving_fail("%s. It is not overwritten: move it away, or name another file in its place", text);
    }
}

void pieces_repair(struct pieces *pieces)
{
    struct stripe_place place = STRIPE_FIRST;
    uint32_t lost = 0;
    refuse_strangers(pieces);
    create_absent(pieces);
    for (struct piece_file *file = pieces->files; file < pieces->files + pieces->file_count; file++) {
        while (file->state == PIECE_BLANK && pieces->numbered[lost] != NULL)
            lost++;
        if (file->state == PIECE_BLANK)
            file->number = lost;
        if (file->state == PIECE_BLANK || file->head_damaged)
            put_head(pieces, file);
    }
    sync_names(pieces);
    for (struct stripe stripe; place.offset < pieces->saved.offset; put_blocks(pieces, &stripe))
        if (!pieces_read(pieces, &place, &stripe))
            moving_fail("%s can no longer be read at byte %" PRIu64 "; check its disks", pieces->name, place.offset);
    read_back(pieces, STRIPE_FIRST, pieces->saved);
}
