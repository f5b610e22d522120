/* Saying what a plan lacks, again and again until it shows in the state: so it goes on after any crash. */
#include "base/time.h"
#include "node/succession/succession_internal.h"

enum { SILENCE_S = 3 /* each node is asked for the time once a second */, GONE_TIMEOUTS = 10 };

bool node_reaches(const struct node *node, uint32_t id)
{
    const struct peer *peer = node_peer_of(node, id);
    return id == node->options->id || (peer != NULL && peer_is_dormant(peer)) ||
           (peer != NULL && peer->connected && node->now_ns - peer->last_heard_ns < SILENCE_S * NS_PER_S);
}

/* And has been up ever since. */
static bool is_ready(const struct member *member, uint32_t id)
{
    const struct node *node = member->node;
    if (!node_reaches(node, id))
        return false;
    uint64_t start = id == node->options->id ? node->incarnation : node_peer_of(node, id)->incarnation;
    return plan_ready(&succession_of(member)->plan, id) == start;
}

/* Who is to order first, once all new members are ready, and a quorum; else 0. Old ones that are up get a moment. */
static uint32_t first_of_successor(const struct member *member)
{
    const struct roster *roster = &succession_of(member)->plan.roster;
    uint32_t planned[ROSTER_MEMBERS_MAX], count = roster_list(roster, SEAT_PLANNED, planned), ready = 0, lowest = 0;
    int64_t waited_ns = member->node->now_ns - succession_of(member)->planned_ns;
    bool patient = waited_ns < 5 * member_patience_ns(member) + node_late_ns(member->node);
    if (count > 0 && node_lacks(member->node, SUCCESSION_NOT_FILLED))
        return planned[0];
    for (uint32_t i = count; i-- > 0;) {
        if (is_ready(member, planned[i])) {
            ready++;
            lowest = planned[i];
        } else if (!roster_has(roster, planned[i], SEAT_MEMBER) ||
                   (patient && node_reaches(member->node, planned[i]))) {
            return 0;
        }
    }
    if (ready < quorum_among(member->protocol, count))
        return 0;
    if (is_ready(member, roster->planned_first))
        return roster->planned_first;
    return is_ready(member, member->orderer) ? member->orderer : lowest;
}

/* A seat in the first group is what makes it a peer. */
static bool is_needed_elsewhere(const struct member *member, uint32_t id)
{
    const struct node *node = member->node;
    for (uint32_t i = 0; member == node->members[0] && i < node->directory.count; i++) {
        const struct directory_group *group = &node->directory.groups[i];
        const struct roster *roster = node_known_roster(node, group->number);
        if (roster != NULL ? roster_place(roster, id) >= 0 : directory_has_member(group, id))
            return true;
    }
    return false;
}

static bool is_idle(const struct lane *lane)
{
    return lane->first_incomplete == lane->next_number;
}

static bool is_suspended(const struct member *member, uint32_t id)
{
    const struct succession *state = succession_of(member);
    for (uint32_t i = 0; i < state->fellow_count; i++)
        if (state->fellows[i].node == id)
            return state->fellows[i].suspended_in != 0 && state->fellows[i].suspended_in == state->plan.roster.instance;
    return false;
}

static bool may_leave(const struct member *member, uint32_t id)
{
    const struct node *node = member->node;
    const struct peer *peer = node_peer_of(node, id);
    if (is_needed_elsewhere(member, id))
        return false;
    if (id == node->options->id && member != node->members[0] && member_is_copied_by(member, id))
        return true; /* it goes on serving its clients as a replica */
    if (id == node->options->id)
        return succession_of(member)->let_go && is_idle(&member->lanes[0]) && is_idle(&member->lanes[1]);
    int64_t patience_ns = GONE_TIMEOUTS * member->spec->tuning.election_timeout_ns;
    bool gone = peer == NULL || (!node_reaches(node, id) &&
                                 node->now_ns - (peer->connected ? peer->last_heard_ns : peer->lost_ns) > patience_ns);
    return (gone || is_suspended(member, id)) && !member_learns(member) && member_is_speaker(member);
}

bool member_life_is_untold(const struct member *member)
{
    const struct node *node = member->node;
    bool needs_start = node->identity.copied && member == node->members[0] && member->role->is_fed;
    uint64_t since = needs_start ? node->incarnation : node->identity.since;
    for (uint32_t i = 0; i < member->sessions.count; i++)
        if (member->sessions.sessions[i].node == member->spec->self)
            return member->sessions.sessions[i].incarnation < since;
    return since > 0;
}

/* Where lies are masked, members that have heard of different starts would never say the same. So one whose STOP has
 * had no effect says it again without them. */
