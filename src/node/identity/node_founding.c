/* A cluster is founded once (node/node_founding.h).
 *
 *   number = 42 bits of milliseconds since 1970, 20 random bits, one bit for "began empty", and a bit that is set */
#include "node/node_founding.h"

#include "base/time.h"
#include "node/identity/identity_internal.h"

enum { TIME_SHIFT = 22, BEGAN_EMPTY = 2 };

uint64_t founding_number(int64_t wall_ns, uint64_t random, bool is_empty)
{
    uint64_t wall_ms = wall_ns > 0 ? (uint64_t)(wall_ns / NS_PER_MS) : 0;
    uint64_t drawn = random & ((UINT64_C(1) << TIME_SHIFT) - 1) & ~(uint64_t)BEGAN_EMPTY;
    return wall_ms << TIME_SHIFT | drawn | (is_empty ? BEGAN_EMPTY : 0) | 1;
}

int64_t founding_time_ns(uint64_t number)
{
    return (int64_t)(number >> TIME_SHIFT) * NS_PER_MS;
}

bool node_may_give_way(const struct node *node)
{
    return node_can(node)->join_cluster && !node_doubts(node) && node->identity.birth_level >= LEVEL_FOUNDING &&
           (node->identity.cluster & BEGAN_EMPTY) != 0;
}

static bool is_older(const struct node_card *card, uint64_t own)
{
    return card->birth_level < LEVEL_FOUNDING || founding_time_ns(card->cluster) < founding_time_ns(own);
}

bool node_meet_stranger(struct node *node, struct span bytes)
{
    struct greeting own, other;
    node_greeting_of(node, &own);
    if (node_greeting_seeks(bytes, &other) != node->options->id || other.card.standing != STANDING_MEMBER ||
        other.card.name != own.card.name || other.card.cluster == 0 || other.card.cluster == own.card.cluster)
        return false;
    if (node->arriving && node->identity.standing == STANDING_NEW) {
        identity_of(node)->seeker = other.node;
        identity_of(node)->seeker_cluster = other.card.cluster;
        return false;
    }
    if (!node_may_give_way(node) || !is_older(&other.card, own.card.cluster))
        return false;
    node_fail(node, "%s", "its cluster was founded empty at the addresses of an older one, which still has nodes", OK);
    return true;
}
