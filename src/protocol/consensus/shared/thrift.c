/* Thrifty replication (thrift.h). */
#include "protocol/consensus/shared/thrift.h"

#include "protocol/consensus/shared/peers.h"

bool thrift_end(struct peers *peers)
{
    bool any = false;
    for (struct peer *peer = peers->list; peer < peers->list + peers->count; peer++) {
        any |= peer->deferred;
        peer->was_deferred = peer->deferred && peers->thrift.period.is_decided;
        peer->deferred = false;
    }
    peers->thrift.period = (struct thrift_period){0};
    return any;
}

void thrift_urge(struct peer *peer)
{
    peer->urgent_heartbeats = THRIFT_URGENT_HEARTBEATS;
    peer->deferred = peer->was_deferred = false;
}

void thrift_urge_all(struct peers *peers)
{
    for (uint32_t place = 0; place < peers->count; place++)
        thrift_urge(&peers->list[place]);
}

static void defer_nobody(struct peers *peers)
{
    for (uint32_t place = 0; place < peers->count; place++)
        peers->list[place].deferred = false;
}

static bool is_needed_anyway(const struct peers *peers, uint32_t place)
{
    return place == peers->self_place || peers->list[place].urgent_heartbeats > 0;
}

/* Paxos counts a leader as having all that is chosen, so only its disk tells how fast it is. */
static bool has_stored_first(const struct peers *peers, uint32_t place)
{
    const struct thrift *thrift = &peers->thrift;
    return place == peers->self_place ? thrift->disk->stored >= thrift->period.position
                                      : peers->match_quorum.value[place] >= thrift->period.mark;
}

/* A majority has stored the period's first entries. The one that is to store the next ones consists of the leader, the
 * urgent followers, and those that were fastest. It is chosen only if it takes at most half as long again. */
static void decide(struct peers *peers, int64_t now_ns)
{
    struct thrift_period *period = &peers->thrift.period;
    const struct quorum *stored = &peers->match_quorum;
    uint32_t chosen = 0;
    defer_nobody(peers);
    if (period->decide_by_ns == 0)
        period->decide_by_ns = now_ns + (now_ns - (period->ends_ns - peers->thrift.period_ns)) / 2;
    if (now_ns > period->decide_by_ns)
        return;
    for (uint32_t place = 0; place < peers->count; place++) {
        if (is_needed_anyway(peers, place) && !has_stored_first(peers, place))
            return;
        chosen += is_needed_anyway(peers, place);
    }
    period->is_decided = true;
    for (uint32_t rank = 0; rank < peers->count; rank++) {
        struct peer *peer = &peers->list[stored->order[rank]];
        if (!is_needed_anyway(peers, stored->order[rank]) && ++chosen > peers->majority)
            peer->deferred = peer->pace == PACE_STREAM && peer->voter && peer->next >= period->next;
    }
}

static void note_busy(struct thrift_period *period, struct effects *out)
{
    if (!period->is_busy)
        effect_arm(out, 0, THRIFT_TIMER, 0, period->ends_ns);
    period->is_busy = true;
}

void thrift_turn(struct peers *peers, int64_t now_ns, bool has_news, struct effects *out)
{
    struct thrift_period *period = &peers->thrift.period;
    for (uint32_t place = 0; peers->heartbeat_due && place < peers->count; place++)
        if (peers->list[place].urgent_heartbeats > 0)
            peers->list[place].urgent_heartbeats--;
    if (period->ends_ns == 0)
        return;
    /* Ending a little early lets the withheld entries share a message with the first ones of the next period. */
    int64_t ends_ns = has_news ? period->ends_ns - peers->thrift.period_ns / 4 : period->ends_ns;
    if (now_ns >= ends_ns || peers->heartbeat_due) {
        (void)thrift_end(peers);
        return;
    }
    if (has_news)
        note_busy(period, out); /* even if none of the chosen followers can take them */
    if (!period->is_decided && peers_matched(peers) >= period->mark)
        decide(peers, now_ns);
    else if (!period->is_decided)
        for (struct peer *peer = peers->list; peer < peers->list + peers->count; peer++)
            peer->deferred = peer->was_deferred && peer->next >= period->next;
}

void thrift_sent(struct peers *peers, int64_t now_ns, uint64_t mark, uint64_t bytes, struct effects *out)
{
    struct thrift *thrift = &peers->thrift;
    struct thrift_period *period = &thrift->period;
    if (thrift->period_ns == 0)
        return;
    if (period->ends_ns == 0)
        *period = (struct thrift_period){.ends_ns = now_ns + thrift->period_ns,
                                         .mark = mark,
                                         .next = peers->unsent,
                                         .position = thrift->disk->written};
    if (now_ns - thrift->sent_ns < thrift->period_ns)
        note_busy(period, out);
    thrift->sent_ns = now_ns;
    thrift->sent_mark = mark;
    period->bytes += bytes;
    if (period->bytes > THRIFT_BYTES_MAX) {
        period->is_decided = true;
        defer_nobody(peers);
    }
}

void thrift_announce(struct peers *peers, uint64_t commit)
{
    const struct thrift *thrift = &peers->thrift;
    for (uint32_t place = 0; thrift->period_ns != 0 && place < peers->count; place++) {
        const struct peer *peer = &peers->list[place];
        /* With everything committed, the next entry may be an urgent follower's reaction to this commit. */
        bool is_due = !thrift->period.is_busy || (peer->urgent_heartbeats > 0 && commit >= thrift->sent_mark);
        if (is_due && peer->pace == PACE_STREAM && peer->commit_sent < commit)
            peers_tell(peers, peer->node);
    }
}
