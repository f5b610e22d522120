/* Locks, semaphores, elections and barriers (docs/using/locks.md).
 *
 * One model is beneath them. A name has *leases* (kv_lease.h), all with the same number of permits: 1 for a lock or a
 * leader, n for a semaphore, any number for readers. A claim is granted when nobody waits before it, and the name is
 * free or has a permit of that number left. So readers and writers exclude each other, and neither starves.
 *
 * Who waits is a waiter like BLPOP's (wait/kv_wait.h), in one of the name's three lines: for a lease, for another
 * holder, at the barrier. Only the end of a delivery serves them, so a script that is undone has answered nobody.
 *
 *     OP_LOCK_BOUND    a read. Argument: a node (u32). Answers whether a lease is bound to it
 *     OP_GUARD_CHECK   a read. Arguments: name and token. Answers OK, or the error that GUARD would
 *     OP_LOCK_UNBIND   the same argument. Until they are renewed, those leases end by their time alone */
#ifndef LOCKSTEP_SERVICE_KV_LOCK_H
#define LOCKSTEP_SERVICE_KV_LOCK_H

#include "service/kv/call/kv_value.h"

/* Arguments: name, token, a command encoded whole. It is executed, without waiting, if that token has a lease. */
void kv_guard(struct kv_call *call);

/* --- for the service itself --- */

/* Fills kv.lease_due_ns from the state. */
void kv_leases_load(struct kv *kv);
/* Counts down a bounded number of those that are due, and ends them where no time is left. */
void kv_leases_expire(struct kv *kv);
/* These look at all leases. The first ends those that are bound to a node outside a view. */
void kv_leases_hear(struct kv *kv, const struct news *news);
bool kv_leases_have_prefix(const struct kv *kv, struct span prefix);
/* True while a node that has taken a lease has not been in any view. */
bool kv_leases_need_view(const struct kv *kv);
/* Until they are renewed, all leases end by their time alone. */
void kv_leases_unbind_all(struct kv *kv);
/* Drops the leases of names that belong to another shard. */
void kv_leases_shed(struct kv *kv);

/* --- for transfers. `row` is a name in the service's own database. --- */

/* False: that is not the row of a lock. */
bool kv_lock_name_in(struct span row, struct span *name);
/* Ends all leases of the lock, and returns false if that is no lock's row. */
bool kv_lock_forget(struct kv *kv, struct span row);
/* Gives the lock these leases of another group, whose time was `now_ns`. They are bound to no node until they are
 * renewed. False: they are malformed. */
bool kv_lock_adopt(struct kv *kv, struct span row, const struct items *leases, int64_t now_ns);
uint64_t kv_token_last(const struct kv *kv);
/* Later tokens are higher than that one. */
void kv_token_raise(struct kv *kv, uint64_t token);

/* Only for SHARD_TOKEN_FORGOTTEN. */
void kv_token_forget(struct kv *kv);

/* Answers who can be answered in the lines of a name that was stirred. */
void kv_lock_serve(struct kv *kv, const struct spot *name);

#endif
