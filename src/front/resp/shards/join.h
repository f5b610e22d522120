/* From the answers of several groups to a command for all of them, to the answer for its client. */
#ifndef LOCKSTEP_FRONT_SHARDS_JOIN_H
#define LOCKSTEP_FRONT_SHARDS_JOIN_H

#include "base/buffer.h"

/* Every error is one, except that a group lacks the library that is to be deleted: other groups may have it. */
bool join_is_failure(uint16_t op, struct span answer);
/* Appends the answer, which is the first failure if there is one. `count` is not 0. A SCAN gets all keys and the least
 * cursor, so the groups that went further will name some keys again. */
void join_from_groups(uint16_t op, const struct span *answers, uint32_t count, uint64_t random, struct buffer *out);

/* The keys in an answer to SCAN, as values one after the other. After an error there are none, and the cursor is 0. */
struct span join_scan_keys(struct span answer, uint64_t *cursor);

#endif
