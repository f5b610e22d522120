/* What the three files behind copies.h share. */
#ifndef LOCKSTEP_PROTOCOL_REPLICA_COPIES_COPIES_INTERNAL_H
#define LOCKSTEP_PROTOCOL_REPLICA_COPIES_COPIES_INTERNAL_H

#include "protocol/replica/copies/copies.h"

enum {
    COPIES_HELD_MAX = 32,   /* a write that finds no room is dropped, and its keeper sends it again */
    COPIES_BURST_MAX = 32,  /* of UPDATEs that one step sends */
    COPIES_TABLE_MAX = 1024 /* of keys, since members that do not hear each other can each add COPIES_KEYS_MAX */
};

/* ---- copies_request.c ---- */

void copies_on_request(struct copies *self, const struct event_request *request);
/* Begins the next command if none is under way, works on it, and answers it if that is due. */
void copies_serve(struct copies *self, bool tick);

/* ---- copies_stream.c ---- */

/* Makes sure that the table has the write's key. False: it is full. */
bool copies_enter_key(struct copies *self, const struct write *write);
/* False if the record does not continue the log. */
bool copies_restore(struct copies *self, const struct copies_write *record);
void copies_on_message(struct copies *self, const struct event_message *message);
/* Sends the UPDATEs and ACKs that are due. Returns whether an ACK is awaited. */
bool copies_spread(struct copies *self, bool tick);

#endif
