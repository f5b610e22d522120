/* Facts: what members of a group say of themselves, and what must hold among all of them.
 *
 * A fact is a kind, a number and a value: "of instance 7 I decided 3". Where a number has parts, as a vector has
 * elements, or as a slot has ballots, each is by itself. Most of what is promised among members is one rule: no two of
 * them state different values for one number of a kind (who leads a term, what a slot holds, what was decided). So a
 * protocol lists its kinds, tells the facts of a member, and needs no check of its own; a simulated run asks after each
 * step, an exploration in each state, and both get the same sentences.
 *
 * Facts lie in one array, in the order of their numbers: numbers rise while a run goes on, so that most new ones come
 * last. */
#ifndef LOCKSTEP_CHECK_FACTS_H
#define LOCKSTEP_CHECK_FACTS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/heap.h"

struct fact_kind {
    const char *name; /* as in "decides"; a list of kinds ends with one that has none */
    /* Sentences, each beginning with the tag of what it breaks; NULL: nothing is asked. */
    const char *differ;     /* two state different values for one number */
    const char *groundless; /* facts of the kind `ground` are known of that number, and none has this value */
    const char *missing;    /* in the end who stated one of the kind `ground` has stated none of this for the number */
    uint8_t ground;
    bool standing; /* counts while who states it stands; others count for ever */
};

struct fact {
    uint64_t number, part, value;
    uint64_t places; /* bits: who states it */
    uint64_t kind;
};

/* What one member states, before it is looked at. */
struct fact_rows {
    struct fact *list;
    uint32_t count, capacity;
};
/* Adds a row; what does not fit is left out. */
void fact_state(struct fact_rows *rows, uint32_t kind, uint64_t number, uint64_t part, uint64_t value);

struct facts {
    const struct fact_kind *kinds;
    struct fact *list;
    uint32_t count, capacity;
    struct heap *heap; /* to grow from; NULL: what does not fit is forgotten */
};

/* Notes what the member at this place (below 64) states. NULL, or the sentence of the first rule that it breaks. */
const char *facts_add(struct facts *facts, uint32_t place, const struct fact_rows *rows);

/* The member no longer stands: what it stated of kinds that ask for that is forgotten. */
void facts_fall(struct facts *facts, uint32_t place);

/* NULL, or what is missing of those members (bits by place) that stand, of numbers below `end`. */
const char *facts_missing(const struct facts *facts, uint64_t standing, uint64_t end);

#endif
