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
#include "base/hash.h"
#include "base/panic.h"
#include "base/time.h"
#include "node/time/time_internal.h"
#include "node/time/time_rules.h"

enum {
    ROUND_TRIP_MS_MAX = 250, /* an answer that took longer, beyond the peer's distance, says little */
    OWN_STEP_MS = 1,         /* by which the own wall clock must move against the monotone one to be looked at again */
    CLIENT_UNSENT_MAX = 1 << 16, /* a gateway that has not taken so many bytes gets no answer */
};

enum { NODE_CLOCK_ASK = 20, NODE_CLOCK };

/* The stamp of who asks, which comes back unchanged, and the wall time of who answers. */
#define NODE_CLOCK_ASK_FIELDS(FIELD, S) FIELD(S, U64, stamp)
#define NODE_CLOCK_FIELDS(FIELD, S) FIELD(S, U64, stamp) FIELD(S, TIME, wall_ns)
MESSAGE_STRUCT(node_clock_ask, NODE_CLOCK_ASK_FIELDS)
MESSAGE_STRUCT(node_clock, NODE_CLOCK_FIELDS)

static const struct field clock_ask_fields[] = {MESSAGE_FIELDS(node_clock_ask, NODE_CLOCK_ASK_FIELDS)};
static const struct field clock_fields[] = {MESSAGE_FIELDS(node_clock, NODE_CLOCK_FIELDS)};
static const struct message_type ask_type = MESSAGE_TYPE("CLOCK-ASK", node_clock_ask, clock_ask_fields);
static const struct message_type clock_type = MESSAGE_TYPE("CLOCK", node_clock, clock_fields);

/* ---- the clocks of others ---- */

/* The monotone time, shifted by an amount that differs with each start of the node. An answer may be meant for an
 * earlier start, whose clock had another origin. Its stamp then gives an age that no question of this start has. */
static uint64_t stamp_now(const struct node *node)
{
    return (uint64_t)node->now_ns + hash_mix(node->incarnation, 0);
}

/* A gateway asks too, though only to learn how far away the members are. */
static bool is_asked(const struct node *node, const struct peer *peer)
{
    return node_clock_is_told(node, peer) || (peer->id != 0 && peer_is_node(peer) && peer->connected);
}

/* Its clock is compared in the turn that follows: who has slept does not know yet how late it is. */
static void node_clock_greeted(struct node *node, struct peer *peer)
{
    peer_clock_of(node, peer)->clock_new = true;
    peer_clock_of(node, peer)->filter.count = peer_clock_of(node, peer)->line.count = 0; /* it may be another machine */
    peer_clock_of(node, peer)->clock_ask_ns = clocks_of(node)->clock_ask_ns = node->now_ns;
}

/* A peer may tell any time. Within these bounds, the differences between clocks do not overflow. */
static int64_t bounded(int64_t wall_ns)
{
    const int64_t earliest_ns = -NTP_TIME_NS_MAX / 2;
    return wall_ns < earliest_ns ? earliest_ns : wall_ns > NTP_TIME_NS_MAX ? NTP_TIME_NS_MAX : wall_ns;
}

static void node_clock_turn(struct node *node)
{
    int64_t own_ns = node->wall_ns - node->now_ns, moved_ns = own_ns - clocks_of(node)->clock_ahead_ns;
    if (moved_ns > OWN_STEP_MS * NS_PER_MS || moved_ns < -OWN_STEP_MS * NS_PER_MS) {
        clocks_of(node)->clock_ahead_ns = own_ns;
        node->clocks_changed++;
    }
    if (clocks_of(node)->clock_ask_ns > node->now_ns)
        return;
    clocks_of(node)->clock_ask_ns = INT64_MAX;
    for (uint32_t i = 0; i < node->peer_count; i++) {
        struct peer *peer = &node->peers[i];
        if (!is_asked(node, peer))
            continue;
        if (peer_clock_of(node, peer)->clock_new) {
            peer_clock_of(node, peer)->clock_ahead_ns = bounded(peer->card.wall_ns) - node->now_ns;
            peer_clock_of(node, peer)->clock_new = false;
            node->clocks_changed++;
        }
        if (peer_clock_of(node, peer)->clock_ask_ns <= node->now_ns) {
            const struct node_clock_ask ask = {.stamp = stamp_now(node)};
            node_talk_send(node, peer, NODE_CLOCK_ASK, &ask_type, &ask);
            peer_clock_of(node, peer)->clock_ask_ns = node->now_ns + NODE_CLOCK_ASK_MS * NS_PER_MS;
        }
        if (peer_clock_of(node, peer)->clock_ask_ns < clocks_of(node)->clock_ask_ns)
            clocks_of(node)->clock_ask_ns = peer_clock_of(node, peer)->clock_ask_ns;
    }
}