static struct word stop_word(const struct member *member, uint32_t first, uint8_t starts[UNTOLD_STARTS_BYTES_MAX])
{
    struct word bare = {.op = OP_STOP, .who = first, .number = succession_of(member)->plan.index}, full = bare;
    full.bytes = plan_untold_starts(member, starts);
    return member_has_said(member, &full) ? bare : full;
}

static struct word word_due(const struct member *member, uint8_t starts[UNTOLD_STARTS_BYTES_MAX])
{
    const struct plan *plan = &succession_of(member)->plan;
    const struct roster *roster = &plan->roster;
    uint32_t self = member->spec->self;
    /* A split gives the new shard the members of the old one. A node that became a member before it had the bound of
     * its promises (directory/groups_members.c) would start there as an amnesiac. */
    bool lacks_bound = member->node->first_from == FIRST_FROM_UNKNOWN;
    if (roster_has(roster, self, SEAT_PLANNED) && !is_ready(member, self) && node_known_is_noted(member->node) &&
        !lacks_bound)
        return (struct word){.op = OP_READY, .number = plan->index};
    uint32_t first = !member_learns(member) && member_is_speaker(member) ? first_of_successor(member) : 0;
    if (first != 0)
        return stop_word(member, first, starts);
    for (const struct seat *seat = roster->seats; seat < roster->seats + roster->seat_count; seat++)
        if (((seat->flags & SEAT_LEAVES) != 0 && may_leave(member, seat->node)) ||
            (seat_is_demoted(seat) && member_is_speaker(member)))
            return (struct word){.op = OP_LEAVE, .who = seat->node, .number = roster->instance};
    /* The next STOP is to name a start of its present life, even if it is away then. */
    bool unheard = member == member->node->members[0] && !member_has_session(member, self) &&
                   (member_follows(member) || (lacks_bound && member_learns(member)));
    return (struct word){.op = member_life_is_untold(member) || unheard ? OP_READY : 0};
}

/* Clients can keep a learner's requests overdue for as long as it is no member. So one READY may wait behind them. */
static void queue_ready(struct member *member, const struct word *ready)
{
    const struct lane *lane = &member->lanes[0];
    if (node_log_room(member->node) > 0 && lane_has_passed(lane, succession_of(member)->ready_end) &&
        member_say_anyway(member, ready, NODE_COOKIE_OWN))
        succession_of(member)->ready_end = lane->next_number;
}

/* A node that leaves its cluster says so in each group once it has executed the change. If it lags for long, and has no
 * clients left, it asks the members to say it, as one does whose member is suspended. */
static void leave_if_lagging(struct member *member)
{
    struct node *node = member->node;
    struct succession *state = succession_of(member);
    const struct roster *known = node_known_roster(node, member->spec->group);
    bool lags = state->plan.roster.instance < known->instance || member->adopting.phase != ADOPT_NONE;
    if (!lags || !roster_has(known, member->spec->self, SEAT_LEAVES) || !succession_of(node->members[0])->let_go)
        state->give_up_ns = 0;
    else if (state->give_up_ns == 0)
        state->give_up_ns = node->now_ns + GONE_TIMEOUTS * member->spec->tuning.election_timeout_ns;
    else if (member_repeats(member, &state->give_up_ns))
        node_tell_suspended(node, member->spec->group);
}

void member_plan_turn(struct member *member)
{
    struct succession *state = succession_of(member);
    if (!roster_has(node_known_roster(member->node, member->spec->group), member->spec->self, SEAT_LEAVES))
        state->let_go = false;
    leave_if_lagging(member);
    if (member->instance.stopped || member->orderer == 0 || member->adopting.phase != ADOPT_NONE ||
        member_asks_for_bound(member))
        return;
    uint8_t starts[UNTOLD_STARTS_BYTES_MAX];
    struct word word = word_due(member, starts);
    if (word.op == 0 || member_has_said(member, &word) || !member_repeats(member, &state->say_ns))
        return;
    if (!member_say(member, &word, NODE_COOKIE_OWN) && word.op == OP_READY && member_learns(member))
        queue_ready(member, &word);
}

void node_let_go(struct node *node, uint32_t group)
{
    struct member *member = node_member_of(node, group);
    if (member != NULL)
        succession_of(member)->let_go = true;
}

void node_tell_suspended(struct node *node, uint32_t group)
{
    const struct roster *roster = node_known_roster(node, group);
    if (roster == NULL || !roster_has(roster, node->options->id, SEAT_LEAVES))
        return;
    for (const struct seat *seat = roster->seats; seat < roster->seats + roster->seat_count; seat++) {
        if ((seat->flags & SEAT_MEMBER) != 0 && node_peer_of(node, seat->node) != NULL)
            succession_send(node, group, seat->node, SAY_SUSPENDED, &(struct say_suspended){roster->instance});
    }
}
