/* The state of the name service, and what its files offer each other. Private to this folder.
 *
 * All state is a few numbers and some rows of items (service/row_store.h). Rows are ordered, know the rank of each
 * item, and are copied in constant time. So counting a range is two searches, and a checkpoint is a copy.
 *
 *     row        key of an item                  value
 *     KEYS       key                             record: the present version
 *     PAST       escaped key, change             record: the version that this change has replaced or deleted
 *     HISTORY    change                          u8 enum change_kind, key
 *     LEASES     id                              i64 ttl, i64 deadline
 *     DEADLINES  deadline, id
 *     ATTACHED   id of a lease, key
 *     GRANTS     node                            struct memory_grant
 *
 * A *change* is named by its revision and its number within that revision. A *record* is create_revision, mod_revision,
 * version and lease as LEB128, and then the value. Numbers in keys are big-endian, so that they sort. */
#ifndef LOCKSTEP_SERVICE_NAMES_NAMES_STATE_H
#define LOCKSTEP_SERVICE_NAMES_NAMES_STATE_H

#include "service/names/names_rules.h"
#include "service/names/names_wire.h"
#include "service/row_store.h"

enum names_row { ROW_KEYS, ROW_PAST, ROW_HISTORY, ROW_LEASES, ROW_DEADLINES, ROW_ATTACHED, ROW_GRANTS, ROW_COUNT };
enum change_kind { CHANGE_CREATED, CHANGE_REPLACED, CHANGE_DELETED };

/* The replicated state beside the rows. All fields are i64, and a checkpoint has them in this order. */
struct names_numbers {
    int64_t revision;
    int64_t compacted; /* -1 before the first compaction, which may be at 0 */
    int64_t swept;     /* changes at the beginning of HISTORY whose versions have left PAST */
    int64_t reserved;  /* bytes by which the rows would grow if all keys were deleted */
    /* Leases (names_lease.c), in milliseconds: */
    int64_t clock_ms;   /* the lease clock, which stands still during an outage */
    int64_t renewed_ms; /* the lease clock at the end of the last long outage */
    int64_t seen_ms;    /* the agreed time of the last update */
    int64_t due_ms;     /* the agreed time at which a tick is wanted for leases; 0: none */
};

struct names_state {
    struct names_numbers numbers;
    struct items rows[ROW_COUNT];
};

struct names {
    struct row_store store;
    struct names_state state;
    uint32_t changes; /* that the present command has made; they belong to the next revision */

    /* Room for one command's work. */
    struct buffer record, sought, plain_key;
    struct names_step *steps;
    uint32_t step_count, step_capacity;
};

/* One command and its answer. */
struct names_call {
    struct names *names;
    const struct delivery *delivery;
    struct wire argument;
    struct buffer *reply;
    size_t reply_max; /* the size that the buffer may reach */
    bool unbuilt;     /* the answer is too large, so only what changes the state is still done */
    bool may_wait;    /* for memory */
    bool deferred;
};

static inline struct items *names_row(struct names *names, enum names_row row)
{
    return &names->state.rows[row];
}

static inline struct item_key names_number_key(int64_t number)
{
    struct item_key key = {.head_size = 0};
    item_key_add(&key, (uint64_t)number, 8);
    return key;
}

/* The revision with the changes that the present command has made so far. */
static inline int64_t names_latest(const struct names *names)
{
    return names->state.numbers.revision + (names->changes > 0);
}

/* ---- names.c ---- */

/* Appends so many bytes to the answer, for the caller to fill. NULL: the answer is left unbuilt. */
uint8_t *names_reply(struct names_call *call, size_t size);
bool names_reply_kv(struct names_call *call, const struct names_kv *kv);

/* ---- names_memory.c ---- */

/* What the bound counts. It follows from the state alone, and never rises by a deletion. */
uint64_t names_bytes(const void *self);
uint64_t names_history_bytes(const void *self);
void names_contents(void *self, struct row_contents *out);
/* After each update: compacts some history if the bound has fallen below the data. */
void names_give_way(struct names *names);
/* Whether the state may grow by so many bytes. If not, the call may have been marked as deferred. */
bool names_has_room(struct names_call *call, uint64_t bytes);

