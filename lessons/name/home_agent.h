/* A server with a stable address, as in Mobile IPv6 (RFC 6275; Tanenbaum and van Steen, section 3.4.2).
 *
 * Each entity is a server, and its name is its *home address*. The member that holds it is its *care-of address*, and
 * repeats a BINDING_UPDATE until the *home agent* has acknowledged it. An update bears the entity's version as its
 * sequence number, and a keyed hash as its seal. A client sends its REQUEST to the home agent, which tunnels it to the
 * care-of address, and the server answers directly. A member that the server has left passes a tunnelled request on.
 *
 * *Route optimisation* saves that detour. A client shares no key with the server, so it tests that both addresses lead
 * there: it sends one token through the home agent, and another in CARE_TEST to whoever has answered. It accepts a
 * BINDING_UPDATE that is sealed with both, and then sends directly for `lifetime` ms. After MOVED, and in every other
 * attempt, it goes through the home agent again.
 *
 * SPOOF plays a host that has neither key nor tokens. It sends everybody a forged update, and answers what it attracts.
 *
 * Invariants.
 *   HA-1   the sequence number of the home agent's binding never falls.
 *   HA-2   a request is answered only by a member that was the server while the request ran.
 *   HA-3   no client's binding outlasts its lifetime.
 *
 * Deviations. The home agent stores its bindings, which do not expire. The client begins the test, and the first token
 * travels in a request. Tokens never change, so a former care-of address is trusted not to use them.
 * The group's hash key stands in for the home agent's key and for each client's secret. */
#ifndef LOCKSTEP_PROTOCOL_NAME_HOME_AGENT_H
#define LOCKSTEP_PROTOCOL_NAME_HOME_AGENT_H

#include "lessons/name/locating.h"

extern const struct protocol home_agent_protocol;

enum agent_ablation { AGENT_SEQUENCE_UNCHECKED = LOCATING_ABLATIONS, AGENT_SEAL_UNCHECKED, AGENT_NEVER_EXPIRES };

#endif