static void node_clock_asked(struct node *node, struct peer *from, const struct node_clock_ask *ask)
{
    const struct node_clock answer = {.stamp = ask->stamp, .wall_ns = node->wall_ns};
    if (peer_is_node(from) || from->out.size - from->out_sent < CLIENT_UNSENT_MAX)
        node_talk_send(node, from, NODE_CLOCK, &clock_type, &answer);
}

static void node_clock_told(struct node *node, struct peer *from, const struct node_clock *answer)
{
    uint64_t age_ns = stamp_now(node) - answer->stamp;
    if (age_ns > (uint64_t)(node->now_ns - clocks_of(node)->started_ns))
        return;
    int64_t took_ns = (int64_t)age_ns;
    node_clock_sample(node, from, node->now_ns - took_ns, answer->wall_ns);
    if (node_clock_is_told(node, from))
        durations_note(&from->contact.round_trips, took_ns, node->now_ns);
    int64_t round_trip_ns = from->round_trip_ns, farthest_ns = node->farthest_ns;
    if (node_distance_note(node, from, took_ns))
        peer_clock_of(node, from)->clock_ask_ns = clocks_of(node)->clock_ask_ns = node->now_ns;
    if (from->round_trip_ns != round_trip_ns || node->farthest_ns != farthest_ns)
        node_wake_parts(node); /* their deadlines allow for the distance */
    int64_t late_ns = took_ns - from->round_trip_ns;
    node_late(node, false, late_ns);
    if (late_ns > ROUND_TRIP_MS_MAX * NS_PER_MS)
        return;
    int64_t *ahead_ns = &peer_clock_of(node, from)->clock_ahead_ns, before_ns = *ahead_ns;
    *ahead_ns = bounded(answer->wall_ns) + took_ns / 2 - node->now_ns;
    node->clocks_changed++;
    time_lead_clock_read(node, *ahead_ns - before_ns);
}

/* ---- the time of a group ---- */

/* By how much a member's clock is ahead of this node's monotone one; false: it is not known. */
static bool clock_of(const struct member *member, uint32_t place, int64_t *ahead_ns)
{
    const struct node *node = member->node;
    uint32_t id = member->spec->members[place];
    const struct peer *peer = id != node->options->id ? node_peer_of(node, id) : NULL;
    *ahead_ns = peer != NULL ? peer_clock_of(node, peer)->clock_ahead_ns : clocks_of(node)->clock_ahead_ns;
    return id == node->options->id || (peer != NULL && node_clock_is_told(node, peer));
}

void node_clock_bounds(const struct member *member, struct agreed *agreed)
{
    uint32_t quorum = member_clocks_needed(member);
    agreed->reached_ns = INT64_MIN;
    agreed->behind_ns = INT64_MAX;
    int64_t clocks_ns[NTP_CLOCKS_MAX];
    uint32_t count = 0;
    invariant(quorum == 0 || member->spec->member_count <= NTP_CLOCKS_MAX, "a group has at most 64 members");
    /* A gateway, or a member that decides alone, has no quorum whose clocks could bound its time. */
    for (uint32_t i = 0; quorum > 0 && i < member->spec->member_count; i++)
        count += clock_of(member, i, &clocks_ns[count]);
    for (uint32_t i = 0; i < count; i++) {
        int64_t clock_ns = clocks_ns[i];
        uint32_t later = 0, earlier = 0;
        for (uint32_t j = 0; j < count; j++) {
            later += clocks_ns[j] >= clock_ns;
            earlier += clocks_ns[j] <= clock_ns;
        }
        if (later >= quorum && clock_ns > agreed->reached_ns)
            agreed->reached_ns = clock_ns;
        if (earlier >= quorum && clock_ns < agreed->behind_ns)
            agreed->behind_ns = clock_ns;
    }
}

