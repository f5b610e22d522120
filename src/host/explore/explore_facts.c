/* Properties asked for: those that are told by facts (check/facts/facts.h), and those with functions of their own.
 *
 * What counts for ever is the ghost; what counts while its member stands is taken from the members as they are. */
#include <string.h>

#include "check/facts/facts.h"
#include "host/explore/explore_internal.h"

enum { MEMBER_ROWS = 12, GHOST_ROWS = 12, BOOK_ROWS = GHOST_ROWS + EXPLORE_NODES_MAX * MEMBER_ROWS };

/* Of a member; one that is down states nothing. */
struct member_facts {
    uint64_t count;
    struct fact list[MEMBER_ROWS];
};

struct ghost_facts {
    uint64_t count;
    struct fact list[GHOST_ROWS];
};

_Static_assert(sizeof(struct member_facts) <= EXPLORE_FACTS_MAX && sizeof(struct ghost_facts) <= EXPLORE_GHOST_MAX,
               "facts fit into what the explorer keeps");

uint32_t explore_facts_size(const struct explore_property *property)
{
    return property->kinds != NULL ? sizeof(struct member_facts) : property->facts_size;
}

uint32_t property_ghost_size(const struct explore_property *property)
{
    return property->kinds != NULL ? sizeof(struct ghost_facts) : property->ghost_size;
}

void property_observe(const struct explore_property *property, const struct explore_view *view, void *out)
{
    if (property->kinds == NULL) {
        property->observe(view, out);
        return;
    }
    struct member_facts *facts = out;
    struct fact_rows rows = {.list = facts->list, .capacity = MEMBER_ROWS};
    if (view->up)
        property->tell(view->self, &rows);
    facts->count = rows.count;
}

static struct fact_rows rows_of(const void *opaque)
{
    struct member_facts *facts = (struct member_facts *)(uintptr_t)opaque; /* rows are only read */
    return (struct fact_rows){.list = facts->list, .count = (uint32_t)facts->count, .capacity = MEMBER_ROWS};
}

static void remember(const struct facts *book, struct ghost_facts *ghost)
{
    memset(ghost, 0, sizeof *ghost);
    for (uint32_t i = 0; i < book->count && ghost->count < GHOST_ROWS; i++) {
        struct fact fact = book->list[i];
        fact.places = 0; /* whoever it was: members may be renamed */
        if (!book->kinds[fact.kind].standing)
            ghost->list[ghost->count++] = fact;
    }
}

const char *property_check(const struct explore_property *property, const void *const *facts, uint32_t count,
                           uint32_t stepped, void *state)
{
    if (property->kinds == NULL)
        return property->check(facts, count, stepped, state);
    struct ghost_facts *ghost = state;
    struct fact list[BOOK_ROWS];
    struct facts book = {
        .kinds = property->kinds, .list = list, .count = (uint32_t)ghost->count, .capacity = BOOK_ROWS};
    memcpy(list, ghost->list, ghost->count * sizeof *list);
    for (uint32_t i = 0; i < count; i++) {
        struct fact_rows rows = rows_of(facts[i]);
        if (i != stepped)
            (void)facts_add(&book, i, &rows); /* they were asked when they were stepped */
    }
    struct fact_rows rows = rows_of(facts[stepped]);
    const char *broken = facts_add(&book, stepped, &rows);
    remember(&book, ghost);
    return broken;
}

void property_canonical(const struct explore_property *property, const void *ghost, struct canon *out)
{
    if (property->kinds == NULL)
        property->ghost_canonical(ghost, out);
    else
        canon_bytes(out, ghost, sizeof(struct ghost_facts));
}

bool property_has_goal(const struct explore_property *property)
{
    return property->kinds != NULL || property->goal != NULL;
}

bool property_goal(const struct explore_property *property, const void *const *facts, uint32_t count)
{
    if (property->kinds == NULL)
        return property->goal(facts, count);
    for (uint32_t i = 0; i < count; i++) {
        struct fact list[MEMBER_ROWS];
        struct fact_rows rows = rows_of(facts[i]);
        struct facts own = {.kinds = property->kinds, .list = list, .capacity = MEMBER_ROWS};
        (void)facts_add(&own, 0, &rows);
        if (facts_missing(&own, 1, UINT64_MAX) != NULL)
            return false;
    }
    return true;
}
