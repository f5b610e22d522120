/* How leases are stored: rows of the service's own. Private to this directory.
 *
 *   "lock:", database (1), name   token (8)  ->  i64 due, u32 permits, u32 node, u8 flags,
 *                                               i64 left and i64 step unless this step is the last, value
 *   leases                        due (8), token (8)  ->  u32 node, u8 database, name
 *   token                         one item, whose key is the last token (8)
 *   "awaited nodes"               node (4)  ->  nothing
 *
 * A name without leases takes no memory. So one sequence of tokens serves all names; and since a token is at least the
 * agreed time in microseconds, it also rises where that item has gone back or is lost: after a restore from a backup,
 * and when the name has become another group's.
 *
 * A lease has no end in agreed time, which may jump although most clocks are right: who hears two clocks that
 * contradict each other must go by the earlier, until a third is heard (node/time/node_clock.c). Nothing tells the
 * service a jump from time that has passed, except that it asked for a tick in between. So a TTL is *counted down* in
 * steps with a tick at the end of each, and time that has gone by beyond that tick does not count. A jump then costs
 * one step at most. */
#ifndef LOCKSTEP_SERVICE_KV_LEASE_H
#define LOCKSTEP_SERVICE_KV_LEASE_H

#include "service/kv/call/kv_value.h"
#include "service/kv/lock/kv_lock.h"

enum { LOCK_NAME_SIZE_MAX = 1024, LOCK_VALUE_SIZE_MAX = 4096, LOCK_KEY_HEAD_SIZE = 6 };
#define PERMITS_SHARED UINT32_MAX

/* A name in a database. */
struct lock {
    struct kv *kv;
    size_t key_size;
    uint8_t key[LOCK_KEY_HEAD_SIZE + LOCK_NAME_SIZE_MAX]; /* of its row */
};

struct countdown {
    int64_t due_ns;  /* when this step ends */
    int64_t left_ns; /* after it */
    int64_t step_ns;
};

/* What the claim said about ending with a node. */
enum binding { BINDING_UNSAID, BINDING_DETACHED, BINDING_BOUND };

struct lease {
    uint64_t token;
    struct countdown time;
    uint32_t permits;
    uint32_t node; /* with which it ends; 0: none */
    enum binding binding;
    struct span value;
};

static inline bool kv_leases_last(const struct kv *kv)
{
    return kv->level == 0 || kv->level >= LEVEL_LASTING_LEASES;
}

/* Below LEVEL_LASTING_LEASES that is the default. A lease of that time keeps its `node`, which then means nothing. */
static inline bool kv_lease_may_end_with_node(const struct kv *kv, const struct lease *lease)
{
    return lease->binding == BINDING_BOUND || (lease->binding == BINDING_UNSAID && !kv_leases_last(kv));
}

void kv_lock_open(struct kv *kv, uint32_t db, struct span name, struct lock *out);
/* Of the name that is the next argument. False after an answered error. */
bool kv_lock_read(struct kv_call *call, struct lock *out);
bool kv_token_read(struct kv_call *call, uint64_t *out);
/* What its waiters wait for. It borrows from the lock. */
struct spot kv_lock_spot(const struct lock *lock);

uint64_t kv_token_next(struct kv *kv);

struct countdown kv_countdown_begin(int64_t ttl_ns, int64_t now_ns);
/* 0: it is over. */
int64_t kv_countdown_left_ns(const struct countdown *time, int64_t now_ns);

/* Leases by rank are the oldest first. Where very many end at once, some are still counted when their time is over.
 * Values are valid until a lease changes. */
uint64_t kv_lease_count(const struct lock *lock);
struct lease kv_lease_at(const struct lock *lock, uint64_t rank);
/* False: that token has none, or its time is over. */
bool kv_lease_find(const struct lock *lock, uint64_t token, struct lease *out);

/* Adds it, or replaces that of the same token. */
void kv_lease_store(const struct lock *lock, const struct lease *lease);
void kv_lease_end(const struct lock *lock, const struct lease *lease);

/* A group keeps no view of its nodes until the service needs one. A node that takes a lease before that is *awaited*:
 * its leases count as bound only from the first view that it is in. */
void kv_leases_await_node(struct kv *kv, uint32_t node);
bool kv_leases_node_is_awaited(const struct kv *kv, uint32_t node);

#endif
