/* The invariants of a Chord ring that span its members (chord.h). */
#include "lessons/overlay/chord.h"

static const struct chord *first_live_successor(const void *const *members, const struct chord *self)
{
    const struct chord *found = NULL;
    for (uint32_t at = 0; at < self->successor_count && found == NULL; at++)
        found = overlay_member(members, &self->overlay, self->successors[at]);
    return found;
}

/* As many steps as there are members lead from anywhere into a cycle. Its lowest identifier names it. */
const char *chord_survey_whole(const void *const *members, uint32_t count)
{
    const struct chord *ring = NULL;
    for (uint32_t place = 0; place < count; place++) {
        const struct chord *at = members[place], *lowest = NULL;
        uint32_t turns = 0;
        if (at == NULL || !at->overlay.joined)
            continue;
        for (uint32_t step = 0; step < count && at != NULL; step++)
            at = first_live_successor(members, at);
        if (at == NULL)
            return "CH-4 a member has no live successor, and is cut off from the ring";
        const struct chord *begin = at;
        do {
            const struct chord *next = first_live_successor(members, at);
            turns += next->id <= at->id;
            lowest = next->id <= at->id ? next : lowest;
            at = next;
        } while (at != begin);
        if (turns > 1 || (ring != NULL && ring != lowest))
            return turns > 1 ? "CH-4 the ring is out of order" : "CH-4 there are two rings";
        ring = lowest;
    }
    return NULL;
}

static bool has_ideal_list(const void *const *members, const struct chord *self)
{
    const struct chord *at = self;
    uint32_t length = 0;
    do {
        const struct chord *next = length < self->successor_count
                                       ? overlay_member(members, &self->overlay, self->successors[length])
                                       : NULL;
        if (next == NULL || next->predecessor != at->overlay.node)
            return false;
        at = next;
    } while (++length < self->settings.successors && at != self);
    return true;
}

/* Follows the tables, as an errand would. NULL: it gets lost. */
static const struct chord *owner_from(const void *const *members, const struct chord *at, uint32_t key)
{
    for (uint32_t hops = 0; at != NULL && !at->overlay.kind->owns(&at->overlay, key); hops++)
        at = hops <= CHORD_BITS_MAX ? overlay_member(members, &at->overlay, chord_next_hop(at, key)) : NULL;
    return at;
}

static bool is_placed(const void *const *members, const struct chord *holder, const struct overlay_item *item)
{
    const struct chord *at = owner_from(members, holder, item->key);
    bool belongs = false;
    for (int64_t copy = 0; copy < holder->settings.successors && at != NULL; copy++) {
        const struct overlay_item *held = overlay_item(&at->overlay, item->key);
        if (held == NULL || held->version != item->version || held->value != item->value)
            return false;
        belongs |= at == holder;
        at = first_live_successor(members, at);
    }
    return belongs;
}

static const char *survey_tables(const void *const *members, const struct chord *self)
{
    for (uint32_t finger = 0; finger < self->settings.bits; finger++) {
        const struct chord *at = overlay_member(members, &self->overlay, self->fingers[0][finger].node);
        if (at == NULL || !at->overlay.kind->owns(&at->overlay, chord_start(self, finger)))
            return "CH-2 a finger is not the successor of its start";
    }
    return NULL;
}

static const char *survey_keys(const void *const *members, const struct chord *self)
{
    const struct chord *before = overlay_member(members, &self->overlay, self->predecessor);
    if (owner_from(members, self, before->id) != before || owner_from(members, before, self->id) != self)
        return "CH-1 a lookup does not end at the key's owner";
    for (uint32_t at = 0; at < self->overlay.item_count; at++)
        if (!is_placed(members, self, &self->overlay.items[at]))
            return "CH-3 a key is not at its owner and the next r - 1 members, or is elsewhere too";
    return NULL;
}

/* If successors and predecessors agree, the members form cycles. One ordered ring passes zero once. */
const char *chord_survey(const void *const *members, uint32_t count)
{
    const char *wrong = NULL;
    uint32_t turns = 0;
    for (uint32_t place = 0; place < count; place++) {
        const struct chord *self = members[place];
        if (self != NULL && (!self->overlay.joined || !has_ideal_list(members, self)))
            return "CH-2 a member is outside the ring, or its successors or their predecessors are wrong";
        if (self != NULL && (turns += chord_id(self, self->successors[0]) <= self->id) > 1)
            return "CH-2 there are two rings, or the ring is out of order";
    }
    for (uint32_t place = 0; place < count && wrong == NULL; place++)
        wrong = members[place] != NULL ? survey_tables(members, members[place]) : NULL;
    for (uint32_t place = 0; place < count && wrong == NULL; place++)
        wrong = members[place] != NULL ? survey_keys(members, members[place]) : NULL;
    return wrong;
}
