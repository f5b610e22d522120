/* How one value becomes another, as a sequence of *edits*. Applied in their order to the old value, they give the new
 * one. The edits from an absent value are the parts of the new one.
 *
 *   PART_STRING    the bytes `name` are written at `at`
 *   PART_ELEMENT   a list of `length` gets the element `name` at `at`, before the element `value` unless that is its
 *                  end. Or it `replaces` the element there, or `removes` `count` from there on. Places never descend
 *   PART_MEMBER, PART_SCORED, PART_FIELD     the member or field is set, or removed
 *   PART_ENTRY     the entry is added, or removed. With a `count`, those before it are removed too, and `length` stay
 *   PART_HEAD      the stream's counters are set
 *   PART_GROUP     the group is made, or it `replaces` its counters, or it is removed with all that it has
 *   PART_CONSUMER  the consumer of `group` is made, or removed with its pending entries
 *   PART_PENDING   the entry becomes pending for the consumer `name` of `group`, or is acknowledged
 *   PART_RELEASED  it becomes pending for nobody
 *
 * An entry is there while it becomes pending, unless the old value is absent. When a consumer was last seen, and what a
 * stream remembers of idempotent producers, are in no edit. */
#ifndef LOCKSTEP_TOOLS_COPY_DIFFERENCE_H
#define LOCKSTEP_TOOLS_COPY_DIFFERENCE_H

#include "service/kv/dump/rdb_value.h"
#include "tools/copy/state.h"

/* Valid during the visit. */
struct edit {
    struct rdb_part part;
    bool removes, replaces;
    uint64_t at, count, length;
    struct span group;
};

/* False stops the walk. */
typedef bool edit_visitor(void *context, const struct edit *edit);

/* In type, contents or deadline. Two queues always differ, unless they are the same version. */
bool values_differ(struct value old, struct value new);
/* Can edits make the one of the other? If not, or if that would gain nothing, the new value replaces the old one. */
bool value_is_editable(struct value old, struct value new);
/* `old` is absent or editable. It returns false if the visitor has stopped it. */
bool value_edits(struct value old, struct value new, edit_visitor *visit, void *context);

/* The elements, members or fields of a list, set, sorted set or hash. */
uint64_t value_length(struct value value);

/* Frees the cold values that have been read, if they are many. True: spans and cursors of its group are now invalid. */
bool value_relieve(struct value value);

#endif
