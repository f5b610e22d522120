/* Reading MEMBER.LIST (member_view.h). */
#include "tools/members/member_view.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "admin/figures.h"
#include "base/sorted.h"
#include "contract/protocol.h"
#include "protocol/registry.h"

bool node_set_has(const struct node_set *set, uint32_t node)
{
    for (uint32_t i = 0; i < set->count; i++)
        if (set->nodes[i] == node)
            return true;
    return false;
}

void node_set_add(struct node_set *set, uint32_t node)
{
    if (set->count < ROSTER_SEATS_MAX && !node_set_has(set, node))
        sorted_insert(set->nodes, set->count++, node, listed > added);
}

struct node_set node_set_without(const struct node_set *set, const struct node_set *others)
{
    struct node_set rest = {0};
    for (uint32_t i = 0; i < set->count; i++)
        if (!node_set_has(others, set->nodes[i]))
            node_set_add(&rest, set->nodes[i]);
    return rest;
}

bool node_set_equal(const struct node_set *one, const struct node_set *other)
{
    return one->count == other->count && node_set_without(one, other).count == 0;
}

const char *node_set_print(const struct node_set *set, char out[NODE_SET_TEXT_SIZE])
{
    members_print(set->nodes, set->count, out, NODE_SET_TEXT_SIZE);
    return out;
}

/* ---- JSON ---- */

/* Names and addresses go to terminals. */
static void copy_word(const char *word, char *out, size_t size)
{
    snprintf(out, size, "%s", word);
    for (; *out != '\0'; out++)
        if (*out <= ' ' || *out > '~')
            *out = '?';
}

static void seat_read(const json_t *object, struct seat *out)
{
    const char *key = figure_text(object, .key);
    out->node = figure_id(object, .node);
    copy_word(figure_text(object, .peer_address), out->address, sizeof out->address);
    if (sodium_hex2bin(out->key, sizeof out->key, key, strlen(key), NULL, NULL, NULL) != 0)
        memset(out->key, 0, sizeof out->key);
}

static void node_read(const json_t *object, struct listed_node *out)
{
    seat_read(object, &out->seat);
    copy_word(figure_text(object, .client_address), out->client_address, sizeof out->client_address);
    out->connected = figure_holds(object, .connected);
    out->follower = figure_holds(object, .follower);
    const json_t *replica = figure_at(object, .replica);
    out->replica = (struct replica){replica != NULL ? out->seat.node : 0, .promoted = json_is_false(replica)};
    out->replica.shares = json_is_true(figure_at(object, .shares));
    copy_word(figure_text(object, .site), out->replica.site, sizeof out->replica.site);
    copy_word(figure_text(object, .follows), out->replica.groups, sizeof out->replica.groups);
}

/* Those with that flag. With .node it is all of them. */
static struct node_set seats_of(const json_t *group, struct figure flag)
{
    struct node_set set = {0};
    FOR_EACH (seat, figure_list(group, .seats))
        if (figure_number_of(figure_in(seat, flag)) > 0)
            node_set_add(&set, figure_id(seat, .node));
    return set;
}

static void group_read(const json_t *object, struct listed_group *out)
{
    *out = (struct listed_group){.number = figure_id(object, .group),
                                 .instance = figure_id(object, .instance),
                                 .k = figure_id(object, .k),
                                 .planned_k = figure_id(object, .planned_k),
                                 .asked_k = figure_id(object, .asked_k),
                                 .version = (uint64_t)figure_integer(object, .member_list->version),
                                 .seated = seats_of(object, FIGURE(.node)),
                                 .members = seats_of(object, FIGURE(.member)),
                                 .planned = seats_of(object, FIGURE(.planned)),
                                 .filled = seats_of(object, FIGURE(.filled)),
                                 .leaving = seats_of(object, FIGURE(.leaves)),
                                 .shard = figure_holds(object, .shard),
                                 .leader = figure_id(object, .leader),
                                 .stays_for = figure_id(object, .stays_for),
                                 .voter = figure_holds(object, .voter)};
    copy_word(figure_text(object, .name), out->name, sizeof out->name);
    copy_word(figure_text(object, .protocol), out->protocol, sizeof out->protocol);
}

static struct node_set changing_nodes(const json_t *intents)
{
    struct node_set set = {0};
    FOR_EACH (intent, intents)
        FOR_EACH (node, figure_list(intent, .nodes))
            node_set_add(&set, (uint32_t)json_integer_value(node));
    return set;
}

bool member_view_read(struct member_view *out, const char *json, size_t size)
{
    json_t *root = json_loadb(json, size, 0, NULL);
    *out = (struct member_view){.node = figure_id(root, .node),
                                .next = figure_id(root, .next),
                                .cluster = strtoull(figure_text(root, .cluster), NULL, 16),
                                .tag = strtoull(figure_text(root, .tag), NULL, 16),
                                .directory = (uint64_t)figure_integer(root, .member_list->directory),
                                .signatures = figure_holds(root, .signatures)};
    snprintf(out->name, sizeof out->name, "%s", figure_text(root, .name));
    out->changing = changing_nodes(figure_at(root, .intents));
    const json_t *list = figure_at(root, .nodes);
    for (size_t i = 0; i < json_array_size(list) && i < ROSTER_NODES_MAX; i++)
        node_read(json_array_get(list, i), &out->nodes[out->node_count++]);
    list = figure_at(root, .gateways);
    for (size_t i = 0; i < json_array_size(list) && i < DIRECTORY_CLIENTS_MAX; i++)
        seat_read(json_array_get(list, i), &out->gateways[out->gateway_count++]);
    list = figure_at(root, .groups);
    for (size_t i = 0; i < json_array_size(list) && i <= DIRECTORY_GROUPS_MAX; i++)
        group_read(json_array_get(list, i), &out->groups[out->group_count++]);
    json_decref(root);
    return out->node != 0 && out->groups[0].number == 0 && out->groups[0].members.count > 0;
}

const struct listed_group *member_view_group(const struct member_view *view, uint32_t number)
{
    /* Numbers ascend, so none stands behind its own place. */
    for (uint32_t i = number < view->group_count ? number + 1 : view->group_count; i > 0; i--)
        if (view->groups[i - 1].number == number)
            return &view->groups[i - 1];
    return NULL;
}

const struct listed_node *member_view_node(const struct member_view *view, uint32_t node)
{
    for (uint32_t i = 0; i < view->node_count; i++)
        if (view->nodes[i].seat.node == node)
            return &view->nodes[i];
    return NULL;
}

bool listed_node_is_replica(const struct listed_node *node)
{
    return node != NULL && node->replica.node != 0 && !node->replica.promoted;
}

bool listed_group_masks_lies(const struct listed_group *group)
{
    const struct protocol *protocol = protocol_find(group->protocol);
    return protocol != NULL && protocol->masks == MASKS_ARBITRARY;
}

bool listed_group_can_change(const struct listed_group *group)
{
    const struct protocol *protocol = protocol_find(group->protocol);
    return protocol != NULL && protocol_is_consensus(protocol);
}
