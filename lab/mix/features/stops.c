/* An operator shuts nodes down and starts them again. As on a real host, such a node first gives up the leadership of
 * its groups, and spends at most a second on that. */
#include "lab/mix/feature.h"

enum { BETWEEN_MS = 800, OUTAGE_MS_MAX = 300 };

static struct {
    struct process *process; /* that is stopping, or NULL */
    uint64_t life;
    int64_t stop_by_ns;
    bool steps_down, has_stepped_down;
} run;

static void configure(struct mix *mix)
{
    (void)mix;
    memset(&run, 0, sizeof run);
}

static void begin_stop(struct world *world)
{
    struct process *process = &world->processes[draw(world->node_count)];
    if (!process->up || world_faulty(world) != 0)
        return;
    run.process = process;
    run.life = process->life;
    run.stop_by_ns = world->now_ns + NS_PER_S;
    run.steps_down = false;
}

static void go_on_stopping(struct world *world, struct process *process)
{
    bool is_under_way = node_step_down(process->node);
    process_wake(process, world->now_ns);
    run.has_stepped_down |= run.steps_down && !is_under_way;
    run.steps_down = is_under_way;
    if (is_under_way && world->now_ns < run.stop_by_ns)
        return;
    int64_t outage_ns = (1 + draw(OUTAGE_MS_MAX)) * NS_PER_MS;
    if (faults_may_strike(world, process->place))
        process_crash(process, outage_ns, random_u64(&sites.random));
    run.process = NULL;
}

static void act(struct mix *mix)
{
    struct world *world = mix->world;
    if (run.process != NULL && (!run.process->up || run.process->life != run.life || world->healed))
        run.process = NULL;
    if (run.process != NULL)
        go_on_stopping(world, run.process);
    else if (!world->healed && mix_is_due(BETWEEN_MS))
        begin_stop(world);
}

static bool has_occurred(const struct mix *mix)
{
    (void)mix;
    return run.has_stepped_down;
}

const struct feature stops_feature = {.name = "stops",
                                      .evidence = "a leader stepped down before it stopped",
                                      .percent = 20,
                                      .configure = configure,
                                      .act = act,
                                      .has_occurred = has_occurred};
