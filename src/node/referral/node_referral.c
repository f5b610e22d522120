/* The client machines that have asked where to connect (node_referrals.h).
 *
 * They are a set of hashes that only grows. A node sends each question to its peers when it gets it, and the whole set
 * to a peer that connects, because a restarted node keeps its clients' connections. */
#include "base/crc32c.h"
#include "base/time.h"
#include "node/node_referrals.h"
#include "node/part.h"
#include "node/referral/referral_rules.h"

enum { NODE_REFERRAL = 30 }; /* of HEADER_NODE */
enum {
    HASHES = 1 << 16,
    RECENT_MAX = 64,
    HASHES_A_MESSAGE = 256,
    TOLD_MAX = 64,
    UNSENT_MAX = 1 << 18, /* a peer that has not taken so many bytes is told nothing more */
};
/* A question needs no login, so its repetitions are passed on only this often. */
static const int64_t TELL_AGAIN_NS = 100 * NS_PER_MS;

/* `hashes` has a u16 for each host. */
#define NODE_REFERRAL_FIELDS(FIELD, S) FIELD(S, U8, to_replicas) FIELD(S, BYTES, hashes)
MESSAGE_STRUCT(node_referral, NODE_REFERRAL_FIELDS)

static const struct field referral_fields[] = {MESSAGE_FIELDS(node_referral, NODE_REFERRAL_FIELDS)};
static const struct message_type referral_type = MESSAGE_TYPE("REFERRAL", node_referral, referral_fields);

struct referrals {
    bool any;
    uint8_t known[HASHES / 8]; /* a bit for each hash */
    struct recent {
        uint16_t hash;
        int64_t at_ns;    /* 0: the place is free */
    } recent[RECENT_MAX]; /* the hosts that asked for replicas last */
    /* The questions that were passed on last, by `to_replicas` and by their hash. */
    struct recent told[2][TOLD_MAX];
};

static struct referrals *referrals_of(const struct node *node)
{
    return node->parts[PART_referral];
}

/* A host has one hash as a client of Sentinel, and another as a client of Redis Cluster. */
static uint16_t hash_of(struct span host, enum referral_kind kind)
{
    return (uint16_t)crc32c(0, host.data, host.size) ^ (kind == REFERRAL_SLOTS);
}

static bool is_known(const struct referrals *referrals, uint32_t hash)
{
    return (referrals->known[hash / 8] >> hash % 8 & 1) != 0;
}

static void note(struct node *node, uint16_t hash, bool to_replicas)
{
    struct referrals *referrals = referrals_of(node);
    referrals->any = true;
    referrals->known[hash / 8] |= (uint8_t)(1U << hash % 8);
    if (!to_replicas)
        return;
    struct recent *place = referrals->recent; /* that of the same host, or else the oldest */
    for (struct recent *other = place; other < referrals->recent + RECENT_MAX && place->hash != hash; other++)
        if (other->hash == hash || other->at_ns < place->at_ns)
            place = other;
    *place = (struct recent){hash, node->now_ns};
}

/* Gateways name only themselves, so they neither send nor get these messages. */
static void tell(struct node *node, struct peer *peer, struct span hashes, bool to_replicas)
{
    if (rule_is_off(&node->options->groups[0], SAFEGUARD_REFERRAL_TOLD))
        return;
    if (peer->id != 0 && peer_is_node(peer) && node_can(node)->join_cluster &&
        peer->out.size - peer->out_sent < UNSENT_MAX)
        node_talk_send(node, peer, NODE_REFERRAL, &referral_type, &(struct node_referral){to_replicas, hashes});
}

void node_refer(struct node *node, struct span host, enum referral_kind kind)
{
    bool to_replicas = kind == REFERRAL_REPLICAS;
    uint8_t hash[2];
    store_u16(hash, hash_of(host, kind));
    note(node, load_u16(hash), to_replicas);
    struct recent *told = &referrals_of(node)->told[to_replicas][load_u16(hash) % TOLD_MAX];
    if (told->at_ns != 0 && told->hash == load_u16(hash) && node->now_ns - told->at_ns < TELL_AGAIN_NS)
        return;
    *told = (struct recent){load_u16(hash), node->now_ns};
    for (uint32_t i = 0; i < node->peer_count; i++)
        tell(node, &node->peers[i], span_of(hash, sizeof hash), to_replicas);
}

bool node_has_referred(const struct node *node)
{
    return referrals_of(node)->any;
}

bool node_was_referred(const struct node *node, struct span host, enum referral_kind kind)
{
    return is_known(referrals_of(node), hash_of(host, kind));
}

bool node_was_referred_to_replicas(const struct node *node, struct span host, int64_t since_ns)
{
    const struct recent *recent = referrals_of(node)->recent;
    uint16_t hash = hash_of(host, REFERRAL_REPLICAS);
    for (uint32_t i = 0; i < RECENT_MAX; i++)
        if (recent[i].at_ns != 0 && recent[i].hash == hash && recent[i].at_ns >= since_ns)
            return true;
    return false;
}

static void tell_all_known(struct node *node, struct peer *peer)
{
    const struct referrals *referrals = referrals_of(node);
    uint8_t hashes[2 * HASHES_A_MESSAGE];
    size_t size = 0;
    for (uint32_t hash = 0; referrals->any && hash < HASHES; hash++) {
        if (is_known(referrals, hash)) {
            store_u16(hashes + size, (uint16_t)hash);
            size += 2;
        }
        if (size == sizeof hashes || (size > 0 && hash == HASHES - 1)) {
            tell(node, peer, span_of(hashes, size), false);
            size = 0;
        }
    }
}

static void receive(struct node *node, struct peer *from, const struct header *header, struct span body)
{
    (void)header;
    struct node_referral referral;
    if (!node_talk_decode(node, &referral_type, body, &referral))
        return;
    if (referral.hashes.size % 2 != 0 || referral.hashes.size > (size_t)2 * HASHES_A_MESSAGE) {
        node_reject(node, REJECT_BODY);
        return;
    }
    bool news = false;
    for (size_t at = 0; at < referral.hashes.size; at += 2) {
        news |= !is_known(referrals_of(node), load_u16(referral.hashes.data + at));
        note(node, load_u16(referral.hashes.data + at), referral.to_replicas != 0);
    }
    /* In a cluster with followers, the sender is not connected with all nodes. */
    for (uint32_t i = 0; news && node->members[0]->instance.followers != NULL && i < node->peer_count; i++)
        if (&node->peers[i] != from)
            tell(node, &node->peers[i], referral.hashes, referral.to_replicas != 0);
}

static const char *check(struct node *node)
{
    const struct referrals *referrals = referrals_of(node);
    for (uint32_t i = 0; referrals->any && i < RECENT_MAX; i++)
        if (referrals->recent[i].at_ns != 0 && !is_known(referrals, referrals->recent[i].hash))
            return "REFERRAL-1 a machine that asked for the replicas is not known to use Sentinel";
    return NULL;
}

const struct node_part referral_part = {
    .name = "referral",
    .rules = RULE_LIST(REFERRAL_RULES),
    .check = check,
    .node_state_size = sizeof(struct referrals),
    .on_peer = {[PEER_ON_GREETING] = tell_all_known},
    .messages = MESSAGE_BIT(NODE_REFERRAL),
    .receive = receive,
};
