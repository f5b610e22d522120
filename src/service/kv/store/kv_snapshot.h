/* What the store keeps for checkpoints: the old versions that a running one has yet to write, and which keys have
 * changed since the base of increments. */
#ifndef LOCKSTEP_SERVICE_KV_SNAPSHOT_H
#define LOCKSTEP_SERVICE_KV_SNAPSHOT_H

#include "service/kv/kv_state.h"

/* True when the block of a spot must be kept as it is for the running checkpoint. */
static inline bool checkpoint_wants(const struct kv *kv, const struct spot *spot)
{
    const struct database *database = kv->databases[spot->db];
    return database->wanted && spot->block->version <= kv->checkpoint.index && spot->hash >= database->position;
}

/* Takes such a block, which leaves the store, into the checkpoint. False when the heap is full. */
bool kv_snapshot_keep(struct kv *kv, const struct spot *spot);

/* True when a change of that key would be the first since the base of increments, or may be. */
static inline bool checkpoint_tracks(const struct kv *kv, const struct spot *spot)
{
    const struct changes *changes = &kv->databases[spot->db]->changes;
    return changes->pages != NULL && (spot->block == NULL || spot->block->version <= changes->index);
}

/* Such a key is about to change, which outdates so many bytes of the base. */
void kv_snapshot_mark(struct kv *kv, const struct spot *spot, uint64_t bytes);

/* Sets entry.use of an existing key, which is no new version. */
void kv_snapshot_set_use(struct kv *kv, const struct spot *spot, uint32_t use);

#endif
