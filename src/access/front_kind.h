/* The contract between a host and a front.
 *
 * A front speaks one wire protocol to clients, and asks the node's groups on their behalf (access.h). It does no I/O:
 * the real host gives it bytes from sockets, the simulator gives it bytes from simulated clients, and both know it only
 * by its `struct front_kind`. A front takes stream connections, datagrams, or both, on one port number.
 *
 * In each turn a host does this for every front:
 *
 *     accept, receive, datagram       for what has arrived
 *     (node_turn)                     asks get their answers
 *     turn                            if it returns true, the node and the fronts turn again
 *     next_resumed, next_ready,       for what may be read again, and for what is to be sent
 *     next_datagram, next_inquiry
 *
 * To add a front, give it a folder in src/front/ that defines NAME_front_kind, a line in host/fronts/front_list.h, and
 * a client for the simulator in lab/world/clients/. */
#ifndef LOCKSTEP_ACCESS_FRONT_KIND_H
#define LOCKSTEP_ACCESS_FRONT_KIND_H

#include "access/access.h"

enum { FRONT_OPTIONS_MAX = 8, FRONT_INQUIRIES_MAX = 128, FRONT_SUBJECTS_MAX = 16 };

/* An option of `lockstep server`. Like all others it may also come from the environment or the configuration file. */
struct front_option {
    const char *name;  /* begins with the name of the front: "dns-domain" */
    const char *value; /* what --help calls the value: "NAME,..." */
    const char *usual; /* the default; may be NULL */
    const char *help;
};

struct durations;

/* What a front may know of the process, and its way into the log. The simulator has none. */
struct front_surroundings {
    void *context;
    /* The sentence may hold any bytes. */
    void (*log)(void *context, const char *sentence);
    const struct durations *(*disk_writes)(void *context);
    uint64_t (*resident_bytes)(void *context);
};

struct front_setup {
    struct access_setup access;
    const char *const *values; /* of its options, in their order; borrowed for the life of the front */
    uint64_t secret[2];        /* random bits that no client can know; in the simulator they follow from the seed */
    /* What another front's option NAME-protocol chooses for the group that both use, or NULL; borrowed likewise. */
    const char *shared_protocol;
    /* The cluster's etcd-history, which may change; borrowed likewise. NULL: the front's own option counts. */
    const int64_t *etcd_history;
    struct front_surroundings surroundings; /* may be all zeros */
};

/* Where the answer to a datagram goes. Only the host understands it; the front copies it. */
struct return_address {
    uint8_t bytes[64];
};

struct ip_address {
    uint8_t size; /* 4 or 16; 0: there is no address */
    uint8_t bytes[16];
    uint16_t port;
};

struct datagram {
    struct span bytes;
    struct return_address address;
    uint64_t machine; /* of one that arrives: a number that is the same for all from its sender's machine */
};

/* A datagram to an address of the front's own choice. The host sends it from a new port that it draws at random, and
 * passes on what comes back from exactly that address, until the next inquiry at the same place. One without bytes only
 * ends the one before. With `stream` the bytes go over a new TCP connection, and what comes back is passed on in pieces
 * of any size. */
struct inquiry {
    uint32_t place; /* below FRONT_INQUIRIES_MAX */
    struct ip_address to;
    struct span bytes;
    bool stream;
};

/* A second port, at which the host takes stream connections under TLS, with the node's certificates and settings. The
 * front sees the decrypted bytes. All zeros: it has none. */
struct front_tls_port {
    struct front_option port; /* the front runs if this port or the plain one is open */
    const char *protocols;    /* for ALPN, the preferred one first, each behind a byte with its size; may be NULL */
    const char *refusal;      /* what a client is sent that does not speak TLS there */
    /* Called right after `accept` for such a connection, with the common name in the client's certificate. The name is
     * borrowed for the call, has at most USER_NAME_SIZE_MAX bytes, and is empty if there is none. */
    void (*secured)(void *connection, struct span name);
};

/* What a host can tell of a connection without reading it. */
struct stream_state {
    size_t bytes_max; /* at most so many have arrived and are not read yet; it changes whenever more arrive */
    bool has_room;    /* so few that the client is surely not kept from sending */
    bool is_over;     /* no more will arrive */
};

