/* The front for MQTT 3.1, 3.1.1 and 5, over the broker (service/broker/broker.h).
 *
 *     mqtt_front.c       the front as its host sees it: options, turns and figures
 *     mqtt_connection.c  a connection's bytes, its deadline and its end
 *     mqtt_claim.c       the memory that is set aside for large packets while they are read
 *     mqtt_login.c       CONNECT and CONNACK, users and their rights
 *     mqtt_input.c       a client's other packets become steps
 *     mqtt_output.c      the broker's events become packets
 *     mqtt_sending.c     packets leave as their client has room
 *     mqtt_websocket.c   the same bytes inside a WebSocket
 *     mqtt_system.c      the topics under $SYS
 *     mqtt_log.c         what the node's log is told of closed connections
 *     mqtt_backlog.h     a message for many clients is kept once
 *
 * The front keeps only what ends with a connection. Every acknowledgement that it sends comes from an event, and so
 * follows the commit.
 *
 * A node that was stopped or cut off may find a CONNECT whose client has long gone on at another node. It must neither
 * take that session back nor repeat a message with QoS 2. So a CONNECT waits for a round trip to a majority, and the
 * packets behind it wait for its commit, while the socket is still read. If the client turns out to have closed it, its
 * messages with QoS 0 and 1 are published, and the rest is ignored.
 *
 * The CONNECT can also be held up behind this node. So it says which CONNECTs the node knew of when it came, and the
 * broker refuses it if the session has had another. That one may be the older of the two, if this node lags. So the
 * two are compared by the times at which they reached their nodes, on the median of the nodes' clocks. The connection
 * is closed if the other CONNECT surely came later, or if it is no longer young. Else the login begins anew. */
#ifndef LOCKSTEP_MQTT_MQTT_FRONT_H
#define LOCKSTEP_MQTT_MQTT_FRONT_H

#include "access/broker_link.h"
#include "access/proof.h"
#include "access/front_kind.h"
#include "access/users.h"
#include "base/list.h"
#include "front/mqtt/mqtt_backlog.h"
#include "proto/mqtt/mqtt_packet.h"

enum {
    MQTT_CONNECTIONS_MAX = 100000,
    MQTT_CONNECT_BYTES_MAX = 256 << 10,
    MQTT_RECEIVE_MAX = 1024,     /* unacknowledged messages from a client of version 5 */
    MQTT_ALIASES_MAX = 64,       /* in each direction */
    MQTT_SMALL_BYTES = 64 << 10, /* so much a connection may buffer even when memory is short */
    MQTT_KEPT_BYTES = 4096,      /* an empty buffer of a connection that is larger is freed */
};

enum mqtt_phase {
    MQTT_GREETING, /* no CONNECT has been accepted */
    MQTT_JOINING,  /* the broker has not answered the CONNECT yet */
    MQTT_SERVED,
    MQTT_ENDING, /* the broker knows it no more, and its input is thrown away */
};

struct mqtt_aliases {
    struct span *topics; /* of the aliases from 1 on; each is a block of the heap, or empty */
    uint32_t count, capacity;
};

struct mqtt_connection {
    struct mqtt_front *front;
    void *host_data;
    uint64_t number;
    enum mqtt_phase phase;
    enum mqtt_version version; /* 0: not known yet */
    bool closing;              /* once its output has left */
    bool knows_users, asks_for_users;
    bool is_held;           /* its next packet has to wait */
    bool skips_queue;       /* it is about to end, so its packets do not wait for room in the link */
    bool is_over;           /* the client sends no more */
    uint8_t stalled_sweeps; /* since it has last read, while memory was short */
    uint8_t silent_sweeps;  /* since its large packet has last made progress, while others waited for memory */
    uint8_t turn_sweeps;    /* in which it has kept its claim while others waited */
    bool could_send;        /* it waits for a claim, and its socket has room, so its keep-alive runs */
    bool was_overtaken;     /* the broker has refused its CONNECT for that reason */
    bool is_outdated;       /* and the other CONNECT surely came later */
    bool replaces_owner;    /* the broker has refused it for another user's session, which is not protected */
    bool walks;             /* its session gets retained messages in steps */
    bool is_invited;        /* and it owes the broker a BROKER_GO_ON */
    bool is_forwarded;      /* this node had no copy of the broker when its CONNECT came */
    bool is_nameless;       /* the front has made up its client identifier */
    bool session_lasts;     /* beyond the connection, as its CONNECT says */
    bool is_bridge;
    bool is_from_stranger;           /* a web page of an origin that is not trusted has opened it */
    bool has_spoken;                 /* its first byte has come */
    bool keep_alive_set, expiry_set; /* by the server */
    uint16_t keep_alive_s;
    uint16_t aliases_max;      /* that the client takes */
    uint32_t packet_bytes_max; /* the same */
    uint32_t unacknowledged;   /* messages from the client */
    uint32_t claimed;          /* bytes that are set aside for its next packet, so that the rest of that is read */
    size_t in_socket;          /* bytes that the host has last told of, while it waited for a claim */
    int64_t patience_ns, deadline_ns;
    int64_t accepted_ns;    /* 0: not before the next turn */
    int64_t arrived_ns;     /* the same of its CONNECT */
    uint64_t client_hash;   /* of its client identifier; 0: it has named none */
    uint64_t first_unknown; /* for its CONNECT; 0: that has not come */

