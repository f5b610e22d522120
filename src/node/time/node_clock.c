/* What time it is for a group: the time that its commands are executed at, by which keys, locks and leases end.
 *
 * Who orders says it, so one wrong clock could end every lock at once, or stop all expiry for as long as it was ahead.
 * So a node hands its members no clock of its own but an estimate of the agreed time. It runs with the monotone clock,
 * from the latest time that a command had, and looks at the wall clocks of all members:
 *
 *   - a majority is later: it jumps to what they have reached (the cluster was down, or the machine slept);
 *   - a majority is earlier: it runs slower by a tenth until they have caught up, as agreed time never goes back;
 *   - in between, clocks contradict each other, and none is believed.
 *
 * Where lies are masked, the majority is a quorum. Of groups whose members decide alone, each believes its own clock.
 *
 * How far another's clock is ahead of this node's monotone one is told by its greeting, thus before any vote of it, and
 * then asked for each second (Cristian 1989: half the round trip is its way back). A node of level 1 cannot say: it is
 * taken to agree with this one. */
#include "base/error.h"
#include "base/time.h"
#include "node/identity/identity_internal.h"
#include "node/kernel/node_internal.h"

enum {
    ROUND_TRIP_MS_MAX = 250, /* an answer that took longer, beyond the peer's distance, says little */
    OWN_STEP_MS = 1,         /* by which the own wall clock must move against the monotone one to be looked at again */
    SLOWER_BY = 10,          /* a tenth */
    CLIENT_UNSENT_MAX = 1 << 16, /* a gateway that has not taken so many bytes gets no answer */
};

/* ---- the clocks of others ---- */

static bool tells_time(const struct node *node, const struct peer *peer)
{
    return peer->id != 0 && !peer->client && peer->connected && node->options->groups[0].served_by == NULL;
}

/* A gateway asks too, though only to learn how far away the members are. */
static bool is_asked(const struct node *node, const struct peer *peer)
{
    return tells_time(node, peer) ||
           (peer->id != 0 && !peer->client && peer->connected && peer->card.level >= LEVEL_DISTANCE);
}

/* Its clock is compared in the turn that follows: who has slept does not know yet how late it is. */
void node_clock_greeted(struct node *node, struct peer *peer)
{
    peer->clock_new = true;
    peer->clock_ask_ns = node->clock_ask_ns = node->now_ns;
}

void node_clock_turn(struct node *node)
{
    int64_t own_ns = node->wall_ns - node->now_ns, moved_ns = own_ns - node->clock_ahead_ns;
    if (moved_ns > OWN_STEP_MS * NS_PER_MS || moved_ns < -OWN_STEP_MS * NS_PER_MS) {
        node->clock_ahead_ns = own_ns;
        node->clocks_changed++;
    }
    if (node->clock_ask_ns > node->now_ns)
        return;
    node->clock_ask_ns = INT64_MAX;
    for (uint32_t i = 0; i < node->peer_count; i++) {
        struct peer *peer = &node->peers[i];
        if (!is_asked(node, peer))
            continue;
        if (peer->clock_new) {
            peer->clock_ahead_ns = peer->card.wall_ns - node->now_ns;
            peer->clock_new = false;
            node->clocks_changed++;
        }
        if (peer->clock_ask_ns <= node->now_ns) {
            const struct node_clock_ask ask = {.sent_ns = node->now_ns};
            node_talk_send(node, peer, NODE_CLOCK_ASK, &ask);
            peer->clock_ask_ns = node->now_ns + NODE_CLOCK_ASK_MS * NS_PER_MS;
        }
        if (peer->clock_ask_ns < node->clock_ask_ns)
            node->clock_ask_ns = peer->clock_ask_ns;
    }
}

void node_clock_asked(struct node *node, struct peer *from, const struct node_clock_ask *ask)
{
    const struct node_clock answer = {.sent_ns = ask->sent_ns, .wall_ns = node->wall_ns};
    if (!from->client || from->out.size - from->out_sent < CLIENT_UNSENT_MAX)
        node_talk_send(node, from, NODE_CLOCK, &answer);
}

void node_clock_told(struct node *node, struct peer *from, const struct node_clock *answer)
{
    int64_t took_ns = node->now_ns - answer->sent_ns;
    if (took_ns < 0)
        return;
    if (tells_time(node, from))
        durations_note(&from->contact.round_trips, took_ns, node->now_ns);
    if (node_distance_note(node, from, took_ns))
        from->clock_ask_ns = node->clock_ask_ns = node->now_ns;
    int64_t late_ns = took_ns - from->distance.round_trip_ns;
    node_late(node, false, late_ns);
    if (late_ns > ROUND_TRIP_MS_MAX * NS_PER_MS)
        return;
    from->clock_ahead_ns = answer->wall_ns + took_ns / 2 - node->now_ns;
    node->clocks_changed++;
}

