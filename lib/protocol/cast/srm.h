/* Scalable reliable multicast (reliable.h): who misses a message asks everybody, after a random wait, and keeps quiet
 * when another has asked first.
 *
 * Floyd, Jacobson, Liu, McCanne and Zhang, "A reliable multicast framework for light-weight sessions and application
 * level framing" (IEEE/ACM Transactions on Networking, 1997).
 *
 * A member at the distance d (a delay) from the sender multicasts its REQUEST after a time from [C1, C1 + C2] d. When
 * it has asked, or hears the same request, it waits anew with twice that d; requests in the first half of that wait are
 * duplicates. Whoever keeps the message multicasts a REPAIR after [D1, D1 + D2] times its distance from who asked,
 * unless it hears one first, and then ignores requests for 3 d. Everybody keeps the last window of each stream, and
 * tells its highest number in a SESSION: the sender every heartbeat, the G others so seldom that together they do too.
 *
 * The settings C1, C2, D1 and D2 replace the constants. With `sites` (sites.h) there is *local recovery*: a member asks
 * its own site first, and everybody only if that was in vain; and a request from the own site is answered there alone.
 *
 * SRM-1: while some member keeps a message, every member gets it in the end, even if its sender is dead.
 * SRM-2: a member plans one request of a stream while it misses a message, and else none.
 * SRM-3: who hears a repair does not send the one that it had planned.
 *
 * Deviations. The timers are those of a stream, not of each message: the first one that is missing sets the wait, and
 * all are asked for, or repaired, together. Unless set, C1 is 2, but C2 is the root of G: with a constant one the
 * requests in a star grow as G does. They do not adapt. D1 = D2 = log10 G, at least 2; with neither set, the sender
 * itself waits just its distance, so that it repairs before those who miss it ask again. Distances are read from the
 * time that a SESSION or REQUEST bears, not from echoes, which take room for every pair of members; clocks that differ
 * cost speed or duplicates. No d counts as more than a heartbeat. */
#ifndef LOCKSTEP_PROTOCOL_CAST_SRM_H
#define LOCKSTEP_PROTOCOL_CAST_SRM_H

#include "lib/protocol/cast/reliable.h"

extern const struct protocol srm_protocol;

/* The usual C2 in a group of so many. */
uint32_t srm_request_spread(uint32_t member_count);

#endif
