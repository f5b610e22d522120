/* A row of items: what every value but a string is made of.
 *
 * An item is a key and a value, both bytes. Items are reached by rank, from 0; where their user keeps the keys
 * ascending (as span_compare has it), by key too. Both cost O(log N). Several orders fit into one row as sections, by
 * the first byte of their keys.
 *
 * A short row is one packed block, with three bytes for each item beside its own. A long one is a tree of such blocks
 * (items_node.h). Rows share blocks, which are copied when one of them writes: so a copy of any row costs nothing, and
 * that is how checkpoints, COPY and the undoing of a script keep an old version. What a row holds and counts for is a
 * function of its items, never of how it came about.
 *
 * A block may be cold (kv_cold.h). Whatever returns or changes an item may then wait for the disk; counting, copying
 * and clearing never do.
 *
 * Nothing here fails: the user has seen to room in the heap (kv_call_room). Spans and cursors are valid until their row
 * changes or a block of it goes cold, and what is put into a row must not lie in it. */
#ifndef LOCKSTEP_SERVICE_KV_ITEMS_H
#define LOCKSTEP_SERVICE_KV_ITEMS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/heap.h"

/* What was done with rows (kv_meter.h). It follows from the calls and from the rows' items, never from their shape. */
struct item_usage {
    uint64_t work; /* in steps */
    uint64_t made; /* bytes of the items that were inserted */
};

/* Where rows take their blocks from, and leave those that are freed later. */
struct item_pool {
    struct heap *heap;
    struct item_branch *garbage;
    uint64_t discarded; /* rows, or parts of them, that became garbage; for its owner to set back */
    struct item_usage usage;
    struct kv_cold *cold; /* kv_cold.h; NULL: nothing of this pool goes cold */
};

/* Empty: {pool}. */
struct items {
    struct item_pool *pool;
    struct item_node *root;
};

struct item {
    struct span key, value;
};

/* A key in the making: numbers, then any bytes. {.tail = bytes} is just those. */
struct item_key {
    struct span tail;
    uint8_t head_size;
    uint8_t head[47];
};

/* Appends the low `bytes` of a number to the head, so that keys sort as the numbers do. */
static inline void item_key_add(struct item_key *key, uint64_t number, unsigned bytes)
{
    if (bytes > 0 && key->head_size + sizeof number <= sizeof key->head) {
        store_u64(key->head + key->head_size, __builtin_bswap64(number << (64 - 8 * bytes)));
        key->head_size = (uint8_t)(key->head_size + bytes);
        return;
    }
    while (bytes-- > 0)
        key->head[key->head_size++] = (uint8_t)(number >> 8 * bytes);
}

/* Reads such a number back from a stored key. */
static inline uint64_t item_key_number(struct span key, size_t offset, unsigned bytes)
{
    if (bytes - 1 < 8 && key.size >= offset + 8)
        return __builtin_bswap64(load_u64(key.data + offset)) >> (64 - 8 * bytes);
    uint64_t number = 0;
    for (size_t at = offset; at < offset + bytes; at++)
        number = number << 8 | (at < key.size ? key.data[at] : 0);
    return number;
}

uint64_t items_count(const struct items *items);
/* Of keys and values, with what each item costs beside them. */
uint64_t items_bytes(const struct items *items);

struct item items_at(const struct items *items, uint64_t rank);

/* The first item's key, or at least ITEMS_KEY_START_MIN bytes of it. It counts like items_at, and needs no disk. */
struct span items_first_key_start(const struct items *items);
enum { ITEMS_KEY_START_MIN = 64 };

/* Folds the items into a digest, whatever blocks they lie in. It counts as no work, and needs no disk. */
uint64_t items_digest(const struct items *items, const uint64_t hash_key[2], uint64_t digest);

/* The same of the items from a rank on, until they have at least `bytes`. It may read the blocks at both ends. */
struct items_part {
    uint64_t digest, bytes;
    uint64_t end;    /* the rank behind them */
    bool is_damaged; /* one of those blocks is, and the rest means nothing */
};
struct items_part items_digest_from(const struct items *items, const uint64_t hash_key[2], uint64_t rank,
                                    uint64_t bytes);

/* In a row of ascending keys: `rank` is that of the first item whose key is not less, or the count. True when its key
 * is equal; then it is in `found`, unless that is NULL. */
bool items_search(const struct items *items, const struct item_key *key, uint64_t *rank, struct item *found);

/* In any row, from its beginning: the first item with that key. Without one, `rank` is the count. O(N). */
bool items_find(const struct items *items, struct span key, uint64_t *rank, struct item *found);

/* The new item has that rank. A key that is NULL is empty. */
void items_insert(struct items *items, uint64_t rank, const struct item_key *key, struct span value);
/* Gives an item another value. */
void items_assign(struct items *items, uint64_t rank, struct span value);
/* Counts what items_assign would after its items_at, for an owner who overwrites a value of that size by itself. */
void items_count_overwrite(const struct items *items, size_t size);
/* O(log N), however many go. */
void items_erase(struct items *items, uint64_t rank, uint64_t count);

