/* What the files of the transport share: transport.c (listening, the turn, the timer), transport_dial.c (dialling),
 * transport_peers.c (who there is) and link.c (one connection). */
#ifndef LOCKSTEP_HOST_REAL_TRANSPORT_INTERNAL_H
#define LOCKSTEP_HOST_REAL_TRANSPORT_INTERNAL_H

#include <stdbool.h>

#include "host/real/link_secret.h"
#include "host/real/pulse.h"
#include "host/real/socket.h"
#include "host/real/transport.h"
#include "node/node_links.h"

/* One TCP connection. It is a stranger until its greeting was read; then its peer owns it. */
struct link {
    uv_poll_t poll; /* first: libuv's callbacks get a pointer to it */
    struct transport *transport;
    struct link *next, **link_in; /* in transport->strangers */
    struct peer *peer;            /* dialled: who should answer; accepted: NULL until it has said who it is */
    int fd;
    int events; /* that the poll waits for */
    bool connecting, up, closed;
    bool chosen, shaking;   /* it is known whether it has TLS; the handshake is not done */
    struct tls_stream *tls; /* NULL: it is plain */
    struct pulse_line line; /* once it is up */
    uint64_t fingerprint;   /* of the own certificate that it showed; 0: none */
    int64_t deadline_ns; /* for connection and greeting */
    int64_t sent_ns, look_ns; /* signs.h: when something was sent, when to look whether it was answered; 0: nothing
                                 was */
    uint8_t greeting[NODE_GREETING_SIZE_MAX + sizeof(struct secret_claim)]; /* with its part of the proof */
    size_t greeting_size, greeting_sent;
    uint8_t received[NODE_GREETING_SIZE_MAX];
    size_t received_size;
    struct link_proof proof;
    uint32_t greeted_as; /* 0: it has not said who it is */
    char address[SOCKET_ADDRESS_TEXT_SIZE_MAX];
};

struct peer {
    struct transport *transport;
    uint32_t node;
    char *address; /* NULL: a client's, which is not needed */
    bool dialled;  /* by us, at once; else it is for the peer to dial, and for us only when it does not */
    bool enrolled; /* by the directory, while the node ran */
    bool visits;   /* neither that nor a node of the cluster: the node may forget it in any turn */
    struct link *link;    /* that is up, or NULL */
    struct link *dialing; /* the latest attempt, or NULL */
    struct link *patient; /* an older one that may yet be answered, or NULL */
    char known[SOCKET_ADDRESS_TEXT_SIZE_MAX]; /* the address at which it answered last; empty: none */
    bool resolving;
    bool tried_tls;    /* the latest attempt did, and it is not up */
    uint32_t attempts; /* which of the addresses of a name comes next */
    int64_t dial_at_ns;
    int64_t backoff_ms;
    int64_t up_since_ns; /* of `link` */
    uint64_t incarnation; /* of the process behind `link` */
    uint64_t replaced;    /* of the one whose place that took while it was connected; 0: none */
    int64_t heard_ns;     /* when it sent something last */
    int64_t doubted_ns;   /* when another process with its number came; 0: none did */
    bool has_twin;        /* and both were heard */
    bool blocked; /* the socket takes no more: wait until it is writable */
    /* [0, taken) was given to the node, [taken, filled) is the beginning of a message. */
    uint8_t *buffer;
    size_t taken, filled;
    /* For the log: the last complaint and when it was made. */
    char complaint[256];
    int64_t complained_ns;
};

struct transport {
    uv_loop_t *loop;
    struct node *node;
    struct report *report;
    uint32_t self;
    bool client;
    struct peer **peers;
    uint32_t peer_count, peer_capacity;
    const struct members *named;
    uint64_t followed, followed_rosters; /* version of the directory; node_roster_changes */
    uint64_t link_changes;               /* node_link_changes */
    bool settled;                        /* nothing changes until one of these does */
    struct acceptor *listener;
    uv_timer_t timer;
    struct pulse pulse;
    struct front *front;  /* which knows the peer secret; may be NULL */
    const char *password; /* of the node's options; may be NULL */
    uint32_t logins;      /* that it has tried */
    const struct tls_settings *tls;
    bool tls_changed; /* and the connections that are there have not been judged by it */
    bool (*signs)(int fd, struct signs *out);
    uint8_t (*hear_notice)(void *context, const uint8_t *notice, const char *from);
    void (*hear_stranger)(void *context, struct span greeting, const char *from);
    void *context;
    struct link *strangers;
    uint32_t stranger_count; /* of those that were accepted */
    struct transport_counters counters;
    bool closing;
    char complaint[256];
    int64_t complained_ns;
};

