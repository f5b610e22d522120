/* A node's directory is copied while it runs, and put back later. The node has not restarted in between, so the others
 * cannot tell: only the inodes do (node/identity/node_copied.c). It counts as the one disk that a run may lose.
 *
 *     CONFIRMED  once all has healed, no node takes its directory for an old copy any more
 *
 * That nothing acknowledged is lost is checked as in every run. */
#include "base/error.h"
#include "lab/mix/feature.h"
#include "lab/world/world_faults.h"
#include "storage/identity.h"

enum { COPY_MS = 300, PUT_BACK_MS = 700, OUTAGE_MS_MAX = 500 };

static struct {
    struct process *process; /* whose directory was copied, or NULL */
    uint64_t life;
    struct world_disk copy;
    bool is_put_back;
} run;

static void configure(struct mix *mix)
{
    (void)mix;
    memset(&run, 0, sizeof run);
}

static void start(struct mix *mix)
{
    for (uint32_t place = 0; place < mix->world->node_count; place++)
        mix->world->processes[place].options.inodes.locks[0] = 1;
}

static void take_copy(struct world *world)
{
    struct process *process = &world->processes[draw(world->node_count)];
    if (!process->up || !process->whole)
        return;
    run.process = process;
    run.life = process->life;
    world_disk_init(&run.copy, world->heap, 0, process->disk.capacity_bytes, NULL, NULL);
    world_disk_copy(&run.copy, &process->disk);
}

static void drop_copy(void)
{
    world_disk_free(&run.copy);
    run.process = NULL;
}

static void put_back(struct world *world, struct process *process)
{
    if (!process->whole || !whole_without(process) || !faults_may_strike(world, process->place))
        return;
    process_crash(process, (1 + draw(OUTAGE_MS_MAX)) * NS_PER_MS, random_u64(&sites.random));
    world_disk_wipe(&process->disk);
    world_disk_copy(&process->disk, &run.copy);
    process->options.inodes.locks[0]++;
    scrub_files_hurt(process);
    whole_lost(process);
    world->acts.forgot |= place_set_of(process->place);
    trace_mark(world, process, WORLD_MARK_FAULT, "gets a copy of its directory from earlier in its last start");
    run.is_put_back = true;
}

static void act(struct mix *mix)
{
    struct world *world = mix->world;
    bool may_lose = !world->healed && world->acts.forgot == 0 && !mix->options.mirrored;
    if (run.process != NULL && (!may_lose || !run.process->up || run.process->life != run.life))
        drop_copy();
    if (run.process == NULL && may_lose && mix_is_due(COPY_MS))
        take_copy(world);
    else if (run.process != NULL && mix_is_due(PUT_BACK_MS))
        put_back(world, run.process);
}

static bool has_occurred(const struct mix *mix)
{
    (void)mix;
    return run.is_put_back;
}

static bool is_marked(const struct process *process)
{
    struct identity identity;
    return process->options.inodes.locks[0] > 1 &&
           identity_read(process->options.disk, process->heap, &identity) == OK && identity.copied;
}

static bool has_converged(struct mix *mix)
{
    return !mix_any_node(mix, is_marked) || UNSETTLED("CONFIRMED a node still takes its directory for an old copy");
}

const struct feature snapshots_feature = {.name = "snapshots",
                                          .evidence = "a directory was put back from a copy of the same start",
                                          .percent = 20,
                                          .configure = configure,
                                          .start = start,
                                          .act = act,
                                          .has_occurred = has_occurred,
                                          .has_converged = has_converged};
