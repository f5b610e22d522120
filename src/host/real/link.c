/* One connection between two nodes: connecting and the greeting (transport_internal.h). Once it is up, its bytes are
 * the peer's business.
 *
 * A stranger costs a fixed, small amount of memory and has two seconds to say who it is. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/error.h"
#include "base/panic.h"
#include "contract/level.h"
#include "host/real/clock.h"
#include "host/real/promotion/promotion.h"
#include "host/real/signs.h"
#include "host/real/transport_internal.h"
#include "node/node_greeting.h"

enum {
    UNACKNOWLEDGED_MS = 10000, /* bytes that a peer's machine has not acknowledged for that long: it is gone */
    IDLE_S = 10,
    TWIN_SILENT_MS = 3000,     /* nodes ask each other for the time every second, so who is silent for longer is gone or
                                  hangs */
    TWIN_FORGOTTEN_MS = 10000, /* it comes again several times a second as long as it is there */
    TWIN_HEARD_MS = 200,       /* what comes later than that was not on its way when the other process came */
};

static void strangers_add(struct link *link)
{
    struct transport *transport = link->transport;
    link->next = transport->strangers;
    link->link_in = &transport->strangers;
    if (link->next != NULL)
        link->next->link_in = &link->next;
    transport->strangers = link;
    transport->stranger_count += link->peer == NULL;
}

static void strangers_remove(struct link *link)
{
    if (link->link_in == NULL)
        return;
    *link->link_in = link->next;
    if (link->next != NULL)
        link->next->link_in = link->link_in;
    link->link_in = NULL;
    link->transport->stranger_count -= link->peer == NULL;
}

static void on_closed(uv_handle_t *handle)
{
    free(handle);
}

void link_close(struct link *link)
{
    if (link->closed)
        return;
    link->closed = true;
    strangers_remove(link);
    struct peer *peer = link->peer;
    if (peer != NULL && peer->dialing == link)
        peer->dialing = NULL;
    if (peer != NULL && peer->patient == link)
        peer->patient = NULL;
    if (peer != NULL && peer->link == link)
        peer_unlinked(peer);
    pulse_remove(&link->transport->pulse, &link->line);
    uv_poll_stop(&link->poll);
    uv_close((uv_handle_t *)&link->poll, on_closed);
    tls_stream_close(link->tls);
    link->tls = NULL;
    close(link->fd);
}

/* A connection that did not come to be: says why, and dials again if it was ours to dial. */
static void link_fail(struct link *link, const char *why)
{
    struct transport *transport = link->transport;
    struct peer *dialled = link->peer != NULL && link->peer->dialing == link ? link->peer : NULL;
    struct peer *about = link->peer != NULL || link->greeted_as == 0 ? link->peer
                                                                     : peer_find(transport, link->greeted_as);
    if (dialled == NULL)
        transport_complain(transport, about, link->peer == NULL, why);
    link_close(link);
    if (dialled != NULL)
        peer_dial_failed(dialled, why);
}

static void refuse(struct link *link, const char *why)
{
    char sentence[512];
    link->transport->counters.refused++;
    if (link->peer != NULL)
        snprintf(sentence, sizeof sentence, "refused the connection with node %u at %s: %s", link->peer->node,
                 link->address, why);
    else
        snprintf(sentence, sizeof sentence, "refused the connection with %s: %s", link->address, why);
    link_fail(link, sentence);
}

static void on_poll(uv_poll_t *poll, int status, int events);

static void events_set(struct link *link, int events)
{
    if (link->events == events)
        return;
    link->events = events;
    int status = uv_poll_start(&link->poll, events, on_poll);
    invariant(status == 0, "an open socket can be polled");
}

void link_want_write(struct link *link, bool wanted)
{
    events_set(link, UV_READABLE | (wanted ? UV_WRITABLE : 0));
}

void link_sent(struct link *link)
{
    if (link->look_ns != 0)
        return;
    link->sent_ns = clock_monotone_ns();
    link->look_ns = link->sent_ns + SIGNS_FIRST_LOOK_MS * NS_PER_MS;
    transport_schedule(link->transport);
}

