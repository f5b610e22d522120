/* Stable storage: one block on two disks (Lampson and Sturgis, "Crash recovery in a distributed data storage system",
 * 1979). A write goes to the first disk and then to the second, so a crash tears at most one copy. Recovery replaces a
 * bad copy by the good one, and of two good ones takes the first. A copy's checksum is modelled as never mistaken. */
#ifndef LOCKSTEP_LAB_REDUNDANCY_STABLE_H
#define LOCKSTEP_LAB_REDUNDANCY_STABLE_H

#include <stdbool.h>

/* What a copy holds. */
enum stable_copy { STABLE_OLD, STABLE_NEW, STABLE_BAD };

struct stable {
    enum stable_copy copies[2];
};

enum { STABLE_WRITE_STEPS = 4, STABLE_RECOVERY_STEPS = 2 }; /* each write of a copy begins, and ends */

/* Both do so many steps, and then the power fails. `at_once` breaks the rule: both copies begin before either ends. */
void stable_write(struct stable *block, unsigned steps, bool at_once);
void stable_recover(struct stable *block, unsigned steps);

#endif
