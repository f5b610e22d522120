/* A transaction processing monitor: clients leave requests in its queue, and it runs each as a transaction over its
 * servers (Tanenbaum and van Steen, figure 1-10).
 *
 * The first member is the monitor, and every other one is a server with one account. TRANSFER is answered with a number
 * as soon as the request is stored, and RESULT tells what has become of it. Two servers write. A third, if there is
 * one, only reads: it compares the amount with the limit. The monitor gives that work to the servers in turn.
 *
 * The monitor coordinates two-phase commit, by the tables of commit_machine.h. A request leaves the queue in the record
 * that ends its transaction, so it takes effect once, whoever crashes. It is tried again unless a server has voted no.
 *
 * A server that has only read does not care about the outcome. It votes VOTE_READ, stores nothing and is told nothing.
 * With `read-only=no` it goes through both phases like the others.
 *
 * FORCE at a server that is READY is an operator's heuristic decision. It frees the account, and may be wrong. The
 * server keeps it, and answers a decision that differs with MISMATCH. The request's result is then `mixed`.
 *
 * Invariants.
 *   AC1, AC3  as in two_phase_commit.h, of all decisions but the operators'.
 *   MON-1     a request commits at most once.
 *   MON-2     a request that was accepted is in the queue or has a result.
 *   HEUR-1    a heuristic decision that differs from the monitor's is reported.
 *
 * Limits. One transaction runs at a time, and ends only when all who may have stored something have acknowledged. So a
 * writer that is down holds up the queue. Servers do not ask each other: the monitor repeats its decision. */
#ifndef LOCKSTEP_PROTOCOL_SHAPE_TP_MONITOR_H
#define LOCKSTEP_PROTOCOL_SHAPE_TP_MONITOR_H

#include "lessons/commit/commit_machine.h"
#include "lessons/shape/shape.h"

extern const struct protocol tp_monitor_protocol;

enum monitor_ablation { MONITOR_DEQUEUED_EARLY, MONITOR_COMMIT_REPEATED, MONITOR_MISMATCH_HIDDEN };
enum { MONITOR_QUEUE_MAX = 16, MONITOR_RESULTS = 32, MONITOR_OPENING_BALANCE = 100, MONITOR_AMOUNT_LIMIT = 50 };

struct monitor_request {
    uint64_t number, from, to, amount; /* from and to are places */
};

struct tp_monitor {
    struct clerk clerk;
    struct {
        /* The monitor's. */
        uint64_t accepted, ended, count, turn;
        struct monitor_request queue[MONITOR_QUEUE_MAX];
        uint8_t results[MONITOR_RESULTS]; /* by number, in a ring */
        struct monitor_transaction {
            uint64_t number, state; /* enum machine_state; INIT: it has ended */
            uint64_t life, reader, refused, mixed;
            uint64_t untold; /* the servers that have yet to acknowledge a decision */
            struct monitor_request request;
        } transaction;
        uint64_t clean, clean_state; /* the last transaction that has ended without a mismatch, and how */
        /* A server's. */
        int64_t balance;
        struct monitor_part {
            uint64_t number, state, forced;
            int64_t change;
        } part;
    } kept;
    struct {
        uint64_t silent, ticks; /* the servers that have not voted, and for how long */
        uint64_t unprepared;    /* it was told to commit what it has not voted for */
    } plain;
    int64_t reader_leaves;
};

#endif
