/* Nodes tell each other the rosters that they know, until the other says that it does too; so who was away finds the
 * successor through any node. In a cluster with followers, only neighbours in their tree tell each other all rosters.
 * Other nodes are told that of the first group, those in which both have a seat, and those of which they tell an older
 * version. So a change costs each node a few messages, however many connections it has.
 *
 * Where lies are masked a roster is believed
 *   - when a quorum of the members that are known has signed it as their STOP. The last of these certificates are told
 *     along, so that who was away follows the chain from the members that it knew; or
 *   - when more of them, or of the cluster's members, have signed that they know it than may lie. */
#include "base/hash.h"
#include "base/time.h"
#include "node/succession/succession_internal.h"
#include "protocol/registry.h"
#include "service/directory/directory_shards.h"

enum { CHAIN_BYTES_MAX = 16 << 10, LABEL_SIZE = 8, RELAY_MS_A_FOLLOWER = 2 };
enum { DIGESTS = 256, DIGESTS_SIZE = 8 * DIGESTS };
#define GROUP_OF_DIGESTS UINT32_MAX /* which no group has; its "roster" is that of digest_versions */
/* In the place that a group's number has in the proof of a message. */
enum label { LABEL_STOP = 0x504f5453, LABEL_KNOW = 0x574f4e4b };

/* ---- signatures ---- */

/* The protocol that the group's members run, or NULL if this node does not know it. */
static const struct protocol *protocol_of(const struct node *node, uint32_t group)
{
    const struct member *member = node_member_of(node, group);
    if (member != NULL)
        return group_protocol(member->spec);
    const struct directory_group *listed = directory_find_number(&node->directory, group);
    return listed != NULL ? protocol_find(listed->protocol) : NULL;
}

static bool is_proven(const struct node *node, uint32_t group)
{
    const struct protocol *protocol = protocol_of(node, group);
    return protocol != NULL && protocol->masks == MASKS_ARBITRARY;
}

/* A node without keys has no part in such a group, and only tells clients where it is. */
static bool is_signed(const struct node *node, uint32_t group)
{
    return node->options->proofs.sign != NULL && (node_doubts(node) || is_proven(node, group));
}

static struct span label_of(enum label label, uint32_t group, uint8_t out[LABEL_SIZE])
{
    store_u32(out, label);
    store_u32(out + 4, group);
    return span_of(out, LABEL_SIZE);
}

static void sign(const struct node *node, enum label label, uint32_t group, struct span roster, uint8_t *signature)
{
    const struct proof_door *door = &node->options->proofs;
    uint8_t head[LABEL_SIZE];
    door->sign(door->context, label_of(label, group, head), roster, signature);
}

void node_sign_stop(const struct node *node, uint32_t group, struct span roster, uint8_t *signature)
{
    sign(node, LABEL_STOP, group, roster, signature);
}

static bool signed_by_member(const struct node *node, const struct roster *of, uint32_t signer, struct span label,
                             struct span roster, const uint8_t *signature)
{
    const struct proof_door *door = &node->options->proofs;
    const struct peer *peer = node_peer_of(node, signer);
    if (!roster_has(of, signer, SEAT_MEMBER))
        return false;
    /* The door has the keys of peers alone, and this one may have left, or not be met yet. */
    const struct seat *seat = &of->seats[roster_place(of, signer)];
    bool lent = door->enrol != NULL && seat_has_key(seat) && signer != node->options->id &&
                (peer == NULL || (peer->kind == PEER_KIND_STRANGER && !peer->keyed));
    if (lent)
        door->enrol(door->context, signer, seat->key);
    bool good = door->signed_by(door->context, signer, label, roster, signature);
    if (lent)
        door->enrol(door->context, signer, NULL);
    return good;
}

/* ---- certificates ---- */

struct certificate {
    struct roster roster;
    struct span signed_bytes, whole;
    const uint8_t *votes;
    uint32_t count;
};

static bool certificate_next(struct span *rest, struct certificate *out)
{
    const struct span all = *rest;
    if (!roster_decode(rest, &out->roster) || rest->size < 4)
        return false;
    out->signed_bytes = span_of(all.data, all.size - rest->size);
    out->count = load_u32(span_take(rest, 4));
    out->votes = span_take(rest, (size_t)out->count * CERTIFICATE_VOTE_SIZE);
    out->whole = span_of(all.data, all.size - rest->size);
    return out->votes != NULL && out->count <= ROSTER_MEMBERS_MAX;
}

static uint32_t good_votes(const struct node *node, uint32_t group, const struct roster *of,
                           const struct certificate *certificate)
{
    uint8_t head[LABEL_SIZE];
    uint32_t good = 0;
    for (uint32_t i = 0, last = 0; i < certificate->count; i++) {
        const uint8_t *vote = certificate->votes + i * CERTIFICATE_VOTE_SIZE;
        if (load_u32(vote) <= last)
            return 0;
        last = load_u32(vote);
        good += signed_by_member(node, of, last, label_of(LABEL_STOP, group, head), certificate->signed_bytes,
                                 vote + 4);
    }
    return good;
}

