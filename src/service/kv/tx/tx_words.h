/* What fronts, groups and outside participants say to each other about transactions. tx.h tells what it is for.
 *
 *   TX_STEP   head (struct tx_head), others (u32 each), what is watched (as for EXEC), parcel, then whole commands
 *             answer: an array of the commands' answers and a parcel; null: a watched key has changed; an error.
 *             With TX_MAY_WANT it may also be a bulk string: a parcel that names keys which the step must borrow.
 *             After all but an array the step has done nothing, and the transaction is to be aborted
 *   TX_MAIL   sender (u32), letters; answer: letters, as a bulk string
 *   TX_AWAIT  u32 ms that it has waited and u32 ms that it still may; a whole command. It is the one command that is
 *             held where another is deferred; when its time is over it gets an error. From LEVEL_DISTANCE on a third
 *             u32 may follow the two: ms that it waits beyond TX_DEADLOCK_MS, because the nodes are far apart
 *   TX_TOLD   id, outsiders (u32 each): OK, when those have heard the outcome
 *   TX_CLOSE  no arguments: OK, when the group has no part in any transaction; it then takes none for a while
 *   TX_PARTS  (read) a bulk string: for each a struct tx_report and a key, as two arguments; see tx_report.c
 *
 *   parcel = for each key two arguments: u8 database and the key; i64 deadline and what DUMP gives, or nothing.
 *            From LEVEL_RECORDS on all values are loans, whose parcels are in tx_loan_words.h
 *   letter = id, u8 word */
#ifndef LOCKSTEP_SERVICE_KV_TX_WORDS_H
#define LOCKSTEP_SERVICE_KV_TX_WORDS_H

#include "base/buffer.h"
#include "contract/text.h"

enum {
    TX_STEP_ARGUMENTS = 4, /* before its commands */
    TX_ID_SIZE = 20,
    TX_ID_TEXT_SIZE = 56,
    TX_HEAD_SIZE = TX_ID_SIZE + 28,
    TX_LETTER_SIZE = TX_ID_SIZE + 1,
    TX_REPORT_SIZE = TX_ID_SIZE + 20,
    TX_GROUPS_MAX = 16,   /* of one transaction below LEVEL_SHARDS */
    TX_OUTSIDERS_MAX = 8, /* outside participants of one transaction */
    TX_REPORTS_MAX = 1000,
    TX_DEADLOCK_MS = 500,
};

/* The errors that a step gets from a split, among other causes. The second is only the beginning of the text. */
#define TX_ERROR_STRAYS "TRYAGAIN a key belongs to a group that has just been created; nothing was executed"
#define TX_STRAYS_IN_TRANSFER "; it may have moved, since transfer " /* may follow, with its number and its edge */
#define TX_ERROR_MALFORMED "ERR malformed transaction"
#define TX_ERROR_ENDED "ABORTED the transaction has ended without a commit"
#define TX_ERROR_KEEPS "TRYAGAIN the commands must run in the shard of their queue; nothing was executed"

/* Of one front the numbers rise; they begin with its door. */
struct tx_id {
    uint32_t node;
    uint64_t incarnation, number;
};

enum tx_step_flag {
    TX_FIRST = 1 << 0,   /* in this group */
    TX_PREPARE = 1 << 1, /* and last: from then on only the home decides */
    TX_DECIDE = 1 << 2,  /* at the home: commit, if the step succeeds; `others` are the groups that are prepared */
    TX_LEND = 1 << 3,    /* the parcel names keys; the answer has their values */
    TX_HOST = 1 << 4,    /* it has keys of other groups, for the commands; the answer has those that changed */
    TX_RETURN = 1 << 5,  /* it has new values for keys that were lent */
    TX_HOLDS = 1 << 6,   /* keys, here or elsewhere: so its waiting could be part of a deadlock */
    TX_PIECES = 1 << 7,  /* an MSET, DEL or UNLINK may be a piece of a command: if it fails, the step fails */

    /* From LEVEL_SHARDS on: */
    TX_QUEUES = 1 << 8,     /* it waits until the group's last part that had this flag has ended */
    TX_MAY_KEEP = 1 << 9,   /* see tx_loan_words.h. Without loans: a long queue is refused with TX_ERROR_KEEPS */
    TX_KEEPS = 1 << 10,     /* only from release 1.0: of a host that is not the last group. TX_LEND then only locks */
    TX_EXCLUSIVE = 1 << 12, /* the part holds the whole group. A step may then consist of commands for all groups */
    TX_GUARDED = 1 << 13,   /* readers wait as if the part were prepared, since its front is about to check tokens */
    TX_MAY_WANT = 1 << 14,  /* a host may name what it needs more. So with TX_LEND, a queue may be an excerpt */
};

