/* What the part `listen` keeps (core/part.h). */
#ifndef LOCKSTEP_FRONT_RESP_LISTEN_LISTEN_STATE_H
#define LOCKSTEP_FRONT_RESP_LISTEN_LISTEN_STATE_H

#include "base/key_slot.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/listen/listen_events.h"
#include "front/resp/listen/listen_vouch.h"
#include "service/directory/directory.h"
#include "service/kv/transfer/slots_notice.h"

/* The slots whose keyspace notifications other masters send, and for how long that holds (cluster_events.c). */
struct others_events {
    int64_t until_ns, leaders_ns;
    uint64_t group_changes;
    uint8_t others_slots[SLOT_COUNT / 8]; /* a bit each */
    uint64_t share_number;                /* rises when those change */
};

struct listen_front {
    struct listen_events events;

    /* Of commands that are under way and make no notices (listen_unnoticed.h): */
    struct audience noted_keys;   /* those that they read, as long as they have not changed */
    struct noted_command **noted; /* by the place of the connection; NULL: it has none */
    uint32_t noted_count, noted_capacity;

    /* By the number of a transfer: the slots that its giver has told to be given (listen_split.h). */
    struct slots_notice given[DIRECTORY_TRANSFERS_MAX];

    struct vouching vouching;
    struct others_events others;
    bool sends_all_events; /* CONFIG cluster-keyspace-events */
};

static inline struct listen_front *listen_of(const struct front *front)
{
    return front_state(front, FRONT_PART_listen);
}

struct listen_client {
    int64_t lags_ns; /* its unsent output has been above the soft limit since then; 0: it is not */
};

static inline struct listen_client *listen_client_of(const struct connection *connection)
{
    return connection_state(connection, FRONT_PART_listen);
}

#endif
