/* Which of some files are the pieces of one backup, and what is wrong with the others (pieces.h). */
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>

#include "base/heap.h"
#include "tools/backup/pieces/pieces_internal.h"
#include "node/backup/archive.h"

/* ---- heads ---- */

void piece_head_encode(const struct pieces_label *label, uint32_t number, uint8_t out[PIECE_HEAD_SIZE])
{
    memcpy(out, PIECE_MAGIC, PIECE_MAGIC_SIZE);
    store_u32(out + HEAD_VERSION, label->compressed ? PIECE_VERSION_COMPRESSED : PIECE_VERSION);
    out[HEAD_K] = label->k;
    out[HEAD_M] = label->m;
    out[HEAD_SECRET] = label->secret;
    out[HEAD_NUMBER] = (uint8_t)number;
    memcpy(out + HEAD_ID, label->id, sizeof label->id);
    store_u32(out + HEAD_PASSES, label->passes);
    store_u32(out + HEAD_MEMORY, label->memory_kib);
    memcpy(out + HEAD_KEY_CHECK, label->key_check, sizeof label->key_check);
    store_u32(out + HEAD_CRC, crc32c(0, out, HEAD_CRC));
}

static struct pieces_label label_of(const uint8_t head[PIECE_HEAD_SIZE])
{
    struct pieces_label out = {.k = head[HEAD_K],
                               .m = head[HEAD_M],
                               .secret = head[HEAD_SECRET],
                               .compressed = load_u32(head + HEAD_VERSION) == PIECE_VERSION_COMPRESSED,
                               .passes = load_u32(head + HEAD_PASSES),
                               .memory_kib = load_u32(head + HEAD_MEMORY)};
    memcpy(out.id, head + HEAD_ID, sizeof out.id);
    memcpy(out.key_check, head + HEAD_KEY_CHECK, sizeof out.key_check);
    return out;
}

/* A piece with a whole head is PIECE_OF_ANOTHER until its backup is chosen. */
static enum piece_state judge_head(struct piece_file *file)
{
    const uint8_t *head = file->head;
    size_t size = file->size < PIECE_HEAD_SIZE ? (size_t)file->size : PIECE_HEAD_SIZE;
    if (!piece_read_at(file, 0, file->head, size))
        return PIECE_UNREADABLE;
    if (memcmp(head, PIECE_MAGIC, size < PIECE_MAGIC_SIZE ? size : PIECE_MAGIC_SIZE) != 0)
        return memcmp(head, ARCHIVE_MAGIC, strlen(ARCHIVE_MAGIC)) == 0 ? PIECE_PLAIN : PIECE_FOREIGN;
    if (size < PIECE_HEAD_SIZE)
        return PIECE_BLANK;
    if (load_u32(head + HEAD_CRC) != crc32c(0, head, HEAD_CRC))
        return PIECE_FOREIGN;
    if (load_u32(head + HEAD_VERSION) != PIECE_VERSION && !label_of(head).compressed)
        return PIECE_NEWER;
    uint32_t count = (uint32_t)head[HEAD_K] + head[HEAD_M];
    file->number = head[HEAD_NUMBER];
    return head[HEAD_K] > 0 && count <= PIECES_MAX && file->number < count ? PIECE_OF_ANOTHER : PIECE_FOREIGN;
}

static enum piece_state judge_file(struct piece_file *file, struct stat *status)
{
    if (file->file < 0 || watched_fstat(file->disk, file->file, status) != 0) {
        file->error = errno;
        return errno == ENOENT ? PIECE_ABSENT : PIECE_UNREADABLE;
    }
    file->size = S_ISREG(status->st_mode) ? (uint64_t)status->st_size : 0;
    return S_ISREG(status->st_mode) ? judge_head(file) : PIECE_FOREIGN;
}

/* ---- choosing the backup ---- */

static bool are_of_one_backup(const struct piece_file *one, const struct piece_file *other)
{
    return memcmp(one->head, other->head, HEAD_NUMBER) == 0 &&
           memcmp(one->head + HEAD_ID, other->head + HEAD_ID, HEAD_CRC - HEAD_ID) == 0;
}

static uint32_t count_fellows(const struct pieces *pieces, const struct piece_file *file)
{
    uint64_t numbers = 0;
    for (const struct piece_file *other = pieces->files; other < pieces->files + pieces->file_count; other++)
        if (other->state == PIECE_OF_ANOTHER && are_of_one_backup(file, other))
            numbers |= UINT64_C(1) << other->number;
    return (uint32_t)__builtin_popcountll(numbers);
}

