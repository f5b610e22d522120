/* What clients saw, judged: from the answers of a simulated run to the checker of linearizability. */
#ifndef LOCKSTEP_LAB_JUDGE_HISTORY_H
#define LOCKSTEP_LAB_JUDGE_HISTORY_H

#include "base/heap.h"
#include "lab/world/world.h"

/* Is what the clients of a kv service saw linearizable? Violates the world with that property if not. False: it was too
 * much work to tell. A node whose word does not count may order anything in its own session, and what its clients asked
 * for as often as it wants: keys that were written so are not judged. The watch finds them out, of one run. */
struct judge_history;
struct judge_history *judge_history_create(struct heap *heap);
struct world_watch judge_history_begin(struct judge_history *judge);
bool judge_history_check(struct judge_history *judge, struct world *world, const char *property);

#endif
