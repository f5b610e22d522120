/* RAID (raid.h). A stripe has slots: its data, then P, then Q. With parity they rotate over the disks. */
#include "lab/redundancy/raid.h"

/* In GF(2^8) with the polynomial x^8 + x^4 + x^3 + x^2 + 1. */
static uint8_t times(uint8_t a, uint8_t b)
{
    unsigned product = 0;
    for (unsigned x = a, y = b; y != 0; y >>= 1, x = (x << 1) ^ ((x & 0x80) != 0 ? 0x11du : 0))
        product ^= (y & 1) != 0 ? x : 0;
    return (uint8_t)product;
}

static uint8_t divided(uint8_t a, uint8_t b)
{
    uint8_t inverse = 1;
    while (times(inverse, b) != 1)
        inverse++;
    return times(a, inverse);
}

/* 2 to that power, by which Q weighs the slot. No stripe is wide enough for it to wrap. */
static uint8_t weight(unsigned slot)
{
    return (uint8_t)(1u << slot);
}

static unsigned copies_of(unsigned level)
{
    return level == 1 ? RAID_DISKS : level == 10 ? 2 : 1;
}

static unsigned parities_of(unsigned level)
{
    return level == 5 ? 1 : level == 6 ? 2 : 0;
}

unsigned raid_width(unsigned level)
{
    return RAID_DISKS / copies_of(level) - parities_of(level);
}

static unsigned disk_of(unsigned level, unsigned stripe, unsigned slot, unsigned copy)
{
    return parities_of(level) > 0 ? (slot + stripe) % RAID_DISKS : slot * copies_of(level) + copy;
}

struct raid_write raid_prepare(const struct raid *raid, unsigned block, uint8_t value)
{
    unsigned level = raid->level, width = raid_width(level), slot = block % width, stripe = block / width;
    struct raid_write write = {.stripe = stripe, .reads = parities_of(level) > 0 ? 1 + parities_of(level) : 0};
    for (unsigned copy = 0; copy < copies_of(level); copy++) {
        write.disks[write.count] = disk_of(level, stripe, slot, copy);
        write.values[write.count++] = value;
    }
    uint8_t change = raid->disks[disk_of(level, stripe, slot, 0)][stripe] ^ value;
    for (unsigned parity = 0; parity < parities_of(level); parity++) {
        unsigned disk = write.disks[write.count] = disk_of(level, stripe, width + parity, 0);
        write.values[write.count++] = raid->disks[disk][stripe] ^ (parity == 0 ? change : times(weight(slot), change));
    }
    return write;
}

void raid_apply(struct raid *raid, const struct raid_write *write, unsigned done)
{
    for (unsigned i = 0; i < write->count; i++)
        if ((done >> i & 1) != 0)
            raid->disks[write->disks[i]][write->stripe] = write->values[i];
}

/* What is left of P and Q without the data that can be read is the sum of the missing blocks, plain and weighted. */
static bool rebuild(const struct raid *raid, unsigned stripe, unsigned slot, unsigned lost, uint8_t *value)
{
    unsigned level = raid->level, width = raid_width(level), missing = 0, other = 0;
    unsigned p_disk = disk_of(level, stripe, width, 0), q_disk = disk_of(level, stripe, width + 1, 0);
    bool has_p = (lost >> p_disk & 1) == 0, has_q = level == 6 && (lost >> q_disk & 1) == 0;
    uint8_t p = raid->disks[p_disk][stripe], q = raid->disks[q_disk][stripe];
    for (unsigned i = 0; i < width; i++) {
        unsigned disk = disk_of(level, stripe, i, 0);
        if ((lost >> disk & 1) == 0) {
            p ^= raid->disks[disk][stripe];
            q ^= times(weight(i), raid->disks[disk][stripe]);
        } else if (i != slot) {
            missing++;
            other = i;
        }
    }
    if (missing == 0 && (has_p || has_q))
        *value = has_p ? p : divided(q, weight(slot));
    else if (missing == 1 && has_p && has_q)
        *value = divided(q ^ times(weight(other), p), weight(slot) ^ weight(other));
    else
        return false;
    return true;
}

bool raid_read(const struct raid *raid, unsigned block, unsigned lost, uint8_t *value)
{
    unsigned level = raid->level, slot = block % raid_width(level), stripe = block / raid_width(level);
    for (unsigned copy = 0; copy < copies_of(level); copy++) {
        unsigned disk = disk_of(level, stripe, slot, copy);
        if ((lost >> disk & 1) == 0) {
            *value = raid->disks[disk][stripe];
            return true;
        }
    }
    return parities_of(level) > 0 && rebuild(raid, stripe, slot, lost, value);
}
