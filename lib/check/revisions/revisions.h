/* Checks a history of etcd's API: that it is strictly serializable, and that watches have neither gaps nor doubles.
 *
 * Every answer names its revision, so no order has to be searched for. But a call that got no answer may have made a
 * revision too, and so may the end of a lease. The checker therefore also takes the keys as they were at each revision.
 * It believes nothing of these *states*: each must follow from the one before by one call, or by the end of a lease.
 *
 * Requests and answers are words. An `end` of - means one key alone. A *kv* is key=value,mod,create,version,lease.
 *
 *     PUT key value [lease]               revision, and the previous kv if there was one
 *     DELETE key [end]                    revision, count, the previous kvs
 *     RANGE key [end [revision [limit]]]  revision, count, kvs
 *     TXN if... THEN op... ELSE op...     revision, THEN or ELSE, and the answer of each op without a revision
 *     COMPACT revision, REVOKE lease      revision
 *     GRANT lease ttl, RENEW lease        revision, ttl
 *     WATCH key end from [count]          the last and the first revision that it has covered, and their events
 *
 * An `if` is TARGET,key,RELATION,operand with VERSION, CREATE, MOD, VALUE or LEASE and one of = > < !=. An `op` is
 * PUT,key,value or DELETE,key,end or RANGE,key,end. An event is a kv, or key,revision for a deletion, followed by
 * <kv if the key had a previous version. The errors are COMPACTED, FUTURE and NOLEASE. */
#ifndef LOCKSTEP_CHECK_REVISIONS_REVISIONS_H
#define LOCKSTEP_CHECK_REVISIONS_REVISIONS_H

#include "base/bytes.h"
#include "lib/check/history/verdict.h"

enum { REVISIONS_KEYS_MAX = 64 }; /* of a state */

struct revisions_kv {
    struct span key, value;
    int64_t mod, create, version, lease;
};

struct revisions_state {
    struct revisions_kv *kvs; /* in the order of their keys */
    uint32_t count;
    bool by_liar; /* a lying node has ordered it in its own name, so no call has to explain it */
};

struct revisions_call {
    uint32_t client;
    bool refused; /* it certainly never happened */
    int64_t invoke_ns, complete_ns;
    struct span request;
    struct span answer; /* empty: none came, so it may have happened, or may yet */
};

struct revisions_history {
    int64_t first_revision; /* of the first state; the others count on from it */
    struct revisions_state *states;
    uint32_t state_count;
    struct revisions_call *calls; /* in the order in which they were invoked */
    uint32_t call_count;
    bool has_liar;         /* which may have compacted, and may have granted or ended leases */
    bool clocks_are_wrong; /* so a lease may end early */
    /* NULL, or the history of the cluster from whose backup this one was restored. */
    const struct revisions_history *former;
};

/* The anomaly of an illegal history is SERIALIZABLE, WATCH, COMPACTION, LEASE or RESTORE. The verdict is unknown if
 * the heap is full, or a request is none of those above. It has no lists. */
void revisions_check(const struct revisions_history *history, struct heap *heap, struct verdict *out);

#endif
