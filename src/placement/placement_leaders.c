/* The even spread of leaders (rule 6 of placement.h).
 *
 * Leadership can only go to a member. The node that leads least may share no group with the one that leads most, so a
 * breadth-first search looks for a chain of transfers between them, as in bipartite matching. A chain is taken only if
 * it lowers the sum of the squares of what the nodes lead, so the transfers come to an end. */
#include "placement/placement_internal.h"

enum { NONE = UINT32_MAX >> 1 };

uint32_t leader_among(const struct work *work, const struct placement_group *group,
                      const struct placement_members *members)
{
    const struct account *best = NULL, *present = account_of(work, group->leader);
    int64_t weight = standing_of(work, group)->leading;
    for (uint32_t i = 0; i < members->count; i++) {
        const struct account *at = account_of(work, members->nodes[i]);
        if (is_usable(at->node) && (best == NULL || at->leading < best->leading))
            best = at;
    }
    if (!placement_has(members, group->leader))
        return best != NULL ? best->node->id : 0;
    bool pays = best != NULL && weight > 0 && applies_all_rules(work) &&
                present->leading - best->leading > least_gap(work, weight, present->leading);
    return pays || (best != NULL && !is_usable(present->node)) ? best->node->id : group->leader;
}

static void transfer(struct work *work, const struct placement_group *group, uint32_t to, enum placement_reason reason)
{
    work_take(work, group,
              (struct placement_step){.action = PLACEMENT_LEAD,
                                      .reason = reason,
                                      .node = group->leader,
                                      .leader = to,
                                      .members = group->members});
}

void replace_unfit_leader(struct work *work, const struct placement_group *group)
{
    const struct placement_node *node = account_of(work, group->leader)->node;
    if (!(node->draining || (node->disk_is_full && applies_all_rules(work))) || work->quick_left == 0)
        return;
    uint32_t next = leader_among(work, group, &group->members);
    if (next != group->leader && next != 0)
        transfer(work, group, next, node->draining ? PLACEMENT_NODE_DRAINS : PLACEMENT_DISK_FULL);
}

/* Links the groups whose leadership may move now, for each leader. */
static void link_led_groups(struct work *work)
{
    for (uint32_t i = 0; i < work->cluster->node_count; i++) {
        work->accounts[i].first_led = NONE;
        work->accounts[i].exhausted = !is_usable(work->accounts[i].node);
    }
    for (uint32_t i = work->cluster->group_count; i-- > 0;) {
        const struct placement_group *group = &work->cluster->groups[i];
        if (work->standings[i].taken || group->fresh || group->kind == PLACEMENT_VOTERS)
            continue;
        struct account *leader = account_of(work, group->leader);
        work->standings[i].next_led = leader->first_led;
        leader->first_led = i;
    }
}

/* Would it pay if `last` gave that group to `to`, and each node of the chain gave one to the next? */
static bool chain_pays(const struct work *work, const struct account *last, const struct placement_group *group,
                       const struct account *to)
{
    int64_t given = standing_of(work, group)->leading, heaviest = given;
    int64_t change = given * (2 * to->leading + given);
    uint32_t length = 1;
    for (; last->before != last; last = last->before, length++) {
        int64_t taken = standing_of(work, last->via)->leading;
        change += (taken - given) * (2 * last->leading + taken - given);
        given = taken;
        heaviest = given > heaviest ? given : heaviest;
    }
    change += given * (given - 2 * last->leading);
    return change < 0 && length <= work->quick_left &&
           last->leading - to->leading > least_gap(work, heaviest, last->leading);
}

static void take_chain(struct work *work, const struct account *last, const struct placement_group *group,
                       const struct account *to)
{
    transfer(work, group, to->node->id, PLACEMENT_UNEVEN);
    for (; last->before != last; last = last->before)
        transfer(work, last->via, last->node->id, PLACEMENT_UNEVEN);
}

/* Takes the shortest chain from that node that pays. False if there is none. */
static bool relieve(struct work *work, struct account *from)
{
    struct account **queue = work->order;
    uint32_t length = 1;
    for (uint32_t i = 0; i < work->cluster->node_count; i++)
        work->accounts[i].before = NULL;
    queue[0] = from->before = from;
    for (uint32_t head = 0; head < length; head++) {
        const struct placement_group *best = NULL;
        const struct account *best_to = NULL;
        for (uint32_t led = queue[head]->first_led; led != NONE; led = work->standings[led].next_led) {
            const struct placement_group *group = &work->cluster->groups[led];
            for (uint32_t i = 0; i < group->members.count && !work->standings[led].taken; i++) {
                struct account *to = account_of(work, group->members.nodes[i]);
                if (!is_usable(to->node) || (to->before != NULL && (to->before != queue[head] || to == from)))
                    continue;
                if ((best == NULL || to->leading < best_to->leading) && chain_pays(work, queue[head], group, to)) {
                    best = group;
                    best_to = to;
                }
                if (to->before == NULL) {
                    to->before = queue[head];
                    to->via = group;
                    queue[length++] = to;
                }
            }
        }
        if (best != NULL) {
            take_chain(work, queue[head], best, best_to);
            return true;
        }
    }
    return false;
}

void spread_leaders(struct work *work)
{
    link_led_groups(work);
    while (work->quick_left > 0) {
        struct account *most = NULL, *least = NULL;
        for (struct account *at = work->accounts; at < work->accounts + work->cluster->node_count; at++) {
            if (!at->exhausted && (most == NULL || at->leading > most->leading))
                most = at;
            if (is_usable(at->node) && (least == NULL || at->leading < least->leading))
                least = at;
        }
        if (most == NULL || least == NULL ||
            most->leading - least->leading <= least_gap(work, WEIGHT_UNIT, most->leading))
            return;
        most->exhausted = !relieve(work, most);
    }
}
