/* lockstep plan shards: where the balancer would put shards, and what the loss of a zone would do. The answers come
 * from the function that the balancer itself calls (placement/placement.h). */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/heap_system.h"
#include "lab/cli/cli.h"
#include "admin/table.h"
#include "node/roster.h"
#include "placement/placement.h"
#include "service/directory/directory.h"

#define HEAP_BYTES ((size_t)64 << 20)
enum {
    NODES_MAX = ROSTER_NODES_MAX,
    GROUPS_MAX = DIRECTORY_GROUPS_MAX + 1,
    FOUNDERS = 3,
    LIST_SIZE = 4 * PLACEMENT_MEMBERS_MAX + 1
};

struct wish {
    uint32_t machines, zones, nodes_per_machine, shards, copies;
    bool json;
};

struct model {
    struct placement_cluster cluster;
    struct placement_node nodes[NODES_MAX];
    struct placement_group groups[GROUPS_MAX];
};

/* ---- the placement ---- */

/* As a real cluster does, it begins with a few nodes that have all data. The machines go to the zones in turn. */
static bool place(const struct wish *wish, struct model *model, struct heap *heap)
{
    uint32_t count = wish->machines * wish->nodes_per_machine;
    model->cluster = (struct placement_cluster){model->nodes, count, model->groups, 1, placement_usual_goals()};
    model->cluster.goals.copies = wish->copies;
    model->cluster.goals.groups_max = DIRECTORY_GROUPS_MAX;
    model->cluster.goals.thorough = true;
    model->groups[0] = (struct placement_group){.kind = PLACEMENT_UNSHARDED, .end_slot = SLOT_COUNT, .leader = 1};
    for (uint32_t i = 0; i < count; i++) {
        uint32_t machine = i % wish->machines;
        model->nodes[i] =
            (struct placement_node){.id = i + 1, .zone = machine % wish->zones + 1, .machine = machine + 1};
        if (i < FOUNDERS || i < wish->copies)
            placement_add(&model->groups[0].members, i + 1);
    }
    (void)placement_divide(&model->cluster, 0, SLOT_COUNT, wish->shards);
    return placement_settle(&model->cluster, heap, NULL, NULL) >= 0;
}

static json_t *ids_of(const struct placement_members *members)
{
    json_t *ids = json_array();
    for (uint32_t i = 0; i < members->count; i++)
        json_array_append_new(ids, json_integer(members->nodes[i]));
    return ids;
}

static json_t *node_rows(const struct placement_cluster *cluster)
{
    json_t *rows = json_array();
    for (const struct placement_node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        int copies = 0, leads = 0;
        for (uint32_t i = 1; i < cluster->group_count; i++) {
            copies += placement_has(&cluster->groups[i].members, node->id);
            leads += cluster->groups[i].leader == node->id;
        }
        json_array_append_new(rows,
                              json_pack("{s:i,s:i,s:i,s:i,s:i}", "node", (int)node->id, "machine", (int)node->machine,
                                        "zone", (int)node->zone, "shards", copies, "leads", leads));
    }
    return rows;
}

static json_t *shard_rows(const struct placement_cluster *cluster)
{
    json_t *rows = json_array();
    for (uint32_t slot = 0; slot < SLOT_COUNT;) {
        const struct placement_group *at = cluster->groups + 1;
        while (at->first_slot != slot)
            at++;
        json_array_append_new(rows, json_pack("{s:i,s:i,s:i,s:o}", "first_slot", (int)slot, "last_slot",
                                              (int)at->end_slot - 1, "leader", (int)at->leader, "members",
                                              ids_of(&at->members)));
        slot = at->end_slot;
    }
    return rows;
}

/* ---- the loss of a zone ---- */

static struct placement_members survivors(const struct placement_cluster *cluster, const struct placement_group *group)
{
    struct placement_members left = {0};
    for (uint32_t i = 0; i < group->members.count; i++)
        if (placement_node_of(cluster, group->members.nodes[i])->health == PLACEMENT_UP)
            placement_add(&left, group->members.nodes[i]);
    return left;
}

