/* The broker under all faults, through its MQTT front: ordinary runs, and runs without one of its rules. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "base/time.h"
#include "lab/world/world.h"
#include "protocol/registry.h"
#include "service/broker/broker.h"
#include "service/broker/broker_rules.h"

enum { FAULTS_S = 10, SEEDS_MAX = 200 };

static struct world_options options_of(const char *protocol, uint64_t seed, const char *rule_off)
{
    return (struct world_options){.seed = seed,
                                  .protocol = protocol_find(protocol),
                                  .service = &broker_service,
                                  .node_count = strcmp(protocol, "pbft") == 0 ? 4 : 3,
                                  .client_count = 4,
                                  .time_ns = FAULTS_S * NS_PER_S,
                                  .heal_at_ns = FAULTS_S * NS_PER_S,
                                  .faults = WORLD_ALL_FAULTS,
                                  .rules_off = {rule_off}};
}

static struct world_result result_of(struct world_options options)
{
    struct world_result result;
    struct world *world;
    size_t size = world_region_size(&options);
    struct heap *heap = heap_create_system(size + (64 << 20));
    uintptr_t block = (uintptr_t)heap_alloc(heap, size + 4096);
    assert_true(block != 0);
    world_run((void *)((block + 4095) & ~(uintptr_t)4095), size, &options, &result, &world);
    heap_destroy_system(heap);
    return result;
}

static void no_message_is_lost_or_doubled(void **state)
{
    (void)state;
    struct world_options changing = options_of("raft", 5, NULL);
    changing.founders = changing.node_count;
    changing.node_count += 2;
    for (uint64_t seed = 1; seed <= 4; seed++)
        assert_string_equal(result_of(options_of("raft", seed, NULL)).sentence, "");
    assert_string_equal(result_of(options_of("paxos", 1, NULL)).sentence, "");
    assert_string_equal(result_of(options_of("pbft", 1, NULL)).sentence, "");
    assert_string_equal(result_of(changing).sentence, "");
}

static struct world_result first_violation(const char *rule)
{
    struct world_result result = {.violated = false};
    for (uint64_t seed = 1; seed <= SEEDS_MAX && !result.violated; seed++)
        result = result_of(options_of("raft", seed, rule));
    return result;
}

static void each_rule_is_missed(void **state)
{
    (void)state;
    assert_string_equal(first_violation(SAFEGUARD_BROKER_RECEIVED).property, "DUPLICATE");
    assert_string_equal(first_violation(SAFEGUARD_BROKER_RELEASED).property, "DUPLICATE");
    assert_string_equal(first_violation(SAFEGUARD_BROKER_AGAIN).property, "LOSS");
    assert_string_equal(first_violation(SAFEGUARD_BROKER_WILL).property, "WILL");
    assert_string_equal(first_violation(SAFEGUARD_BROKER_LATE).property, "TAKEOVER");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(no_message_is_lost_or_doubled),
                                       cmocka_unit_test(each_rule_is_missed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