/* ---- names_keys.c ---- */

/* Ranks in a row, from the first up to one that is not included. */
struct ranks {
    uint64_t first, end;
};
struct ranks names_ranks(struct names *names, struct span key, struct span end);
/* The rank in HISTORY of the first change at or after that revision. */
uint64_t names_history_rank(struct names *names, int64_t revision);

/* Spans in a kv are valid until the rows change. */
struct names_kv names_kv_of(struct span key, struct span record);
bool names_get(struct names *names, struct span key, struct names_kv *out);
/* The version that the key had right before that change. */
bool names_get_before(struct names *names, struct span key, int64_t revision, uint32_t number, struct names_kv *out);

/* At least what a put of these adds to names_bytes. */
uint64_t names_put_bytes(struct span key, size_t value_size);
/* These two make changes. The put's key must not lie in a row. */
void names_put(struct names *names, const struct names_put *put);
void names_delete(struct names *names, struct ranks ranks);
/* Sets a key without a change, or removes it if the version is 0. */
void names_load_kv(struct names *names, const struct names_kv *kv);
/* The changes that were made become a revision. */
void names_commit(struct names *names);

bool names_needs_sweep(struct names *names);
/* Frees a bounded piece of what has been compacted. */
void names_sweep(struct names *names);

/* Goes through the keys of a range as they were at a revision. */
struct names_walk {
    struct names *names;
    int64_t revision;
    struct items_cursor keys;
    uint64_t keys_end;
    struct ranks past;
};
struct names_walk names_walk(struct names *names, struct span key, struct span end, int64_t revision);
/* A version in a row. Its key is escaped if it is past. */
struct names_found {
    struct item item;
    bool is_past;
};
bool names_walk_next(struct names_walk *walk, struct names_found *out);
/* The key is valid until the next call of this or of names_walk_next. */
struct names_kv names_found_kv(struct names *names, const struct names_found *found);

/* ---- names_range.c ---- */

/* A result is begun, gets its kvs or nested results, and is filled in at the end. */
enum { RESULT_HEAD_SIZE = 26 };
struct result_head {
    size_t at; /* in the answer */
    enum names_kind kind;
    bool flag;
    int64_t revision, count;
    uint32_t kv_count;
};
struct result_head names_result_begin(struct names_call *call, enum names_kind kind);
void names_result_end(struct names_call *call, const struct result_head *head);

void names_answer_range(struct names_call *call, const struct names_range *range);
/* At most so many items are looked at for that. */
uint64_t names_range_work(struct names *names, const struct names_range *range);
enum names_error names_events(struct names_call *call);

/* ---- names_parse.c ---- */

/* An operation or a compare. A Txn's steps follow it in the order of the request. */
struct names_step {
    uint8_t kind;   /* enum names_kind, or STEP_COMPARE */
    bool succeeded; /* of a Txn, once its compares have been judged */
    bool taken;     /* it is in the branches that are executed */
    uint32_t next;  /* the first step behind this one and all its parts */
    union {
        struct names_range range;
        struct names_put put;
        struct names_delete deletion;
        struct names_compare compare;
        struct names_txn txn;
    };
};
enum { STEP_COMPARE = 0 };
/* Fills names.steps, and makes the checks that need no state. */
enum names_error names_parse(struct names *names, struct wire *argument);

/* ---- names_txn.c ---- */

enum names_error names_kv(struct names_call *call);

/* ---- names_lease.c ---- */

bool names_lease_exists(struct names *names, int64_t id);
/* Before each update, and after it. */
void names_clock_advance(struct names *names, int64_t now_ms);
void names_clock_plan(struct names *names);
/* Gives every lease its whole time again. */
void names_leases_renew_all(struct names *names);
/* Revokes a bounded number of the leases that have run out. */
void names_leases_expire(struct names *names);
enum names_error names_lease_grant(struct names_call *call);
enum names_error names_lease_revoke(struct names_call *call);
enum names_error names_lease_renew(struct names_call *call);
enum names_error names_lease_time(struct names_call *call);
enum names_error names_lease_list(struct names_call *call);

#endif
