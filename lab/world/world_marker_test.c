/* Markers under faults: five nodes, and beside the first group two that share only some of them.
 *
 * Clients at all nodes and gateways add keys, and count them by updates, reads and stale reads. They tell each other at
 * once what they have seen, and each new key's value says so. A backup follows the groups' streams and executes them.
 *
 *     POINT  at a round that is whole in all groups, each has all keys that the writer of any key had seen
 *
 * If the two are shards, the same must hold among the groups in which a round is whole while one shard is down.
 *
 * `world_marker_test FIRST LAST` runs those seeds. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include <sys/mman.h>

#include "base/error.h"
#include "base/heap_system.h"
#include "base/time.h"
#include "lab/world/world_state.h"
#include "node/backup/backup_rules.h"
#include "node/backup/revival.h"
#include "node/node_transfers.h"
#include "protocol/registry.h"
#include "service/commands.h"
#include "service/directory/kv_groups.h"

enum { NODES = 5, GROUPS = 3, ROUNDS_MAX = 512, DOOR = WORLD_FRONTS_MAX };

struct marked {
    bool ordered, whole;
    uint32_t groups; /* in the first group: how many others there are */
    uint64_t keys, needs[GROUPS];
};

struct plot {
    const char *rule_off;
    uint32_t groups;
    uint32_t hold_ms; /* of more rounds, which are asked for; 0: none are */
    bool shards;      /* the other groups are */
    bool restarts;    /* the third node, which takes its checkpoints while deliveries are held */
    bool kills;       /* two members of the last group */
    int64_t lag_ns;   /* with which the leader of the last group hears that of the first */
    int64_t writes_until_ns;
    int64_t distance_ns; /* between any two nodes, one way */
    int64_t outage_ns;   /* after which the members that are killed come back; 0: they never do */
};

static struct {
    struct plot plot;
    struct random random;
    struct buffer bytes;
    struct revival *revivals[GROUPS];
    struct marked cuts[ROUNDS_MAX][GROUPS];
    uint64_t seen[GROUPS], needs[GROUPS][GROUPS], written;
    int64_t longest_ns;            /* that a client of the first two groups has waited once there were markers */
    uint32_t stalls;               /* rounds that the first group held and gave up */
    int64_t given_up_ns;           /* when it gave up the last one; 0: the next has begun since */
    uint32_t pauses, short_pauses; /* after such rounds: all, and those shorter than the round was allowed to take */
} run;

static uint64_t first_seed = 1, last_seed = 3;

/* ---- clients ---- */

static void see(uint32_t group, struct span answer)
{
    uint64_t count = answer.size > 0 && answer.data[0] == ':' ? strtoull((const char *)answer.data + 1, NULL, 10) : 0;
    run.seen[group] = count > run.seen[group] ? count : run.seen[group];
}

static void answered(void *context, uint64_t cookie, const struct answer *answer)
{
    (void)context;
    see((uint32_t)cookie, answer->bytes);
    if ((uint32_t)cookie < 2 && run.cuts[3][0].ordered && answer->now_ns - answer->taken_ns > run.longest_ns)
        run.longest_ns = answer->now_ns - answer->taken_ns;
}

static void ask(struct node *node, uint32_t group, bool read, uint16_t op, uint32_t count, const struct span *arguments)
{
    if (!node_request_room(node, group, read))
        return;
    struct buffer *out = node_request_begin(node, group, read);
    size_t at = command_begin(out, op, 0, count);
    for (uint32_t i = 0; i < count; i++)
        assert_true(command_argument(out, arguments[i]));
    command_end(out, at);
    node_request_commit(node, group, read, (uint64_t)DOOR << NODE_DOOR_SHIFT | group);
}

static void create_group(struct node *node, const struct protocol *protocol)
{
    static const uint8_t numbers[NODES][4] = {{1}, {2}, {3}, {4}, {5}};
    bool second = node_directory(node)->count > 0;
    uint32_t size = protocol->masks > MASKS_TIMING ? 4 : 3;
    struct span arguments[9] = {span_string(second ? "b" : "a"), span_string(protocol->name), span_string("kv"),
                                span_string(""), span_of(numbers[0], 4)};
    for (uint32_t i = 0; i < size; i++)
        arguments[5 + i] = span_of(numbers[second ? NODES - size + i : i], 4);
    ask(node, 0, false, OP_GROUP_CREATE, 5 + size, arguments);
}

