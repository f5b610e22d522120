/* The backlog: callbacks that are due, and have to wait because an earlier one takes long.
 *
 * `save` and `restore` may run for many timeouts, and the station must go on meanwhile, or it would stall the others
 * and be excluded. So it decides everything at its place in the stream, and puts what the program is to be told into a
 * queue of *tasks*. The program gets the same callbacks in the same order, only later. While the queue is empty, an
 * ordinary callback is called at once.
 *
 * A slow task runs at the end of a turn, through the host (station_door.slow_call). Until it ends the program is
 * *away*: the host goes on giving the station datagrams and turns, and the station calls nothing of the program. */
#ifndef LOCKSTEP_GROUP_BACKLOG_H
#define LOCKSTEP_GROUP_BACKLOG_H

#include "lib/group/station.h"

struct task;

/* Each of the functions may be NULL. They are called in this order. */
struct task_kind {
    bool (*begin)(struct task *task); /* false: the task is outdated, and nothing more is called */
    void (*call)(struct task *task);  /* must not touch the station, which works meanwhile if the task is slow */
    void (*end)(struct task *task);   /* has the station to itself again; a quick callback can be made here */
};

struct task {
    struct task *next;
    const struct task_kind *kind;
    struct lockstep_station *station;
    struct lockstep_group *own; /* NULL if it concerns no group */
    enum slow_call slow;
    size_t size;
    _Alignas(uint64_t) uint8_t bytes[]; /* whatever its kind needs */
};

/* A queue of tasks. All zeros is an empty one. */
struct tasks {
    struct task *first, *last;
    size_t bytes;
};

struct backlog {
    struct tasks waiting;
    struct task *slow; /* the one that is running; NULL: the program is not away */
    size_t owed;       /* tasks that were added since the last turn, while the program was not away */
    size_t away_bytes; /* of the waiting tasks that were added while it was */
    size_t bytes_max;  /* of those, before the station takes no more messages */
};

static inline bool backlog_is_empty(const struct backlog *backlog)
{
    return backlog->waiting.first == NULL && backlog->slow == NULL;
}

static inline bool backlog_is_full(const struct backlog *backlog)
{
    return backlog->slow != NULL && backlog->away_bytes > backlog->bytes_max;
}

static inline void *task_data(struct task *task)
{
    return task->bytes;
}

/* A task with `size` bytes for the caller to fill. NULL: there is no memory, and the station has failed. */
struct task *task_make(struct lockstep_station *station, struct lockstep_group *own, const struct task_kind *kind,
                       size_t size);
void tasks_append(struct tasks *tasks, struct task *task);
/* NULL: the queue is empty. */
struct task *tasks_take(struct tasks *tasks);

/* Takes the task over. It runs at once if it is not slow and nothing waits before it. */
void backlog_add(struct task *task);
/* Runs a task ahead of all others, and frees it. It may be of SLOW_CHECKPOINT where backlog_turn could be called. */
void backlog_run_now(struct task *task);
/* Runs some of the waiting tasks. It is called outside any step of the member, since turns may happen inside it. */
void backlog_turn(struct lockstep_station *station);

#endif