/* Nobody can know which was meant if two backups have as many pieces here, or if the one with fewer is complete. */
static const struct piece_file *choose(const struct pieces *pieces)
{
    const struct piece_file *end = pieces->files + pieces->file_count, *best = NULL;
    for (const struct piece_file *file = pieces->files; file < end; file++)
        if (file->state == PIECE_OF_ANOTHER &&
            (best == NULL || count_fellows(pieces, file) > count_fellows(pieces, best)))
            best = file;
    for (const struct piece_file *file = pieces->files; best != NULL && file < end; file++) {
        uint32_t fellows = count_fellows(pieces, file);
        bool rival = file->state == PIECE_OF_ANOTHER && !are_of_one_backup(file, best) &&
                     (fellows == count_fellows(pieces, best) || fellows >= file->head[HEAD_K]);
        if (rival || file->state == PIECE_PLAIN)
            moving_fail("%s and %s belong to different backups; name the pieces of one", best->path, file->path);
    }
    return best;
}

/* Of two copies of a piece, the longer one is used. */
static void enrol(struct pieces *pieces, struct piece_file *file)
{
    struct piece_file **seat = &pieces->numbered[file->number];
    file->state = PIECE_TWICE;
    if (*seat != NULL && (*seat)->size >= file->size)
        return;
    if (*seat != NULL)
        (*seat)->state = PIECE_TWICE;
    *seat = file;
    file->state = PIECE_OURS;
    pieces->end = file->size > pieces->end ? file->size : pieces->end;
}

/* The first block tells which piece it is, if only the head is damaged. */
static void recognise(struct pieces *pieces, struct piece_file *file)
{
    for (file->number = 0; file->size > 0 && file->number < piece_count(pieces); file->number++) {
        if (piece_has_block(pieces, file, file->number, PIECE_HEAD_SIZE)) {
            file->head_damaged = true;
            enrol(pieces, file);
            return;
        }
    }
    if (memcmp(file->head + HEAD_ID, pieces->label.id, sizeof pieces->label.id) == 0)
        file->state = PIECE_BLANK;
}

void pieces_adopt(struct pieces *pieces, const struct pieces_label *label)
{
    pieces->label = *label;
    pieces->planned = 0;
    heap_free(moving_heap(), pieces->bytes);
    /* One more share is for piece_has_block. */
    pieces->bytes = heap_alloc(moving_heap(), (piece_count(pieces) + 1) * share_size(pieces, STRIPE_SIZE_MAX));
    moving_require_memory(pieces->bytes != NULL);
}

static void sort_files(struct pieces *pieces)
{
    struct piece_file *end = pieces->files + pieces->file_count;
    const struct piece_file *chosen = choose(pieces);
    if (chosen != NULL) {
        struct pieces_label label = label_of(chosen->head);
        pieces_adopt(pieces, &label);
    }
    for (struct piece_file *file = pieces->files; chosen != NULL && file < end; file++) {
        if (file->state == PIECE_OF_ANOTHER && are_of_one_backup(file, chosen))
            enrol(pieces, file);
        else if (file->state == PIECE_FOREIGN)
            recognise(pieces, file);
    }
    snprintf(pieces->name, sizeof pieces->name, pieces->file_count > 1 ? "%s (in pieces)" : "%s",
             (chosen != NULL ? chosen : pieces->files)->path);
}

struct pieces *pieces_open(const struct backup_paths *paths, int access, int given)
{
    struct stat statuses[PIECES_MAX] = {0};
    struct pieces *pieces = moving_allocate(sizeof *pieces);
    pieces->saved = STRIPE_FIRST;
    for (uint32_t i = 0; i < paths->count; i++) {
        struct piece_file *file = &pieces->files[pieces->file_count++];
        file->path = paths->list[i];
        file->disk = i;
        file->file = given >= 0 ? given : watched_open(i, file->path, access | O_NONBLOCK);
        file->state = judge_file(file, &statuses[i]);
        for (uint32_t j = 0; j < i; j++)
            if (strcmp(file->path, paths->list[j]) == 0 ||
                (file->file >= 0 && statuses[i].st_dev == statuses[j].st_dev &&
                 statuses[i].st_ino == statuses[j].st_ino))
                moving_fail("%s and %s are the same file; each piece needs its own", paths->list[j], file->path);
    }
    sort_files(pieces);
    return pieces;
}

struct pieces *pieces_of_stream(const char *name, int file)
{
    struct pieces *pieces = moving_allocate(sizeof *pieces);
    snprintf(pieces->name, sizeof pieces->name, "%s", name);
    pieces->files[pieces->file_count++] = (struct piece_file){.path = name, .file = file, .state = PIECE_BLANK};
    pieces->stream = true;
    return pieces;
}

bool pieces_take_head(struct pieces *pieces, struct span head)
{
    struct piece_file *file = pieces->files;
    if (head.size != PIECE_HEAD_SIZE)
        return false;
    const struct pieces_label label = label_of(head.data);
    piece_head_encode(&label, 0, file->head);
    if (label.k != 1 || label.m != 0 || memcmp(file->head, head.data, head.size) != 0)
        return false;
    pieces_adopt(pieces, &label);
    file->state = PIECE_OURS;
    pieces->numbered[0] = file;
    pieces->written = pieces->saved = STRIPE_FIRST;
    return true;
}

