/* Where the loop's time goes (stopwatch.h). */
#include "host/real/stopwatch.h"

#include "access/figure_writer.h"
#include "base/hash.h"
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
    static const struct figure steps[WAY_STEPS] = {FIGURE_ENTRY(.way.poll),   FIGURE_ENTRY(.way.receive),
                                                   FIGURE_ENTRY(.way.turn),   FIGURE_ENTRY(.way.send),
                                                   FIGURE_ENTRY(.way.answer), FIGURE_ENTRY(.way.write)};
    figure_put(out, .way.passes, watch->passes);
    figure_put(out, .way.cpu_us, clock_processor_ns(CLOCK_PROCESS_CPUTIME_ID) / NS_PER_US);
    for (int step = 0; step < WAY_STEPS; step++)
        FIGURES_UNDER (out, steps[step]) {
            figure_put(out, .way_step->took_us, watch->took_ns[step] / NS_PER_US);
            figure_put(out, .way_step->cpu_us, watch->cpu_ns[step] / NS_PER_US);
        }
}
