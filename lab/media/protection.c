/* Interleaving and parity (protection.h). */
#include "lab/media/protection.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/erasure.h"
#include "base/error.h"
#include "base/panic.h"

/* Rows are counted through all blocks. */
static uint32_t slot_at(const struct protection *protection, uint32_t row, uint32_t column)
{
    uint32_t depth = protection->depth;
    return (row / depth * (protection->k + protection->m) + column) * depth + row % depth;
}

uint32_t protection_slot(const struct protection *protection, uint32_t frame)
{
    return slot_at(protection, frame / protection->k, frame % protection->k);
}

uint32_t protection_slot_count(const struct protection *protection, uint32_t frames)
{
    uint32_t block = protection->depth * protection->k;
    return (frames + block - 1) / block * protection->depth * (protection->k + protection->m);
}

double protection_delay(const struct protection *protection)
{
    uint32_t k = protection->k, n = k + protection->m;
    double slot_length = (double)k / n, sender = 0, receiver = 0;
    for (uint32_t frame = 0; frame < protection->depth * k; frame++) {
        uint32_t own = protection_slot(protection, frame), last = slot_at(protection, frame / k, n - 1);
        sender = fmax(sender, frame - own * slot_length);
        receiver = fmax(receiver, (n > k ? last : own) * slot_length - frame);
    }
    return sender + receiver;
}

struct codec {
    struct erasure_plan encoding, decoding;
    uint8_t row[]; /* k + m frames */
};

static void carry_row(const struct protection *protection, struct codec *codec, struct frames *frames, uint32_t row,
                      const bool *lost)
{
    uint32_t k = protection->k, m = protection->m, first = row * k;
    uint32_t used = frames->count - first < k ? frames->count - first : k;
    uint8_t *pieces[PROTECTION_ROW_MAX], *bytes = frames->bytes + first * frames->size;
    for (uint32_t i = 0; i < k + m; i++)
        pieces[i] = codec->row + i * frames->size;
    memset(codec->row, frames->silence, k * frames->size);
    memcpy(codec->row, bytes, used * frames->size);
    if (m > 0)
        erasure_compute(&codec->encoding, pieces, frames->size);

    uint64_t have = 0, data = erasure_first(k);
    for (uint32_t i = 0; i < k + m; i++) {
        if (lost[slot_at(protection, row, i)])
            memset(pieces[i], frames->silence, frames->size);
        else
            have |= UINT64_C(1) << i;
    }

    if ((have & data) != data && erasure_plan(&codec->decoding, k, m, have, data) == OK) {
        erasure_compute(&codec->decoding, pieces, frames->size);
        have |= data;
    }
    memcpy(bytes, codec->row, used * frames->size);
    for (uint32_t i = 0; i < used; i++)
        if ((have >> i & 1) == 0)
            frames_lose(frames, first + i);
}

bool protection_carry(const struct protection *protection, struct frames *frames, const bool *lost)
{
    uint32_t k = protection->k, n = k + protection->m;
    invariant(k >= 1 && n <= PROTECTION_ROW_MAX, "a row has 1 to PROTECTION_ROW_MAX frames");
    struct codec *codec = malloc(sizeof *codec + n * frames->size);
    if (codec == NULL)
        return false;
    (void)erasure_plan(&codec->encoding, k, protection->m, erasure_first(k), erasure_first(n));
    for (uint32_t row = 0; row * k < frames->count; row++)
        carry_row(protection, codec, frames, row, lost);
    free(codec);
    return true;
}

/* The chain forgets its state by a constant factor with each packet. */
double bursty_link_chance(const struct bursty_link *link, bool was_lost, uint32_t distance)
{
    double memory = 1 - 1 / (link->burst * (1 - link->loss));
    return link->loss + ((was_lost ? 1 : 0) - link->loss) * pow(memory, distance);
}

void bursty_link_draw(const struct bursty_link *link, bool *lost, uint32_t count, struct random *random)
{
    double goes_on = 1 - 1 / link->burst, begins = link->loss / (1 - link->loss) / link->burst, chance = link->loss;
    for (uint32_t i = 0; i < count; i++) {
        lost[i] = (double)(random_u64(random) >> 11) * 0x1p-53 < chance;
        chance = lost[i] ? goes_on : begins;
    }
}