void pieces_close(struct pieces *pieces)
{
    for (const struct piece_file *file = pieces->files; file < pieces->files + pieces->file_count; file++)
        if (file->file >= 0)
            watched_close(file->disk, file->file);
    heap_free(moving_heap(), pieces->bytes);
    heap_free(moving_heap(), pieces);
}

/* A writer may have gone on between the opening and the lock, so the sizes are taken anew. */
const char *pieces_lock(struct pieces *pieces)
{
    for (struct piece_file *file = pieces->files; file < pieces->files + pieces->file_count; file++) {
        struct stat status;
        if (file->file >= 0 && watched_lock(file->disk, file->file) != 0 && errno == EWOULDBLOCK)
            return file->path;
        if (file->file < 0 || watched_fstat(file->disk, file->file, &status) != 0 ||
            (uint64_t)status.st_size == file->size)
            continue;
        if (file->state == PIECE_BLANK)
            return file->path;
        file->size = (uint64_t)status.st_size;
        if (file->state == PIECE_OURS && file->size > pieces->end)
            pieces->end = file->size;
    }
    return NULL;
}

/* ---- troubles ---- */

__attribute__((format(printf, 3, 4))) static bool say(char out[PIECES_TEXT_SIZE], const struct piece_file *file,
                                                      const char *format, ...)
{
    va_list arguments;
    size_t size = (size_t)snprintf(out, PIECES_TEXT_SIZE, "%.*s ", PATH_MAX, file->path);
    va_start(arguments, format);
    vsnprintf(out + size, PIECES_TEXT_SIZE - size, format, arguments);
    va_end(arguments);
    return true;
}

/* A piece that lacks exactly the last mark is whole: a save was stopped there, or is writing it now. */
static bool trouble_of_ours(const struct pieces *pieces, const struct piece_file *file, char out[PIECES_TEXT_SIZE])
{
    const struct piece_flaws *flaws = &file->counted;
    uint64_t end = pieces->damaged ? pieces->end : pieces->saved.offset;
    if (flaws->diverged)
        return say(out, file, "is from another copy of this backup, which went on differently at byte %" PRIu64,
                   flaws->first_at);
    if (flaws->blocks > 0 && file->error != 0)
        return say(out, file, "cannot be read at byte %" PRIu64 ": %s", flaws->first_at, strerror(file->error));
    if (flaws->blocks == 1)
        return say(out, file, "is damaged in the block at byte %" PRIu64, flaws->first_at);
    if (flaws->blocks > 1)
        return say(out, file, "is damaged in %" PRIu64 " blocks, the first at byte %" PRIu64, flaws->blocks,
                   flaws->first_at);
    if (file->size < end && file->size != end - BLOCK_HEAD_SIZE)
        return say(out, file, "is cut short, or is an older copy: it has %" PRIu64 " of %" PRIu64 " bytes", file->size,
                   end);
    return file->head_damaged && say(out, file, "is damaged in its head");
}

bool pieces_trouble(const struct pieces *pieces, const struct piece_file *file, char out[PIECES_TEXT_SIZE])
{
    if (watched_hangs(file->disk))
        return say(out, file, "is on a disk that does not answer");
    switch (file->state) {
    case PIECE_OURS:
        break;
    case PIECE_ABSENT:
        return say(out, file, "does not exist");
    case PIECE_BLANK:
        return say(out, file,
                   file->size < PIECE_HEAD_SIZE ? "is cut short within its head" : "has a damaged beginning");
    case PIECE_UNREADABLE:
    case PIECE_LOST:
        return say(out, file, "cannot be used: %s", strerror(file->error));
    case PIECE_FOREIGN:
        return say(out, file,
                   memcmp(file->head, PIECE_MAGIC, PIECE_MAGIC_SIZE) == 0
                       ? "is damaged in its head"
                       : "is not a backup of lockstep, or its beginning is damaged");
    case PIECE_PLAIN:
        return say(out, file, "is a backup that is neither encrypted nor in pieces");
    case PIECE_NEWER:
        return say(out, file, "has a format that this build does not know; use the one that wrote it");
    case PIECE_OF_ANOTHER:
        return say(out, file, "is a piece of another backup");
    case PIECE_TWICE:
        return say(out, file, "is the same piece as %s", pieces->numbered[file->number]->path);
    }
    return trouble_of_ours(pieces, file, out);
}

void pieces_tell_troubles(const struct pieces *pieces)
{
    char text[PIECES_TEXT_SIZE];
    for (const struct piece_file *file = pieces->files; file < pieces->files + pieces->file_count; file++)
        if (pieces_trouble(pieces, file, text))
            moving_warn("%s", text);
}

uint32_t pieces_whole_count(const struct pieces *pieces)
{
    char text[PIECES_TEXT_SIZE];
    uint32_t count = 0;
    for (const struct piece_file *file = pieces->files; file < pieces->files + pieces->file_count; file++)
        count += !pieces_trouble(pieces, file, text);
    return count;
}
