/* The places of cold values in a checkpoint (contract/cold.h), so that it costs what the memory holds.
 *
 *   string = a record whose encoding has the bit PLACED_STRING, and whose value is a place
 *   block  = u32 PLACED_BLOCK, u32 size of the rest, place, u32 size of the leaf, u16 number of its items,
 *            the start of its first key
 *   place  = u64 place, u64 hash
 *
 * A block stands among the items of a row, for so many of them. */
#ifndef LOCKSTEP_SERVICE_KV_RECORD_KV_PLACES_H
#define LOCKSTEP_SERVICE_KV_RECORD_KV_PLACES_H

#include "service/kv/kv_state.h"

enum { PLACE_SIZE = 16, PLACED_STRING = 0x80 };
#define PLACED_BLOCK (UINT32_MAX - 1)

/* These return false when `out` is full, and nothing has changed. */
bool kv_place_write_string(struct kv *kv, const struct entry *stub, uint32_t use, struct buffer *out);
bool kv_place_write_block(struct kv *kv, const struct items_stub *stub, struct buffer *out);

/* True if the head of that record has the bit, which it clears. */
bool kv_place_take_mark(uint8_t *head);
/* From such a head, and the key and place that follow. Returns a stub that is entered nowhere, or NULL. */
struct entry *kv_place_read_string(struct kv *kv, const uint8_t *head, struct span rest);
/* Appends the block, from behind its first two numbers. False: the loading fails. */
bool kv_place_read_block(struct span bytes, struct items *row);

#endif
