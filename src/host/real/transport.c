/* Connections between nodes (transport.h): listening, the timer, and the two ends of a turn.
 *
 * Received bytes lie in one buffer a peer and stay in place until the turn is over, because the node borrows them; so
 * they are moved to the front only by transport_compact. */
#include "host/real/transport.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/error.h"
#include "host/real/acceptor.h"
#include "host/real/clock.h"
#include "host/real/transport_internal.h"
#include "node/roster.h"

enum {
    ACCEPTED_PER_TURN_MAX = 16,
    READS_PER_TURN_MAX = 4,
    FLUSH_BYTES_MAX = 8 << 20, /* to one peer in one turn: the others and the clients wait meanwhile */
    COMPLAINT_INTERVAL_S = 10,
};

static const int64_t TROUBLE_NS = 30 * NS_PER_S; /* for which one that may be over is shown */
static const int64_t STEADY_NS = NS_PER_S; /* a connection that stood that long was a good one */

void transport_complain(struct transport *transport, struct peer *peer, bool accepted, const char *sentence)
{
    char *last = peer != NULL ? peer->complaint : transport->complaint;
    int64_t *when_ns = peer != NULL ? &peer->complained_ns : &transport->complained_ns;
    int64_t now_ns = clock_monotone_ns();
    bool same = strncmp(last, sentence, sizeof transport->complaint - 1) == 0;
    bool recent = *when_ns != 0 && now_ns - *when_ns < COMPLAINT_INTERVAL_S * NS_PER_S;
    if (recent && (same || accepted))
        return;
    snprintf(last, sizeof transport->complaint, "%s", sentence);
    *when_ns = now_ns;
    report(transport->report, REPORT_WARNING, "%s", sentence);
}

const char *transport_trouble(const struct transport *transport, uint32_t node)
{
    const char *complaint = transport->complaint;
    int64_t when_ns = transport->complained_ns;
    const struct peer *peer = node != 0 ? peer_find((struct transport *)transport, node) : NULL;
    if (peer != NULL) {
        complaint = peer->complaint;
        when_ns = peer->complained_ns;
    }
    bool lasts = peer != NULL && peer->link == NULL && node_peer_is_wanted(transport->node, node);
    bool shown = complaint[0] != '\0' && (node == 0 || peer != NULL) &&
                 (lasts || clock_monotone_ns() - when_ns < TROUBLE_NS);
    return shown ? complaint : "";
}

/* ---- receiving ---- */

/* Gives the node what is there; false when the peer broke the protocol and its link is closed. */
static bool peer_give(struct peer *peer)
{
    int64_t taken = node_receive(peer->transport->node, peer->node, peer->buffer + peer->taken,
                                 peer->filled - peer->taken);
    if (taken >= 0) {
        peer->taken += (size_t)taken;
        return true;
    }
    char sentence[256];
    snprintf(sentence, sizeof sentence, "closed the connection with node %u at %s: it sent what is no message (%s)",
             peer->node, peer->link->address, error_text((int)taken));
    transport_complain(peer->transport, peer, false, sentence);
    link_close(peer->link);
    return false;
}

void peer_lost(struct peer *peer, const char *why)
{
    bool wanted = node_peer_is_wanted(peer->transport->node, peer->node);
    report(peer->transport->report, wanted ? REPORT_WARNING : REPORT_VERBOSE, "lost the connection with node %u: %s",
           peer->node, why);
    link_close(peer->link);
}

void peer_read(struct peer *peer)
{
    if (peer->taken < peer->filled && !peer_give(peer))
        return;
    for (int i = 0; i < READS_PER_TURN_MAX; i++) {
        size_t room = TRANSPORT_BUFFER_SIZE - peer->filled;
        if (room <= TLS_RECORD_SIZE)
            return; /* after the turn there is room again */
        ssize_t count = pulse_receive(&peer->transport->pulse, &peer->link->line, peer->buffer + peer->filled, room);
        if (count < 0 && (errno == EAGAIN || errno == EINTR))
            return;
        if (count <= 0) {
            link_broken(peer->link,
                        count == 0 ? "it was closed by the other side" : wire_error(peer->link->tls, errno));
            return;
        }
        peer->filled += (size_t)count;
        peer->heard_ns = clock_monotone_ns();
        if (!peer_give(peer) || (size_t)count < room)
            return;
    }
}