/* Nothing that is done with it reaches the other side any more, so its end is not announced either. */
static void give_up(struct link *link, int64_t silence_ns)
{
    char why[128], sentence[512];
    snprintf(why, sizeof why, "what was sent has not arrived, and nothing has come back for %d ms",
             (int)(silence_ns / NS_PER_MS));
    socket_abandon(link->fd);
    if (link->up) {
        peer_lost(link->peer, why);
        return;
    }
    snprintf(sentence, sizeof sentence, "gave up the connection with %s: %s", link->address, why);
    link_fail(link, sentence);
}

void link_look(struct link *link, int64_t now_ns)
{
    struct signs signs;
    if (link->look_ns == 0 || link->look_ns > now_ns)
        return;
    int64_t next_ns = link->transport->signs(link->fd, &signs) ? signs_next_look_ns(&signs, link->sent_ns, now_ns)
                                                               : SIGNS_WELL;
    int64_t silence_ns = now_ns - link->sent_ns;
    if (next_ns == SIGNS_GONE)
        give_up(link, signs.heard_ago_ns < silence_ns ? signs.heard_ago_ns : silence_ns);
    else
        link->look_ns = next_ns == SIGNS_WELL ? 0 : next_ns;
}

/* Sends what is left of our greeting. */
static void greet(struct link *link)
{
    size_t rest = link->greeting_size - link->greeting_sent;
    ssize_t sent = wire_send(link->fd, link->tls, link->greeting + link->greeting_sent, rest);
    bool failed = sent < 0 && errno != EAGAIN && errno != EINTR;
    if (sent > 0) {
        link->greeting_sent += (size_t)sent;
        link_sent(link);
    }
    /* When it failed, reading tells why. */
    link_want_write(link, !failed && link->greeting_sent < link->greeting_size);
}

/* A connection that works is being replaced by another one, or has just been. */
static bool is_being_renewed(const struct peer *peer)
{
    return peer->link != NULL && peer->link->tls != NULL &&
           (peer->dialing != NULL || clock_monotone_ns() - peer->up_since_ns < TRANSPORT_GREETING_MS * NS_PER_MS);
}

/* Two nodes that get new certificates at the same time dial each other, and hang up on the slower attempt
 * (transport_dial.c). An accepted one has not said yet whose it is. */
static bool may_have_crossed(const struct link *link)
{
    if (link->peer != NULL)
        return is_being_renewed(link->peer);
    for (uint32_t i = 0; i < link->transport->peer_count; i++)
        if (is_being_renewed(link->transport->peers[i]))
            return true;
    return false;
}

/* The other side has closed it before its greeting, and has not objected to anything. */
static void hung_up(struct link *link, const char *sentence)
{
    if (!may_have_crossed(link)) {
        link_fail(link, sentence);
        return;
    }
    report(link->transport->report, REPORT_VERBOSE, "%s", sentence);
    if (link->peer != NULL)
        peer_dial_later(link->peer, false);
    link_close(link);
    transport_schedule(link->transport);
}

static void refuse_tls(struct link *link)
{
    char sentence[300];
    if (tls_stream_was_closed(link->tls)) {
        snprintf(sentence, sizeof sentence,
                 "the connection with %s ended during the TLS handshake: that process stopped, or has tls-cluster no",
                 link->address);
        hung_up(link, sentence);
        return;
    }
    snprintf(sentence, sizeof sentence, "no TLS: %s; compare tls-cluster, the certificates and the clocks of both",
             tls_stream_failure(link->tls));
    refuse(link, sentence);
}

/* What comes before the greetings. Who dialled greets as soon as that is done. */
static void prepare(struct link *link)
{
    const char *why = NULL;
    if (!link->chosen)
        why = link->peer != NULL ? link_choose_dialled(link) : link_choose_accepted(link);
    if (why != NULL) {
        refuse(link, why);
        return;
    }
    enum tls_step step = link->shaking ? tls_stream_shake(link->tls) : TLS_DONE;
    if (step == TLS_FAILED) {
        refuse_tls(link);
        return;
    }
    link->shaking = step != TLS_DONE;
    link_want_write(link, step == TLS_WANTS_WRITE);
    if (link->shaking) {
        link_sent(link);
    } else if (link->peer != NULL) {
        link->greeting_size = node_greeting_at(link->transport->node, link->peer->node, clock_wall_ns(),
                                               link->greeting);
        link_mark_greeting(link, NULL);
        greet(link);
    }
}

