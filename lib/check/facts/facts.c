/* Facts of members, and the rules among them (facts.h). */
#include "lib/check/facts/facts.h"

#include <string.h>

#include "base/array.h"
#include "base/panic.h"

const char FACTS_FULL[] = "FACTS members state more facts than there is room for";

static bool make_room(struct heap *heap, struct fact **list, uint32_t count, uint32_t *capacity)
{
    return count < *capacity || (heap != NULL && array_reserve(heap, list, capacity, count + 1));
}

void fact_state(struct fact_rows *rows, uint32_t kind, uint64_t number, uint64_t part, uint64_t value)
{
    if (make_room(rows->heap, &rows->list, rows->count, &rows->capacity))
        rows->list[rows->count++] = (struct fact){.number = number, .part = part, .value = value, .kind = kind};
    else
        rows->broken = FACTS_FULL;
}

const struct fact *fact_row(const struct fact_rows *rows, uint32_t kind, uint64_t part)
{
    for (uint32_t i = 0; i < rows->count; i++)
        if (rows->list[i].kind == kind && rows->list[i].part == part)
            return &rows->list[i];
    return NULL;
}

/* ---- finding ---- */

/* By number, kind, part and value. */
static bool is_before(const struct fact *a, const struct fact *b)
{
    if (a->number != b->number)
        return a->number < b->number;
    if (a->kind != b->kind)
        return a->kind < b->kind;
    return a->part != b->part ? a->part < b->part : a->value < b->value;
}

/* Where that fact is, or belongs: from the end in strides that grow, since most are near it. */
static uint32_t find(const struct facts *facts, const struct fact *fact)
{
    uint64_t high = facts->count, stride = 4;
    for (; stride <= high && !is_before(&facts->list[high - stride], fact); stride *= 2)
        high -= stride;
    uint64_t low = stride <= high ? high - stride + 1 : 0;
    while (low < high) {
        uint64_t middle = (low + high) / 2;
        if (is_before(&facts->list[middle], fact))
            low = middle + 1;
        else
            high = middle;
    }
    return (uint32_t)low;
}

static const struct fact *if_of(const struct facts *facts, uint32_t at, uint64_t kind, uint64_t number)
{
    bool is = at < facts->count && facts->list[at].number == number && facts->list[at].kind == kind;
    return is ? &facts->list[at] : NULL;
}

uint32_t facts_from(const struct facts *facts, uint64_t number)
{
    return find(facts, &(struct fact){.number = number});
}

const struct fact *facts_first(const struct facts *facts, uint64_t kind, uint64_t number)
{
    return if_of(facts, find(facts, &(struct fact){.number = number, .kind = kind}), kind, number);
}

const struct fact *facts_next(const struct facts *facts, const struct fact *fact)
{
    return if_of(facts, (uint32_t)(fact - facts->list) + 1, fact->kind, fact->number);
}

const struct fact *facts_find(const struct facts *facts, uint64_t kind, uint64_t number, uint64_t part)
{
    uint32_t at = find(facts, &(struct fact){.number = number, .kind = kind, .part = part});
    const struct fact *fact = if_of(facts, at, kind, number);
    return fact != NULL && fact->part == part ? fact : NULL;
}

bool facts_are_all(const struct facts *facts, uint64_t kind)
{
    return facts->sight == FACTS_ALL || (facts->sight == FACTS_EXPLORED && !facts->kinds[kind].passing);
}

bool facts_by_majority(const struct facts *facts, const struct fact *fact)
{
    return fact != NULL && 2 * (uint32_t)__builtin_popcountll(fact->places) > facts->member_count;
}

/* ---- the rules ---- */

static const char *ask_rule(struct facts *facts, struct fact fact)
{
    const struct fact_kind *kind = &facts->kinds[fact.kind];
    return kind->rule != NULL ? kind->rule(facts, fact) : NULL;
}

