/* Facts of members, and the rules among them (facts.h). */
#include "check/facts/facts.h"

#include <string.h>

#include "base/panic.h"

enum { CAPACITY_MIN = 64 };

void fact_state(struct fact_rows *rows, uint32_t kind, uint64_t number, uint64_t part, uint64_t value)
{
    if (rows->count < rows->capacity)
        rows->list[rows->count++] = (struct fact){.number = number, .part = part, .value = value, .kind = kind};
}

/* By number, kind, part and value. */
static int compare(const struct fact *a, const struct fact *b)
{
    if (a->number != b->number)
        return a->number < b->number ? -1 : 1;
    if (a->kind != b->kind)
        return a->kind < b->kind ? -1 : 1;
    if (a->part != b->part)
        return a->part < b->part ? -1 : 1;
    return a->value == b->value ? 0 : a->value < b->value ? -1 : 1;
}

/* Where that fact is, or belongs. */
static uint32_t find(const struct facts *facts, const struct fact *fact)
{
    uint32_t low = 0, high = facts->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (compare(&facts->list[middle], fact) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* The first fact of that kind about the same, and whether there is one at a place. */
static uint32_t first(const struct facts *facts, const struct fact *like, uint64_t kind)
{
    return find(facts, &(struct fact){.number = like->number, .part = like->part, .kind = kind});
}

static bool is_about(const struct facts *facts, uint32_t at, const struct fact *like, uint64_t kind)
{
    const struct fact *fact = &facts->list[at];
    return at < facts->count && fact->number == like->number && fact->part == like->part && fact->kind == kind;
}

static bool make_room(struct facts *facts)
{
    if (facts->count < facts->capacity)
        return true;
    if (facts->heap == NULL)
        return false;
    uint32_t capacity = facts->capacity == 0 ? CAPACITY_MIN : facts->capacity * 2;
    struct fact *list = heap_resize(facts->heap, facts->list, capacity * sizeof *list);
    if (list == NULL)
        return false;
    facts->list = list;
    facts->capacity = capacity;
    return true;
}

static void insert(struct facts *facts, uint32_t at, const struct fact *fact)
{
    if (!make_room(facts))
        return;
    memmove(&facts->list[at + 1], &facts->list[at], (facts->count - at) * sizeof *facts->list);
    facts->list[at] = *fact;
    facts->count++;
}

static const char *check(const struct facts *facts, const struct fact *fact)
{
    const struct fact_kind *rules = &facts->kinds[fact->kind];
    for (uint32_t at = first(facts, fact, fact->kind); rules->differ != NULL && is_about(facts, at, fact, fact->kind);
         at++)
        if (facts->list[at].value != fact->value)
            return rules->differ;
    uint32_t at = first(facts, fact, rules->ground);
    if (rules->groundless == NULL || !is_about(facts, at, fact, rules->ground))
        return NULL;
    for (; is_about(facts, at, fact, rules->ground); at++)
        if (facts->list[at].value == fact->value)
            return NULL;
    return rules->groundless;
}

const char *facts_add(struct facts *facts, uint32_t place, const struct fact_rows *rows)
{
    invariant(place < 64, "facts are kept of 64 members at most");
    const char *broken = NULL;
    for (uint32_t i = 0; i < rows->count; i++) {
        struct fact fact = rows->list[i];
        fact.places = UINT64_C(1) << place;
        uint32_t at = find(facts, &fact);
        if (at < facts->count && compare(&facts->list[at], &fact) == 0) {
            facts->list[at].places |= fact.places;
            continue;
        }
        if (broken == NULL)
            broken = check(facts, &fact);
        insert(facts, at, &fact);
    }
    return broken;
}

void facts_fall(struct facts *facts, uint32_t place)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < facts->count; i++) {
        struct fact fact = facts->list[i];
        if (facts->kinds[fact.kind].standing)
            fact.places &= ~(UINT64_C(1) << place);
        if (fact.places != 0)
            facts->list[kept++] = fact;
    }
    facts->count = kept;
}

/* Who has stated anything of that kind about the same. */
static uint64_t who(const struct facts *facts, const struct fact *like, uint64_t kind)
{
    uint64_t places = 0;
    for (uint32_t at = first(facts, like, kind); is_about(facts, at, like, kind); at++)
        places |= facts->list[at].places;
    return places;
}

const char *facts_missing(const struct facts *facts, uint64_t standing, uint64_t end)
{
    for (uint64_t kind = 0; facts->kinds[kind].name != NULL; kind++) {
        const struct fact_kind *rules = &facts->kinds[kind];
        for (uint32_t i = 0; rules->missing != NULL && i < facts->count; i++) {
            const struct fact *fact = &facts->list[i];
            bool asked = fact->kind == rules->ground && fact->number < end;
            if (asked && (fact->places & standing & ~who(facts, fact, kind)) != 0)
                return rules->missing;
        }
    }
    return NULL;
}
