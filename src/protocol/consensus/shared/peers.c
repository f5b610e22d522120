/* The members of a group as one of them sees them (peers.h). */
#include "protocol/consensus/shared/peers.h"

#include "base/panic.h"
#include "base/sorted.h"
#include "protocol/consensus/shared/pacing.h"

static uint32_t flight_max(const struct group_spec *spec)
{
    uint32_t wanted = spec->tuning.append_inflight_max;
    return wanted == 0 ? 1 : wanted < PEERS_FLIGHTS_MAX ? wanted : PEERS_FLIGHTS_MAX;
}

size_t peers_bytes(const struct group_spec *spec)
{
    size_t of_one = sizeof(struct peer) + flight_max(spec) * sizeof(struct flight);
    of_one += 2 * sizeof(uint32_t) + 3 * (sizeof(uint64_t) + 2 * sizeof(uint32_t));
    return spec->member_count * of_one + detector_of(spec->protocol)->size(spec);
}

static void *take(struct heap *heap, size_t size)
{
    void *block = heap_alloc_zero(heap, size);
    invariant(block != NULL, "heap_size covers what a member takes");
    return block;
}

static void quorum_create(struct heap *heap, struct quorum *quorum, uint32_t members)
{
    uint64_t *value = take(heap, members * sizeof(uint64_t));
    uint32_t *order = take(heap, members * sizeof(uint32_t));
    uint32_t *rank = take(heap, members * sizeof(uint32_t));
    quorum_init(quorum, value, order, rank, members);
}

void peers_create(struct peers *peers, struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    int place = spec_member_place(spec, spec->self);
    invariant(place >= 0, "a member belongs to its group");
    uint32_t count = spec->member_count;
    *peers = (struct peers){
        .list = take(heap, count * sizeof *peers->list),
        .others = take(heap, count * sizeof *peers->others),
        .pick = take(heap, count * sizeof *peers->pick),
        .self_node = spec->self,
        .self_place = (uint32_t)place,
        .count = count,
        .majority = count / 2 + 1,
        .flight_max = flight_max(spec),
    };
    peers->detector = detector_of(spec->protocol);
    peers->detector_state = take(heap, peers->detector->size(spec));
    peers->detector->init(peers->detector_state, spec, 0, seed);
    quorum_create(heap, &peers->match_quorum, count);
    quorum_create(heap, &peers->beat_quorum, count);
    quorum_create(heap, &peers->lease_quorum, count);
    uint32_t others = 0;
    for (uint32_t i = 0; i < count; i++) {
        peers->list[i].node = spec->members[i];
        peers->list[i].flights = take(heap, peers->flight_max * sizeof(struct flight));
        if (i != peers->self_place)
            peers->others[others++] = spec->members[i];
    }
}

struct peer *peers_find(const struct peers *peers, uint32_t node)
{
    if (node - 1 < peers->count && peers->list[node - 1].node == node) /* ids often count from 1 */
        return &peers->list[node - 1];
    uint32_t low = 0;
    sorted_search(low, peers->count, peers->list[middle].node < node);
    return low < peers->count && peers->list[low].node == node ? &peers->list[low] : NULL;
}

enum peer_life peers_life(struct peer *peer, uint64_t incarnation)
{
    if (peer->incarnation == incarnation)
        return PEER_SAME;
    if (incarnation < peer->incarnation && !peer->incarnation_open)
        return PEER_FORMER;
    bool first = peer->incarnation == 0;
    peer->incarnation = incarnation;
    peer->incarnation_open = false;
    return first ? PEER_SAME : PEER_RESTARTED;
}

void peers_expect(struct peers *peers, int64_t since_ns, int64_t timeout_ns)
{
    if (peers->detector->expect != NULL)
        peers->detector->expect(peers->detector_state, since_ns);
    peers->window_end_ns = since_ns + timeout_ns;
}

