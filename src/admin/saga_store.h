/* How sagas are kept in a cluster, and the scripts that are the only way to change them.
 *
 * All keys of one name begin with `saga:{NAME}:`, so they are in one shard, and each script is one command in its log:
 *
 *     id:ID         a hash: the fields of struct saga_record, and the journal's entries under 1, 2, ...
 *     due:VERSION   a sorted set of the unfinished sagas, by the time at which a worker may take them. That is the end
 *                   of a lease, a sleep or a pause before a retry
 *     versions      the set of the versions that have such a sorted set
 *     stuck         a sorted set of the sagas that wait for an operator, by the time since when
 *     ticket:T      the saga that the take with the ticket T has got, so that its repetition gets the same one
 *     bell          a short list on which idle workers block
 *
 * The set `saga:names` has all names. Times are milliseconds of the group's agreed time.
 *
 * Fencing does not rest on time. Each take and each order of an operator raises the saga's fence, and a write with
 * another fence changes nothing. A worker numbers its writes, so that neither a repeated nor a late one is applied. */
#ifndef LOCKSTEP_SAGA_SAGA_STORE_H
#define LOCKSTEP_SAGA_SAGA_STORE_H

#include "base/bytes.h"
#include "lockstep_saga.h"
#include "admin/saga_link.h"

enum {
    SAGA_KEY_SIZE = 64,
    SAGA_NONCE_SIZE = 33,                               /* 128 bits in hexadecimal, and a zero */
    SAGA_ENTRIES_MAX = 2 * LOCKSTEP_SAGA_STEPS_MAX + 2, /* each step, the turn, and each compensation */
};

/* An entry is stored as "KIND NAME DATA". The first of the three kinds that turn a saga round is followed by nothing
 * but SAGA_UNDONE. */
enum saga_entry_kind {
    SAGA_DONE,      /* an action, with its result */
    SAGA_SLEPT,     /* a sleep has begun; no worker gets the saga before its end, unless it is cancelled */
    SAGA_REFUSED,   /* an action, with the reason */
    SAGA_FAILED,    /* by lockstep_saga_fail; no name */
    SAGA_CANCELLED, /* names the action that is in doubt, if there is one */
    SAGA_UNDONE,    /* a compensation */
    SAGA_ENTRY_KINDS
};
extern const char *const saga_entry_words[SAGA_ENTRY_KINDS];

struct saga_entry {
    enum saga_entry_kind kind;
    const char *name;
    struct span data; /* followed by a zero */
};

/* A saga as it was read. All pointers lead into `reply`. */
struct saga_record {
    const char *id, *nonce;
    struct span input;
    enum lockstep_saga_state state; /* never LOCKSTEP_SAGA_STUCK */
    bool stuck;
    bool damaged;       /* an entry is missing or unreadable; `entries` ends before it */
    const char *worker; /* that holds it or was lost with it, or "" */
    const char *doing;  /* the action or compensation that may have begun and is not in the journal, or "" */
    const char *reason; /* of the last failure since the last entry, or "" */
    uint64_t version, fence, failures, entry_count;
    struct saga_entry *entries;
    struct resp_value reply;
};
void saga_record_free(struct saga_record *record);
/* The key for idempotence of the action whose entry follows `position` others, or of its compensation. */
void saga_key(const struct saga_record *record, uint64_t position, bool undo, char out[SAGA_KEY_SIZE]);
const char *saga_state_word(enum lockstep_saga_state state);

struct saga_store {
    struct saga_link *link;
    const char *name;
};

/* Whether it may be a name or an id. */
bool saga_is_name(const char *text);
void saga_nonce(char out[SAGA_NONCE_SIZE]);

/* All functions return OK or an error of saga_link_ask, and then leave a sentence in the link. */

int saga_store_register(struct saga_store store);
/* An array of all names, in no order. */
int saga_store_names(struct saga_link *link, struct resp_value *out);

/* ERROR_BUSY: the id is in use with another input. */
int saga_store_start(struct saga_store store, const char *id, struct span input, uint32_t version, uint64_t keep_ms);
/* ERROR_NOT_FOUND. */
int saga_store_read(struct saga_store store, const char *id, struct saga_record *out);

/* ---- workers ---- */

struct saga_worker {
    char name[96]; /* for operators */
    uint32_t version_min, version_max, lease_ms;
};

/* Only reads. Sets `wait_ms` to the time until a saga is due for this worker, or to INT64_MAX. */
int saga_store_peek(struct saga_store store, const struct saga_worker *worker, int64_t *wait_ms);
/* Blocks until a saga may have become due, for 1 to SAGA_ANSWER_MS / 2 milliseconds. */
int saga_store_await(struct saga_store store, int64_t wait_ms);
/* Takes the saga that has been due for longest; `out->id` is NULL if none is. ERROR_NOT_FOUND: that saga's hash is
 * gone, and it is no longer due. */
int saga_store_take(struct saga_store store, const struct saga_worker *worker, struct saga_record *out);

enum saga_next {
    SAGA_NEXT_HOLD,  /* the worker keeps it for `ms` */
    SAGA_NEXT_SLEEP, /* any worker may take it after `ms` */
    SAGA_NEXT_RETRY, /* the same, and a failure is counted */
    SAGA_NEXT_STUCK,
    SAGA_NEXT_END,
};

enum { SAGA_WRITE_ENTRIES_MAX = 2 }; /* a step's result waits for the next write, which may add an entry of its own */

struct saga_write {
    uint64_t number; /* from 1 on after each take */
    enum saga_next next;
    uint64_t ms;
    enum lockstep_saga_state state;
    const char *doing, *reason;
    struct span entries[SAGA_WRITE_ENTRIES_MAX]; /* to append, as they are stored */
    size_t entry_count;
};

/* ERROR_CLOSED: the worker is fenced. */
int saga_store_write(struct saga_store store, const struct saga_record *taken, const struct saga_write *write);

/* ---- operators ---- */

/* `order` is "retry", "skip", "cancel" or "abandon". `text` is the result of a skipped action, or the reason.
 * ERROR_NOT_FOUND; ERROR_CLOSED: it does not apply to the saga as it stands. */
int saga_store_order(struct saga_store store, const char *id, const char *order, const char *text);

/* The columns of a row. All are texts but SAGA_ROW_SINCE_MS, which is negative before the saga is due. */
enum saga_row {
    SAGA_ROW_ID,
    SAGA_ROW_VERSION,
    SAGA_ROW_STATE,
    SAGA_ROW_STUCK, /* "1" or "0" */
    SAGA_ROW_DOING,
    SAGA_ROW_FAILURES,
    SAGA_ROW_REASON,
    SAGA_ROW_WORKER,
    SAGA_ROW_SINCE_MS,
    SAGA_ROW_COLUMNS
};

/* An array of three: how many sagas are unfinished; how many are stuck or have been due for `overdue_ms`; and at most
 * `limit` rows of those, or of `all` that are unfinished. The stuck ones come first. */
int saga_store_list(struct saga_store store, int64_t overdue_ms, bool all, uint32_t limit, struct resp_value *out);

#endif
