/* What the clients of programs.h have done, and whether it is strictly serializable.
 *
 * A *deed* is a transaction of the list-append model: it *touches* keys, by reading one or by appending a number that
 * is appended nowhere else. That one deed was pipelined behind another is told to the checker by a key that exists only
 * in the history: the first appends to it, and the second reads that. */
#ifndef LOCKSTEP_HOST_WORLD_SITES_DEEDS_H
#define LOCKSTEP_HOST_WORLD_SITES_DEEDS_H

#include "lib/check/txn/txn.h"
#include "lab/world/sites/sites.h"

enum { DEEDS_MAX = 1 << 15, TOUCHES_MAX = 8, NUMBERS_MAX = 24 };

struct touch {
    uint32_t key;
    uint32_t appended;                    /* 0: it reads */
    bool undone;                          /* by a child's abort; or it is a read that does not bind the deed */
    bool is_in_script;                    /* of its own, which returns an error instead of raising it */
    uint32_t count, numbers[NUMBERS_MAX]; /* that it has read */
};

struct deed {
    enum record_outcome outcome;
    bool invoked;
    bool doomed;         /* a request of it was refused */
    bool undeclared;     /* one of its scripts uses a key that it has not declared */
    struct deed *before; /* in its pipeline */
    uint32_t operation;  /* in the record */
    uint32_t watches;    /* so many of its first touches are reads between WATCH and MULTI */
    uint32_t count;
    struct touch touches[TOUCHES_MAX];
};

extern struct deeds_state {
    uint32_t count, event_count;
    struct deed_event {
        struct deed *deed;
        bool ends;
        int64_t at_ns;
    } * events;
    struct deed *list;
} deeds;

/* Begins an empty history. */
void deeds_begin(void);
struct deed *deed_create(struct deed *before);
void deed_invoke(struct deed *deed, int64_t now_ns);
void deed_end(struct deed *deed, enum record_outcome outcome, int64_t now_ns);
/* Returns how many of its appends `read` finds, and sets how many it has. */
uint32_t deed_count_appends(struct world *world, const struct deed *deed, void (*read)(struct world *, struct touch *),
                            uint32_t *appends);
/* Fails the run unless `read` shows a state that the cluster may have had: one with each deed whole or not at all
 * (ATOMIC), and with a deed all that were acknowledged before it began (PREFIX). `name` is for the message. */
void deeds_judge_state(struct world *world, const char *name, void (*read)(struct world *, struct touch *));
/* Makes a run a violation if its history is not strictly serializable. */
void deeds_judge(struct world_result *result);

#endif
