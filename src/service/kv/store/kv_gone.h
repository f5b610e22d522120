/* What a group remembers of keys that are gone, from LEVEL_WATCH_ABSENT on. It is part of the replicated state.
 *
 * An absent key has no version, yet WATCH must know whether it has existed since some index, and a script over several
 * shards whether it has expired since some time. So two tables map the hashes of removed keys to a number: the last
 * version of the key, and the deadline at which it expired. A table grows up to a limit. From then on each of its sets
 * keeps its highest numbers, and the lowest of those stands for all keys that the set has forgotten.
 *
 * So the answers are upper bounds. They are too high only after thousands of other keys have been both written and
 * removed in the time that is asked about. Removing keys that were written before that time does not count. */
#ifndef LOCKSTEP_SERVICE_KV_GONE_H
#define LOCKSTEP_SERVICE_KV_GONE_H

#include "base/buffer.h"
#include "service/kv/kv.h"

enum { GONE_VERSIONS, GONE_DEADLINES, GONE_TABLES };
enum { GONE_SLOT_RANGES = 64 };

struct gone_table {
    uint8_t *sets;
    uint32_t count; /* a power of two, or 0 */
};

struct kv_gone {
    struct gone_table tables[GONE_TABLES];
    /* For each database, and then for each range of slots: any of its keys may have existed at this index. */
    uint64_t floors[KV_DATABASES + GONE_SLOT_RANGES];
    bool is_used;
    bool listens; /* an update is being executed, and what it removes does not come back with an undoing */
};

struct kv;
struct spot;

/* The block of that spot is about to be removed. */
void kv_gone_note(struct kv *kv, const struct spot *spot);
/* Fields of that hash with deadlines up to this one are about to be removed. */
void kv_gone_note_fields(struct kv *kv, const struct spot *spot, int64_t deadline_ms);
/* That database is about to be flushed or swapped. */
void kv_gone_note_database(struct kv *kv, uint32_t db);
/* Those slots have come from another shard, where any of their keys may have come and gone. */
void kv_gone_note_slots(struct kv *kv, uint32_t first_slot, uint32_t end_slot);

/* Can that absent key have existed after that index? */
bool kv_gone_existed_after(const struct kv *kv, const struct spot *spot, uint64_t index);
/* Can that key, or a field of it, have been removed for a deadline after that time? */
bool kv_gone_expired_after(const struct kv *kv, const struct spot *spot, int64_t time_ms);

/* 0 as long as nothing is remembered. */
uint64_t kv_gone_digest(const struct kv *kv);

/* In a checkpoint: u32 size of what follows; the floors, a u64 each; for each table u32 number of sets, then those.
 * The first appends all that, and the second takes it without the size. False: the heap is full, or the bytes are
 * malformed. */
enum { GONE_SIZE_MAX = 1 << 20 };
bool kv_gone_save(const struct kv *kv, struct buffer *out);
bool kv_gone_load(struct kv *kv, struct span bytes);
void kv_gone_clear(struct kv *kv);

#endif
