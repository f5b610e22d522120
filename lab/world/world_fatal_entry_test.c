/* An entry that crashes every node, under each protocol, with and without threads. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>
#include <sys/mman.h>

#include "base/time.h"
#include "lab/world/world_fatal_entry.h"
#include "node/node_rules.h"
#include "protocol/registry.h"
#include "service/registry.h"

static const char *const protocols[] = {"raft", "paxos", "pbft"};
enum { PROTOCOLS = sizeof protocols / sizeof protocols[0], SEEDS = 4, KILLS = 4 };

static struct fatal_entry entry;

/* With seed 3, node 1 executes on threads, and dies there first. */
static struct world_result run(const char *protocol, uint64_t seed, uint32_t kills, const char *rule_off)
{
    entry = (struct fatal_entry){.index = 20 + 7 * seed, .on_thread = seed == 3, .kills = kills};
    struct world_options options = {.seed = seed,
                                    .protocol = protocol_find(protocol),
                                    .service = service_find("kv"),
                                    .client_count = 3,
                                    .time_ns = 20 * NS_PER_S,
                                    .rules_off = {rule_off},
                                    .fatal_entry = &entry};
    options.node_count = options.protocol->masks > MASKS_TIMING ? 4 : 3;
    size_t size = world_region_size(&options);
    void *region = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    assert_true(region != MAP_FAILED);
    struct world_result result;
    struct world *world;
    world_run(region, size, &options, &result, &world);
    munmap(region, size);
    if (!entry.chosen)
        fail_msg("%s, seed %llu: the entry was not reached: %s", protocol, (unsigned long long)seed, result.sentence);
    return result;
}

/* A run ends when the first node stops itself. */
static void a_node_that_has_crashed_twice_names_the_entry(void **state)
{
    (void)state;
    for (size_t i = 0; i < PROTOCOLS; i++) {
        for (uint64_t seed = 1; seed <= SEEDS; seed++) {
            struct world_result result = run(protocols[i], seed, 0, 0);
            char named[64];
            snprintf(named, sizeof named, "crashed twice in entry world:%llu (", (unsigned long long)entry.index);
            if (strcmp(result.property, "STOP") != 0 || strstr(result.sentence, named) == NULL)
                fail_msg("%s, seed %llu: %s %s", protocols[i], (unsigned long long)seed, result.property,
                         result.sentence);
        }
    }
}

static void without_the_rule_it_tries_for_ever(void **state)
{
    (void)state;
    for (size_t i = 0; i < PROTOCOLS; i++)
        assert_string_equal(run(protocols[i], 1, 0, SAFEGUARD_LAST_RESORT).property, "LAST-RESORT");
}

static void kills_in_one_entry_are_no_crashes(void **state)
{
    (void)state;
    for (size_t i = 0; i < PROTOCOLS; i++) {
        assert_string_equal(run(protocols[i], 1, KILLS, 0).sentence, "");
        uint32_t deaths_most = 0;
        for (size_t place = 0; place < FATAL_ENTRY_NODES_MAX; place++)
            deaths_most = entry.nodes[place].deaths > deaths_most ? entry.nodes[place].deaths : deaths_most;
        assert_int_equal(deaths_most, KILLS);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_that_has_crashed_twice_names_the_entry),
        cmocka_unit_test(without_the_rule_it_tries_for_ever),
        cmocka_unit_test(kills_in_one_entry_are_no_crashes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
