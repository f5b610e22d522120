/* From which node a follower gets the commands of the first group.
 *
 * The followers form a tree below the voters, in the order of their numbers, so no node feeds more than a few. A
 * follower asks only its *source*, which is its parent in that tree as long as the parent answers and knows a leader.
 * Otherwise it tries the voters in turn, and returns to the parent when that is well again. The source sends each new
 * command at once, so an idle follower asks only once a second. */
#include "base/time.h"
#include "node/succession/succession_internal.h"

enum { CHILDREN_MAX = 4 };

bool member_follows(const struct member *member)
{
    return member_has_follower(member, member->spec->self);
}

static uint32_t parent_of(const struct member *member, const struct roster *known)
{
    const struct followers *followers = &rosters_of(member->node)->followers;
    uint32_t voters[ROSTER_MEMBERS_MAX], count = roster_list(known, SEAT_MEMBER, voters);
    uint32_t place = (uint32_t)followers_place(followers, member->spec->self), first_row = count * CHILDREN_MAX;
    return place < first_row ? voters[place % count] : followers->nodes[(place - first_row) / CHILDREN_MAX];
}

/* While no voter is up, every other attempt is with a follower, which may know of other voters. */
static uint32_t next_source(struct member *member, const struct roster *known)
{
    const struct followers *followers = &rosters_of(member->node)->followers;
    uint32_t voters[ROSTER_MEMBERS_MAX], count = roster_list(known, SEAT_MEMBER, voters);
    uint32_t attempt = member->spec->self + succession_of(member)->source.attempts++;
    for (uint32_t i = 0; i < count; i++)
        if (node_reaches(member->node, voters[(attempt + i) % count]))
            return voters[(attempt + i) % count];
    uint32_t follower = followers->nodes[attempt / 2 % followers->count];
    return attempt % 2 == 1 && follower != member->spec->self ? follower : voters[attempt / 2 % count];
}

static bool has_requests(const struct member *member)
{
    return member->lanes[0].first_incomplete < member->lanes[0].next_number;
}

bool member_source_is_quiet(const struct member *member)
{
    const struct source *source = &succession_of(member)->source;
    return source->fed_ns != 0 && member->node->now_ns - source->fed_ns < 2 * NS_PER_S && source->unanswered_ns == 0 &&
           !has_requests(member) && member->adopting.phase == ADOPT_NONE;
}

static bool source_fails(const struct member *member, const struct roster *known)
{
    const struct source *source = &succession_of(member)->source;
    int64_t patience_ns = member_patience_ns(member) + node_late_ns(member->node);
    if (!has_requests(member)) /* a parent that is only slow would send all its children to the voters */
        patience_ns += NS_PER_S;
    if (roster_place(known, source->node) < 0 && !member_has_follower(member, source->node))
        return true;
    return source->unanswered_ns != 0 && member->node->now_ns - source->unanswered_ns > patience_ns;
}

static void ask(struct member *member, uint32_t id, uint64_t after, enum fill_want want)
{
    struct peer *peer = node_peer_of(member->node, id);
    if (peer != NULL)
        peer->feeds_ns = member->node->now_ns;
    succession_send(member->node, member->spec->group, id, FILL_ASK, &(struct fill_ask){after, (uint8_t)want});
}

void member_ask_source(struct member *member, const struct roster *known, uint64_t after, enum fill_want want)
{
    struct source *source = &succession_of(member)->source;
    int64_t now_ns = member->node->now_ns;
    uint32_t parent = parent_of(member, known);
    if (want != WANT_HOLD && source_fails(member, known)) {
        source->node = next_source(member, known);
        source->unanswered_ns = 0;
    }
    if (want != WANT_HOLD && source->unanswered_ns == 0)
        source->unanswered_ns = now_ns;
    ask(member, source->node, after, want);
    if (source->node != parent && want == WANT_ANSWER && source->probe_ns <= now_ns &&
        node_reaches(member->node, parent)) {
        source->probe_ns = now_ns + NS_PER_S;
        ask(member, parent, after, want);
    }
}

void member_source_answered(struct member *member, uint32_t from, const struct fill_batch *batch)
{
    struct source *source = &succession_of(member)->source;
    const struct roster *known = node_known_roster(member->node, member->spec->group);
    if (batch != NULL && batch->orderer == 0)
        return;
    if (batch != NULL && batch->end >= member->state_index && from == parent_of(member, known))
        source->node = from;
    if (from != source->node)
        return;
    source->unanswered_ns = 0;
    if (batch != NULL)
        source->fed_ns = member->node->now_ns;
}

uint32_t member_leader_for_learners(const struct member *member)
{
    const struct source *source = &succession_of(member)->source;
    if (!member_learns(member))
        return member->orderer;
    bool fed = source->fed_ns != 0 && member->node->now_ns - source->fed_ns < 5 * NS_PER_S / 2;
    return member_follows(member) && fed ? member->orderer : 0;
}
