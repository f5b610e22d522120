/* Loans: a command over several groups costs what it changes, and not the size of its values.
 *
 * The command runs unchanged in one group, the *host*. The front tells each other group what the command *needs* of its
 * keys (tx_loan_words.h), and that group lends no more than that:
 *
 *   - for a key that is only overwritten, an empty string;
 *   - for a list or sorted set that is popped or pushed, or a set of which single members move, an *excerpt*. It has
 *     one more item, which no command takes, so the host finds a key empty exactly if the real one is;
 *   - else the value as it is stored, so that nothing of it is lost.
 *
 * An indexed hash, set or sorted set is ordered by the hash key of its group, and an old group with a prefix has a key
 * of its own. So the receiver gives each item its place as it arrives.
 *
 * The key stays locked. If the host changes an excerpt, the owner gets it back with the same needs, and makes the same
 * change in the real value. A value that is too large for a step is put into a *stash* of the transaction, from which
 * the front carries it in pieces to a stash at the receiver.
 *
 *     tx_loan.c          what is lent, received and returned
 *     tx_loan_excerpt.c  making excerpts, and applying their changes
 *     tx_loan_stash.c    stashes and pieces
 *
 * The row "tx stashes" has  id, kind and database (1), key  ->  u64 bytes that the stash shares with a key. The stash
 * itself is an own key, named like the value of a draft. */
#ifndef LOCKSTEP_SERVICE_KV_TX_LOAN_H
#define LOCKSTEP_SERVICE_KV_TX_LOAN_H

#include "service/kv/record/kv_record_head.h"
#include "service/kv/tx/tx_internal.h"
#include "service/kv/tx/tx_loan_words.h"

/* --- tx_loan.c, for the workspace. A text that is returned is the error of the step. --- */

struct loans {
    const struct tx_step *step;
    struct items needs;    /* database (1), key  ->  struct need */
    struct items members;  /* number of a need (4), a member that it names */
    struct items excerpts; /* database (1), key: the guests that are excerpts */
    struct buffer stashes; /* struct stash_change: what is done if the step is kept */
};

struct loans loans_begin(struct kv *kv, const struct tx_step *step);
void loans_note_need(struct loans *loans, struct tx_parcelled item);
/* Gives the key in the workspace that value. */
const char *loans_unpack(struct loans *loans, struct kv_call *call, struct tx_parcelled item);
/* After the commands: locks the keys that are needed, and with TX_LEND appends them to the parcel. */
const char *loans_lend(struct loans *loans, struct kv *kv, struct buffer *parcel);
/* Appends a guest that has changed. */
const char *loans_pack_guest(struct loans *loans, struct kv *kv, const struct spot *spot, struct buffer *parcel);
/* Moves the notifications about guests from kv.notices to the parcel. The second puts one into the owner's. */
const char *loans_pack_events(const struct loans *loans, struct kv *kv, struct buffer *parcel);
const char *loans_unpack_event(struct kv *kv, struct span value);
void loans_keep(struct loans *loans, struct kv *kv, struct tx_part *part);
void loans_free(struct loans *loans);

/* In tx_workspace.c: like tx_workspace_find, but a string that is not in the workspace yet comes without its bytes. */
struct spot workspace_find_bare(struct kv *kv, uint32_t db, struct span key);

/* --- tx_loan_excerpt.c --- */

/* The sum of the needs for one key. */
struct need {
    uint32_t number;
    uint32_t words; /* a bit for each */
    uint64_t left, right;
    const struct items *members; /* those of the step */
};

/* Of a list, set or sorted set; the caller frees it. False: the whole value is needed, or there is no room. */
bool loan_excerpt_cut(const struct kv_value *whole, const struct need *need, struct kv_value *out);
/* Edits the whole value. False: that is not what a command makes of its excerpt. */
bool loan_excerpt_apply(struct kv_value *whole, const struct need *need, const struct kv_value *changed);

/* --- tx_loan_stash.c --- */

static inline enum kv_record_form loan_form_of(const struct tx_step *step)
{
    return (step->head.flags & TX_RECORDS) != 0 ? RECORD_FORM : RECORD_FORM_OF_OLD_LOAN;
}

/* Like kv_record_read_items, but the items of a hashed row are put into this group's order. */
struct span loan_read_items(const struct kv *kv, struct span bytes, enum kv_record_form form, bool is_hashed,
                            struct items *row);

/* Takes over the row. There is room for a copy of the string. */
void stash_put_outgoing(struct kv *kv, struct tx_part *part, struct tx_parcelled name, struct kv_record_value value,
                        bool is_hashed, uint64_t shared_bytes);
/* What pieces have brought. It is valid until the stash is dropped. */
struct kv_record_value stash_incoming(struct kv *kv, struct tx_id id, struct tx_parcelled name);
void stash_drop_incoming(struct kv *kv, struct tx_part *part, struct tx_parcelled name);
void stashes_end(struct kv *kv, struct tx_id id);

bool stash_suits(const struct tx_step *step);
/* For a step that suits, in the place of workspace_run. */
bool stash_run(struct kv_call *call, const struct tx_step *step, struct tx_part *part);

#endif
