/* What scripts, checkers and reports may ask of a world. */
#include <string.h>

#include "lab/world/workload/workload.h"
#include "lab/world/world_state.h"
#include "node/roster.h"

const char *world_fault_name(enum world_fault_bit bit)
{
#define WORLD_FAULT_TEXT(name, text, what) text,
    static const char *const names[] = {WORLD_FAULTS(WORLD_FAULT_TEXT)};
#undef WORLD_FAULT_TEXT
    return (unsigned)bit < WORLD_FAULT_COUNT ? names[bit] : "?";
}

uint32_t world_fault_find(const char *name)
{
    for (unsigned i = 0; i < WORLD_FAULT_COUNT; i++)
        if (strcmp(name, world_fault_name((enum world_fault_bit)i)) == 0)
            return 1u << i;
    return strcmp(name, "timing") == 0 ? WORLD_TIMING_FAULTS : 0;
}

int64_t world_now_ns(const struct world *world)
{
    return world->now_ns;
}

bool world_is_up(const struct world *world, uint32_t place)
{
    return place < world->node_count && world->processes[place].up;
}

bool world_is_healed(const struct world *world)
{
    return world->healed;
}

bool world_member_status(const struct world *world, uint32_t place, struct member_status *out)
{
    return place < world->node_count && process_status(&world->processes[place], out);
}

uint32_t world_orderer(const struct world *world)
{
    uint32_t found = 0;
    uint64_t term = 0;
    for (uint32_t i = 0; i < world->member_count; i++) {
        struct member_status status;
        if (!process_status(&world->processes[i], &status) || status.orderer != i + 1 || status.term < term)
            continue;
        term = status.term;
        found = i + 1;
    }
    return found;
}

uint64_t world_requests(const struct world *world, uint32_t client)
{
    return client < world->client_count ? world->clients[client].requests : 0;
}

const struct world_operation *world_history(const struct world *world, size_t *count)
{
    *count = world->history.count;
    return world->history.list;
}

bool world_history_whole(const struct world *world)
{
    return !world->history_torn;
}

struct span world_key_name(const struct world *world, uint32_t key)
{
    return key < world->keys.count ? world->keys.list[key] : (struct span){0};
}

bool world_has_keys(const struct world_options *options)
{
    return workload_of(options)->model == MODEL_REGISTERS || workload_of(options)->model == MODEL_KEYSPACE;
}

static bool settings_fit(const struct world_options *options, char *why, size_t why_size)
{
    uint32_t members[WORLD_NODES_MAX];
    for (uint32_t i = 0; i < WORLD_NODES_MAX; i++)
        members[i] = i + 1;
    struct group_spec spec = {.name = "world",
                              .members = members,
                              .member_count = world_founders(options),
                              .protocol = options->protocol,
                              .settings = options->settings};
    return spec_check(&spec, why, why_size) == 0;
}

static bool breaks_succession(const struct world_options *options)
{
    for (const char *const *rule = options->rules_off; *rule != NULL; rule++)
        if (rule_has_owner(*rule, "succession"))
            return true;
    return false;
}

bool world_gateways_fit(const struct world_options *options, char *why, size_t why_size)
{
    const struct protocol *protocol = options->protocol;
    const char *what = NULL, *served = workload_of(options)->service;
    bool dialogue = workload_of(options)->dialogue != NULL;
    if (protocol->members_max != 0 && options->node_count > protocol->members_max) {
        snprintf(why, why_size, "%s takes at most %u nodes", protocol->name, protocol->members_max);
        return false;
    }
    if (world_process_count(options) > (options->followers ? WORLD_NODES_MAX : WORLD_MEMBERS_MAX))
        what = options->followers ? "there are at most 128 nodes" : "there are at most 64 nodes and gateways";
    else if (dialogue && (!protocol_is_consensus(protocol) || strcmp(options->service->name, served) != 0))
        what = "the workloads transactions and locks are for the keyspace under raft, paxos and pbft";
    else if (dialogue && (options->gateways > 0 || options->founders > 0))
        what = "the workloads transactions and locks go with neither gateways nor founders";
    else if (options->gateways > 0 && (!protocol->traits.one_log || !workload_is_served(workload_of(options))))
        what = "gateways are for protocols that replicate the keyspace, such as raft, paxos and pbft";
    else if (options->gateways > 0 && workload_of(options)->model == MODEL_MESSAGES)
        what = "gateways do not serve MQTT";
    else if (options->founders > 0 && (!protocol->traits.one_log || !workload_is_served(workload_of(options))))
        what = "members change under protocols that replicate the keyspace, such as raft, paxos and pbft";
    else if (options->founders > options->node_count ||
             (options->founders > 0 && !options->followers && options->node_count > ROSTER_MEMBERS_MAX))
        what = "founders are some of the nodes, and where members change there are at most 16 nodes";
    else if (options->founders == 0 && breaks_succession(options))
        what = "that is a rule of successions, and there are none (--founders 3)";
    else if (options->gateways == 0 && (options->vote > 0 || options->gateway_ablations != 0))
        what = "it is gateways that vote, and there are none (--gateways 2)";
    else if (options->vote > world_founders(options))
        what = "there are fewer members than answers to be compared";
    else if (options->vote > 0 && protocol->masks == MASKS_ARBITRARY)
        what = "how many answers are compared follows from the protocol, which masks arbitrary failures";
    else if (options->detector != NULL)
        what = node_detector_unfit(options->detector, protocol, options->node_count);
    snprintf(why, why_size, "%s", what != NULL ? what : "");
    return what == NULL && settings_fit(options, why, why_size);
}

int64_t world_round_trip_ns(const struct world *world)
{
    return 2 * world->network.distance_ns;
}