static void lengthen(struct buffer *chain, struct span certificate)
{
    struct certificate oldest;
    struct span rest = buffer_span(chain);
    while (rest.size + certificate.size > CHAIN_BYTES_MAX && certificate_next(&rest, &oldest)) {
    }
    buffer_consume(chain, chain->size - rest.size);
    (void)buffer_append(chain, certificate.data, certificate.size);
}

bool node_take_certificate(struct node *node, uint32_t group, struct span *rest)
{
    struct certificate certificate;
    struct roster known;
    if (!certificate_next(rest, &certificate) || !node_roster(node, group, &known))
        return false;
    bool proven = is_proven(node, group);
    uint32_t quorum = quorum_among(protocol_of(node, group), roster_list(&known, SEAT_MEMBER, NULL));
    if (node_lacks(node, SUCCESSION_ENDS_ALONE))
        quorum = 1;
    if (certificate.roster.instance != known.instance + 1 || certificate.count < quorum ||
        (proven && good_votes(node, group, &known, &certificate) < quorum))
        return true;
    if (proven)
        lengthen(&node_known(node, group)->chain, certificate.whole);
    node_know(node, group, &certificate.roster);
    return true;
}

/* ---- telling ---- */

static bool lay_out(const struct node *node, const struct known *known, struct buffer *out)
{
    if (buffer_grow(out, PROOF_SIGNATURE_SIZE) == NULL || !known_write(known, out))
        return false;
    struct span roster = span_of(out->data + PROOF_SIGNATURE_SIZE,
                                 out->size - PROOF_SIGNATURE_SIZE - known->chain.size);
    memset(out->data, 0, PROOF_SIGNATURE_SIZE);
    if (is_signed(node, known->group))
        sign(node, LABEL_KNOW, known->group, roster, out->data);
    return true;
}

static bool has_followers(const struct node *node)
{
    return rosters_of(node)->followers.count > 0;
}

static bool hears_all(const struct node *node, const struct peer *peer)
{
    return !has_followers(node) || !peer_is_node(peer) || node_is_neighbour(node, peer);
}

static bool lacks(const struct node *node, const struct known *known, const struct peer *peer)
{
    return known->peer_versions[peer - node->peers] < known->roster.version;
}

static bool is_concerned(const struct node *node, const struct known *known, const struct peer *peer)
{
    return known->group == node->options->groups[0].group ||
           (roster_place(&known->roster, peer->id) >= 0 && roster_place(&known->roster, node->options->id) >= 0);
}

/* A node passes on the rosters of groups that it does not host together, at intervals that grow with the cluster. */
static int64_t relay_ns(const struct node *node)
{
    int64_t interval_ns = RELAY_MS_A_FOLLOWER * NS_PER_MS * rosters_of(node)->followers.count;
    return node->now_ns - node->now_ns % interval_ns + interval_ns;
}

static void tell_by(struct node *node, struct known_entry *entry, int64_t due_ns)
{
    struct rosters *rosters = rosters_of(node);
    if (!entry->untold || due_ns < entry->due_ns)
        entry->due_ns = due_ns;
    entry->untold = true;
    node_wake_parts(node);
    if (due_ns < rosters->known_next_ns)
        rosters->known_next_ns = due_ns;
}

void node_tell_roster_soon(struct node *node, uint32_t group)
{
    bool relays = has_followers(node) && node_member_of(node, group) == NULL;
    tell_by(node, &rosters_of(node)->known[node_known_place(node, group)], relays ? relay_ns(node) : 0);
}

static struct peer_rosters *peer_rosters_of(const struct node *node, const struct peer *peer)
{
    return peer_part_state(node, peer, PART_succession, sizeof(struct peer_rosters));
}

/* What it knew is gone if it has restarted. Only connections on demand come so often that it is worth looking. */
void node_tell_rosters_anew(struct node *node, struct peer *peer)
{
    struct rosters *rosters = rosters_of(node);
    struct peer_rosters *state = peer_rosters_of(node, peer);
    bool remembers = has_followers(node) && state->incarnation == peer->incarnation;
    *state = (struct peer_rosters){.incarnation = peer->incarnation};
    for (uint32_t i = 0; !remembers && i < rosters->known_count; i++)
        rosters->known[i].known->peer_versions[peer - node->peers] = 0;
    for (uint32_t i = 0; i < node->member_count; i++) {
        int place = node_known_place(node, node->members[i]->spec->group);
        if (place >= 0 && is_concerned(node, rosters->known[place].known, peer))
            tell_by(node, &rosters->known[place], 0);
    }
    if (rosters->known_count > 0 || peer->kind == PEER_KIND_STRANGER)
        rosters->known_next_ns = 0;
}

