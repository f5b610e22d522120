/* Runs in which the nodes scrub (world_scrub.h). */
#include "lab/world/world_scrub.h"

#include <string.h>

#include "base/time.h"
#include "lab/world/world_state.h"
#include "node/node_scrub.h"
#include "service/kv/kv.h"

enum { STRIKE_MS_MAX = 8000, RATE_BYTES = 8 << 20 };

void scrub_equip(struct process *process)
{
    const struct world_options *options = &process->world->options;
    struct random dice = world_dice(options->seed, KEY_TUNING, 9, 0);
    if (options->scrub == SCRUB_NEVER || process_is_gateway(process))
        return;
    process->options.scrub_interval_ns = options->calm ? NS_PER_S : random_between(&dice, 100, 1500) * NS_PER_MS;
    /* In small slices, a pass over that workload's megabytes would not reach a flipped bit before the run ends. */
    bool hurries = options->calm || (options->scrub == SCRUB_ROT && options->workload == WORKLOAD_ALL);
    process->options.scrub_slice_bytes = hurries ? 0 : UINT32_C(128) << random_below(&dice, 7);
    process->options.scrub_rate_bytes = RATE_BYTES;
}

static bool has_keyspace(const struct process *process)
{
    return process->up && process->spec.service == &kv_service;
}

static bool is_spoiled(const struct process *process)
{
    return has_keyspace(process) && kv_is_spoiled(node_service(process->node, WORLD_GROUP));
}

/* State transfer may have given the rot to so many members that they are no minority any more. */
static bool has_spread(const struct world *world)
{
    return place_set_count(world->scrubbing.spoiled) > 1;
}

bool scrub_excuses(const struct process *process, bool at_end)
{
    return is_spoiled(process) && (!at_end || has_spread(process->world));
}

/* ---- faults ---- */

bool scrub_spoil(struct process *process, struct span key, uint64_t draw)
{
    if (!has_keyspace(process) || !kv_spoil(node_service(process->node, WORLD_GROUP), key, draw))
        return false;
    trace_mark(process->world, process, WORLD_MARK_FAULT, "a bit of its data flips in memory");
    process->world->scrubbing.spoiled |= place_set_of(process->place);
    process->scrub.spoiled = true;
    whole_lost(process);
    return true;
}

void scrub_files_hurt(struct process *process)
{
    process->scrub.rotten = true;
    process->scrub.cured_pass = 2 + (process->up ? node_scrub_status(process->node).counters.passes : 0);
    if (process->world->options.scrub != SCRUB_ROT)
        return;
    process->amnesiac = true; /* it may restart before the repair */
    process->world->acts.forgot |= place_set_of(process->place);
    whole_lost(process);
}

static bool is_any_spoiled(const struct world *world)
{
    for (uint32_t i = 0; i < world->member_count; i++)
        if (world->processes[i].scrub.spoiled)
            return true;
    return false;
}

/* As a lost disk is drawn: those that remember stay a majority. */
static void strike(struct world *world)
{
    static const enum plan_kind kinds[] = {PLAN_MEMORY_ROT, PLAN_MEMORY_ROT, PLAN_DISK_ROT, PLAN_DISK_LATENT};
    struct random dice = world_dice(world->options.seed, KEY_TUNING, 10, ++world->scrubbing.strikes);
    struct process *victim = &world->processes[random_below(&dice, world->member_count)];
    enum plan_kind kind = kinds[random_below(&dice, sizeof kinds / sizeof kinds[0])];
    world->scrubbing.strike_ns = world->now_ns + random_between(&dice, 1, STRIKE_MS_MAX) * NS_PER_MS;
    if (!victim->up || !victim->whole || !whole_without(victim) || !faults_may_strike(world, victim->place) ||
        is_any_spoiled(world))
        return;
    int64_t amount = kind == PLAN_MEMORY_ROT ? 0 : random_between(&dice, 1, 4);
    world_do(
        world,
        &(struct plan_item){
            .kind = kind, .at_ns = world->now_ns, .node = victim->id, .amount = amount, .draw = random_u64(&dice)});
}

/* ---- judging ---- */

static bool may_differ(const struct world *world)
{
    for (uint32_t i = 0; i < world->member_count; i++)
        if (world->processes[i].turned)
            return true;
    return world->scrubbing.spoiled != 0;
}

static void judge_report(struct process *process, const struct scrub_report *report)
{
    struct world *world = process->world;
    trace_mark(world, process, WORLD_MARK_NOTE, "scrubbing: %s", report->text);
    if (process->turned || report->news == SCRUB_REPAIRED || report->news == SCRUB_REFILLED)
        return;
    if (report->news == SCRUB_DAMAGED ? !process->scrub.rotten && !world_disk_is_ill(&process->disk)
                                      : !may_differ(world))
        world_fail(world, "SCRUB", "node %u raised a false alarm: %s", process->id, report->text);
}

/* Writes that were lost, or landed elsewhere, may have left a file whole and old. */
static void cure(struct process *process)
{
    struct world_disk_medium *medium = &process->disk.medium;
    const struct scrub_status status = node_scrub_status(process->node);
    if (status.counters.passes < process->scrub.cured_pass || status.unrepaired > 0)
        return;
    process->scrub.rotten = false;
    medium->ill = medium->ill && medium->lied + medium->lost + medium->misdirected > 0;
}

void scrub_turned(struct process *process)
{
    struct world *world = process->world;
    struct scrub_watch *watch = &process->scrub;
    if (world->options.scrub == SCRUB_NEVER || process->twin_of != NULL)
        return;
    if (watch->life != process->life)
        *watch = (struct scrub_watch){.rotten = watch->rotten, .life = process->life, .cured_pass = 1};
    watch->spoiled = is_spoiled(process);
    world->scrubbing.spoiled |= watch->spoiled ? place_set_of(process->place) : 0;
    while (watch->reports < node_scrub_reports(process->node)) {
        const struct scrub_report *report = node_scrub_report(process->node, ++watch->reports);
        if (report != NULL)
            judge_report(process, report);
    }
    if (watch->rotten)
        cure(process);
    if (world->options.scrub == SCRUB_ROT && world->options.plan == NULL && !world->healed &&
        world->scrubbing.strike_ns <= world->now_ns)
        strike(world);
}

bool scrub_stopped(struct process *process)
{
    struct world *world = process->world;
    if (!node_scrub_has_stopped(process->node) || (!is_spoiled(process) && !has_spread(world)))
        return false;
    contract_amnesia(world, process);
    whole_lost(process);
    process->amnesiac = true;
    process->scrub.spoiled = false;
    world->acts.forgot |= place_set_of(process->place);
    return true;
}

void scrub_end(struct world *world)
{
    for (uint32_t i = 0; i < world->member_count && world->options.scrub != SCRUB_NEVER; i++) {
        const struct process *process = &world->processes[i];
        if (process->up && !process_is_shunned(process) && node_scrub_status(process->node).unrepaired > 0)
            world_fail(world, "SCRUB", "node %u has not repaired a file, long after everything healed", process->id);
    }
}
