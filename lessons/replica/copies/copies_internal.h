/* What the files behind copies.h share. */
#ifndef LOCKSTEP_PROTOCOL_REPLICA_COPIES_COPIES_INTERNAL_H
#define LOCKSTEP_PROTOCOL_REPLICA_COPIES_COPIES_INTERNAL_H

#include "lessons/replica/copies/copies.h"

enum {
    COPIES_HELD_MAX = 32,   /* a write that finds no room is dropped, and its keeper sends it again */
    COPIES_BURST_MAX = 32,  /* of UPDATEs that one step sends */
    COPIES_TABLE_MAX = 1024 /* of keys, since members that do not hear each other can each add COPIES_KEYS_MAX */
};

/* ---- copies_log.c ---- */

/* All is restored, and nothing else has happened yet. */
void copies_log_start(struct copies *self);
/* The write was stored and is in its stream, but the member has not applied it yet. */
void copies_log_write(struct copies *self, const struct write *write);
/* At the end of each step after the start. It may ask for a checkpoint. */
void copies_log_step(struct copies *self, const struct event *event);
/* False if the part is not this member's, or says that the member has lost its disk. */
bool copies_log_restore(struct copies *self, struct span part);

/* ---- copies_request.c ---- */

void copies_on_request(struct copies *self, const struct event_request *request);
/* Begins the next command if none is under way, works on it, and answers it if that is due. */
void copies_serve(struct copies *self, bool tick);

/* ---- copies_stream.c ---- */

/* Makes sure that the table has the write's key. False: it is full. */
bool copies_enter_key(struct copies *self, const struct write *write);
void copies_apply(struct copies *self, const struct write *write);
/* False if the record does not continue the log. */
bool copies_restore(struct copies *self, const struct copies_write *record);
void copies_on_message(struct copies *self, const struct event_message *message);
/* Sends the UPDATEs and ACKs that are due. Returns whether an ACK is awaited. */
bool copies_spread(struct copies *self, bool tick);

#endif