/* ---- link.c ---- */

/* Takes over a connected (or connecting) socket and begins the greeting; closes it when that is not possible. */
struct link *link_open(struct transport *transport, int fd, struct peer *peer, const struct socket_address *address);
/* Closes and, later, frees it. The peer forgets it; the node is told if it was up. */
void link_close(struct link *link);
/* It was up, and cannot be read or written any more: it is closed, and its peer lost unless another takes over. */
void link_broken(struct link *link, const char *why);
/* Asks for writability as well as readability, or no longer. */
void link_want_write(struct link *link, bool wanted);
/* Something was sent on it: it will be seen whether that is answered. */
void link_sent(struct link *link);
/* Looks whether it still carries anything, when it is time to; closes it when it does not. */
void link_look(struct link *link, int64_t now_ns);

/* ---- link_tls.c ---- */

/* How the answer to a plain connection begins where only TLS is taken. */
#define LINK_WANTS_TLS "-ERR this port is for the other nodes, with TLS"
/* Decide whether it has TLS: once connected, and by its first bytes. NULL, or why it is refused. */
const char *link_choose_dialled(struct link *link);
const char *link_choose_accepted(struct link *link);
/* It is up, and a new one would be better. */
bool link_is_stale(const struct link *link);
/* Closes what the settings no longer allow. */
void transport_follow_tls(struct transport *transport);

/* ---- transport.c ---- */

/* The greeting was read: the link belongs to that peer now, replacing an older one. */
void peer_adopt(struct peer *peer, struct link *link, const struct greeting *greeting);
/* Its link is being closed: tells the node, and dials again if that is ours to do. */
void peer_unlinked(struct peer *peer);
/* Says in the log why its link ends, and closes that. */
void peer_lost(struct peer *peer, const char *why);
/* Makes sure that the timer fires at the next moment that matters. */
void transport_schedule(struct transport *transport);
/* Says it in the log, unless it was said within the last ten seconds. `peer` is NULL for a stranger. What comes with an
 * accepted connection may be another sentence each time, and is no reason to say it sooner. */
void transport_complain(struct transport *transport, struct peer *peer, bool accepted, const char *sentence);
/* Reads what the peer sent into its buffer and gives it to the node. */
void peer_read(struct peer *peer);

/* ---- transport_dial.c ---- */

/* It has no connection, and it is for us to make one, from `dial_at_ns` on. */
bool peer_must_dial(const struct peer *peer);
/* The connection is gone, or there was none yet: if the peer is to dial, it gets the time to. */
void peer_dial_in_turn(struct peer *peer);
/* There is a connection: attempts to make one end. */
void peer_dial_end(struct peer *peer);
/* There is a connection, or an attempt that was answered, that the peer may not have heard of when it dialled. */
bool peer_dialled_lately(const struct peer *peer);
/* One attempt, beside an older one that was not answered; the next is due at `dial_at_ns`. */
void peer_dial(struct peer *peer);
/* A dialled connection has failed; another attempt follows. `why` is a sentence for the log. */
void peer_dial_failed(struct peer *peer, const char *why);
/* Each attempt in a row waits twice as long as the one before. A connection that is gone at once is such an attempt,
 * too: else one that is closed as soon as it is there would be dialled without a pause. */
void peer_dial_later(struct peer *peer, bool was_steady);

/* ---- transport_peers.c ---- */

/* NULL: there is no memory. */
struct peer *peer_new(struct transport *transport, const struct transport_peer *from);
void peer_free(struct peer *peer);
struct peer *peer_find(struct transport *transport, uint32_t node);
/* The node knows one that has no place here yet: makes one. NULL: there is no room. */
struct peer *transport_add_peer(struct transport *transport, uint32_t node);

#endif
