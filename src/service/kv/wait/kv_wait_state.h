/* The waiters' part of struct kv (kv_wait.h). */
#ifndef LOCKSTEP_SERVICE_KV_WAIT_STATE_H
#define LOCKSTEP_SERVICE_KV_WAIT_STATE_H

#include "service/kv/store/items.h"

/* What is at hand of the waiters, which are rows of the own database (wait/kv_waiter.h). */
struct kv_waiting {
    uint64_t count;
    int64_t due_ns;     /* the first deadline or retry, or SERVICE_NO_TICK */
    struct items lines; /* borrowed */
    /* Within a delivery: */
    struct items stirred, marked; /* keys to be served: as they changed, and ascending */
    uint32_t stirred_databases;   /* a bit for each */
    bool serving;                 /* the command that runs is a waiter's */
    int64_t retry_ns;             /* when that waiter wants to be executed again; 0: at no certain time */
    uint64_t work_before;         /* of the pool, when the serving of waiters began */
    bool quiet;                   /* changes stir nothing */
    uint64_t stopped_index;       /* of the last command in which a line stood still at a waiter that may be gone */
};

#endif
