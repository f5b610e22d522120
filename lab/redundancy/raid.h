/* RAID levels 0, 1, 5, 6 and 10 (Patterson, Gibson and Katz, "A case for redundant arrays of inexpensive disks", 1988;
 * for the second parity, Anvin, "The mathematics of RAID-6", 2004). A block is one byte.
 *
 * A small write changes a block and its parity on different disks. If the power fails between them and a disk is lost
 * afterwards, the stripe's other blocks are rebuilt from a parity that does not fit: the write hole. A journal that
 * holds all of the write before any disk is touched closes it. */
#ifndef LOCKSTEP_LAB_REDUNDANCY_RAID_H
#define LOCKSTEP_LAB_REDUNDANCY_RAID_H

#include <stdbool.h>
#include <stdint.h>

enum { RAID_DISKS = 6, RAID_STRIPES = 6 };

/* All zeros beside the level is an empty array. */
struct raid {
    unsigned level;
    uint8_t disks[RAID_DISKS][RAID_STRIPES];
};

/* What one write of a block does to the disks. It is also the journal's record. */
struct raid_write {
    unsigned stripe, reads, count;
    unsigned disks[RAID_DISKS];
    uint8_t values[RAID_DISKS];
};

/* Blocks of data in a stripe. */
unsigned raid_width(unsigned level);
/* Reads what the write needs; changes nothing. */
struct raid_write raid_prepare(const struct raid *raid, unsigned block, uint8_t value);
/* Does those of the disks' writes whose bits are set in `done`. */
void raid_apply(struct raid *raid, const struct raid_write *write, unsigned done);
/* Reads a block without the disks whose bits are set in `lost`. False: it cannot be rebuilt. */
bool raid_read(const struct raid *raid, unsigned block, unsigned lost, uint8_t *value);

#endif
