/* Sending only what has changed of a large value, for the outflow (transfer_outflow.h).
 *
 * The giver's leader keeps the version that it has sent last, the *base*. That of a row shares its unchanged blocks
 * with the present version, so finding the changes costs little more than they do. That of a string is a plain copy. A
 * base may be forgotten at any time, and the value is then sent whole again. */
#ifndef LOCKSTEP_SERVICE_KV_TRANSFER_TRANSFER_PATCH_H
#define LOCKSTEP_SERVICE_KV_TRANSFER_TRANSFER_PATCH_H

#include "service/kv/store/items_shared.h"

struct kv;
struct entry;

/* It begins as zeros, but for the pools of its two rows. */
struct patches {
    struct items bases; /* database (1), key  ->  struct base */
    /* The row whose changes are being sent. The receiver has the new version's items before `new_rank`, and then those
     * of this one from `old_rank` on. */
    struct items old;
    uint64_t old_rank, new_rank;
    struct shared_runs runs;
    uint32_t run; /* the next one */
};

enum patch_result {
    PATCH_NONE, /* the key has no base that would serve */
    PATCH_BEGUN,
    PATCH_WRITTEN,
    PATCH_FAILED, /* the heap is full */
};

/* Call it for each key of a client that is sent, with NULL for one that is gone. A value of more than `size` bytes
 * becomes its key's base. The changes of a string are appended at once. Those of a row are only begun. */
enum patch_result patch_begin(struct kv *kv, struct patches *patches, uint32_t db, struct span key,
                              const struct entry *entry, size_t size, struct buffer *frames);
/* Appends some changes of the row that was begun, until `frames` has about `size` bytes. It takes its work off `left`.
 * After PATCH_WRITTEN only the row's record is missing, without any items. */
enum patch_result patch_go_on(struct kv *kv, struct patches *patches, const struct items *row, size_t size,
                              uint32_t *left, struct buffer *frames);
/* Forgets all bases, and the row that was begun. */
void patches_forget(struct kv *kv, struct patches *patches);

#endif
