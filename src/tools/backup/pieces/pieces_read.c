/* Decoding stripes, and telling a torn end from damage (pieces.h). */
#include <errno.h>

#include "base/error.h"
#include "base/panic.h"
#include "tools/backup/pieces/pieces_internal.h"

enum { SEARCH_SIZE = 64 << 10 };

static uint32_t count_of(uint64_t set)
{
    return (uint32_t)__builtin_popcountll(set);
}

bool piece_read_at(struct piece_file *file, uint64_t offset, uint8_t *out, size_t size)
{
    for (size_t done = 0; done < size;) {
        ssize_t count = watched_pread(file->disk, file->file, out + done, size - done, offset + done);
        if (count < 0)
            file->error = errno;
        if (count <= 0)
            return false;
        done += (size_t)count;
    }
    return true;
}

/* ---- blocks ---- */

static bool is_mark(const uint8_t head[BLOCK_HEAD_SIZE])
{
    return memcmp(head + BLOCK_SIZE_AT, BLOCK_MARK, 4) == 0;
}

static bool decode_head(const uint8_t head[BLOCK_HEAD_SIZE], uint64_t offset, struct stripe *out)
{
    uint32_t word = is_mark(head) ? 0 : load_u32(head + BLOCK_SIZE_AT);
    *out = (struct stripe){.place = {offset, load_u64(head + BLOCK_PREVIOUS_AT)},
                           .tag = load_u64(head + BLOCK_TAG_AT),
                           .size = word & ~BLOCK_GOES_ON,
                           .goes_on = (word & BLOCK_GOES_ON) != 0,
                           .is_mark = is_mark(head)};
    return out->is_mark ? out->tag == out->place.previous : out->size > 0 && out->size <= STRIPE_SIZE_MAX;
}

static bool read_share(struct pieces *pieces, struct piece_file *file, uint32_t number, const struct stripe *stripe,
                       const uint8_t head[BLOCK_HEAD_SIZE], uint8_t *out)
{
    size_t size = share_size(pieces, stripe->size);
    return piece_read_at(file, stripe->place.offset + BLOCK_HEAD_SIZE, out, size) &&
           load_u32(head) == block_crc(pieces, number, stripe->place.offset, head, span_of(out, size));
}

bool piece_has_block(struct pieces *pieces, struct piece_file *file, uint32_t number, uint64_t offset)
{
    uint8_t head[BLOCK_HEAD_SIZE], *spare = pieces->bytes + piece_count(pieces) * share_size(pieces, STRIPE_SIZE_MAX);
    struct stripe stripe;
    return piece_read_at(file, offset, head, sizeof head) && decode_head(head, offset, &stripe) &&
           read_share(pieces, file, number, &stripe, head, spare);
}

/* ---- stripes ---- */

void pieces_complete(struct pieces *pieces, uint64_t have, size_t share)
{
    uint8_t *shares[PIECES_MAX];
    uint64_t all = erasure_first(piece_count(pieces));
    if (have == all || share == 0)
        return;
    if (pieces->planned != have)
        invariant(erasure_plan(&pieces->plan, pieces->label.k, pieces->label.m, have, all) == OK, "k shares are there");
    pieces->planned = have;
    for (uint32_t number = 0; number < piece_count(pieces); number++)
        shares[number] = pieces->bytes + number * share;
    erasure_compute(&pieces->plan, shares, share);
}

struct heads {
    uint8_t of[PIECES_MAX][BLOCK_HEAD_SIZE];
    uint64_t untried;
};

/* The largest set of untried pieces whose heads agree; of two, the one with the longest piece. */
static uint64_t most_alike(const struct pieces *pieces, const struct heads *heads)
{
    uint64_t best = 0, best_size = 0;
    for (uint32_t one = 0; one < piece_count(pieces) && best != heads->untried; one++) {
        uint64_t alike = 0;
        if ((heads->untried >> one & 1) == 0)
            continue;
        for (uint32_t other = 0; other < piece_count(pieces); other++)
            if ((heads->untried >> other & 1) != 0 &&
                memcmp(heads->of[one] + BLOCK_SIZE_AT, heads->of[other] + BLOCK_SIZE_AT,
                       BLOCK_HEAD_SIZE - BLOCK_SIZE_AT) == 0)
                alike |= UINT64_C(1) << other;
        uint64_t size = pieces->numbered[one]->size;
        if (count_of(alike) > count_of(best) || (count_of(alike) == count_of(best) && size > best_size)) {
            best = alike;
            best_size = size;
        }
    }
    return best;
}

static void read_shares(struct pieces *pieces, const struct heads *heads, uint64_t alike, struct stripe *stripe)
{
    for (uint32_t number = 0; number < piece_count(pieces); number++)
        if ((alike >> number & 1) != 0 &&
            read_share(pieces, pieces->numbered[number], number, stripe, heads->of[number],
                       pieces->bytes + number * share_size(pieces, stripe->size)))
            stripe->have |= UINT64_C(1) << number;
}