void peers_lead(struct peers *peers, uint64_t next, int64_t since_ns, int64_t timeout_ns)
{
    peers_expect(peers, since_ns, timeout_ns);
    peers->beat = 0;
    peers->unsent = next;
    peers->beat_due = peers->heartbeat_due = peers->told_due = false;
    for (uint32_t i = 0; i < peers->count; i++) {
        struct peer *peer = &peers->list[i];
        bool own = i == peers->self_place;
        pacing_probe(peer, next);
        peer->voter = own;
        peer->heard = peer->suspected = peer->told = peer->quick = peer->full = false;
        peer->match = 0;
        peer->read_gathered = peer->read_flying = 0;
        quorum_set(&peers->match_quorum, i, 0);
        quorum_set(&peers->beat_quorum, i, own ? UINT64_MAX : 0);
        quorum_set(&peers->lease_quorum, i, own ? INT64_MAX : 0);
    }
}

static void suspect(struct peer *peer, uint32_t level, struct effects *out)
{
    if (peer->suspected != (level > 0))
        effect_suspect(out, peer->node, level);
    peer->suspected = level > 0;
}

void peers_unlead(struct peers *peers, struct effects *out)
{
    (void)thrift_end(peers);
    for (uint32_t i = 0; i < peers->count; i++)
        suspect(&peers->list[i], 0, out);
}

/* In a group of two, nobody else could take over while the other member is being filled (refill.h). */
static bool quorum_heard(struct peers *peers)
{
    uint32_t heard = 1;
    for (uint32_t i = 0; i < peers->count; i++) {
        heard += i != peers->self_place && peers->list[i].heard && (peers->list[i].voter || peers->count == 2);
        peers->list[i].heard = false;
    }
    return heard >= peers->majority;
}

bool peers_alone(struct peers *peers, int64_t now_ns, int64_t timeout_ns)
{
    if (now_ns < peers->window_end_ns)
        return false;
    peers->window_end_ns = now_ns + timeout_ns;
    return !quorum_heard(peers);
}

void peers_heartbeat(struct peers *peers, int64_t now_ns, struct effects *out)
{
    for (uint32_t i = 0; i < peers->count; i++)
        if (i != peers->self_place)
            suspect(&peers->list[i], peers->detector->suspicion(peers->detector_state, i, now_ns).level, out);
    peers->heartbeat_due = true;
}

struct peer *peers_heard(struct peers *peers, uint32_t node, int64_t now_ns, struct effects *out)
{
    struct peer *peer = peers_find(peers, node);
    peer->heard = true;
    uint32_t place = (uint32_t)(peer - peers->list);
    if (peers->detector->answered != NULL)
        peers->detector->answered(peers->detector_state, place, now_ns);
    if (peer->suspected)
        suspect(peer, peers->detector->suspicion(peers->detector_state, place, now_ns).level, out);
    return peer;
}

void peers_match(struct peers *peers, struct peer *peer, uint64_t match)
{
    uint32_t place = (uint32_t)(peer - peers->list);
    if (match != peer->match)
        peer->offered = 0;
    peer->match = match;
    uint64_t counted = peer->voter ? match : 0;
    if (peers->match_quorum.value[place] == counted)
        return;
    quorum_set(&peers->match_quorum, place, counted);
    peers->commit_due = true;
}

void peers_voter(struct peers *peers, struct peer *peer, bool voter)
{
    if (peer->voter == voter)
        return;
    peer->voter = voter;
    if (!voter)
        quorum_set(&peers->beat_quorum, (uint32_t)(peer - peers->list), 0);
    peers_match(peers, peer, peer->match);
}

void peers_take_word(struct peers *peers, struct peer *peer, uint8_t word)
{
    peer->full = (word & 2) != 0;
    peers_voter(peers, peer, word != 0);
}

struct peers_room peers_room(const struct peers *peers, bool own_full)
{
    uint32_t able = !own_full, full_node = own_full ? peers->self_node : 0;
    for (uint32_t i = 0; i < peers->count; i++) {
        const struct peer *peer = &peers->list[i];
        if (i == peers->self_place)
            continue;
        able += !peer->full && !peer->suspected;
        if (peer->full && full_node == 0)
            full_node = peer->node;
    }
    bool enough = able >= peers->majority;
    return (struct peers_room){.full_node = enough ? 0 : full_node, .elsewhere = enough && own_full};
}