/* The first shard takes all slots, and the second the upper half. */
static void create_shard(struct node *node)
{
    uint32_t giver = node_directory(node)->count, first = giver == 0 ? 1 : NODES - 2;
    const struct transfer_request request = {giver, .first_slot = giver * SLOT_COUNT / 2, .end_slot = SLOT_COUNT,
                                             .member_count = 3, .members = {first, first + 1, first + 2}};
    char why[NODE_WHY_SIZE];
    if (node_directory(node)->transfer_count == 0)
        (void)node_transfer_begin(node, &request, (uint64_t)DOOR << NODE_DOOR_SHIFT, why);
}

static bool takes_keys(const struct node *node, uint32_t group)
{
    const struct directory *directory = node_directory(node);
    return !run.plot.shards || (group != 0 && directory->count == GROUPS - 1 && directory->transfer_count == 0);
}

static void work(struct node *node, uint32_t group)
{
    uint8_t key[11] = {'{', group == 1 ? 'b' : 'a', '}'}; /* in slots 3300 and 15495 */
    uint8_t count[COMMAND_HEADER_SIZE] = {0};
    store_u16(count + 4, OP_DBSIZE);
    buffer_clear(&run.bytes);
    if (node_read_local(node, group, span_of(count, sizeof count), &run.bytes))
        see(group, buffer_span(&run.bytes));
    store_u64(key + 3, ++run.written);
    ask(node, group, false, OP_SET, 2, (struct span[]){span_of(key, sizeof key), span_of(run.seen, sizeof run.seen)});
    ask(node, group, random_chance(&run.random, 1, 2), OP_DBSIZE, 0, NULL);
}

/* ---- the backup ---- */

static void note_needs(uint32_t group, struct span bytes)
{
    struct bundle bundle;
    struct command command;
    struct span value;
    uint64_t seen[GROUPS];
    assert_true(bundle_open(bytes, &bundle));
    while (command_next(&bundle.commands, &command)) {
        if (command.op != OP_SET || !argument_next(&command.arguments, &value) ||
            !argument_next(&command.arguments, &value))
            continue;
        memcpy(seen, value.data, sizeof seen);
        for (uint32_t other = 0; other < GROUPS; other++)
            run.needs[group][other] = seen[other] > run.needs[group][other] ? seen[other] : run.needs[group][other];
    }
}

static void note_pause(const struct marker *before, const struct marker *after, int64_t time_ns)
{
    if (before->phase == MARKER_OPEN && after->phase == MARKER_GIVEN_UP)
        run.given_up_ns = time_ns;
    if (after->round == before->round || run.given_up_ns == 0)
        return;
    run.pauses++;
    run.short_pauses += time_ns - run.given_up_ns < before->hold_ms * NS_PER_MS;
    run.given_up_ns = 0;
}

static void apply(uint32_t group, const struct stream_delivery *delivery)
{
    const struct marker before = revival_status(run.revivals[group]).marker;
    assert_null(revival_apply(run.revivals[group], delivery));
    note_needs(group, delivery->bundle);
    struct revival_status status = revival_status(run.revivals[group]);
    struct marked *cut = &run.cuts[status.marker.round][group];
    assert_true(status.marker.round < ROUNDS_MAX);
    if (status.marker.round > 0 && !cut->ordered) {
        *cut = (struct marked){true, false, group == 0 ? status.directory->count : 0,
                               .keys = revival_items(run.revivals[group])};
        memcpy(cut->needs, run.needs[group], sizeof cut->needs);
    }
    if (group == 0 && status.marker.round != before.round)
        assert_int_equal(marker_round_proposed(delivery), status.marker.round);
    if (group == 0)
        note_pause(&before, &status.marker, delivery->time_ns);
    cut->whole = marker_is_whole(&status.marker);
    run.stalls += group == 0 && status.marker.round > 3 && status.marker.end == delivery->index &&
                  status.marker.hold_ms > 0 && !cut->whole;
}

static struct heap *small_region(size_t size)
{
    (void)size;
    return heap_create_system(64 << 20);
}

static void follow(struct node *node, uint32_t group, const struct backup_offer *offer)
{
    struct stream_delivery delivery;
    if (run.revivals[group] == NULL)
        run.revivals[group] =
            revival_create(&(struct archive_base){.origin = offer->origin},
                           &(struct revival_memory){small_region, .region_free = heap_destroy_system});
    buffer_clear(&run.bytes);
    if (node_backup_deliveries(node, group, revival_status(run.revivals[group]).index, offer->index, BACKUP_PIECE_BYTES,
                               &run.bytes) == OK)
        for (struct span rest = buffer_span(&run.bytes); stream_next(&rest, &delivery);)
            apply(group, &delivery);
    struct node_group_status status;
    struct revival_status own = revival_status(run.revivals[group]);
    if (own.index != offer->index || !node_group_status(node, group, &status))
        return;
    /* The node may have come here by way of a checkpoint that was taken within a round. */
    assert_memory_equal(&own.marker, &offer->marker, sizeof own.marker);
    if (run.plot.rule_off == NULL)
        assert_int_equal(status.items, revival_items(run.revivals[group]));
}

