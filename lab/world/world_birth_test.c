/* Clusters that begin by themselves: with all their members, whenever those come or stop, and once. */
#include "lab/world/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>
#include <sys/mman.h>

#include "base/heap_system.h"
#include "base/time.h"
#include "protocol/registry.h"
#include "service/registry.h"

enum { NODES = 3 };

static void *region;
static size_t region_size;
static struct heap *heap;
static struct plan plan, record;
static uint32_t kinds[NODES]; /* 1 << start kind, of every start seen */
static int64_t first_start_ns;

static void on_event(void *context, int64_t at_ns, uint32_t place, const struct group_spec *spec,
                     const struct event *event)
{
    (void)context;
    (void)spec;
    if (event->kind != EVENT_START)
        return;
    kinds[place] |= 1u << event->start.kind;
    if (first_start_ns == 0)
        first_start_ns = at_ns;
}

static struct world_options calm_options(void)
{
    return (struct world_options){
        .seed = 1,
        .protocol = protocol_find("raft"),
        .service = service_find("kv"),
        .node_count = NODES,
        .client_count = 1,
        .time_ns = 3 * NS_PER_S,
        .heal_at_ns = 2 * NS_PER_S,
        .plan = &plan,
        .record = &record,
        .calm = true,
        .tracer = {.event = on_event},
    };
}

static int begin(void **state)
{
    (void)state;
    const struct world_options options = calm_options();
    region_size = world_region_size(&options);
    region = mmap(NULL, region_size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    heap = heap_create_system((size_t)16 << 20);
    return region == MAP_FAILED || heap == NULL;
}

static int end(void **state)
{
    (void)state;
    heap_destroy_system(heap);
    return munmap(region, region_size);
}

static int set_up(void **state)
{
    (void)state;
    plan_init(&plan, heap);
    plan_init(&record, heap);
    memset(kinds, 0, sizeof kinds);
    first_start_ns = 0;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    plan_free(&plan);
    plan_free(&record);
    return 0;
}

static void run(void)
{
    const struct world_options options = calm_options();
    struct world_result result;
    struct world *world = NULL;
    world_run(region, region_size, &options, &result, &world);
    if (result.violated)
        fail_msg("%s: %s", result.property, result.sentence);
}

static void a_cluster_begins_when_its_last_member_comes(void **state)
{
    (void)state;
    plan_add(&plan, &(struct plan_item){.kind = PLAN_BIRTH, .duration_ns = NS_PER_S, .draw = 7});
    run();
    assert_true(first_start_ns > 100 * NS_PER_MS);
    for (uint32_t i = 0; i < NODES; i++)
        assert_int_equal(kinds[i], 1u << START_FIRST);
    assert_int_equal(record.items[0].kind, PLAN_BIRTH);
}

/* The first list is drawn, on its way, stored by some, stored by all: at whatever moment the power fails, nobody is
 * taken for one that lost its disk, and the cluster goes on. */
static void the_power_fails_while_a_cluster_begins(void **state)
{
    for (int64_t at_ns = NS_PER_MS; at_ns < 8 * NS_PER_MS; at_ns += 100 * NS_PER_US) {
        (void)set_up(state);
        plan_add(&plan, &(struct plan_item){.kind = PLAN_BIRTH});
        for (uint32_t id = 1; id <= NODES; id++)
            plan_add(&plan, &(struct plan_item){
                                .kind = PLAN_CRASH, .at_ns = at_ns, .node = id, .duration_ns = 20 * id * NS_PER_MS});
        run();
        for (uint32_t i = 0; i < NODES; i++)
            if ((kinds[i] & 1u << START_FIRST) == 0 || (kinds[i] & 1u << START_AMNESIAC) != 0)
                fail_msg("a failure of the power after %lld us: node %u started as %#x", (long long)(at_ns / NS_PER_US),
                         i + 1, kinds[i]);
        (void)tear_down(state);
    }
}

static void what_has_begun_is_not_begun_again(void **state)
{
    (void)state;
    plan_add(&plan, &(struct plan_item){.kind = PLAN_BIRTH, .at_ns = NS_PER_MS});
    run();
    for (uint32_t i = 0; i < NODES; i++)
        assert_int_equal(kinds[i], 1u << START_FIRST);
    for (uint32_t i = 0; i < record.count; i++)
        assert_int_not_equal(record.items[i].kind, PLAN_BIRTH);
}

static void no_founder_comes_after_all_has_healed(void **state)
{
    struct world_options options = calm_options();
    uint32_t births = 0;
    (void)state;
    options.calm = false;
    options.plan = NULL;
    options.faults = WORLD_AMNESIA;
    options.heal_at_ns = 100 * NS_PER_MS;
    for (options.seed = 1; births < 2; options.seed++) {
        struct world_result result;
        struct world *world = NULL;
        world_run(region, region_size, &options, &result, &world);
        assert_false(result.violated);
        if (record.count > 0 && record.items[0].kind == PLAN_BIRTH) {
            births++;
            assert_true(record.items[0].duration_ns <= options.heal_at_ns);
        }
        plan_free(&record);
        plan_init(&record, heap);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_cluster_begins_when_its_last_member_comes),
        TEST(the_power_fails_while_a_cluster_begins),
        TEST(what_has_begun_is_not_begun_again),
        TEST(no_founder_comes_after_all_has_healed),
    };
    return cmocka_run_group_tests(tests, begin, end);
}