/* `front` is what `create` has returned, and `connection` what `accept` has. */
struct front_kind {
    const char *name;
    const char *group, *service; /* the group that it creates, and what that must run (service_group.h); may be NULL */
    /* The option that opens its port, without which the front does not run; and the one for the host of its ports. */
    struct front_option port, host;
    /* For protected mode. NULL: as users_demand_login. */
    bool (*demands_login)(const struct users *users);
    bool lists_nodes; /* it tells clients where the other nodes serve them, so the nodes tell each other their hosts */
    struct front_tls_port tls;
    struct front_option proxies; /* lists those whose connections begin with the PROXY protocol; may be all zeros */
    struct front_option options[FRONT_OPTIONS_MAX]; /* up to the first without a name */
    uint32_t connections_max;                       /* the host keeps so many file descriptors for it */

    /* NULL, or a sentence that says which value is wrong and what is expected. */
    const char *(*check)(const char *const *values);
    /* With values that `check` has passed. NULL: the heap is full. */
    void *(*create)(const struct front_setup *setup);
    /* All connections are disconnected, and the node takes no further turn. The host frees the heap afterwards. */
    void (*destroy)(void *front);

    /* The node is about to stop on purpose, and reads no more from clients. A few turns follow. May be NULL. */
    void (*stop)(void *front);
    /* True: it has not finished what `stop` began. The host waits for that, but not for long. May be NULL. */
    bool (*is_stopping)(const void *front);

    /* Returns true if it has handed something to the node. */
    bool (*turn)(void *front, int64_t now_ns, int64_t wall_ns);
    /* The monotone time at which `turn` must be called at the latest; INT64_MAX: none. */
    int64_t (*next_ns)(const void *front);
    /* NULL, or a tag and a sentence that say which of the front's invariants does not hold. The simulator asks after
     * each turn. May be NULL. */
    const char *(*broken_invariant)(const void *front);
    /* The same of work that the front's turns leave out by mistake. It changes nothing, and may cost more than a turn,
     * so not every simulated run asks. May be NULL. */
    const char *(*overslept)(const void *front);
    /* Adds .connections, .requests, .errors and its own figures to LOCKSTEP STATUS (figure_writer.h). May be NULL. */
    void (*figures)(const void *front, struct buffer *out);
    /* What it serves and the same front of another node may not, such as zones. The real host tells the other nodes
     * (node/node_ports.h). Returns their number. May be NULL. */
    uint32_t (*subjects)(const void *front, struct span out[FRONT_SUBJECTS_MAX]);

    /* ---- streams; all NULL for a front that has none ---- */

    /* A new connection between these two addresses. NULL: the front has no room, and the host closes it. */
    void *(*accept)(void *front, const char *peer, const char *local, void *host_data);
    void *(*host_data)(const void *connection);
    /* The bytes may be any part of the stream, and are borrowed for the call. */
    void (*receive)(void *connection, struct span bytes);
    /* The client sends no more, but may still read. */
    void (*input_over)(void *connection);
    /* False: the host stops reading, until next_resumed names the connection. */
    bool (*wants_read)(const void *connection);
    /* Takes the next connection that may be read again; NULL at the end. */
    void *(*next_resumed)(void *front);
    /* Takes the next connection that has new output or must be closed; NULL at the end. */
    void *(*next_ready)(void *front);
    /* The bytes to be sent, and how many of them the host has sent. */
    struct span (*output)(void *connection);
    void (*output_sent)(void *connection, size_t size);
    /* True: the host closes it as soon as it has no output left. */
    bool (*closing)(const void *connection);
    /* Either side has closed it. The host does not name it again. */
    void (*disconnected)(void *connection);

    /* Takes the next connection that is not being read, and whose state the front wants to be told; NULL at the end.
     * Its stream counts as over once the client's machine has not answered for `patience_s`, unless that is 0. Both
     * may be NULL, and a host need not call them. */
    void *(*next_watched)(void *front, uint32_t *patience_s);
    void (*watched)(void *connection, const struct stream_state *state);

    /* ---- datagrams; both NULL for a front that has none ---- */

    /* Borrowed for the call. */
    void (*datagram)(void *front, const struct datagram *datagram);
    /* Takes the next one to be sent, which is valid until the next call; false at the end. It may get lost. */
    bool (*next_datagram)(void *front, struct datagram *out);

    /* ---- inquiries; both NULL for a front that makes none. One that does has datagrams too ---- */

    /* Takes the next one, which is valid until the next call; false at the end. It may get lost. */
    bool (*next_inquiry)(void *front, struct inquiry *out);
    /* The bytes are borrowed for the call. None: that address cannot be reached, or has closed the connection. */
    void (*inquiry_reply)(void *front, uint32_t place, struct span bytes);
};

#endif
