/* Which connections stand under which names: a row of items whose keys are a name's hash, a connection's place and the
 * name. Nothing in it is ever rehashed, and it is emptied in O(1). */
#ifndef LOCKSTEP_FRONT_ROSTER_H
#define LOCKSTEP_FRONT_ROSTER_H

#include "service/kv/items.h"

struct roster {
    struct items row;
    uint64_t hash_key[2];
    uint64_t name_count; /* of different ones */
};

struct roster_entry {
    struct span name;
    uint32_t place;
    uint64_t stamp; /* its owner's */
};

/* An entry of the same name and place gets the stamp. False when the heap is nearly full; after true there is room for
 * one more item of that size. */
bool roster_add(struct roster *roster, const struct roster_entry *entry);
void roster_remove(struct roster *roster, struct span name, uint32_t place);
void roster_clear(struct roster *roster);

static inline uint64_t roster_count(const struct roster *roster)
{
    return items_count(&roster->row);
}

/* Valid, as are its entries' names, until the roster changes. */
struct roster_walk {
    struct items_cursor cursor;
    bool named;
    struct span name;
    uint64_t hash;
};
/* Through the entries of one name; through all from a rank on, mostly with equal names together. */
struct roster_walk roster_under(const struct roster *roster, struct span name);
struct roster_walk roster_from(const struct roster *roster, uint64_t rank);
bool roster_next(struct roster_walk *walk, struct roster_entry *out);

#endif
