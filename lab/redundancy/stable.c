/* Stable storage (stable.h). A copy is bad from the beginning of its write to the end. */
#include "lab/redundancy/stable.h"

void stable_write(struct stable *block, unsigned steps, bool at_once)
{
    for (unsigned step = 0; step < steps; step++) {
        unsigned disk = at_once ? step % 2 : step / 2;
        bool ends = (at_once ? step / 2 : step % 2) == 1;
        block->copies[disk] = ends ? STABLE_NEW : STABLE_BAD;
    }
}

void stable_recover(struct stable *block, unsigned steps)
{
    unsigned source = block->copies[0] != STABLE_BAD ? 0 : 1;
    if (steps > 0 && block->copies[0] != block->copies[1])
        block->copies[1 - source] = steps < STABLE_RECOVERY_STEPS ? STABLE_BAD : block->copies[source];
}
