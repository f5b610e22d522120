/* Runs in which no checkpoint says whether it was adopted, as the first release wrote them
 * (protocol/consensus/shared/untold_part.h). The followers lose their disks until they hold the leader's checkpoint.
 * Then the leader loses its own, gets back a checkpoint that it wrote in its earlier life, and restarts from that. All
 * checkers of `lockstep sim` judge the runs.
 *
 * `world_untold_test FIRST LAST` runs those seeds, under Raft and under Paxos. */
#include "base/error.h"
#include "lab/world/world_disk_file.h"
#include "lab/world/world_sites_testing.h"
#include "lab/search/campaign.h"
#include "lab/search/mutants.h"
#include "storage/checkpoint_internal.h"

enum { LOOK_MS = 5, RESTARTS_ONE_IN = 20, OUTAGE_MS = 20, MORE_SEEDS_MAX = 20 };
/* The first node mostly leads, and the others keep its checkpoints for long. */
enum { OFTEN_BYTES = 4 << 10, SELDOM_BYTES = 128 << 10 };
static const int64_t election_timeouts_ns[] = {150 * NS_PER_MS, 400 * NS_PER_MS, 500 * NS_PER_MS};

static uint32_t came_back; /* restarts from an adopted checkpoint that names the node itself as its writer */

struct stored {
    struct checkpoint_head head;
    uint32_t writer;
};

static bool read_checkpoint(const struct world_file *file, struct stored *out)
{
    uint8_t start[FILE_HEAD_SIZE + FRAME_HEADER_SIZE + 1];
    uint64_t index;
    bool temporary;
    if (!checkpoint_name_parse(file->name, WORLD_GROUP, &index, &temporary) || temporary ||
        file->seen.size < sizeof start)
        return false;
    world_file_read(file, 0, start, sizeof start);
    out->writer = start[sizeof start - 1]; /* the protocol's part begins with it */
    return checkpoint_head_decode(start, &out->head) == OK;
}

/* Its writer is 0 if there is none. */
static struct stored youngest_checkpoint(const struct process *process)
{
    struct stored youngest = {0}, stored;
    for (const struct world_file *file = process->disk.files; file != NULL; file = file->next)
        if (read_checkpoint(file, &stored) && stored.head.index > youngest.head.index)
            youngest = stored;
    return youngest;
}

static void erase_origins(struct process *process)
{
    uint8_t block[FILE_HEAD_SIZE];
    struct stored stored;
    for (struct world_file *file = process->disk.files; file != NULL; file = file->next) {
        if (!read_checkpoint(file, &stored) || stored.head.origin == PART_UNTOLD)
            continue;
        stored.head.origin = PART_UNTOLD;
        checkpoint_head_encode(&stored.head, block);
        world_file_write_durable(process->disk.heap, file, 0, block, sizeof block);
    }
}

static void strike(struct world *world, struct random *dice)
{
    uint32_t leader = world_orderer(world), victim = leader;
    for (struct process *process = world->processes; process < world->processes + world->node_count; process++) {
        const struct stored stored = youngest_checkpoint(process);
        if (process->up && stored.writer == process->id && stored.head.origin == PART_ADOPTED) {
            if (random_chance(dice, 1, RESTARTS_ONE_IN) && faults_may_strike(world, process->place)) {
                process_crash(process, OUTAGE_MS * NS_PER_MS, random_u64(dice));
                came_back++;
            }
            return;
        }
        if (process->id != leader && stored.writer != leader)
            victim = process->id;
    }
    if (leader != 0 && youngest_checkpoint(&world->processes[leader - 1]).writer != 0 &&
        faults_may_strike(world, victim - 1))
        world_do(world, &(struct plan_item){.kind = PLAN_AMNESIA,
                                            .at_ns = world->now_ns,
                                            .node = victim,
                                            .duration_ns = OUTAGE_MS * NS_PER_MS});
}

static void rings(void *context, struct world *world, uint64_t number)
{
    struct random dice = world_dice(world->options.seed, KEY_OUTSIDE, 1, number);
    (void)context;
    if (world->healed)
        return;
    for (uint32_t place = 0; number == 0 && place < world->node_count; place++)
        world->processes[place].spec.tuning.checkpoint_log_bytes = place == 0 ? OFTEN_BYTES : SELDOM_BYTES;
    if (whole_others(world, NULL) == world->member_count)
        strike(world, &dice);
    for (struct process *process = world->processes; process < world->processes + world->node_count; process++)
        if (!process->up)
            erase_origins(process);
    world_alarm(world, world->now_ns + LOOK_MS * NS_PER_MS, number + 1);
}

/* Goes on behind the last seed until a checkpoint has come back. */
static void run_seeds(const char *protocol)
{
    struct world_options options;
    struct campaign_result result;
    uint32_t violations = 0;
    campaign_defaults(protocol_find(protocol), &options);
    options.node_count = 3;
    options.time_ns = 20 * NS_PER_S;
    options.faults = WORLD_CRASH | WORLD_POWER;
    options.election_timeouts_ns = election_timeouts_ns;
    options.alarm.rings = rings;
    struct campaign_runner *runner = campaign_runner_create(&options);
    assert_non_null(runner);
    came_back = 0;
    for (options.seed = first_seed; options.seed <= last_seed || came_back == 0; options.seed++) {
        assert_true(options.seed < last_seed + MORE_SEEDS_MAX);
        campaign_runner_run(runner, &options, &result);
        violations += sites_report("world_untold_test", options.seed, result.world);
    }
    campaign_runner_free(runner);
    print_message("%u checkpoints came back\n", came_back);
    assert_int_equal(violations, 0);
}

static void raft_forgets_nothing(void **state)
{
    (void)state;
    run_seeds("raft");
}

static void paxos_forgets_nothing(void **state)
{
    (void)state;
    run_seeds("paxos");
}

int main(int argc, char **argv)
{
    last_seed = 6;
    sites_take_seeds(argc, argv);
    const struct CMUnitTest tests[] = {cmocka_unit_test(raft_forgets_nothing), cmocka_unit_test(paxos_forgets_nothing)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
