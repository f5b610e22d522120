/* Where the kernel calls the node's failure detector and its member for topics (companion_internal.h). */
#include "node/companion/companion_internal.h"
#include "node/companion/companion_rules.h"
#include "node/node_topics.h"

static void view_changed(struct member *member)
{
    node_view_tell(member->node, member->spec->group);
}

static int64_t next_ns(const struct node *node)
{
    int64_t detector_ns = node_detector_next_ns(node), topics_ns = node_topics_next_ns(node);
    return detector_ns < topics_ns ? detector_ns : topics_ns;
}

static bool wants_turn(const struct node *node)
{
    return node_topics_next_ns(node) <= node->now_ns;
}

static bool topics_are_to_begin(const struct node *node)
{
    return companions_of(node)->casting == NULL && kv_topic_count(node_topics(node)) > 0;
}

static int64_t idle_until_ns(const struct node *node)
{
    if (node_detector_is_outdated(node) || topics_are_to_begin(node))
        return PART_BUSY;
    return companions_of(node)->casting != NULL ? PART_STEADY : PART_IDLE;
}

static void after_bundle(struct member *member, const struct effect_deliver *deliver)
{
    (void)deliver;
    if (member == member->node->members[0] && topics_are_to_begin(member->node))
        node_wake_parts(member->node);
}

static void receive(struct node *node, struct peer *from, const struct header *header, struct span body)
{
    if (header->type == NODE_DETECTOR)
        node_detector_told(node, from, header, body);
    else if (header->type == NODE_DETECT)
        node_detector_receive(node, from, header, body);
    else
        node_topics_receive(node, header, body);
}

static bool is_full(const struct node *node, uint32_t group)
{
    return group == NODE_TOPICS && !node_topics_room(node);
}

const struct node_part companion_part = {
    .name = "companion",
    .rules = RULE_LIST(COMPANION_RULES),
    .check = node_detector_check,
    .node_state_size = sizeof(struct companions),
    .peer_state_size = sizeof(struct peer_detector),
    .on_node = {[TURN_RECEIVED] = node_detector_turn, [TURN_DELIVERED] = node_topics_turn},
    .on_member = {[MEMBER_VIEW_CHANGED] = view_changed},
    .on_peer = {[PEER_ON_GREETING] = node_detector_greeted},
    .next_ns = next_ns,
    .wants_turn = wants_turn,
    .idle_until_ns = idle_until_ns,
    .after_bundle = after_bundle,
    .messages = MESSAGE_BIT(NODE_DETECTOR) | MESSAGE_BIT(NODE_DETECT) | MESSAGE_BIT(NODE_CAST) |
                MESSAGE_BIT(NODE_RELAY_ASK) | MESSAGE_BIT(NODE_RELAY_TELL),
    .receive = receive,
    .peer_hint = node_topics_peer,
    .patience_ns = member_vouched_ns,
    .is_full = is_full,
};