/* The first attempt that is answered is the one that counts. */
static void alone(struct link *link)
{
    struct peer *peer = link->peer;
    struct link *other = peer->dialing == link ? peer->patient : peer->dialing;
    if (other != NULL)
        link_close(other);
    peer->dialing = link;
    peer->patient = NULL;
}

static void connected(struct link *link)
{
    int error = socket_error(link->fd);
    if (error != 0) {
        char sentence[512];
        snprintf(sentence, sizeof sentence, "cannot connect to node %u at %s: %s", link->peer->node,
                 link->peer->address, strerror(error));
        link_fail(link, sentence);
        return;
    }
    link->connecting = false;
    link->deadline_ns = clock_monotone_ns() + TRANSPORT_GREETING_MS * NS_PER_MS;
    alone(link);
    prepare(link);
}

/* A node that listens on all its addresses does not know by which of them others reach it: by the one that it has
 * here. */
static struct span client_address(const struct link *link, struct span told, char out[NODE_GREETING_SIZE_MAX])
{
    char text[NODE_GREETING_SIZE_MAX], host[SOCKET_HOST_SIZE_MAX], port[SOCKET_PORT_SIZE_MAX],
        local_port[SOCKET_PORT_SIZE_MAX];
    snprintf(text, sizeof text, "%.*s", (int)told.size, told.size > 0 ? (const char *)told.data : "");
    if (socket_address_fault(text, host, port) != NULL || (strcmp(host, "0.0.0.0") != 0 && strcmp(host, "::") != 0) ||
        socket_address_fault(link->address, host, local_port) != NULL)
        return told;
    snprintf(out, NODE_GREETING_SIZE_MAX, strchr(host, ':') != NULL ? "[%.100s]:%s" : "%.100s:%s", host, port);
    return span_string(out);
}

/* The greeting is whole: whose is it? */
static void greeted(struct link *link, const struct greeting *greeting, size_t size)
{
    struct transport *transport = link->transport;
    char sentence[256];
    struct peer *peer = peer_find(transport, greeting->node);
    if (peer == NULL && link->peer == NULL)
        peer = transport_add_peer(transport, greeting->node);
    if (peer == NULL || (link->peer != NULL && link->peer != peer)) {
        snprintf(sentence, sizeof sentence, "it is node %u, which is not %s; compare --peers on both", greeting->node,
                 link->peer != NULL ? "the one that should be at that address" : "one of this node's peers");
        refuse(link, sentence);
        return;
    }
    if (TRANSPORT_BUFFER_SIZE - peer->filled < sizeof link->received) {
        refuse(link, "the bytes of its last connection are still being read");
        return;
    }
    strangers_remove(link);
    link->up = true;
    link->line = (struct pulse_line){.fd = link->fd, .tls = link->tls};
    pulse_add(&transport->pulse, &link->line);
    if (link->greeting_sent == link->greeting_size)
        link_want_write(link, false);
    char address[NODE_GREETING_SIZE_MAX];
    struct greeting reached = *greeting;
    reached.client_address = client_address(link, greeting->client_address, address);
    peer_adopt(peer, link, &reached);
    transport_schedule(transport); /* it may be stale from the start */
    /* What came after the greeting is the peer's. */
    size_t rest = link->received_size - size;
    memcpy(peer->buffer + peer->filled, link->received + size, rest);
    peer->filled += rest;
    peer_read(peer);
}