static void look_at_clocks(struct member *member)
{
    node_clock_bounds(member, &member->agreed);
}

int64_t node_clock_error_ns(const struct node *node, uint32_t id)
{
    const struct agreed *agreed = &node->members[0]->agreed;
    const struct peer *peer = id != node->options->id ? node_peer_of(node, id) : NULL;
    bool decided = agreed->reached_ns != INT64_MIN && agreed->behind_ns != INT64_MAX &&
                   agreed->behind_ns - agreed->reached_ns <= NS_PER_S;
    if (id != node->options->id && (peer == NULL || !node_clock_is_told(node, peer)))
        return 0;
    if (peer != NULL && (peer_clock_of(node, peer)->clock_new || peer_clock_of(node, peer)->clock_ahead_ns == 0))
        return 0; /* it has connected, and its clock has not been compared yet */
    int64_t clock_ns = peer != NULL ? peer_clock_of(node, peer)->clock_ahead_ns : clocks_of(node)->clock_ahead_ns;
    int64_t error_ns = clock_ns - (decided ? agreed->reached_ns : clocks_of(node)->clock_ahead_ns);
    return error_ns > NS_PER_S || error_ns < -NS_PER_S ? error_ns : 0;
}

/* ---- the part ---- */

static void made(struct node *node)
{
    clocks_of(node)->clock_ahead_ns = node->wall_ns - node->now_ns;
    clocks_of(node)->started_ns = node->now_ns;
    clocks_of(node)->lead_again_ns = INT64_MAX;
}

static int64_t next_ns(const struct node *node)
{
    const struct clocks *clocks = clocks_of(node);
    return clocks->clock_ask_ns < clocks->lead_again_ns ? clocks->clock_ask_ns : clocks->lead_again_ns;
}

static void receive(struct node *node, struct peer *from, const struct header *header, struct span body)
{
    struct node_clock_ask ask;
    struct node_clock answer;
    if (header->type == NODE_CLOCK_ASK && node_talk_decode(node, &ask_type, body, &ask))
        node_clock_asked(node, from, &ask);
    if (header->type == NODE_CLOCK && node_talk_decode(node, &clock_type, body, &answer))
        node_clock_told(node, from, &answer);
}

static const char *check(struct node *node)
{
    for (uint32_t i = 0; i < node->peer_count; i++)
        if (node->peers[i].round_trip_ns > node->farthest_ns && !node->peers[i].copies)
            return "TIME-1 a peer is farther away than timeouts allow for";
    return NULL;
}

static const char *member_check(struct member *member)
{
    int64_t *seen_ns = &member_clock_of(member)->seen_ns;
    if (member_clocks_needed(member) > 0 && member->agreed.time_ns < *seen_ns)
        return "TIME-2 the time of a group went back";
    *seen_ns = member->agreed.time_ns;
    return NULL;
}

const struct node_part time_part = {
    .name = "time",
    .rules = RULE_LIST(TIME_RULES),
    .member_state_size = sizeof(struct member_clock),
    .check = check,
    .member_check = member_check,
    .node_state_size = sizeof(struct clocks),
    .peer_state_size = sizeof(struct peer_clock),
    .on_node = {[NODE_MADE] = made, [TURN_BEGINS] = node_clock_turn, [TURN_DELIVERED] = time_lead_turn},
    .on_peer = {[PEER_ON_GREETING] = node_clock_greeted},
    .next_ns = next_ns,
    .messages = MESSAGE_BIT(NODE_CLOCK_ASK) | MESSAGE_BIT(NODE_CLOCK),
    .messages_of_gateways = MESSAGE_BIT(NODE_CLOCK_ASK),
    .messages_unproven = MESSAGE_BIT(NODE_CLOCK_ASK) | MESSAGE_BIT(NODE_CLOCK),
    .messages_routine = MESSAGE_BIT(NODE_CLOCK_ASK) | MESSAGE_BIT(NODE_CLOCK),
    .receive = receive,
    .bound_time = look_at_clocks,
};
