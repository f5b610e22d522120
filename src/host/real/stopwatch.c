/* Where the loop's time goes (stopwatch.h). */
#include "host/real/stopwatch.h"

#include <inttypes.h>

#include "base/hash.h"
#include "front/resp/core/front_text.h"
#include "host/real/clock.h"

void stopwatch_lap(struct stopwatch *watch, enum way_step step)
{
    int64_t now_ns = clock_monotone_ns();
    if (watch->lap_ns != 0)
        watch->took_ns[step] += now_ns - watch->lap_ns;
    watch->lap_ns = now_ns;
    if (!watch->sampled)
        return;
    int64_t cpu_ns = clock_processor_ns(CLOCK_THREAD_CPUTIME_ID);
    if (cpu_ns > watch->lap_cpu_ns) /* a program may run its node's loop now in one thread, now in another */
        watch->cpu_ns[step] += STOPWATCH_SAMPLED * (cpu_ns - watch->lap_cpu_ns);
    watch->lap_cpu_ns = cpu_ns;
}

void stopwatch_pass(struct stopwatch *watch)
{
    /* Not every sixteenth: passes of different kinds take turns. */
    watch->sampled = hash_mix(++watch->passes, 0) % STOPWATCH_SAMPLED == 0;
    if (watch->sampled)
        watch->lap_cpu_ns = clock_processor_ns(CLOCK_THREAD_CPUTIME_ID);
}

void stopwatch_print(const struct stopwatch *watch, struct buffer *out)
{
    static const char *const names[WAY_STEPS] = {"poll", "receive", "turn", "send", "answer", "write"};
    front_print(out, "\"passes\":%" PRIu64 ",\"cpu_us\":%" PRId64, watch->passes,
                clock_processor_ns(CLOCK_PROCESS_CPUTIME_ID) / NS_PER_US);
    for (int step = 0; step < WAY_STEPS; step++)
        front_print(out, ",\"%s\":{\"took_us\":%" PRId64 ",\"cpu_us\":%" PRId64 "}", names[step],
                    watch->took_ns[step] / NS_PER_US, watch->cpu_ns[step] / NS_PER_US);
}
