/* The greeting that a connection begins with: a header (the cluster's number in `sequence`, the level that the other
 * must speak in `position`, the newest that is spoken in `version`), the address for clients, a zero byte, and what the
 * node says of itself (node_lives.c).
 *
 * Who dials greets first, and names in `group` whom it looks for; who was dialled answers by its own greeting, or, when
 * it does not take the one whose number it read, by a refusal: a header alone, with the reason in `group`. */
#include "node/node_greeting.h"

#include <stdio.h>
#include <string.h>

#include "node/identity/identity_internal.h"
#include "node/identity/node_founders.h"
#include "node/node_copy.h"

enum { GREETING_TYPE = 1, REFUSAL_TYPE = 2 };

/* Clients and their members say nothing to each other that would need the group's level. */
static uint32_t level_between(const struct node *node, uint32_t other)
{
    const struct peer *peer = node_peer_of(node, other);
    bool client = !node_can(node)->join_cluster || (peer != NULL && !peer_is_node(peer));
    return client || node_level(node) < LEVEL_SERVED_MIN ? LEVEL_SERVED_MIN : node_level(node);
}

static size_t seal(const struct node *node, uint32_t to, uint16_t type, uint32_t word, struct span body,
                   uint8_t out[NODE_GREETING_SIZE_MAX])
{
    struct header header = node_header(node, HEADER_NODE, word, 0, type);
    header.length = (uint32_t)body.size;
    header.version = LEVEL_NEWEST;
    header.sequence = node->identity.cluster != 0 ? node->identity.cluster : node->options->cluster;
    header.position = level_between(node, to);
    header_seal(0, &header, body, (struct span){0}, out);
    if (body.size > 0) memcpy(out + HEADER_SIZE, body.data, body.size);
    return HEADER_SIZE + body.size;
}

size_t node_greeting_at(const struct node *node, uint32_t to, int64_t wall_ns, uint8_t out[NODE_GREETING_SIZE_MAX])
{
    enum { ADDRESS_MAX = NODE_GREETING_SIZE_MAX - HEADER_SIZE - 1 - NODE_CARD_SIZE };
    uint8_t body[NODE_GREETING_SIZE_MAX];
    struct greeting greeting;
    node_greeting_of(node, &greeting);
    greeting.card.wall_ns = wall_ns;
    size_t size = greeting.client_address.size < ADDRESS_MAX ? greeting.client_address.size : ADDRESS_MAX;
    if (size > 0)
        memcpy(body, greeting.client_address.data, size);
    body[size++] = 0;
    size += node_card_encode(&greeting.card, body + size);
    return seal(node, to, GREETING_TYPE, to, span_of(body, size), out);
}

size_t node_greeting(const struct node *node, uint32_t to, uint8_t out[NODE_GREETING_SIZE_MAX])
{
    return node_greeting_at(node, to, node->wall_ns, out);
}

size_t node_greeting_refusal(const struct node *node, enum refusal refusal, uint8_t out[NODE_GREETING_SIZE_MAX])
{
    return seal(node, 0, REFUSAL_TYPE, (uint32_t)refusal, (struct span){0}, out);
}

uint32_t node_greeting_sender(struct span bytes)
{
    struct header header;
    if (bytes.size < HEADER_SIZE || load_u16(bytes.data + 8) != HEADER_MAGIC)
        return 0;
    header_decode(bytes.data, &header);
    if (header.kind != HEADER_NODE || header.type != GREETING_TYPE || header.length > bytes.size - HEADER_SIZE)
        return 0;
    struct span body = {bytes.data + HEADER_SIZE, header.length};
    return header_crc(0, bytes.data, body, (struct span){0}) == header.crc ? header.sender : 0;
}

static int refuse(char *why, size_t why_size, int error, const char *text)
{
    size_t length = strlen(text);
    if (why_size > 0) {
        if (length >= why_size) length = why_size - 1;
        memcpy(why, text, length);
        why[length] = 0;
    }
    return error;
}

/* Parts the body into address and card. A refusal has neither. */
static bool read_body(const struct header *header, struct span body, struct greeting *out)
{
    *out = (struct greeting){.node = header->sender, .incarnation = header->incarnation, .client_address = body};
    const uint8_t *end = body.size > 0 ? memchr(body.data, 0, body.size) : NULL;
    if (header->type == REFUSAL_TYPE || end == NULL)
        return header->type == REFUSAL_TYPE;
    out->client_address.size = (size_t)(end - body.data);
    return node_card_decode(span_of(end + 1, body.size - out->client_address.size - 1), &out->card);
}

uint32_t node_greeting_seeks(struct span bytes, struct greeting *out)
{
    struct header header;
    if (node_greeting_sender(bytes) == 0)
        return 0;
    header_decode(bytes.data, &header);
    return read_body(&header, span_of(bytes.data + HEADER_SIZE, header.length), out) ? header.group : 0;
}

/* Two that know their clusters must know the same; one that looks for its cluster, or is a client, has no number
 * yet. */
static bool same_cluster(const struct node *node, const struct node_card *card)
{
    struct greeting own;
    node_greeting_of(node, &own);
    if (card->name != own.card.name)
        return false;
    return card->cluster == 0 || own.card.cluster == 0 || card->cluster == own.card.cluster;
}

