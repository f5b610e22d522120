/* The state of the name service, and what its files offer each other. Private to this folder.
 *
 * All state is a few numbers and some rows of items (service/row_store.h). Rows are ordered, know the rank of each
 * item, and are copied in constant time. So counting a range is two searches, and a checkpoint is a copy.
 *
 *     row        key of an item                  value
 *     KEYS       key                             record: the present version
 *     PAST       escaped key, change             record: the version that this change has replaced or deleted
 *     HISTORY    change                          u8 enum change_kind, key
 *                change, key                     u8 CHANGE_DELETED; all keys of a large deletion share one change
 *     LEASES     id                              i64 ttl, i64 deadline
 *     DEADLINES  deadline, id
 *     ATTACHED   id of a lease, key
 *                0, NOTE_DEAD_LEASE              change, i64 id (names_pending.c)
 *                0, NOTE_RUN, first key          change, i64 count (names_pending.c)
 *                0, NOTE_SIGNER, number          public key (names_signers.c)
 *                0, NOTE_GRACE                   i64 revision, i64 revision, i64 time (names_grace.c)
 *                0, NOTE_TOKEN, id               i64 end (names_tokens.c)
 *                0, NOTE_TOKEN_END, end, id
 *     GRANTS     node                            struct memory_grant
 *
 * A *change* is named by its revision and its number within that revision. A *record* is create_revision, mod_revision,
 * version and lease as LEB128, and then the value. Numbers in keys are big-endian, so that they sort.
 *
 * No lease has the id 0, so the *notes* of ATTACHED have a place that needs no other layout of checkpoints. They exist
 * from LEVEL_STEPS on. */
#ifndef LOCKSTEP_SERVICE_NAMES_NAMES_STATE_H
#define LOCKSTEP_SERVICE_NAMES_NAMES_STATE_H

#include "service/names/names_rules.h"
#include "service/names/names_wire.h"
#include "service/row_store.h"

enum names_row { ROW_KEYS, ROW_PAST, ROW_HISTORY, ROW_LEASES, ROW_DEADLINES, ROW_ATTACHED, ROW_GRANTS, ROW_COUNT };
enum change_kind { CHANGE_CREATED, CHANGE_REPLACED, CHANGE_DELETED };
enum names_note { NOTE_DEAD_LEASE, NOTE_RUN, NOTE_SIGNER, NOTE_GRACE, NOTE_TOKEN, NOTE_TOKEN_END };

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

    /* The work of one step. It is counted in bytes, and each key that is looked at counts as some. Tests lower it. */
    uint64_t step_bytes;
    int64_t grace_ms;       /* NAMES_GRACE_MS, unless a test has changed it */
    bool takes_steps;       /* the group has LEVEL_STEPS */
    uint64_t deleted_bytes; /* the work of the present command's deletions so far */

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
    bool may_wait;    /* for memory, or for a pending deletion */
    bool deferred;
    uint64_t read_bytes; /* the work of its reads so far */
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

/* The work of one tick, and of a deletion that can leave more to ticks. A node proposes up to 16 ticks at once. */
static inline uint64_t names_tick_bytes(const struct names *names)
{
    return names->step_bytes / 8;
}

/* The moment behind all changes so far. */
static inline struct names_moment names_present(const struct names *names)
{
    return (struct names_moment){names->state.numbers.revision + 1, names->changes};
}

static inline bool names_is_before(struct names_moment a, struct names_moment b)
{
    return a.revision != b.revision ? a.revision < b.revision : a.number < b.number;
}

static inline struct item_key names_note_key(enum names_note note, struct span tail)
{
    struct item_key key = names_number_key(0);
    item_key_add(&key, note, 1);
    key.tail = tail;
    return key;
}

/* False: the item of that rank in ATTACHED is no such note. Its key is given without the id and the kind. */
static inline bool names_note_at(const struct names *names, uint64_t rank, enum names_note note, struct item *out)
{
    if (rank >= items_count(&names->state.rows[ROW_ATTACHED]))
        return false;
    *out = items_at(&names->state.rows[ROW_ATTACHED], rank);
    const uint8_t *head = span_take(&out->key, 9);
    return head != NULL && load_u64(head) == 0 && head[8] == note;
}