/* Asks all rules of the fact at that place, by one pass over those of its number. */
static const char *check(struct facts *facts, uint32_t at)
{
    const struct fact *fact = &facts->list[at];
    const struct fact_kind *own = &facts->kinds[fact->kind];
    const char *strays = NULL;
    bool grounds = false, grounded = false;
    while (at > 0 && facts->list[at - 1].number == fact->number)
        at--;
    for (; at < facts->count && facts->list[at].number == fact->number; at++) {
        const struct fact *other = &facts->list[at];
        const struct fact_kind *theirs = &facts->kinds[other->kind];
        bool is_ground = other->kind == own->ground && other->part == fact->part;
        grounds |= is_ground;
        if (other->value == fact->value)
            grounded |= is_ground;
        else if (own->differ != NULL && own == theirs && (own->whole || other->part == fact->part))
            return own->differ;
        else if (own->strays != NULL && own->settled == other->kind && other->part < fact->part)
            strays = own->strays;
        else if (theirs->strays != NULL && theirs->settled == fact->kind && fact->part < other->part)
            strays = theirs->strays;
    }
    bool groundless = own->groundless != NULL && grounds && !grounded && facts->sight != FACTS_RECORDED;
    const char *broken = groundless ? own->groundless : ask_rule(facts, *fact);
    return broken != NULL ? broken : strays; /* what is wrong with the fact itself comes first */
}

const char *facts_put(struct facts *facts, struct fact fact)
{
    if (facts->kinds[fact.kind].momentary)
        return ask_rule(facts, fact);
    uint32_t at = find(facts, &fact);
    if (at < facts->count && !is_before(&fact, &facts->list[at])) {
        bool more = (fact.places & ~facts->list[at].places) != 0;
        facts->list[at].places |= fact.places;
        return more && facts->kinds[fact.kind].counted ? ask_rule(facts, facts->list[at]) : NULL;
    }
    if (!make_room(facts->heap, &facts->list, facts->count, &facts->capacity))
        return FACTS_FULL;
    if (at < facts->count)
        memmove(&facts->list[at + 1], &facts->list[at], (facts->count - at) * sizeof fact);
    facts->list[at] = fact;
    facts->count++;
    return check(facts, at);
}

const char *facts_add(struct facts *facts, uint32_t place, const struct fact_rows *rows)
{
    invariant(place < FACT_PLACES_MAX, "facts are kept of 64 members at most");
    const char *first = rows->broken;
    facts_withdraw(facts, place, rows->withdrawn);
    for (uint32_t i = 0; i < rows->count; i++) {
        struct fact fact = rows->list[i];
        fact.places = UINT64_C(1) << place;
        const char *broken = facts_put(facts, fact);
        first = first != NULL ? first : broken;
    }
    return first;
}

void facts_withdraw(struct facts *facts, uint32_t place, uint64_t kinds)
{
    if (kinds == 0)
        return;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < facts->count; i++) {
        struct fact fact = facts->list[i];
        bool taken_back = (kinds >> fact.kind & 1) != 0;
        if (taken_back)
            fact.places &= ~(UINT64_C(1) << place);
        if (!taken_back || fact.places != 0)
            facts->list[kept++] = fact;
    }
    facts->count = kept;
}

void facts_fall(struct facts *facts, uint32_t place)
{
    uint64_t kinds = 0;
    for (uint32_t kind = 0; facts->kinds[kind].name != NULL; kind++)
        kinds |= (uint64_t)facts->kinds[kind].standing << kind;
    facts_withdraw(facts, place, kinds);
}

/* Who has stated anything of that kind about the same. */
static uint64_t who(const struct facts *facts, const struct fact *like, uint64_t kind)
{
    uint64_t places = 0;
    const struct fact *fact = facts_find(facts, kind, like->number, like->part);
    for (; fact != NULL && fact->part == like->part; fact = facts_next(facts, fact))
        places |= fact->places;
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
