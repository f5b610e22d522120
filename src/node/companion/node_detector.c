/* The failure detector that a node lives by (node_options.detector): one for all its groups.
 *
 * A peer is *watched* once it has said that it runs the same detector among the same members, and the detector trusts
 * it. From then on, until it says something else or connects anew, the detector's word is what the node thinks of it:
 * who becomes a suspect is lost to all members, so that its followers elect at once, and is given up by services
 * (node_view.c). All other peers are judged as without a detector, by the answers that leaders get. So nodes may change
 * their detector one by one. */
#include "base/hash.h"
#include "node/companion/companion_internal.h"
#include "protocol/detect/heartbeat.h"

/* What is said when a connection begins, and when the circle changes: a digest of it and of the detector's name. */
#define NODE_DETECTOR_FIELDS(FIELD, S) FIELD(S, U64, digest)
MESSAGE_STRUCT(node_detector, NODE_DETECTOR_FIELDS)
static const struct field detector_fields[] = {MESSAGE_FIELDS(node_detector, NODE_DETECTOR_FIELDS)};
static const struct message_type detector_type = MESSAGE_TYPE("DETECTOR", node_detector, detector_fields);

struct detecting {
    struct companion companion;
    uint64_t digest;       /* 0: there is no core */
    uint64_t changes_seen; /* node_roster_changes */
};

const char *node_detector_unfit(const struct detector *detector, const struct protocol *protocol, uint32_t node_count)
{
    if (detector->step == NULL)
        return NULL;
    if (!protocol_can(protocol)->trust_one_node)
        return "nodes may lie under this protocol, and a detector believes what it is told";
    return node_count > ROSTER_MEMBERS_MAX ? "it watches at most 16 nodes" : NULL;
}

/* Does that peer run the same detector, among the same members? */
static bool is_shared(const struct node *node, const struct peer *peer)
{
    return companions_of(node)->detecting != NULL && peer_detector_of(node, peer)->detector != 0 &&
           peer_detector_of(node, peer)->detector == companions_of(node)->detecting->digest;
}

/* ---- the detector alone as a core ---- */

static size_t heap_bytes(const struct group_spec *spec)
{
    return HEAP_REGION_SIZE_MIN + 2 * detector_of(spec->protocol)->size(spec);
}

static uint32_t effects_max(const struct group_spec *spec)
{
    (void)spec;
    return DETECTOR_EFFECTS_MAX;
}

static size_t scratch_max(const struct group_spec *spec)
{
    (void)spec;
    return DETECTOR_SCRATCH_MAX;
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    const struct detector *detector = detector_of(spec->protocol);
    void *state = heap_alloc_zero(heap, detector->size(spec));
    if (state != NULL)
        detector->init(state, spec, 0, seed);
    return state;
}

static bool may_send(const struct companion *companion, const struct peer *to, uint8_t slot)
{
    (void)slot;
    return is_shared(companion->node, to);
}

static struct detecting *make(struct node *node)
{
    const struct detector *detector = node->options->detector;
    struct detecting *self = heap_alloc(node->heap, sizeof *self);
    if (self == NULL)
        return NULL;
    const struct protocol alone = {.name = detector->part.name,
                                   .parts = {[DETECTOR_SLOT] = &detector->part},
                                   .heap_size = heap_bytes,
                                   .effects_max = effects_max,
                                   .scratch_max = scratch_max,
                                   .create = create,
                                   .step = detector->step};
    *self =
        (struct detecting){.companion = {.node = node, .protocol = alone, .channel = NODE_DETECT, .may_send = may_send},
                           .changes_seen = UINT64_MAX};
    return self;
}

/* ---- who shares it ---- */

static void unwatch(struct peer *peer)
{
    if (peer->watched)
        peer->suspicion = 0;
    peer->watched = peer->cut_off = false;
}

static void tell(struct node *node, struct peer *peer)
{
    if (companions_of(node)->detecting != NULL && peer_is_node(peer))
        node_talk_send(node, peer, NODE_DETECTOR, &detector_type,
                       &(struct node_detector){companions_of(node)->detecting->digest});
}

static void note_detector(struct node *node, struct peer *from, const struct node_detector *told)
{
    if (peer_detector_of(node, from)->detector != told->digest)
        unwatch(from);
    peer_detector_of(node, from)->detector = told->digest;
}

void node_detector_told(struct node *node, struct peer *from, const struct header *header, struct span body)
{
    struct node_detector told;
    if (node_talk_decode(node, &detector_type, body, &told) && header->incarnation >= from->incarnation)
        note_detector(node, from, &told);
}

void node_detector_greeted(struct node *node, struct peer *peer)
{
    note_detector(node, peer, &(struct node_detector){0});
    tell(node, peer);
}

static void follow_members(struct detecting *self)
{
    struct companion *companion = &self->companion;
    struct node *node = companion->node;
    self->changes_seen = node_roster_changes(node);
    if (companion_circle(node) == companion->circle)
        return;
    companion_end(companion);
    self->digest = 0;
    if (companion_circle(node) != 0 && companion_begin(companion)) {
        const char *name = companion->protocol.name;
        self->digest = hash_keyed((const uint64_t[2]){companion->circle, 0}, name, strlen(name)) | 1;
    }
    for (struct peer *peer = node->peers; peer < node->peers + node->peer_count; peer++) {
        unwatch(peer);
        tell(node, peer);
    }
}