/* ---- the time of a group ---- */

void member_time_begin(struct member *member)
{
    member->agreed = (struct agreed){
        .at_ns = member->node->now_ns, .clocks_seen = UINT64_MAX, .reached_ns = INT64_MIN, .behind_ns = INT64_MAX};
}

uint32_t member_quorum(const struct member *member)
{
    const struct group_spec *spec = member->spec;
    if (spec->served_by != NULL || !protocol_is_consensus(spec->protocol))
        return 0;
    return spec->protocol->traits.quorum(spec->member_count, spec->k);
}

/* How many of its members' clocks it takes; 0: the own one is enough. */
static uint32_t needed(const struct member *member)
{
    return (member->spec->ablations & ABLATION_OWN_CLOCK) != 0 ? 0 : member_quorum(member);
}

/* By how much a member's clock is ahead of this node's monotone one; false: it is not known. */
static bool clock_of(const struct member *member, uint32_t place, int64_t *ahead_ns)
{
    const struct node *node = member->node;
    uint32_t id = member->spec->members[place];
    const struct peer *peer = id != node->options->id ? node_peer_of(node, id) : NULL;
    *ahead_ns = peer != NULL && peer->card.level >= LEVEL_LIVES ? peer->clock_ahead_ns : node->clock_ahead_ns;
    return id == node->options->id || (peer != NULL && tells_time(node, peer));
}

static void look_at_clocks(struct member *member)
{
    struct agreed *agreed = &member->agreed;
    uint32_t quorum = needed(member);
    agreed->clocks_seen = member->node->clocks_changed;
    agreed->reached_ns = INT64_MIN;
    agreed->behind_ns = INT64_MAX;
    /* A gateway, or a member that decides alone, has no quorum whose clocks could bound its time. */
    for (uint32_t i = 0; quorum > 0 && i < member->spec->member_count; i++) {
        int64_t clock_ns, other_ns;
        uint32_t later = 0, earlier = 0;
        bool tells = clock_of(member, i, &clock_ns);
        for (uint32_t j = 0; tells && j < member->spec->member_count; j++) {
            bool known = clock_of(member, j, &other_ns);
            later += known && other_ns >= clock_ns;
            earlier += known && other_ns <= clock_ns;
        }
        if (later >= quorum && clock_ns > agreed->reached_ns)
            agreed->reached_ns = clock_ns;
        if (earlier >= quorum && clock_ns < agreed->behind_ns)
            agreed->behind_ns = clock_ns;
    }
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

int64_t node_clock_error_ns(const struct node *node, uint32_t id)
{
    const struct agreed *agreed = &node->members[0]->agreed;
    const struct peer *peer = id != node->options->id ? node_peer_of(node, id) : NULL;
    bool decided = agreed->reached_ns != INT64_MIN && agreed->behind_ns != INT64_MAX &&
                   agreed->behind_ns - agreed->reached_ns <= NS_PER_S;
    if (id != node->options->id && (peer == NULL || !tells_time(node, peer) || peer->card.level < LEVEL_LIVES))
        return 0;
    if (peer != NULL && (peer->clock_new || peer->clock_ahead_ns == 0))
        return 0; /* it has connected, and its clock has not been compared yet */
    int64_t clock_ns = peer != NULL ? peer->clock_ahead_ns : node->clock_ahead_ns;
    int64_t error_ns = clock_ns - (decided ? agreed->reached_ns : node->clock_ahead_ns);
    return error_ns > NS_PER_S || error_ns < -NS_PER_S ? error_ns : 0;
}

int64_t member_time_ns(struct member *member)
{
    const struct node *node = member->node;
    struct agreed *agreed = &member->agreed;
    if (agreed->clocks_seen != node->clocks_changed)
        look_at_clocks(member);
    agreed->time_ns = needed(member) == 0 ? node->wall_ns : bounded(agreed, node->now_ns, node->now_ns - agreed->at_ns);
    agreed->at_ns = node->now_ns;
    return agreed->time_ns;
}

void member_time_heard(struct member *member, int64_t time_ns)
{
    /* What a liar adds, within what the members let pass, must not be the base of what he adds next. What they did not
     * let pass here, others did. */
    int64_t tolerated_ns = spec_proven(member->spec) ? TIME_AHEAD_S_MAX * NS_PER_S : 0;
    if (member_time_ns(member) < time_ns - tolerated_ns)
        member->agreed.time_ns = time_ns;
}

void member_time_restored(struct member *member)
{
    struct member_status status;
    member_status(member, &status);
    if (member_time_ns(member) < status.time_ns)
        member->agreed.time_ns = status.time_ns;
}
