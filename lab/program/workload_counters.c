/* The workloads g-counter and pn-counter (program_run.h). Each final read must be the sum of the additions that were
 * acknowledged, and of some of those whose outcome is unknown. */
#include "base/panic.h"
#include "lab/program/program_run.h"

enum { DELTA_MAX = 5 };

static json_t *ask_read(struct run *)
{
    return json_pack("{s:s}", "type", "read");
}

static json_t *ask(struct run *run, uint32_t)
{
    int least = run->workload == &signed_counter_workload ? -DELTA_MAX : 0;
    if (run_draw(run, 2) == 0)
        return ask_read(run);
    return json_pack("{s:s,s:i}", "type", "add", "delta", least + (int)run_draw(run, (uint64_t)(DELTA_MAX - least)));
}

static const char *complete(struct run *run, uint32_t, json_t *request)
{
    json_int_t delta = json_integer_at(request, "delta"),
               least = run->workload == &signed_counter_workload ? -DELTA_MAX : 0;
    return delta >= least && delta <= DELTA_MAX ? NULL : least < 0 ? "a `delta` from -5 to 5" : "a `delta` from 0 to 5";
}

static const char *hear(struct run *, const struct operation *operation)
{
    bool lacks = json_has_type(operation->request, "read") &&
                 !json_is_integer(json_object_get(operation->reply, "value"));
    return lacks ? "an integer `value`" : NULL;
}

/* An addition of -3 that may have happened is one that has, and one of 3 that may have. */
static void judge(struct run *run)
{
    json_int_t least = 0;
    size_t width = 0;
    bool *is_possible = heap_alloc_zero(run->heap, DELTA_MAX * (size_t)run->operation_count + 1); /* above `least` */
    invariant(is_possible != NULL, "PROGRAM there is memory for the sums");
    is_possible[0] = true;
    FOR_OPERATIONS (each, run) {
        json_int_t delta = json_integer_at(each->request, "delta");
        size_t step = (size_t)(delta < 0 ? -delta : delta);
        least += each->outcome == OUTCOME_OK || (each->outcome == OUTCOME_UNKNOWN && delta < 0) ? delta : 0;
        if (each->outcome != OUTCOME_UNKNOWN)
            continue;
        for (size_t sum = width + 1; sum-- > 0;)
            is_possible[sum + step] |= is_possible[sum];
        width += step;
    }
    FOR_OPERATIONS (each, run) {
        json_int_t value = json_integer_at(each->reply, "value"), most = least + (json_int_t)width;
        if (!each->is_final || (value >= least && value <= most && is_possible[value - least]))
            continue;
        if (width == 0)
            run_blame(run, each, "The final read of n%u is %lld, but the additions make %lld.", each->node + 1, value,
                      least);
        else
            run_blame(run, each,
                      "The final read of n%u is %lld, which no choice of the additions makes. With those whose outcome "
                      "is unknown, the sums lie from %lld to %lld.",
                      each->node + 1, value, least, most);
    }
}

static const char requests[] = "[{'type':'add','delta':1},{'type':'read'}]";
const struct workload counter_workload = {requests,     complete,      .ask = ask, .ask_finally = ask_read,
                                          .hear = hear, .judge = judge};
const struct workload signed_counter_workload = {requests,     complete,      .ask = ask, .ask_finally = ask_read,
                                                 .hear = hear, .judge = judge};
