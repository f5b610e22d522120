/* What came with the levels up to 11 (level.h). No peer and no request is below 11, but logs, checkpoints and backups
 * are, and a logged command must do for ever what it did at first. So only code that executes or reads stored data may
 * ask for these names. tests/layout_test.py lists that code.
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
 *       checkpoint leaves the unchanged parts of large values to its base */
#ifndef LOCKSTEP_CONTRACT_LEVEL_REPLAYED_H
#define LOCKSTEP_CONTRACT_LEVEL_REPLAYED_H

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
};

#endif
