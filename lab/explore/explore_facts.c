/* The facts of members in an exploration (lib/check/facts/facts.h).
 *
 * What counts for ever is the ghost; all else is taken from the members as they are. */
#include <stdlib.h>
#include <string.h>

#include "lib/check/facts/facts.h"
#include "lab/explore/explore_internal.h"

/* Twice what members can state: rules add facts too. */
enum { BOOK_ROWS = EXPLORE_GHOST_MAX + 2 * EXPLORE_NODES_MAX * EXPLORE_FACTS_MAX };

void property_observe(const struct explore_property *property, const struct explore_view *view,
                      struct kept_facts *facts)
{
    struct fact_rows rows = {.list = facts->list, .capacity = EXPLORE_FACTS_MAX};
    if (property->look != NULL)
        property->look(view, &rows);
    else if (view->up)
        property->tell(view->self, &rows);
    facts->count = rows.count;
    facts->broken = rows.broken;
}

struct fact_rows explore_rows(const void *opaque)
{
    struct kept_facts *facts = (struct kept_facts *)(uintptr_t)opaque; /* rows are only read */
    return (struct fact_rows){.list = facts->list, .count = (uint32_t)facts->count, .broken = facts->broken};
}

struct fact_rows explore_past(const void *opaque)
{
    struct ghost *ghost = (struct ghost *)(uintptr_t)opaque;
    return (struct fact_rows){.list = ghost->list, .count = (uint32_t)ghost->count};
}

bool explore_any_states(const void *const *facts, uint32_t count, uint32_t kind)
{
    for (uint32_t i = 0; i < count; i++) {
        struct fact_rows rows = explore_rows(facts[i]);
        if (fact_row(&rows, kind, 0) != NULL)
            return true;
    }
    return false;
}

/* Of a whole kind the first fact says all that the later ones do. */
static bool is_remembered(const struct facts *past, const struct fact *fact)
{
    const struct fact_kind *kind = &past->kinds[fact->kind];
    if (kind->standing || kind->passing)
        return false;
    const struct fact *first = kind->whole ? facts_first(past, fact->kind, fact->number) : NULL;
    return first == NULL || first->part == fact->part;
}

static const char *remember(const struct facts *book, struct ghost *ghost)
{
    struct ghost before = *ghost;
    const struct facts past = {.kinds = book->kinds, .list = before.list, .count = (uint32_t)before.count};
    memset(ghost, 0, sizeof *ghost);
    for (uint32_t i = 0; i < book->count; i++) {
        struct fact fact = book->list[i];
        if (!is_remembered(&past, &fact))
            continue;
        if (ghost->count == EXPLORE_GHOST_MAX)
            return FACTS_FULL;
        if (!book->kinds[fact.kind].counted)
            fact.places = 0;
        ghost->list[ghost->count++] = fact;
    }
    return NULL;
}

const char *property_check(const struct explore_property *property, const void *const *facts, uint32_t count,
                           uint32_t stepped, struct ghost *ghost)
{
    struct fact list[BOOK_ROWS];
    struct fact_rows now[EXPLORE_NODES_MAX];
    struct facts book = {.kinds = property->kinds,
                         .list = list,
                         .count = (uint32_t)ghost->count,
                         .capacity = BOOK_ROWS,
                         .sight = FACTS_EXPLORED,
                         .member_count = count,
                         .now = now};
    memcpy(list, ghost->list, ghost->count * sizeof *list);
    for (uint32_t i = 0; i < count; i++)
        now[i] = explore_rows(facts[i]);
    for (uint32_t i = 0; i < count; i++)
        if (i != stepped && facts_add(&book, i, &now[i]) == FACTS_FULL) /* they were asked when they were stepped */
            return FACTS_FULL;
    const char *broken = facts_add(&book, stepped, &now[stepped]);
    return broken != NULL ? broken : remember(&book, ghost);
}

static int by_bytes(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct fact));
}

void property_canonical(const struct explore_property *property, const struct ghost *ghost, struct canon *out)
{
    struct fact list[EXPLORE_GHOST_MAX];
    for (uint32_t i = 0; i < ghost->count; i++) {
        const struct fact *fact = &ghost->list[i];
        list[i] = *fact;
        if (property->kinds[fact->kind].part_is_node)
            list[i].part = canon_node_name(out, (uint32_t)fact->part);
        if (property->kinds[fact->kind].value_is_node)
            list[i].value = canon_node_name(out, (uint32_t)fact->value);
        list[i].places = 0;
        for (uint32_t name = 0; name < out->member_count; name++)
            list[i].places |= (fact->places >> canon_place(out, name) & 1) << name;
    }
    qsort(list, ghost->count, sizeof *list, by_bytes);
    canon_u64(out, ghost->count);
    canon_bytes(out, list, ghost->count * sizeof *list);
}

bool property_goal(const struct explore_property *property, const void *const *facts, uint32_t count)
{
    if (property->goal != NULL)
        return property->goal(facts, count);
    for (uint32_t i = 0; i < count; i++) {
        struct fact list[2 * EXPLORE_FACTS_MAX];
        struct fact_rows rows = explore_rows(facts[i]);
        struct facts own = {
            .kinds = property->kinds, .list = list, .capacity = 2 * EXPLORE_FACTS_MAX, .member_count = 1, .now = &rows};
        (void)facts_add(&own, 0, &rows);
        if (facts_missing(&own, 1, UINT64_MAX) != NULL)
            return false;
    }
    return true;
}
