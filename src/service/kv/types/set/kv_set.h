/* A set as a row of items; this is the stored format.
 *
 *     ENCODING_INTEGERS  one item: u8 width - 1 -> the members, ascending, each `width` bytes of two's complement with
 *                        the lowest first. An item for each would take three times the memory
 *     ENCODING_PACKED    member -> nothing, in the order of insertion
 *     ENCODING_INDEXED   SECTION_NAMED, hash, member -> nothing
 *
 * A set moves down this list as the settings say, and never up. Whatever they say, ENCODING_INTEGERS ends at
 * SET_INTEGERS_MAX members, since each change copies them all.
 *
 * What changes a set calls kv_value_edit; the caller ends with kv_value_done or kv_value_store. */
#ifndef LOCKSTEP_SERVICE_KV_SET_H
#define LOCKSTEP_SERVICE_KV_SET_H

#include "service/kv/call/kv_draft.h"

enum { SET_INTEGERS_MAX = 16384 };

uint64_t kv_set_count(const struct kv_value *set);
bool kv_set_has(const struct kv_value *set, struct span member);

struct kv_set_cursor {
    const struct kv_value *set;
    struct items_cursor at;
    struct span key; /* of the item that it has passed */
    char text[NUMBER_INTEGER_SIZE_MAX];
};

/* Before the member of that rank. */
static inline struct kv_set_cursor kv_set_from(const struct kv_value *set, uint64_t rank)
{
    return (struct kv_set_cursor){.set = set, .at = items_from(&set->items, rank)};
}

/* The member that the cursor passes, valid until its next step; false at the end. */
bool kv_set_next(struct kv_set_cursor *cursor, struct span *out);

/* kv_set_has for the member that a cursor in another set has just passed. Indexed sets have the same order, so `near`,
 * which begins at rank 0 of `set`, follows that cursor, and no member is hashed. */
bool kv_set_has_passed(const struct kv_value *set, struct items_cursor *near, const struct kv_set_cursor *other,
                       struct span member);

/* True when that has changed the set. */
bool kv_set_add(struct kv_value *set, struct span member);
bool kv_set_remove(struct kv_value *set, struct span member);

/* kv_set_add for a draft, which kv_draft_lay settles. `passed` is NULL, or the cursor that has just given the member.
 */
void kv_set_draft(struct kv_call *call, struct kv_draft *draft, struct span member, const struct kv_set_cursor *passed);

void kv_set_erase(struct kv_value *set, uint64_t rank);

/* Answers all members. */
void kv_set_answer(struct kv_call *call, const struct kv_value *set);

#endif