void node_peer_feeds(struct node *node, struct peer *peer)
{
    if (!hears_all(node, peer)) {
        peer_rosters_of(node, peer)->hears_all = false;
        rosters_of(node)->known_next_ns = 0;
    }
    peer->feeds_ns = node->now_ns;
}

/* A change of the voters gives most followers new neighbours, which know nearly the same. So the two first compare
 * digests of the versions that they know, each for the groups whose numbers leave one remainder. */
static void digest_versions(const struct node *node, uint8_t out[DIGESTS_SIZE])
{
    const struct rosters *rosters = rosters_of(node);
    memset(out, 0, DIGESTS_SIZE);
    for (uint32_t i = 0; i < rosters->known_count; i++) {
        const struct known *known = rosters->known[i].known;
        uint8_t *at = out + (size_t)8 * (known->group % DIGESTS);
        if (known->roster.version > 0)
            store_u64(at, load_u64(at) + hash_mix(hash_mix(1, known->group), known->roster.version));
    }
}

static void hear_digests(struct node *node, const struct peer *from, struct span theirs)
{
    const struct rosters *rosters = rosters_of(node);
    uint8_t own[DIGESTS_SIZE];
    digest_versions(node, own);
    for (uint32_t i = 0; theirs.size == sizeof own && i < rosters->known_count; i++) {
        struct known *known = rosters->known[i].known;
        size_t at = (size_t)8 * (known->group % DIGESTS);
        if (load_u64(own + at) == load_u64(theirs.data + at) && lacks(node, known, from))
            known->peer_versions[from - node->peers] = known->roster.version;
    }
}

static void begin_to_tell_all(struct node *node, const struct peer *peer, int64_t wait_ns)
{
    struct rosters *rosters = rosters_of(node);
    struct peer_rosters *state = peer_rosters_of(node, peer);
    if (has_followers(node) && peer_is_node(peer) && directory_has_many_shards(&node->directory)) {
        uint8_t digests[DIGESTS_SIZE];
        digest_versions(node, digests);
        succession_send(node, GROUP_OF_DIGESTS, peer->id, SAY_ROSTER,
                        &(struct say_roster){.bytes = span_of(digests, sizeof digests)});
        state->compares_ns = node->now_ns + wait_ns;
    }
    for (uint32_t i = 0; i < rosters->known_count; i++)
        if (lacks(node, rosters->known[i].known, peer))
            tell_by(node, &rosters->known[i], state->compares_ns);
}

/* Lays it out for the first receiver. False: no memory. */
static bool tell(struct node *node, const struct known *known, uint32_t to, struct buffer *bytes)
{
    if (bytes->size == 0 && !lay_out(node, known, bytes))
        return false;
    succession_send(node, known->group, to, SAY_ROSTER,
                    &(struct say_roster){known->roster.version, buffer_span(bytes)});
    return true;
}

struct audience {
    const struct peer *peer;
    bool hears_all;
};

/* True: some have yet to answer. */
static bool tell_audience(struct node *node, const struct known *known, const struct audience *audience, uint32_t count)
{
    struct buffer bytes = {.heap = node->heap};
    bool some = false, is_hosted = node_member_of(node, known->group) != NULL;
    for (const struct audience *at = audience; at < audience + count; at++) {
        const struct peer *peer = at->peer;
        if (!(at->hears_all || (is_hosted && is_concerned(node, known, peer))) || !lacks(node, known, peer))
            continue;
        some = true;
        if (peer_rosters_of(node, peer)->compares_ns > node->now_ns && !is_concerned(node, known, peer))
            continue;
        if (peer->out.size - peer->out_sent > 4 * NODE_FRAME_SIZE_MAX && !node_reaches(node, peer->id))
            continue; /* it stands still */
        if (!tell(node, known, peer->id, &bytes))
            break;
    }
    buffer_free(&bytes);
    return some;
}

int64_t node_tell_rosters(struct node *node)
{
    struct rosters *rosters = rosters_of(node);
    struct audience *audience = heap_alloc(node->heap, node->peer_capacity * sizeof *audience);
    int64_t again_ns = node->now_ns + node->options->groups[0].tuning.heartbeat_ns, next_ns = INT64_MAX;
    uint32_t count = 0;
    if (audience == NULL)
        return again_ns;
    if (has_followers(node))
        again_ns += node->farthest_ns + node_late_ns(node);
    for (const struct peer *peer = node->peers; peer < node->peers + node->peer_count; peer++) {
        if (!peer->connected)
            continue;
        bool all = hears_all(node, peer);
        if (all && !peer_rosters_of(node, peer)->hears_all)
            begin_to_tell_all(node, peer, 2 * (again_ns - node->now_ns));
        peer_rosters_of(node, peer)->hears_all = all;
        audience[count++] = (struct audience){peer, all};
    }
    for (uint32_t i = 0; i < rosters->known_count; i++) {
        struct known_entry *entry = &rosters->known[i];
        if (entry->untold && (entry->due_ns <= node->now_ns || !has_followers(node))) {
            entry->untold = tell_audience(node, entry->known, audience, count);
            entry->due_ns = again_ns;
        }
        if (entry->untold && entry->due_ns < next_ns)
            next_ns = entry->due_ns;
    }
    heap_free(node->heap, audience);
    return next_ns;
}

