/* Interleaving and forward error correction, against a link that loses packets in bursts.
 *
 * A *block* of frames is written into `depth` rows of k, each row gets m frames of parity (base/erasure.h), and the
 * block is sent column by column. A *slot* is a place in that order. With 4 rows of 4 and no parity it is
 *
 *     1 5 9 13   2 6 10 14   3 7 11 15   4 8 12 16
 *
 * A burst of up to depth * m slots takes at most m from each row, so all of it is repaired (FEC-1). Without parity a
 * burst of up to `depth` leaves gaps of one frame, except that the last frame of a block and the first of the next stay
 * neighbours. */
#ifndef LOCKSTEP_LAB_MEDIA_PROTECTION_H
#define LOCKSTEP_LAB_MEDIA_PROTECTION_H

#include "base/random.h"
#include "lab/media/frames.h"

enum { PROTECTION_ROW_MAX = 12 }; /* k + m */

struct protection {
    uint32_t depth, k, m; /* depth 1: no interleaving; m 0: no parity */
};

uint32_t protection_slot(const struct protection *protection, uint32_t frame);
/* For so many frames. The last block is filled up. */
uint32_t protection_slot_count(const struct protection *protection, uint32_t frames);
/* What sender and receiver together must wait, in frames, if the slots are evenly spaced. */
double protection_delay(const struct protection *protection);
/* Encodes the frames, loses the slots that `lost` names, and decodes the rest. False: there is no memory. */
bool protection_carry(const struct protection *protection, struct frames *frames, const bool *lost);

/* Gilbert's link has two states: in one it loses every packet, and in the other none. */
struct bursty_link {
    double loss;  /* the share of all packets, above 0 */
    double burst; /* the mean number that are lost in a row */
};
void bursty_link_draw(const struct bursty_link *link, bool *lost, uint32_t count, struct random *random);
/* The chance that a packet is lost, given the fate of the one `distance` before it. */
double bursty_link_chance(const struct bursty_link *link, bool was_lost, uint32_t distance);

#endif