/* ---- runs ---- */

/* True shortly behind a marker, when clients are to be busy. */
static bool attend(struct world *world, struct process *process)
{
    struct backup_offer offer;
    bool busy = false;
    node_set_door(process->node, &(struct node_door){.number = DOOR, .answer = answered});
    for (uint32_t group = 0; group < GROUPS; group++) {
        if (node_hosts(process->node, group) && takes_keys(process->node, group) &&
            world->now_ns < run.plot.writes_until_ns && random_chance(&run.random, 1, 6))
            work(process->node, group);
        if (node_backup_offer(process->node, group, &offer) != OK)
            continue;
        follow(process->node, group, &offer);
        if (offer.marker.phase == MARKER_OPEN && offer.marker.index != 0 && offer.liars == 0 && process->id == 3)
            node_checkpoint_ask(process->node, group);
        busy |= offer.now_ns - offer.marker.time_ns < 20 * NS_PER_MS;
        if (group == 0 && run.plot.hold_ms > 0 && offer.now_ns - offer.marker.time_ns > 300 * NS_PER_MS &&
            random_chance(&run.random, 1, 8)) {
            node_marker_ask(process->node, offer.marker.round + 1, run.plot.hold_ms);
            busy = true;
        }
    }
    if (node_directory(process->node)->count + 1 < run.plot.groups && random_chance(&run.random, 1, 4)) {
        if (!run.plot.shards)
            create_group(process->node, world->options.protocol);
        else if (process->id == 1)
            create_shard(process->node);
    }
    process_wake(process, world->now_ns);
    return busy;
}

static void rings(void *context, struct world *world, uint64_t number)
{
    bool busy = false;
    (void)context;
    for (uint32_t node = 4; node <= NODES && number == 0 && run.plot.kills; node++)
        world_do(world, &(struct plan_item){.kind = PLAN_CRASH,
                                            .at_ns = 4 * NS_PER_S,
                                            .duration_ns = run.plot.outage_ns > 0 ? run.plot.outage_ns : PLAN_FOREVER,
                                            .node = node});
    for (uint8_t place = 0; place < NODES && number == 0 && run.plot.distance_ns > 0; place++) {
        world->network.distance_ns = run.plot.distance_ns;
        world->network.sites[place] = place;
    }
    for (int64_t second = 1; second <= 3 && number == 0 && run.plot.restarts; second++)
        world_do(world, &(struct plan_item){
                            .kind = PLAN_CRASH, .at_ns = second * NS_PER_S, .duration_ns = NS_PER_MS, .node = 3});
    if (number == 0 && run.plot.lag_ns > 0)
        world_do(world, &(struct plan_item){.kind = PLAN_SLOW_LINK,
                                            .duration_ns = PLAN_FOREVER,
                                            .node = 1,
                                            .other = NODES,
                                            .amount = run.plot.lag_ns});
    for (uint32_t place = 0; place < world->node_count; place++)
        if (world->processes[place].up && world->processes[place].begun)
            busy |= attend(world, &world->processes[place]);
    if (world->now_ns + 100 * NS_PER_MS >= world->options.time_ns)
        world_stop(world);
    world_alarm(world, world->now_ns + random_between(&run.random, 0, (busy ? 2 : 60) * NS_PER_MS), 1);
}

struct verdict {
    uint32_t rounds, points, wrong_points, wrong_others;
    uint32_t partial_points, wrong_parts; /* without the last group; and among any groups in which a round is whole */
    bool ends_whole;
};

static struct verdict judge(void)
{
    struct verdict verdict = {0};
    for (uint32_t round = 1; round < ROUNDS_MAX && run.cuts[round][0].ordered; round++) {
        const struct marked *cuts = run.cuts[round];
        bool ordered = true, whole = true, wrong = false;
        for (uint32_t group = 0; group <= cuts[0].groups; group++) {
            ordered &= cuts[group].ordered;
            whole &= cuts[group].whole;
            for (uint32_t other = 0; other < GROUPS; other++) {
                bool lacks = cuts[group].needs[other] > cuts[other].keys;
                wrong |= lacks;
                verdict.wrong_parts += lacks && cuts[group].whole && cuts[other].whole;
            }
        }
        verdict.rounds++;
        verdict.partial_points += cuts[0].whole && cuts[1].whole && !whole;
        verdict.ends_whole = whole;
        verdict.points += whole && cuts[0].groups + 1 == GROUPS;
        verdict.wrong_points += whole && wrong;
        verdict.wrong_others += ordered && !whole && wrong;
    }
    return verdict;
}

