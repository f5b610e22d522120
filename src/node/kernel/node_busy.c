/* Silence that long work explains (node/node_busy.h).
 *
 * A protocol hears PEER_RESTED, which says that its leader was there and that the silence so far counts for nothing.
 * That only ever puts off an election, so it is always safe. It must not put one off for ever. So work excuses no
 * silence that had already lasted a timeout when the work began, and a very large message or write gets only the time
 * that its size needs. */
#include "node/node_busy.h"

#include "base/time.h"
#include "node/kernel/node_assembly.h"

enum { BULK_NS_A_BYTE = 30 }; /* a slow machine copies, sends or stores 32 MiB in a second */
enum { OWN_EXCUSES_MAX = 4 }; /* each for at least a quarter of a timeout */

void node_busy_message(const struct node *node, uint8_t out[HEADER_SIZE])
{
    struct header header = node_header(node, HEADER_NODE, 0, 0, NODE_BUSY);
    header_seal(0, &header, (struct span){0}, (struct span){0}, out);
}

void node_was_busy(struct node *node, int64_t since_ns)
{
    node->busy.own_since_ns = since_ns;
    node->busy.has_news = true;
}

static bool elects(const struct member *member)
{
    return member->started && member->protocol->rests && member->role->votes;
}

bool node_awaits_successor(const struct node *node)
{
    for (const struct member *member = node->awake; member != NULL; member = member->rest.next)
        if (elects(member) && member->orderer == 0 && member->led_view_leader == node->options->id)
            return true;
    return false;
}

void member_note_bulk_record(struct member *member, uint64_t position, size_t size)
{
    struct node *node = member->node;
    node->busy.has_bulk = true;
    node->busy.record_since_ns = node->now_ns;
    node->busy.record_group = member->spec->group;
    node->busy.record_position = position;
    node->busy.record_until_ns = node->now_ns + (int64_t)size * BULK_NS_A_BYTE;
}

/* Everything else that is stored meanwhile waits for the same disk. */
static bool writes_bulk(const struct node *node)
{
    const struct node_busy *busy = &node->busy;
    return node->now_ns < busy->record_until_ns && node_member_of(node, busy->record_group) != NULL &&
           wal_stored_position(node->wal, busy->record_group) < busy->record_position;
}

/* A peer that has stopped in the middle of a fragment cannot say that it is busy. */
static bool sends_bulk(const struct node *node, const struct peer *peer)
{
    size_t size = assembly_size(peer->assembling);
    return size >= BULK_BYTES && node->now_ns - peer->last_heard_ns < (int64_t)size * BULK_NS_A_BYTE;
}

static bool excuses_peer(const struct member *member, uint32_t id)
{
    const struct node *node = member->node;
    const struct peer *peer = node_peer_of(node, id);
    int64_t timeout_ns = member->spec->tuning.election_timeout_ns, since_ns = node->busy.own_since_ns;
    if (peer == NULL || !peer->connected)
        return false;
    int64_t heard_ns = peer->last_heard_ns > peer->unread_until_ns ? peer->last_heard_ns : peer->unread_until_ns;
    return peer->is_busy || (since_ns != 0 && since_ns - heard_ns < timeout_ns) ||
           (node->now_ns - peer->last_heard_ns > timeout_ns / 2 && sends_bulk(node, peer));
}

/* A leader that has stepped down is still heard, if only in other groups. So own work excuses only so much. */
static bool excuses_follower(struct member *member)
{
    if (!excuses_peer(member, member->orderer))
        return false;
    const struct peer *leader = node_peer_of(member->node, member->orderer);
    if (leader->is_busy || sends_bulk(member->node, leader))
        member->own_excuses = 0;
    else
        member->own_excuses++;
    return member->own_excuses <= OWN_EXCUSES_MAX;
}

/* A leader steps down if its disk hangs, or if no majority answers. */
static bool excuses_leader(const struct member *member)
{
    const struct node *node = member->node;
    int64_t timeout_ns = member->spec->tuning.election_timeout_ns, since_ns = node->busy.own_since_ns;
    int64_t write_ns = node->writing ? (since_ns != 0 ? since_ns : node->now_ns) - node->write_began_ns : 0;
    if (writes_bulk(node) && (since_ns != 0 || node->now_ns - node->busy.record_since_ns > timeout_ns / 2))
        return true;
    for (uint32_t i = 0; i < member->spec->member_count && write_ns < timeout_ns; i++)
        if (excuses_peer(member, member->spec->members[i]))
            return true;
    return false;
}

static bool has_bulk(const struct node *node)
{
    for (uint32_t i = 0; i < node->peer_count; i++)
        if (sends_bulk(node, &node->peers[i]))
            return true;
    return writes_bulk(node);
}

void node_busy_turn(struct node *node)
{
    struct node_busy *busy = &node->busy;
    if (!busy->has_news && (!busy->has_bulk || node->now_ns < busy->look_ns))
        return;
    int64_t timeout_ns = node->options->groups[0].tuning.election_timeout_ns;
    for (struct member *member = node->awake; member != NULL; member = member->rest.next) {
        if (!elects(member))
            continue;
        if (member->orderer == node->options->id ? excuses_leader(member) : excuses_follower(member))
            member_tell_peer(member, member->orderer, PEER_RESTED);
    }
    for (struct peer *peer = node->peers; peer < node->peers + node->peer_count; peer++) {
        /* More work may follow before the node has read what the peer has sent meanwhile, but only once. */
        if (busy->own_since_ns != 0 && busy->own_since_ns - peer->last_heard_ns < timeout_ns)
            peer->unread_until_ns = node->now_ns;
        if (peer->is_busy)
            peer->last_heard_ns = node->now_ns;
        peer->is_busy = false;
    }
    busy->own_since_ns = 0;
    busy->has_news = false;
    busy->has_bulk = has_bulk(node);
    busy->look_ns = node->now_ns + timeout_ns / 4;
}
