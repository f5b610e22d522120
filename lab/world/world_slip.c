/* Starts with a mistaken list of members (world_slip.h). */
#include "lab/world/world_slip.h"

#include <string.h>

#include "base/error.h"
#include "lab/world/world_state.h"

enum { SLIPS_ONE_IN = 4 };

bool slip_plan(struct world *world, const struct plan_item *item)
{
    if (item->node > world->member_count)
        return false;
    world->processes[item->node - 1].slip.listed = item->set | place_set_of(item->node - 1);
    return true;
}

/* The draw is by key, and a refused start takes no time, so a slip moves nothing else in a run. */
void slip_died(struct process *process)
{
    struct world *world = process->world;
    const struct world_options *options = &world->options;
    struct random dice = world_dice(options->seed, KEY_SLIP, process->place, process->boots);
    if (options->plan != NULL || !faults_drawn(world, WORLD_CRASH) || !options->protocol->traits.one_log ||
        !options->protocol->durable || process->twin_of != NULL || !random_chance(&dice, 1, SLIPS_ONE_IN))
        return;
    place_set set = random_chance(&dice, 1, 2) ? 0 : random_u64(&dice) & place_set_below(world->member_count);
    world_do(world, &(struct plan_item){.kind = PLAN_WRONG_PEERS,
                                        .at_ns = world->now_ns,
                                        .node = process->id,
                                        .set = set | place_set_of(process->place)});
}

/* An empty directory without peers rightly begins a new cluster, so a slip needs a directory that is intact. */
static bool can_slip(const struct process *process)
{
    const struct world *world = process->world;
    return process->life > 0 && !process->amnesiac && !process->turned && !process->disk.medium.ill &&
           !world_disk_is_ill(&process->disk) && !world->unborn && !world->healed && process->mirror == NULL &&
           process->options.group_count == 1 && spec_member_place(&process->spec, process->id) >= 0;
}

/* Returns false if the list is the right one after all. */
static bool make_wrong_options(struct process *process, place_set listed)
{
    struct slip *slip = &process->slip;
    slip->options = process->options;
    slip->spec = process->spec;
    slip->options.groups = &slip->spec;
    slip->options.peers = slip->peers;
    slip->spec.members = slip->members;
    slip->options.peer_count = slip->spec.member_count = slip->options.tagged_members.count = 0;
    for (uint32_t i = 0; i < process->spec.member_count; i++) {
        uint32_t id = process->spec.members[i];
        if ((listed >> (id - 1) & 1) == 0)
            continue;
        slip->members[slip->spec.member_count++] = id;
        if (id != process->id)
            slip->peers[slip->options.peer_count++] = id;
    }
    slip->spec.k = world_k_of(slip->spec.protocol, slip->spec.member_count);
    return slip->spec.member_count < process->spec.member_count;
}

/* What a refused process has submitted must not take effect under the next one. Its machine runs on. */
static void drop_operations(struct world_disk *disk)
{
    if (disk->pending == NULL)
        return;
    bool ran_on = disk->manner.runs_on;
    disk->manner.runs_on = true;
    world_disk_crash_by(disk, 0);
    disk->manner.runs_on = ran_on;
}

int slip_create_node(struct process *process, char *why, size_t why_size)
{
    /* On a real host the tag of the directory confirms the right list. */
    struct identity_nodes *tagged = &process->options.tagged_members;
    tagged->count = process->spec.member_count;
    memcpy(tagged->ids, process->spec.members, tagged->count * sizeof tagged->ids[0]);
    place_set listed = process->slip.listed;
    process->slip.listed = 0;
    if (listed != 0 && can_slip(process) && make_wrong_options(process, listed)) {
        trace_line(process->world, process, "is started with only %u members in its options",
                   process->slip.spec.member_count);
        int error = node_create(&process->node, process->heap, &process->slip.options, why, why_size);
        if (error != ERROR_WRONG_CLUSTER && error != ERROR_INVALID)
            return error;
        trace_line(process->world, process, "refuses to start: %s", why);
        drop_operations(&process->disk);
        process->heap = heap_init(process->region, process->region_size);
        process->disk.spent_ns = 0;
        why[0] = '\0';
    }
    return node_create(&process->node, process->heap, &process->options, why, why_size);
}