/* ---- believing ---- */

static uint32_t claims_among(const struct known *known, const struct roster *of, const struct claim *claim)
{
    uint32_t count = 0;
    for (const struct claim *at = known->claims; at < known->claims + known->claim_count; at++)
        count += roster_has(of, at->node, SEAT_MEMBER) && memcmp(at->digest, claim->digest, sizeof at->digest) == 0;
    return count;
}

static const struct claim *note_claim(struct known *known, uint32_t node, struct span roster)
{
    struct claim *claim = known->claims;
    struct sha256 sha;
    if (known->claim_count == sizeof known->claims / sizeof *claim)
        known->claim_count = 0; /* they are made again */
    while (claim < known->claims + known->claim_count && claim->node != node)
        claim++;
    known->claim_count += claim == known->claims + known->claim_count;
    claim->node = node;
    sha256_begin(&sha);
    sha256_add(&sha, roster.data, roster.size);
    sha256_end(&sha, claim->digest);
    return claim;
}

static bool enough_know(struct node *node, uint32_t group, uint32_t from, struct span roster, const uint8_t *signature)
{
    struct roster own, cluster;
    uint8_t head[LABEL_SIZE];
    struct span label = label_of(LABEL_KNOW, group, head);
    if (!node_roster(node, group, &own) || !node_roster(node, node->options->groups[0].group, &cluster) ||
        !signed_by_member(node, roster_has(&cluster, from, SEAT_MEMBER) ? &cluster : &own, from, label, roster,
                          signature))
        return false;
    struct known *known = node_known(node, group);
    const struct claim *claim = note_claim(known, from, roster);
    uint32_t in_group = liars_among(roster_list(&own, SEAT_MEMBER, NULL), is_proven(node, group));
    uint32_t in_cluster = liars_among(roster_list(&cluster, SEAT_MEMBER, NULL), node_doubts(node));
    return claims_among(known, &own, claim) > in_group ||
           claims_among(known, &cluster, claim) > (in_cluster > in_group ? in_cluster : in_group);
}

static void judge(struct node *node, uint32_t group, uint32_t from, struct span rest)
{
    struct roster roster;
    const uint8_t *signature = span_take(&rest, PROOF_SIGNATURE_SIZE), *bytes = rest.data;
    if (signature == NULL || rest.size > ROSTER_BYTES_MAX + CHAIN_BYTES_MAX + FOLLOWERS_BYTES_MAX ||
        !roster_decode(&rest, &roster)) {
        node_reject(node, REJECT_BODY);
        return;
    }
    struct span said = span_of(bytes, (size_t)(rest.data - bytes));
    while (is_signed(node, group) && is_proven(node, group) && node_take_certificate(node, group, &rest)) {
    }
    if (roster.version > node_known(node, group)->roster.version &&
        (!is_signed(node, group) || enough_know(node, group, from, said, signature)) &&
        !node_know_told(node, group, &roster, rest))
        node_reject(node, REJECT_BODY);
}

void node_hears_roster(struct node *node, struct peer *from, uint32_t group, const struct say_roster *said)
{
    const struct member *member = node_member_of(node, group);
    if (group == GROUP_OF_DIGESTS) {
        hear_digests(node, from, said->bytes);
        return;
    }
    if (member != NULL ? !member->has_stream && member->role->has_state
                       : directory_find_number(&node->directory, group) == NULL)
        return; /* it is told again */
    const struct roster *known = &node_known(node, group)->roster;
    uint64_t *theirs = &node_known(node, group)->peer_versions[from - node->peers];
    if (said->version > *theirs)
        *theirs = said->version;
    if (said->bytes.size == 0 || (peer_is_gateway(from)))
        return;
    /* The data of a stranger without an identity may be that of an earlier cluster at the same addresses. */
    if (said->version > known->version && (peer_is_node(from) || from->card.standing == STANDING_MEMBER))
        judge(node, group, from->id, said->bytes);
    struct buffer bytes = {.heap = node->heap};
    if (said->version >= known->version || hears_all(node, from) ||
        !tell(node, node_known(node, group), from->id, &bytes))
        succession_send(node, group, from->id, SAY_ROSTER, &(struct say_roster){.version = known->version});
    buffer_free(&bytes);
}
