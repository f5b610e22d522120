/* Every node answers as a Redis Sentinel on its client port, so that clients which fail over by Sentinel find a node.
 *
 *     sentinel_view.c       which node is the master, and which nodes are up
 *     sentinel_commands.c   SENTINEL, and the section of INFO
 *     sentinel_events.c     +switch-master and the other events, and the subscriptions to them
 *     sentinel_clients.c    what the clients that a sentinel has sent here need from this node
 *
 * Nothing here goes through the log or needs a quorum. Each node tells what it sees itself. Its view is kept only once
 * a client has used Sentinel in this cluster. */
#ifndef LOCKSTEP_FRONT_SENTINEL_H
#define LOCKSTEP_FRONT_SENTINEL_H

#include "front/resp/core/front_internal.h"
#include "front/resp/sentinel/sentinel_state.h"

enum { SENTINEL_HOST_SIZE = 256, SENTINEL_PORT_SIZE = 8, SENTINEL_ID_SIZE = 41 };

/* A member of `default`, or a read replica, whose address is known. The texts are copies, since events name nodes that
 * have left. */
struct sentinel_node {
    uint32_t number;
    bool up;
    bool only_reads;   /* it is a read replica, so it is named neither as the master nor as a sentinel */
    bool has_all_keys; /* it has a copy of every group that owns keys */
    int64_t heard_ns;
    uint64_t stored_index; /* 0: this node does not know */
    char host[SENTINEL_HOST_SIZE];
    char port[SENTINEL_PORT_SIZE], tls_port[SENTINEL_PORT_SIZE]; /* empty: it has no such port */
};

struct sentinel_view {
    struct sentinel_node *nodes;
    uint32_t count, capacity;
    uint32_t member_count, quorum;
    uint64_t epoch;
    /* This node has a leader and hears from a quorum. Without that, it takes all nodes to be down. */
    bool serves;
    /* While this node does not serve, this is the last one that it named. Its number is 0 before the first. */
    struct sentinel_node master;
};

struct sentinel {
    struct sentinel_view view, before;
    int64_t switched_ns; /* since when the master is the present one */
    int64_t unserved_ns; /* since when this node has not served; 0: it serves */
    bool partitioned;    /* it is more than an election that keeps this node from serving */
    int64_t close_ns;    /* when to close clients' connections for the second time in this partition, or 0 */
    uint64_t closed;
    bool rosters_known;
    uint64_t roster_changes; /* for which `has_all_keys` was worked out */
};

/* ---- for the rest of the front ---- */

front_control sentinel_command;
/* Once sentinel_of(front)->sentinel_ns has come. */
void sentinel_turn(struct front *front);
void sentinel_free(struct front *front);
/* Appends the section `sentinel` of INFO. Programs such as Ray ask for that section alone to tell a sentinel from a
 * server with data. So it is left out then, unless the connection has already used SENTINEL. */
void sentinel_print_info(const struct front_call *call, struct buffer *out);

/* Is it a change of subscriptions to events only, or a PING of such a subscriber? These need no permission. */
bool sentinel_takes(const struct front_call *call);
front_control sentinel_subscription;

/* Some clients that want a replica insist that the server calls itself one. True if this connection probably belongs
 * to such a client, or this is a read replica; the other two functions then answer ROLE and INFO replication. */
bool sentinel_expects_replica(const struct front_call *call);
void sentinel_reply_replica_role(const struct connection *connection, struct buffer *reply);
void sentinel_print_replica_info(const struct connection *connection, struct buffer *out);

/* ---- sentinel_view.c ---- */

/* Brings the view up to date, and publishes what has changed. It uses front->text, and must not be called
 * inside a transaction. NULL: there is no memory for it. */
struct sentinel *sentinel_look(struct front *front);
/* For how long an election may keep a node from serving. */
int64_t sentinel_down_after_ns(const struct front *front);
const struct sentinel_node *sentinel_find(const struct sentinel_view *view, uint32_t number);
/* The place-th name of the master; empty after the last. */
struct span sentinel_name(const struct front *front, uint32_t place);
void sentinel_id(uint32_t number, char out[SENTINEL_ID_SIZE]);

/* A node's address as one client reaches it. The port is empty if the node has none of the kind that the client uses.
 */
struct sentinel_address {
    struct span host, port;
};
struct sentinel_address sentinel_address(const struct connection *connection, const struct sentinel_node *node);
/* The master for that client, which is another node if the client cannot reach the view's. NULL: there is none. */
const struct sentinel_node *sentinel_master(const struct connection *connection, const struct sentinel_view *view);
/* Is that node one of the replicas of that master? A node that lacks some of the master's keys is not. */
bool sentinel_is_replica(const struct sentinel_node *node, const struct sentinel_node *master);

/* ---- sentinel_events.c ---- */

/* Of the differences between the view and the one before it. */
void sentinel_publish_changes(struct front *front);
bool sentinel_is_heard_on(const struct connection *connection);

/* ---- sentinel_clients.c ---- */

/* Does the client's machine use Sentinel? */
bool sentinel_knows_client(const struct connection *connection);
/* Closes the connections of the clients that should ask a sentinel again, and returns their number. */
uint32_t sentinel_close_clients(struct front *front);

#endif
