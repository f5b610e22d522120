/* Where the kernel calls the balancer (balance_internal.h). */
#include "node/balance/balance_internal.h"
#include "node/balance/balance_rules.h"
#include "node/kernel/node_parts.h"

enum { PERIOD_MS = 100, LOOK_MS = 50, ROW_NS = 20000 };

static const struct field rows_fields[] = {MESSAGE_FIELDS(balance_rows, BALANCE_ROWS_FIELDS)};
static const struct field order_fields[] = {MESSAGE_FIELDS(balance_order, BALANCE_ORDER_FIELDS)};
static const struct field prefixes_fields[] = {MESSAGE_FIELDS(balance_prefixes, BALANCE_PREFIXES_FIELDS)};
static const struct message_type types[] = {MESSAGE_TYPE("REPORT", balance_rows, rows_fields),
                                            MESSAGE_TYPE("TABLE", balance_rows, rows_fields),
                                            MESSAGE_TYPE("ORDER", balance_order, order_fields),
    MESSAGE_TYPE_SINCE(LEVEL_KEPT_PREFIXES, "PREFIXES", balance_prefixes, prefixes_fields)};

static void take(struct node *node, uint32_t from, unsigned type, const void *body)
{
    if (type == BALANCE_REPORT && balance_of(node)->leads)
        balance_hears_report(node, from, body);
    if (type == BALANCE_TABLE && from == node->members[0]->orderer)
        balance_hears_table(node, body);
    /* A deposed leader of `default` may not know of the latest goals. */
    if (type == BALANCE_ORDER && from == node->members[0]->orderer)
        balance_hears_order(node, body);
    if (type == BALANCE_PREFIXES)
        prefix_usage_hear(node, from, body);
}

void balance_send(struct node *node, uint32_t to, enum balance_message type, const void *body)
{
    if (to == node->options->id)
        take(node, to, type, body);
    else
        node_send_own(node, 0, to, (uint16_t)type, &types[type - BALANCE_REPORT], body);
}

static void receive(struct node *node, struct peer *from, const struct header *header, struct span body)
{
    union {
        struct balance_rows rows;
        struct balance_order order;
        struct balance_prefixes prefixes;
    } said;
    const struct group_spec *first = node->members[0]->spec;
    if (!node_talk_decode(node, &types[header->type - BALANCE_REPORT], body, &said))
        return;
    if (balance_of(node)->active)
        take(node, from->id, header->type, &said);
    else if (header->type == BALANCE_TABLE && !node_can(node)->join_cluster && group_can(first)->trust_one_node)
        balance_hears_table(node, &said.rows); /* a gateway only shows the figures */
}

/* It has more nodes than can vote in `default`. */
bool balance_is_large(const struct node *node)
{
    return node->peer_count >= ROSTER_MEMBERS_MAX &&
           balance_node_ids(node, (uint32_t[BALANCE_NODES_MAX]){0}) > ROSTER_MEMBERS_MAX;
}

int64_t balance_period_ns(const struct node *node)
{
    return PERIOD_MS * NS_PER_MS + (int64_t)balance_of(node)->node_count * balance_of(node)->group_count * ROW_NS;
}

/* Notes of `lockstep member` come last among the goals. */
static bool is_wanted(const struct node *node)
{
    const struct member *first = node->members[0];
    struct goal_entry goal;
    return node_can(node)->change_cluster && group_can(first->spec)->serve_outsiders &&
           (directory_is_sharded(&node->directory) || (node_goal_at(node, 0, &goal) && goal.kind != GOAL_INTENT));
}

/* A round looks at every group. If the last one found all as it was, an idle node needs the next only for its report.
 */
static bool may_skip_round(const struct node *node)
{
    const struct balance *balance = balance_of(node);
    return balance->active && !balance->has_news && node_is_idle(node) &&
           node->now_ns - balance->ticked_ns < IDLE_REPORT_MS * NS_PER_MS;
}

/* While the balancer is not wanted it has no timer, and looks again in a turn that happens anyway. */
static void turn(struct node *node)
{
    struct balance *balance = balance_of(node);
    if (balance->next_ns > node->now_ns)
        return;
    if (may_skip_round(node)) {
        balance->next_ns = earlier_ns(node->now_ns + balance_period_ns(node),
                                      balance->ticked_ns + IDLE_REPORT_MS * NS_PER_MS);
        return;
    }
    uint32_t table = balance->digest, report = balance->report_digest;
    balance->active = is_wanted(node);
    balance->next_ns = node->now_ns + (balance->active ? balance_period_ns(node) : LOOK_MS * NS_PER_MS);
    if (balance->active)
        node_wake_parts(node);
    bool leads = balance->active && node->members[0]->orderer == node->options->id;
    if (leads != balance->leads)
        balance_forget_reports(node);
    balance->leads = leads;
    if (balance->active)
        balance_report(node);
    prefix_usage_turn(node);
    if (leads && balance_make_table(node))
        balance_plan(node);
    if (balance->active)
        balance_site_turn(node);
    if (balance->active)
        balance_take_census(node);
    balance->ticked_ns = node->now_ns;
    balance->has_news = balance->digest != table || balance->report_digest != report || balance->usage.used_count > 0 ||
                        (balance->cramped_ns > 0 && !balance->disk_is_full) || (leads && balance->planned_for == 0);
}

static int64_t next_ns(const struct node *node)
{
    return balance_of(node)->active ? balance_of(node)->next_ns : INT64_MAX;
}

/* To look whether the balancer is wanted concerns no other part, and so must not wake them. */
static int64_t idle_until_ns(const struct node *node)
{
    return balance_of(node)->active ? balance_of(node)->next_ns : PART_STEADY;
}

static const char *check(struct node *node)
{
    const struct balance *balance = balance_of(node);
    for (uint32_t i = 1; i < balance->group_count; i++)
        if (balance->groups[i - 1].group >= balance->groups[i].group)
            return "BALANCE-1 the table of figures is out of order, so leaders would not be found in it";
    return NULL;
}

const struct node_part balance_part = {
    .name = "balance",
    .rules = RULE_LIST(BALANCE_RULES),
    .check = check,
    .node_state_size = sizeof(struct balance),
    .member_state_size = sizeof(struct counted),
    .on_node = {[TURN_RECEIVED] = turn},
    .samples = balance_samples,
    .next_ns = next_ns,
    .idle_until_ns = idle_until_ns,
    .messages = MESSAGE_BIT(BALANCE_MESSAGES_END) - MESSAGE_BIT(BALANCE_REPORT),
    .messages_of_gateways = MESSAGE_BIT(BALANCE_PREFIXES),
    .messages_unproven = MESSAGE_BIT(BALANCE_PREFIXES),
    .receive = receive,
};
