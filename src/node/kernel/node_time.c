/* The time of a group, at which its commands are executed. It runs with the monotonic clock from the latest time that a
 * command had, within the bounds that the members' wall clocks set. time/node_clock.c finds those, and says why. */
#include "base/time.h"
#include "node/kernel/node_parts.h"
#include "node/node_rules.h"

enum { SLOWER_BY = 10 /* a tenth */ };

void member_time_begin(struct member *member)
{
    member->agreed = (struct agreed){
        .at_ns = member->node->now_ns, .clocks_seen = UINT64_MAX, .reached_ns = INT64_MIN, .behind_ns = INT64_MAX};
}

uint32_t member_quorum(const struct member *member)
{
    const struct group_spec *spec = member->spec;
    if (!protocol_is_consensus(spec->protocol))
        return 0;
    return spec->protocol->traits.quorum(spec->member_count, spec->k);
}

static bool believes_own_clock(const struct member *member)
{
    return !protocol_is_consensus(member->spec->protocol) || rule_is_off(member->spec, ABLATION_OWN_CLOCK);
}

/* How many of its members' clocks it takes; 0: the own one is enough. */
uint32_t member_clocks_needed(const struct member *member)
{
    return believes_own_clock(member) ? 0 : member_quorum(member);
}

/* The clocks say that it is at least, or at most, so late. */
static int64_t bounded(const struct agreed *agreed, int64_t now_ns, int64_t passed_ns)
{
    int64_t time_ns = agreed->time_ns + passed_ns;
    if (agreed->behind_ns != INT64_MAX && time_ns > now_ns + agreed->behind_ns) {
        int64_t slower_ns = time_ns - passed_ns / SLOWER_BY, behind_ns = now_ns + agreed->behind_ns;
        time_ns = slower_ns > behind_ns ? slower_ns : behind_ns;
    }
    if (agreed->reached_ns != INT64_MIN && time_ns < now_ns + agreed->reached_ns)
        time_ns = now_ns + agreed->reached_ns;
    return time_ns;
}

/* Not inlined, so that a step need not save its registers. */
__attribute__((noinline)) static void look_at_clocks(struct member *member)
{
    member->agreed.clocks_seen = member->node->clocks_changed;
    PARTS_CALL(bound_time, member);
}

int64_t member_time_ns(struct member *member)
{
    const struct node *node = member->node;
    struct agreed *agreed = &member->agreed;
    if (agreed->clocks_seen != node->clocks_changed)
        look_at_clocks(member);
    agreed->time_ns = believes_own_clock(member) ? node->wall_ns
                                                 : bounded(agreed, node->now_ns, node->now_ns - agreed->at_ns);
    agreed->at_ns = node->now_ns;
    return agreed->time_ns;
}

/* A long way forward shows that a clock is behind, or that the clocks were ahead. */
static void catch_up(struct member *member, int64_t time_ns)
{
    member->node->clocks_changed += time_ns - member->agreed.time_ns > NS_PER_S / 2 && !believes_own_clock(member);
    member->agreed.time_ns = time_ns;
}

void member_time_heard(struct member *member, int64_t time_ns)
{
    /* What a liar adds, within what the members let pass, must not be the base of what he adds next. What they did not
     * let pass here, others did. */
    int64_t tolerated_ns = group_can(member->spec)->trust_one_node ? 0 : TIME_AHEAD_S_MAX * NS_PER_S;
    if (member_time_ns(member) < time_ns - tolerated_ns)
        catch_up(member, time_ns);
}

void member_time_restored(struct member *member)
{
    struct member_status status;
    member_status(member, &status);
    if (member_time_ns(member) < status.time_ns)
        catch_up(member, status.time_ns);
}
