/* What a transfer of the lead costs a client of the old leader that writes without a break, counted in messages and in
 * forced writes that follow one another. A calm world tells both exactly: once only its links take time, and once only
 * its disks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <sys/mman.h>

#include "base/time.h"
#include "lab/world/world_state.h"
#include "protocol/registry.h"
#include "service/commands.h"
#include "service/registry.h"

enum { DOOR = WORLD_FRONTS_MAX, NEXT_LEADER = 2 };
static const int64_t STEP_NS = 2 * NS_PER_MS, CHANGE_NS = NS_PER_S, QUICK_NS = NS_PER_US;

static struct {
    bool slow_disks;
    int64_t answered_ns, usual_ns, longest_ns;
} run;

static void ask(struct world *world)
{
    struct process *process = &world->processes[0];
    struct buffer *out = node_request_begin(process->node, WORLD_GROUP, false);
    size_t at = command_begin(out, OP_INCR, 0, 1);
    assert_true(command_argument(out, span_string("n")));
    command_end(out, at);
    node_request_commit(process->node, WORLD_GROUP, false, (uint64_t)DOOR << NODE_DOOR_SHIFT | 1);
    process_wake(process, world->now_ns);
}

static void answered(void *context, uint64_t cookie, const struct answer *answer)
{
    struct world *world = context;
    int64_t waited_ns = world->now_ns - run.answered_ns;
    (void)cookie;
    assert_int_equal(answer->kind, ANSWER_VALUE);
    run.answered_ns = world->now_ns;
    if (world->now_ns < CHANGE_NS)
        run.usual_ns = waited_ns;
    else if (waited_ns > run.longest_ns)
        run.longest_ns = waited_ns;
    world_alarm(world, world->now_ns, 2);
}

static void rings(void *context, struct world *world, uint64_t number)
{
    (void)context;
    if (number == 0) {
        world_alarm(world, CHANGE_NS / 2, 1);
        world_do(world, &(struct plan_item){.kind = PLAN_MEMBERS,
                                            .at_ns = CHANGE_NS,
                                            .set = (UINT64_C(1) << world->member_count) - 1,
                                            .amount = NEXT_LEADER});
        return;
    }
    for (uint32_t place = 0; number == 1 && place < world->member_count; place++)
        world->processes[place].disk.manner.latency_ns = run.slow_disks ? STEP_NS : QUICK_NS;
    node_set_door(world->processes[0].node, &(struct node_door){.number = DOOR, .context = world, .answer = answered});
    ask(world);
}

/* Steps of a usual write, and of the one that waits longest. */
static void expect_steps(const char *protocol, bool slow_disks, int64_t usual, int64_t longest)
{
    struct world_options options = {.seed = 1,
                                    .protocol = protocol_find(protocol),
                                    .service = service_find("kv"),
                                    .time_ns = CHANGE_NS + 300 * NS_PER_MS,
                                    .heal_at_ns = PLAN_FOREVER,
                                    .calm = true,
                                    .latency_ns = slow_disks ? QUICK_NS : STEP_NS,
                                    .plan = &(struct plan){0},
                                    .alarm.rings = rings};
    options.node_count = options.founders = options.protocol->masks > MASKS_TIMING ? 4 : 3;
    memset(&run, 0, sizeof run);
    run.slow_disks = slow_disks;
    size_t size = world_region_size(&options);
    void *region = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    assert_true(region != MAP_FAILED);
    struct world_result result;
    struct world *world;
    world_run(region, size, &options, &result, &world);
    assert_string_equal(result.sentence, "");
    assert_int_equal(world_orderer(world), NEXT_LEADER);
    munmap(region, size);
    assert_int_equal(run.usual_ns / STEP_NS, usual);
    assert_in_range(run.longest_ns / STEP_NS, usual, longest);
}

static void a_succession_takes_so_many_messages(void **state)
{
    (void)state;
    expect_steps("raft", false, 2, 10);
    expect_steps("paxos", false, 2, 10);
    expect_steps("pbft", false, 3, 6);
}

static void a_succession_takes_so_many_forced_writes(void **state)
{
    (void)state;
    expect_steps("raft", true, 1, 5);
    expect_steps("paxos", true, 1, 4);
    expect_steps("pbft", true, 4, 8);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_succession_takes_so_many_messages),
        cmocka_unit_test(a_succession_takes_so_many_forced_writes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