/* Erases those among so many items from a rank on that the sieve does not keep. It must not use the row. That is
 * quicker than erasing each, from about one of SIFTED_SHARE on. */
struct item_sieve {
    bool (*keeps)(const void *context, struct item item);
    const void *context;
};
void items_sift(struct items *items, uint64_t rank, uint64_t count, struct item_sieve sieve);
enum { SIFTED_SHARE = 24 };

/* A row with the same items, in O(1). */
struct items items_copy(const struct items *items);
/* Empties a row in O(1). Its memory is freed as other rows need some, and by items_collect. */
void items_clear(struct items *items);
/* Frees about so many bytes of what was cleared. */
void items_collect(struct item_pool *pool, uint64_t bytes);

/* Moves some leaves, from the one with that rank on, out of sparse runs of the heap (heap_compact). Returns the rank
 * behind them. The row must not lodge, and no cursor may stand in it. What it shares with other rows stays. */
uint64_t items_compact(struct items *items, uint64_t rank);

/* A short row can lodge in its owner's block, which saves one of its own. The bytes that takes; 0: it is too long. */
size_t items_lodging_size(const struct items *items);
/* Moves it there and empties it. The place is then the root of a row that can be read and copied, and needs no
 * clearing. */
void items_lodge(struct items *items, struct item_node *place);
enum { ITEMS_LODGING_ALIGNMENT = 4 };

/* True when the row has more than one block. */
bool items_is_tree(const struct items *items);

/* A block of items can be given a *label*, a number that it keeps until any of its items changes. All rows that share
 * the block see it. Blocks and labels are layout: they differ between members, and using them counts as no work. */
struct items_block {
    uint64_t count; /* of its items */
    uint64_t label;
};
#define ITEMS_NO_LABEL UINT64_MAX

/* The block that has the item of that rank; and the one that has that byte, below items_bytes. */
struct items_block items_block_at(const struct items *items, uint64_t rank);
struct items_block items_block_at_byte(const struct items *items, uint64_t offset);
/* Labels the block that has the item of that rank. The row must not lodge. */
void items_label(const struct items *items, uint64_t rank, uint64_t label);

/* Of the block that has the item of a rank. */
struct items_residence {
    uint64_t end; /* the rank behind it */
    uint64_t bytes;
    struct cold_value *value; /* NULL: it has no place outside the memory */
};
struct items_residence items_residence_at(const struct items *items, uint64_t rank);
/* That of the block in which items_search is likely to end. It needs no disk. */
struct cold_value *items_cold_value_of(const struct items *items, const struct item_key *key);
/* The rank of that block's first item. */
uint64_t items_rank_near(const struct items *items, const struct item_key *key);
/* Makes that block cold, also for the rows that share its parent. The row must not lodge. False: there is no room. */
bool items_cool(struct items *items, uint64_t rank);

/* All that stays in memory of a cold block. */
struct items_stub {
    struct cold_value *value;
    uint64_t rank; /* of its first item */
    uint16_t count;
    struct span key_start; /* of that item */
};
/* Of the block that has the item of a rank. False: it has no place. */
bool items_stub_at(const struct items *items, uint64_t rank, struct items_stub *out);
/* Appends such a block from a checkpoint, and claims its value (kv_cold.h). False: it is malformed, or that fails. */
bool items_append_stub(struct items *items, const struct items_stub *stub);
/* Appends the bytes that those items would have as one cold block, if that would have this hash. It counts as no work.
 * False: it would not, or an item is damaged. */
bool items_lend(const struct items *items, uint64_t rank, uint64_t count, uint64_t hash, struct buffer *out);

/* Stands between two items. A step costs O(1). */
struct items_cursor {
    uint64_t rank; /* of the item behind it */
    const struct item_node *root, *leaf;
    uint64_t leaf_rank;
    struct item_pool *pool;
};

/* Before the item of that rank, which may be the count. */
static inline struct items_cursor items_from(const struct items *items, uint64_t rank)
{
    return (struct items_cursor){.rank = rank, .root = items->root, .pool = items->pool};
}

/* The item that the cursor passes; false at the row's end. */
bool items_next(struct items_cursor *cursor, struct item *out);
bool items_previous(struct items_cursor *cursor, struct item *out);

/* items_search for keys that ascend from call to call, which counts as the same work. It moves the cursor to the rank
 * that it finds, and is quick when that is near. */
bool items_search_on(const struct items *items, struct items_cursor *cursor, const struct item_key *key,
                     struct item *found);

/* Stops the process when an invariant of the structure does not hold. For tests. */
void items_check(const struct items *items);

#endif
