/* A runner hosts one core of a protocol. It creates the core, steps it, and keeps the timers that the core arms.
 *
 * What the other effects mean (SEND, STORE, DELIVER, VIEW and so on) is up to the runner's owner: a member of a node, a
 * companion, a station, the light host, or the driver of unit tests. For each event the owner calls runner_stamp(),
 * runner_step() and runner_dispatch(). They are separate because a node steps several members before it interprets the
 * effects of any, and inline because every request passes through them.
 *
 * Like a core, a runner makes no system call and reads no clock. */
#ifndef LOCKSTEP_CONTRACT_RUNNER_H
#define LOCKSTEP_CONTRACT_RUNNER_H

#include "contract/protocol.h"

/* Of timers with equal deadlines, the one nearest to the front of the list fires first. This says how the list is kept.
 * Any choice is correct, but changing an owner's choice changes what its simulations do for a given seed. */
enum timer_order {
    TIMERS_KEEP_PLACE, /* a timer that is armed again keeps its place; the last one fills the gap of a removed one */
    TIMERS_MOVE_LAST,  /* a timer that is armed again is removed in that way, and appended */
    TIMERS_BY_ARMING,  /* the list is in the order in which the timers were last armed */
};

/* The owner sets `order`, and either `heap`, or `list` and `capacity`. The rest starts as zero. */
struct runner_timers {
    enum timer_order order;
    struct heap *heap; /* on which the list grows; NULL: the list is an array of the owner's */
    struct effect_arm *list;
    uint32_t count, capacity;
    int64_t earliest_ns; /* valid while count > 0 */
};

struct runner {
    const struct protocol *protocol;
    void *core;             /* NULL: there is none now */
    struct effects effects; /* of the last step */
    struct runner_timers timers;
    bool again; /* a TURN is wanted. EFFECT_AGAIN sets it, and the owner clears it */
};

/* ---- the core ---- */

/* Allocates room for the effects of one step. False if the heap is full; runner_free_effects() is due either way. An
 * owner may instead fill in `effects` itself, for example to share one buffer among runners that it steps in turn. */
bool runner_allocate_effects(struct runner *runner, const struct group_spec *spec, struct heap *heap);
void runner_free_effects(struct runner *runner, struct heap *heap);

/* Creates a core, in place of any earlier one, on an empty heap of at least protocol.heap_size() bytes. The
 * specification is borrowed for the core's life. */
void runner_create(struct runner *runner, const struct group_spec *spec, struct heap *core_heap, uint64_t seed);

/* Forgets the core and its timers. The core's heap is the owner's to free. */
void runner_stop(struct runner *runner);

/* ---- timers ---- */

/* Arms, moves or disarms a timer. False if the list has no room for it. */
bool runner_arm(struct runner *runner, const struct effect_arm *arm);

/* The place of that timer in the list; timers.count if it is not armed. */
uint32_t runner_timer_place(const struct runner *runner, uint8_t slot, uint16_t name, uint64_t key);

/* The earliest deadline; INT64_MAX if no timer is armed. */
static inline int64_t runner_next_ns(const struct runner *runner)
{
    return runner->timers.count > 0 ? runner->timers.earliest_ns : INT64_MAX;
}

/* Removes the timer at that place, and returns its TIMEOUT for the owner to step. */
struct event runner_take_timer(struct runner *runner, uint32_t place);

/* The same for the timer with the earliest deadline. At least one must be armed. */
struct event runner_take_earliest(struct runner *runner);

/* Gives that timer another deadline instead of firing it. */
void runner_move_earliest(struct runner *runner, int64_t at_ns);

/* Moves deadlines that have passed to `now_ns`, for a core that was deliberately not stepped for a while. */
void runner_postpone_overdue(struct runner *runner, int64_t now_ns);

/* ---- a step ---- */

/* Fills in the fields that all kinds of event have (event.h). No owner knows the error of its wall clock. */
static inline void runner_stamp(struct event *event, int64_t now_ns, int64_t wall_ns, int64_t late_ns, uint32_t level)
{
    event->now_ns = now_ns;
    event->wall_ns = wall_ns;
    event->wall_error_ns = INT64_MAX;
    event->late_ns = late_ns;
    event->level = level;
}

/* Steps the core, which writes `effects`. Its first STORE gets `next_position`, and it may write what `level` allows.
 */
static inline void runner_step(struct runner *runner, const struct event *event, uint64_t next_position, uint32_t level)
{
    runner->effects.count = 0;
    runner->effects.scratch_used = 0;
    runner->effects.next_position = next_position;
    runner->effects.level = level;
    runner->protocol->step(runner->core, event, &runner->effects);
}

/* Passes the effects of the last step to `interpret` in the order written, until that returns false. The owner sees ARM
 * and AGAIN too, so that it can trace them, but the runner carries them out. False if a timer found no room. */
static inline bool runner_dispatch(struct runner *runner, bool (*interpret)(void *owner, const struct effect *effect),
                                   void *owner)
{
    for (uint32_t i = 0; i < runner->effects.count; i++) {
        const struct effect *effect = &runner->effects.list[i];
        const enum effect_kind kind = effect->kind;
        if (!interpret(owner, effect))
            break;
        if (kind == EFFECT_AGAIN)
            runner->again = true;
        else if (kind == EFFECT_ARM && !runner_arm(runner, &effect->arm))
            return false;
    }
    return true;
}

#endif