/* ---- names.c ---- */

/* Appends so many bytes to the answer, for the caller to fill. NULL: the answer is left unbuilt. */
uint8_t *names_reply(struct names_call *call, size_t size);
bool names_reply_kv(struct names_call *call, const struct names_kv *kv);
/* For a command that must wait for a pending deletion. Defers it if it may wait. */
enum names_error names_wait(struct names_call *call);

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
/* The same for the change with that key, or the first behind it. The key matters only within a large deletion. */
uint64_t names_change_rank(struct names *names, struct names_moment moment, struct span key);

/* An item of HISTORY. */
struct names_change {
    struct names_moment moment;
    enum change_kind kind;
    struct span key;
    bool is_shared; /* with the other keys of a large deletion, which stand in their order */
};
struct names_change names_change_of(struct item item);

/* Spans in a kv are valid until the rows change. */
struct names_kv names_kv_of(struct span key, struct span record);
bool names_get(struct names *names, struct span key, struct names_kv *out);
/* The version that the key had right before that change. */
bool names_get_before(struct names *names, struct span key, int64_t revision, uint32_t number, struct names_kv *out);

/* At least what a put of these adds to names_bytes. */
uint64_t names_put_bytes(struct span key, size_t value_size);
/* These two make changes. The put's key must not lie in a row. */
void names_put(struct names *names, const struct names_put *put);
void names_delete_now(struct names *names, struct ranks ranks); /* none of them is dead */
/* Moves dead keys from KEYS to PAST and HISTORY. */
void names_move_dead(struct names *names, struct ranks ranks, struct names_moment death);
/* Sets a key without a change, or removes it if the version is 0. */
void names_load_kv(struct names *names, const struct names_kv *kv);
/* The changes that were made become a revision. */
void names_commit(struct names *names);

bool names_needs_sweep(struct names *names);
/* Frees a bounded piece of what has been compacted. */
void names_sweep(struct names *names);

/* Goes through the keys of a range as they were at a moment. */
struct names_walk {
    struct names *names;
    struct names_moment moment;
    struct items_cursor keys;
    uint64_t keys_end;
    struct ranks past;
    struct ranks dead;  /* the next run in KEYS that was dead by then */
    int64_t dead_lease; /* whose keys were dead by then; 0: none */
    uint64_t work;      /* so far, without the bytes of what it has found */
};
struct names_walk names_walk(struct names *names, struct span key, struct span end, struct names_moment moment);
static inline bool names_walk_is_over(const struct names_walk *walk)
{
    return walk->keys.rank >= walk->keys_end && walk->past.first >= walk->past.end;
}
/* The key that a walk which is not over looks at next. It is valid as that of names_found_kv. */
struct span names_walk_key(const struct names_walk *walk);
/* A version in a row. Its key is escaped if it is past. */
struct names_found {
    struct item item;
    bool is_past;
};
/* Looks at one key of a walk that is not over. False: that one did not exist then. */
bool names_walk_step(struct names_walk *walk, struct names_found *out);
bool names_walk_next(struct names_walk *walk, struct names_found *out);
/* The key is valid until the next call of this or of names_walk_next. */
struct names_kv names_found_kv(struct names *names, const struct names_found *found);

/* ---- names_pending.c ---- */

/* Deletes the live keys among these as part of the next revision, and returns their number. */
uint64_t names_delete(struct names *names, struct ranks ranks);
/* The same for all keys of a lease that has some. Nothing may be pending. */
void names_mark_lease_dead(struct names *names, int64_t id);
/* Adds the work of deleting these keys to `cost`. False: that is over `most`, and it has stopped counting. */
bool names_deletion_fits(struct names *names, struct ranks ranks, uint64_t *cost, uint64_t most);
/* Before that key is stored. */
void names_make_way(struct names *names, struct span key);
/* Moves some dead keys to the history. */
void names_pending_step(struct names *names);

