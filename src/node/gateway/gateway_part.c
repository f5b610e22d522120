/* Where the kernel calls the part for gateways (gateway_internal.h). */
#include "node/gateway/gateway_internal.h"
#include "node/gateway/gateway_rules.h"

static void node_made(struct node *node)
{
    node->for_gateways = &gateway_serving;
    directory_init(&learning_of(node)->heard, node->heap);
}

static void member_made(struct member *member)
{
    member_clients_init(member);
    if (member->spec->served_by != NULL)
        member->role = &gateway_role;
}

/* After a change of members, what was kept for the new leader is handed in at once. */
static void view_changed(struct member *member)
{
    if (member->orderer != 0 && clients_of(member)->kept_count > 0 && member->spec->instance > 0)
        clients_of(member)->again_at_ns = member->node->now_ns;
}

static int64_t member_deadline_ns(const struct member *member)
{
    return clients_of(member)->again_at_ns;
}

static int64_t member_idle_until_ns(const struct member *member)
{
    return clients_of(member)->has_served ? PART_STEADY : PART_IDLE;
}

static bool before_deliver(struct member *member, const struct effect_deliver *deliver, struct span bundle)
{
    (void)bundle;
    if (deliver->kind != DELIVER_LOOK)
        return false;
    member_deliver_looks(member, deliver);
    return true;
}

static const char *member_check(struct member *member)
{
    const struct clients *clients = clients_of(member);
    if (clients->kept_count > 0 && clients->again_at_ns == INT64_MAX)
        return "GATEWAY-1 requests of a gateway are kept, and will never be submitted again";
    if (member->role == &gateway_role && member->state_index != 0)
        return "GATEWAY-2 a gateway has executed a command itself";
    return NULL;
}

const struct node_part gateway_part = {
    .name = "gateway",
    .rules = RULE_LIST(GATEWAY_RULES),
    .member_check = member_check,
    .node_state_size = sizeof(struct learning),
    .member_state_size = sizeof(struct clients),
    .on_node = {[NODE_MADE] = node_made},
    .on_member = {[MEMBER_MADE] = member_made,
                  [MEMBER_FREED] = member_clients_free,
                  [MEMBER_REQUESTED] = member_clients_turn,
                  [MEMBER_TURN_ENDS] = member_answer_clients,
                  [MEMBER_VIEW_CHANGED] = view_changed},
    .member_next_ns = member_deadline_ns,
    .member_idle_until_ns = member_idle_until_ns,
    .before_deliver = before_deliver,
};
