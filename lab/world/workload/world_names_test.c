/* The name service under all faults, through its gRPC front: ordinary runs, runs without one of its rules, and runs
 * that go on in a cluster restored from the first half of another. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/error.h"
#include "base/heap_system.h"
#include "base/time.h"
#include "lab/world/world_names.h"
#include "node/backup/revival.h"
#include "protocol/registry.h"
#include "service/names/names.h"
#include "service/names/names_rules.h"

enum { FAULTS_S = 10, SEEDS_MAX = 20 };

static struct world_options options_of(const char *protocol, uint64_t seed, const char *rule_off)
{
    return (struct world_options){.seed = seed,
                                  .protocol = protocol_find(protocol),
                                  .service = &names_service,
                                  .node_count = strcmp(protocol, "pbft") == 0 ? 4 : 3,
                                  .client_count = 5,
                                  .time_ns = FAULTS_S * NS_PER_S,
                                  .heal_at_ns = FAULTS_S * NS_PER_S,
                                  .faults = WORLD_ALL_FAULTS,
                                  .rules_off = {rule_off}};
}

/* The world lives until the heap is destroyed. */
static struct heap *run(const struct world_options *options, struct world_result *result, struct world **world)
{
    size_t size = world_region_size(options);
    struct heap *heap = heap_create_system(size + (64 << 20));
    uintptr_t block = (uintptr_t)heap_alloc(heap, size + 4096);
    assert_true(block != 0);
    world_run((void *)((block + 4095) & ~(uintptr_t)4095), size, options, result, world);
    return heap;
}

static struct world_result result_of(struct world_options options)
{
    struct world_result result;
    struct world *world;
    struct heap *heap = run(&options, &result, &world);
    assert_true(result.violated || (!world->history_torn && world->names->history.state_count > 10));
    heap_destroy_system(heap);
    return result;
}

static void histories_are_legal(void **state)
{
    (void)state;
    struct world_options behind_gateway = options_of("raft", 2, NULL);
    behind_gateway.gateways = 1;
    assert_string_equal(result_of(options_of("raft", 1, NULL)).sentence, "");
    assert_string_equal(result_of(options_of("paxos", 1, NULL)).sentence, "");
    assert_string_equal(result_of(options_of("pbft", 1, NULL)).sentence, "");
    assert_string_equal(result_of(behind_gateway).sentence, "");
}

static void expect_missed(const char *rule, const char *property)
{
    struct world_result result = {.violated = false};
    for (uint64_t seed = 1; seed <= SEEDS_MAX && !result.violated; seed++)
        result = result_of(options_of("raft", seed, rule));
    assert_string_equal(result.property, property);
}

static void gaps_in_watches_are_found(void **state)
{
    (void)state;
    expect_missed(SAFEGUARD_NAMES_WHOLE, "WATCH");
    expect_missed(SAFEGUARD_NAMES_COMPACTED, "WATCH");
}

/* ---- restores ---- */

struct backup {
    struct heap *heap;
    struct archive_base base;
    struct revival *revival;
    struct world *former;
};

static struct heap *make_region(size_t size)
{
    (void)size;
    return heap_create_system(64 << 20);
}

/* Follows the first node's stream of commands, as `lockstep backup` does, for half of the run. */
static void follow(void *context, struct world *world, uint64_t number)
{
    struct backup *backup = context;
    struct node *node = world->processes[0].node;
    struct buffer stream = {.heap = backup->heap};
    struct backup_offer offer;
    struct stream_delivery delivery;
    if (world->now_ns < FAULTS_S * NS_PER_S / 2)
        world_alarm(world, world->now_ns + 10 * NS_PER_MS, number);
    if (node == NULL || node_backup_offer(node, WORLD_GROUP, &offer) != OK)
        return;
    if (backup->revival == NULL) {
        backup->base.origin = offer.origin;
        backup->revival = revival_create(&backup->base,
                                         &(struct revival_memory){make_region, .region_free = heap_destroy_system});
    }
    if (node_backup_deliveries(node, WORLD_GROUP, revival_status(backup->revival).index, offer.index,
                               BACKUP_PIECE_BYTES, &stream) == OK)
        for (struct span rest = buffer_span(&stream); stream_next(&rest, &delivery);)
            assert_null(revival_apply(backup->revival, &delivery));
    buffer_free(&stream);
}

/* Writes the disks before any node starts. The clients remember their revisions, watches and leases. */
static void restore(void *context, struct world *world, uint64_t number)
{
    (void)number;
    struct backup *backup = context;
    const struct group_origin *origin = &backup->base.origin;
    struct refounding refounding = {.cluster = origin->cluster + 2,
                                    .protocol = origin->protocol,
                                    .tag = origin->tag,
                                    .birth_level = origin->birth_level,
                                    .at_one_point = true,
                                    .rules_off = world->options.rules_off};
    struct roster roster;
    struct tx_settled settled;
    directory_init(&refounding.directory, backup->heap);
    assert_true(roster_found(&roster, world->members, world->member_count, 1));
    assert_true(revival_refound(backup->revival, &roster, &refounding, &settled));
    for (struct process *process = world->processes; process < world->processes + world->member_count; process++) {
        struct disk *disk = &process->disk.door, door = *disk;
        disk->submit = disk_submit_at_once;
        assert_int_equal(revival_write(backup->revival, disk, process->id), OK);
        assert_int_equal(refounding_write(&refounding, backup->heap, disk, process->id), OK);
        *disk = door;
        process->clock.wall_base_ns += backup->former->now_ns;
    }
    world->names->history.former = &backup->former->names->history;
    for (uint32_t i = 0; i < world->client_count; i++) {
        const struct names_client *before = &backup->former->names->clients[i];
        world->names->clients[i] =
            (struct names_client){.revision = before->revision, .cursor = before->cursor, .lease = before->lease};
        world->clients[i].value_number = 1000000;
    }
}

static struct world_result restored_result(const char *rule_off)
{
    struct backup backup = {.heap = make_region(0)};
    struct world_options options = options_of("raft", 1, NULL);
    struct world_result result;
    options.faults = 0;
    options.calm = true;
    options.alarm = (struct world_alarm){&backup, follow};
    struct heap *former_heap = run(&options, &result, &backup.former);
    assert_string_equal(result.sentence, "");
    assert_true(revival_status(backup.revival).index > 10);
    options = options_of("raft", 3, rule_off);
    options.faults &= ~(uint32_t)WORLD_AMNESIA; /* with it a cluster may be drawn to begin by itself */
    options.alarm = (struct world_alarm){&backup, restore};
    result = result_of(options);
    revival_free(backup.revival);
    heap_destroy_system(backup.heap);
    heap_destroy_system(former_heap);
    return result;
}

static void no_watch_crosses_a_restore_unawares(void **state)
{
    (void)state;
    assert_string_equal(restored_result(NULL).sentence, "");
    assert_string_equal(restored_result(SAFEGUARD_NAMES_RAISED).property, "RESTORE");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(histories_are_legal),
                                       cmocka_unit_test(gaps_in_watches_are_found),
                                       cmocka_unit_test(no_watch_crosses_a_restore_unawares)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
