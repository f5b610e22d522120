/* Events: everything that a member can learn. A member is stepped with one event at a time.
 *
 * Spans in an event are borrowed until the effects of this step have been interpreted, which node/ does right after
 * the step. All times are nanoseconds. */
#ifndef LOCKSTEP_CONTRACT_EVENT_H
#define LOCKSTEP_CONTRACT_EVENT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/sha256.h"
#include "contract/address.h"

/* No correct member proposes a time that is further ahead of event.wall_ns at another. */
enum { TIME_AHEAD_S_MAX = 10 };

enum event_kind {
    EVENT_RESTORE, /* own part of a checkpoint, one record, or a gap; at restart, in order, before START */
    EVENT_START,   /* once */
    EVENT_STORED,  /* everything up to a position survives a crash now */
    EVENT_RESULT,  /* the answer of a delivery or call that asked for it */
    EVENT_STATE,   /* what became of a CHECKPOINT or ADOPT */
    EVENT_PEER,    /* a hint about another member, never proof */
    EVENT_MESSAGE, /* a message has arrived whole, checked and decoded */
    EVENT_REQUEST, /* a client, or the own service, asks; the same numbers may be handed in again */
    EVENT_TIMEOUT, /* a timer that the member armed has run out */
    EVENT_TURN,    /* every input of this turn is in: store and send once for all of them */
};

enum restore_kind { RESTORE_PART, RESTORE_RECORD, RESTORE_GAP };

/* Whose promises the part of a checkpoint tells. */
enum part_origin {
    PART_OWN,     /* the member's, on this very disk */
    PART_ADOPTED, /* others' that the checkpoint was taken over from, or the member's own before its disk was lost. What
                     it must not forget begins with the record at `position`, stored right before ADOPT */
    PART_UNTOLD,  /* one or the other: the file does not say */
    PART_GIVEN,   /* others', which the member began with: all that it ever promised is in the records that follow */
};

enum start_kind {
    START_FIRST,     /* a new member of a new group: it has never promised anything */
    START_RESTARTED, /* everything it ever stored was restored */
    START_AMNESIAC,  /* it may have stored and promised things that are lost (empty or damaged disk): it must not
                        vote, lead or count before it is filled from the others */
};

enum request_kind {
    REQUEST_UPDATE, /* a bundle, to be ordered and delivered as update */
    REQUEST_READ,   /* `count` reads that node/ keeps: the protocol delivers them by number, once they are safe. Those of
                       a client (`origin`) are *looks*: the client compares the answers of many members, so one is
                       safe when all that this member may have helped to decide before is executed here */
    REQUEST_COUNT,  /* how many members have stored what was delivered at `index`? answered by REPLY with a count */
    REQUEST_CALL,   /* the own service sends `bytes`, a bundle of one command, to the member `to` of its own group; the
                       calls of a delivery are handed in before the TURN that follows its RESULT */
};

/* How a multicast is to be delivered, where a protocol lets each request choose. These are bits: of two manners, both
 * together are at least as strong as either. */
enum manner {
    MANNER_USUAL = 0,      /* as the protocol's card says */
    MANNER_RELIABLE = 1,   /* by all that stay together, or by none; in any order */
    MANNER_FIFO = 1 | 2,   /* behind all earlier ones of its sender */
    MANNER_CAUSAL = 3 | 4, /* and behind those that its sender had delivered, if they were FIFO at least */
    MANNER_TOTAL = 1 | 8,  /* in one order with all others that are total */
    MANNER_SAFE = 1 | 16,  /* only when every member of the view will deliver it that stays in the group */
    MANNER_CUTS = 1 | 32,  /* a new view follows it, of the same members if nothing else happens */
    MANNER_ALL = 63,
};

static inline bool manner_has(unsigned manner, enum manner wanted)
{
    return (manner & (unsigned)wanted) == (unsigned)wanted;
}

enum peer_state {
    PEER_CONNECTED,
    PEER_LOST,
    PEER_ANEW,   /* no hint but a fact: it has lost its disk. What it said and stored in its former life counts no more,
                    and nothing of that life comes after this. Whoever knows it tells so before anything else that it
                    says */
    PEER_RESTED, /* only where protocol.rests: the group was idle and its members were not stepped, or a node was busy
                    with long work. This member, which orders, was there meanwhile, so the silence counts for nothing.
                    It may be the member itself */
};

enum state_kind { STATE_DURABLE, STATE_ADOPTED, STATE_FAILED };

