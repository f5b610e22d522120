/* Which connections stand under which names: a row of items whose keys are a name's hash, a connection's place and the
 * name. Nothing in it is ever rehashed, and it is emptied in O(1). */
#ifndef LOCKSTEP_FRONT_AUDIENCE_H
#define LOCKSTEP_FRONT_AUDIENCE_H

#include "service/kv/store/items.h"

struct audience {
    struct items row;
    uint64_t hash_key[2];
    uint64_t name_count; /* of different ones */
};

struct audience_entry {
    struct span name;
    uint32_t place;
    uint64_t stamp; /* its owner's */
};

/* An entry of the same name and place gets the stamp. False when the heap is nearly full; after true there is room for
 * one more item of that size. */
bool audience_add(struct audience *audience, const struct audience_entry *entry);
void audience_remove(struct audience *audience, struct span name, uint32_t place);
void audience_clear(struct audience *audience);

static inline uint64_t audience_count(const struct audience *audience)
{
    return items_count(&audience->row);
}

/* Valid, as are its entries' names, until the audience changes. */
struct audience_walk {
    struct items_cursor cursor;
    bool named;
    struct span name;
    uint64_t hash;
};
/* Through the entries of one name; through all from a rank on, mostly with equal names together. */
struct audience_walk audience_under(const struct audience *audience, struct span name);
struct audience_walk audience_from(const struct audience *audience, uint64_t rank);
bool audience_next(struct audience_walk *walk, struct audience_entry *out);

#endif
