/* The reduction: of states whose members are the same, only those are explored that no other covers. One covers another
 * if it has everything under way that the other has: what can happen from the other can happen from it.
 *
 * Messages are compared by names, which are equal where their fingerprints are, each under its state's renaming. */
#include <string.h>

#include "base/sorted.h"
#include "lab/explore/explore_internal.h"

enum { PREFETCHED_BYTES = 256 };

/* What is under way in a state. Most explorations have few names, and then the bits say it all. */
struct cover {
    uint64_t low, high;   /* a bit for each of the first 128 names: one such message is */
    uint32_t signature;   /* of the rest: a bit for each of 32 classes of names */
    uint32_t rest, count; /* the place of their names, which rise */
    uint32_t state;
};

/* Of the same members; none covers another. They lie side by side, as all are looked at for most transitions. */
struct covers {
    uint32_t count, capacity;
    struct cover list[];
};

/* Names the messages that are new, under all renamings. False: no memory. */
static bool name_messages(struct explorer *x)
{
    for (; x->named_count < x->message_count; x->named_count++) {
        uint32_t *names = pool_take(&x->names, x->permutation_count * sizeof *names);
        for (uint32_t i = 0; i < x->permutation_count; i++) {
            bool is_new;
            struct fingerprint print = hashes_at(x, kept_message(x, x->named_count)->hashes)[i];
            uint32_t *name = table_put(&x->name_table, print, &is_new);
            if (names == NULL || name == NULL)
                return false;
            if (is_new)
                *name = x->name_count++;
            names[i] = *name;
        }
    }
    return true;
}

/* What is under way, under the renaming. */
static struct cover cover_of(const struct explorer *x, const struct state *state, uint32_t permutation, uint32_t *rest)
{
    const uint32_t *all = (const uint32_t *)(const void *)x->names.bytes + permutation;
    size_t stride = pool_rounded(x->permutation_count * sizeof *all) / sizeof *all;
    struct cover cover = {0};
    for (uint32_t i = 0; i < state->flying_count; i++) {
        uint32_t name = all[state->flying[i] * stride];
        uint64_t low = (uint64_t)(name / 64 == 0) << name % 64, high = (uint64_t)(name / 64 == 1) << name % 64;
        if (((low & ~cover.low) | (high & ~cover.high)) != 0) {
            cover.low |= low;
            cover.high |= high;
            continue;
        }
        sorted_insert(rest, cover.count++, name, listed > added);
        cover.signature |= 1u << name % 32;
    }
    return cover;
}

/* False: the first has something that the second has not. */
static bool may_be_within(const struct cover *some, const struct cover *all)
{
    return ((some->low & ~all->low) | (some->high & ~all->high) | (some->signature & ~all->signature)) == 0;
}

/* Places in the pool of covers are counted in words. The table of states has those of the covers. */
static void *at_place(const struct explorer *x, uint32_t place)
{
    return x->covers.bytes + (size_t)place * sizeof(uint64_t);
}

static uint32_t place_of(const struct explorer *x, const void *taken)
{
    return (uint32_t)((size_t)((const uint8_t *)taken - x->covers.bytes) / sizeof(uint64_t));
}

/* True when each of `some` is in `all`, as often. */
static bool within(const uint32_t *some, uint32_t some_count, const uint32_t *all, uint32_t all_count)
{
    uint32_t found = 0;
    for (uint32_t at = 0; at < all_count && found < some_count; at++)
        found += all[at] == some[found];
    return found == some_count;
}

/* True: one of them covers the new one. Else those that it covers are taken out. */
static bool is_covered(struct explorer *x, struct covers *covers, const struct cover *new, const uint32_t *rest)
{
    for (uint32_t i = covers->count; i-- > 0;) {
        struct cover *other = &covers->list[i];
        if (may_be_within(new, other) && within(rest, new->count, at_place(x, other->rest), other->count))
            return true;
        if (may_be_within(other, new) && within(at_place(x, other->rest), other->count, rest, new->count)) {
            kept_step(x, other->state)->covered = true;
            *other = covers->list[--covers->count];
        }
    }
    return false;
}

/* Moves the covers at `*place`, if there are any, to where there is room for twice as many. NULL: no memory. */
static struct covers *widen(struct explorer *x, const struct covers *old, uint32_t *place)
{
    uint32_t capacity = old == NULL ? 1 : 2 * old->capacity;
    struct covers *covers = pool_take(&x->covers, sizeof *covers + capacity * sizeof covers->list[0]);
    if (covers == NULL)
        return NULL;
    if (old != NULL)
        memcpy(covers, old, sizeof *old + old->count * sizeof old->list[0]);
    covers->capacity = capacity;
    *place = place_of(x, covers);
    return covers;
}

enum covering explore_cover(struct explorer *x, const struct state *state, struct fingerprint joint,
                            uint32_t permutation, uint32_t number)
{
    bool is_new;
    uint32_t rest[EXPLORE_FLYING_MAX], *place = table_put(&x->state_table, joint, &is_new);
    if (place == NULL || !name_messages(x))
        return COVERING_NO_MEMORY;
    struct cover cover = cover_of(x, state, permutation, rest);
    struct covers *covers = is_new ? NULL : at_place(x, *place);
    if (covers != NULL && is_covered(x, covers, &cover, rest))
        return COVERING_COVERED;
    if (covers == NULL || covers->count == covers->capacity)
        covers = widen(x, covers, place);
    uint8_t *kept = pool_take(&x->covers, cover.count * sizeof *rest);
    if (covers == NULL || kept == NULL)
        return COVERING_NO_MEMORY;
    memcpy(kept, rest, cover.count * sizeof *rest);
    cover.rest = place_of(x, kept);
    cover.state = number;
    covers->list[covers->count++] = cover;
    return is_new ? COVERING_FIRST : COVERING_NEW;
}

void explore_cover_prefetch(const struct explorer *x, struct fingerprint joint)
{
    const uint32_t *place = table_get(&x->state_table, joint);
    for (size_t at = 0; place != NULL && at < PREFETCHED_BYTES; at += 64)
        __builtin_prefetch((const uint8_t *)at_place(x, *place) + at);
}
