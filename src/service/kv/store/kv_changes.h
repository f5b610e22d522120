/* Which keys of a database may have changed since a whole checkpoint, the *base* of later increments.
 *
 * The space of hashes is cut into equal *ranges*, four to eight for each key that the database had then, and one bit
 * says whether a key of that range was written, deleted or used. An increment holds all present keys of the marked
 * ranges, and replaces what the base has in them. So a deletion needs no record of its own, the memory is at most a
 * byte a key however many keys come and go, and the marks are read in the order in which a checkpoint walks the table.
 * The price is that a marked range takes an unchanged key along now and then.
 *
 * Marking too much is always right. This is no part of the replicated state: members have different bases. */
#ifndef LOCKSTEP_SERVICE_KV_CHANGES_H
#define LOCKSTEP_SERVICE_KV_CHANGES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/heap.h"

enum { CHANGES_BITS_MAX = 32 };

struct changes {
    uint64_t **pages;    /* of marks, each made when it is needed. NULL: the base has nothing of this database */
    uint64_t index;      /* of the base: entries of later versions are marked already */
    uint64_t kept_bytes; /* charged for the base's entries that have not changed */
    uint64_t marked;     /* ranges */
    uint32_t bits;       /* of a hash that name its range; at least 1 */
    uint32_t place;      /* the database's number in the base */
    bool overflowed;     /* a page found no memory, so all ranges count as marked */
};

/* How many bits suit so many keys. */
uint32_t changes_bits_for(uint64_t keys);
/* Begins without marks. False when the heap is full, and then `pages` is NULL. */
bool changes_begin(struct changes *changes, struct heap *heap, uint32_t bits);
void changes_end(struct changes *changes, struct heap *heap);

static inline uint64_t changes_range_of(const struct changes *changes, uint64_t hash)
{
    return hash >> (64 - changes->bits);
}

static inline uint64_t changes_first_hash(const struct changes *changes, uint64_t range)
{
    return range << (64 - changes->bits);
}

static inline uint64_t changes_last_hash(const struct changes *changes, uint64_t range)
{
    return changes_first_hash(changes, range) | UINT64_MAX >> changes->bits;
}

void changes_mark(struct changes *changes, struct heap *heap, uint64_t range);
bool changes_has(const struct changes *changes, uint64_t range);
/* Begins to fetch the mark of that range into the processor's cache. */
void changes_fetch(const struct changes *changes, uint64_t range);
/* Moves `range` on to the first marked one that is not before it. False: there is none. */
bool changes_next(const struct changes *changes, uint64_t *range);

/* About how much of the database an increment would leave to the base, without `apart` bytes of `kept_bytes`. */
uint64_t changes_unchanged_bytes(const struct changes *changes, uint64_t apart);

#endif