/* ---- its word ---- */

static void judge(struct node *node, struct peer *peer, struct suspicion suspicion)
{
    bool suspected = suspicion.level > 0, changed = peer->watched && suspected != (peer->suspicion > 0);
    peer->watched |= !suspected;
    if (!peer->watched)
        return;
    peer->suspicion = suspicion.level;
    peer->cut_off = suspicion.evidence == EVIDENCE_CUT_OFF;
    if (changed && peer->connected) /* else they know */
        node_tell_members(node, peer->id, suspected ? PEER_LOST : PEER_CONNECTED);
}

/* The detector would take that peer's distance for a crash, so the peer is judged as without a detector. */
static void excuse(struct node *node, struct peer *peer)
{
    if (peer->watched)
        judge(node, peer, (struct suspicion){0});
    unwatch(peer);
}

void node_detector_receive(struct node *node, struct peer *from, const struct header *header, struct span body)
{
    struct detecting *self = companions_of(node)->detecting;
    if (self == NULL || header->incarnation < from->incarnation)
        return;
    /* It would not send this if it did not share the detector, whatever became of its word. */
    if (header->sequence == self->companion.circle)
        peer_detector_of(node, from)->detector = self->digest;
    companion_receive(&self->companion, header, body);
}

void node_detector_turn(struct node *node)
{
    const struct detector *detector = node->options->detector;
    if (detector == NULL || detector->step == NULL ||
        (companions_of(node)->detecting == NULL && (companions_of(node)->detecting = make(node)) == NULL))
        return;
    struct companion *companion = &companions_of(node)->detecting->companion;
    if (companions_of(node)->detecting->changes_seen != node_roster_changes(node))
        follow_members(companions_of(node)->detecting);
    if (companion_next_ns(companion) > node->now_ns)
        return;
    companion_turn(companion);
    for (uint32_t place = 0; place < companion->spec.member_count; place++) {
        struct peer *peer = node_peer_of(node, companion->members[place]);
        if (peer == NULL || !is_shared(node, peer))
            continue;
        if (detector->times_answers && peer->round_trip_ns > companion->spec.tuning.election_timeout_ns / 4 * 3)
            excuse(node, peer);
        else
            judge(node, peer, detector->suspicion(companion->runner.core, place, node->now_ns));
    }
}

bool node_detector_is_outdated(const struct node *node)
{
    const struct detector *detector = node->options->detector;
    const struct detecting *self = companions_of(node)->detecting;
    return detector != NULL && detector->step != NULL &&
           (self == NULL || self->changes_seen != node_roster_changes(node));
}

int64_t node_detector_next_ns(const struct node *node)
{
    return companions_of(node)->detecting != NULL ? companion_next_ns(&companions_of(node)->detecting->companion)
                                                  : INT64_MAX;
}

/* The election timer stays, at its longest (election_timer.h): a node may live and lead no more. */
int64_t member_vouched_ns(const struct member *member)
{
    const struct node *node = member->node;
    const struct peer *orderer = companions_of(node)->detecting != NULL ? node_peer_of(node, member->orderer) : NULL;
    bool vouched = orderer != NULL && orderer->watched && orderer->suspicion == 0;
    return vouched ? member->spec->tuning.election_timeout_ns : 0;
}

/* ---- lent to another companion ---- */

/* A busy machine is waited for as by elections (election_timer.h). */
static void lent_step(void *state, const struct event *event, struct effects *out)
{
    enum { LATE_TIMES = 3 };
    struct heartbeat *self = state;
    const struct tuning *tuning = &self->spec->tuning;
    int64_t late_ns = event->late_ns < tuning->election_timeout_ns ? event->late_ns : tuning->election_timeout_ns;
    heartbeat_step(self, event, out);
    for (uint32_t place = 0; place < self->spec->member_count; place++)
        if (self->peers[place].silent == 0)
            self->peers[place].timeout = 1 + self->allowance + LATE_TIMES * late_ns / tuning->heartbeat_ns;
}

static struct suspicion lent_suspicion(const void *state, uint32_t place, int64_t now_ns)
{
    const struct group_spec *spec = ((const struct heartbeat *)state)->spec;
    const struct companion *companion = (const void *)((const char *)spec - offsetof(struct companion, spec));
    const struct peer *peer = node_peer_of(companion->node, spec->members[place]);
    if (peer == NULL || !peer->watched)
        return heartbeat_suspicion(state, place, now_ns);
    return (struct suspicion){.level = peer->suspicion, .evidence = peer->cut_off ? EVIDENCE_CUT_OFF : EVIDENCE_NONE};
}

const struct detector node_lent_detector = {
    .part = {"lent", {heartbeat_messages, HEARTBEAT_MESSAGES}, heartbeat_timers},
    .size = heartbeat_size,
    .init = heartbeat_init,
    .suspicion = lent_suspicion,
    .step = lent_step,
};

const char *node_detector_check(struct node *node)
{
    for (const struct peer *peer = node->peers; peer < node->peers + node->peer_count; peer++) {
        if (peer->watched && !is_shared(node, peer))
            return "COMPANION-1 a peer is judged by a failure detector that it does not run";
        if (peer->cut_off && !peer->watched)
            return "COMPANION-2 a peer counts as partitioned, though no failure detector watches it";
    }
    return NULL;
}
