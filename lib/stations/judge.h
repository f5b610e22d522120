/* The judge of simulated stations: do they keep what include/lockstep_group.h promises, and do the program's members
 * agree? judge.c hears the stations and judges at once what it can; judge_views.c gives each group's trail to the
 * checkers of check/promise at the end; judge_set.c sees that a set which changes never has two primary partitions.
 * Failures go to the story. A full heap breaks an invariant. */
#ifndef LOCKSTEP_HOST_STATIONS_JUDGE_H
#define LOCKSTEP_HOST_STATIONS_JUDGE_H

#include "lib/check/promise/promise.h"
#include "lib/group/station_internal.h"
#include "lib/stations/story.h"

/* Messages and views are numbered by the judge, from 1 on, in the order in which it first hears of them. */
struct judged_message {
    uint64_t digest; /* of its bytes and its group */
    uint32_t tenure; /* of its sender */
    unsigned manner;
    uint32_t view;      /* in which it was first delivered; 0: nowhere */
    uint32_t delivered; /* by whom */
    uint32_t left_over; /* those of them that were left out first, and delivered it when their state was chosen */
    bool in_final_state;
};

/* The safe messages in a state, as a chain from the last one back. States that share a past share its links. */
struct safe_link {
    const struct safe_link *before;
    uint32_t message;
};

struct judged_view {
    uint64_t number;
    uint32_t members;
    uint32_t saver; /* the first that had a state at its beginning; 0: none */
    uint64_t state; /* digest of that */
    uint32_t installed;
    bool has_history;                /* a member with a state has installed it, */
    const struct safe_link *history; /* and this is what that state held */
    uint32_t excused; /* from safe messages: they went on in a part of their own, or after a majority had restarted */
    uint32_t next[LOCKSTEP_STATIONS_MAX]; /* by place: the view that followed without doubt, or VIEW_AT_REST, or 0 */
};
#define VIEW_AT_REST UINT32_MAX

/* A process in a group. A *tenure* lasts from a join, or a view in doubt, to the next. */
struct seat {
    struct lockstep_group *own; /* NULL: it has no view */
    uint32_t view, tenure;
    const struct safe_link *history;           /* of its state; it outlasts a tenure */
    uint32_t unanswered;                       /* own messages of this tenure that it has not delivered */
    uint32_t last_fifo[LOCKSTEP_STATIONS_MAX]; /* by sender: the last message in FIFO order that it delivered */
    uint64_t lives[LOCKSTEP_STATIONS_MAX];     /* by sender: as of that view, to which its leftovers belong */
};

struct trail {
    char name[LOCKSTEP_GROUP_NAME_BYTES_MAX + 1];
    struct observations seen; /* SEND, DELIVER, VIEW, and CRASH at the end of a tenure; processes are ids */
    bool may_forget;          /* a member has left, or keeps no state */
    struct seat seats[];      /* by place */
};

/* A primary view of stations that have a census. */
struct judged_primary {
    uint64_t number, digest, version;
    uint32_t members;
};

struct judge {
    struct heap *heap;
    struct story *story;
    uint32_t process_count;
    bool states_differ;
    bool may_forget; /* a process has crashed, or stations are partitionable */
    struct station_watch watch;
    struct trail **trails;
    struct judged_message *messages; /* by number - 1, as the views */
    struct judged_view *views;
    uint32_t trail_count, trail_capacity, message_count, message_capacity, view_count, view_capacity;
    uint32_t tenures;
    struct map trail_places, message_numbers, view_numbers;
    struct map heavy_views; /* by place and number: a digest of the members' lives */
    uint64_t lives[LOCKSTEP_STATIONS_MAX][LOCKSTEP_STATIONS_MAX]; /* by place: those of its heavy view */
    struct map censuses;                                          /* by version: a digest */
    struct judged_primary *primaries;                             /* ascending */
    uint32_t primary_count, primary_capacity;
    uint64_t moves; /* of all that it has heard */
};

void judge_init(struct judge *judge, struct heap *heap, struct story *story,
                const struct lockstep_simulation *simulation);
void judge_crash(struct judge *judge, uint32_t place);
/* Nothing moves any more. */
void judge_rest(struct judge *judge);

void judge_views(struct judge *judge, const struct trail *trail);

/* After a turn of a station: is its census the only one of that version? */
void judge_census(struct judge *judge, const struct lockstep_station *station);
/* A station with a census has installed this view: is it the only primary one of its number? */
void judge_primary(struct judge *judge, struct judged_primary view);
/* Do the primary views make one line? Only at the end is it certain that none between two others is still to come. */
void judge_line(struct judge *judge);

#endif
