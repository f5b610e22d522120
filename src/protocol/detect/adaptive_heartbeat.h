/* Heartbeats with a timeout that learns: the eventually perfect failure detector of partial synchrony (Chandra and
 * Toueg, JACM 1996).
 *
 * As heartbeat.h, with one more rule: when a message comes from the very life that is suspected, the suspicion was a
 * mistake, and that member's timeout grows by D.
 *
 * Intuition. If delays have a bound from some time on, known or not, each mistake brings the timeout nearer to it, so
 * mistakes end (FD-E). The timeout is finite at any time, so a crash is still noticed (FD-C), only later.
 *
 * Invariants. ADA-1: a timeout never falls. ADA-2: it grows with each mistake. ADA-3: and at no other time. A member
 * that comes back in a new incarnation was down indeed, and one that is heard for the first time may have been; the
 * paper's processes do not come back.
 *
 * Limits. A timeout has no cap, which would be a known bound again; it stays within D of the longest silence that
 * ended. What was learned is not stored. */
#ifndef LOCKSTEP_PROTOCOL_DETECT_ADAPTIVE_HEARTBEAT_H
#define LOCKSTEP_PROTOCOL_DETECT_ADAPTIVE_HEARTBEAT_H

#include "protocol/detect/detector.h"

enum adaptive_ablation {
    ADAPTIVE_TIMEOUT_FIXED,      /* nothing is learned */
    ADAPTIVE_RESTART_IS_MISTAKE, /* the timeout grows whenever a suspicion ends */
    ADAPTIVE_NEVER_TRUST_AGAIN,  /* a message does not end a suspicion */
    ADAPTIVE_TIMELY_RESETS,      /* a message in time sets the timeout back */
};

extern const struct detector adaptive_heartbeat_detector;
extern const struct protocol adaptive_heartbeat_protocol; /* that detector alone (monitor.h) */

#endif
