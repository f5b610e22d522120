/* Dialling (transport_internal.h): attempts, and what follows when one fails.
 *
 * While the network is cut nothing answers an attempt, and the kernel repeats it after a second, then after two more.
 * So nobody waits for that: another attempt is made soon, and whichever is answered first counts. The oldest is kept
 * beside the latest until its time is over, for a machine that is further away than the time between two; so there are
 * two at most.
 *
 * Of two nodes the one with the higher id dials, so that there is one connection. But it knows the other by its --peers
 * alone, and when the other has moved only that one can dial. It does so once it has had no connection for
 * TRANSPORT_TURN_MS. If both come to dial at a time, the one with the higher id refuses as long as its own connection,
 * or an attempt that was answered, is younger than that: the other must have begun before it heard of it. An older one
 * is dead or stale, or it would not dial. */
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "host/real/clock.h"
#include "host/real/lookup.h"
#include "host/real/transport_internal.h"

enum {
    RESOLVED_MAX = 64, /* addresses of one name that are tried in turn */
};

void peer_dial_later(struct peer *peer, bool was_steady)
{
    if (was_steady)
        peer->backoff_ms = TRANSPORT_DIAL_MIN_MS;
    peer->dial_at_ns = clock_monotone_ns() + (peer->link != NULL ? TRANSPORT_RENEW_MS : peer->backoff_ms) * NS_PER_MS;
    peer->backoff_ms = peer->backoff_ms * 2 < TRANSPORT_DIAL_MAX_MS ? peer->backoff_ms * 2 : TRANSPORT_DIAL_MAX_MS;
}

void peer_dial_failed(struct peer *peer, const char *why)
{
    transport_complain(peer->transport, peer, false, why);
    peer_dial_later(peer, false);
    transport_schedule(peer->transport);
}

bool peer_must_dial(const struct peer *peer)
{
    bool greeting = peer->dialing != NULL && !peer->dialing->connecting;
    bool asking = peer->resolving && peer->known[0] == '\0';
    return peer->address != NULL && (peer->link == NULL || link_is_stale(peer->link)) && !greeting && !asking &&
           node_peer_is_wanted(peer->transport->node, peer->node);
}

void peer_dial_in_turn(struct peer *peer)
{
    if (!peer->dialled && (peer->link != NULL || !node_peer_is_on_demand(peer->transport->node, peer->node)))
        peer->dial_at_ns = clock_monotone_ns() + TRANSPORT_TURN_MS * NS_PER_MS;
}

void peer_dial_end(struct peer *peer)
{
    if (peer->dialing != NULL)
        link_close(peer->dialing);
    if (peer->patient != NULL)
        link_close(peer->patient);
}

bool peer_dialled_lately(const struct peer *peer)
{
    int64_t since_ns = 0, turn_ns = TRANSPORT_TURN_MS * NS_PER_MS;
    if (peer->dialing != NULL && !peer->dialing->connecting)
        since_ns = peer->dialing->deadline_ns - TRANSPORT_GREETING_MS * NS_PER_MS;
    else if (peer->link != NULL)
        since_ns = peer->up_since_ns;
    return since_ns != 0 && clock_monotone_ns() - since_ns < turn_ns;
}

/* The latest attempt has not been answered: it gives way to another. */
static void give_way(struct peer *peer)
{
    if (peer->dialing == NULL)
        return;
    if (peer->patient != NULL) {
        link_close(peer->dialing);
        return;
    }
    peer->patient = peer->dialing;
    peer->dialing = NULL;
}

static void dial_address(struct peer *peer, const struct socket_address *address)
{
    char sentence[512];
    give_way(peer);
    peer->transport->counters.dials++;
    int fd = socket_dial(address);
    if (fd < 0) {
        snprintf(sentence, sizeof sentence, "cannot connect to node %u at %s: %s", peer->node, peer->address,
                 strerror(errno));
        peer_dial_failed(peer, sentence);
    } else if (link_open(peer->transport, fd, peer, address) == NULL) {
        peer_dial_failed(peer, "there is no memory for a connection");
    }
}

static void on_resolved(void *context, int status, const struct addrinfo *found)
{
    struct peer *peer = context;
    peer->resolving = false;
    if (peer->transport->closing || peer->address == NULL)
        return;
    if (status != 0) {
        char sentence[512];
        snprintf(sentence, sizeof sentence, "the host of node %u at %s cannot be resolved: %s", peer->node,
                 peer->address, gai_strerror(status));
        peer_dial_failed(peer, sentence);
        return;
    }
    /* A name may have several addresses, and not all of them may lead to the peer: each attempt takes the next. */
    const struct addrinfo *chosen = found;
    peer->attempts = (peer->attempts + 1) % RESOLVED_MAX;
    for (uint32_t i = peer->attempts; i > 1; i--)
        chosen = chosen->ai_next != NULL ? chosen->ai_next : found;
    struct socket_address address = {.size = chosen->ai_addrlen};
    memcpy(&address.storage, chosen->ai_addr, chosen->ai_addrlen);
    if (peer_must_dial(peer))
        dial_address(peer, &address);
}

static void resolve(struct peer *peer)
{
    char host[SOCKET_HOST_SIZE_MAX], port[SOCKET_PORT_SIZE_MAX], why[256];
    if (socket_address_split(peer->address, host, port, why, sizeof why) != OK) {
        peer_dial_failed(peer, why);
        return;
    }
    peer->resolving = lookup_start(peer->transport->loop, host, port, on_resolved, peer);
    if (!peer->resolving)
        peer_dial_failed(peer, "the resolver does not take requests");
}

void peer_dial(struct peer *peer)
{
    struct socket_address address;
    char why[256];
    peer->dial_at_ns = clock_monotone_ns() + TRANSPORT_DIAL_AGAIN_MS * NS_PER_MS;
    if (socket_address_parse(peer->address, &address, why, sizeof why) == OK)
        dial_address(peer, &address);
    else if (!peer->resolving)
        resolve(peer);
    else if (socket_address_parse(peer->known, &address, why, sizeof why) == OK)
        dial_address(peer, &address); /* who resolves names may be cut off too */
}
