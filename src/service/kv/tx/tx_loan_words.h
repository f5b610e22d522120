/* The parcels of steps with TX_LOANS, which groups take once `default` has LEVEL_TRANSFERS (tx_loan.h).
 *
 * The value of a key in such a parcel is empty if the key is absent. Else its first byte says what it is:
 *
 *   a need     what the host's commands need of the key. NEED_ENDS has u32 left and u32 right, NEED_MEMBER the member
 *   LOAN_VALUE u8 marks, a record (record/kv_record.h). Its key is empty, since the parcel names that
 *   LOAN_KEPT  u64 bytes. It is the whole answer to TX_MAY_KEEP if the inputs are large, and nothing is lent
 *   LOAN_EVENT u8 0, a keyspace notification that the key's shard is to tell. These follow the values. A host with
 *              TX_MAY_KEEP tells them itself
 *   LOAN_FETCH a position; the answer is the piece that begins there
 *   LOAN_PIECE u8 marks, the position behind it; some bytes of a string or of a row's items
 *
 *   position = u64 rank, u64 offset (struct kv_record_position)
 *
 * A step with LOAN_FETCH or LOAN_PIECE has TX_HOST, only that key, and no commands.
 *
 * Once `default` has LEVEL_RECORDS, all steps of a job also have TX_RECORDS. Without that, records are of
 * RECORD_FORM_OF_OLD_LOAN, and pass only between shards. */
#ifndef LOCKSTEP_SERVICE_KV_TX_LOAN_WORDS_H
#define LOCKSTEP_SERVICE_KV_TX_LOAN_WORDS_H

#include "service/kv/tx/tx_words.h"

enum { TX_LOANS = 1 << 11, TX_RECORDS = 1 << 15 }; /* beside enum tx_step_flag */

enum loan_word {
    NEED_LOCK = 1, /* nothing, but a later step uses the key */
    NEED_PRESENCE, /* whether it exists, and until when: it is overwritten or deleted, if anything */
    NEED_ENDS,     /* at most so many elements are popped from each end of a list or sorted set */
    NEED_MEMBER,   /* that member of a set is removed or added */
    NEED_WHOLE,    /* the value moves, so it must travel wherever the command runs */
    NEED_INPUT,    /* the whole value, unless the command comes to it */
    LOAN_VALUE,
    LOAN_KEPT,
    LOAN_EVENT,
    LOAN_FETCH,
    LOAN_PIECE,
};

enum loan_mark {
    LOAN_IS_EXCERPT = 1 << 0,
    LOAN_IN_PIECES = 1 << 1, /* the string or the items are missing, and are fetched from the sender beforehand */
    LOAN_IS_OF_ROW = 1 << 2, /* of a piece */
    LOAN_IS_LAST = 1 << 3,   /* the same */
    LOAN_IS_HASHED = 1 << 4, /* the same: the row has SECTION_NAMED, so its order depends on its group's hash key */
    LOAN_IS_FIRST = 1 << 5,  /* the same, with TX_RECORDS: the receiver drops what a failed step has left of the key */
};

enum { LOAN_POSITION_SIZE = 16, LOAN_PIECE_HEAD_SIZE = 2 + LOAN_POSITION_SIZE };

/* 0: the key is absent. */
static inline unsigned loan_word_of(struct span value)
{
    return value.size > 0 ? value.data[0] : 0;
}

static inline bool loan_is_need(struct span value)
{
    return loan_word_of(value) >= NEED_LOCK && loan_word_of(value) <= NEED_INPUT;
}

/* Of a value or a piece. */
static inline bool loan_has_mark(struct span value, enum loan_mark mark)
{
    return value.size > 1 && (value.data[1] & mark) != 0;
}

#endif
