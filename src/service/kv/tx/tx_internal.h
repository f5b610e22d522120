/* Among the files of transactions (tx.h). The rows, whose layouts are part of the format of checkpoints:
 *
 *   tx parts      id  ->  struct tx_part
 *   tx locks      key  ->  id
 *   tx held       id, key
 *   tx drafts     id, database (1), key  ->  struct draft; its value is the own key "T", id, epoch, database, key
 *   tx blind      id  ->  the commands of a part with only blind writes or deletions, which is in none of those three
 *   tx saved      id, complement of the epoch (4), database (1), key  ->  the draft before that epoch, or nothing
 *   tx messages   id, epoch (4), index (8)  ->  notices, for the commit
 *   tx letters    addressee (4), id  ->  u8 word, i64 since when in ms
 *   tx calls      addressee (4)  ->  u8 there is more: a call to it is unanswered
 *   tx fences     node (4), door (1)  ->  the highest id that the home has answered for without knowing it
 *   tx deferring  node (4)
 *   tx detained   index (8)  ->  struct detained
 *   tx marks      "closed"  ->  i64 until when in ms; "stalled": a waiter was passed over for a lock;
 *                 "exclusive"  ->  see tx_exclusive.c;
 *                 "queue"  ->  the id of the last part with TX_QUEUES, which may have ended */
#ifndef LOCKSTEP_SERVICE_KV_TX_INTERNAL_H
#define LOCKSTEP_SERVICE_KV_TX_INTERNAL_H

#include "service/kv/call/kv_value.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/store/kv_row.h"
#include "service/kv/tx/tx.h"
#include "service/kv/tx/tx_settle.h"

#define TX_PARTS "tx parts"
#define TX_LOCKS "tx locks"
#define TX_HELD "tx held"
#define TX_BLIND "tx blind"
#define TX_LETTERS "tx letters"
#define TX_CALLS "tx calls"
#define TX_FENCES "tx fences"
#define TX_DEFERRING "tx deferring"
#define TX_DETAINED "tx detained"
#define TX_MARKS "tx marks"

struct tx_part {
    struct tx_id id;
    uint32_t home;
    uint8_t state;    /* TX_OPEN, TX_VOTING or TX_PREPARED */
    bool in_view;     /* its node is in the group's view, so that its end is heard of */
    bool awaits_view; /* it began before the group had a view; `in_view` is set when its node appears there */
    bool guarded;     /* by TX_GUARDED */
    bool blind;       /* it has only blind writes (tx_blind.c), or only deletes (tx_deletion.c) */
    bool driven;      /* it has a time of its own, from `began_ms` on (tx_driven.h) */
    uint8_t outsider_count;
    uint8_t yes, no; /* bits, by the place of the outsider */
    uint32_t keys;
    int64_t seniority, began_ms, due_ms;
    uint64_t shared_bytes;
    uint32_t outsiders[TX_OUTSIDERS_MAX];
};

struct tx_step {
    struct tx_head head;
    struct span others, watched, parcel, commands;
    uint32_t count;
    uint8_t manner;  /* enum tx_manner; 0: it is not driven */
    int64_t time_ms; /* of a driven one */
};

static inline void item_key_add_id(struct item_key *key, struct tx_id id)
{
    tx_id_store(key->head + key->head_size, id);
    key->head_size += TX_ID_SIZE;
}

static inline struct item_key tx_key(struct tx_id id)
{
    struct item_key key = {0};
    item_key_add_id(&key, id);
    return key;
}

static inline struct item_key tx_number_key(uint64_t number, unsigned bytes)
{
    struct item_key key = {0};
    item_key_add(&key, number, bytes);
    return key;
}

static inline struct item_key tx_name_key(struct span name)
{
    return (struct item_key){.tail = name};
}

static inline bool tx_is_hindered(const struct kv *kv)
{
    return kv->tx.hindrance.kind != HINDERED_NOT;
}

/* Must a reader of one of its drafts wait? */
static inline bool part_hides(const struct tx_part *part)
{
    return part->state == TX_PREPARED || part->guarded;
}

/* --- tx_part.c --- */

