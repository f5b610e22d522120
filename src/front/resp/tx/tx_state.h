/* What the part `tx` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_TX_TX_STATE_H
#define LOCKSTEP_FRONT_RESP_TX_TX_STATE_H

#include "front/resp/core/front_internal.h"

/* Transactions that have something to hand in (tx/coordinator.h). */
struct coordinators {
    struct coordinator *first, *last;
    uint64_t count; /* of all that were begun */
};

/* Pipelines over several shards that run as transactions (tx/batch.c). */
struct batches {
    const struct connection *latest; /* has the batch that began last; NULL: that has ended */
    int64_t awaited_until_ns;        /* the next may have to wait for it until then, */
    int64_t cautious_until_ns;       /* and does before this time, since there was a conflict */
    uint32_t strikes;                /* rise while most batches conflict all the same */
    uint32_t queued_left;            /* so many more batches queue with those of other nodes */
};

/* Scripts that have used keys of several shards (drive/drive_memory.c). */
enum { STRAYING_SCRIPTS_MAX = 256 };
struct straying_scripts {
    uint32_t count, marks[STRAYING_SCRIPTS_MAX];
};

struct tx_front {
    struct coordinators coordinators;
    struct batches batches;
    struct straying_scripts straying;
    size_t paused_script_bytes; /* drive/drive_script.c */
    struct outside *outside;    /* tx/outside.c; NULL: there are no participants */
};

static inline struct tx_front *tx_of(const struct front *front)
{
    return front_state(front, FRONT_PART_tx);
}

#endif
