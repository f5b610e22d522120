/* What a side says of itself: the file "mirror-state", each of whose two blocks holds a copy.
 *
 *   copy: 0 u32 crc of bytes 4 to 4095    4 u16 version    6 u16 word (1 paired, 2 alone, 3 filling)
 *         8 u64 magic "LKMIRROR"    16 u64 number of the writing    24 u64 pair    32 u64 round    then zeros
 *
 * It is overwritten in place, so that a full disk can still note that it goes on alone. As with the identity, the worse
 * copy is written and read back first. Both are always written: if only the younger one said "alone", its decay would
 * make a stale partner current again. */
#include <string.h>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/error.h"
#include "storage/mirror/mirror_internal.h"

#define COPY_MAGIC UINT64_C(0x524f5252494d4b4c)

enum { COPY_COUNT = 2, COPY_VERSION = 1 };

static const char name_new[] = MIRROR_NOTE_NAME ".new";

struct copy {
    int status;
    uint64_t number; /* 0 unless it is good */
    struct mirror_note note;
};

static struct copy copy_read(struct disk *disk, uint32_t handle, unsigned which, uint8_t *block)
{
    int result = disk->read(disk, handle, (uint64_t)which * MIRROR_BLOCK, block, MIRROR_BLOCK);
    if (result != OK)
        return (struct copy){.status = result == ERROR_INVALID ? ERROR_CORRUPT : result};
    if (load_u64(block + 8) != COPY_MAGIC || load_u32(block) != crc32c(0, block + 4, MIRROR_BLOCK - 4))
        return (struct copy){.status = ERROR_CORRUPT};
    uint16_t word = load_u16(block + 6);
    if (load_u16(block + 4) != COPY_VERSION || word < MIRROR_SAYS_PAIRED || word > MIRROR_SAYS_FILLING)
        return (struct copy){.status = ERROR_VERSION};
    return (struct copy){.number = load_u64(block + 16),
                         .note = {(enum mirror_word)word, load_u64(block + 24), load_u64(block + 32), false}};
}

int mirror_note_read(struct disk *disk, uint8_t *blocks, struct mirror_note *out)
{
    uint32_t handle;
    int result = disk->open(disk, MIRROR_NOTE_NAME, false, &handle);
    if (result != OK)
        return result;
    struct copy first = copy_read(disk, handle, 0, blocks), second = copy_read(disk, handle, 1, blocks);
    disk->close(disk, handle);
    if (first.status == ERROR_VERSION || second.status == ERROR_VERSION)
        return ERROR_VERSION;
    const struct copy *best = second.number > first.number ? &second : &first;
    *out = best->note;
    out->uneven = first.number != second.number;
    return best->status;
}

static void copy_encode(uint8_t *block, uint64_t number, const struct mirror_note *note)
{
    memset(block, 0, MIRROR_BLOCK);
    store_u16(block + 4, COPY_VERSION);
    store_u16(block + 6, (uint16_t)note->word);
    store_u64(block + 8, COPY_MAGIC);
    store_u64(block + 16, number);
    store_u64(block + 24, note->pair);
    store_u64(block + 32, note->round);
    store_u32(block, crc32c(0, block + 4, MIRROR_BLOCK - 4));
}

struct disk_request mirror_writing_request(const struct mirror_writing *writing)
{
    return (struct disk_request){.op = writing->step == WRITING_WRITE ? DISK_WRITE_DURABLE : DISK_FETCH,
                                 .handle = writing->handle,
                                 .offset = (uint64_t)writing->copy * MIRROR_BLOCK,
                                 .data = writing->blocks,
                                 .size = MIRROR_BLOCK};
}

int mirror_writing_advance(struct mirror_writing *writing, int status)
{
    if (writing->step == WRITING_WRITE || status == ERROR_NO_MEMORY) {
        writing->step = WRITING_CHECK;
        return status;
    }
    uint8_t *seen = writing->blocks + MIRROR_BLOCK;
    uint64_t found = status == OK ? copy_read(writing->disk, writing->handle, writing->copy, seen).number : 0;
    if (writing->step == WRITING_CHECK) {
        writing->copy = 1 - writing->copy;
        writing->step = ++writing->copies_done < COPY_COUNT ? WRITING_WRITE : WRITING_DONE;
        return found == writing->number ? OK : ERROR_IO;
    }
    if (writing->copy == 0) {
        writing->number = found;
        writing->copy = 1;
        return OK;
    }
    writing->copy = found < writing->number;
    writing->number = (found > writing->number ? found : writing->number) + 1;
    writing->step = WRITING_WRITE;
    copy_encode(writing->blocks, writing->number, &writing->note);
    return OK;
}

/* Who may wait for the disk needs no fetch before a read. */
static int copies_write(struct mirror_writing writing)
{
    int result = OK;
    while (result == OK && writing.step != WRITING_DONE) {
        const struct disk_request request = mirror_writing_request(&writing);
        int status = request.op == DISK_FETCH ? OK : writing.disk->now(writing.disk, &request);
        result = mirror_writing_advance(&writing, status);
    }
    return result;
}

int mirror_note_write(struct disk *disk, uint8_t *blocks, const struct mirror_note *note, bool create)
{
    uint32_t handle;
    int result = create ? disk->now(disk, &(struct disk_request){.op = DISK_REMOVE, .name = name_new}) : OK;
    if (result == OK)
        result = disk->open(disk, create ? name_new : MIRROR_NOTE_NAME, create, &handle);
    if (result != OK)
        return result;
    result = copies_write((struct mirror_writing){.disk = disk, .handle = handle, .blocks = blocks, .note = *note});
    disk->close(disk, handle);
    if (result != OK || !create)
        return result;
    return disk->now(disk, &(struct disk_request){.op = DISK_RENAME, .name = name_new, .name_to = MIRROR_NOTE_NAME});
}

struct mirror_note mirror_note_next(const struct mirror *mirror, enum mirror_word word)
{
    uint64_t first = mirror->sides[0].round, second = mirror->sides[1].round;
    return (struct mirror_note){.word = word, .pair = mirror->pair, .round = (first > second ? first : second) + 1};
}

int mirror_say(struct mirror *mirror, unsigned side, enum mirror_word word, bool create)
{
    const struct mirror_note note = mirror_note_next(mirror, word);
    mirror_round_yield(mirror, side);
    int result = mirror_note_write(mirror->sides[side].disk, mirror->scratch, &note, create);
    if (result == OK)
        mirror->sides[side].round = note.round;
    return result;
}
