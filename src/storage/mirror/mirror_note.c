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

static int copies_write(struct disk *disk, uint32_t handle, uint8_t *blocks, const struct mirror_note *note)
{
    uint8_t *seen = blocks + MIRROR_BLOCK;
    uint64_t first = copy_read(disk, handle, 0, seen).number, second = copy_read(disk, handle, 1, seen).number;
    uint64_t number = (first > second ? first : second) + 1;
    memset(blocks, 0, MIRROR_BLOCK);
    store_u16(blocks + 4, COPY_VERSION);
    store_u16(blocks + 6, (uint16_t)note->word);
    store_u64(blocks + 8, COPY_MAGIC);
    store_u64(blocks + 16, number);
    store_u64(blocks + 24, note->pair);
    store_u64(blocks + 32, note->round);
    store_u32(blocks, crc32c(0, blocks + 4, MIRROR_BLOCK - 4));
    int result = OK;
    for (unsigned i = 0; result == OK && i < COPY_COUNT; i++) {
        unsigned which = second < first ? 1 - i : i;
        result = disk->now(disk, &(struct disk_request){.op = DISK_WRITE_DURABLE,
                                                        .handle = handle,
                                                        .offset = (uint64_t)which * MIRROR_BLOCK,
                                                        .data = blocks,
                                                        .size = MIRROR_BLOCK});
        if (result == OK && copy_read(disk, handle, which, seen).number != number)
            result = ERROR_IO;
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
    result = copies_write(disk, handle, blocks, note);
    disk->close(disk, handle);
    if (result != OK || !create)
        return result;
    return disk->now(disk, &(struct disk_request){.op = DISK_RENAME, .name = name_new, .name_to = MIRROR_NOTE_NAME});
}

int mirror_say(struct mirror *mirror, unsigned side, enum mirror_word word, bool create)
{
    uint64_t own = mirror->sides[side].round, other = mirror->sides[1 - side].round;
    const struct mirror_note note = {.word = word, .pair = mirror->pair, .round = (own > other ? own : other) + 1};
    int result = mirror_note_write(mirror->sides[side].disk, mirror->scratch, &note, create);
    if (result == OK)
        mirror->sides[side].round = note.round;
    return result;
}