/* Who was dialled speaks second: so whoever is refused is never connected, not even for a moment. */
static void answer_greeting(struct link *link, const struct greeting *greeting, int64_t status)
{
    const struct node *node = link->transport->node;
    bool refused = status == ERROR_WRONG_NODE;
    link->greeting_size = refused ? node_greeting_refusal(node, greeting->refusal, link->greeting)
                                  : node_greeting_at(node, greeting->node, clock_wall_ns(), link->greeting);
    if (status > 0)
        link_mark_greeting(link, greeting);
    greet(link);
}

/* A program that waits for an answer in text, as Redis' clients do. */
static void answer_text(struct link *link)
{
    static const char answer[] =
        "-ERR this port is for the other nodes of a lockstep cluster, clients have another one\r\n";
    (void)wire_send(link->fd, link->tls, answer, sizeof answer - 1);
}

/* It comes from a node with a lower id, which had not heard of this one's connection yet (transport_dial.c). */
static bool is_second(const struct link *link, const struct greeting *greeting)
{
    const struct peer *peer = link->peer == NULL ? peer_find(link->transport, greeting->node) : NULL;
    return peer != NULL && peer->dialled && peer_dialled_lately(peer);
}

/* Two processes have one number: the first to come keeps it as long as it is heard. After a restart the former
 * process's connection ends by itself, at once as a rule; a machine that is gone is silent. True: the link is
 * closed. */
static bool refuse_twin(struct link *link, const struct greeting *greeting)
{
    struct peer *peer = link->peer == NULL ? peer_find(link->transport, greeting->node) : NULL;
    if (peer == NULL || peer->link == NULL || peer->incarnation == greeting->incarnation)
        return false;
    int64_t now_ns = clock_monotone_ns(), since_ns = peer->doubted_ns;
    if (since_ns == 0 || now_ns - since_ns > TWIN_FORGOTTEN_MS * NS_PER_MS) {
        since_ns = now_ns;
        peer->has_twin = false;
    }
    bool comes_back = greeting->incarnation == peer->replaced; /* it was silent, but is still there */
    bool lives = comes_back || peer->heard_ns - since_ns > TWIN_HEARD_MS * NS_PER_MS;
    if (!lives && now_ns - since_ns > TWIN_SILENT_MS * NS_PER_MS)
        return false;
    peer->doubted_ns = lives ? now_ns : since_ns;
    peer->has_twin = peer->has_twin || lives;
    if (!peer->has_twin) {
        link_close(link);
        return true;
    }
    char sentence[256];
    struct greeting refused = *greeting;
    refused.refusal = REFUSAL_TAKEN;
    answer_greeting(link, &refused, ERROR_WRONG_NODE);
    snprintf(sentence, sizeof sentence,
             "it calls itself node %u, and so does the process at %s, which is connected: give each node an "
             "--id of its own",
             peer->node, peer->link->address);
    refuse(link, sentence);
    return true;
}

static void refuse_unknown(struct link *link, uint32_t node)
{
    char sentence[256];
    snprintf(sentence, sizeof sentence,
             "it is node %u, which is neither in this node's --peers nor enrolled; a gateway is enrolled by GROUP.ENROL %u "
             "at a node of the cluster", node, node);
    refuse(link, sentence);
}

/* It speaks something else. */
static void refuse_stranger(struct link *link, const char *why)
{
    char sentence[512];
    if (memcmp(link->received, LINK_WANTS_TLS, sizeof LINK_WANTS_TLS - 1) == 0) {
        refuse(link, "it takes TLS only; give this node a certificate of the cluster, and tls-cluster yes");
        return;
    }
    snprintf(sentence, sizeof sentence, "%s; %s", why,
             link->peer != NULL ? "what --peers gives this node is a port for clients, or another program's"
                                : "this port is for nodes, and clients have another one (--listen)");
    refuse(link, sentence);
}

