/* Opening copies of the nodes' disks (survivors.h). */
#include "lab/world/sites/survivors.h"

#include "base/error.h"
#include "base/heap_system.h"
#include "base/panic.h"
#include "lab/world/world_cache.h"
#include "storage/identity.h"

enum { DISKS_BYTES = 256 << 20 };

struct survivor {
    struct world_disk disk;
    struct group_spec spec;
    struct node_options options;
};

/* The copy gets nothing through which it could reach the world. */
static struct survivor *copy_of(const struct process *process, struct heap *heap)
{
    struct survivor *survivor = heap_alloc(heap, sizeof *survivor);
    invariant(survivor != NULL, "there is room for the survivors");
    world_disk_init(&survivor->disk, heap, 0, DISKS_BYTES, NULL, NULL);
    world_disk_copy(&survivor->disk, &process->disk);
    survivor->disk.door.submit = disk_submit_at_once;
    survivor->spec = process->spec;
    survivor->options = process->options;
    survivor->options.groups = &survivor->spec;
    survivor->options.disk = &survivor->disk.door;
    survivor->options.init = survivor->options.checks_members = false;
    survivor->options.memory_bytes = 0;
    if (process->options.cache.halt != NULL)
        survivor->options.cache = cache_of_tool();
    survivor->options.last_resort = NULL;
    survivor->options.crew = (struct crew_door){0};
    return survivor;
}

static void report_unusable(const struct process *process, const char *why)
{
    if (!world_disk_is_ill(&process->disk))
        world_fail(process->world, "SALVAGE", "the directory of node %u cannot be used for a recovery: %s", process->id,
                   why);
}

/* NULL: it has nothing to give. */
static struct node *open_node(struct survivors *survivors, const struct process *process)
{
    struct survivor *survivor = copy_of(process, survivors->heap);
    struct identity identity;
    struct node *node;
    char why[200] = "";
    if (identity_read(survivor->options.disk, survivors->heap, &identity) != OK || identity.standing != STANDING_MEMBER)
        return NULL;
    void *region = heap_alloc(survivors->heap, process->region_size);
    invariant(region != NULL, "there is room for the survivors");
    int error = node_create(&node, heap_init(region, process->region_size), &survivor->options, why, sizeof why);
    if (error == OK && learner_checkpoints_add(&survivors->salvage.learners, node, survivors->heap))
        return node;
    report_unusable(process, why);
    return NULL;
}

static void add(struct survivors *survivors, const struct process *process, struct node *node)
{
    if (!salvage_add(&survivors->salvage, node, process->address, survivors->heap))
        report_unusable(process, node_failure(node) != NULL ? node_failure(node) : "memory is lacking");
}

void survivors_open(struct survivors *survivors, struct world *world, place_set places)
{
    *survivors = (struct survivors){
        .heap = heap_create_sparse(DISKS_BYTES + world->member_count * world->processes[0].region_size)};
    invariant(survivors->heap != NULL, "there is address space for a recovery (see ulimit -v)");
    struct node *nodes[8 * sizeof places] = {0};
    for (uint32_t place = 0; place < world->member_count; place++)
        if ((places & place_set_of(place)) != 0)
            nodes[place] = open_node(survivors, &world->processes[place]);
    for (uint32_t place = 0; place < world->member_count; place++)
        if (nodes[place] != NULL)
            add(survivors, &world->processes[place], nodes[place]);
}

void survivors_close(struct survivors *survivors)
{
    heap_destroy_system(survivors->heap);
    *survivors = (struct survivors){0};
}
