/* What is at hand of transactions (tx.h), which are rows of the own database. */
#ifndef LOCKSTEP_SERVICE_KV_TX_STATE_H
#define LOCKSTEP_SERVICE_KV_TX_STATE_H

#include "contract/speech.h"
#include "service/kv/kv.h"
#include "service/kv/tx/tx_words.h"

/* Why a command cannot be executed yet. */
struct tx_hindrance {
    enum {
        HINDERED_NOT,
        HINDERED_KEY,      /* `holder` has it */
        HINDERED_ANY,      /* it needs all keys */
        HINDERED_BEHIND,   /* such a command waits, and new parts would keep it waiting */
        HINDERED_OUTSIDER, /* an outside participant has not answered */
        HINDERED_MEMORY,   /* the nodes have been asked for more (kv_bound.h) */
        HINDERED_WAITER,   /* it is hurried, and would have to wait for a key (kv_wait.h) */
        HINDERED_TIME,     /* expensive commands have had their turn (kv_meter.h) */
    } kind;
    struct tx_id holder;
};

/* The part that holds the whole group, if any (tx_exclusive.c). */
struct tx_exclusive {
    bool held;
    struct tx_id holder;
    uint16_t flushed;             /* a bit for each committed database */
    uint8_t places[KV_DATABASES]; /* which committed database the holder sees under each number */
};

/* The locks of the parts that have only blind writes (tx_blind.c). */
struct blind_locks {
    struct blind_lock *places;
    uint32_t count, capacity; /* the second is a power of two, or 0 */
    uint64_t parts;
};

/* The locks of the one part that deletes many keys (tx_deletion.c). */
struct deletion_locks {
    uint64_t *hashes; /* NULL: there is no such part. 0 marks a free place */
    uint32_t capacity;
    struct tx_id holder;
};

struct kv_tx {
    uint64_t parts, prepared;
    uint64_t hiding; /* parts whose drafts make readers wait */
    struct tx_exclusive exclusive;
    uint64_t wholes;       /* detained commands that need all keys */
    uint64_t shared_bytes; /* that drafts are charged for, and share with what they were made from */
    bool gated;            /* a command may have to wait */
    bool busy;             /* there is something for sweeps to look after */
    struct blind_locks blind;
    struct deletion_locks deletion;

    /* Within a delivery: */
    bool sweeps;               /* one is due */
    bool released;             /* something has happened that detained commands may wait for */
    unsigned previewed_manner; /* of a driven step, while its commands run on a preview (tx_exclusive.c) */
    bool may_stop;             /* the command can be given up as a whole while its script runs */
    struct tx_hindrance hindrance;
    struct workspace *workspace; /* of the step that runs */
    const struct ticket *ticket; /* of the detained command that runs */

    struct database *spares[KV_DATABASES]; /* empty, for workspaces; NULL before the first */
    struct tx_history *history;            /* NULL, except in a recovery (tx_history.h) */
    /* A step was refused for the limit of a command's size, which no grant had stated. This is no part of the state. */
    bool refused_by_own_limit;
};

#endif