bool peers_have_heir(const struct peers *peers, uint64_t last)
{
    for (uint32_t i = 0; i < peers->count; i++) {
        const struct peer *peer = &peers->list[i];
        if (i != peers->self_place && peer->voter && !peer->full && !peer->suspected && peer->match >= last)
            return true;
    }
    return false;
}

void peers_restarted(struct peers *peers, struct peer *peer, uint64_t next)
{
    peers_voter(peers, peer, false);
    peers_match(peers, peer, 0);
    quorum_set(&peers->lease_quorum, (uint32_t)(peer - peers->list), 0);
    pacing_probe(peer, next);
}

void peers_beat(struct peers *peers, const struct peer *peer, uint64_t beat)
{
    uint32_t place = (uint32_t)(peer - peers->list);
    if (peer->voter && beat > peers->beat_quorum.value[place])
        quorum_set(&peers->beat_quorum, place, beat);
}

void peers_tell(struct peers *peers, uint32_t origin)
{
    if (origin == 0 || origin == peers->self_node)
        return;
    struct peer *member = peers_find(peers, origin);
    for (uint32_t i = 0; member == NULL && i < peers->count; i++)
        peers->list[i].told = i != peers->self_place;
    if (member != NULL)
        member->told = true;
    peers->told_due = true;
}

void peers_canonical(const struct peers *peers, struct canon *out)
{
    for (uint32_t i = 0; i < peers->count; i++) {
        const struct peer *peer = &peers->list[canon_place(out, i)];
        canon_u64(out, peer->incarnation);
        canon_u8(out, peer->incarnation_open);
        canon_u64(out, peer->taken_incarnation);
        canon_u64(out, peer->taken_last);
        canon_u64(out, peer->refused_last);
        canon_u64(out, peer->beyond_bytes);
        canon_u8(out, peer->recover_unsure ? 2 : peer->recover_answered);
    }
    if (peers->detector->canonical != NULL)
        peers->detector->canonical(peers->detector_state, out);
}

/* What a leader knows of one member. */
static void canon_peer(const struct peers *peers, uint32_t place, struct canon *out)
{
    const struct peer *peer = &peers->list[place];
    canon_u8(out, (uint8_t)peer->pace);
    canon_u8(out, peer->voter);
    canon_u8(out, peer->full);
    canon_u8(out, peer->paused);
    canon_u8(out, peer->probe_records);
    canon_u8(out, peer->quick);
    canon_u8(out, peer->told);
    canon_u8(out, peer->heard);
    canon_u64(out, peer->match);
    canon_u64(out, peer->offered);
    canon_u64(out, peer->lag);
    canon_u64(out, peer->commit_sent);
    canon_u64(out, peer->checked_beat);
    canon_u64(out, peer->checked_beat != 0 ? peer->checked_mark : 0);
    canon_u64(out, peer->flight_count);
    for (uint32_t i = 0; i < peer->flight_count; i++)
        canon_u64(out, peer->flights[(peer->flight_first + i) % peers->flight_max].last);
    canon_u64(out, peer->read_gathered);
    canon_u64(out, peer->read_flying);
    canon_u64(out, peers->beat_quorum.value[place]);
}

void peers_canonical_leader(const struct peers *peers, struct canon *out)
{
    canon_u64(out, peers->beat);
    canon_u8(out, peers->beat_due);
    canon_u8(out, peers->heartbeat_due);
    canon_u8(out, peers->commit_due);
    canon_u8(out, peers->told_due);
    for (uint32_t i = 0; i < peers->count; i++)
        canon_peer(peers, canon_place(out, i), out);
}

void peers_print(const struct peers *peers, struct text *out)
{
    text_add(out, " match=");
    for (uint32_t i = 0; i < peers->count; i++) {
        text_add(out, i == 0 ? "" : ",");
        text_add_u64(out, peers->list[i].node);
        text_add(out, !peers->list[i].voter ? "?:" : peers->list[i].full ? "!:" : ":");
        text_add_u64(out, peers->list[i].match);
    }
}
