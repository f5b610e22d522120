/* For tests that are clients themselves, at sites (sites/sites.h): their runs, their seeds and their reports. */
#ifndef LOCKSTEP_HOST_WORLD_WORLD_SITES_TESTING_H
#define LOCKSTEP_HOST_WORLD_WORLD_SITES_TESTING_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include <sys/mman.h>

#include "front/resp/handover/handover.h"
#include "front/resp/core/resp_writer.h"
#include "lab/world/sites/sites.h"
#include "node/node_members.h"
#include "protocol/registry.h"
#include "service/registry.h"

#ifndef SITES_MAX /* the most nodes of a world */
#define SITES_MAX 5
#endif

static uint64_t first_seed = 1, last_seed = 4;

/* Under all faults that the seed's protocol masks. */
static inline struct world_options sites_stormy(uint64_t seed)
{
    static const char *const protocols[] = {"raft", "raft", "paxos", "pbft"};
    const struct protocol *protocol = protocol_find(protocols[seed % 4]);
    return (struct world_options){.seed = seed,
                                  .protocol = protocol,
                                  .time_ns = 20 * NS_PER_S,
                                  .faults = WORLD_ALL_FAULTS & world_faults_claimed(protocol)};
}

static inline struct world_options sites_calm(void)
{
    return (struct world_options){.seed = 1,
                                  .protocol = protocol_find("raft"),
                                  .time_ns = 8 * NS_PER_S,
                                  .heal_at_ns = PLAN_FOREVER,
                                  .calm = true};
}

static inline uint32_t sites_fewest(const struct protocol *protocol)
{
    return protocol->masks > MASKS_TIMING ? 4 : 3;
}

static inline struct world_result sites_run(struct world_options options, struct sites_plot plot)
{
    struct world_result result;
    struct world *world = NULL;
    options.service = options.service != NULL ? options.service : service_find("kv");
    options.node_count = options.node_count != 0 ? options.node_count : sites_fewest(options.protocol);
    if (plot.successions)
        options.founders = options.node_count++;
    options.client_count = plot.is_alone ? 0 : 2;
    sites_begin(&options, plot, &world);
    size_t size = world_region_size(&options);
    void *region = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    assert_true(region != MAP_FAILED);
    world_run(region, size, &options, &result, &world);
    munmap(region, size);
    return result;
}

/* `PROGRAM FIRST LAST` runs those seeds. */
static inline void sites_take_seeds(int argc, char **argv)
{
    if (argc == 3) {
        first_seed = strtoull(argv[1], NULL, 10);
        last_seed = strtoull(argv[2], NULL, 10);
    }
}

/* Prints a violation, and returns whether there is one. */
static inline bool sites_report(const char *program, unsigned long long seed, struct world_result result)
{
    if (result.violated)
        print_error("%s %s; again: %s %llu %llu\n", result.property, result.sentence, program, seed, seed);
    return result.violated;
}

static inline void sites_expect_sound(const char *program, unsigned long long seed, struct world_result result)
{
    assert_false(sites_report(program, seed, result));
}

#endif