bool part_find(const struct kv *kv, struct tx_id id, struct tx_part *out);
struct tx_part part_in(struct item item);
void part_store(struct kv *kv, const struct tx_part *part);
/* Drafts become values, or are forgotten; all keys are released. */
void part_end(struct kv *kv, const struct tx_part *part, bool commits);
bool part_holder(const struct kv *kv, struct span key, struct tx_id *out);
void part_lock(struct kv *kv, struct tx_part *part, struct span key);

/* --- tx_draft.c --- */

struct draft {
    uint32_t epoch;
    int64_t outdated_ms; /* when the committed value that the transaction has seen, or a field of it, expires */
    uint64_t shared_bytes;
};
bool draft_find(const struct kv *kv, struct tx_id id, uint32_t db, struct span key, struct draft *out);
/* NULL: the key is deleted. */
const struct entry *draft_value(struct kv *kv, struct tx_id id, uint32_t db, struct span key, uint32_t epoch);
/* `committed` is what the database holds. `copied` estimates what the step has copied of shared rows; the draft takes
 * as much of that as it would else share. It is NULL below LEVEL_SHARDS. */
void draft_store(struct kv *kv, struct tx_part *part, uint32_t epoch, const struct spot *spot,
                 const struct entry *committed, uint64_t *copied);
/* Makes it what the database holds. NULL: the key is deleted. */
void draft_install(struct kv *kv, uint32_t db, struct span key, const struct entry *value);
void drafts_add_messages(struct kv *kv, struct tx_id id, uint32_t epoch, struct span notices);
void drafts_undo(struct kv *kv, struct tx_part *part, uint32_t from_epoch);
void drafts_end(struct kv *kv, struct tx_id id, bool commits);
void drafts_list_writes(struct kv *kv, struct tx_id id, tx_write_visitor *visit, void *context);
/* Installs them and keeps them, for a preview. The second returns about how much memory that and its undoing take. */
void drafts_install(struct kv *kv, struct tx_id id);
uint64_t drafts_preview_bytes(struct kv *kv, struct tx_id id);
/* Forgets those of some databases, given as bits. The part has no children. */
void drafts_drop(struct kv *kv, struct tx_part *part, uint32_t databases);
/* Empty if the transaction has written nothing. It is valid until the drafts change. */
struct span drafts_first_key(const struct kv *kv, struct tx_id id);

/* --- tx_exclusive.c --- */

/* The committed database that a step sees under that number. */
static inline uint32_t exclusive_place(const struct kv *kv, uint32_t db)
{
    return kv->tx.exclusive.held ? kv->tx.exclusive.places[db] : db;
}

/* These two take the number of a committed database. */
static inline bool exclusive_has_flushed(const struct kv *kv, uint32_t db)
{
    return (kv->tx.exclusive.flushed >> db & 1) != 0;
}
bool exclusive_changes(const struct kv *kv, uint32_t db);

void exclusive_load(struct kv *kv);
/* After each step with TX_EXCLUSIVE that has succeeded. */
void exclusive_take(struct kv *kv, struct tx_id id);
/* In the place of drafts_end. */
void exclusive_end(struct kv *kv, bool commits);
/* Is the step one for exclusive_run? */
bool exclusive_previews(const struct kv *kv, const struct tx_step *step);
/* Is it a change to scripts, functions or settings? Those of others wait while the group is held. */
bool exclusive_postpones(uint16_t op);
bool exclusive_has_postponed(const struct kv *kv);
bool exclusive_changes_settings(struct kv *kv);
/* In the place of workspace_run, for a step of such commands. */
bool exclusive_run(struct kv_call *call, const struct tx_step *step, struct tx_part *part);

/* --- tx_blind.c --- */