/* The other side has said that it does not take us. */
static void refused_there(struct link *link, enum refusal refusal, const char *why)
{
    struct transport *transport = link->transport;
    char sentence[512];
    transport->counters.refused++;
    if (refusal != REFUSAL_UNKNOWN)
        snprintf(sentence, sizeof sentence, "node %u at %s refuses this one: %s", link->peer->node, link->address, why);
    else if (transport->client)
        snprintf(sentence, sizeof sentence,
                 "node %u at %s refuses this gateway, because %u is not enrolled: enrol it by GROUP.ENROL %u at a node of "
                 "the cluster, with what `lockstep keys show` prints where there are keys", link->peer->node,
                 link->address, transport->self, transport->self);
    else
        snprintf(sentence, sizeof sentence,
                 "node %u at %s refuses this node, because %u is none of its peers; compare "
                 "--peers on both. A new node, or one that was removed, needs --join and no --id",
                 link->peer->node, link->address, transport->self);
    link_fail(link, sentence);
}

/* True: what it sends is the notice of a promotion, and no greeting. */
static bool take_notice(struct link *link)
{
    struct transport *transport = link->transport;
    if (link->peer != NULL || transport->hear_notice == NULL || link->received_size < NOTICE_FORMER_AT ||
        memcmp(link->received, NOTICE_MAGIC, NOTICE_FORMER_AT) != 0)
        return false;
    bool needs_seal = link_demands_secret(link);
    if (link->received_size >= NOTICE_SIZE + (needs_seal ? NOTICE_SEAL_SIZE : 0)) {
        bool is_proved = !needs_seal || crypto_auth_verify(link->received + NOTICE_SIZE, link->received, NOTICE_SIZE,
                                                           front_peer_secret(transport->front)) == 0;
        uint8_t answer = is_proved ? transport->hear_notice(transport->context, link->received, link->address)
                                   : NOTICE_UNPROVED;
        (void)wire_send(link->fd, link->tls, &answer, 1);
        link_close(link);
    }
    return true;
}

/* Sends what the step has to say, and takes or closes the connection if it was the last. */
static void follow_proof(struct link *link, enum proof_step step, const char *why, const struct greeting *greeting,
                         size_t size)
{
    if (link->greeting_sent < link->greeting_size)
        greet(link);
    if (step == PROOF_DONE) {
        greeted(link, greeting, size);
    } else if (step == PROOF_REFUSED) {
        refuse(link, why);
    } else if (step == PROOF_TURNED) {
        if (link->peer != NULL)
            peer_dial_later(link->peer, false);
        link_close(link);
        transport_schedule(link->transport);
    }
}

static void begin_proof(struct link *link, const struct greeting *greeting, size_t size)
{
    const char *why = NULL;
    enum proof_step step = link_begin_proof(link, greeting, size, &why);
    follow_proof(link, step, why, greeting, size);
}