void transport_compact(struct transport *transport)
{
    for (uint32_t i = 0; i < transport->peer_count; i++) {
        struct peer *peer = transport->peers[i];
        if (peer->taken == 0)
            continue;
        memmove(peer->buffer, peer->buffer + peer->taken, peer->filled - peer->taken);
        peer->filled -= peer->taken;
        peer->taken = 0;
    }
}

/* ---- sending ---- */

/* Sends until the socket takes no more. A large message is laid out a few fragments at a time, so this goes round. */
static void peer_flush(struct peer *peer)
{
    struct node *node = peer->transport->node;
    size_t budget = FLUSH_BYTES_MAX;
    for (;;) {
        struct span output = node_output(node, peer->node);
        if (output.size == 0)
            return;
        ssize_t sent = pulse_send(&peer->transport->pulse, &peer->link->line, output.data, output.size);
        if (sent < 0 && errno != EAGAIN && errno != EINTR) {
            link_broken(peer->link, strerror(errno));
            return;
        }
        if (sent > 0) {
            node_output_sent(node, peer->node, (size_t)sent);
            link_sent(peer->link);
        }
        bool full = sent < 0 || (size_t)sent < output.size;
        if (full || output.size >= budget) {
            peer->blocked = true;
            link_want_write(peer->link, true);
            return;
        }
        budget -= output.size;
    }
}

void transport_flush(struct transport *transport)
{
    if (transport->closing)
        return;
    if (transport->tls_changed)
        transport_follow_tls(transport);
    for (uint32_t i = 0; i < transport->peer_count; i++) {
        struct peer *peer = transport->peers[i];
        /* Messages must not go out before the rest of the greeting. */
        if (peer->link != NULL && !peer->blocked && peer->link->greeting_sent == peer->link->greeting_size)
            peer_flush(peer);
    }
}

/* ---- peers ---- */

void peer_adopt(struct peer *peer, struct link *link, const struct greeting *greeting)
{
    struct transport *transport = peer->transport;
    if (peer->link != NULL) {
        /* Not a loss: the node learns of the new connection in the same breath. */
        struct link *old = peer->link;
        peer->link = NULL;
        old->peer = NULL;
        link_close(old);
        if (peer->incarnation != greeting->incarnation)
            peer->replaced = peer->incarnation;
    }
    if (peer->dialing == link) {
        peer->dialing = NULL;
        snprintf(peer->known, sizeof peer->known, "%s", link->address);
    }
    peer_dial_end(peer);
    peer_dial_in_turn(peer); /* should this one become stale */
    link->peer = peer;
    peer->link = link;
    peer->blocked = false;
    peer->up_since_ns = clock_monotone_ns();
    peer->incarnation = greeting->incarnation;
    peer->doubted_ns = 0;
    peer->has_twin = peer->tried_tls = false;
    peer->attempts = peer->attempts > 0 ? peer->attempts - 1 : 0; /* this address was a good one */
    peer->complaint[0] = '\0';
    /* What the old connection left incomplete is void; the node may still be reading what it completed. */
    peer->taken = peer->filled;
    transport->counters.connected++;
    report(transport->report, node_peer_is_on_demand(transport->node, peer->node) ? REPORT_VERBOSE : REPORT_NOTICE,
           "connected with node %u at %s%s", peer->node, link->address, link->tls != NULL ? " by TLS" : "");
    node_peer_connected(transport->node, greeting);
}

