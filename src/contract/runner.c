/* Creating a core and keeping its timers (runner.h). A core arms few timers, so they are a plain list. */
#include "contract/runner.h"

#include <string.h>

#include "base/array.h"
#include "base/panic.h"

enum { SCRATCH_ALIGNMENT = 16 };

bool runner_allocate_effects(struct runner *runner, const struct group_spec *spec, struct heap *heap)
{
    struct effects *effects = &runner->effects;
    effects->capacity = spec->protocol->effects_max(spec);
    effects->list = heap_alloc(heap, effects->capacity * sizeof *effects->list);
    effects->scratch_size = spec->protocol->scratch_max(spec);
    effects->scratch = heap_alloc(heap, effects->scratch_size + SCRATCH_ALIGNMENT);
    return effects->list != NULL && effects->scratch != NULL;
}

void runner_free_effects(struct runner *runner, struct heap *heap)
{
    heap_free(heap, runner->effects.scratch);
    heap_free(heap, runner->effects.list);
    runner->effects = (struct effects){0};
}

void runner_create(struct runner *runner, const struct group_spec *spec, struct heap *core_heap, uint64_t seed)
{
    runner_stop(runner);
    runner->protocol = spec->protocol;
    runner->core = spec->protocol->create(core_heap, spec, seed);
    invariant(runner->core != NULL, "heap_size covers a new member");
}

void runner_stop(struct runner *runner)
{
    runner->core = NULL;
    runner->timers.count = 0;
    runner->again = false;
}

/* ---- timers ---- */

static void find_earliest(struct runner_timers *timers)
{
    int64_t earliest_ns = INT64_MAX;
    for (uint32_t i = 0; i < timers->count; i++)
        if (timers->list[i].at_ns < earliest_ns)
            earliest_ns = timers->list[i].at_ns;
    timers->earliest_ns = earliest_ns;
}

static void remove_timer(struct runner_timers *timers, uint32_t place)
{
    timers->count--;
    if (timers->order == TIMERS_BY_ARMING)
        memmove(&timers->list[place], &timers->list[place + 1], (timers->count - place) * sizeof *timers->list);
    else
        timers->list[place] = timers->list[timers->count];
}

static bool append_timer(struct runner_timers *timers, const struct effect_arm *arm)
{
    if (timers->heap == NULL && timers->count == timers->capacity)
        return false;
    return array_append(timers->heap, &timers->list, &timers->count, &timers->capacity, *arm);
}

uint32_t runner_timer_place(const struct runner *runner, uint8_t slot, uint16_t name, uint64_t key)
{
    const struct effect_arm *list = runner->timers.list;
    uint32_t i = 0;
    while (i < runner->timers.count && (list[i].name != name || list[i].key != key || list[i].slot != slot))
        i++;
    return i;
}

bool runner_arm(struct runner *runner, const struct effect_arm *arm)
{
    struct runner_timers *timers = &runner->timers;
    uint32_t place = runner_timer_place(runner, arm->slot, arm->name, arm->key);
    bool armed = place < timers->count, wanted = arm->at_ns != EFFECT_DISARM;
    if (armed && wanted && timers->order == TIMERS_KEEP_PLACE) {
        timers->list[place] = *arm;
    } else {
        if (armed)
            remove_timer(timers, place);
        if (wanted && !append_timer(timers, arm))
            return false;
    }
    find_earliest(timers);
    return true;
}

struct event runner_take_timer(struct runner *runner, uint32_t place)
{
    invariant(place < runner->timers.count, "only a timer that is armed fires");
    const struct effect_arm timer = runner->timers.list[place];
    remove_timer(&runner->timers, place);
    find_earliest(&runner->timers);
    return (struct event){.kind = EVENT_TIMEOUT, .timeout = {.slot = timer.slot, .name = timer.name, .key = timer.key}};
}

static uint32_t earliest_place(const struct runner_timers *timers)
{
    invariant(timers->count > 0, "a timer is armed");
    uint32_t place = 0;
    while (timers->list[place].at_ns != timers->earliest_ns)
        place++;
    return place;
}

struct event runner_take_earliest(struct runner *runner)
{
    return runner_take_timer(runner, earliest_place(&runner->timers));
}

void runner_move_earliest(struct runner *runner, int64_t at_ns)
{
    runner->timers.list[earliest_place(&runner->timers)].at_ns = at_ns;
    find_earliest(&runner->timers);
}

void runner_postpone_overdue(struct runner *runner, int64_t now_ns)
{
    struct runner_timers *timers = &runner->timers;
    for (uint32_t i = 0; i < timers->count; i++)
        if (timers->list[i].at_ns < now_ns)
            timers->list[i].at_ns = now_ns;
    find_earliest(timers);
}
