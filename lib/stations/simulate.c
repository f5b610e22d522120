/* lockstep_group_simulate: a campaign over seeds, and the shrinking of the first run that fails.
 *
 * Shrinking leaves out halves of the plan, then quarters, down to single items, for as long as the run fails in the
 * same way: Zeller and Hildebrandt, "Simplifying and isolating failure-inducing input" (TSE 2002). */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "base/address_space.h"
#include "lib/group/later_options.h"
#include "lib/stations/run.h"
#include "protocol/detect/detector.h"

/* The fields up to `print` are in every version of the structure. */
#define SIMULATION_SIZE_MIN (offsetof(struct lockstep_simulation, print) + sizeof(void (*)(void)))

enum { SHRINKING_RUNS_MAX = 1000, AREA_SIZE_MAX = 16 << 20, REPLAY_SIZE = 512 };

struct campaign {
    struct stations_setting setting;
    struct stations_plan plan, trial;
    struct story story;
};

static void print_out(void *context, const char *line)
{
    (void)context;
    puts(line);
}

__attribute__((format(printf, 2, 3))) static void say(const struct lockstep_simulation *simulation, const char *format,
                                                      ...)
{
    char line[2 * REPLAY_SIZE];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    simulation->print(simulation->context, line);
}

static bool fails(struct campaign *campaign, const struct stations_plan *plan, bool told)
{
    story_begin(&campaign->story, told);
    stations_run(&campaign->setting, plan, &campaign->story);
    return story_failed(&campaign->story);
}

/* Leaves out the next `width` items from `*at` on, and moves that behind them. False: there were none. */
static bool omit_next(struct stations_plan *plan, uint32_t *at, uint32_t width)
{
    uint32_t omitted = 0;
    for (; *at < plan->count && omitted < width; (*at)++) {
        omitted += !plan->items[*at].omitted;
        plan->items[*at].omitted = true;
    }
    return omitted > 0;
}

static void copy_plan(struct stations_plan *to, const struct stations_plan *from)
{
    memcpy(to, from, offsetof(struct stations_plan, items) + from->count * sizeof *from->items);
}

static void shrink(struct campaign *campaign)
{
    char kind[STORY_KIND_SIZE];
    memcpy(kind, campaign->story.kind, sizeof kind);
    uint32_t runs = 0;
    for (uint32_t width = campaign->plan.count / 2; width > 0;) {
        bool shrunk = false;
        for (uint32_t at = 0; runs < SHRINKING_RUNS_MAX; runs++) {
            copy_plan(&campaign->trial, &campaign->plan);
            if (!omit_next(&campaign->trial, &at, width))
                break;
            if (fails(campaign, &campaign->trial, false) && strcmp(campaign->story.kind, kind) == 0) {
                copy_plan(&campaign->plan, &campaign->trial);
                shrunk = true;
            }
        }
        width = width == 1 && shrunk ? 1 : width / 2;
    }
}

/* Does the plan once more, aloud. */
static int report(struct campaign *campaign)
{
    const struct lockstep_simulation *simulation = &campaign->setting.simulation;
    const struct story *story = &campaign->story;
    bool failed = fails(campaign, &campaign->plan, true);
    if (strcmp(story->kind, STATIONS_REFUSED) == 0) {
        say(simulation, "lockstep_group_simulate: %s", story->failure);
        return LOCKSTEP_ERROR_INVALID;
    }
    char replay[REPLAY_SIZE];
    stations_plan_write(&campaign->plan, replay, sizeof replay);
    story_print(story, simulation->print, simulation->context);
    say(simulation, "seed %llu %s%s", (unsigned long long)campaign->plan.seed, failed ? "fails: " : "passes",
        story->failure);
    if (failed)
        say(simulation, "replay it with LOCKSTEP_REPLAY=%s", replay);
    return failed ? LOCKSTEP_FOUND : LOCKSTEP_OK;
}

static int search(struct campaign *campaign)
{
    const struct lockstep_simulation *simulation = &campaign->setting.simulation;
    for (uint32_t i = 0; i < simulation->seeds; i++) {
        stations_plan_draw(&campaign->plan, simulation, simulation->first_seed + i);
        if (!fails(campaign, &campaign->plan, false))
            continue;
        char first[STORY_TEXT_SIZE];
        memcpy(first, campaign->story.failure, sizeof first);
        shrink(campaign);
        int result = report(campaign);
        if (result == LOCKSTEP_OK)
            say(simulation, "but it failed before, so the program depends on more than it is given: %s", first);
        return result == LOCKSTEP_OK ? LOCKSTEP_FOUND : result;
    }
    say(simulation, "%u seeds pass", simulation->seeds);
    return LOCKSTEP_OK;
}