/* The number of copies of shards on nodes that are not up. */
static int missing_copies(const struct placement_cluster *cluster)
{
    uint32_t count = 0;
    for (uint32_t i = 1; i < cluster->group_count; i++)
        count += cluster->groups[i].members.count - survivors(cluster, &cluster->groups[i]).count;
    return (int)count;
}

/* NULL: the heap is full. */
static json_t *loss_of(const struct model *whole, uint32_t zone, struct model *model, struct heap *heap)
{
    struct placement_cluster *cluster = &model->cluster;
    int stopped = 0, lost = 0;
    *model = *whole;
    cluster->nodes = model->nodes;
    cluster->groups = model->groups;
    cluster->goals.thorough = false;
    for (uint32_t i = 0; i < cluster->node_count; i++)
        cluster->nodes[i].health = cluster->nodes[i].zone == zone ? PLACEMENT_DEAD : PLACEMENT_UP;
    for (struct placement_group *group = cluster->groups; group < cluster->groups + cluster->group_count; group++) {
        struct placement_members left = survivors(cluster, group);
        if (2 * left.count <= group->members.count)
            group->leader = 0;
        else if (!placement_has(&left, group->leader))
            group->leader = left.nodes[0];
        stopped += group->kind == PLACEMENT_SHARD && group->leader == 0;
        lost += group->kind == PLACEMENT_SHARD && left.count == 0;
    }
    int missing = missing_copies(cluster);
    bool default_stops = cluster->groups[0].leader == 0; /* and with it the balancer */
    if (!default_stops && placement_settle(cluster, heap, NULL, NULL) < 0)
        return NULL;
    return json_pack("{s:i,s:b,s:i,s:i,s:i,s:i}", "zone", (int)zone, "default_stops", default_stops, "shards_stopped",
                     stopped, "shards_lost", lost, "copies_lost", missing, "copies_replaced",
                     missing - missing_copies(cluster));
}

/* ---- the report ---- */

static int number(const json_t *row, const char *name)
{
    return (int)json_integer_value(json_object_get(row, name));
}

static const char *list_of(const json_t *ids, char out[LIST_SIZE])
{
    for (size_t i = 0, size = 0; i < json_array_size(ids); i++)
        size += (size_t)snprintf(out + size, LIST_SIZE - size, "%s%d", i > 0 ? "," : "",
                                 (int)json_integer_value(json_array_get(ids, i)));
    return out;
}

static void print_table(struct table *table)
{
    table_write(table, false, stdout);
    table_clear(table);
    putchar('\n');
}

static void print_text(const json_t *report)
{
    struct table table = {.alignment = "lrl"};
    char list[LIST_SIZE];
    const json_t *row;
    size_t i;
    bool harmless = true;
    table_row(&table, "SLOTS\tLEADER\tMEMBERS");
    json_array_foreach (json_object_get(report, "shards"), i, row)
        table_row(&table, "%d-%d\t%d\t%s", number(row, "first_slot"), number(row, "last_slot"), number(row, "leader"),
                  list_of(json_object_get(row, "members"), list));
    print_table(&table);
    table.alignment = "rrrrrr";
    table_row(&table, "NODE\tMACHINE\tZONE\tSHARDS\tLEADS");
    json_array_foreach (json_object_get(report, "nodes"), i, row)
        table_row(&table, "%d\t%d\t%d\t%d\t%d", number(row, "node"), number(row, "machine"), number(row, "zone"),
                  number(row, "shards"), number(row, "leads"));
    print_table(&table);
    table_row(&table, "WITHOUT ZONE\tDEFAULT\tSHARDS STOPPED\tSHARDS LOST\tCOPIES LOST\tREPLACED");
    json_array_foreach (json_object_get(report, "losses"), i, row) {
        bool default_stops = json_is_true(json_object_get(row, "default_stops"));
        table_row(&table, "%d\t%s\t%d\t%d\t%d\t%d", number(row, "zone"), default_stops ? "stops" : "works",
                  number(row, "shards_stopped"), number(row, "shards_lost"), number(row, "copies_lost"),
                  number(row, "copies_replaced"));
        harmless &= !default_stops && number(row, "shards_stopped") == 0;
    }
    print_table(&table);
    printf("The voters of `default` are %s.\n", list_of(json_object_get(report, "voters"), list));
    puts(harmless
             ? "The loss of any one zone stops nothing."
             : "The loss of a zone can stop the cluster or a part of it. No zone may have half of a shard's copies.");
}