static struct verdict run_with(struct world_options options, struct plot plot)
{
    options.service = &kv_groups_service;
    options.node_count = NODES;
    options.groups_max = GROUPS - 1;
    options.alarm.rings = rings;
    options.rules_off[0] = plot.rule_off;
    memset(&run, 0, sizeof run);
    run.plot = plot;
    run.random = world_dice(options.seed, KEY_OUTSIDE, 0, 0);
    run.bytes.heap = small_region(0);
    size_t size = world_region_size(&options);
    void *region = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    assert_true(region != MAP_FAILED);
    struct world_result result;
    struct world *world;
    world_run(region, size, &options, &result, &world);
    munmap(region, size);
    heap_destroy_system(run.bytes.heap);
    for (uint32_t group = 0; group < GROUPS; group++)
        revival_free(run.revivals[group]);
    if (result.violated)
        fail_msg("seed %llu: %s %s", (unsigned long long)options.seed, result.property, result.sentence);
    return judge();
}

static struct verdict run_calm(int64_t seconds, struct plot plot)
{
    static const int64_t timeouts_ns[NODES] = {150 * NS_PER_MS, NS_PER_S, NS_PER_S, NS_PER_S, 350 * NS_PER_MS};
    return run_with((struct world_options){.seed = 1,
                                           .protocol = protocol_find("raft"),
                                           .time_ns = seconds * NS_PER_S,
                                           .heal_at_ns = PLAN_FOREVER,
                                           .election_timeouts_ns = timeouts_ns,
                                           .calm = true},
                    plot);
}

static void points_hold_all_that_was_seen(void **state)
{
    static const char *const protocols[] = {"pbft", "raft", "paxos"};
    uint32_t points = 0, rounds = 0;
    (void)state;
    for (unsigned long long seed = first_seed; seed <= last_seed; seed++) {
        struct world_options options = {.seed = seed,
                                        .protocol = protocol_find(protocols[seed % 3]),
                                        .gateways = seed % 3 == 0,
                                        .time_ns = 8 * NS_PER_S};
        /* The world bounds the loss of disks for the first group alone. */
        options.faults = WORLD_ALL_FAULTS & world_faults_claimed(options.protocol) & ~(uint32_t)WORLD_AMNESIA;
        struct verdict verdict =
            run_with(options, (struct plot){.groups = GROUPS, .hold_ms = MARKER_HOLD_MS, .writes_until_ns = INT64_MAX});
        if (verdict.wrong_points > 0)
            fail_msg("POINT a key is there, and one that its writer saw is not; again: world_marker_test %llu %llu",
                     seed, seed);
        points += verdict.points;
        rounds += verdict.rounds;
    }
    print_message("%u points of %u rounds\n", points, rounds);
    assert_true(points > 0);
}

static void each_rule_is_needed(void **state)
{
    struct plot plot = {.groups = GROUPS, .hold_ms = 1, .lag_ns = 20 * NS_PER_MS, .writes_until_ns = INT64_MAX};
    (void)state;
    struct verdict verdict = run_calm(3, plot);
    assert_int_equal(verdict.wrong_points, 0);
    assert_true(verdict.wrong_others > 0); /* rounds that were given up must not count */
    plot.hold_ms = MARKER_HOLD_MS;
    plot.rule_off = MARKER_NOTHING_HELD;
    assert_true(run_calm(3, plot).wrong_points > 0);
    plot.rule_off = MARKER_NOBODY_AWAITED;
    assert_true(run_calm(3, plot).wrong_points > 0);
}

static void what_is_held_is_in_checkpoints(void **state)
{
    (void)state;
    struct verdict verdict = run_calm(4, (struct plot){.groups = GROUPS,
                                                       .hold_ms = MARKER_HOLD_MS,
                                                       .restarts = true,
                                                       .lag_ns = 20 * NS_PER_MS,
                                                       .writes_until_ns = INT64_MAX});
    assert_true(verdict.points > 0 && verdict.wrong_points == 0);
}