static void read_proof(struct link *link)
{
    struct link_proof *proof = &link->proof;
    ssize_t count = wire_receive(link->fd, link->tls, (uint8_t *)&proof->received + proof->received_size,
                                 link_proof_size(link) - proof->received_size);
    if (count < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (count <= 0) {
        char sentence[512];
        snprintf(sentence, sizeof sentence, "the connection with %s was closed before the peer secret was proved",
                 link->address);
        hung_up(link, sentence);
        return;
    }
    proof->received_size += (size_t)count;
    if (proof->received_size < link_proof_size(link))
        return;
    const char *why = NULL;
    enum proof_step step = link_hear_proof(link, &why);
    follow_proof(link, step, why, &proof->greeting, proof->greeting_size);
}

static void read_greeting(struct link *link)
{
    if (link->proof.is_awaited) {
        read_proof(link);
        return;
    }
    size_t room = sizeof link->received - link->received_size;
    ssize_t count = wire_receive(link->fd, link->tls, link->received + link->received_size, room);
    if (count < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (count < 0 && tls_stream_failure(link->tls) != NULL) {
        refuse_tls(link);
        return;
    }
    if (count <= 0) {
        char sentence[512];
        snprintf(sentence, sizeof sentence, "the connection with %s was closed before its greeting%s%s%s",
                 link->address, count < 0 ? ": " : "", count < 0 ? strerror(errno) : "",
                 link->transport->client ? "; that node has stopped, or has not caught up with its cluster yet" : "");
        hung_up(link, sentence);
        return;
    }
    link->received_size += (size_t)count;
    if (take_notice(link))
        return;
    struct greeting greeting = {.node = 0};
    char why[400] = "its greeting makes no sense";
    int64_t size = node_greeting_read(link->transport->node, span_of(link->received, link->received_size), &greeting,
                                      why, sizeof why);
    if (size == 0 && link->received_size == sizeof link->received)
        refuse(link, "its greeting is too long");
    if (size == 0)
        return;
    link->greeted_as = greeting.node;
    if (size < 0 && link->peer == NULL && link->transport->hear_stranger != NULL)
        link->transport->hear_stranger(link->transport->context, span_of(link->received, link->received_size),
                                       link->address);
    if (size == ERROR_BUSY && link->peer == NULL) { /* a refusal would tell it that it is not enrolled */
        report(link->transport->report, REPORT_VERBOSE, "closed the connection with %s: %s", link->address, why);
        link_close(link);
        return;
    }
    if (size > 0 && is_second(link, &greeting)) {
        link_close(link);
        return;
    }
    if (size > 0 && refuse_twin(link, &greeting))
        return;
    if (link->peer == NULL && size == ERROR_INVALID && greeting.node == 0)
        answer_text(link);
    else if (link->peer == NULL)
        answer_greeting(link, &greeting, size);
    if (size > 0)
        begin_proof(link, &greeting, (size_t)size);
    else if (size == ERROR_WRONG_NODE && greeting.refusal == REFUSAL_UNKNOWN)
        refuse_unknown(link, greeting.node);
    else if (size == ERROR_PERMISSION && link->peer != NULL)
        refused_there(link, greeting.refusal, why);
    else if (size == ERROR_INVALID && greeting.node == 0)
        refuse_stranger(link, why);
    else
        refuse(link, why);
}

void link_broken(struct link *link, const char *why)
{
    /* The other side closes a stale connection right after it has answered on the next, which may not be read yet. */
    struct link *next = link->peer->dialing;
    if (next != NULL && next->greeting_sent > 0)
        read_greeting(next);
    if (!link->closed)
        peer_lost(link->peer, why);
}

static void on_events(struct link *link, int events)
{
    if (link->connecting && (events & UV_WRITABLE) != 0) {
        connected(link);
        return;
    }
    if (!link->connecting && (!link->chosen || link->shaking)) {
        prepare(link);
        return;
    }
    if ((events & UV_WRITABLE) != 0) {
        if (link->greeting_sent < link->greeting_size) {
            greet(link);
        } else if (link->up) {
            link->peer->blocked = false; /* the turn that follows writes */
            link_want_write(link, false);
        }
    }
    if ((events & UV_READABLE) == 0 || link->connecting)
        return;
    if (link->up)
        peer_read(link->peer);
    else
        read_greeting(link);
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
    struct link *link = (struct link *)poll;
    if (link->closed)
        return;
    if (status < 0) {
        /* libuv has stopped the handle; the socket itself tells what is wrong when it is read. */
        link->events = 0;
        events = UV_READABLE | UV_WRITABLE;
    }
    on_events(link, events);
    if (!link->closed && link->events == 0)
        events_set(link, link->connecting ? UV_WRITABLE : UV_READABLE);
}

struct link *link_open(struct transport *transport, int fd, struct peer *peer, const struct socket_address *address)
{
    struct link *link = calloc(1, sizeof *link);
    if (link == NULL || uv_poll_init(transport->loop, &link->poll, fd) != 0) {
        free(link);
        close(fd);
        return NULL;
    }
    socket_watch(fd, UNACKNOWLEDGED_MS, IDLE_S);
    link->transport = transport;
    link->fd = fd;
    link->peer = peer;
    link->connecting = peer != NULL;
    link->deadline_ns = clock_monotone_ns() + TRANSPORT_GREETING_MS * NS_PER_MS;
    socket_address_print(address, link->address, sizeof link->address);
    strangers_add(link);
    if (peer != NULL)
        peer->dialing = link;
    events_set(link, peer != NULL ? UV_WRITABLE : UV_READABLE);
    transport_schedule(transport);
    return link;
}
