/* How waiters are stored: three rows of the service's own. Private to this directory, lock/ and queue/.
 *
 *   waiters     node (4), connection (8)  ->  u64 index, i64 deadline in ns, u32 size of the keys, u16 flags, u8 type,
 *                                             u8 1: needs its key + 2: has a retry; with a retry (from LEVEL_REDIS_8
 *                                             on), its i64 time in ns; the keys, as arguments; the command
 *   lines       database (1), hash of the key (8), line (1), index (8), key  ->  u32 node, u64 connection
 *   timeouts    deadline, or the retry before it (8), index (8)  ->  the same
 *
 * A key has a line for each type, and one for those that need it. The name of a lock counts as a key, with lines of its
 * own, which lock/ serves. A queue has one more line, for its dead letters.
 *
 * All who stand in a line of a queue wait for the same thing. So the line is served only until one goes on waiting, and
 * only that one needs to know when to retry. When it leaves, the next is executed again, and learns that. */
#ifndef LOCKSTEP_SERVICE_KV_WAITER_H
#define LOCKSTEP_SERVICE_KV_WAITER_H

#include "service/kv/wait/kv_wait.h"

enum name_line { LINE_CLAIMS = 0xf0, LINE_OBSERVERS, LINE_BARRIER };
enum { LINE_DEAD_LETTERS = 0xe0, LINE_NEEDS_KEY = 0xff };

static inline bool line_is_of_queue(uint8_t line)
{
    return line == TYPE_QUEUE || line == LINE_DEAD_LETTERS;
}

struct waiter {
    struct ticket ticket;
    int64_t deadline_ns; /* SERVICE_NO_TICK: none */
    int64_t retry_ns;    /* when its keys are stirred, before the deadline; 0: never */
    struct span keys, command;
    uint16_t flags; /* of the command */
    uint8_t type;
    bool needs_key;
};

void kv_waiter_add(struct kv *kv, const struct waiter *waiter);
void kv_waiter_remove(struct kv *kv, const struct waiter *waiter);
/* The waiter keeps its place. */
void kv_waiter_set_retry(struct kv *kv, const struct waiter *waiter, int64_t retry_ns);

/* False: there is none. What these find is valid until a waiter is added or removed. */
bool kv_waiter_of(struct kv *kv, struct asker_id asker, struct waiter *out);
bool kv_waiter_overdue(struct kv *kv, struct waiter *out);
/* The first in a line of a key that came after an index. */
bool kv_waiter_behind(struct kv *kv, const struct spot *spot, uint8_t line, uint64_t index, struct waiter *out);
struct waiter kv_waiter_at(struct kv *kv, uint64_t rank);

/* False: nobody waits for that key. */
bool kv_waiter_wants(const struct kv *kv, const struct spot *spot);
/* The same of the lines of a name. */
bool kv_waiter_wants_name(const struct kv *kv, const struct spot *spot);
/* The length of a line, with those of keys that have the same hash. */
uint64_t kv_waiter_count(const struct kv *kv, const struct spot *spot, uint8_t line);

/* From kv_ready.c: the number of the key's elements if the command is a KEY_READY for many clients, and otherwise 0. */
uint64_t kv_ready_count(struct kv *kv, const struct spot *spot, struct span encoded);

#endif
