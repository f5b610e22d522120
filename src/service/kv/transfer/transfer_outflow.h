/* How the giver's leader reads its slices (transfer.h). The *outflow* remembers how far it has read, and which keys
 * have changed since. It is no part of the replicated state: another leader begins another attempt. Call these
 * functions between deliveries. */
#ifndef LOCKSTEP_SERVICE_KV_TRANSFER_TRANSFER_OUTFLOW_H
#define LOCKSTEP_SERVICE_KV_TRANSFER_TRANSFER_OUTFLOW_H

#include "service/kv/transfer/transfer_state.h"

struct kv;

enum outflow_result {
    OUTFLOW_BUSY, /* it has done a bounded amount of work, and is to be called again */
    OUTFLOW_DONE,
    OUTFLOW_PIECE,
    OUTFLOW_FRAGMENT, /* a piece that ends in the middle of a frame */
    OUTFLOW_FAILED,   /* for lack of memory, or because the state has been replaced */
};

/* Begins an outflow if there is none, and lists the locks and records of ONCE that the transfer will move. */
enum outflow_result outflow_prepare(struct kv *kv);
/* Chooses the next slice: as many slots as hold `bytes`, and at least one. Fills in its slots and its bytes. */
void outflow_choose(const struct kv *kv, uint64_t bytes, struct transfer_words *out);
/* Begins to read the slice of the attempt that the state has. */
void outflow_begin_slice(struct kv *kv);
/* After that: the first pass is to send only the settings, scripts and functions. The attempt must then be given up. */
void outflow_skip_keys(struct kv *kv);
/* Gives the next piece, of at most `size` bytes, which is valid until the next call. OUTFLOW_DONE: all keys have been
 * sent as they are now, or, with `first_pass`, as they were at some time. */
enum outflow_result outflow_read(struct kv *kv, size_t size, bool first_pass, struct span *out);
/* About how much a running checkpoint still holds of keys that have changed or gone. */
uint64_t outflow_held_bytes(const struct kv *kv);
/* A number that rises with the reads and writes of clients at this member. */
uint64_t outflow_client_commands(const struct kv *kv);
/* Must be called after an attempt that has failed. It does nothing if there is no outflow. */
void outflow_end(struct kv *kv);
/* For kv_make_room, within a delivery. A long row that is being sent may be the last copy of a deleted key, so this
 * ends an outflow that has one. Its attempt then fails. Any other outflow forgets its bases (transfer_patch.h). */
void outflow_make_room(struct kv *kv);

#endif
