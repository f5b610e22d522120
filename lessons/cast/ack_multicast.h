/* Reliable multicast (reliable.h) with acknowledgements and a history buffer: flat, and over a tree.
 *
 * Tanenbaum and van Steen, "Distributed systems", 2nd edition, sections 8.4.1 and 8.4.2.
 *
 * The members form a tree for each stream, with the sender at its root and the others below it in the order of their
 * places. DATA goes to all at once; feedback goes to the parent only. A member with children is their *coordinator*: it
 * keeps a message until they have acknowledged it, and sends it to them again on a NAK, which tells of a gap, or when
 * they have not for as many heartbeats as there are levels below it, so that the lower levels go first. An ACK says
 * what a member has, and what *all* below it have too; so a message that anybody lacks is kept by everybody above it.
 * The sender waits while its window is full.
 *
 * In ack-multicast all are children of the sender, which hears an ACK from each, and waits for each for ever.
 * RM-2: a message leaves the history buffer only when everybody has acknowledged it. It has two settings:
 * - acks=piggyback: an ACK waits for half a heartbeat. If its member multicasts meanwhile, it rides on that DATA_ACK.
 * - resend=all: go-back-N. A receiver discards what comes early, and its one NAK gets it everything from the gap on.
 *
 * In hierarchical-multicast a coordinator has ack_fan_out() children. One that has not answered for an election
 * timeout's worth of rounds is *silent* (the note ACK_SILENT) until it does. Meanwhile the coordinator adopts its
 * children, who answer whichever ancestor spoke last, and keeps just half a window for it.
 * HFC-1: a coordinator discards a message only when all below it have it, but for silent ones that are half a window
 * behind. HFC-2: a parent is an ancestor in the first tree, so there is no cycle.
 * With the setting `sites` (sites.h) the tree follows the network instead. Each site is a subgroup, whose coordinator
 * is its first member from the sender on, and the other sites' coordinators are children of the sender.
 *
 * Deviations. An ACK covers all earlier messages, and leaves once a turn. */
#ifndef LOCKSTEP_PROTOCOL_CAST_ACK_MULTICAST_H
#define LOCKSTEP_PROTOCOL_CAST_ACK_MULTICAST_H

#include "lib/protocol/cast/reliable.h"

extern const struct protocol ack_multicast_protocol, hierarchical_multicast_protocol;

#define ACK_SILENT "takes for silent"

/* The bytes of a DATA_ACK are this for each member that may send, by place, and then the bundle: u64 life of that
 * sender, and u64 number of the last message that is acknowledged to it, or 0. */
enum { ACK_CARRIED_SIZE = 16 };

/* Children of a coordinator in a hierarchy of so many members: 8, or 2 where that would leave a single level. */
uint32_t ack_fan_out(uint32_t member_count);

#endif