void peer_unlinked(struct peer *peer)
{
    struct transport *transport = peer->transport;
    peer->link = NULL;
    peer->blocked = false;
    peer_dial_later(peer, clock_monotone_ns() - peer->up_since_ns >= STEADY_NS);
    peer_dial_in_turn(peer);
    transport->counters.lost++;
    transport_schedule(transport);
    if (!transport->closing)
        node_peer_lost(transport->node, peer->node);
}

/* ---- time ---- */

static void expire_strangers(struct transport *transport, int64_t now_ns)
{
    for (struct link *link = transport->strangers, *next; link != NULL; link = next) {
        next = link->next;
        if (link->deadline_ns > now_ns)
            continue;
        char sentence[512];
        struct peer *peer = link->peer;
        bool latest = peer != NULL && peer->dialing == link;
        if (peer == NULL)
            snprintf(sentence, sizeof sentence,
                     "%s connected to the port for nodes and did not greet within %d ms: packets are being lost, or "
                     "it is a client, and clients have another port",
                     link->address, TRANSPORT_GREETING_MS);
        else
            snprintf(sentence, sizeof sentence, "node %u at %s did not %s within %d ms%s", peer->node, link->address,
                     link->connecting ? "answer" : "greet", TRANSPORT_GREETING_MS,
                     link->connecting
                         ? ""
                         : ": it hangs, or what --peers gives it is a port for clients or of another program");
        link_close(link);
        if (latest)
            peer_dial_failed(peer, sentence);
        else
            transport_complain(transport, peer, peer == NULL, sentence);
    }
}

static void look_at_links(struct transport *transport, int64_t now_ns)
{
    for (struct link *link = transport->strangers, *next; link != NULL; link = next) {
        next = link->next;
        link_look(link, now_ns);
    }
    for (uint32_t i = 0; i < transport->peer_count; i++)
        if (transport->peers[i]->link != NULL)
            link_look(transport->peers[i]->link, now_ns);
}

static void on_timer(uv_timer_t *timer)
{
    struct transport *transport = timer->data;
    int64_t now_ns = clock_monotone_ns();
    expire_strangers(transport, now_ns);
    look_at_links(transport, now_ns);
    for (uint32_t i = 0; i < transport->peer_count; i++)
        if (peer_must_dial(transport->peers[i]) && transport->peers[i]->dial_at_ns <= now_ns)
            peer_dial(transport->peers[i]);
    transport_schedule(transport);
}

void transport_schedule(struct transport *transport)
{
    if (transport->closing)
        return;
    int64_t at_ns = INT64_MAX;
    for (const struct link *link = transport->strangers; link != NULL; link = link->next) {
        at_ns = link->deadline_ns < at_ns ? link->deadline_ns : at_ns;
        at_ns = link->look_ns != 0 && link->look_ns < at_ns ? link->look_ns : at_ns;
    }
    for (uint32_t i = 0; i < transport->peer_count; i++) {
        const struct peer *peer = transport->peers[i];
        if (peer_must_dial(peer) && peer->dial_at_ns < at_ns)
            at_ns = peer->dial_at_ns;
        if (peer->link != NULL && peer->link->look_ns != 0 && peer->link->look_ns < at_ns)
            at_ns = peer->link->look_ns;
    }
    if (at_ns == INT64_MAX) {
        uv_timer_stop(&transport->timer);
        return;
    }
    int64_t wait_ns = at_ns - clock_monotone_ns();
    uint64_t wait_ms = wait_ns > 0 ? (uint64_t)((wait_ns + NS_PER_MS - 1) / NS_PER_MS) : 0;
    uv_timer_start(&transport->timer, on_timer, wait_ms, 0);
}

/* ---- listening ---- */

static void on_accepted(void *context, int fd, const struct socket_address *from)
{
    struct transport *transport = context;
    if (transport->stranger_count < TRANSPORT_STRANGERS_MAX) {
        (void)link_open(transport, fd, NULL, from);
        return;
    }
    close(fd);
    transport_complain(transport, NULL, true, "too many connections on the peers' port have not greeted yet");
}

