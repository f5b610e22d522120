/* Nodes tell each other the rosters that they know, until the other says that it does too; so who was away finds the
 * successor through any node.
 *
 * Where lies are masked a roster is believed
 *   - when a quorum of the members that are known has signed it as their STOP. The last of these certificates are told
 *     along, so that who was away follows the chain from the members that it knew; or
 *   - when more of them, or of the cluster's members, have signed that they know it than may lie. */
#include "node/succession/succession_internal.h"
#include "protocol/registry.h"

enum { CHAIN_BYTES_MAX = 16 << 10, LABEL_SIZE = 8 };
/* In the place that a group's number has in the proof of a message. */
enum label { LABEL_STOP = 0x504f5453, LABEL_KNOW = 0x574f4e4b };

/* ---- signatures ---- */

/* The protocol that the group's members run, or NULL if this node does not know it. */
static const struct protocol *protocol_of(const struct node *node, uint32_t group)
{
    const struct member *member = node_member_of(node, group);
    if (member != NULL)
        return member->spec->served_by != NULL ? member->spec->served_by : member->spec->protocol;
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

bool node_tell_rosters(struct node *node)
{
    bool some = false;
    for (uint32_t i = 0; i < rosters_of(node)->known_count; i++) {
        const struct known *known = rosters_of(node)->known[i];
        struct buffer bytes = {.heap = node->heap};
        for (const struct peer *peer = node->peers; peer < node->peers + node->peer_count; peer++) {
            if (!peer->connected || peer->card.level < LEVEL_OPERATED ||
                known->peer_versions[peer - node->peers] >= known->roster.version)
                continue;
            some = true;
            if (peer->out.size - peer->out_sent > 4 * NODE_FRAME_SIZE_MAX && !node_reaches(node, peer->id))
                continue; /* it stands still */
            if (bytes.size == 0 && !lay_out(node, known, &bytes))
                break;
            succession_send(node, known->group, peer->id, SAY_ROSTER,
                            &(struct say_roster){known->roster.version, buffer_span(&bytes)});
        }
        buffer_free(&bytes);
    }
    return some;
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
    if (member != NULL ? !member->has_stream && member->spec->served_by == NULL
                       : directory_find_number(&node->directory, group) == NULL)
        return; /* it is told again */
    const struct roster *known = &node_known(node, group)->roster;
    uint64_t *theirs = &node_known(node, group)->peer_versions[from - node->peers];
    if (said->version > *theirs)
        *theirs = said->version;
    if (said->bytes.size == 0 || (peer_is_gateway(from)))
        return;
    if (said->version > known->version)
        judge(node, group, from->id, said->bytes);
    succession_send(node, group, from->id, SAY_ROSTER, &(struct say_roster){.version = known->version});
}
