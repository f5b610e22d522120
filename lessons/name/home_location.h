/* Home-based locating, with one tier or two (Tanenbaum and van Steen, section 5.2.2).
 *
 * Each new holder of an entity repeats REGISTER until the home has answered. A caller sends LOOKUP to the home, gets an
 * ADDRESS, and sends INVOKE there. The answer is HERE, or MOVED if the address was stale.
 *
 * With `tiers=2` the members form regions of `region` consecutive members, and the first of each keeps a *visitor
 * register*. A holder outside the home's region repeats VISIT to it, which gives the entry a lease of `lease` ms. A
 * caller outside the home's region asks its register first, and the home only after UNKNOWN or MOVED. Every other
 * attempt skips the register, which may be down.
 *
 * Invariants.
 *   HB-1   the version that the home has of an entity never falls.
 *   HB-2   a stale address gets MOVED, so a lookup never answers with it.
 *   HB-3   no visitor's entry outlasts its lease.
 *
 * Deviations. The home is fixed and not replicated. Registers are not stored, since visitors renew their entries. */
#ifndef LOCKSTEP_PROTOCOL_NAME_HOME_LOCATION_H
#define LOCKSTEP_PROTOCOL_NAME_HOME_LOCATION_H

#include "lessons/name/locating.h"

extern const struct protocol home_location_protocol;

enum home_ablation { HOME_VERSION_IGNORED = LOCATING_ABLATIONS, HOME_STALE_ANSWERS, HOME_NEVER_EXPIRES };

#endif
