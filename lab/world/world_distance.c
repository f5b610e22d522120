/* Distant nodes (world_distance.h). */
#include "lab/world/world_distance.h"

#include "base/time.h"
#include "lab/world/workload/workload.h"
#include "protocol/consensus/shared/pacing.h"

enum { DISTANT_INFLIGHT_BYTES_MIN = 1024, ROUND_TRIP_MS_MAX = 300 };
/* In the longest round trip, the workload of all commands writes about 4 KiB, and that of MQTT over 2 KiB. */
enum { BUSY_INFLIGHT_BYTES_MIN = 8192 };

void distance_widen(struct tuning *tuning, uint64_t bytes_min)
{
    uint32_t messages = tuning->append_inflight_max < PACING_FULL_FLIGHTS ? tuning->append_inflight_max
                                                                          : PACING_FULL_FLIGHTS;
    while (tuning->append_bytes_max * messages < bytes_min)
        tuning->append_bytes_max *= 2;
}

void distance_spread(struct world *world, struct random *random)
{
    struct network *network = &world->network;
    int64_t round_trip_ms = random_chance(random, 1, 2) ? ROUND_TRIP_MS_MAX
                                                        : random_between(random, 20, ROUND_TRIP_MS_MAX);
    network->distance_ns = round_trip_ms * NS_PER_MS / 2;
    struct tuning usual;
    spec_defaults(&usual);
    world->tuning.election_timeout_ns = usual.election_timeout_ns;
    world->tuning.heartbeat_ns = usual.heartbeat_ns;
    /* A link that carries less in a round trip than the clients write in that time could never let a follower catch up.
     */
    bool writes_more = world->options.workload == WORKLOAD_ALL || world->workload->model == MODEL_MESSAGES;
    distance_widen(&world->tuning, writes_more ? BUSY_INFLIGHT_BYTES_MIN : DISTANT_INFLIGHT_BYTES_MIN);
    uint64_t layout = random_below(random, 4), far = random_below(random, world->node_count);
    for (uint32_t place = 0; place < world->node_count; place++)
        network->sites[place] = (uint8_t)(layout == 0 ? place == far : layout == 1 ? place % 2 : place);
}
