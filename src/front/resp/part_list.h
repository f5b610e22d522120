/* The parts of the RESP front (core/part.h). Each name is a folder beside this file, which defines
 * `const struct front_part NAME_front_part`.
 *
 * The order is that of all calls. So it decides which error a command gets if several parts would refuse it. */
#ifndef LOCKSTEP_FRONT_RESP_PART_LIST_H
#define LOCKSTEP_FRONT_RESP_PART_LIST_H

/* clang-format off */
#define FRONT_PARTS(PART) \
    PART(settings)    /* the cluster's settings, and what the node's options may do to them */ \
    PART(sentinel)    /* SENTINEL and its events */ \
    PART(rights)      /* logins, permissions and limits */ \
    PART(secrets)     /* the cluster's password and its peer secret (in rights/) */ \
    PART(database)    /* refuses commands after a SELECT that has failed (in clients/) */ \
    PART(members)     /* MEMBER.…; a node that leaves its cluster */ \
    PART(cluster)     /* what clients of Redis Cluster are told */ \
    PART(groups)      /* GROUP.…, and commands that concern all groups */ \
    PART(shards)      /* SHARD.…, and what shards must be asked or told first */ \
    PART(block)       /* commands that wait for a key */ \
    PART(consistency) /* reads that this node answers from its own copy */ \
    PART(fieldsets)   /* HIMPORT (in clients/) */ \
    PART(tx)          /* transactions that stay open or span groups */ \
    PART(multi)       /* MULTI, WATCH and WAIT */ \
    PART(config)      /* CONFIG */ \
    PART(handover)    /* takes connections along to the next process */ \
    PART(listen)      /* subscriptions, monitors and clients' caches */ \
    PART(topics)      /* GROUP.WATCH, and publishing to topics */ \
    PART(scripts)     /* counts what scripts call */ \
    PART(routes)      /* the routes that this node runs */ \
    PART(sync)        /* SYNC, for `redis-cli --rdb` */ \
    PART(memory)      /* maxmemory */ \
    PART(cold)        /* commands wait until their cold values have been fetched */ \
    PART(clients)     /* CLIENT; pauses; idle and slow connections */ \
    PART(log)         /* records who has changed what */ \
    PART(info)        /* INFO, SLOWLOG, LATENCY and LOCKSTEP STATUS */ \
    /* end of the list */
/* clang-format on */

#define FRONT_PART_NUMBER(name) FRONT_PART_##name,
enum front_part_number { FRONT_PARTS(FRONT_PART_NUMBER) FRONT_PART_COUNT };
#undef FRONT_PART_NUMBER

#endif