static void one_a_second_while_there_are_writes_and_groups(void **state)
{
    (void)state;
    assert_int_equal(run_calm(3, (struct plot){.groups = 1, .writes_until_ns = INT64_MAX}).rounds, 0);
    struct verdict verdict = run_calm(12, (struct plot){.groups = GROUPS, .writes_until_ns = 6 * NS_PER_S});
    assert_in_range(verdict.rounds, 6, 7);
    assert_true(verdict.points >= verdict.rounds - 2);
    const struct marked *last = run.cuts[verdict.rounds];
    assert_int_equal(last[0].keys + last[1].keys + last[2].keys, run.written);
    assert_in_range(run.longest_ns, 1, 20 * NS_PER_MS);
}

static void a_group_that_is_down_delays_the_others_once(void **state)
{
    (void)state;
    assert_true(run_calm(9, (struct plot){.groups = GROUPS, .kills = true, .writes_until_ns = INT64_MAX}).rounds >= 8);
    assert_int_equal(run.stalls, 1);
    assert_in_range(run.longest_ns, 50 * NS_PER_MS, 115 * NS_PER_MS);
}

static struct verdict run_outage_of_shard(int64_t outage_ms, const char *rule_off)
{
    return run_calm(14, (struct plot){.rule_off = rule_off,
                                      .groups = GROUPS,
                                      .shards = true,
                                      .kills = true,
                                      .outage_ns = outage_ms * NS_PER_MS,
                                      .writes_until_ns = 13 * NS_PER_S});
}

static void rounds_go_on_without_a_shard_that_is_down(void **state)
{
    (void)state;
    struct verdict verdict = run_outage_of_shard(6000, NULL);
    assert_true(verdict.partial_points >= 2 && verdict.ends_whole);
    assert_int_equal(verdict.wrong_parts, 0);
    assert_int_equal(run.stalls, 1);
}

/* What the shard has executed before its late marker depends on when it comes back. */
static void a_shard_that_comes_back_late_must_not_count(void **state)
{
    int64_t outage_ms = 6000;
    (void)state;
    while (outage_ms < 7000 && run_outage_of_shard(outage_ms, MARKER_ABSENT_SHARD_COUNTS).wrong_parts == 0)
        outage_ms += 130;
    assert_true(outage_ms < 7000);
    assert_int_equal(run_outage_of_shard(outage_ms, NULL).wrong_parts, 0);
}

static void rounds_that_fail_become_rare_without_writes(void **state)
{
    (void)state;
    struct plot plot = {.groups = GROUPS, .kills = true, .writes_until_ns = 5 * NS_PER_S};
    assert_in_range(run_calm(45, plot).rounds, 10, 16);
}

/* The group that comes back joins a round late. It must not stay late for the following rounds. How late it is
 * depends on when it comes back, so the outages end at all stages of a round. */
static void distant_groups_get_points_again_after_an_outage(void **state)
{
    (void)state;
    struct plot plot = {.groups = GROUPS, .kills = true, .writes_until_ns = INT64_MAX, .distance_ns = 150 * NS_PER_MS};
    for (plot.outage_ns = 16 * NS_PER_S; plot.outage_ns < 19 * NS_PER_S; plot.outage_ns += 250 * NS_PER_MS)
        assert_true(run_calm(45, plot).points >= 2);
}

static void distant_nodes_pause_after_a_failed_round_although_the_next_is_asked_for(void **state)
{
    (void)state;
    run_calm(25,
             (struct plot){.groups = GROUPS, .hold_ms = MARKER_HOLD_MS, .kills = true, .distance_ns = 150 * NS_PER_MS});
    assert_true(run.pauses >= 3);
    assert_int_equal(run.short_pauses, 0);
}

int main(int argc, char **argv)
{
    if (argc == 3) {
        first_seed = strtoull(argv[1], NULL, 10);
        last_seed = strtoull(argv[2], NULL, 10);
    }
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(points_hold_all_that_was_seen),
        cmocka_unit_test(each_rule_is_needed),
        cmocka_unit_test(what_is_held_is_in_checkpoints),
        cmocka_unit_test(one_a_second_while_there_are_writes_and_groups),
        cmocka_unit_test(a_group_that_is_down_delays_the_others_once),
        cmocka_unit_test(rounds_go_on_without_a_shard_that_is_down),
        cmocka_unit_test(a_shard_that_comes_back_late_must_not_count),
        cmocka_unit_test(rounds_that_fail_become_rare_without_writes),
        cmocka_unit_test(distant_groups_get_points_again_after_an_outage),
        cmocka_unit_test(distant_nodes_pause_after_a_failed_round_although_the_next_is_asked_for),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