/* NULL: the heap is full. */
static json_t *report_of(const struct wish *wish, struct heap *heap)
{
    struct model *models = heap_alloc(heap, 2 * sizeof *models);
    if (models == NULL || !place(wish, models, heap))
        return NULL;
    json_t *losses = json_array();
    for (uint32_t zone = 1; zone <= wish->zones; zone++) {
        if (json_array_append_new(losses, loss_of(models, zone, models + 1, heap)) != 0) {
            json_decref(losses);
            return NULL;
        }
    }
    return json_pack("{s:o,s:o,s:o,s:o}", "shards", shard_rows(&models->cluster), "nodes", node_rows(&models->cluster),
                     "voters", ids_of(&models->groups[0].members), "losses", losses);
}

static int run(int argc, char **argv)
{
    struct wish wish = {
        .machines = 6, .zones = 3, .nodes_per_machine = 1, .shards = 12, .copies = placement_usual_goals().copies};
    (void)subcommand_read(&cli_plan_shards, &wish, argc, argv);
    uint32_t nodes = wish.machines * wish.nodes_per_machine;
    if (wish.zones > wish.machines)
        subcommand_refuse(&cli_plan_shards, "each zone needs a machine, but --zones is %u and --machines is %u",
                          wish.zones, wish.machines);
    if (nodes > NODES_MAX)
        subcommand_refuse(&cli_plan_shards, "that makes %u nodes, and the limit is %d", nodes, NODES_MAX);
    if (wish.copies > nodes)
        subcommand_refuse(&cli_plan_shards, "each copy needs a node, but --copies is %u and the number of nodes is %u",
                          wish.copies, nodes);
    struct heap *heap = heap_create_system(HEAP_BYTES);
    json_t *report = heap != NULL ? report_of(&wish, heap) : NULL;
    if (report == NULL)
        fputs("lockstep plan shards: there is no memory for the model\n", stderr);
    else if (!wish.json)
        print_text(report);
    else if (json_dumpf(report, stdout, JSON_INDENT(2)) == 0)
        putchar('\n');
    json_decref(report);
    if (heap != NULL)
        heap_destroy_system(heap);
    return report != NULL ? CLI_OK : CLI_FAILED;
}

#define AT(field) OPTION_AT(struct wish, field)

static const struct option options[] = {
    {"machines", 0, OPTION_NUMBER, "N", AT(machines), 1, NODES_MAX, .help = "how many machines there are"},
    {"zones", 0, OPTION_NUMBER, "N", AT(zones), 1, NODES_MAX,
     .help = "how many zones there are; the machines are assigned to them in turn"},
    {"nodes-per-machine", 0, OPTION_NUMBER, "N", AT(nodes_per_machine), 1, NODES_MAX, .help = "how many nodes each machine runs"},
    {"shards", 0, OPTION_NUMBER, "N", AT(shards), 1, DIRECTORY_GROUPS_MAX, .help = "how many shards there are"},
    {"copies", 0, OPTION_NUMBER, "N", AT(copies), 1, PLACEMENT_COPIES_MAX, .help = "how many copies each shard has"},
    {"json", 0, OPTION_ON, NULL, AT(json), .help = "print the result as JSON"},
    {0}};

const struct subcommand cli_plan_shards = {
    "plan shards", NULL, run, .options = options,
    .about =
        "Shows where the balancer would put equal shards on equal machines, and what the loss of each zone would do:\n"
        "which groups stop, and how many of the lost copies the other zones can replace. It needs no cluster."};
