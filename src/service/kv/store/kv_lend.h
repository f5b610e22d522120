/* Mending a cold value that is damaged, from another member.
 *
 * The member describes the value by its key and its hash, and a leaf also by where it lies in its row. Another member
 * sends the bytes only if it has some with that hash. So the two need not be at the same index, and nothing is ordered.
 * A value that has changed meanwhile needs no mending once that change has been executed.
 *
 *   description = u64 hash, u32 database, u16 number of items (0: a string), u64 items before it, u64 items from it on,
 *                 u8 size of the start of its first key, that start, the key */
#ifndef LOCKSTEP_SERVICE_KV_STORE_KV_LEND_H
#define LOCKSTEP_SERVICE_KV_STORE_KV_LEND_H

#include "service/kv/store/kv_entry.h"

struct kv;

/* Tells the door of the string, or of the leaf with that rank. */
void kv_lack(struct kv *kv, uint32_t db, const struct entry *entry, uint64_t rank);

/* As in struct cold_keeper. */
bool kv_lend(void *self, struct span description, struct buffer *out);

#endif