struct tx_head {
    struct tx_id id;
    uint32_t flags, home;
    uint32_t epoch;     /* children that have been begun */
    uint32_t undo_from; /* what was done from that epoch on is taken back first; 0: nothing */
    uint32_t lease_ms;  /* from now on; 0: as it is */
    int64_t seniority;  /* who has the higher number yields; 0: never, for it takes its keys in the order of groups */
    uint16_t end_slot; /* with TX_EXCLUSIVE: where the front believes the group's slots to end, or tx_transfers_known */
};

/* Once there have been transfers, a front tells each shard the number of its latest one, as the directory lists it. A
 * shard that has been in a later one refuses. So the front knows every partner of every shard, and misses none.
 * Transfers and groups share their numbers, so it tells the newest group with a prefix among that
 * group's keys instead, if that is later. */
enum { TX_KNOWS_TRANSFERS = 0x8000 };

static inline uint16_t tx_transfers_known(uint32_t latest)
{
    return (uint16_t)(TX_KNOWS_TRANSFERS | latest % TX_KNOWS_TRANSFERS);
}

/* The shard may not have begun the latest ones that are listed for it. */
static inline bool tx_knows_transfer(uint16_t known, uint32_t number)
{
    return (known - number) % TX_KNOWS_TRANSFERS < TX_KNOWS_TRANSFERS / 2;
}

/* Of a letter, and what may answer it. One that gets no answer comes again. */
enum tx_word {
    TX_COMMIT = 1, /* DONE */
    TX_ABORT,      /* DONE */
    TX_ASK,        /* to the home, for the outcome: COMMIT or ABORT. An outsider is answered by a letter of its own */
    TX_VOTE,       /* to an outsider, whether it is prepared: YES or NO */
    TX_DONE,
    TX_YES,
    TX_NO,
};

struct tx_letter {
    struct tx_id id;
    enum tx_word word;
};

enum tx_state { TX_OPEN, TX_VOTING, TX_PREPARED, TX_COMMITTED, TX_ABORTED };

struct tx_report {
    struct tx_id id;
    uint32_t state;   /* enum tx_state */
    uint32_t awaited; /* the group or connector; while it is open, its home */
    uint32_t age_ms, keys, waiters;
};

bool tx_id_equal(struct tx_id one, struct tx_id other);
/* Such that bytes sort as the numbers do. */
void tx_id_store(uint8_t out[TX_ID_SIZE], struct tx_id id);
struct tx_id tx_id_load(const uint8_t bytes[TX_ID_SIZE]);
/* node-incarnation-number */
void tx_id_print(struct text *text, struct tx_id id);
bool tx_id_parse(struct span text, struct tx_id *out);

void tx_head_store(uint8_t out[TX_HEAD_SIZE], const struct tx_head *head);
bool tx_head_load(struct span bytes, struct tx_head *out);

void tx_letter_store(uint8_t out[TX_LETTER_SIZE], struct tx_letter letter);
bool tx_letter_next(struct span *rest, struct tx_letter *out);
/* Appends a TX_MAIL. False when the heap is full. */
bool tx_mail_encode(struct buffer *out, uint32_t sender, struct span letters);

/* For pictures: the state of the group's part, or TX_COMMITTED while it still owes others that outcome. False: it knows
 * nothing of that transaction. */
struct kv;
bool tx_state_of(const struct kv *kv, struct tx_id id, enum tx_state *out);

/* Can that command be executed in a step? */
struct command_spec;
bool tx_may_step(const struct command_spec *spec);
bool tx_is_over_database(uint16_t op);
/* Is it such a command, or one about what each group has a copy of: scripts, functions and settings? These need
 * TX_EXCLUSIVE, and a step without other commands. */
bool tx_is_for_all_groups(uint16_t op);

/* The connector that stands for the outside participant of that name. */
uint32_t tx_outsider_number(struct span name);

void tx_report_store(uint8_t out[TX_REPORT_SIZE], const struct tx_report *report);
bool tx_report_next(struct span *rest, struct tx_report *out, struct span *key);

struct tx_parcelled {
    uint32_t db;
    struct span key, value;
};
/* False when the heap is full. */
bool tx_parcel_add(struct buffer *parcel, struct tx_parcelled item);
bool tx_parcel_next(struct span *rest, struct tx_parcelled *out);

#endif
