/* A running Redis, to which the import is a replica (PSYNC).
 *
 * Redis drops a replica that does not read. So a thread puts its snapshot into a temporary file, and all later
 * writes into another as fast as they come, and connects again when it must. An offset counts their bytes, as Redis
 * does. */
#ifndef LOCKSTEP_CLI_MOVING_SOURCE_H
#define LOCKSTEP_CLI_MOVING_SOURCE_H

#include <pthread.h>

#include "admin/resp_client.h"
#include "tools/moving/slots.h"
#include "tools/moving/unsupported.h"
#include "service/kv/kv.h"

enum { SOURCE_WHY_SIZE = 1024, SOURCE_ADDRESS_SIZE = 256, SOURCE_ADDRESSES_MAX = 8 };
enum { SOURCE_PULSE_MS = 100 }; /* between acknowledgements; source_close may take as long */
#define SOURCE_SLOTS_MOVE "Slots must not move during an import: let the resharding end, and begin again"

struct source {
    /* The first is the one that was named, or a shard's master. Its replicas follow, since one may take its place. */
    char addresses[SOURCE_ADDRESSES_MAX][SOURCE_ADDRESS_SIZE];
    uint32_t address_count;
    _Atomic uint32_t current;
    char user[256], password[1024];
    struct reach *reach;
    bool is_etcd; /* then it only holds what the URL says (etcd/etcd_import.h) */
    int64_t patience_ns;
    bool sharded;       /* it is a master of a Redis Cluster, */
    struct slots slots; /* and owns these */

    _Atomic bool has_snapshot;
    _Atomic int64_t snapshot_size;     /* so far */
    int64_t first_offset;              /* is set with `has_snapshot` */
    _Atomic int64_t received, applied; /* offsets; the user sets the second, and the source is told */
    _Atomic bool lost, closing;        /* when it is lost no more is received, and `why` says why */
    char why[SOURCE_WHY_SIZE];

    struct resp_client *link;
    char history[41]; /* Redis' replication id */
    int snapshot, spool;
    int64_t read_size;
    pthread_t receiver;
};

static inline const char *source_address(const struct source *source)
{
    return source->addresses[source->current];
}

/* --- source_url.c --- */

/* Fills in the address and the login. NULL, or what is wrong. */
const char *source_parse_url(struct source *source, const char *url);

/* --- source_ask.c: questions, each on a connection of its own --- */

/* At one instant. */
struct source_state {
    int64_t offset, keys[KV_DATABASES];
    int64_t dropped; /* keys and fields that it has deleted by itself */
    bool is_replica; /* then its master does that, and `dropped` tells nothing */
    int64_t time_ms; /* by its clock; 0: it does not say */
};

/* NULL, with a sentence in `why`, if that fails. */
struct resp_client *source_log_in(const struct source *source, const char *address, char why[SOURCE_WHY_SIZE]);
/* The words end with NULL. False after an error too; the answer is freed then, or when `out` is NULL. */
bool source_ask(struct resp_client *client, const char *const *words, struct resp_value *out,
                char why[SOURCE_WHY_SIZE]);
/* Returns the sources that must be followed: the named one, or all masters of its Redis Cluster. */
struct source *source_find_shards(const struct source *named, uint32_t *count);
/* False if a shard's node at that address is not its master, or does not say. */
bool source_is_master(const struct source *source, const char *address, char why[SOURCE_WHY_SIZE]);
/* Ends the import if the slots of a shard are no longer the same. */
bool source_state(const struct source *source, struct source_state *out, char why[SOURCE_WHY_SIZE]);

/* --- source_survey.c --- */

/* Notes what lockstep cannot take, as far as the source tells without a snapshot. */
void source_find_unsupported(const struct source *source, struct unsupported *list);

/* --- source.c --- */

/* Asks for a snapshot and for all later writes. */
void source_open(struct source *source);
/* Waits for the snapshot, and returns its descriptor. */
int source_snapshot(struct source *source);
/* Appends some more of its writes; false when there are none now. */
bool source_read(struct source *source, struct buffer *out);
void source_close(struct source *source);

#endif
