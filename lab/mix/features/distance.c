/* The nodes are far apart, with round trips of up to 300 ms (lab/world/world_distance.h). */
#include "lab/world/world_distance.h"
#include "lab/mix/feature.h"
#include "service/directory/kv_groups.h"
#include "service/kv/kv_state.h"

enum { CLIENT_ROUND_TRIPS = 10 }; /* that the world's own clients wait longer */
/* A leader may send this much in a round trip. With less than these many clients write, commands would wait in its log
 * for ever longer, which looks as if the group's time stood still. */
enum { INFLIGHT_BYTES_MIN = 32 << 10 };
/* Adopting a checkpoint takes two round trips. If the leader cut its log more often than that, a member that has fallen
 * behind would adopt one after the other for as long as clients write. */
enum { CHECKPOINT_LOG_BYTES_MIN = 64 << 10 };

static uint64_t commands_in_transactions; /* at the last look */

static void start(struct mix *mix)
{
    struct world *world = mix->world;
    commands_in_transactions = 0;
    distance_spread(world, &sites.random);
    distance_widen(&world->tuning, INFLIGHT_BYTES_MIN);
    if (world->tuning.checkpoint_log_bytes < CHECKPOINT_LOG_BYTES_MIN)
        world->tuning.checkpoint_log_bytes = CHECKPOINT_LOG_BYTES_MIN;
    world->client_timeout_ns += CLIENT_ROUND_TRIPS * world_round_trip_ns(world);
    for (uint32_t place = 0; place < world->node_count; place++) {
        struct tuning *tuning = &world->processes[place].spec.tuning;
        tuning->election_timeout_ns = world->tuning.election_timeout_ns;
        tuning->heartbeat_ns = world->tuning.heartbeat_ns;
        tuning->append_bytes_max = world->tuning.append_bytes_max;
        tuning->checkpoint_log_bytes = world->tuning.checkpoint_log_bytes;
    }
}

/* A script over shards takes round trips for each of its calls, and those that conflict run one after the other. They
 * go on when their clients have left, so the last of them can end more than a minute after it was sent. */
static void act(struct mix *mix)
{
    const struct world *world = mix->world;
    const struct directory *directory = clients.undeclared && is_over(world) ? newest_directory(world) : NULL;
    uint64_t commands = 0;
    for (uint32_t i = 0; directory != NULL && i < directory->count; i++) {
        const struct directory_group *group = &directory->groups[i];
        for (const struct process *at = world->processes; at < world->processes + world->node_count; at++) {
            if (!directory_is_shard(group) || !at->up || !node_hosts(at->node, group->number))
                continue;
            const struct kv *kv = kv_groups_keyspace(&kv_groups_service, node_service(at->node, group->number));
            if (kv != NULL && kv->tx.parts > 0)
                commands += kv->figures.changes + kv->figures.hits + kv->figures.misses;
        }
    }
    if (commands > commands_in_transactions)
        mix->backlog_ns = world->now_ns;
    commands_in_transactions = commands;
}

static bool has_occurred(const struct mix *mix)
{
    return !mix->world->healed && clients.spanning_ns > 0;
}

const struct feature distance_feature = {.name = "distance",
                                         .evidence = "distant nodes committed before the faults ended",
                                         .percent = 20,
                                         .start = start,
                                         .act = act,
                                         .has_occurred = has_occurred};
