/* Facts: what members of a group say of themselves, and what must hold among all of them.
 *
 * A fact is a kind, a number and a value: "of instance 7 I decided 3". Where a number has parts, as a vector has
 * elements, or as a slot has ballots, each is by itself. Most of what is promised among members is one rule: no two of
 * them state different values for one number of a kind (who leads a term, what a slot holds, what was decided). So a
 * protocol lists its kinds and tells the facts of a member; what the rules here cannot say is a function over facts.
 * Simulated and recorded runs ask after each step, an exploration in each state, and all get the same sentences.
 *
 * Facts lie in one array, in the order of their numbers: numbers rise while a run goes on, so that most new ones come
 * last. */
#ifndef LOCKSTEP_CHECK_FACTS_H
#define LOCKSTEP_CHECK_FACTS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/heap.h"

enum { FACT_PLACES_MAX = 64 };

/* Said in place of a rule's sentence when a fact finds no room: nothing is known of what it would have shown. */
extern const char FACTS_FULL[];

struct fact {
    uint64_t number, part, value;
    uint64_t places; /* bits: who states it */
    uint64_t kind;
};

struct facts;

struct fact_kind {
    const char *name; /* as in "decides"; a list of kinds, at most 64, ends with one that has none */

    /* Sentences, each beginning with the tag of what it breaks; NULL: nothing is asked. */
    const char *differ;     /* two state different values for one part of a number */
    const char *groundless; /* facts of the kind `ground` are known of that part, and none has this value */
    const char *missing;    /* in the end who stated one of the kind `ground` has stated none of this for that part */
    const char *strays;     /* one of the kind `settled` has the same number, a lower part, and another value */
    uint8_t ground, settled;
    /* What these cannot say: asked when the fact is new. NULL, or a sentence. It may add facts. */
    const char *(*rule)(struct facts *facts, struct fact fact);
    bool whole;   /* values may not differ between parts either: the part only says since when it is known */
    bool counted; /* it matters who states it: the rule is asked for each one more */

    /* A fact counts for ever, unless it is */
    bool standing;  /* while who states it stands */
    bool momentary; /* until its member's next step: it is in `now` alone, and only `rule` is asked of it */
    bool passing;   /* for ever in a run, and in an exploration while it is stated: remembering would multiply states */

    bool part_is_node, value_is_node; /* ids, which an exploration renames */
};

/* ---- of one member ---- */

struct fact_rows {
    struct fact *list;
    uint32_t count, capacity;
    struct heap *heap;  /* to grow from, or NULL */
    const char *broken; /* why they are not all: FACTS_FULL, or what is wrong with the member */
    uint64_t withdrawn; /* bits by kind: what it stated of these before, it takes back */
    bool unchanged;     /* said in place of the rows of its last step */
};

void fact_state(struct fact_rows *rows, uint32_t kind, uint64_t number, uint64_t part, uint64_t value);
/* The first row of that kind and part, or NULL. */
const struct fact *fact_row(const struct fact_rows *rows, uint32_t kind, uint64_t part);

/* ---- of all ---- */

/* How much of what members stated is known. Facts that contradict each other do so under each. */
enum facts_sight {
    FACTS_ALL,
    FACTS_EXPLORED, /* of passing kinds only what is stated now */
    FACTS_LOYAL,    /* nothing of some members, who may lie to the others */
    FACTS_RECORDED, /* stretches of some members' lives, and not in the order in which things happened */
};

struct facts {
    const struct fact_kind *kinds;
    struct fact *list;
    uint32_t count, capacity;
    struct heap *heap; /* to grow from, or NULL */
    enum facts_sight sight;
    uint32_t member_count;
    const struct fact_rows *now; /* by place: what each stated after its last step */
};

/* Notes what the member at this place states. NULL, or the sentence of the first rule that it breaks. */
const char *facts_add(struct facts *facts, uint32_t place, const struct fact_rows *rows);
/* The same for one fact, stated by its `places`. */
const char *facts_put(struct facts *facts, struct fact fact);

/* The member no longer states what it stated of these kinds (bits); or, when it falls, of the standing ones. */
void facts_withdraw(struct facts *facts, uint32_t place, uint64_t kinds);
void facts_fall(struct facts *facts, uint32_t place);

/* NULL, or what is missing of those members (bits by place) that stand, of numbers below `end`. */
const char *facts_missing(const struct facts *facts, uint64_t standing, uint64_t end);

/* ---- for rules; what they point to stays until a fact is added ---- */

/* Those of one kind and number, by part and value; NULL: there are no more. */
const struct fact *facts_first(const struct facts *facts, uint64_t kind, uint64_t number);
const struct fact *facts_next(const struct facts *facts, const struct fact *fact);
/* The first of that part, or NULL. */
const struct fact *facts_find(const struct facts *facts, uint64_t kind, uint64_t number, uint64_t part);
/* Where in the list those of this number and all higher ones begin. */
uint32_t facts_from(const struct facts *facts, uint64_t number);

/* May a rule conclude from there being no fact of this kind that nobody ever stated it? */
bool facts_are_all(const struct facts *facts, uint64_t kind);
/* Do more than half of the members state it? False of NULL. */
bool facts_by_majority(const struct facts *facts, const struct fact *fact);

#endif