/* Is it the only step of its part, and made of nothing but commands? */
bool blind_may_be(const struct tx_step *step);
/* What stands for a key in a table of locks. It is never 0. */
uint64_t blind_hash(const struct kv *kv, struct span key);
bool blind_suits(const struct kv_call *call, const struct tx_step *step);
/* For a step that suits, in the place of workspace_run. */
bool blind_run(struct kv_call *call, const struct tx_step *step, struct tx_part *part);
/* Executes the part's commands, or forgets them, and releases their keys. */
void blind_end(struct kv *kv, const struct tx_part *part, bool commits);
void blind_list_writes(const struct kv *kv, const struct tx_part *part, tx_write_visitor *visit, void *context);
bool blind_holder(const struct kv *kv, struct span key, struct tx_id *out);
bool blind_holds_any(const struct kv *kv, struct tx_id id, key_test *test, void *context);
bool blind_holds_prefix(const struct kv *kv, struct span prefix);
/* Empty if that is no such part. It is valid until one of them begins or ends. */
struct span blind_first_key(const struct kv *kv, struct tx_id id);
/* Makes the locks from the rows. */
void blind_load(struct kv *kv);

/* --- tx_deletion.c. After these two, tx_blind.c calls the others with the commands that the part has kept. --- */

bool deletion_suits(const struct kv_call *call, const struct tx_step *step);
/* For a step that suits, in the place of workspace_run. */
bool deletion_run(struct kv_call *call, const struct tx_step *step, struct tx_part *part);
bool deletion_is_first_of(struct span commands);
void deletion_end(struct kv *kv, struct span commands, bool commits);
void deletion_list_writes(struct span commands, tx_write_visitor *visit, void *context);
bool deletion_holder(const struct kv *kv, struct span key, struct tx_id *out);
/* The first key that begins with the prefix, which may be empty. */
bool deletion_find_key(struct span commands, struct span prefix, struct span *out);
bool deletion_has_any(struct span commands, key_test *test, void *context);
void deletion_load(struct kv *kv, struct tx_id id, struct span commands);
void deletion_forget_locks(struct kv *kv);

/* --- tx_history.c --- */

/* Call these before the drafts end: the first at the home, for each other group, and the second in those groups. */
void history_note_decision(struct kv *kv, const struct tx_step *step, uint32_t other);
void history_note_commit(struct kv *kv, const struct tx_part *part);

/* --- tx_workspace.c --- */

/* Executes the step's parcel and commands, and answers. False: it has changed nothing; the answer is an error, or
 * kv.tx.hindrance is set. */
bool workspace_run(struct kv_call *call, const struct tx_step *step, struct tx_part *part);

/* While one runs. */
const struct tx_step *workspace_step(const struct kv *kv);
struct spot tx_workspace_find(struct kv *kv, uint32_t db, struct span key);

/* --- tx_monitor.c --- */

bool monitor_is_listening(const struct kv *kv);
/* Tells of a whole command that the step has executed; `scripted`: a script of the step has called it. */
void monitor_tell(struct kv *kv, const struct tx_step *step, struct span bytes, bool scripted);
/* The same for all commands of a step that has had no workspace. */
void monitor_tell_step(struct kv *kv, const struct tx_step *step);

/* --- tx_step_open.c --- */

bool step_open(const struct command *command, struct tx_step *out);

/* --- tx_defer.c --- */

/* Brings kv.tx up to date with the numbers of rows. */
void tx_count(struct kv *kv);

/* --- tx_gate.c --- */

/* Executes a command, unless it must wait: then that is true, kv.tx.hindrance says why, and nothing is answered. */
bool gate_attempt(struct kv_call *call, const struct command *command);
/* Sets the hindrance if another transaction has the key. */
bool gate_is_taken(struct kv *kv, struct span key, struct tx_id self);

/* --- tx_detain.c --- */

/* TX_AWAIT. */
void detain_or_execute(struct kv_call *call, const struct command *await);
void detained_serve(struct kv *kv);
uint64_t detained_count_wholes(struct kv *kv);
/* For each, a key: the id of the transaction that it waited for at the last sweep, and its index. */
void detained_list_holders(struct kv *kv, struct items *out);

/* --- tx_mail.c --- */

/* In the place of an earlier one about that transaction. Outsiders get theirs at once, groups with the next sweep. */
void mail_write(struct kv *kv, uint32_t to, struct tx_letter letter);
void mail_withdraw(struct kv *kv, uint32_t to, struct tx_id id);
bool mail_is_fenced(const struct kv *kv, struct tx_id id);
bool mail_is_closed(const struct kv *kv);

#endif
