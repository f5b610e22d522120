/* A job whose commands borrow from other groups only what they need (service/kv/tx/tx_loan.h).
 *
 * Only the commands with keys of several shards are *hosted*, all in one step. Each other command runs in its own
 * shard: *earlier*, in the step that lends, or *later*, in the step that takes back, if it must follow a hosted one. A
 * MULTI in which a hosted command must follow a later one is cut into stages there (tx_stages.c).
 *
 * Shards lend in descending order, and lock all keys of the job when they do. The host is the last one, unless a shard
 * has kept large inputs to itself. Then all are asked, and the one with the most becomes the host. So the moves are not
 * known beforehand: the coordinator only has the present one, and no transaction is repeated to find them.
 *
 * A script, or a SORT with a pattern, may use any key in any way. If values travel for a job that has one, the last
 * group hosts all commands and borrows whole values. The keys that it still lacks are added in a new attempt. */
#ifndef LOCKSTEP_FRONT_TX_LOANS_H
#define LOCKSTEP_FRONT_TX_LOANS_H

#include "base/key_slot.h"
#include "front/resp/tx/coordinator.h"
#include "service/kv/tx/tx_loan_words.h"

enum { ROUTE_HOSTED = INT32_MAX }; /* the party of such a command, until the host has answered */

/* Which commands must follow which, in bits. It takes keys with the same slot for the same key. */
struct precedence {
    uint8_t hosted_slots[SLOT_COUNT / 8], later_slots[SLOT_COUNT / 8];
    uint8_t later_groups[SLOT_COUNT / 8]; /* by the rest of their numbers. All their further commands are later too */
};

/* Beside a party. */
struct lender {
    enum { LENDER_UNASKED, LENDER_KEEPS, LENDER_HAS_LENT, LENDER_IS_DONE } state;
    bool has_later, gets_excerpt;
    bool is_to_be_renewed; /* its lease */
    uint32_t earlier_count, later_count;
    size_t earlier_size;
    uint64_t kept_bytes;
    struct buffer commands;       /* the earlier and the later ones */
    struct buffer needs, changed; /* parcels */
};

struct loan_job {
    bool commits, has_run; /* the second: the hosted commands */
    bool has_decided;
    bool hosts_all;
    bool has_dumps;   /* upgrade/front_loans.h */
    bool locks_ahead; /* the keys of later stages */
    uint32_t host, home;
    uint32_t hosted_count;
    struct buffer hosted;
    struct buffer guests; /* a parcel */
    /* A parcel of the values that must be carried in pieces, each with the party that is not the host (u32): */
    struct buffer bulky;
    size_t bulky_done; /* bytes of it */
    uint8_t position[LOAN_POSITION_SIZE];
    struct buffer piece;                                        /* a parcel that has been fetched */
    enum { DOES_OTHER, DOES_LEND, DOES_HOST, DOES_FETCH } does; /* the present move */
    struct precedence precedence;
    uint32_t place_count, places[FRONT_GROUPS_MAX]; /* the involved parties, in the order in which they are taken */
    uint32_t lender_count;
    struct lender lenders[];
};

/* tx_loan_plan.c. What returns false has run out of memory, unless it is a question. */
/* May one of the commands use keys that it does not declare? */
bool loans_may_want(struct span commands);
/* How many bytes of the commands can be in one stage. */
size_t loans_reach(const struct coordinator *coordinator, struct span commands);
/* `travelling` are the job's commands if values travel for any of them, or else empty. */
bool loans_create(struct coordinator *coordinator, struct span travelling);
/* Before a command is dealt to its parties. If it is hosted, that is not to be done. */
bool loans_deal(struct coordinator *coordinator, struct command command, bool *hosted);
/* The keys of these commands, which belong to later stages, are locked in this one. */
bool loans_lock(struct coordinator *coordinator, struct span commands);
void loans_destroy(struct coordinator *coordinator);

/* tx_loan_moves.c. These return NULL, or an error's text. */
/* After the commands are dealt and `places` is filled: plans the first move. */
const char *loans_start(struct coordinator *coordinator, bool commits, uint32_t home);
/* Takes the parcel with which the present move has been answered. */
const char *loans_take(struct coordinator *coordinator, struct span parcel);
/* Plans the next move. After the last one, `move` is `move_count`. */
const char *loans_go_on(struct coordinator *coordinator);

#endif