static bool on_accept_failure(void *context, int error)
{
    if (error == EMFILE || error == ENFILE)
        transport_complain(context, NULL, true,
                           "connections wait on the peers' port: the process has no file descriptor left; raise its "
                           "limit (ulimit -n)");
    return false;
}

int transport_listen(struct transport *transport, const char *text, char *why, size_t why_size)
{
    if (transport->closing)
        return OK;
    struct socket_address address;
    int status = socket_address_resolve(text, &address, why, why_size);
    if (status != OK)
        return status;
    int listener = socket_listen(&address);
    if (listener < 0) {
        int error = errno;
        if (error == EADDRINUSE)
            snprintf(why, why_size,
                     "port %u of %s, for the other nodes, is in use; stop the process that has it, or choose another "
                     "--peer-listen (and name it in every node's --peers)",
                     socket_address_port(&address), text);
        else
            snprintf(why, why_size, "cannot listen on %s for the other nodes: %s%s", text, strerror(error),
                     socket_port_hint(&address, error));
        return ERROR_BUSY;
    }
    struct acceptor_handler handler = {transport, on_accepted, on_accept_failure, ACCEPTED_PER_TURN_MAX};
    transport->listener = acceptor_open(transport->loop, listener, handler);
    return transport->listener != NULL ? OK : ERROR_NO_MEMORY;
}

/* ---- all of it ---- */

int transport_create(struct transport **out, const struct transport_options *options, char *why, size_t why_size)
{
    uint32_t capacity = options->peer_count + DIRECTORY_CLIENTS_MAX + ROSTER_NODES_MAX + ROSTER_SEATS_MAX;
    struct transport *transport = calloc(1, sizeof *transport);
    struct peer **peers = calloc(capacity + 1, sizeof(struct peer *));
    if (transport == NULL || peers == NULL) {
        free(transport);
        free(peers);
        return ERROR_NO_MEMORY;
    }
    *transport = (struct transport){
        .loop = options->loop,
        .node = options->node,
        .report = options->report,
        .self = options->self,
        .client = options->client,
        .signs = options->signs != NULL ? options->signs : socket_signs,
        .hear_notice = options->hear_notice,
        .hear_stranger = options->hear_stranger,
        .context = options->context,
        .peers = peers,
        .named = options->named,
        .peer_capacity = capacity,
    };
    pulse_init(&transport->pulse);
    int status = OK;
    for (uint32_t i = 0; i < options->peer_count && status == OK; i++) {
        peers[i] = peer_new(transport, &options->peers[i]);
        transport->peer_count += peers[i] != NULL;
        status = peers[i] != NULL ? OK : ERROR_NO_MEMORY;
    }
    if (status == OK && !options->client && options->listen != NULL && options->listen[0] != '\0')
        status = transport_listen(transport, options->listen, why, why_size);
    if (status != OK) {
        transport_free(transport);
        return status;
    }
    uv_timer_init(transport->loop, &transport->timer);
    transport->timer.data = transport;
    transport_schedule(transport);
    *out = transport;
    return OK;
}

const struct transport_counters *transport_counters(const struct transport *transport)
{
    return &transport->counters;
}

void transport_close(struct transport *transport)
{
    if (transport->closing)
        return;
    transport->closing = true;
    uv_close((uv_handle_t *)&transport->timer, NULL);
    acceptor_close(transport->listener);
    transport->listener = NULL;
    while (transport->strangers != NULL)
        link_close(transport->strangers);
    for (uint32_t i = 0; i < transport->peer_count; i++)
        if (transport->peers[i]->link != NULL)
            link_close(transport->peers[i]->link);
}

void transport_free(struct transport *transport)
{
    for (uint32_t i = 0; i < transport->peer_count; i++)
        peer_free(transport->peers[i]);
    free(transport->peers);
    pulse_destroy(&transport->pulse);
    free(transport);
}

struct pulse *transport_pulse(struct transport *transport)
{
    return &transport->pulse;
}
