/* The bound on the data of a group, which follows from the grants of its members' nodes (contract/memory.h). This is
 * the arithmetic; each service stores the grants and the bound in its own state.
 *
 * The bound is the most that a quorum has granted, so a dead member does not keep it from growing. It is never more
 * than the smallest member could grant, so that member can always catch up. Where k members may lie, the k smallest
 * are passed over. Where none lies, a node that lowers its grant lowers those of all.
 *
 * A command that needs more leaves a *want* in the state and is deferred. Each node answers a want with a new grant.
 * Once a quorum has answered and the bound is still too low, such commands fail for a second, and then ask again. */
#ifndef LOCKSTEP_SERVICE_BOUND_H
#define LOCKSTEP_SERVICE_BOUND_H

#include "contract/service.h"

/* A grant has GRANT_WORDS, unless it names a disk. */
enum { GRANT_WORDS = 6, DISK_GRANT_WORDS = 8, BOUND_WORDS = 9, BOUND_MEMBERS_MAX = 64 };

/* All 0 before the first grant. */
struct bound {
    uint64_t bytes, share, scratch, data_max, command_max, instance;
    uint64_t wanted_bytes, wanted_index;
    uint64_t answered_ms; /* when a quorum had answered the want; 0: not yet */
};

/* A grant or a bound is stored as so many u64. If the size is wrong, loading gives zeros and false. */
bool bound_words_load(struct span bytes, void *out, size_t count);
struct span bound_words_store(uint8_t *out, const void *in, size_t count);

static inline size_t bound_grant_words(const struct memory_grant *grant)
{
    return grant->disk != 0 ? DISK_GRANT_WORDS : GRANT_WORDS;
}
/* Of either size. */
bool bound_grant_load(struct span bytes, struct memory_grant *out);

/* Appends the command with that op, whose one argument is the grant. False when `out` is full. */
bool bound_grant_compose(uint16_t op, const struct memory_grant *grant, struct buffer *out);
/* Reads that argument. False: it is malformed, or the node is no member. */
bool bound_grant_read(const struct group_spec *spec, uint32_t node, struct span argument, bool takes_disk,
                      struct memory_grant *out);
/* Does this grant lower those of all members? */
bool bound_grant_lowers(const struct group_spec *spec, const struct memory_grant *before,
                        const struct memory_grant *grant, uint64_t wanted_index);

/* Computes the bound anew from the grants of the present members, of which there is at least one. */
void bound_compute(struct bound *bound, const struct group_spec *spec, const struct memory_grant *grants,
                   uint32_t count, uint64_t now_ms);
/* Fills in all that follows from the bound, which is not `own`. */
void bound_publish(const struct bound *bound, struct service_memory *memory);

/* May the bound still reach `bytes`? */
bool bound_may_grow(const struct bound *bound, uint64_t bytes, uint64_t now_ms);
/* Leaves a want, unless an open one covers it. Returns whether the bound has changed. */
bool bound_want(struct bound *bound, uint64_t bytes, uint64_t index);
/* For a grant that answers no want: the next command that lacks memory asks the nodes again. Returns the same. */
bool bound_forget_answered_want(struct bound *bound);

#endif
