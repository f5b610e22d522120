/* The pieces of EXEC (kv_exec.c has its layout), which transactions over several groups use too. */
#ifndef LOCKSTEP_SERVICE_KV_EXEC_H
#define LOCKSTEP_SERVICE_KV_EXEC_H

#include "service/kv/call/kv_call.h"

enum { KV_WATCHED_HEAD_SIZE = 12 };
enum { KV_WATCHED_ABSENT_SHIFT = 50 }; /* this bit of a version marks an absent key */
/* Of a WATCH that is a read, for a front that compares versions itself: that of an absent key changes if the key has
 * existed in between, and sometimes for no such reason. EXEC does not take these versions. */
enum { KV_FLAG_ABSENCE = KV_FLAG_BORDERS };

/* Takes the next watched key off the list; false at its end or when it is malformed (`rest` is then not empty). */
bool kv_watched_next(struct span *rest, uint64_t *version, struct span *key);
uint32_t kv_watched_database(uint64_t version);
bool kv_watched_are_unchanged(const struct kv *kv, struct span watched);
/* Their present versions, a u64 each. */
void kv_watched_append_versions(const struct kv *kv, struct span watched, struct buffer *out);

/* Are the list and the commands, which are arguments, well-formed? */
bool kv_exec_is_whole(struct span watched, struct span commands);
/* Appends the answer of each. */
void kv_exec_commands(struct kv_call *call, struct span commands);

#endif
