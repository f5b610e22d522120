/* The hierarchical location service (Tanenbaum and van Steen, section 5.2.4).
 *
 * The members are the directory nodes of a tree, filled level by level, in which each has up to `fanout` children.
 * Entities are at leaves, and COPY and DROP add and remove a further address there. A node has a *record* of an entity
 * if it is a leaf with an address, or has a pointer to a child. LOOKUP goes up to the first node with a record, and
 * then down along the pointers. The leaf answers the asker directly.
 *
 * When a record appears or becomes empty, the node repeats INSERT or DELETE until its parent has answered ACK. These
 * are numbered, and the parent follows only the latest. It acknowledges an INSERT once its own record is acknowledged,
 * so the leaf then knows that a path leads from the root to it. Only after that does the entity's former leaf delete
 * its address.
 *
 * With `roots=R` the first R members share the root's work, and the tree goes on after them. The entities are dealt to
 * them in turn, so each node can compute which of them is the root for an entity.
 *
 * Invariants.
 *   HLS-1   once a child's record is acknowledged, its parent has a pointer to it exactly if it is not empty.
 *   HLS-2   the root knows every entity, so a lookup during a move finds the old or the new address, and never none.
 *   HLS-3   a lookup ends at a leaf that has an address.
 *
 * Deviations. Pointers are installed on the way up. Addresses are stored only in leaves. */
#ifndef LOCKSTEP_PROTOCOL_NAME_HIERARCHICAL_LOCATION_H
#define LOCKSTEP_PROTOCOL_NAME_HIERARCHICAL_LOCATION_H

#include "lessons/name/locating.h"

extern const struct protocol hierarchical_location_protocol;

enum hierarchical_ablation { HLS_DELETES_FIRST = LOCATING_ABLATIONS, HLS_UNNUMBERED };

struct hls_record {
    uint64_t number;                   /* of the last INSERT or DELETE to the parent */
    uint64_t heard[CLERK_MEMBERS_MAX]; /* the same of each child */
    uint16_t children;                 /* the set to which it has pointers */
    uint16_t owed;                     /* the set of children that wait for ACK */
    uint8_t told;                      /* the last message was INSERT */
    uint8_t unacknowledged;
    uint8_t copy; /* the address of a replica */
    uint8_t unused;
};

struct hierarchical_location {
    struct locating base;
    struct {
        struct stay stays[LOCATING_ENTITIES];
        struct hls_record records[LOCATING_ENTITIES];
    } kept;
    int64_t fanout, roots;
};

static inline uint32_t hls_root(const struct hierarchical_location *self, uint32_t entity)
{
    return entity % (uint32_t)self->roots;
}

/* For each part of the root, this is the part that has the entity. */
static inline uint32_t hls_parent(const struct hierarchical_location *self, uint32_t place, uint32_t entity)
{
    uint32_t roots = (uint32_t)self->roots, fanout = (uint32_t)self->fanout;
    return place < roots + fanout ? hls_root(self, entity) : (place - roots) / fanout + roots - 1;
}

#endif
