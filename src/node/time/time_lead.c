/* Tells the key-value groups by how much their agreed time is ahead of the clocks (service/kv/kv_lead.h).
 *
 * A member knows the majority's time only within bounds, so it states a new lead only if the stored one lies outside
 * them. Members that hear different clocks therefore do not keep correcting each other. A lead is raised only if the
 * node's own clock agrees, since the readings of other clocks may be old. */
#include "base/time.h"
#include "node/capabilities.h"
#include "node/kernel/node_role.h"
#include "node/time/time_internal.h"
#include "service/directory/kv_groups.h"
#include "service/kv/kv_state.h"

enum { TOLERATED_MS = 1000, AGAIN_MS = 1000, SLOWER_BY = 10 };

static const struct kv *keyspace_of(const struct member *member)
{
    if (!member->role->votes || member->service_self == NULL)
        return NULL;
    return member->service == &kv_service ? member->service_self
                                          : kv_groups_keyspace(member->service, member->service_self);
}

/* The agreed time while it is ahead. Not member_time_ns, since a recording would not show what that changes. */
static int64_t agreed_ms(const struct member *member)
{
    int64_t passed_ns = member->node->now_ns - member->agreed.at_ns;
    return (member->agreed.time_ns + passed_ns - passed_ns / SLOWER_BY) / NS_PER_MS;
}

/* Over a clock that is so far ahead of the monotone one. */
static int64_t lead_over_ms(const struct member *member, int64_t ahead_ns)
{
    int64_t lead_ms = agreed_ms(member) - (member->node->now_ns + ahead_ns) / NS_PER_MS;
    return lead_ms > 0 ? lead_ms : 0;
}

/* False: the stored lead is good enough, or nothing better is known. */
static bool find_better_lead(const struct member *member, const struct kv *kv, int64_t *out_ms)
{
    int64_t own_ms = lead_over_ms(member, clocks_of(member->node)->clock_ahead_ns);
    if (own_ms <= TOLERATED_MS && kv->lead.ms == 0)
        return false;
    struct agreed clocks = {0};
    node_clock_bounds(member, &clocks);
    if (clocks.reached_ns == INT64_MIN || clocks.behind_ns == INT64_MAX)
        return false;
    int64_t stored_ms = kv_lead_left_ms(kv->lead, agreed_ms(member));
    int64_t least_ms = lead_over_ms(member, clocks.behind_ns), most_ms = lead_over_ms(member, clocks.reached_ns);
    *out_ms = least_ms;
    return (least_ms > stored_ms + TOLERATED_MS && own_ms > stored_ms + TOLERATED_MS) ||
           most_ms + TOLERATED_MS < stored_ms;
}

static bool may_state_lead(const struct member *member)
{
    return member->adopting.phase == ADOPT_NONE && group_can(member->spec)->trust_one_node;
}

static void propose(struct member *member, int64_t lead_ms)
{
    struct node *node = member->node;
    uint32_t group = member->spec->group;
    uint64_t *next_number = &member_clock_of(member)->lead_next_number;
    if (member_level(member) < LEVEL_DEADLINES || !lane_has_passed(&member->lanes[0], *next_number) ||
        !node_request_room(node, group, false))
        return;
    if (kv_lead_propose(lead_ms, node_request_begin(node, group, false)))
        node_request_commit(node, group, false, NODE_COOKIE_OWN);
    else
        node_request_abandon(node, group, false);
    *next_number = member->lanes[0].next_number;
}

void time_lead_turn(struct node *node)
{
    struct clocks *clocks = clocks_of(node);
    if (clocks->changes_seen == node->clocks_changed && clocks->lead_again_ns > node->now_ns)
        return;
    clocks->changes_seen = node->clocks_changed;
    clocks->lead_looked_ns = node->now_ns;
    clocks->lead_again_ns = INT64_MAX;
    for (uint32_t i = 0; i < node->member_count; i++) {
        struct member *member = node->members[i];
        const struct kv *kv = keyspace_of(member);
        int64_t lead_ms;
        if (kv == NULL || !find_better_lead(member, kv, &lead_ms) || !may_state_lead(member))
            continue;
        propose(member, lead_ms);
        clocks->lead_again_ns = node->now_ns + AGAIN_MS * NS_PER_MS;
    }
}

void time_lead_clock_read(struct node *node, int64_t moved_ns)
{
    struct clocks *clocks = clocks_of(node);
    bool is_routine = moved_ns < TOLERATED_MS * NS_PER_MS / 2 && moved_ns > -TOLERATED_MS * NS_PER_MS / 2 &&
                      node->now_ns - clocks->lead_looked_ns < AGAIN_MS * NS_PER_MS;
    clocks->changes_seen += is_routine;
}
