/* Callbacks that wait behind a slow one (backlog.h). */
#include "lib/group/station_internal.h"

enum { CATCH_UP_TASKS = 256 }; /* that a turn runs beyond those that it has added */

struct task *task_make(struct lockstep_station *station, struct lockstep_group *own, const struct task_kind *kind,
                       size_t size)
{
    struct task *task = heap_alloc(station->heap, sizeof *task + size);
    if (task == NULL)
        station_out_of_memory(station);
    else
        *task = (struct task){.kind = kind, .station = station, .own = own, .size = size};
    return task;
}

void tasks_append(struct tasks *tasks, struct task *task)
{
    task->next = NULL;
    *(tasks->first != NULL ? &tasks->last->next : &tasks->first) = task;
    tasks->last = task;
    tasks->bytes += sizeof *task + task->size;
}

struct task *tasks_take(struct tasks *tasks)
{
    struct task *task = tasks->first;
    if (task != NULL) {
        tasks->first = task->next;
        tasks->bytes -= sizeof *task + task->size;
    }
    return task;
}

static void finish(struct task *task)
{
    if (task->kind->end != NULL)
        task->kind->end(task);
    heap_free(task->station->heap, task);
}

static void run(struct task *task)
{
    struct lockstep_station *station = task->station;
    if (task->kind->begin != NULL && !task->kind->begin(task)) {
        heap_free(station->heap, task);
    } else if (task->slow != SLOW_NONE && station->door.slow_call != NULL) {
        station->backlog.slow = task;
        station->door.slow_call(station->door.context, task->slow);
    } else {
        if (task->kind->call != NULL)
            task->kind->call(task);
        finish(task);
    }
}

void station_slow_call_run(struct lockstep_station *station)
{
    station->backlog.slow->kind->call(station->backlog.slow);
}

void station_slow_call_end(struct lockstep_station *station)
{
    struct task *task = station->backlog.slow;
    station->backlog.slow = NULL;
    station->turn_due = true;
    finish(task);
}

void backlog_run_now(struct task *task)
{
    run(task);
}

void backlog_add(struct task *task)
{
    struct backlog *backlog = &task->station->backlog;
    if (task->slow == SLOW_NONE && backlog_is_empty(backlog)) {
        run(task);
        return;
    }
    tasks_append(&backlog->waiting, task);
    if (backlog->slow != NULL)
        backlog->away_bytes += sizeof *task + task->size;
    else
        backlog->owed++;
}

/* A turn runs more tasks than it has added, so the backlog shrinks, and a slow program slows the senders down as it
 * does without one. It does not run all of them, so that the station keeps answering while the program catches up. */
void backlog_turn(struct lockstep_station *station)
{
    struct backlog *backlog = &station->backlog;
    size_t most = backlog->owed + CATCH_UP_TASKS;
    backlog->owed = 0;
    for (; most > 0 && backlog->slow == NULL && backlog->waiting.first != NULL && station->failure == NULL; most--) {
        struct task *task = tasks_take(&backlog->waiting);
        if (backlog->away_bytes > backlog->waiting.bytes)
            backlog->away_bytes = backlog->waiting.bytes;
        run(task);
    }
}
