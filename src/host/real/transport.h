/* Connections between nodes: one for each pair, dialled by the node with the higher id; with clients of the cluster,
 * (voting gateways), dialled by the client. Clients may come and go: who the node's directory enrols gets its place
 * when it connects, and loses it when it is expelled.
 *
 * The node with the higher id dials. It may know an old address of the other, which has moved; so that one dials too
 * when it has had no connection for a second (transport_dial.c).
 *
 * Who dials greets, who was dialled answers by its own greeting; whoever does not belong here is named in one line of
 * the log, counted, told so and disconnected. A connection that comes while an older one from the same process is still
 * open replaces it: the process knows better than we do which of the two is alive. Another process with the same number
 * has to wait until the first one is silent (link.c).
 *
 * A connection that carries nothing any more is closed within half a second, and dialled anew ten times a second until
 * the network is whole again (signs.h, transport_dial.c). One to a process that is slow or stopped stays. */
#ifndef LOCKSTEP_HOST_REAL_TRANSPORT_H
#define LOCKSTEP_HOST_REAL_TRANSPORT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <uv.h>

#include "host/real/members.h"
#include "host/real/report.h"
#include "host/real/signs.h"
#include "host/real/tls/tls_settings.h"
#include "node/node.h"

struct front;
struct transport;

struct transport_peer {
    uint32_t node;
    const char *address; /* "host:port"; copied. NULL: a client, which dials */
};

struct transport_options {
    uv_loop_t *loop;
    struct node *node;
    struct report *report;
    uint32_t self;
    bool client;        /* it is no node of the cluster, and dials them all */
    /* "host:port"; borrowed for the call. NULL or "": nobody dials it */
    const char *listen;
    const struct transport_peer *peers; /* borrowed for the call */
    uint32_t peer_count;
    const struct members *named; /* whose addresses count before those of the roster; borrowed; NULL: none */
    bool (*signs)(int fd, struct signs *out); /* NULL: what the kernel knows (socket_signs) */
    /* Gets the notice of a promotion that comes in place of a greeting (promotion/promotion.h), and returns the answer.
     * NULL: it is refused like any stranger. */
    uint8_t (*hear_notice)(void *context, const uint8_t *notice, const char *from);
    /* Gets each greeting that the node has refused from a process that dialled it. May be NULL. */
    void (*hear_stranger)(void *context, struct span greeting, const char *from);
    void *context;
};

enum {
    TRANSPORT_DIAL_MIN_MS = 20,    /* until the next attempt after one that failed; doubles up to the next */
    TRANSPORT_DIAL_MAX_MS = 100,   /* also after connections that were closed again within a second */
    TRANSPORT_DIAL_AGAIN_MS = 100, /* until the next attempt while one is not answered at all */
    TRANSPORT_TURN_MS = 1000,      /* without a connection: the node with the lower id dials too */
    TRANSPORT_RENEW_MS = 1000,     /* between attempts to replace a connection that works */
    TRANSPORT_GREETING_MS = 2000,  /* a connection that has not greeted by then is closed */
    TRANSPORT_BUFFER_SIZE = 4 << 20,
    TRANSPORT_STRANGERS_MAX = 64, /* connections that have not greeted yet; more are closed at once */
};

struct transport_counters {
    uint64_t connected, lost, dials, refused; /* refused: greetings of strangers */
};

/* Listens, and begins to dial. 0, or a negative error with a sentence in `why`. */
int transport_create(struct transport **out, const struct transport_options *options, char *why, size_t why_size);
/* For one that was made without a port. The same. */
int transport_listen(struct transport *transport, const char *text, char *why, size_t why_size);
/* After node_turn: who has become a peer of the node is dialled, who is none any more is disconnected. */
void transport_follow(struct transport *transport);
/* After node_turn: the received bytes that the node has taken may go. */
void transport_compact(struct transport *transport);
/* One write to each peer that has something and can take it. */
void transport_flush(struct transport *transport);
/* Why there is no connection with that node, or what another process did in its name within the last half minute; of
 * node 0, what strangers did. "": nothing. Valid until something else happens. */
const char *transport_trouble(const struct transport *transport, uint32_t node);
/* It is for the owner of the loop to start it. */
struct pulse *transport_pulse(struct transport *transport);
const struct transport_counters *transport_counters(const struct transport *transport);
/* These settings hold from now on (link_tls.c); borrowed. Without any, connections are plain. */
void transport_secure(struct transport *transport, const struct tls_settings *settings);
/* The front tells from now on whether peers must prove the secret (link_secret.h). `password` is the node's own, and
 * may be NULL. Both are borrowed. */
void transport_guard(struct transport *transport, struct front *front, const char *password);
struct transport_links {
    uint32_t plain, encrypted;
    uint32_t renewing; /* of both: this node is replacing them */
};
struct transport_links transport_links(const struct transport *transport);
/* Closes everything; no connection is made afterwards. The loop must run once more before transport_free. */
void transport_close(struct transport *transport);
void transport_free(struct transport *transport);

#endif
