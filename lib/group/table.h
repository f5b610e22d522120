/* The light groups that a station knows, by name. All stations of a circle (station_internal.h) know the same of each,
 * whether they are in it or not, since it follows from the stream. Sets of stations are bits by place. */
#ifndef LOCKSTEP_GROUP_TABLE_H
#define LOCKSTEP_GROUP_TABLE_H

#include "base/map.h"
#include "lib/group/word.h"
#include "lockstep_group.h"

/* Groups that need something done, so that nobody has to look at the rest. */
enum chore {
    CHORE_SETTLE, /* somebody has joined or left since the last heavy view */
    CHORE_DONATE, /* pieces of the own state are to be sent */
    CHORE_ROOM,   /* the program was told "busy" */
    CHORES,
};

struct group {
    uint32_t wanted;  /* whose last word was JOIN */
    uint32_t leavers; /* who said LEAVE since the last heavy view */
    uint32_t members; /* of its view */
    uint32_t holders; /* members that have its state */
    uint32_t needy;   /* members that wait for it */
    bool primary;
    uint64_t number; /* of its view */
    uint64_t ahead;  /* of the heavy view's number, when it was made */
    struct {
        uint32_t donor; /* as a set; 0: no state is under way */
        uint64_t view;  /* heavy */
        uint64_t bytes; /* that have come */
    } transfer;

    /* For keepers.c. */
    bool guarded;           /* it has had a safe message */
    uint32_t keepers;       /* while it has no holders: those that had its state last */
    struct word_kept heard; /* what the stations have said of that in this epoch */

    /* For election.c. */
    uint32_t coordinator; /* as a set; 0: none */
    uint64_t term;        /* the heavy view in which it was elected, which programs know as its epoch */

    bool ending;                /* the program has left it, and the last view waits in the backlog */
    struct lockstep_group *own; /* NULL: the program has not asked to be in it */
    struct group *next[CHORES];
    bool listed[CHORES];
    struct span name;
    struct word_join claims[]; /* by place: its last JOIN */
};

struct table {
    struct heap *heap;
    struct group **groups; /* in the order in which they became known */
    uint32_t count, capacity;
    uint32_t count_swept; /* after the last sweep */
    uint32_t station_count;
    struct map places; /* by the hash of the name */
    uint64_t key[2];
    struct group *recent; /* found last: messages come in runs */
    struct group *first[CHORES], *last[CHORES];
};

void table_init(struct table *table, struct heap *heap, uint32_t station_count, uint64_t seed);
/* NULL: there is none. */
struct group *table_find(struct table *table, struct span name);
/* The same, made if need be. NULL: the heap is full. */
struct group *table_obtain(struct table *table, struct span name);
/* Forgets groups that nobody is in or wants, once the table has doubled. */
void table_sweep(struct table *table);

/* Puts the group at the end of that list, unless it is on it. */
void table_list(struct table *table, struct group *group, enum chore chore);
/* Takes the first off that list; NULL: it is empty. */
struct group *table_take(struct table *table, enum chore chore);

#endif
