/* What one copy of a group shows of the transactions that span groups. Only `lockstep recover` keeps it.
 *
 * A running group forgets a transaction as soon as all of its groups have ended it. But a recovery takes each group at
 * another moment, so one group may still hold a transaction that another has long forgotten. While the recovery
 * executes a survivor's log, it therefore notes each commit as a *clue*. The clues are no part of the state. */
#ifndef LOCKSTEP_SERVICE_KV_TX_HISTORY_H
#define LOCKSTEP_SERVICE_KV_TX_HISTORY_H

#include "service/kv/tx/tx_words.h"

struct kv;

enum { TX_CLUE_KEY_MAX = 40 };

enum tx_clue_kind {
    TX_CLUE_COMMITTED, /* `other` must commit too: it is the home, or a group for which this home has decided */
    TX_CLUE_PREPARED,  /* the copy ends with a prepared part; `other` is its home */
    TX_CLUE_OPEN,      /* the copy ends with a part that is not prepared */
};

struct tx_clue {
    uint8_t id[TX_ID_SIZE];
    uint32_t group, other;
    int64_t from_ms, to_ms; /* the decision, if there was one, was made between these times */
    uint8_t kind, key_size;
    uint8_t key[TX_CLUE_KEY_MAX]; /* the beginning of one of the transaction's keys */
};

struct tx_history {
    struct buffer clues; /* struct tx_clue */
    int64_t began_ms;    /* commits up to this time may have left no clue; 0: all have */
    int64_t ended_ms;
    int64_t moved_ms; /* when keys last came or went by a transfer, which brings no clues along; 0: none did */
};

/* From now on the commits are noted in `history`, which must stay in its place until tx_history_end. When `heap` is
 * full, the history begins anew. */
void tx_history_begin(struct kv *kv, struct tx_history *history, struct heap *heap);
/* Adds the parts that have not ended, and stops noting. Returns false when memory is lacking. */
bool tx_history_end(struct kv *kv);

static inline const struct tx_clue *tx_clues(const struct buffer *clues, size_t *count)
{
    *count = clues->size / sizeof(struct tx_clue);
    return (const void *)clues->data;
}

#endif
