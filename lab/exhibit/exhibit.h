/* What the laboratory knows of a protocol: one exhibit each, in this folder or beside its lesson (*_exhibit.c).
 *
 * Simulator, explorer, planner and the search for missing rules ask it; a protocol's own card (contract/protocol.h)
 * says the rest. A protocol that is in a list and has no exhibit does not link. */
#ifndef LOCKSTEP_LAB_EXHIBIT_H
#define LOCKSTEP_LAB_EXHIBIT_H

#include "base/heap.h"
#include "lab/explore/explore.h"
#include "lab/world/world.h"
#include "trace/picture.h"
#include "lab/plan/plan_feasible.h"

/* ---- runs in the world ---- */

/* What is checked beside the facts of the property, since only a world shows it: messages as they leave, services, and
 * how it all ends. It hears of each thing after the facts have. */
struct exhibit_judge {
    /* Everything from the heap; NULL when it has no room. Without these two it is handed the run's facts (struct
     * facts_run), which know the members. */
    void *(*create)(struct heap *heap, uint32_t node_count);
    void (*clear)(void *self); /* for the next run */
    struct world_watch watch;  /* without its context */
    /* After the run, when nothing was violated: the members still stand. NULL: nothing is left to say. */
    void (*finish)(void *self, struct world *world);
    /* After `clear`, for a judge that compares what members believe with the truth: where the world will be found while
     * it runs. May be NULL. */
    void (*sees)(void *self, struct world *const *world);
};

/* A rule that the laboratory must miss when it is switched off; tests/mutants_test.sh sees to that. Each of a
 * protocol's own rules is a need or a spare. */
enum exhibit_missed {
    MISSED_IN_RUNS,
    MISSED_EXPLORED, /* seeds hardly draw it */
    MISSED_IN_TEST,  /* by the unit test that `breaks` names */
};
struct exhibit_need {
    const char *rule;   /* as in `lockstep mutants`, without its owner */
    const char *breaks; /* tags of the properties that it is there for, as an extended regular expression */
    enum exhibit_missed missed;
};

/* A rule that breaks nothing when it is missing, as far as a run of this protocol is judged, and why. */
struct exhibit_spare {
    const char *rule; /* as in `lockstep mutants`, without its owner; "node": all of node's */
    const char *why;
};

/* ---- explorations ---- */

/* As many requests as nodes, and the last node: they follow from how many nodes there are in the end. */
#define EXHIBIT_AS_MANY UINT32_MAX
#define EXHIBIT_LAST_NODE UINT64_MAX

/* ---- plans ---- */

enum exhibit_purpose {
    PURPOSE_AGREES,            /* decides, or orders */
    PURPOSE_COMMITS,           /* waits for every member */
    PURPOSE_COMMITS_OR_ABORTS, /* needs every member to commit, and not to decide */
    PURPOSE_SPREADS,           /* members come to hold the same */
    PURPOSE_GATHERS,           /* says who coordinates, or who belongs */
    PURPOSE_CARRIES,           /* takes messages to those that are there, and keeps nothing */
    PURPOSE_STORES,            /* keeps registers, which can only be read and overwritten */
    PURPOSE_SHOWS,             /* is here to be seen failing */
    PURPOSE_OBSERVES,          /* watches what others do */
};

/* On which terms `lockstep plan` offers it. */
struct exhibit_terms {
    enum exhibit_purpose purpose;
    bool rounds;               /* relies on known bounds: its rounds end by time */
    enum plan_theorem without; /* what is lost without those bounds */
    bool signatures;           /* relies on them: k+2 members */
    uint64_t k_most;           /* failures that it is made for; 0: any number */
    const char *but;           /* said with a yes; NULL: nothing */
};

/* ---- all of it ---- */

struct exhibit {
    const struct protocol *protocol;
    const struct exhibit_need *needs; /* ends with one without a rule; NULL: none */

    const char *service; /* that it is shown with */
    const char *history; /* the tag of "what clients saw is linearizable", where it has one of its own; else NULL */
    uint32_t faults;     /* enum world_fault: those under which the protocol promises something */
    uint32_t nodes;      /* in the search for missing rules: as few as let faults meet; 0: five, or four where 3k+1 are
                            needed */
    struct exhibit_judge judge;
    const struct exhibit_spare *spares;  /* ends with one without a rule; NULL: every rule is missed */
    const struct world_attacks *attacks; /* of one that masks arbitrary failures; else NULL */

    const struct explore_property *property; /* across members; NULL: only their own check() */
    struct explore_config usual;             /* explored when nothing else is said: complete within seconds */

    struct exhibit_terms terms;
    const struct exhibit_picture *picture; /* of a protocol of one's own; the others' are in their lists */
};

/* All of them, in the order of the protocols, ending with NULL. Static. */
const struct exhibit *const *exhibit_registry(void);

/* The exhibit of the protocol of that name, or NULL: it is not of this build. */
const struct exhibit *exhibit_find(const char *protocol);

/* Fills in what is explored of a protocol when nothing else is said. The memory is to be set, and what follows from the
 * number of nodes once that is known, by exhibit_explore_settle(). */
void exhibit_explore(const struct protocol *protocol, struct explore_config *out);
void exhibit_explore_settle(struct explore_config *config);

#endif
