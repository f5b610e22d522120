/* From keys to groups: which group owns a command's keys, and is it here?
 *
 * access/route.h decides that. This file finds the keys among the words, and says in RESP where a group is not here.
 * Most commands without keys belong to `default`.
 *
 * A node forwards to a Raft or Paxos group of which it has no member. For any other it answers as Redis Cluster does,
 * "MOVED slot host:port", with the node that CLUSTER SLOTS names for the key's slot, so that redis-cli -c and cluster
 * clients find it. A gateway serves all groups whose answers it can compare, and says of the others why not; it sends
 * nobody to a single node that did not ask for that. */
#include "front/resp/core/topology/slot_map.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/front_wrapper.h"
#include "node/node_members.h"
#include "node/node_suspended.h"
#include "protocol/registry.h"

struct span front_member_address(const struct connection *asker, uint32_t group)
{
    struct node_peer_status peer;
    for (uint32_t place = 0; node_peer_status(asker->front->node, place, &peer); place++)
        if (peer.connected && front_peer_address(asker, &peer).size > 0 &&
            route_is_member(&asker->front->access, group, peer.node))
            return front_peer_address(asker, &peer);
    return (struct span){0};
}

const char *front_moved(struct connection *asker, uint32_t group, struct span key)
{
    struct front *front = asker->front;
    struct slot_map map;
    slot_map_of(asker, &map);
    const struct map_node *to = slot_map_redirect(asker, &map, group, slot_of_key(key));
    if (to != NULL)
        return slot_map_moved(front, slot_of_key(key), to);
    buffer_clear(&front->text);
    front_print(&front->text, "CLUSTERDOWN no member of group '%s' is here or connected; nothing was executed",
                front_name_of_group(front, group));
    return front_error_text(front);
}

/* Of a group that this gateway does not ask (node_learn_suits). */
static const char *not_asked(struct connection *asker, const struct directory_group *group)
{
    const struct protocol *protocol = protocol_find(group->protocol);
    struct front *front = asker->front;
    struct span address = front_member_address(asker, group->number);
    struct node_group_status status;
    uint32_t vote = node_group_status(front->node, 0, &status) ? status.spec->vote : 0;
    struct roster roster;
    uint32_t members = node_roster(front->node, group->number, &roster) ? roster_list(&roster, SEAT_MEMBER, NULL) : 0;
    struct buffer *text = &front->text;
    buffer_clear(text);
    if (protocol != NULL && !protocol->traits.one_log)
        front_print(text,
                    "ERR group '%s' runs %s, whose members have no common order and answer each from a state of its "
                    "own, so a gateway cannot compare their answers",
                    group->name, protocol->name);
    else if (members < vote)
        front_print(text, "ERR group '%s' has %u member%s, and this gateway compares the answers of %u (--vote)",
                    group->name, members, members == 1 ? "" : "s", vote);
    else
        front_print(text, "ERR this gateway cannot ask group '%s' (memory, or a protocol that this build lacks: %s)",
                    group->name, group->protocol);
    front_print(text, "; nothing was executed: ask a node of the group");
    if (address.size > 0)
        front_print(text, ", such as %.*s", (int)address.size, (const char *)address.data);
    return front_error_text(front);
}

static const char *suspended(struct connection *asker, uint32_t group)
{
    struct front *front = asker->front;
    struct span address = front_member_address(asker, group);
    buffer_clear(&front->text);
    front_print(&front->text,
                "CLUSTERDOWN this node has too little memory for group '%s', and has suspended its member; nothing was "
                "executed: delete data of its other groups, or restart it with more memory",
                front_name_of_group(front, group));
    if (address.size > 0)
        front_print(&front->text, ", or ask %.*s", (int)address.size, (const char *)address.data);
    return front_error_text(front);
}

const char *front_reach(struct connection *asker, uint32_t group, struct span key)
{
    struct front *front = asker->front;
    switch (route_reach(&asker->front->access, &asker->caller, group)) {
    case ROUTE_HERE:
        return NULL;
    case ROUTE_DROPPED:
        return "TRYAGAIN the group was dropped; nothing was executed";
    case ROUTE_NOT_ASKED:
        return not_asked(asker, directory_find_number(node_directory(front->node), group));
    case ROUTE_ELSEWHERE:
        return front_moved(asker, group, key);
    case ROUTE_BROKEN:
        break;
    }
    if (node_has_suspended(front->node, group))
        return suspended(asker, group);
    buffer_clear(&front->text);
    front_print(&front->text,
                "CLUSTERDOWN the member of group '%s' on this node could not be made (memory, disk, or a protocol that "
                "this build lacks); nothing was executed",
                front_name_of_group(front, group));
    return front_error_text(front);
}

uint32_t front_group_of_key(const struct front *front, struct span key)
{
    return route_group_of_key(node_directory(front->node), key);
}

struct key_owner front_owner(const struct directory *directory, const struct command_spec *spec,
                             const struct resp_command *words)
{
    struct key_owner owner = {0};
    if (directory->count == 0)
        return owner;
    struct resp_command layer = *words;
    do {
        struct command_keys keys = command_keys_begin(spec, layer.count - 1);
        bool keyed = command_has_keys(spec) && (spec->key_flags & KEY_NOT_KEY) == 0;
        for (uint32_t place = 1; keyed && place < layer.count; place++) {
            struct span word = resp_argument(&layer, place);
            if (!command_keys_take(&keys, word))
                continue;
            uint32_t group = route_group_of_key(directory, word);
            if (owner.key.data == NULL)
                owner = (struct key_owner){.group = group, .other = group, .key = word};
            else if (group != owner.group)
                return (struct key_owner){owner.group, group, owner.key};
        }
    } while (command_wraps(spec->op) && front_unwrap(&spec, &layer));
    return owner;
}

const char *front_route_to(struct connection *asker, const struct key_owner *owner, uint32_t *group)
{
    *group = owner->group;
    return owner->other != owner->group ? "CROSSGROUP the keys belong to several groups; nothing was executed"
                                        : front_reach(asker, owner->group, owner->key);
}

const char *front_route(struct connection *asker, const struct command_spec *spec, const struct resp_command *words,
                        uint32_t *group)
{
    const struct directory *directory = node_directory(asker->front->node);
    *group = 0;
    if (directory->count == 0)
        return NULL;
    struct key_owner owner = front_owner(directory, spec, words);
    return front_route_to(asker, &owner, group);
}
