/* Levels: what the members of a group may say to each other while a cluster is upgraded node by node.
 *
 * A type of message, record or command never changes its fields or its meaning. What is new gets a type of its own,
 * which names the level that it came with, and is written only once the group has agreed on that level: by an ordered
 * command, which is proposed when all members speak it. So a member of an older build never meets what it does not
 * understand, and one that comes back after the level was raised is told so by name. A new cluster begins at the
 * newest.
 *
 *   1   the first release
 *   2   a member knows the others' lives: which of them lost a disk, and since when; the limit of a group's data is
 *       seen to by the node that takes a command from a client, not by those who execute it (delivery.admitted);
 *       services speak (contract/speech.h); a vote says whether its giver doubts its last write
 *   3   the key-value service has databases, types, scripts, waiters and listeners, and checkpoints of format 2
 *   4   a group has a successor with other members; users and their rights are replicated; markers for backups
 *   5   topics; nodes tell each other which failure detector they live by
 *   6   transactions over several groups and with outside participants; ONCE; locks; idle groups rest
 *   7   the memory and the work of commands are bounded alike on all members; ONCE covers several groups
 *   8   the directory keeps settings for a group's protocol
 *   9   the key-value service has the commands and options of Redis 8.8 and Valkey 9.1; nodes tell each other their
 *       ports for clients of Redis Cluster
 *  10   shards; incremental checkpoints; scrubbing; read replicas, consistency levels and leased reads
 *  11   the cluster's settings and the failures that it shall survive are stored once; each service has a reserve of
 *       memory; large work goes in steps; MQTT sessions have owners; routes pass on whatever a function returns;
 *       keys move between running shards by transfers; scripts may use the keys of any shards; an incremental
 *       checkpoint leaves the unchanged parts of large values to its base
 *  12   the password is the cluster's, and peers prove a secret; what rested on a right ends with it; a cluster's
 *       number tells its age; MQTT queues and routes from channels drop nothing; groups remember removed keys, and by
 *       how much their time is ahead; leases outlast nodes; a first split may stop half-way
 *
 * A directory that holds anything above level 1 says so in its identity, which an older build refuses. */
#ifndef LOCKSTEP_CONTRACT_LEVEL_H
#define LOCKSTEP_CONTRACT_LEVEL_H

enum {
    LEVEL_OLDEST = 1,
    LEVEL_LIVES = 2,
    LEVEL_SPEECH = 2,
    LEVEL_TYPES = 3,
    LEVEL_OPERATED = 4,
    LEVEL_TOPICS = 5,
    LEVEL_TRANSACTIONS = 6,
    LEVEL_RESTS = 6,
    LEVEL_BOUNDS = 7,
    LEVEL_DISTANCE = 7, /* gateways measure round trips; markers and the deadlock rule allow for them */
    LEVEL_SETTINGS = 8,
    LEVEL_REDIS_8 = 9,
    LEVEL_SHARDS = 10,
    LEVEL_INCREMENTS = 10,
    LEVEL_SCRUB = 10, /* members compare digests of their state */
    LEVEL_REPLICAS = 10,
    LEVEL_CONSISTENCY = 10,
    LEVEL_LEASES = 10,
    LEVEL_CLUSTER_SETTINGS = 11,
    LEVEL_TOLERANCE = 11,
    LEVEL_RESERVES = 11,
    LEVEL_MAXMEMORY = 11, /* writes that arrive together do not pass it, and a full group still deletes */
    LEVEL_STEPS = 11,
    LEVEL_SESSION_OWNERS = 11,
    LEVEL_ROUTE_RESULTS = 11,
    LEVEL_TRANSFERS = 11,
    LEVEL_WAITERS_ROOM = 11,       /* a blocked client gets any reply within its limit */
    LEVEL_SUBSCRIPTIONS_GROW = 11, /* a subscription does not wait for a grant of memory */
    LEVEL_SCRIPT_ADDRESSES = 11,   /* a script from a gateway carries its client's address */
    LEVEL_REPAIR = 11,             /* a shard that has lost its majority gets a new instance */
    LEVEL_DRIVEN_SCRIPTS = 11,     /* a script that needs several shards is left to its front */
    LEVEL_LOOKOUTS = 11,           /* a new element wakes one of the clients that wait over several shards */
    LEVEL_MANY_USERS = 11,         /* up to 64 MiB of users, whose changes are listed; etcd's roles */
    LEVEL_FLEETS = 11,             /* MQTT sessions are managed, and outlast a planned restart */
    LEVEL_PEER_SECRET = 12,     /* the password is the cluster's, and a cluster with a login has a secret for peers */
    LEVEL_REVOCATION = 12,      /* what rested on a right ends with it; etcd's login guards its keys at every port */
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
    LEVEL_TX_DO = 12,           /* commands can be marked as part of a transaction */
    LEVEL_SERVED_MIN = 11,      /* lower ones are only replayed */
    LEVEL_NEWEST = 12,
};

/* A gateway belongs to no group. Its identity and its greeting have this in the place of the cluster's first level. */
enum { BIRTH_LEVEL_OF_GATEWAY = 1 };

#endif
