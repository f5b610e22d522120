/* Safeguards: the rules that protect a cluster from faults which replication does not mask, such as a command that
 * exhausts memory or time, an operator's mistake, a long round trip or an error that a disk reports only once.
 *
 * The laboratory can switch each one off (`--break OWNER:RULE`), to prove that it notices what then goes wrong. A
 * specification holds the ones that are off as bits of `safeguards_off`; production refuses one that has any. */
#ifndef LOCKSTEP_CONTRACT_SAFEGUARD_H
#define LOCKSTEP_CONTRACT_SAFEGUARD_H

#include "contract/spec.h"

enum safeguard {
#define SAFEGUARD(name, owner, rule) SAFEGUARD_##name,
#include "contract/safeguards.def"
#undef SAFEGUARD
    SAFEGUARD_COUNT
};
_Static_assert(SAFEGUARD_COUNT <= 32, "each has a bit of safeguards_off");

static inline bool safeguard_is_off(const struct group_spec *spec, enum safeguard safeguard)
{
    return (spec->safeguards_off >> safeguard & 1) != 0;
}

#endif
