/* The desk: the smallest service that speaks in every way (contract/speech.h). All that it hands out is numbered, so
 * whatever is lost, doubled or out of order shows. Clients reach it by GROUP.ASK:
 *
 *     GIVE            makes the next permit; its number
 *     TAKE [name]     the oldest permit; waits for one, behind those before it. The name is a number, for checkers
 *     LISTEN          how often it has rung; from then on ["ring", n] and ["answer", call, value] are pushed
 *     RING            its number
 *     CALL group key  the call's number; has the group of that number INCR the key. OUTSIDE is connector 0
 *     VIEW            the nodes that are there
 *     STATE           its counts */
#ifndef LOCKSTEP_SERVICE_DESK_H
#define LOCKSTEP_SERVICE_DESK_H

#include "contract/service.h"

enum { DESK_ENTRIES_MAX = 4096 };

enum desk_count {
    DESK_GIVEN,
    DESK_TAKEN,
    DESK_RUNG,
    DESK_CALLED,
    DESK_ANSWERED,
    DESK_LAST_TAKER, /* by name */
    DESK_LAST_CALL,  /* that was answered, */
    DESK_LAST_VALUE, /* and with which integer; 0: with none */
    DESK_COUNTS,
};

enum desk_kind { DESK_WAITER, DESK_LISTENER, DESK_MEMBER };

struct desk_entry {
    enum desk_kind kind;
    struct ticket ticket; /* of a listener the asker counts, of a member the node */
    uint64_t name;        /* of a member: its incarnation */
};

struct desk {
    uint64_t counts[DESK_COUNTS];
    struct desk_entry *entries; /* in the order in which they came */
    uint32_t entry_count, entry_capacity;
    struct buffer image; /* of a checkpoint, written or read */
    struct buffer scratch;
};

extern const struct service desk_service;

#endif
