/* Levels: what the members of a group may say to each other while a cluster is upgraded node by node.
 *
 * A type of message, record or command never changes its fields or its meaning. What is new gets a type of its own,
 * which names the level that it came with, and is written only once the group has agreed on that level: by an ordered
 * command, which is proposed when all members speak it. So a member of an older build never meets what it does not
 * understand, and one that comes back after the level was raised is told so by name. A new cluster begins at the
 * newest.
 *
 *  11   release 1.0, and the lowest that is served; level_replayed.h has those before it
 *  12   the password is the cluster's, and peers prove a secret; what rested on a right ends with it; a cluster's
 *       number tells its age; MQTT queues and routes from channels drop nothing; groups remember removed keys, and by
 *       how much their time is ahead; leases outlast nodes; a first split may stop half-way; values
 *       travel between groups as checkpoints have them; groups with a prefix know the prefixes within theirs, and
 *       are closed before they are dropped; groups know that an import is under way; blocking commands are pipelined,
 *       and large results are built in bulk; the balancer keeps prefixes together
 *
 * A directory that holds anything above level 1 says so in its identity, which an older build refuses. */
#ifndef LOCKSTEP_CONTRACT_LEVEL_H
#define LOCKSTEP_CONTRACT_LEVEL_H

#include "contract/level_replayed.h"

enum {
    LEVEL_SERVED_MIN = 11,
    LEVEL_PEER_SECRET = 12,     /* the password is the cluster's, and a cluster with a login has a secret for peers */
    LEVEL_REVOCATION = 12,      /* what rested on a right ends with it; etcd's login guards its keys at every port */
    LEVEL_PLACES = 12,          /* checkpoints may have the places of cold values, and members lend each other those */
    LEVEL_FOUNDING = 12,        /* nodes know since when their cluster exists */
    LEVEL_WHOLE_QUEUES = 12,    /* memory bounds the queue of an MQTT session, and not a count */
    LEVEL_CHANNEL_ROUTES = 12,  /* a route from a channel outlasts a change of leader */
    LEVEL_WATCH_ABSENT = 12,    /* WATCH notices a key that was created and deleted again */
    LEVEL_LASTING_LEASES = 12,  /* a lock's lease lasts its TTL, whatever becomes of the node that was asked */
    LEVEL_LONG_FLOATS = 12,     /* INCRBYFLOAT computes with the precision of Redis */
    LEVEL_DEADLINES = 12,       /* keys expire neither early nor in the middle of a script */
    LEVEL_EVICTION = 12,        /* an eviction policy applies without maxmemory */
    LEVEL_STAYING_KEYS = 12,    /* a split does not wait for a key that is too large to move */
    LEVEL_EVENT_ORDER = 12,     /* a key's notifications keep their order when its slot moves */
    LEVEL_MONITORED_STEPS = 12, /* monitors hear of the steps of transactions */
    LEVEL_COMMAND_RATES = 12,   /* nodes report the commands of clients for each shard */
    LEVEL_WHOLE_EXEC = 12,      /* an EXEC is undone if one of its commands lacks memory */
    LEVEL_TX_DO = 12,           /* commands can be marked as part of a transaction */
    LEVEL_RECORDS = 12,         /* transfers and loans consist of a checkpoint's records; any two groups use loans */
    LEVEL_PATCHES = 12,         /* a transfer sends only the changes of a large value again */
    LEVEL_KEPT_PREFIXES = 12,   /* the balancer hears which prefixes cross shards, and keeps notes on them */
    LEVEL_ONE_KEYSPACE = 12,    /* groups with a prefix follow the rules of shards */
    LEVEL_LARGE = 12,           /* nodes grant disk, so that a group's data may exceed their memory */
    LEVEL_IMPORTS = 12,         /* during an import nothing expires, and applications are refused */
    LEVEL_BULK = 12,            /* commands that make or remove many members at once count less work */
    LEVEL_HURRIED = 12,         /* a command that would wait can ask to be deferred instead */
    LEVEL_TOKEN_USES = 12,      /* the use of an etcd token at one node prolongs it at all */
    LEVEL_BRIDGE_STATES = 12,   /* the broker retains the states that bridges publish under $SYS */
    LEVEL_BRIEF_VERSIONS = 12,  /* a compaction keeps what its own revision has put and deleted again */
    LEVEL_REDIS_8_10 = 12,      /* the commands and options of Redis 8.10, and its payloads and those of Valkey 9.2 */
    LEVEL_NEWEST = 12,
};

/* A gateway belongs to no group. Its identity and its greeting have this in the place of the cluster's first level. */
enum { BIRTH_LEVEL_OF_GATEWAY = 1 };

#endif
