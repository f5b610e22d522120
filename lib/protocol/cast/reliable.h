/* Reliable multicast in a fixed group: what ack_multicast.h, nak_multicast.h and srm.h have in common. They differ in
 * their *feedback* alone: who tells whom what is missing, and who repairs it.
 *
 * Tanenbaum and van Steen, "Distributed systems", 2nd edition, section 8.4.
 *
 * Each life of a sender has a *stream* of messages, numbered from 1, one for each request. The sender delivers a
 * message at once and multicasts it as DATA. A receiver holds back what comes early. Of a stream nobody keeps more than
 * a *window* of the latest messages, so who hears of a number knows what is gone for good. It then says that those are
 * lost, with the notes RELIABLE_LOST_OF (the sender) and RELIABLE_LOST (how many), and goes on behind them.
 *
 * RM-1: a member delivers each message of a stream once and in order, or says that it is lost.
 *
 * Limits. Nothing is stored: a member that restarts is a new receiver, which delivers what is still kept once more and
 * has lost the rest. Its new stream ends the former one wherever that has come to. Only the first
 * RELIABLE_SENDERS_MAX members may send. A request has at most RELIABLE_BYTES_MAX bytes, or tuning.command_bytes_max.
 */
#ifndef LOCKSTEP_PROTOCOL_CAST_RELIABLE_H
#define LOCKSTEP_PROTOCOL_CAST_RELIABLE_H

#include "contract/protocol.h"

enum {
    RELIABLE_SENDERS_MAX = 16, /* a stream takes up to four of a member's 64 timers */
    RELIABLE_BYTES_MAX = 16 << 10,
};

#define RELIABLE_LOST_OF "misses messages of"
#define RELIABLE_LOST "lost"

/* Where a member stands in a stream: first - 1 <= done <= known. */
struct reliable_position {
    uint64_t life;      /* the sender's incarnation */
    uint64_t first;     /* it keeps none below this */
    uint64_t done;      /* all up to this are delivered or lost */
    uint64_t known;     /* the highest that it has heard of */
    uint64_t last_lost; /* 0: none */
};

/* In messages: twice tuning.append_inflight_max. */
uint32_t reliable_window(const struct group_spec *spec);
/* Of the sender at that place; NULL: it has heard of no stream. */
const struct reliable_position *reliable_position(const void *self, uint32_t place);
/* Would its window let it send now? */
bool reliable_has_room(const void *self);
/* At its next TURN it waits no longer for what it misses of that sender: it says that those are lost, and delivers the
 * rest. For a host that takes the sender for dead. Other members are not told that anything is gone. */
void reliable_give_up(void *self, uint32_t place);
/* Is this a later life than its first? */
bool reliable_has_restarted(const void *self);

#endif
