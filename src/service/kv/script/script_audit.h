/* Members compare what their scripts wrote: Lua comes from outside, and two builds of it might differ.
 *
 * The own row "script writes" holds one digest of all writing commands that scripts ever called. Each OP_AUDIT in the
 * log is a mark, at which every member notes that digest. A member whose digest is not the one that it last stated
 * proposes another, with its notes as the argument: (u64 index, u64 digest)... It has departed when a majority states
 * one digest for a mark and its own is another; where there is no majority, nobody stops. */
#ifndef LOCKSTEP_SERVICE_KV_SCRIPT_AUDIT_H
#define LOCKSTEP_SERVICE_KV_SCRIPT_AUDIT_H

#include "base/buffer.h"

enum { AUDIT_MARKS = 32 };

/* No part of the state. */
struct script_audit {
    uint64_t digest; /* as it stands in the row */
    uint64_t stated;
    uint32_t origin;   /* of the present delivery */
    bool contradicted; /* since it last proposed */
    bool proposed_last, departed;
    uint64_t dissenters; /* a bit for each member whose last notes differed; a new one gets an answer */
    uint64_t mark_count;
    struct audit_mark {
        uint64_t index, digest;
        uint64_t other, witnesses; /* a digest that differs, and a bit for each member that stated it */
    } marks[AUDIT_MARKS];
};

struct kv;

void script_audit_load(struct kv *kv);
/* A script has ended whose writes have that digest. */
void script_audit_add(struct kv *kv, uint64_t writes);
/* As service.upkeep: takes turns with eviction. */
bool script_audit_upkeep(void *self, uint64_t bytes_max, struct buffer *out);

static inline bool script_audit_is_due(const struct script_audit *audit)
{
    return audit->digest != audit->stated || audit->contradicted;
}

#endif
