/* Nodes and groups, for people or programs (member_table.h). */
#include "tools/members/member_table.h"

#include <stdio.h>

#include <jansson.h>

#include "admin/table.h"

static const char *standing(const struct listed_group *first, const struct listed_node *listed)
{
    uint32_t node = listed->seat.node;
    if (listed->follower)
        return listed_node_is_replica(listed) ? "replica" : "follower";
    return node_set_has(&first->members, node) ? "member" : node_set_has(&first->leaving, node) ? "leaving" : "learner";
}

/* Programs know a node that stays a learner as a "follower". For people, that word means a voter. */
static const char *standing_for_people(const struct listed_group *first, const struct listed_node *listed)
{
    return listed->follower && !listed_node_is_replica(listed) ? "learner" : standing(first, listed);
}

static const char *or_dash(const char *text)
{
    return text[0] != '\0' ? text : "-";
}

static void print_replicas(const struct member_view *view)
{
    struct table table = {.alignment = ""};
    uint32_t count = 0;
    table_row(&table, "REPLICA\tSITE\tFOLLOWS");
    for (const struct listed_node *node = view->nodes; node < view->nodes + view->node_count; node++) {
        if (!listed_node_is_replica(node))
            continue;
        table_row(&table, "%u\t%s\t%s", node->seat.node, or_dash(node->replica.site),
                  node->replica.groups[0] != '\0' ? node->replica.groups : "all groups");
        count++;
    }
    if (count > 0) {
        table_write(&table, false, stdout);
        putchar('\n');
    }
    table_clear(&table);
}

void member_table_print_shortfall(const struct listed_group *first)
{
    if (first->asked_k > first->k)
        printf(
            "group default is degraded: it has k = %u, and was set up with k = %u; undrain or join a node, or accept "
            "that with `lockstep member tolerate %u`\n",
            first->k, first->asked_k, first->k);
}

static void print_table(const struct pursuit *pursuit, const struct member_view *view)
{
    const struct listed_group *group;
    struct table table = {.alignment = ""};
    table_row(&table, "NODE\tADDRESS\tPEER ADDRESS\tSTANDING\tUP");
    for (const struct listed_node *node = view->nodes; node < view->nodes + view->node_count; node++)
        table_row(&table, "%u\t%s\t%s\t%s\t%s", node->seat.node, or_dash(node->client_address),
                  or_dash(node->seat.address), standing_for_people(&view->groups[0], node),
                  node->connected ? "yes" : "no");
    table_write(&table, false, stdout);
    table_clear(&table);
    putchar('\n');
    print_replicas(view);
    table_row(&table, "GROUP\tPROTOCOL\tK\tLEADER\tMEMBERS\tPLANNED\tLEAVING");
    for (uint32_t i = 0; (group = pursuit_group(pursuit, i)) != NULL; i++) {
        char texts[4][NODE_SET_TEXT_SIZE];
        struct node_set leader = {group->leader != 0, {group->leader}};
        table_row(&table, "%s\t%s\t%u\t%s\t%s\t%s\t%s", group->name, group->protocol, group->k,
                  node_set_print(&leader, texts[0]), node_set_print(&group->members, texts[1]),
                  node_set_print(&group->planned, texts[2]), node_set_print(&group->leaving, texts[3]));
    }
    table_write(&table, false, stdout);
    table_clear(&table);
    member_table_print_shortfall(&view->groups[0]);
    for (view = pursuit->census.views; view < pursuit->census.views + pursuit->census.count; view++)
        for (group = view->groups; group < view->groups + view->group_count; group++)
            if (group->stays_for > 0)
                printf("node %u stays in group %s for %u of its clients\n", view->node, group->name, group->stays_for);
}

static json_t *set_json(const struct node_set *set)
{
    json_t *array = json_array();
    for (uint32_t i = 0; i < set->count; i++)
        json_array_append_new(array, json_integer(set->nodes[i]));
    return array;
}

static json_t *group_json(const struct listed_group *group)
{
    return json_pack("{s:s, s:s, s:I, s:I, s:I, s:I, s:o, s:o, s:o}", "name", group->name, "protocol", group->protocol,
                     "k", (json_int_t)group->k, "asked_k", (json_int_t)group->asked_k, "leader",
                     (json_int_t)group->leader, "successions", (json_int_t)group->instance, "members",
                     set_json(&group->members), "planned", set_json(&group->planned), "leaving",
                     set_json(&group->leaving));
}

static json_t *node_json(const struct listed_group *first, const struct listed_node *node)
{
    json_t *object = json_pack("{s:I, s:s, s:s, s:s, s:b}", "node", (json_int_t)node->seat.node, "address",
                               node->client_address, "peer_address", node->seat.address, "standing",
                               standing(first, node), "up", (int)node->connected);
    if (node->replica.node != 0) {
        json_object_set_new(object, "site", json_string(node->replica.site));
        json_object_set_new(object, "shares", json_boolean(node->replica.shares));
        json_object_set_new(object, "follows", json_string(node->replica.groups));
    }
    return object;
}

static void print_json(const struct pursuit *pursuit, const struct member_view *view)
{
    const struct listed_group *group;
    json_t *nodes = json_array(), *groups = json_array();
    for (uint32_t i = 0; i < view->node_count; i++)
        json_array_append_new(nodes, node_json(&view->groups[0], &view->nodes[i]));
    for (uint32_t i = 0; (group = pursuit_group(pursuit, i)) != NULL; i++)
        json_array_append_new(groups, group_json(group));
    json_t *all = json_pack("{s:o, s:o}", "nodes", nodes, "groups", groups);
    json_dumpf(all, stdout, JSON_INDENT(2));
    putchar('\n');
    json_decref(all);
}

void member_table_print(const struct pursuit *pursuit)
{
    (pursuit->json ? print_json : print_table)(pursuit, census_witness(&pursuit->census, 0));
}
