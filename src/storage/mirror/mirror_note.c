/* What a side says of itself: the file "mirror-state", which has two copies (storage/two_copies.h).
 *
 *   copy: 0 u32 crc of bytes 4 to 4095    4 u16 version    6 u16 word (1 paired, 2 alone, 3 filling)
 *         8 u64 magic "LKMIRROR"    16 u64 number of the writing    24 u64 pair    32 u64 round    then zeros
 *
 * It is overwritten in place, so that a full disk can still note that it goes on alone. Both copies are always written:
 * if only the younger one said "alone", its decay would make a stale partner current again. */
#include <string.h>

#include "base/bytes.h"
#include "base/error.h"
#include "storage/mirror/mirror_internal.h"

enum { COPY_VERSION = 1 };

static bool is_known(const uint8_t *copy)
{
    uint16_t word = load_u16(copy + 6);
    return load_u16(copy + 4) == COPY_VERSION && word >= MIRROR_SAYS_PAIRED && word <= MIRROR_SAYS_FILLING;
}

const struct two_copies_format mirror_note_format = {MIRROR_NOTE_NAME, MIRROR_NOTE_NAME ".new",
                                                     UINT64_C(0x524f5252494d4b4c), is_known};

int mirror_note_read(struct disk *disk, uint8_t *blocks, struct mirror_note *out)
{
    struct copy copies[COPY_COUNT];
    int best = two_copies_read(disk, &mirror_note_format, blocks, copies);
    if (best < 0)
        return best;
    if (copies[0].status == ERROR_VERSION || copies[1].status == ERROR_VERSION)
        return ERROR_VERSION;
    const uint8_t *copy = blocks + (size_t)best * COPY_SIZE;
    *out = (struct mirror_note){0};
    if (copies[best].status == OK)
        *out = (struct mirror_note){(enum mirror_word)load_u16(copy + 6), load_u64(copy + 24), load_u64(copy + 32),
                                    copies[0].number != copies[1].number};
    return copies[best].status;
}

void mirror_note_encode(const struct mirror_note *note, uint8_t *block)
{
    memset(block, 0, COPY_SIZE);
    store_u16(block + 4, COPY_VERSION);
    store_u16(block + 6, (uint16_t)note->word);
    store_u64(block + 24, note->pair);
    store_u64(block + 32, note->round);
}

int mirror_note_write(struct disk *disk, uint8_t *blocks, const struct mirror_note *note, bool create)
{
    mirror_note_encode(note, blocks);
    return two_copies_write(disk, &mirror_note_format, blocks, create);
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