    struct buffer input;    /* a part of a packet; or more, while it is held */
    struct buffer greeting; /* its CONNECT, until the broker has answered */
    struct buffer output;
    size_t output_sent;
    size_t offered;               /* bytes that the host has seen and has not sent, since the socket is full */
    struct mqtt_backlog backlog;  /* follows the output */
    struct mqtt_backlog deferred; /* messages with QoS 0 that wait for the end of its walks */
    struct mqtt_aliases its_aliases, our_aliases;
    struct outside_place place;       /* has its user */
    struct proof proof;               /* of its login */
    struct buffer certified;          /* the name in its certificate */
    struct buffer will;               /* its topic */
    struct buffer name;               /* the client identifier that it has given */
    struct mqtt_websocket *websocket; /* NULL: it is none */
    struct mqtt_system *system;       /* NULL: it has no filter under $SYS */
    struct outside_client client;
    struct link ready, paused, restarted, watched;
};

struct mqtt_place {
    struct mqtt_connection *connection; /* NULL: free */
    uint32_t next_free;                 /* counted from 1; 0: none */
};

struct mqtt_front {
    struct broker_link *link;
    struct access *access;
    uint64_t secret[2];
    uint32_t queue_max;
    uint16_t keep_alive_s_max; /* 0: clients choose */
    uint32_t expiry_s_max;
    const char *origins; /* may be NULL */
    struct front_surroundings surroundings;
    enum { MQTT_RUNS, MQTT_PARTS, MQTT_STOPPED } life; /* in the second, the broker is told of a planned stop */

    struct mqtt_place *places; /* the lowest bits of a connection's number name one */
    uint32_t place_count, place_capacity, free_place;
    uint32_t connection_count;
    uint64_t accepted;
    uint64_t claimed;    /* by all connections */
    uint64_t turn_bytes; /* of backlogs, that have left since the last turn */
    uint32_t walkers;    /* connections that have walks */

    struct link ready;      /* have new output, or must be closed */
    struct link backlogged; /* the same for those with a backlog */
    struct link full, held; /* are paused until the link has room, and until retry_ns */
    struct link large;      /* have a large packet that waits for room in the link */
    struct link unread;     /* have the start of a large packet, whose rest waits in the socket for a claim */
    struct link watched;    /* those of them of whose sockets the host is to tell */
    struct link resumed;    /* may be read again */
    struct link restarted;  /* their patience begins anew in the next turn */
    int64_t retry_ns, sweep_ns;
    int64_t wall_ahead_ns; /* of the monotone clock, in the last turn */
    uint64_t revocations;  /* of the users, at the last sweep */

    struct buffer inbound, outbound; /* for the properties or filters of one step, and of one packet */
    uint64_t requests, errors;       /* packets from clients; those that were refused, and connections that were cut */
    uint64_t skipped;                /* messages with QoS 0 that a subscriber has not been sent */
    uint64_t received_bytes, sent_bytes, received_messages, sent_messages;
    int64_t started_ns;
    struct link system_listeners; /* in the order of their next times */
    struct {
        int64_t until_ns; /* the end of the present period */
        uint32_t lines;
        uint64_t unnamed; /* closed connections that have got no line */
    } log;
    struct mqtt_parcels parcels;
};

/* ---- mqtt_connection.c ---- */

void *mqtt_accept(void *state, const char *peer, const char *local, void *host_data);
void mqtt_receive(void *state, struct span bytes);
/* The same for bytes of MQTT itself. */
void mqtt_receive_packets(struct mqtt_connection *connection, struct span bytes);
void mqtt_input_over(void *state);
void mqtt_disconnected(void *state);
/* Goes on with those that are paused, and ends those whose time is over or whose user is gone. */
void mqtt_connections_turn(struct mqtt_front *front, int64_t now_ns);
int64_t mqtt_connections_next_ns(const struct mqtt_front *front);

/* Tells the broker that all connections end on purpose. They are closed once it knows, since a client that came back
 * sooner would take its session over, and that publishes the will. */
void mqtt_stop(void *state);

