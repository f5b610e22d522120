/* The nodes open the port for MQTT, and so create the group `mqtt`. Its clients and its checker are those of the
 * workload `mqtt` (lab/world/workload/broker.c).
 *
 * Those clients are always busy, and move on when a node closes their connection. So at the end one of them must also
 * succeed in being idle at a node without a copy of the group. */
#include "access/broker_link.h"
#include "lab/mix/feature.h"
#include "node/node_copy.h"

enum { CLIENTS = 3 };

extern const struct workload broker_workload;

static uint64_t satisfied; /* a bit for each client that has published after the healing */
static uint32_t idle_node; /* at which the first client is to be idle; 0: none */
static bool has_idled;

static void configure(struct mix *mix)
{
    satisfied = 0;
    idle_node = 0;
    has_idled = false;
    mix_open_front(mix, broker_workload.conversation->front);
}

static void start(struct mix *mix)
{
    mix->workload.conversation = broker_workload.conversation;
    mix->workload.conversation->begin(mix->world);
}

static bool ask(struct world *world, struct client *client, uint32_t node)
{
    satisfied |= (uint64_t)client->wrote_after_heal << client->number;
    if (idle_node == 0 || has_idled || client->number != (uint32_t)__builtin_ctzll(satisfied))
        return broker_workload.ask(world, client, node);
    has_idled = broker_workload.conversation->idle_at(world, client, idle_node);
    return false;
}

static void act(struct mix *mix)
{
    if (mix->world->healed)
        mix->workload.conversation->wind_down(mix->world);
}

static bool has_occurred(const struct mix *mix)
{
    return !mix->world->healed && mix->workload.conversation->received(mix->world) > 0;
}

static bool has_settled(struct mix *mix)
{
    if (__builtin_popcountll(satisfied) < CLIENTS)
        return UNSETTLED("PROGRESS a client of MQTT cannot publish");
    const char *owed = mix->workload.conversation->owed(mix->world);
    return owed == NULL || UNSETTLED("%s", owed);
}

static bool forwards_to_broker(const struct process *process)
{
    if (!process->up || process->removed || !directory_is_sharded(node_directory(process->node)))
        return false;
    const struct directory_group *group = directory_find(node_directory(process->node), span_string(BROKER_GROUP));
    uint64_t index;
    return group != NULL && !node_copy_index(process->node, group->number, &index);
}

static bool has_converged(struct mix *mix)
{
    const struct world *world = mix->world;
    uint32_t first = mix_setting(mix, FEATURE_mqtt, world->node_count);
    for (uint32_t i = 0; i < world->node_count && !has_idled; i++) {
        const struct process *process = &world->processes[(first + i) % world->node_count];
        if (!forwards_to_broker(process))
            continue;
        if (idle_node == 0)
            mix->backlog_ns = world->now_ns; /* a run that has settled late has time for this too */
        idle_node = process->place + 1;
        return UNSETTLED(
            "IDLE a client of MQTT at node %u, which has no copy of the broker, does not stay connected or "
            "does not get its own message with QoS 0",
            idle_node);
    }
    return true;
}

const struct feature mqtt_feature = {.name = "mqtt",
                                     .evidence = "a message arrived before the faults ended",
                                     .percent = 30,
                                     .configure = configure,
                                     .start = start,
                                     .client_count = CLIENTS,
                                     .ask = ask,
                                     .act = act,
                                     .has_occurred = has_occurred,
                                     .has_settled = has_settled,
                                     .has_converged = has_converged};