bool pieces_read(struct pieces *pieces, struct stripe_place *place, struct stripe *out)
{
    struct heads heads;
    heads.untried = 0;
    for (uint32_t number = 0; number < piece_count(pieces); number++)
        if (pieces->numbered[number] != NULL &&
            piece_read_at(pieces->numbered[number], place->offset, heads.of[number], BLOCK_HEAD_SIZE))
            heads.untried |= UINT64_C(1) << number;
    *out = (struct stripe){.place = *place};
    for (uint64_t alike; (alike = most_alike(pieces, &heads)) != 0; heads.untried &= ~alike) {
        struct stripe stripe;
        if (!decode_head(heads.of[__builtin_ctzll(alike)], place->offset, &stripe) ||
            stripe.place.previous != place->previous || place_behind(pieces, &stripe).offset > pieces->end)
            continue;
        read_shares(pieces, &heads, alike, &stripe);
        bool enough = count_of(stripe.have) >= (stripe.is_mark ? 1u : pieces->label.k);
        if (enough || count_of(stripe.have) > count_of(out->have))
            *out = stripe;
        if (enough) {
            pieces_complete(pieces, stripe.have, share_size(pieces, stripe.size));
            *place = place_behind(pieces, &stripe);
            return true;
        }
    }
    return false;
}

/* ---- scanning ---- */

/* A block that the file's end cuts off is not counted, because the file's size tells of it. */
static void note_flaws(struct pieces *pieces, const struct stripe *stripe)
{
    for (uint32_t number = 0; number < piece_count(pieces); number++) {
        struct piece_file *file = pieces->numbered[number];
        if (file == NULL || (stripe->have >> number & 1) != 0 || file->seen.diverged)
            continue;
        file->seen.diverged = stripe->have != 0 && piece_has_block(pieces, file, number, stripe->place.offset);
        if (!file->seen.diverged && file->size < place_behind(pieces, stripe).offset)
            continue;
        if (file->seen.blocks++ == 0 || file->seen.diverged)
            file->seen.first_at = stripe->place.offset;
    }
}

static void count_flaws(struct pieces *pieces)
{
    for (struct piece_file *file = pieces->files; file < pieces->files + pieces->file_count; file++)
        file->counted = file->seen;
}

/* What cannot be read may have one. */
static bool has_mark_behind(struct pieces *pieces, struct piece_file *file, uint64_t offset)
{
    uint8_t bytes[SEARCH_SIZE];
    for (uint64_t at = offset + 1; at + BLOCK_HEAD_SIZE <= file->size; at += SEARCH_SIZE - BLOCK_HEAD_SIZE) {
        size_t size = file->size - at < SEARCH_SIZE ? (size_t)(file->size - at) : SEARCH_SIZE;
        if (!piece_read_at(file, at, bytes, size))
            return file->error != 0;
        for (size_t i = 0; i + BLOCK_HEAD_SIZE <= size; i++)
            if (is_mark(bytes + i) && piece_has_block(pieces, file, file->number, at + i))
                return true;
    }
    return false;
}

/* The block where the scan has stopped may be a damaged mark, or the head of a second backup in the same file. */
static bool stops_at_damage(struct pieces *pieces, struct piece_file *file, uint64_t offset)
{
    uint8_t head[BLOCK_HEAD_SIZE];
    if (file->size < offset + BLOCK_HEAD_SIZE)
        return false;
    if (!piece_read_at(file, offset, head, sizeof head))
        return file->error != 0;
    if (is_mark(head) || memcmp(head, PIECE_MAGIC, PIECE_MAGIC_SIZE) == 0)
        return true;
    memcpy(head + BLOCK_SIZE_AT, BLOCK_MARK, 4);
    return load_u32(head) == block_crc(pieces, file->number, offset, head, (struct span){0}) ||
           has_mark_behind(pieces, file, offset);
}

bool pieces_scan(struct pieces *pieces, struct stripe_place *place, struct stripe *out)
{
    if (pieces_read(pieces, place, out)) {
        note_flaws(pieces, out);
        if (out->is_mark) {
            count_flaws(pieces);
            pieces->saved = *place;
        }
        return true;
    }
    for (struct piece_file *file = pieces->files; file < pieces->files + pieces->file_count; file++)
        if (!pieces->damaged && file->state == PIECE_OURS && !file->counted.diverged)
            pieces->damaged = file->seen.diverged ? has_mark_behind(pieces, file, file->seen.first_at)
                                                  : stops_at_damage(pieces, file, place->offset);
    if (pieces->damaged) {
        note_flaws(pieces, out);
        count_flaws(pieces);
    }
    return false;
}

void pieces_damage_text(const struct pieces *pieces, const struct stripe *last, char *out, size_t size)
{
    uint32_t named = 0;
    for (uint32_t number = 0; number < piece_count(pieces); number++)
        named += pieces->numbered[number] != NULL;
    if (piece_count(pieces) == 1)
        snprintf(out, size, "is damaged in the block at byte %" PRIu64, last->place.offset);
    else if (named < pieces->label.k)
        snprintf(out, size, "needs %u of its %" PRIu32 " pieces, and the files that were named have only %" PRIu32,
                 pieces->label.k, piece_count(pieces), named);
    else
        snprintf(out, size,
                 "needs %u of its %" PRIu32 " pieces, and the block at byte %" PRIu64 " is whole in %" PRIu32,
                 pieces->label.k, piece_count(pieces), last->place.offset, count_of(last->have));
}
