/* Remote members under faults: five nodes serve one shard of three members, which moves again and again. What the
 * clients see must be linearizable, and all must get a write through once the faults have ended. In every other run the
 * nodes also want notices, so that their remote members watch the shard. If nodes and links are only slow, each node
 * must hear each of the shard's messages once, and all in the same order. A node that is cut off from the
 * members and finds a learner must return to them afterwards.
 *
 * `world_remote_test [PATTERN] [FIRST LAST]` runs the tests whose names match, with those seeds. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "base/hash.h"
#include "base/time.h"
#include "lab/world/world_moments.h"
#include "lab/world/world_state.h"
#include "lab/judge/judge_history.h"
#include "node/node_links.h"
#include "node/node_members.h"
#include "node/node_transfers.h"
#include "node/remote/remote_rules.h"
#include "protocol/registry.h"
#include "service/commands.h"
#include "service/directory/kv_groups.h"

enum { NODES = 5, SEATS = 3, LOOK_MS = 100, MOVE_LOOKS = 15, DOOR = 9, JUDGE_BYTES = 256 << 20 };
static const uint64_t COOKIE = (uint64_t)DOOR << NODE_DOOR_SHIFT | 1;
static uint64_t first_seed = 1, last_seed = 8;
static bool are_seeds_given;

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
            (void)node_transfer_split(node, 0, 0, COOKIE, why);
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

/* ---- listeners at slow nodes ---- */

enum { TICK_MS = 10, MOVE_TICKS = 100, MESSAGES_MAX = 2048 };

static struct {
    struct random random;
    bool flows; /* at all nodes */
    uint64_t sent, count;
    uint64_t messages[MESSAGES_MAX]; /* their digests, as the first node heard them */
    uint64_t heard[NODES];
    uint64_t gaps, strays, moves;
} feed;

static void listens(void *context, const struct notices *notices, uint32_t origin, uint64_t cookie)
{
    uint64_t *heard = context;
    struct command notice;
    (void)origin, (void)cookie;
    feed.gaps += notices->missed;
    for (struct span rest = notices->list; command_next(&rest, &notice);) {
        if (notice.op != NOTICE_MESSAGE) /* a door also hears what a member makes for others, such as monitors */
            continue;
        uint64_t digest = 0;
        for (size_t i = 0; i < notice.arguments.size; i++)
            digest = hash_mix(digest, notice.arguments.data[i]);
        assert_true(*heard < MESSAGES_MAX);
        if (*heard == feed.count)
            feed.messages[feed.count++] = digest;
        feed.strays += feed.messages[(*heard)++] != digest;
    }
}

static void plan_answered(void *context, uint64_t cookie, const struct answer *answer)
{
    (void)context;
    feed.moves += cookie == COOKIE + 1 && answer->kind == ANSWER_VALUE;
}

static uint32_t any_node(void)
{
    return 1 + (uint32_t)random_below(&feed.random, NODES);
}

/* To one, two or three nodes. */
static void move_anywhere(struct node *node)
{
    char why[NODE_WHY_SIZE];
    struct member_plan plan = {.group = shard_at(node)};
    uint32_t first = any_node(), count = 1 + (uint32_t)random_below(&feed.random, SEATS);
    for (uint32_t id = 1; id <= NODES; id++)
        if ((id + first) % NODES < count)
            plan.members[plan.member_count++] = id;
    (void)node_plan(node, &plan, COOKIE + 1, why);
}

static void slow_down(struct world *world)
{
    static const enum plan_kind kinds[] = {PLAN_PAUSE, PLAN_PAUSE, PLAN_SLOW_LINK, PLAN_DISK_STALL};
    struct plan_item item = {.kind = kinds[random_below(&feed.random, sizeof kinds / sizeof *kinds)]};
    item.at_ns = world_now_ns(world) + random_between(&feed.random, 0, 60 * NS_PER_MS);
    item.duration_ns = random_between(&feed.random, 20, 600) * NS_PER_MS;
    item.amount = random_between(&feed.random, 5, 300) * NS_PER_MS;
    item.node = any_node();
    item.other = 1 + (item.node + (uint32_t)random_below(&feed.random, NODES - 1)) % NODES;
    world_do(world, &item);
}

