/* Reliable multicast (reliable.h) in which receivers speak only of what they miss.
 *
 * Tanenbaum and van Steen, "Distributed systems", 2nd edition, section 8.4.2.
 *
 * Who sees a gap sends the sender a NAK, and gets a REPAIR. A gap shows only when something later arrives, so every
 * heartbeat the sender multicasts a SESSION with its highest number; it also makes receivers ask again. Silence does
 * not say that everybody has a message: the sender keeps its last window, and never waits.
 *
 * NAK-1: while the sender lives and keeps a message, every member gets it in the end, and none gives it up.
 * NAK-2: who asks for a message that is gone learns so, and says that it is lost.
 *
 * There is no feedback while nothing is lost, and a NAK from everybody for a loss near the sender. */
#ifndef LOCKSTEP_PROTOCOL_CAST_NAK_MULTICAST_H
#define LOCKSTEP_PROTOCOL_CAST_NAK_MULTICAST_H

#include "lib/protocol/cast/reliable.h"

extern const struct protocol nak_multicast_protocol;

#endif
