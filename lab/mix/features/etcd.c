/* The nodes open etcd's port, and so create the group `names`. Its clients and its checker are those of the workload
 * `names` (lab/world/world_names.h). */
#include "lab/world/world_names.h"
#include "lab/mix/feature.h"

enum { CLIENTS = 3 };

extern const struct workload names_workload;

static uint64_t satisfied; /* a bit for each client whose watch has seen its put after the healing */

static void configure(struct mix *mix)
{
    satisfied = 0;
    mix_open_front(mix, "etcd");
}

static void start(struct mix *mix)
{
    names_begin(mix->world);
}

static bool ask(struct world *world, struct client *client, uint32_t node)
{
    satisfied |= (uint64_t)client->wrote_after_heal << client->number;
    if (client->wire != NULL && client->failures > 0) { /* without shards, only the group's members serve it */
        world_do(world, &(struct plan_item){.kind = PLAN_LEAVE, .client = client->number});
        return false;
    }
    return !client->wrote_after_heal && names_workload.ask(world, client, node);
}

static bool has_occurred(const struct mix *mix)
{
    return !mix->world->healed && mix->world->names->history.state_count > 3;
}

static bool has_settled(struct mix *mix)
{
    (void)mix;
    return __builtin_popcountll(satisfied) == CLIENTS || UNSETTLED("PROGRESS a client of etcd does not see its put");
}

const struct feature etcd_feature = {.name = "etcd",
                                     .evidence = "three revisions were made before the faults ended",
                                     .percent = 30,
                                     .configure = configure,
                                     .start = start,
                                     .client_count = CLIENTS,
                                     .ask = ask,
                                     .has_occurred = has_occurred,
                                     .has_settled = has_settled};
