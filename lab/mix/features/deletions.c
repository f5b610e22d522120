/* A clean-up job deletes old segments of the log under a running node, mostly under the leader while a follower is
 * away. Their records can no longer be read either, as when a real host has closed the files.
 *
 *     DELETED  the node lets go of those files. Its disk then counts as sound again, so its next start must miss nothing
 *
 * The world bounds the loss of disks for its first group alone, so this happens only while no other disk is hurt. */
#include "lab/world/world_disk_file.h"
#include "lab/mix/feature.h"
#include "node/node_scrub.h"
#include "storage/wal.h"

enum { BEGINS_MS = 300, LOOK_MS = 1000, AWAY_MS = 2000, DELETED_MAX = 16, CHECKPOINT_LOG_BYTES = 128 << 10 };
enum { YOUNG_SEGMENTS = 3 }; /* are in memory too */

static struct {
    struct process *victim; /* NULL: nothing has been deleted */
    uint64_t life;
    uint32_t handles[DELETED_MAX], count; /* of the files that it has yet to let go of */
    int64_t delete_ns;                    /* 0: not chosen yet */
    bool has_recovered;
} run;

static void configure(struct mix *mix)
{
    (void)mix;
    memset(&run, 0, sizeof run);
}

/* With more frequent checkpoints, a follower that returns would seldom be sent old records. */
static void start(struct mix *mix)
{
    mix->world->tuning.checkpoint_log_bytes = CHECKPOINT_LOG_BYTES;
    for (uint32_t place = 0; place < mix->world->node_count; place++)
        mix->world->processes[place].spec.tuning.checkpoint_log_bytes = CHECKPOINT_LOG_BYTES;
}

static bool is_any_disk_hurt(const struct world *world)
{
    for (uint32_t place = 0; place < world->node_count; place++)
        if (world_disk_is_ill(&world->processes[place].disk))
            return true;
    return world->acts.forgot != 0;
}

static void send_follower_away(struct world *world)
{
    uint32_t place = draw(MIX_FOUNDERS);
    if (!world->processes[place].up || place == faults_orderer(world) || !faults_may_strike(world, place))
        return;
    process_crash(&world->processes[place], AWAY_MS * NS_PER_MS, random_u64(&sites.random));
    run.delete_ns = world->now_ns + (AWAY_MS - 2 * MIX_MOMENT_MS) * NS_PER_MS;
}

/* Names ascend with time. */
static struct world_file *segment_at(const struct world_disk *disk, uint32_t place)
{
    for (struct world_file *file = disk->files; file != NULL; file = file->next)
        if (strncmp(file->name, "log-", 4) == 0 && file->open_count > 0 && place-- == 0)
            return file;
    return NULL;
}

static void delete_file(struct world_disk *disk, struct world_file *file)
{
    for (uint64_t at = 0; at < file->seen.size; at += DISK_ALIGNMENT)
        (void)world_disk_flip(disk, file->name, at + HEADER_SIZE, 0);
    run.handles[run.count++] = file->handle;
    world_disk_remove(disk, file);
}

static void delete_segments(struct world *world)
{
    uint32_t place = draw(4) > 0 ? faults_orderer(world) : draw(world->node_count);
    struct process *process = &world->processes[place < world->node_count ? place : 0];
    if (!process->up || !process->whole || !whole_without(process))
        return;
    uint64_t segments = node_wal_counters(process->node)->segments;
    uint32_t old = segments > YOUNG_SEGMENTS ? (uint32_t)segments - YOUNG_SEGMENTS : 0;
    if (old == 0)
        return;
    uint32_t first = draw(2) == 0 ? 0 : draw(old);
    for (uint32_t i = first; i < old && run.count < DELETED_MAX; i++)
        delete_file(&process->disk, segment_at(&process->disk, first));
    trace_mark(world, process, WORLD_MARK_FAULT, "%u segments of its log are deleted", run.count);
    run.victim = process;
    run.life = process->life;
    scrub_files_hurt(process);
    whole_lost(process);
    process->disk.medium.ill = process->amnesiac = true; /* it may restart before the repair */
    world->acts.forgot |= place_set_of(process->place);
}

static bool is_repairing(void)
{
    return run.count > 0 && run.victim->up && run.victim->life == run.life;
}

/* Does what a real host does once a second. */
static void watch_repair(struct world *world)
{
    struct process *process = run.victim;
    if (mix_is_due(LOOK_MS)) {
        node_scrub_find_missing(process->node);
        process_wake(process, world->now_ns);
    }
    while (run.count > 0 && world_disk_find_open(&process->disk, run.handles[run.count - 1]) == NULL)
        run.count--;
    if (run.count > 0)
        return;
    process->disk.medium.ill = false;
    run.has_recovered = node_scrub_status(process->node).counters.damaged_files > 0;
}

static void act(struct mix *mix)
{
    struct world *world = mix->world;
    if (is_repairing())
        watch_repair(world);
    if (run.victim != NULL || world->healed || world->options.mirrored || is_any_disk_hurt(world))
        return;
    if (run.delete_ns == 0 && mix_is_due(BEGINS_MS))
        send_follower_away(world);
    else if (run.delete_ns != 0 && run.delete_ns <= world->now_ns)
        delete_segments(world);
}

static bool has_occurred(const struct mix *mix)
{
    (void)mix;
    return run.has_recovered;
}

static bool has_settled(struct mix *mix)
{
    (void)mix;
    return !is_repairing() || UNSETTLED("DELETED node %u still depends on a segment that was deleted", run.victim->id);
}

const struct feature deletions_feature = {.name = "deletions",
                                          .evidence = "a running node replaced a deleted segment",
                                          .percent = 20,
                                          .configure = configure,
                                          .start = start,
                                          .act = act,
                                          .has_occurred = has_occurred,
                                          .has_settled = has_settled};
