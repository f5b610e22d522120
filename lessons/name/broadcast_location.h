/* Locating by broadcast, as ARP does (Tanenbaum and van Steen, section 5.2.1).
 *
 * The asker sends WHERE to all members, and the one that holds the entity answers HERE. The asker remembers that for
 * `ttl` ms, counted from its question. A move tells nobody.
 *
 * Anybody can answer a broadcast, so HERE bears a seal: a keyed hash of the question and the address. After SPOOF, a
 * member plays a host on the network that lacks the key, and claims the entity whenever somebody asks.
 *
 * Invariant.
 *   BR-1   an answer names a member that has held the entity, at most `ttl` before the lookup began. */
#ifndef LOCKSTEP_PROTOCOL_NAME_BROADCAST_LOCATION_H
#define LOCKSTEP_PROTOCOL_NAME_BROADCAST_LOCATION_H

#include "lessons/name/locating.h"

extern const struct protocol broadcast_location_protocol;

enum broadcast_ablation { BROADCAST_SEAL_UNCHECKED = LOCATING_ABLATIONS, BROADCAST_NEVER_EXPIRES };

#endif
