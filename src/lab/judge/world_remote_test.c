/* Remote members under faults: five nodes serve one shard of three members, which moves again and again. What the
 * clients see must be linearizable, and all must get a write through once the faults have ended. In every other run the
 * nodes also want notices, so that their remote members watch the shard.
 *
 * `world_remote_test FIRST LAST` runs those seeds. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "base/hash.h"
#include "base/time.h"
#include "host/world/world_moments.h"
#include "host/world/world_state.h"
#include "lab/judge/judge_history.h"
#include "node/node_shards.h"
#include "node/remote/remote_rules.h"
#include "protocol/registry.h"
#include "service/commands.h"
#include "service/directory/kv_groups.h"

enum { NODES = 5, SEATS = 3, LOOK_MS = 100, MOVE_LOOKS = 15, DOOR = 9, JUDGE_BYTES = 256 << 20 };
static const uint64_t COOKIE = (uint64_t)DOOR << NODE_DOOR_SHIFT | 1;
static uint64_t first_seed = 1, last_seed = 8;

static struct {
    uint64_t seed;
    uint64_t remote_looks, remote_notices; /* at nodes without a replica */
    bool asks_large;                       /* those nodes also send updates with large replies */
    uint64_t large_replies, lost_replies;
} run;

static uint32_t shard_at(const struct node *node)
{
    return directory_slot_owner(node_directory(node), 0);
}

static void noticed(void *node, const struct notices *notices, uint32_t origin, uint64_t cookie)
{
    (void)origin, (void)cookie;
    run.remote_notices += notices->list.size > 0 && !node_hosts(node, shard_at(node));
}

static void answered(void *node, uint64_t cookie, const struct answer *answer)
{
    static const char lost[] = "INDETERMINATE the command was executed once";
    (void)node, (void)cookie;
    run.large_replies += answer->bytes.size > SERVICE_ANSWER_KEPT_MAX;
    run.lost_replies += answer->bytes.size > strlen(lost) && memcmp(answer->bytes.data, lost, strlen(lost)) == 0;
}

static void update(struct node *node, uint16_t op, const struct span *words, uint32_t count)
{
    if (!node_reach_group(node, shard_at(node)) || !node_request_room(node, shard_at(node), false))
        return;
    struct buffer *out = node_request_begin(node, shard_at(node), false);
    size_t at = command_begin(out, op, 0, count);
    for (uint32_t i = 0; i < count; i++)
        assert_true(command_argument(out, words[i]));
    command_end(out, at);
    node_request_commit(node, shard_at(node), false, COOKIE);
}

static void ask_large(struct node *node)
{
    const struct span words[] = {span_string("large"), span_string("66000"), span_string("x")};
    node_set_door(node, &(struct node_door){.context = node, .number = DOOR, .answer = answered});
    update(node, run.large_replies == 0 ? OP_SETRANGE : OP_GETEX, words, run.large_replies == 0 ? 3 : 1);
    update(node, OP_GETEX, words, 1);
}

static void move_shard(struct node *node, uint64_t look)
{
    char why[NODE_WHY_SIZE];
    struct member_plan plan = {.group = shard_at(node), .k = 1};
    uint64_t first = hash_mix(run.seed, look) % NODES;
    for (uint32_t id = 1; id <= NODES; id++)
        if ((id + first) % NODES < SEATS)
            plan.members[plan.member_count++] = id;
    (void)node_plan(node, &plan, COOKIE, why);
}

static void rings(void *context, struct world *world, uint64_t look)
{
    char why[NODE_WHY_SIZE];
    (void)context;
    for (uint32_t place = 0; place < NODES; place++) {
        if (!world_is_up(world, place))
            continue;
        struct node *node = world_node(world, place);
        if (run.seed / 2 % 2 == 1)
            node_set_door(node, &(struct node_door){
                                    .context = node, .number = DOOR, .noticed = noticed, .notices_wanted = WANTS_KEYS});
        if (run.asks_large && !world_is_healed(world) && !node_hosts(node, shard_at(node)))
            ask_large(node);
        run.remote_looks += !node_hosts(node, shard_at(node));
        if (!world_is_healed(world) && node_directory(node)->count == 0 && place == look % NODES)
            (void)node_shard_split(node, 0, 0, COOKIE, why);
        if (!world_is_healed(world) && shard_at(node) != 0 && look % MOVE_LOOKS == 0)
            move_shard(node, look);
        process_wake(&world->processes[place], world_now_ns(world));
    }
    if (world_is_healed(world)) /* the world knows for its first group alone which disk may stay full */
        world_undo(world, PLAN_DISK_FULL, 0);
    world_alarm(world, world_now_ns(world) + LOOK_MS * NS_PER_MS, look + 1);
}

static void *map(size_t size)
{
    void *region = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    assert_true(region != MAP_FAILED);
    return region;
}

static struct world_result run_seed(uint64_t seed, const char *rule_off)
{
    void *judge_region = map(JUDGE_BYTES);
    struct judge_history *judge = judge_history_create(heap_init(judge_region, JUDGE_BYTES));
    const struct world_options options = {.seed = seed,
                                          .protocol = protocol_find(seed % 2 == 0 ? "raft" : "paxos"),
                                          .service = &kv_groups_service,
                                          .node_count = NODES,
                                          .groups_max = 4,
                                          .client_count = 6,
                                          .time_ns = 20 * NS_PER_S,
                                          .faults = run.asks_large ? WORLD_PARTITION
                                                                   : WORLD_ALL_FAULTS & ~(uint32_t)WORLD_AMNESIA,
                                          .rules_off = {rule_off},
                                          .watch = judge_history_begin(judge),
                                          .alarm = {.rings = rings}};
    size_t size = world_region_size(&options);
    void *region = map(size);
    struct world *world;
    struct world_result result;
    run.seed = seed;
    world_run(region, size, &options, &result, &world);
    if (!result.violated)
        (void)judge_history_check(judge, world, "LINEARIZABLE");
    world_sum_up(world, &result);
    munmap(region, size);
    munmap(judge_region, JUDGE_BYTES);
    return result;
}

static void histories_are_linearizable(void **state)
{
    uint32_t violations = 0;
    (void)state;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++) {
        struct world_result result = run_seed(seed, NULL);
        violations += result.violated;
        if (result.violated)
            print_message("seed %llu: %s %s\n", (unsigned long long)seed, result.property, result.sentence);
    }
    assert_int_equal(violations, 0);
    assert_true(last_seed - first_seed < 7 || (run.remote_looks > 0 && run.remote_notices > 0));
}

static void a_new_remote_member_must_not_reuse_numbers(void **state)
{
    (void)state;
    uint64_t seed = 1;
    while (!run_seed(seed, RULE_NUMBERS_RISE).violated)
        assert_true(seed++ < 100);
}

static void large_replies_outlast_failovers_and_moves(void **state)
{
    (void)state;
    run.asks_large = true;
    for (uint64_t seed = 5; seed <= 6; seed++)
        assert_false(run_seed(seed, NULL).violated);
    run.asks_large = false;
    assert_true(run.large_replies > 50);
    assert_int_equal(run.lost_replies, 0);
}

int main(int argc, char **argv)
{
    if (argc == 3) {
        first_seed = strtoull(argv[1], NULL, 10);
        last_seed = strtoull(argv[2], NULL, 10);
    }
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(histories_are_linearizable),
        cmocka_unit_test(large_replies_outlast_failovers_and_moves),
        cmocka_unit_test(a_new_remote_member_must_not_reuse_numbers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