/* NULL: it has been disconnected. */
struct mqtt_connection *mqtt_find(const struct mqtt_front *front, uint64_t number);
/* It is ended after so long without a sign of life; 0 means never. */
void mqtt_set_patience(struct mqtt_connection *connection, int64_t patience_ns);
void mqtt_add_step(struct mqtt_connection *connection, struct broker_step *step);

/* Takes the waiting packets of that client's older connections, which its new CONNECT would discard. */
void mqtt_take_waiting_of(struct mqtt_front *front, uint64_t client_hash);
/* Puts its CONNECT back before its input, to be taken again. */
void mqtt_greet_again(struct mqtt_connection *connection);

/* These three do nothing to a connection that is ending. The first is for a client that has ended it. */
void mqtt_leave(struct mqtt_connection *connection, struct broker_disconnect how);
/* Tells the client why, as far as its version allows. Its will stays. */
void mqtt_fail(struct mqtt_connection *connection, uint8_t reason, const char *why);
/* The same where the broker has ended it already. */
void mqtt_dismiss(struct mqtt_connection *connection, uint8_t reason, const char *why);
/* The same without a line in the log. */
void mqtt_dismiss_quietly(struct mqtt_connection *connection, uint8_t reason, const char *why);
void mqtt_lacks_memory(struct mqtt_connection *connection);

/* The bytes that all connections together should use at most. */
uint64_t mqtt_memory_share(const struct mqtt_front *front);
/* Do all connections together use as much memory as they should? */
bool mqtt_memory_is_short(const struct mqtt_front *front);
/* So little of it is in use that copies do no harm. */
bool mqtt_memory_is_plenty(const struct mqtt_front *front);
/* Beyond this a further large message closes its subscriber and stays in the queue, so that the link finds memory. */
bool mqtt_memory_is_spent(const struct mqtt_front *front);
/* False: there is no memory. */
bool mqtt_alias_set(struct mqtt_front *front, struct mqtt_aliases *aliases, uint32_t alias, struct span topic);

static inline size_t mqtt_unsent(const struct mqtt_connection *connection)
{
    return connection->output.size - connection->output_sent + connection->backlog.bytes;
}

static inline bool mqtt_client_takes(const struct mqtt_connection *connection, const struct mqtt_packet *packet)
{
    return connection->packet_bytes_max == UINT32_MAX ||
           mqtt_written_size(packet, MQTT_5) <= connection->packet_bytes_max;
}

static inline bool mqtt_is_attached(const struct mqtt_connection *connection)
{
    return connection->phase == MQTT_JOINING || connection->phase == MQTT_SERVED;
}

/* ---- mqtt_sending.c ---- */

void *mqtt_next_ready(void *state);
/* These two are for the bytes of MQTT itself. */
struct span mqtt_output(struct mqtt_connection *connection);
void mqtt_output_sent(struct mqtt_connection *connection, size_t size);
void mqtt_mark_ready(struct mqtt_connection *connection);

/* False: its client has left too much unread, and the connection is ended. */
bool mqtt_may_send(struct mqtt_connection *connection, size_t payload_size);
/* Not for a PUBLISH. Ends the connection instead if it may not send, or its client does not take so large a packet. */
void mqtt_send(struct mqtt_connection *connection, const struct mqtt_packet *packet);
/* The same without any check. False: the heap is full. */
bool mqtt_add_packet(struct mqtt_connection *connection, const struct mqtt_packet *packet, enum mqtt_version version);
/* A PUBLISH, as for mqtt_backlog_add. If it `defers`, it waits for the end of the connection's walks. */
void mqtt_send_parts(struct mqtt_connection *connection, const struct span *parts, size_t count,
                     struct mqtt_parcel *parcel, bool defers);
void mqtt_drop_output(struct mqtt_connection *connection);
void mqtt_hear_of_walk(struct mqtt_connection *connection, enum broker_walking news);
void mqtt_set_walking(struct mqtt_connection *connection, bool walks);
/* In each sweep. True: its client does not read, and so keeps memory that others need. */
bool mqtt_review_output(struct mqtt_connection *connection, bool wants_memory);

/* ---- mqtt_websocket.c ---- */

/* False: the heap is full. */
bool mqtt_websocket_open(struct mqtt_connection *connection);
void mqtt_websocket_free(struct mqtt_connection *connection);
/* These four stand for those of the host. */
void mqtt_websocket_receive(struct mqtt_connection *connection, struct span bytes);
struct span mqtt_websocket_output(struct mqtt_connection *connection);
void mqtt_websocket_output_sent(struct mqtt_connection *connection, size_t size);
bool mqtt_websocket_closing(const struct mqtt_connection *connection);
/* The node ends the connection for that reason of MQTT. */
void mqtt_websocket_note_end(struct mqtt_connection *connection, uint8_t reason, const char *why);
/* Its client has had enough time to read. */
void mqtt_websocket_give_up(struct mqtt_connection *connection);