struct event_restore {
    enum restore_kind kind;
    uint8_t slot;
    uint16_t type;        /* RESTORE_RECORD */
    uint64_t position;    /* of the record; RESTORE_PART: records from here on follow; RESTORE_GAP: first one lost */
    uint64_t index;       /* RESTORE_PART: the service's state is that after this index */
    const void *body;     /* RESTORE_RECORD: decoded by the protocol's table of records */
    uint64_t digest;      /* RESTORE_PART: of the checkpoint's bytes */
    struct sha256_seal seal; /* RESTORE_PART: of them too, in groups that mask arbitrary failures (spec_proven) */
    struct span part;     /* RESTORE_PART: what the protocol gave to CHECKPOINT */
    enum part_origin origin; /* RESTORE_PART */
    uint64_t record_size; /* RESTORE_RECORD: encoded bytes of the body */
};

struct event_start {
    enum start_kind kind;
    uint64_t incarnation;
    uint64_t position; /* the last one stored, 0 if none; the next STORE gets the one after it */
    int64_t doubt_ns;  /* not 0: the last write cannot be read, and may have been durable. For so long the others may be
                          asked for what it held; then it counts as torn */
    /* Not 0 if the member has run before in this incarnation, so that answers to its former questions may still come.
     * It is above all numbers that those questions had. */
    uint64_t numbers_from;
};

struct event_stored {
    uint64_t position;   /* of this member; all up to it are durable */
    uint64_t room_bytes; /* that the log can still take; 0: refuse new work */
    uint64_t cut;        /* not 0: the log takes too much of the disk, so a CHECKPOINT is due, one that keeps no record
                            before this position if it can. Told again when none came, or none was written */
    int64_t latency_ns;  /* of the write that made it durable */
    uint64_t spacing; /* not 0: the data is large, so a checkpoint is worth its work only after so many bytes of log */
    uint64_t held_from; /* not 0: a checkpoint is behind the log, so new work should wait. Commands in the records from
                           this position on had better be neither acknowledged nor committed. Told when it changes */
};

struct event_result {
    uint64_t tag; /* of the DELIVER or CALL */
    struct span bytes;
};

struct event_state {
    enum state_kind kind;
    uint64_t index;    /* of the service's state in the checkpoint */
    uint64_t position; /* STATE_DURABLE: records before it are gone or going */
    uint64_t digest;   /* of the checkpoint's bytes; the same bytes have the same digest, by chance only others too */
    struct sha256_seal seal; /* of them too, in groups that mask arbitrary failures (spec_proven): nobody can make up others
                                with the same */
    struct span part;  /* STATE_ADOPTED: the protocol's own part */
};

struct event_peer {
    uint32_t node;
    enum peer_state state;
};

struct event_message {
    struct address from;
    uint64_t incarnation; /* of the sender */
    uint8_t slot;
    uint16_t type;
    const void *body;  /* decoded by the protocol's table of messages */
    struct span proof; /* that the sender sent it: checked already; empty for messages that bear none */
};

struct event_request {
    enum request_kind kind;
    uint32_t origin;           /* 0: the session is this node's own; else that of this client of the group */
    uint64_t incarnation;      /* of the session, which is (node, incarnation) */
    uint64_t first_number;     /* updates, reads and looks are numbered apart */
    uint32_t count;
    uint8_t manner;            /* UPDATE: enum manner */
    uint64_t first_incomplete; /* lower numbers never execute */
    struct span bytes;         /* UPDATE and READ: the bundle; CALL: the message */
    uint64_t index;            /* COUNT */
    struct address to;         /* CALL */
};

struct event_timeout {
    uint8_t slot;
    uint16_t name;
    uint64_t key;
};

struct event {
    enum event_kind kind;
    int64_t now_ns;        /* monotone; read after the turn's inputs were */
    int64_t wall_ns; /* since 1970: what time it is for the group, as this node knows it. It may go back a little */
    int64_t wall_error_ns; /* bound of its error; INT64_MAX: unknown */
    int64_t late_ns;       /* by how much timers, answers of other nodes or the disk were late lately */
    uint32_t level;        /* that the group has agreed on (contract/level.h); 0: the newest */
    union {
        struct event_restore restore;
        struct event_start start;
        struct event_stored stored;
        struct event_result result;
        struct event_state state;
        struct event_peer peer;
        struct event_message message;
        struct event_request request;
        struct event_timeout timeout;
    };
};

const char *event_kind_name(enum event_kind kind);

#endif
