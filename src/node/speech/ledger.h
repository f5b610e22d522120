/* A ledger: rows in the order of their keys, each with a few numbers and some bytes.
 *
 * It holds what node/ replicates for a service that speaks (speech_internal.h says what the rows mean), so that all of
 * that has one encoding and one digest. A pointer to a row is good until one is added or removed. */
#ifndef LOCKSTEP_NODE_SPEECH_LEDGER_H
#define LOCKSTEP_NODE_SPEECH_LEDGER_H

#include "base/buffer.h"

struct row {
    uint32_t kind, who; /* the key: these two, */
    uint64_t number;    /* and this */
    uint64_t index, value;
    uint32_t flags, size;
    uint8_t *bytes;
    /* This node's own matter, neither written nor digested: when it acts on the row next, and how often that was
     * due. */
    int64_t again_ns;
    uint32_t rounds;
};

struct ledger {
    struct heap *heap;
    struct row *rows;
    uint32_t count, capacity;
    uint64_t kept_bytes;
};

/* Gives all memory back; it is empty then. */
void ledger_clear(struct ledger *ledger);

/* NULL: there is none. */
struct row *ledger_find(const struct ledger *ledger, uint32_t kind, uint32_t who, uint64_t number);
/* The same, but one of zeros is added where there is none. */
struct row *ledger_open(struct ledger *ledger, uint32_t kind, uint32_t who, uint64_t number);
/* The rows of a kind, or those of one `who` among them: the first, and how many. */
struct row *ledger_kind(const struct ledger *ledger, uint32_t kind, uint32_t *count);
struct row *ledger_whose(const struct ledger *ledger, uint32_t kind, uint32_t who, uint32_t *count);
void ledger_remove(struct ledger *ledger, struct row *first, uint32_t count);

/* A copy of these replaces the row's bytes. */
void ledger_keep(struct ledger *ledger, struct row *row, struct span bytes);
static inline struct span row_bytes(const struct row *row)
{
    return span_of(row->bytes, row->size);
}

/* In a checkpoint it stands before the session table; an empty one takes no bytes. False: no memory. */
bool ledger_write(const struct ledger *ledger, struct buffer *out);
/* Takes its bytes from the front of `rest`. False: malformed. */
bool ledger_read(struct ledger *ledger, struct span *rest);
/* Goes on from a digest, which an empty ledger leaves as it is. */
uint64_t ledger_digest(const struct ledger *ledger, uint64_t digest);

#endif
