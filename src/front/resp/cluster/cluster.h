/* What the front tells clients of Redis Cluster.
 *
 *     client_mode.c        the parts of INFO, HELLO, ROLE and CONFIG that depend on a connection's mode
 *     cluster_describe.c   the subcommands of CLUSTER that describe the map
 *     cluster_keys.c       the commands that look for the keys of slots
 *     cluster_spare.c      what the spare master does differently (core/topology/slot_map.h)
 *     cluster_channels.c   which subscribers a node of a sharded cluster reports
 *     cluster_scatter.c    a pipeline at several shards at once
 *     cluster_hint.c       when a client is told to load the map again */
#ifndef LOCKSTEP_FRONT_CLUSTER_CLUSTER_H
#define LOCKSTEP_FRONT_CLUSTER_CLUSTER_H

#include "base/key_slot.h"
#include "front/resp/core/front_internal.h"

/* ---- modes ---- */

/* Notes which port a new connection came to. */
void cluster_accept(struct connection *connection);
/* "cluster" or "standalone", for HELLO and redis_mode. */
const char *cluster_mode_word(const struct connection *connection);
/* Would CLUSTER NODES call this node a replica? Only in cluster mode. */
bool cluster_is_replica(const struct connection *connection);

/* Each appends what the connection's mode makes of a reply. False: nothing was appended, and the usual reply holds. */
bool cluster_print_enabled(const struct connection *connection, struct buffer *out);
bool cluster_print_replication(const struct connection *connection, struct buffer *out);
bool cluster_print_keyspace(const struct connection *connection, struct buffer *out);
bool cluster_print_parameter(const struct connection *connection, const char *name, struct buffer *out);
bool cluster_reply_role(const struct connection *connection, struct buffer *reply);

/* For words that are no command: if they name a subcommand of CLUSTER that administers slots, `error` is replaced by
 * one that says why it is refused. */
void cluster_explain_unknown(const struct front_call *call, struct buffer *error);
/* True: the connection's mode refuses this command of Redis Cluster, and `reply` has the error. */
bool cluster_refuses(const struct front_call *call, struct buffer *reply);

/* ---- commands ---- */

front_plain cluster_slots, cluster_shards, cluster_nodes, cluster_replicas, cluster_info, cluster_links, cluster_myid,
    cluster_myshardid, cluster_keyslot, cluster_count_failure_reports, cluster_getslotmigrations, cluster_ok,
    cluster_help;
front_control cluster_countkeysinslot, cluster_getkeysinslot, cluster_slot_stats, cluster_scan;

/* ---- the spare master ---- */

/* Does this node show the connection no keys when it asks for all of them? */
bool cluster_shows_no_keys(const struct connection *connection);
/* Is it a KEYS, SCAN or DBSIZE that cluster_reply_no_keys must answer? */
bool cluster_hides_keys(const struct front_call *call);
front_plain cluster_reply_no_keys;

/* ---- a node's share, in a sharded cluster ---- */

/* Is it a PUBSUB that cluster_own_channels must answer? */
bool cluster_counts_own_channels(const struct front_call *call);
front_control cluster_own_channels;

/* ---- pipelines ---- */

/* May the call go to its shard while other shards have yet to answer the connection? Then the connection scatters. */
bool cluster_scatter(const struct front_call *call, uint32_t group, bool read);

/* ---- hints ---- */

/* Sets LACKS_HINT on the connections in cluster mode, if another node has become a shard's leader since that time. */
void cluster_follow_leaders(struct front *front, int64_t since_ns);
/* These set LACKS_HINT where it is due: after a change of the connection's settings, and after a command that the node
 * has refused or given up. */
void cluster_review(struct connection *connection);
void cluster_note_failure(struct connection *connection);
/* The connection has asked for the map by which clients route. */
void cluster_note_map_read(const struct connection *connection);
/* For a connection with LACKS_HINT: NULL, or the MOVED that it gets in the place of a reply. */
const char *cluster_hint(const struct front_call *call);

#endif