static void feed_rings(void *context, struct world *world, uint64_t tick)
{
    char why[NODE_WHY_SIZE], number[24];
    bool flows = true;
    (void)context;
    for (uint32_t place = 0; place < NODES; place++) {
        struct node *node = world_is_up(world, place) ? world_node(world, place) : NULL;
        if (node != NULL)
            node_set_door(node, &(struct node_door){.context = &feed.heard[place],
                                                    .number = DOOR,
                                                    .answer = plan_answered,
                                                    .noticed = listens,
                                                    .notices_wanted = WANTS_MESSAGES});
        if (node != NULL && place == 0 && node_directory(node)->count == 0 && tick % 20 == 0)
            (void)node_transfer_split(node, 0, 0, COOKIE, why);
        flows = flows && node != NULL && shard_at(node) != 0 && node_notices_flow(node);
        if (node != NULL)
            process_wake(&world->processes[place], world_now_ns(world));
    }
    feed.flows |= flows;
    if (feed.flows && !world_is_healed(world)) {
        snprintf(number, sizeof number, "%llu", (unsigned long long)++feed.sent);
        update(world_node(world, any_node() - 1), OP_PUBLISH, (struct span[]){span_string("c"), span_string(number)},
               2);
        if (tick % MOVE_TICKS == 0) {
            move_anywhere(world_node(world, any_node() - 1));
            slow_down(world);
            slow_down(world);
        }
    }
    world_alarm(world, world_now_ns(world) + TICK_MS * NS_PER_MS, tick + 1);
}

static bool all_hear_everything(uint64_t seed)
{
    const int64_t timeout_ns = 200 * NS_PER_MS;
    const int64_t timeouts_ns[NODES] = {timeout_ns, timeout_ns, timeout_ns, timeout_ns, timeout_ns};
    const struct world_options options = {.seed = seed,
                                          .protocol = protocol_find(seed % 2 == 0 ? "raft" : "paxos"),
                                          .service = &kv_groups_service,
                                          .node_count = NODES,
                                          .groups_max = 4,
                                          .time_ns = 12 * NS_PER_S,
                                          .heal_at_ns = 9 * NS_PER_S,
                                          .calm = true,
                                          .election_timeouts_ns = timeouts_ns,
                                          .alarm = {.rings = feed_rings}};
    size_t size = world_region_size(&options);
    void *region = map(size);
    struct world *world;
    struct world_result result;
    memset(&feed, 0, sizeof feed);
    random_seed(&feed.random, seed);
    world_run(region, size, &options, &result, &world);
    munmap(region, size);
    bool is_whole = !result.violated && feed.gaps == 0 && feed.strays == 0 && feed.count > 0 && feed.moves > 0;
    for (uint32_t place = 0; place < NODES; place++)
        is_whole &= feed.heard[place] == feed.count;
    if (!is_whole)
        print_message("seed %llu: %llu messages, %llu moves, %llu gaps, %llu out of order. %s\n",
                      (unsigned long long)seed, (unsigned long long)feed.count, (unsigned long long)feed.moves,
                      (unsigned long long)feed.gaps, (unsigned long long)feed.strays, result.sentence);
    return is_whole;
}

static void slow_nodes_miss_no_message_of_a_moving_shard(void **state)
{
    uint32_t failures = 0;
    (void)state;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++)
        failures += !all_hear_everything(seed);
    /* With this seed, a member's disk stalls during a move, and the new member writes a checkpoint right afterwards. */
    if (!are_seeds_given)
        failures += !all_hear_everything(99);
    assert_int_equal(failures, 0);
}

/* ---- a node that reaches only a learner ---- */

enum { ASKER = SEATS + 1, LEARNER, LATECOMER, SETTLE_LOOKS = 20, CUT_LOOKS = 150, RETURN_LOOKS = 50 };

static struct {
    bool is_replica;   /* or else the learner is a planned member, which waits for the latecomer */
    uint64_t cut_look; /* 0 while the cluster grows */
    uint32_t shard;
    uint64_t detours; /* messages about the shard from the asker to the learner */
    uint64_t writes;  /* that have succeeded since the cut ended */
    bool still_learns;
} cut;

static void counts_writes(void *context, uint64_t cookie, const struct answer *answer)
{
    (void)context, (void)cookie;
    cut.writes += answer->kind == ANSWER_VALUE;
}

/* The latecomer is up but never filled, so a plan that names it neither ends nor is cancelled. */
static void message_leaves(void *world, const struct header *header, uint32_t to, uint64_t number)
{
    if (cut.shard == 0 || header->group != cut.shard)
        return;
    cut.detours += header->sender == ASKER && to == LEARNER;
    if (to == LATECOMER)
        world_do(world, &(struct plan_item){.kind = PLAN_LOSE, .node = header->sender, .other = to, .number = number});
}

static bool learns_shard(const struct world *world)
{
    struct node_group_status status;
    return node_group_status(world_node(world, LEARNER - 1), cut.shard, &status) && status.member.orderer != 0 &&
           strcmp(status.member.role, "learner") == 0;
}