/* ---- mqtt_system.c ---- */

/* For each filter that a SUBSCRIBE with that identifier is granted, and with 0 for each of an UNSUBSCRIBE. */
void mqtt_system_note(struct mqtt_connection *connection, struct span filter, uint16_t packet);
/* After a SUBACK. */
void mqtt_system_subscribed(struct mqtt_connection *connection, uint16_t packet);
void mqtt_system_forget(struct mqtt_connection *connection);
void mqtt_system_turn(struct mqtt_front *front, int64_t now_ns);
int64_t mqtt_system_next_ns(const struct mqtt_front *front);

/* ---- mqtt_log.c ---- */

void mqtt_log_closed(const struct mqtt_connection *connection, const char *why);
/* The link is lost, and so many connections with it. */
void mqtt_log_lost(struct mqtt_front *front, uint32_t count, const char *why);
void mqtt_log_turn(struct mqtt_front *front, int64_t now_ns);
int64_t mqtt_log_next_ns(const struct mqtt_front *front);

/* ---- mqtt_claim.c ---- */

/* It includes what may follow the packet in the same read. 0: the connection needs no claim. */
size_t mqtt_claim_needed(const struct mqtt_connection *connection);
/* The input gets that capacity, or just enough for what it has. If that fails, it grows as its bytes come. */
void mqtt_set_claim(struct mqtt_connection *connection, size_t bytes);
/* If its input is the start of a large packet, it gets a claim, waits for one, or is ended for lack of memory. */
void mqtt_claim_or_wait(struct mqtt_connection *connection);
/* NULL: nobody waits for a claim, or the first cannot have one yet. */
struct mqtt_connection *mqtt_next_to_claim(const struct mqtt_front *front);
/* So many bytes are about to be added to its input. */
void mqtt_note_progress(struct mqtt_connection *connection, size_t size);
/* A slow sender passes its claim on: at once while there is memory for half-read packets, else after 10 seconds. */
void mqtt_review_claim(struct mqtt_connection *connection, bool wants_memory);
/* After a sweep: asks the host whether the clients that wait for a claim are still there. */
void mqtt_watch_unread(struct mqtt_front *front);
void *mqtt_next_watched(void *state, uint32_t *patience_s);
void mqtt_watched(void *state, const struct stream_state *stream);

/* ---- mqtt_login.c ---- */

/* False: it has to wait, and is to be given again. */
bool mqtt_take_connect(struct mqtt_connection *connection, const struct mqtt_packet *packet, struct span bytes);
void mqtt_welcome(struct mqtt_connection *connection, const struct broker_event *event);
void mqtt_overtaken(struct mqtt_connection *connection, const struct broker_event *event);
void mqtt_owned_by_another(struct mqtt_connection *connection, const struct broker_event *event);
/* The largest packet that its client may send now. */
size_t mqtt_input_bytes_max(const struct mqtt_connection *connection);
/* True if it has none, too. */
bool mqtt_may_leave_will(const struct mqtt_connection *connection);
/* Only the server may publish there (MQTT 5, section 4.7.2), and a bridge its own state. */
bool mqtt_is_system_topic(struct span topic);
/* The client identifier of the bridge whose state has that topic. Empty: it is no such topic. */
struct span mqtt_bridge_of(struct span topic);
/* False: its user has been deleted or switched off, and the connection is ended. */
bool mqtt_has_user(struct mqtt_connection *connection);
/* For a connection that has a user. `op` is OP_PUBLISH or OP_SUBSCRIBE, and `name` a topic or a filter. */
bool mqtt_may(const struct mqtt_connection *connection, uint16_t op, struct span name);
/* The same for a request of the client, whose denial is recorded. */
bool mqtt_judge(struct mqtt_connection *connection, uint16_t op, struct span name);

/* ---- mqtt_input.c ---- */

/* Takes one whole packet. False: it has to wait, and is to be given again. */
bool mqtt_take(struct mqtt_connection *connection, struct span bytes);
/* False: it is too large for the broker, and the connection is ended. */
bool mqtt_step_fits(struct mqtt_connection *connection, const struct broker_step *step);
/* The message of a PUBLISH or the will of a CONNECT, valid until the next call. False: the heap is full. */
bool mqtt_message_of(struct mqtt_front *front, const struct mqtt_packet *packet, struct broker_message *out);

/* ---- mqtt_output.c: the front's struct broker_listener ---- */

void mqtt_on_event(void *state, const struct broker_event *event);
/* A message of this node's own, with QoS 0. */
void mqtt_send_own(struct mqtt_connection *connection, const struct broker_message *message);
void mqtt_on_lost(void *state, const char *why);

#endif