static int replay_one(struct campaign *campaign)
{
    const struct lockstep_simulation *simulation = &campaign->setting.simulation;
    if (stations_plan_read(&campaign->plan, simulation, simulation->replay))
        return report(campaign);
    say(simulation,
        "lockstep_group_simulate: \"%.80s\" is no run of this simulation; give a seed, or what a report names",
        simulation->replay);
    return LOCKSTEP_ERROR_INVALID;
}

static struct lockstep_simulation with_defaults(const struct lockstep_simulation *given)
{
    struct lockstep_simulation simulation = {0};
    if (given != NULL && given->size >= SIMULATION_SIZE_MIN)
        memcpy(&simulation, given, given->size < sizeof simulation ? given->size : sizeof simulation);
    simulation.processes = simulation.processes != 0 ? simulation.processes : 3;
    simulation.first_seed = simulation.first_seed != 0 ? simulation.first_seed : 1;
    simulation.seeds = simulation.seeds != 0 ? simulation.seeds : 200;
    simulation.acts = simulation.acts != 0 ? simulation.acts : 60;
    simulation.datagram_bytes_max = simulation.datagram_bytes_max != 0 ? simulation.datagram_bytes_max : 1400;
    simulation.replay = simulation.replay != NULL ? simulation.replay : getenv("LOCKSTEP_REPLAY");
    simulation.print = simulation.print != NULL ? simulation.print : print_out;
    return simulation;
}

static const char *objection(const struct lockstep_simulation *simulation)
{
    if (simulation->start == NULL)
        return "set size to that of struct lockstep_simulation, and start to a function";
    if (simulation->processes > LOCKSTEP_STATIONS_MAX)
        return "processes must be at most 32 (LOCKSTEP_STATIONS_MAX)";
    if (simulation->founders > simulation->processes)
        return "founders must be at most processes";
    if (simulation->first_seed > INT64_MAX / 2)
        return "first_seed must be below 2^62";
    if (simulation->acts > STATIONS_ACTS_MAX)
        return "acts must be at most 10000; take more seeds instead";
    if (simulation->memory_size > AREA_SIZE_MAX || simulation->disk_size > AREA_SIZE_MAX ||
        simulation->shared_size > AREA_SIZE_MAX)
        return "memory_size, disk_size and shared_size must be at most 16 MiB; keep pointers to the rest";
    if (simulation->detector != NULL && detector_find(simulation->detector) == NULL)
        return "there is no detector of that name";
    return NULL;
}

static const size_t REGION_SIZE_MIN = (size_t)16 << 20;

int stations_simulate(const struct lockstep_simulation *given, const char *const *rules_off)
{
    struct lockstep_simulation simulation = with_defaults(given);
    bool later = given != NULL && later_options_are_set(given, sizeof *given);
    const char *why = later ? LATER_OPTIONS_ADVICE : objection(&simulation);
    if (why != NULL) {
        say(&simulation, "lockstep_group_simulate: %s", why);
        return LOCKSTEP_ERROR_INVALID;
    }
    /* Not from heap_create_system, whose huge pages would be cleared for each of the small heaps. */
    size_t regions = simulation.processes + 1;
    size_t region_size = address_space_share(regions * STATIONS_REGION_SIZE_MAX, 75) / regions & ~(size_t)4095;
    region_size = region_size > REGION_SIZE_MIN ? region_size : REGION_SIZE_MIN;
    size_t regions_size = regions * region_size;
    size_t size = regions_size + sizeof(struct campaign);
    uint8_t *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (memory == MAP_FAILED) {
        say(&simulation, "lockstep_group_simulate: the system refuses %zu MiB of address space; raise ulimit -v",
            size >> 20);
        return LOCKSTEP_ERROR_MEMORY;
    }
    struct campaign *campaign = (void *)(memory + regions_size);
    campaign->setting = (struct stations_setting){simulation, rules_off, memory, region_size};
    int result = simulation.replay != NULL ? replay_one(campaign) : search(campaign);
    munmap(memory, size);
    return result;
}

int lockstep_group_simulate(const struct lockstep_simulation *simulation)
{
    return stations_simulate(simulation, 0);
}