static int64_t refuse_level(const struct node *node, const struct header *header, char *why, size_t why_size)
{
    (void)snprintf(
        why, why_size,
        "there is no version of the peer protocol for both: it speaks levels up to %u and asks for %u, while this "
        "build speaks up to %u and its cluster is at %u; start the newer build on both",
        (unsigned)header->version, (unsigned)header->position, (unsigned)LEVEL_NEWEST, (unsigned)node_level(node));
    return ERROR_VERSION;
}

static int refused_there(const struct header *header, struct greeting *out, char *why, size_t why_size)
{
    static const char *const reasons[] = {
        [REFUSAL_UNKNOWN] = "it does not know this node's id",
        [REFUSAL_TAKEN] = "another process with this node's number is connected there: give each node an --id of its own",
        [REFUSAL_FORMER] = ("a node with this number has begun there since with another data directory, so this one counts no more: "
                           "give each node an --id of its own, or keep this directory and give this one a new --data"),
        [REFUSAL_FOR_CLIENTS] = "that is its port for clients: --peers lists those for nodes (--peer-listen)",
    };
    out->refusal = header->group <= REFUSAL_FOR_CLIENTS ? (enum refusal)header->group : REFUSAL_UNKNOWN;
    return refuse(why, why_size, ERROR_PERMISSION, reasons[out->refusal]);
}

/* A gateway has no standing. A node that is still being filled does not know which ones are
 * enrolled, so it answers ERROR_BUSY, and the host hangs up without a refusal. */
static bool may_be_enrolled(const struct node *node, const struct node_card *card)
{
    const struct member *first = node->members[0];
    uint64_t version;
    if (card->standing != STANDING_NEW || card->birth_level != BIRTH_LEVEL_OF_GATEWAY)
        return false;
    return node->arriving || (first->role->is_fed && first->orderer == 0) ||
           (node_copy_directory_version(node, 0, &version) && version > node->directory.version);
}

static int64_t read_greeting(const struct node *node, struct span bytes, struct greeting *out, char *why,
                             size_t why_size)
{
    if (bytes.size >= 2 + 8 && load_u16(bytes.data + 8) != HEADER_MAGIC)
        return refuse(why, why_size, ERROR_INVALID, "what it sent is no lockstep greeting");
    if (bytes.size < HEADER_SIZE) return 0;
    struct header header;
    header_decode(bytes.data, &header);
    if (header.kind != HEADER_NODE || (header.type != GREETING_TYPE && header.type != REFUSAL_TYPE) ||
        header.length > NODE_GREETING_SIZE_MAX - HEADER_SIZE)
        return refuse(why, why_size, ERROR_INVALID, "its first message is no greeting");
    if (bytes.size < HEADER_SIZE + header.length) return 0;
    struct span body = {bytes.data + HEADER_SIZE, header.length};
    if (header_crc(0, bytes.data, body, (struct span){0}) != header.crc)
        return refuse(why, why_size, ERROR_CORRUPT, "its greeting is damaged");
    if (header.position > LEVEL_NEWEST)
        return refuse_level(node, &header, why, why_size);
    if (header.version < LEVEL_SERVED_MIN)
        return refuse(why, why_size, ERROR_VERSION,
                      "it runs a release before 1.0, which this one cannot work with; stop it, install this release "
                      "there, and start it again with its data. A cluster of such nodes is upgraded by stopping all");
    if (!read_body(&header, body, out))
        return refuse(why, why_size, ERROR_INVALID, "its greeting makes no sense");
    if (header.type == REFUSAL_TYPE)
        return refused_there(&header, out, why, why_size);
    if (!same_cluster(node, &out->card))
        return refuse(
            why, why_size, ERROR_WRONG_CLUSTER,
            "it belongs to another cluster, or its data directory does; compare --cluster-name, and give each node "
            "the --data that it had");
    if (header.sender == node->options->id)
        return refuse(why, why_size, ERROR_EXISTS,
                      "it has this node's own number: --peers gives another node an address of this one, "
                      "or two processes have the same --id");
    if (header.group != 0 && header.group != node->options->id) {
        (void)snprintf(why, why_size, "node %u looks for node %u here, and this is node %u; compare --peers on both",
                       (unsigned)header.sender, (unsigned)header.group, (unsigned)node->options->id);
        return ERROR_NOT_FOUND;
    }
    if (header.version < level_between(node, header.sender))
        return refuse_level(node, &header, why, why_size);
    const struct peer *peer = node_peer_of(node, header.sender);
    if (peer == NULL && may_be_enrolled(node, &out->card))
        return refuse(why, why_size, ERROR_BUSY, "this node does not know yet which gateways are enrolled");
    if (peer == NULL && !node_takes_stranger(node, out))
        return refuse(why, why_size, ERROR_WRONG_NODE, "its node id is neither in this node's list of peers nor that of an enrolled client; a gateway is "
                      "enrolled by GROUP.ENROL at a node of the cluster");
    if (!node_founders_agree(node, &out->card, why, why_size))
        return ERROR_WRONG_CLUSTER;
    /* Who has no data yet does not know where its starts are to be counted on from. */
    if (peer != NULL && header.incarnation < peer->since && out->card.standing != STANDING_NEW) {
        out->refusal = REFUSAL_FORMER;
        return refuse(why, why_size, ERROR_WRONG_NODE, "it is a former life of that node, whose disk was lost since");
    }
    return (int64_t)(HEADER_SIZE + header.length);
}

int64_t node_greeting_read(struct node *node, struct span bytes, struct greeting *out, char *why, size_t why_size)
{
    int64_t size = read_greeting(node, bytes, out, why, why_size);
    if (size < 0) node_reject(node, REJECT_GREETING);
    return size;
}