bool names_has_pending(const struct names *names);
/* The first revision from that one on whose events are not all in HISTORY yet; INT64_MAX: none. */
int64_t names_first_pending(const struct names *names, int64_t from);
/* The same for the events of these keys. */
int64_t names_first_pending_among(const struct names *names, struct ranks ranks, int64_t from);
/* 0: there is none. `death` may be NULL. */
int64_t names_dead_lease(const struct names *names, struct names_moment *death);
/* The first of these keys that lie in one run and were dead at that moment. None: an empty range at their end. */
struct ranks names_first_dead(const struct names *names, struct ranks ranks, struct names_moment moment);
uint64_t names_count_dead(const struct names *names, struct ranks ranks, struct names_moment moment);
/* Tells without a search whether stored keys lie in runs, if they are asked for in their order. All zeros at first. */
struct names_runs {
    uint64_t next;
    bool is_over;
    struct span first, last; /* keys of the present run */
};
bool names_runs_have(const struct names *names, struct names_runs *runs, struct span key);

/* ---- names_grace.c ---- */

/* The revision from which the history is still there. It is not above the compacted one. */
int64_t names_kept(const struct names *names);
/* Lets the history before that revision go now. What else is compacted gets a new grace. */
void names_keep_from(struct names *names, int64_t revision);
void names_compact(struct names *names, int64_t revision);
/* When a tick is to call the second; INT64_MAX: never. */
int64_t names_grace_ends_ms(const struct names *names);
void names_grace_tick(struct names *names);

/* ---- names_range.c ---- */

/* A result is begun, gets its kvs or nested results, and is filled in at the end. */
enum { RESULT_HEAD_SIZE = 26 };
struct result_head {
    size_t at; /* in the answer */
    enum names_kind kind;
    uint8_t flag;
    int64_t revision, count;
    uint32_t kv_count;
};
struct result_head names_result_begin(struct names_call *call, enum names_kind kind);
void names_result_end(struct names_call *call, const struct result_head *head);

void names_answer_range(struct names_call *call, const struct names_range *range);
/* Adds the keys that the deletion is about to remove to its result. */
void names_answer_previous(struct names_call *call, const struct names_delete *deletion, struct result_head *head);
/* At most so many items are looked at for that. */
uint64_t names_range_work(struct names *names, const struct names_range *range);
enum names_error names_piece(struct names_call *call);

/* ---- names_events.c ---- */

enum names_error names_events(struct names_call *call);

/* ---- names_signers.c ---- */

enum names_error names_signers(struct names_call *call);

/* ---- names_tokens.c ---- */

enum names_error names_prolong(struct names_call *call);
enum names_error names_token_end(struct names_call *call);

/* ---- names_parse.c ---- */

/* An operation or a compare. A Txn's steps follow it in the order of the request. */
struct names_step {
    uint8_t kind;     /* enum names_kind, or STEP_COMPARE */
    bool succeeded;   /* of a Txn, once its compares have been judged */
    bool may_collide; /* with an earlier step (names_parse.c) */
    bool taken;       /* it is in the branches that are executed */
    uint32_t next;    /* the first step behind this one and all its parts */
    union {
        struct names_range range;
        struct names_put put;
        struct names_delete deletion;
        struct {
            struct names_compare compare;
            struct names_compare_note note; /* `oldest` is 0 for none */
        };
        struct names_txn txn;
    };
};
enum { STEP_COMPARE = 0 };
/* Fills names.steps, and makes the checks that need no state. */
enum names_error names_parse(struct names *names, struct wire *argument);
enum names_error names_parse_range(struct wire *wire, struct names_range *range);
enum names_error names_parse_compare(struct wire *wire, struct names_compare *compare);

/* ---- names_compare.c ---- */

/* The keys that a Txn has looked at. */
struct names_work {
    uint64_t done, most;
};

static inline bool names_takes_notes(const struct names *names)
{
    return names->store.level == 0 || names->store.level >= LEVEL_REVOCATION;
}
/* False also when the work is over its limit. */
bool names_compare_holds(struct names *names, const struct names_step *step, struct names_work *work);
enum names_error names_compare_piece(struct names_call *call);

/* ---- names_txn.c ---- */

enum names_error names_kv(struct names_call *call);

/* ---- names_lease.c ---- */

bool names_lease_exists(struct names *names, int64_t id);
/* The keys that are attached to a lease, dead ones too. The second returns false behind the last. */
struct items_cursor names_lease_keys(struct names *names, int64_t id);
bool names_lease_next_key(struct items_cursor *cursor, int64_t id, struct span *out);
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
