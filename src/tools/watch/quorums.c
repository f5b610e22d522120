/* Groups and their quorums (quorums.h). */
#include "tools/watch/quorums.h"

#include <string.h>

#include "tools/watch/findings.h"
#include "tools/watch/survey.h"
#include "contract/protocol.h"
#include "protocol/registry.h"

const json_t *group_at(const json_t *node, const json_t *group)
{
    return figure_holds(node, .gateway) ? NULL
                                        : figure_find(figure_list(node, .groups), .group, figure_id(group, .group));
}

static bool is_newer(const json_t *group, const json_t *other)
{
    uint32_t instance = figure_id(group, .instance), other_instance = figure_id(other, .instance);
    return instance != other_instance ? instance > other_instance : figure(group, .commit) > figure(other, .commit);
}

json_t *groups_of(const json_t *nodes)
{
    json_t *groups = json_array();
    FOR_EACH (node, nodes)
        FOR_EACH (group, figure_holds(node, .gateway) ? NULL : figure_at(node, .groups)) {
            if (figure_find(groups, .group, figure_id(group, .group)) != NULL)
                continue;
            const json_t *newest = group;
            FOR_EACH (other, nodes)
                if (is_newer(group_at(other, group), newest) && group_at(other, group) != NULL)
                    newest = group_at(other, group);
            json_array_append(groups, (json_t *)newest);
        }
    return groups;
}

bool ids_have(const json_t *ids, uint32_t id)
{
    FOR_EACH (each, ids)
        if (json_number_value(each) == id)
            return true;
    return false;
}

uint32_t group_quorum(const json_t *group)
{
    const struct protocol *protocol = protocol_find(figure_text(group, .protocol));
    if (protocol == NULL || protocol->traits.quorum == NULL)
        return 0;
    uint32_t members = figure_id(group, .members), listed = (uint32_t)json_array_size(figure_list(group, .member_ids));
    if (figure_at(group, .k) != NULL)
        return protocol->traits.quorum(listed, figure_id(group, .k));
    /* The highest k needs the largest quorum, so it is the safe guess for a node that does not tell its own. */
    return protocol->traits.quorum(members, protocol_faults_masked(protocol, members));
}

bool member_is_suspended(const json_t *node, const json_t *group)
{
    return figure_find(figure_list(node, .suspended_groups), .group, figure_id(group, .group)) != NULL;
}

const char *member_defect(const json_t *node, const json_t *group)
{
    const json_t *own = group_at(node, group);
    if (!survey_answered(node))
        return figure_at(node, .foreign) != NULL ? "belongs to another cluster" : "does not answer";
    if (disk_is_full(node))
        return "has a full disk";
    if (disk_is_stalled(node))
        return "has a stalled disk";
    if (member_is_suspended(node, group))
        return "has too little memory";
    if (own == NULL || !figure_holds(own, .voter) || figure_holds(own, .doubts))
        return "does not vote";
    return NULL;
}

bool member_awaits_view(const json_t *own)
{
    return strcmp(figure_text(own, .role), "refilled") == 0;
}

bool node_is_empty(const json_t *node)
{
    return strcmp(figure_text(json_array_get(figure_list(node, .groups), 0), .role), "waiting") == 0;
}

static bool hears(const json_t *node, const json_t *other)
{
    return node != other && node_hears(node, figure_id(other, .node));
}

bool nodes_linked(const json_t *node, const json_t *other)
{
    return hears(node, other) && hears(other, node);
}

static uint32_t linked_with(const json_t *nodes, const json_t *ids, const json_t *id)
{
    const json_t *node = figure_find(nodes, .node, id_in(id));
    uint32_t count = 1;
    FOR_EACH (other, ids)
        count += nodes_linked(node, figure_find(nodes, .node, id_in(other)));
    return count;
}

/* Leaving out one member can leave another with too few links, so the search starts again after each. */
uint32_t quorum_linked(const json_t *nodes, const json_t *ids, uint32_t needed)
{
    json_t *left = json_copy((json_t *)ids);
    for (size_t place = 0; place < json_array_size(left);) {
        if (linked_with(nodes, left, json_array_get(left, place)) >= needed) {
            place++;
        } else {
            json_array_remove(left, place);
            place = 0;
        }
    }
    uint32_t count = (uint32_t)json_array_size(left);
    json_decref(left);
    return count;
}