/* Takes the next step towards a cluster with a shard and its learner. True: that is there. */
static bool has_grown(struct world *world)
{
    struct node *founder = world_node(world, 0);
    struct cluster_node listed;
    char why[NODE_WHY_SIZE];
    for (uint32_t id = ASKER; id <= LATECOMER; id++) {
        const struct replica replica = {id, .site = "east"};
        if (!node_cluster_node(founder, id, &listed)) {
            (void)node_admit_replica(founder, &(struct seat){.node = id, .flags = SEAT_FOLLOWS},
                                     id == LEARNER && cut.is_replica ? &replica : NULL, COOKIE, why);
            return false;
        }
        if (!listed.ready)
            return false;
    }
    if (node_directory(founder)->count == 0)
        (void)node_transfer_split(founder, 0, 0, COOKIE, why);
    cut.shard = shard_at(founder);
    if (cut.shard == 0)
        return false;
    if (learns_shard(world))
        return true;
    const struct member_plan plan = {.group = cut.shard, .members = {LEARNER, LATECOMER}, .member_count = 2};
    if (!cut.is_replica)
        (void)node_plan(founder, &plan, COOKIE, why);
    return false;
}

static void cut_asker_off(struct world *world)
{
    struct plan_item item = {
        .kind = PLAN_CUT_LINK, .at_ns = world_now_ns(world), .duration_ns = CUT_LOOKS * LOOK_MS * NS_PER_MS};
    for (uint32_t id = 1; id <= SEATS; id++) {
        item.node = id, item.other = ASKER;
        world_do(world, &item);
        item.node = ASKER, item.other = id;
        world_do(world, &item);
    }
}

static void cut_rings(void *context, struct world *world, uint64_t look)
{
    (void)context;
    world_hear_moments(world, &(struct world_moments){.context = world, .leaves = message_leaves});
    if (cut.cut_look == 0 && look >= SETTLE_LOOKS && has_grown(world))
        cut.cut_look = look + SETTLE_LOOKS; /* by then the asker knows the shard's seats */
    if (cut.cut_look != 0) {
        struct node *asker = world_node(world, ASKER - 1);
        node_set_door(asker, &(struct node_door){.number = DOOR, .answer = counts_writes});
        node_peer_need(asker, LEARNER); /* it asks only nodes to which it is connected */
        /* It asks no earlier, since a node that knows the leader's term does not believe a learner. */
        if (look > cut.cut_look)
            update(asker, OP_SETRANGE, (struct span[]){span_string("key"), span_string("0"), span_string("x")}, 3);
        if (look == cut.cut_look)
            cut_asker_off(world);
        if (look <= cut.cut_look + CUT_LOOKS)
            cut.writes = 0;
        if (look == cut.cut_look + CUT_LOOKS + RETURN_LOOKS) {
            cut.still_learns = learns_shard(world);
            world_stop(world);
        }
    }
    for (uint32_t place = 0; place < LEARNER; place++)
        if (world_is_up(world, place))
            process_wake(&world->processes[place], world_now_ns(world));
    world_alarm(world, world_now_ns(world) + LOOK_MS * NS_PER_MS, look + 1);
}

static void expect_return_to_the_members(bool is_replica)
{
    for (uint64_t seed = first_seed; seed <= last_seed; seed++) {
        const struct world_options options = {.seed = seed,
                                              .protocol = protocol_find(seed % 2 == 0 ? "raft" : "paxos"),
                                              .service = &kv_groups_service,
                                              .node_count = LATECOMER,
                                              .founders = SEATS,
                                              .followers = true,
                                              .groups_max = 4,
                                              .time_ns = 60 * NS_PER_S,
                                              .heal_at_ns = PLAN_FOREVER,
                                              .calm = true,
                                              .alarm = {.rings = cut_rings}};
        size_t size = world_region_size(&options);
        void *region = map(size);
        struct world *world;
        struct world_result result;
        memset(&cut, 0, sizeof cut);
        cut.is_replica = is_replica;
        world_run(region, size, &options, &result, &world);
        munmap(region, size);
        if (result.violated || !cut.still_learns || cut.detours == 0 || cut.writes == 0)
            fail_msg("seed %llu: %llu messages to the learner, which %s; %llu writes after the cut. %s",
                     (unsigned long long)seed, (unsigned long long)cut.detours,
                     cut.still_learns ? "still learns" : "does not learn", (unsigned long long)cut.writes,
                     result.sentence);
    }
}

static void a_node_does_not_stay_with_a_read_replica(void **state)
{
    (void)state;
    expect_return_to_the_members(true);
}

static void a_node_does_not_stay_with_a_planned_member(void **state)
{
    (void)state;
    expect_return_to_the_members(false);
}

int main(int argc, char **argv)
{
    are_seeds_given = argc >= 3;
    if (are_seeds_given) {
        first_seed = strtoull(argv[argc - 2], NULL, 10);
        last_seed = strtoull(argv[argc - 1], NULL, 10);
    }
    if (argc == 2 || argc == 4)
        cmocka_set_test_filter(argv[1]);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(histories_are_linearizable),
        cmocka_unit_test(slow_nodes_miss_no_message_of_a_moving_shard),
        cmocka_unit_test(a_node_does_not_stay_with_a_read_replica),
        cmocka_unit_test(a_node_does_not_stay_with_a_planned_member),
        cmocka_unit_test(large_replies_outlast_failovers_and_moves),
        cmocka_unit_test(a_new_remote_member_must_not_reuse_numbers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
